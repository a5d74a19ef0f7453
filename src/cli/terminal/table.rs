//! Tables for people and for programs.

use std::borrow::Cow;
use std::{iter, mem};

use anstyle::Style;
use jeton_api::texts::cell::as_text;
use jeton_core::failure::Failure;
use jeton_core::text::plain_text::safe_for_terminal;
use jeton_core::token::UseLimit;
pub(crate) use jeton_mint::terminal::output::to_json;
use serde::ser::{Serialize, Serializer};
use serde_json::Value;

use super::format::ListFormat;

/// The blanks between two columns.
const GAP: usize = 2;

/// The columns whose cells jeton alone makes, and that may begin with a hyphen. Programs need them
/// unchanged. Each other cell is treated as a user's text.
const VERBATIM: [&str; 6] = ["id", "key_id", "batch", "token", "download", "link"];

/// The columns in which an empty cell would stand for one use, because `mint --csv` reads it so.
const USES: [&str; 2] = ["uses", "uses_left"];

/// Column names, and rows with one cell for each column.
pub(crate) struct Table {
    head: Vec<Cow<'static, str>>,
    rows: Vec<Vec<Value>>,
    /// The number of columns that are not from the table of an operator.
    own: usize,
}

/// The name of a column, and the function that returns its cell; an empty cell is `null`.
pub(crate) type Column<T> = (&'static str, fn(&T) -> Value);

/// Formats a table whose rows arrive in parts, so that a long list needs little memory.
pub(crate) struct TableParts {
    format: ListFormat,
    has_begun: bool,
    /// The widths of the columns in the parts so far. Only the rows after a wider cell move.
    widths: Vec<usize>,
}

/// One row with the names of its columns.
struct Row<'a> {
    head: &'a [Cow<'static, str>],
    cells: &'a [Value],
}

impl Table {
    /// Makes a table with a row for each item.
    pub(crate) fn from_items<T>(items: &[T], columns: &[Column<T>]) -> Self {
        let row = |item| columns.iter().map(|(_name, cell)| cell(item)).collect();
        let head = columns.iter().map(|(name, _cell)| Cow::Borrowed(*name)).collect();
        Self { head, rows: items.iter().map(row).collect(), own: columns.len() }
    }

    /// Adds columns from the table of an operator. Their cells are free text.
    pub(crate) fn with_others(mut self, head: &[String], rows: &[Vec<String>]) -> Self {
        self.head.extend(head.iter().cloned().map(Cow::Owned));
        for (row, others) in self.rows.iter_mut().zip(rows) {
            row.extend(others.iter().map(|cell| Value::from(cell.as_str())));
        }
        self
    }

    /// Adds the rows of a table with the same columns.
    pub(crate) fn append(&mut self, other: Self) {
        self.rows.extend(other.rows);
    }

    pub(crate) const fn is_empty(&self) -> bool {
        self.rows.is_empty()
    }

    pub(crate) fn row<const N: usize>(cells: [(&'static str, Value); N]) -> Self {
        let (head, row) = cells.map(|(name, cell)| (Cow::Borrowed(name), cell)).into_iter().unzip();
        Self { head, rows: vec![row], own: N }
    }

    /// Writes `unlimited` into the empty cells of the columns of uses.
    pub(crate) fn naming_unlimited(mut self) -> Self {
        let cells = self.rows.iter_mut().flat_map(|row| row.iter_mut().zip(&self.head));
        for (cell, _) in cells.filter(|(cell, name)| cell.is_null() && USES.contains(&&***name)) {
            *cell = UseLimit::Unlimited.to_string().into();
        }
        self
    }

    pub(crate) fn without(mut self, name: &str) -> Self {
        if let Some(column) = self.head.iter().position(|found| *found == name) {
            self.own -= usize::from(column < self.own);
            self.head.remove(column);
            for row in &mut self.rows {
                row.remove(column);
            }
        }
        self
    }

    /// Returns the table for people: column names in bold capitals, cells aligned, and characters
    /// that steer a terminal replaced. Old tokens may have such user names.
    pub(crate) fn to_text(&self) -> String {
        let (head, rows) = self.aligned(&mut Vec::new());
        head + &rows
    }

    /// Returns the names of the columns and the rows, aligned with columns of `widths`, which grow.
    fn aligned(&self, widths: &mut Vec<usize>) -> (String, String) {
        let bold = Style::new().bold();
        let head: Vec<_> = self.head.iter().map(|name| name.to_uppercase().into()).collect();
        let cells: Vec<_> = self.rows.iter().flatten().map(for_people).collect();
        let rows = || cells.chunks(head.len().max(1));
        widths.resize(head.len(), 0);
        for row in iter::once(head.as_slice()).chain(rows()) {
            let cells = widths.iter_mut().zip(row);
            cells.for_each(|(width, cell)| *width = (*width).max(cell.chars().count()));
        }
        let mut names = String::new();
        let mut lines = String::new();
        push_aligned(&mut names, &head, widths);
        for row in rows() {
            push_aligned(&mut lines, row, widths);
            lines.push('\n');
        }
        (format!("{bold}{names}{bold:#}\n"), lines)
    }

    /// Returns comma-separated values (RFC 4180, with line feeds). The first line has the column
    /// names. Text that a spreadsheet would evaluate as a formula gets an apostrophe. Uses without a
    /// limit are `unlimited`.
    pub(crate) fn to_csv(&self) -> Result<String, Failure> {
        self.csv(true)
    }

    /// Returns what [`Table::to_csv`] does, with the line of names only on request.
    pub(crate) fn csv(&self, with_head: bool) -> Result<String, Failure> {
        let mut lines = csv::Writer::from_writer(Vec::new());
        if with_head {
            let head = self.head.iter().map(|name| as_text(name.clone()).into_owned());
            lines.write_record(head).map_err(|error| bug(&error))?;
        }
        let mut line = csv::ByteRecord::new();
        for row in &self.rows {
            line.clear();
            for (at, (name, cell)) in self.head.iter().zip(row).enumerate() {
                let text = match shown(cell) {
                    text if self.own <= at => as_text(text),
                    text if text.is_empty() && USES.contains(&&**name) => {
                        UseLimit::Unlimited.to_string().into()
                    }
                    text if cell.is_number() || VERBATIM.contains(&&**name) => text,
                    text => as_text(text),
                };
                line.push_field(text.as_bytes());
            }
            lines.write_byte_record(&line).map_err(|error| bug(&error))?;
        }
        let bytes = lines.into_inner().map_err(|error| bug(&error))?;
        String::from_utf8(bytes).map_err(|error| bug(&error))
    }

    /// Returns a JSON array with an object for each row.
    pub(crate) fn to_json(&self) -> Result<String, Failure> {
        to_json(&self.objects().collect::<Vec<_>>())
    }

    /// Returns a JSON object for each row, one a line.
    pub(crate) fn to_json_lines(&self) -> Result<String, Failure> {
        self.objects().map(|row| to_json(&row)).collect()
    }

    fn objects(&self) -> impl Iterator<Item = Row<'_>> {
        self.rows.iter().map(|cells| Row { head: &self.head, cells })
    }
}

impl TableParts {
    pub(crate) const fn new(format: ListFormat) -> Self {
        Self { format, has_begun: false, widths: Vec::new() }
    }

    /// Returns the rows of the next part, with what comes before them.
    pub(crate) fn add(&mut self, part: &Table) -> Result<String, Failure> {
        if self.format == ListFormat::Json {
            let mut text = String::new();
            for row in part.objects() {
                text += if mem::replace(&mut self.has_begun, true) { "," } else { "[" };
                text += to_json(&row)?.trim_end();
            }
            return Ok(text);
        }
        let is_first = !mem::replace(&mut self.has_begun, true);
        if self.format == ListFormat::Csv {
            return part.csv(is_first);
        }
        let (head, rows) = part.aligned(&mut self.widths);
        Ok(if is_first { head + &rows } else { rows })
    }

    /// Returns what comes after the last part.
    pub(crate) const fn end(&self) -> &'static str {
        match self.format {
            ListFormat::Json if self.has_begun => "]\n",
            ListFormat::Json => "[]\n",
            ListFormat::Text | ListFormat::Csv => "",
        }
    }
}

/// Serializes as an object whose fields have the order of the columns.
impl Serialize for Row<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_map(self.head.iter().zip(self.cells))
    }
}

fn bug(error: &(dyn std::error::Error + 'static)) -> Failure {
    Failure::new(error, "this is a bug in jeton; please report it. Try --format text")
}

fn for_people(cell: &Value) -> Cow<'_, str> {
    match (cell.as_bool(), shown(cell)) {
        (Some(true), _) => "yes".into(),
        (Some(false), _) => "no".into(),
        (None, Cow::Borrowed(text)) => safe_for_terminal(text),
        (None, Cow::Owned(text)) => safe_for_terminal(&text).into_owned().into(),
    }
}

fn shown(cell: &Value) -> Cow<'_, str> {
    match cell {
        Value::Null => Cow::default(),
        Value::String(text) => text.into(),
        Value::Bool(_) | Value::Number(_) | Value::Array(_) | Value::Object(_) => {
            cell.to_string().into()
        }
    }
}

/// Appends the cells of a row to `text`, without blanks at the end.
fn push_aligned(text: &mut String, row: &[Cow<'_, str>], widths: &[usize]) {
    let start = text.len();
    for (cell, width) in row.iter().zip(widths) {
        text.push_str(cell);
        text.extend(iter::repeat_n(' ', (width + GAP).saturating_sub(cell.chars().count())));
    }
    text.truncate(text.trim_end().len().max(start));
}

#[cfg(test)]
mod tests {
    use jeton_api::mint::order_check::OrderCheck;
    use jeton_core::token::{NewUserName, UnixSeconds};
    use jeton_mint::permission::Permissions;
    use jeton_tables::{TableOptions, orders_csv};

    use super::*;
    use crate::samples::order;

    fn table() -> Table {
        Table {
            head: ["user", "left", "kind"].map(Cow::Borrowed).to_vec(),
            rows: vec![
                vec!["j\u{fc}rgen".into(), 2.into(), "autologin".into()],
                vec!["al".into(), Value::Null, "".into()],
            ],
            own: 3,
        }
    }

    #[test]
    fn columns_are_aligned_without_trailing_blanks() {
        let plain = anstream::adapter::strip_str(&table().to_text()).to_string();
        assert_eq!(plain, "USER    LEFT  KIND\nj\u{fc}rgen  2     autologin\nal\n");
    }

    #[test]
    fn no_format_has_steering_characters() {
        let table = Table::row([("user", "\u{1b}[31m\u{202e}eve".into()), ("live", true.into())]);
        let plain = anstream::adapter::strip_str(&table.to_text()).to_string();
        assert_eq!(plain, "USER       LIVE\n\u{fffd}[31m\u{fffd}eve  yes\n");
        assert_eq!(table.to_csv().unwrap(), "user,live\n\u{fffd}[31m\u{fffd}eve,true\n");
        assert!(table.to_json().unwrap().contains(r#""\u001b[31m\u202eeve""#));
    }

    #[test]
    fn the_parts_of_a_table_join_to_the_whole() {
        let (head, rows) = (table().head, table().rows);
        let part = |rows: &[Vec<Value>]| Table { head: head.clone(), rows: rows.to_vec(), own: 3 };
        let joined = |format, parts: &[&[Vec<Value>]]| {
            let mut table = TableParts::new(format);
            let text: String = parts.iter().map(|rows| table.add(&part(rows)).unwrap()).collect();
            text + table.end()
        };
        for parts in [vec![&rows[..]], vec![&rows[..1], &rows[1..]], vec![&rows[..], &[]]] {
            assert_eq!(joined(ListFormat::Text, &parts), table().to_text());
            assert_eq!(joined(ListFormat::Csv, &parts), table().to_csv().unwrap());
            assert_eq!(joined(ListFormat::Json, &parts), table().to_json().unwrap());
        }
        assert_eq!(joined(ListFormat::Json, &[&[]]), "[]\n");
        assert_eq!(joined(ListFormat::Csv, &[&[]]), "user,left,kind\n");
    }

    #[test]
    fn removes_a_column() {
        assert_eq!(
            table().without("left").to_csv().unwrap(),
            "user,kind\nj\u{fc}rgen,autologin\nal,\n"
        );
        assert_eq!(table().without("none").to_csv().unwrap(), table().to_csv().unwrap());
    }

    #[test]
    fn free_text_is_not_a_formula_in_a_spreadsheet() {
        for begin in ["=", "+", "-", "@", "\t", "\r"] {
            let text = format!("{begin}1");
            let free = Value::from(text.as_str());
            let table =
                Table::row([("id", "-T3c".into()), ("user", free.clone()), ("device", free)]);
            let csv = table.to_csv().unwrap();
            assert!(csv.starts_with("id,user,device\n-T3c,"), "{csv:?}");
            assert_eq!(csv.matches(&format!("'{text}")).count(), 2, "{csv:?}");
            assert!(!table.to_json().unwrap().contains('\''));
        }
        let table = Table::row([("user", "a=b".into()), ("note", Value::Null)]);
        assert_eq!(table.to_csv().unwrap(), "user,note\na=b,\n");
    }

    #[test]
    fn the_columns_of_an_operator_come_last_and_are_free_text() {
        let others = [["=1+1".to_owned()].to_vec(), ["a@b".to_owned()].to_vec()];
        let table = table().without("left").with_others(&["email".to_owned()], &others);
        let csv = "user,kind,email\nj\u{fc}rgen,autologin,'=1+1\nal,,a@b\n";
        assert_eq!(table.to_csv().unwrap(), csv);
        assert!(table.to_json().unwrap().contains(r#""email":"=1+1""#));
    }

    #[test]
    fn csv_and_json_have_the_same_cells_in_the_same_order() {
        assert_eq!(table().to_csv().unwrap(), "user,left,kind\nj\u{fc}rgen,2,autologin\nal,,\n");
        let lines = table().to_json_lines().unwrap();
        let (first, second) = (
            "{\"user\":\"j\u{fc}rgen\",\"left\":2,\"kind\":\"autologin\"}",
            "{\"user\":\"al\",\"left\":null,\"kind\":\"\"}",
        );
        assert_eq!(lines, format!("{first}\n{second}\n"));
        assert_eq!(table().to_json().unwrap(), format!("[{first},{second}]\n"));
        let empty =
            Table::from_items::<()>(&[], &[("a", |()| Value::Null), ("b", |()| Value::Null)]);
        assert_eq!(empty.to_json().unwrap(), "[]\n");
        assert_eq!(empty.to_csv().unwrap(), "a,b\n");
    }

    #[test]
    fn mint_reads_the_tables_that_jeton_writes() {
        let names = ["=1+1", "+49151", "-rf", "@home", "'quoted'", "'+49151", "a=b", "J\u{fc}rgen"];
        let columns: [Column<&str>; 3] = [
            ("id", |_| "AQEBAQICAgICAgICAgICAg".into()),
            ("user", |name| (*name).into()),
            ("expires_at", |_| "2026-11-23T13:00:00Z".into()),
        ];
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, Table::from_items(&names, &columns).to_csv().unwrap()).unwrap();

        let check = OrderCheck::offline(Permissions::Vouched);
        let order_for = |user: &NewUserName| order(user.name().as_str());
        let now = UnixSeconds::new(1_795_435_200);
        let orders =
            orders_csv::read(file.path(), &TableOptions::default(), order_for, &check, now);
        let orders = orders.unwrap();
        let users: Vec<_> = orders.rows().map(|row| row.unwrap().order.user.to_string()).collect();
        assert_eq!(users, names);
    }
}
