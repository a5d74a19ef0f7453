//! Workbooks in which a spreadsheet shows something other than the bare values.

use std::io::{Cursor, Write as _};

use jeton_mint::Order;
use jiff::civil::date;
use jiff::tz::TimeZone;
use zip::ZipWriter;
use zip::write::SimpleFileOptions;

use super::{NOW, assert_refused, assert_remark, orders, users};
use crate::{TableOptions, fates, owner_table, staff_table};

const OFFICE: &str = "192.0.2.0/24";
const FORMULA: &str = "<c><f>B2</f><v></v></c>";

/// The XML of a workbook with one sheet.
#[derive(Default)]
struct Book {
    rows: String,
    columns: &'static str,
    merges: String,
    /// The number format of each cell that is a number.
    format: String,
    calculation: &'static str,
    strings: String,
}

impl Book {
    /// Each cell of `rows` is XML, a number, text, or empty.
    fn new(rows: &[&[&str]]) -> Self {
        let cell = |cell: &&str| match *cell {
            "" => "<c/>".to_owned(),
            xml if xml.starts_with('<') => xml.to_owned(),
            number if number.parse::<f64>().is_ok() => format!("<c s='1'><v>{number}</v></c>"),
            text => format!("<c t='inlineStr'><is><t>{text}</t></is></c>"),
        };
        let rows = rows.iter().zip(1..).map(|(cells, number)| {
            format!("<row r='{number}'>{}</row>", cells.iter().map(cell).collect::<String>())
        });
        Self { rows: rows.collect(), format: "General".to_owned(), ..Self::default() }
    }

    fn merged(mut self, range: &str) -> Self {
        self.merges += &format!("<mergeCell ref='{range}'/>");
        self
    }

    fn formatted(self, format: &str) -> Self {
        Self { format: format.replace('"', "&quot;"), ..self }
    }

    fn bytes(&self) -> Vec<u8> {
        let Self { rows, columns, merges, format, calculation, strings } = self;
        let relationship = |kind, target| {
            format!(
                "<Relationships><Relationship Id='r' Type='/relationships/{kind}' \
                 Target='{target}'/></Relationships>"
            )
        };
        let workbook = format!(
            "<workbook><sheets><sheet name='R&amp;D' r:id='r'/></sheets>{calculation}</workbook>"
        );
        let styles = format!(
            "<styleSheet><numFmts><numFmt numFmtId='164' formatCode='{format}'/></numFmts>\
             <cellXfs><xf/><xf numFmtId='164'/></cellXfs></styleSheet>"
        );
        let sheet = format!(
            "<worksheet><cols>{columns}</cols><sheetData>{rows}</sheetData>\
             <mergeCells>{merges}</mergeCells></worksheet>"
        );

        let mut zip = ZipWriter::new(Cursor::new(Vec::new()));
        for (name, xml) in [
            ("_rels/.rels", relationship("officeDocument", "xl/workbook.xml")),
            ("xl/_rels/workbook.xml.rels", relationship("worksheet", "/xl/Staff.xml")),
            ("xl/workbook.xml", workbook),
            ("xl/styles.xml", styles),
            ("xl/sharedStrings.xml", format!("<sst>{strings}</sst>")),
            ("xl/staff.xml", sheet),
        ] {
            zip.start_file(name, SimpleFileOptions::default()).unwrap();
            zip.write_all(xml.as_bytes()).unwrap();
        }
        zip.finish().unwrap().into_inner()
    }

    fn orders(&self) -> Vec<Order> {
        orders(&self.bytes(), None).unwrap().rows().map(|row| row.unwrap().order).collect()
    }

    fn networks(&self) -> Vec<String> {
        let networks = self.orders().into_iter().map(|order| order.network);
        networks.map(|network| network.map_or_else(String::new, |it| it.to_string())).collect()
    }
}

/// Otherwise the links of the lower rows lose their network limit.
#[test]
fn a_merged_cell_applies_to_each_of_its_rows() {
    let covered = "0.0.0.0/0";
    let right =
        Book::new(&[&["user", "network"], &["mira", OFFICE], &[], &["jon", covered], &["kim"]]);
    assert_eq!(right.merged("B2:B4").networks(), [OFFICE, OFFICE, ""]);

    let left =
        Book::new(&[&["VPN"], &["network", "user", "uses"], &[OFFICE, "mira", "3"], &["", "jon"]]);
    let left = left.merged("A1:C1").merged("A3:A1048576").merged("C3:C4");
    assert_eq!(left.networks(), [OFFICE, OFFICE]);
    assert_eq!(left.orders()[1].uses.count(), Some(3));
}

#[test]
fn a_person_may_be_two_rows_high_and_two_columns_wide() {
    let book = Book::new(&[&["user", "", "network"], &["mira", "", OFFICE]]);
    assert_eq!(book.merged("A1:B1").merged("A2:B3").merged("C2:C3").networks(), [OFFICE]);
}

#[test]
fn names_a_merged_cell_that_has_no_single_reading() {
    let book = || Book::new(&[&["user", "team", "network"], &["mira", OFFICE], &["jon", "b"]]);
    assert_refused(&book().merged("B2:C2").bytes(), "`network`: cell C2 is merged");
    assert_refused(&book().merged("A2:B2").bytes(), "`user`: cell A2 is merged");
    assert_refused(&book().merged("A2:A3").bytes(), "cell A3 is merged with the cell above");
}

/// Read as an empty cell, such a formula drops a link's network limit.
#[test]
fn names_a_formula_without_a_result() {
    for formula in [FORMULA, "<c t='str'><f>B2</f></c>", "<c><f t='shared' si='0'/></c>"] {
        for column in ["network", "expires", "uses", "profile_type"] {
            let book = Book::new(&[&["user", column], &["mira", formula]]);
            assert_refused(&book.bytes(), "cell B2 has a formula without a stored result");
        }
    }

    let array = "<c><f t='array' ref='B2:C2'>X1:Y1</f></c>";
    for (book, cell) in [
        (Book::new(&[&["user"], &["mira"], &[FORMULA]]), "A3"),
        (Book::new(&[&[FORMULA], &["mira"]]), "A1"),
        (Book::new(&[&["user", FORMULA, "team"], &["mira", OFFICE]]), "B1"),
        (Book::new(&[&["user", "team", "network"], &["mira", array]]), "B2"),
    ] {
        assert_refused(&book.bytes(), &format!("cell {cell} has a formula"));
    }
}

#[test]
fn a_zero_is_no_result_in_a_workbook_that_was_never_calculated() {
    let mut book = Book::new(&[&["user"], &["<c><f>B2</f><v>0</v></c>"]]);
    assert_eq!(book.orders()[0].user.to_string(), "0");
    book.calculation = "<calcPr fullCalcOnLoad='1'/>";
    assert_refused(&book.bytes(), "cell A2 has a formula");
}

#[test]
fn takes_stored_results_and_only_warns_of_formulas_without_effect() {
    let book = Book::new(&[
        &["user", "network", "team"],
        &["mira", "<c t='str'><f>X1</f><v>192.0.2.0/24</v></c>", FORMULA],
        &["jon", "<c t='str'><f>X2</f><v></v></c>"],
        &["Total", FORMULA],
    ]);
    assert_eq!(book.networks(), [OFFICE, ""]);
    assert_remark(&orders(&book.bytes(), None).unwrap(), "read as empty cells: C2, B4");
}

#[test]
fn a_user_is_the_number_as_it_is_shown() {
    let book = |format| Book::new(&[&["user"], &["1234"]]).formatted(format);
    assert_eq!(book("00000").orders()[0].user.to_string(), "01234");
    assert_eq!(book("\"u\"0").orders()[0].user.to_string(), "u1234");
    assert_refused(&book("#,##0").bytes(), "cell A2 has a number format");
    assert_refused(&book("d-mmm").bytes(), "cell A2 is a date");
}

#[test]
fn a_format_may_decorate_a_limit_but_not_scale_it() {
    let book = |column, format| Book::new(&[&["user", column], &["mira", "3"]]).formatted(format);
    for format in ["0.00", "#,##0", "000", "0\" devices\""] {
        assert_eq!(book("uses", format).orders()[0].uses.count(), Some(3), "{format}");
    }
    assert_eq!(book("expires", "0\" days\"").orders()[0].lifetime.seconds(), 3 * 86_400);
    assert_refused(&book("uses", "0%").bytes(), "cell B2 has a number format");
    assert_eq!(book("share", "0%").orders().len(), 1);
}

#[test]
fn a_date_has_the_time_that_it_shows_in_the_local_zone() {
    let book =
        |serial, format| Book::new(&[&["user", "expires"], &["mira", serial]]).formatted(format);
    let day = date(2027, 1, 15);
    for (serial, format, shown, remark) in [
        ("46402.708333333328", "m/d/yy h:mm", day.at(17, 0, 0, 0), "time zone of this machine"),
        ("46402", "m/d/yy h:mm", day.at(0, 0, 0, 0), "time zone of this machine"),
        ("46402", "m/d/yy", day.at(23, 59, 59, 0), "end of that day"),
        ("46402.5", "m/d/yy", day.at(23, 59, 59, 0), "end of that day"),
    ] {
        let book = book(serial, format);
        let expected = shown.to_zoned_datetime(TimeZone::system()).unwrap().timestamp();
        let expires_at = NOW.plus(book.orders()[0].lifetime.seconds().into());
        assert_eq!(expires_at.to_string(), expected.to_string(), "{serial} as {format}");
        assert_remark(&orders(&book.bytes(), None).unwrap(), remark);
    }
    assert_refused(&book("46402.5", "h:mm").bytes(), "cell B2 has a number format");
    assert_refused(&book("46402", "General").bytes(), "2027-01-15");
}

#[test]
fn a_hidden_row_gets_no_link_and_no_block_but_counts_as_staff() {
    let visible = || Book::new(&[&["user", "network"], &["mira", OFFICE], &["jon"]]);
    assert!(orders(&visible().bytes(), None).unwrap().remarks.all().is_empty());

    for hidden in ["hidden='1'", "hidden='true'", "ht='0'"] {
        let mut book = visible();
        book.rows = book.rows.replace("r='3'", hidden);
        book.columns = "<col min='2' max='16384' hidden='1'/>";
        let orders = orders(&book.bytes(), None).unwrap();
        assert_eq!(users(&orders), ["mira"]);
        assert_remark(&orders, "hidden or filtered out: jon (line 3)");
        let (bytes, options) = (book.bytes(), TableOptions::default());
        assert_eq!(fates::parse(&*bytes, &options, NOW).unwrap().rows.len(), 1);
        assert_eq!(staff_table::parse(&*bytes, &options, NOW).unwrap().table.staff.len(), 2);
        assert_remark(&orders, "hidden in the workbook, but are used: `network`");
    }
}

#[test]
fn a_hidden_row_assigns_no_certificate() {
    let mut book = Book::new(&[&["name", "user"], &["c1.pki-01", "anna"], &["c2.pki-02", "c2"]]);
    let visible = owner_table::parse(&*book.bytes()).unwrap();
    assert_eq!((visible.owners.len(), visible.remarks.len()), (2, 0));

    book.rows = book.rows.replace("r='3'", "hidden='1'");
    let filtered = owner_table::parse(&*book.bytes()).unwrap();
    assert_eq!(filtered.owners, visible.owners[..1]);
    assert!(filtered.remarks[0].ends_with("hidden or filtered out: c2 (line 3)"));
}

#[test]
fn a_merged_cell_cannot_multiply_beyond_the_limit() {
    let mut book = Book::new(&[&["user", &"x".repeat(100_000)]]).merged("B1:B1000");
    book.rows += &"<row><c><v>1</v></c></row>".repeat(999);
    assert_refused(&book.bytes(), "exceed the limit of 64 MiB");
}

#[test]
fn a_shared_string_cannot_multiply_below_a_merged_cell() {
    let mut book = Book::new(&[&["user"], &["mira"]]).merged("A2:A1000");
    book.strings = format!("<si><t>{}</t></si>", "x".repeat(100_000));
    book.rows += "<row><c t='s'><v>0</v></c></row>";
    assert_eq!(book.orders().len(), 1);
    book.rows += &"<row><c t='s'><v>0</v></c></row>".repeat(900);
    assert_refused(&book.bytes(), "exceed the limit of 64 MiB");
}

#[test]
fn limits_the_depth_of_a_sheet_and_of_the_shared_strings() {
    let nested = |depth| "<a>".repeat(depth) + &"</a>".repeat(depth);
    let book = |in_sheet, in_strings| Book {
        merges: nested(in_sheet),
        strings: nested(in_strings),
        ..Book::new(&[&["user"], &["mira"]])
    };
    assert_eq!(book(98, 99).orders().len(), 1);
    for book in [book(99, 0), book(0, 100)] {
        assert_refused(&book.bytes(), "deeper than the limit of 100 elements");
    }
}
