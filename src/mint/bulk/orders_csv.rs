//! `mint --csv`: one order on each line of a file.
//!
//! The first line names the columns; only `user` is required. The options of the command line apply
//! to empty cells. If any cell is bad, nothing is minted. Columns that jeton does not know, such as
//! an e-mail address, are kept for the result.
//!
//! The table is read twice, to check it and to mint, so only its text is held in memory.

use std::fmt;
use std::fs::File;
use std::io::{self, BufRead, BufReader};
use std::path::Path;
use std::str::FromStr;

use csv::{ErrorKind, Reader, StringRecord};
use strsim::damerau_levenshtein;
use thiserror::Error;

use super::repeated_users::RepeatedUsers;
use super::spreadsheet::{Spreadsheet, TextError};
use crate::failure::Failure;
use crate::mint::Order;
use crate::mint::expiry::Expiry;
use crate::mint::order_check::{OrderCheck, OrderError};
use crate::text::cell::without_apostrophe;
use crate::text::plain_text::{error_chain, without_steering};
use crate::token::{NewUserName, UnixSeconds};

/// The columns a file may have, in any order.
const COLUMNS: [&str; 5] = ["user", "profile_type", "expires", "uses", "network"];

/// The columns that jeton writes into tables. Here they mean nothing: each order makes a new link.
const IGNORED: [&str; 24] = [
    "id",
    "key_id",
    "batch",
    "used",
    "uses_left",
    "state",
    "note",
    "issued_at",
    "expires_at",
    "import_url",
    "download_url",
    "share_url",
    "token",
    "autologin",
    "profile",
    "kinds",
    "problem",
    "download",
    "made_at",
    "not_after",
    "serial",
    "node",
    "ended_at",
    "last_seen",
];

/// The number of errors that are reported. Further ones are only counted.
const REPORTED_MAX: usize = 5;

const HINT: &str = "the first line names the columns: user, and optionally profile_type, expires, \
                    uses and network; nothing was minted";

const HINT_UTF8: &str = "save it as `CSV UTF-8`, which spreadsheets offer beside plain CSV; nothing \
                         was minted";

const HINT_FILE: &str = "name a readable file, or `-` for stdin";

/// Why a file of orders was rejected.
#[derive(Debug, Error)]
pub(super) enum OrdersError {
    #[error(transparent)]
    Text(#[from] TextError),
    #[error("line {line} cannot be parsed")]
    Syntax { line: u64 },
    #[error("empty: the line with the names of the columns is missing")]
    Empty,
    #[error("line 1 has no column `user`")]
    NoUser,
    #[error("line 1 has the column `{name}`: did you mean `{column}`?")]
    MisspelledColumn { name: String, column: &'static str },
    #[error("line 1 has the column `{0}` twice")]
    RepeatedColumn(&'static str),
    #[error(transparent)]
    Lines(#[from] LineErrors),
    #[error("there is no line after the first")]
    NoOrder,
}

#[derive(Debug, Default, Error)]
pub(super) struct LineErrors {
    /// The first errors.
    reported: Vec<LineError>,
    /// The number of further errors.
    more: usize,
}

/// The error of a line, or of one of its cells.
#[derive(Debug)]
struct LineError {
    line: u64,
    column: Option<&'static str>,
    what: String,
    /// The hint, if the file itself is not the cause.
    hint: Option<String>,
}

/// An order, and its cells in the columns that jeton does not know.
pub(crate) type OrderRow = (Order, Vec<String>);

/// Orders that have all passed their checks.
pub(crate) struct Orders<'a> {
    pub(crate) rows: Box<dyn Iterator<Item = Result<OrderRow, Failure>> + Send + 'a>,
    pub(crate) count: usize,
    /// The names of the columns that jeton does not know.
    pub(crate) other_columns: Vec<String>,
    /// What may be a mistake in the table.
    pub(crate) remarks: Vec<String>,
}

impl From<Vec<Order>> for Orders<'_> {
    fn from(orders: Vec<Order>) -> Self {
        let count = orders.len();
        let rows = Box::new(orders.into_iter().map(|order| Ok((order, Vec::new()))));
        Self { rows, count, other_columns: Vec::new(), remarks: Vec::new() }
    }
}

/// The positions of the columns in a line.
struct Columns {
    places: [Option<usize>; COLUMNS.len()],
    /// The columns that jeton does not know.
    others: Vec<usize>,
    /// The number of cells in a line.
    width: usize,
}

/// Reads the orders in the file at `path`, or on stdin for `-`. `order_for` gives the defaults for
/// empty cells. Spans count from `now`. Each order must pass `check`.
pub(crate) fn read<'a>(
    path: &Path,
    order_for: impl Fn(&NewUserName) -> Order + Send + 'a,
    check: &OrderCheck,
    now: UnixSeconds,
) -> Result<Orders<'a>, Failure> {
    let parse = |file: &mut dyn BufRead| parse(file, order_for, check, now);
    let (name, orders) = if path == Path::new("-") {
        ("stdin".to_owned(), parse(&mut io::stdin().lock()))
    } else {
        let file = File::open(path).map_err(|error| TextError::Read(error).into());
        (path.display().to_string(), file.and_then(|file| parse(&mut BufReader::new(file))))
    };
    orders.map_err(|error| Failure::say(format!("{name}: {}", error_chain(&error)), error.hint()))
}

pub(super) fn parse<'a>(
    file: &mut dyn BufRead,
    order_for: impl Fn(&NewUserName) -> Order + Send + 'a,
    check: &OrderCheck,
    now: UnixSeconds,
) -> Result<Orders<'a>, OrdersError> {
    let (head, mut lines) = split_head(Spreadsheet::decode(file)?)?;
    let columns = Columns::of(&head)?;
    let (mut count, mut users, mut errors) = (0, RepeatedUsers::default(), LineErrors::default());
    let mut line = StringRecord::new();
    while next_line(&mut lines, &mut line)? {
        count += 1;
        match columns.order(&line, &order_for, now) {
            Ok(order) => match check.check(&order) {
                Ok(()) => users.add(order.user.into()),
                Err(error) => {
                    // The hint compares the names of all users.
                    let hint = errors.has_room().then(|| check.explain(&error).hint().to_owned());
                    errors.add(LineError::of(&error, number(&line), hint));
                }
            },
            Err(of_line) => of_line.into_iter().for_each(|error| errors.add(error)),
        }
    }
    if !errors.reported.is_empty() {
        return Err(errors.into());
    }
    if count == 0 {
        return Err(OrdersError::NoOrder);
    }

    let other_columns = columns.other_cells(&head);
    let remarks = remarks(&head, &other_columns).chain(users.remarks()).collect();
    let (_head, mut lines) = split_head(lines.into_inner())?;
    let rows = (0..count).map(move |_| {
        // Each line has passed above.
        let has_line = next_line(&mut lines, &mut line).map_err(|error| Failure::bug(&error))?;
        let order = columns.order(&line, &order_for, now).ok().filter(|_| has_line);
        let order = order.ok_or_else(|| Failure::bug(&OrdersError::Syntax { line: number(&line) }));
        Ok((order?, columns.other_cells(&line)))
    });
    Ok(Orders { rows: Box::new(rows), count, other_columns, remarks })
}

/// Returns the names of the columns, and a reader of the lines after them.
fn split_head(table: Spreadsheet) -> Result<(StringRecord, Reader<Spreadsheet>), OrdersError> {
    let (mut head, mut lines) = (StringRecord::new(), table.into_lines());
    let mut has_head = next_line(&mut lines, &mut head)?;
    // This line tells Excel the separator.
    if head.iter().next().is_some_and(|cell| cell.to_ascii_lowercase().starts_with("sep=")) {
        has_head = next_line(&mut lines, &mut head)?;
    }
    if has_head { Ok((head, lines)) } else { Err(OrdersError::Empty) }
}

/// Reads the next line that is not empty. Returns `false` if there is none.
fn next_line(
    lines: &mut Reader<Spreadsheet>,
    line: &mut StringRecord,
) -> Result<bool, OrdersError> {
    while lines.read_record(line).map_err(syntax)? {
        if !line.iter().all(str::is_empty) {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Returns remarks on the columns that have no effect on the links.
fn remarks(head: &StringRecord, other_columns: &[String]) -> impl Iterator<Item = String> {
    let is_in_head = |column: &&str| head.iter().any(|name| column.eq_ignore_ascii_case(name));
    let ignored = IGNORED.into_iter().filter(is_in_head).collect::<Vec<_>>().join(", ");
    let others = other_columns.join(", ");
    let remarks = [
        (!others.is_empty()).then(|| {
            format!("Kept as they are, without a meaning for jeton: {}", without_steering(&others))
        }),
        (!ignored.is_empty()).then(|| {
            format!(
                "Left out, because jeton writes such columns itself: {ignored}. Only the columns \
                 expires and network, or their options, limit the new links."
            )
        }),
    ];
    remarks.into_iter().flatten()
}

impl Columns {
    fn of(head: &StringRecord) -> Result<Self, OrdersError> {
        // Spreadsheets may write empty cells at the end.
        let named = head.iter().enumerate().filter(|(_at, name)| !name.is_empty());
        let width = named.last().map_or(0, |(at, _name)| at + 1);
        let (mut places, mut others) = ([None; COLUMNS.len()], Vec::new());
        for (at, name) in head.iter().enumerate().take(width) {
            let is_named = |column: &str| column.eq_ignore_ascii_case(name);
            if name.is_empty() || IGNORED.into_iter().any(is_named) {
                continue;
            }
            let known = COLUMNS.iter().zip(&mut places).find(|(column, _)| is_named(column));
            let Some((column, place)) = known else {
                // A link without the intended `network` would work everywhere.
                let distance = |column: &&str| damerau_levenshtein(column, &name.to_lowercase());
                if let Some(column) = COLUMNS.into_iter().find(|column| distance(column) <= 2) {
                    return Err(OrdersError::MisspelledColumn { name: name.to_owned(), column });
                }
                others.push(at);
                continue;
            };
            if place.replace(at).is_some() {
                return Err(OrdersError::RepeatedColumn(column));
            }
        }
        let [user, ..] = places;
        user.ok_or(OrdersError::NoUser)?;
        Ok(Self { places, others, width })
    }

    /// Returns the cells of a line in the columns that jeton does not know.
    fn other_cells(&self, line: &StringRecord) -> Vec<String> {
        let cells = self.others.iter().map(|at| line.get(*at).unwrap_or_default());
        cells.map(|cell| without_apostrophe(cell).to_owned()).collect()
    }

    /// Parses one line, or returns the error of each bad cell.
    fn order(
        &self,
        line: &StringRecord,
        order_for: impl Fn(&NewUserName) -> Order,
        now: UnixSeconds,
    ) -> Result<Order, Vec<LineError>> {
        let mut errors = Vec::new();
        let error = |column, what| LineError { line: number(line), column, what, hint: None };
        if line.len() < self.width || line.iter().skip(self.width).any(|cell| !cell.is_empty()) {
            let what = format!("{} cells, but the first line has {}", line.len(), self.width);
            return Err(vec![error(None, what)]);
        }
        let mut add = |column, what: String| errors.push(error(Some(column), what));
        let [user, profile_type, expires, uses, network] = self.places;
        let cell = |at: Option<usize>| at.and_then(|at| line.get(at)).unwrap_or_default();
        let user = without_apostrophe(cell(user)).parse::<NewUserName>();
        let user = user.map_err(|error| add("user", error.to_string()));
        let kind = value(cell(profile_type)).map_err(|what| add("profile_type", what));
        let lifetime = value(cell(expires)).and_then(|expiry: Option<Expiry>| {
            expiry.map(|expiry| expiry.lifetime(now)).transpose().map_err(|error| error.to_string())
        });
        let lifetime = lifetime.map_err(|what| add("expires", what));
        let uses = value(cell(uses)).map_err(|what| add("uses", what));
        let network = value(cell(network)).map_err(|what| add("network", what));
        match (user, kind, lifetime, uses, network) {
            (Ok(user), Ok(kind), Ok(lifetime), Ok(uses), Ok(network)) => {
                let defaults = order_for(&user);
                Ok(Order {
                    kind: kind.unwrap_or(defaults.kind),
                    lifetime: lifetime.unwrap_or(defaults.lifetime),
                    uses: uses.unwrap_or(defaults.uses),
                    network: network.or(defaults.network),
                    user,
                })
            }
            _ => Err(errors),
        }
    }
}

impl LineErrors {
    /// Returns `true` if the next error is reported.
    const fn has_room(&self) -> bool {
        self.reported.len() < REPORTED_MAX
    }

    fn add(&mut self, error: LineError) {
        if self.has_room() {
            self.reported.push(error);
        } else {
            self.more += 1;
        }
    }
}

impl LineError {
    fn of(error: &OrderError, line: u64, hint: Option<String>) -> Self {
        Self { line, column: Some(error.column()), what: error.to_string(), hint }
    }
}

impl fmt::Display for LineErrors {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let reported: Vec<_> = self.reported.iter().map(LineError::to_string).collect();
        f.write_str(&reported.join("; "))?;
        if self.more > 0 {
            write!(f, "; and {} more", self.more)?;
        }
        Ok(())
    }
}

impl fmt::Display for LineError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.column {
            Some(column) => write!(f, "line {}, column `{column}`: {}", self.line, self.what),
            None => write!(f, "line {}: {}", self.line, self.what),
        }
    }
}

impl OrdersError {
    fn hint(&self) -> &str {
        match self {
            Self::Text(TextError::Read(_)) => HINT_FILE,
            Self::Text(TextError::TooLong) => "split the table; nothing was minted",
            Self::Text(TextError::OpenQuote { .. }) => {
                "close it, or double a quote that is part of the text; nothing was minted"
            }
            Self::Text(_) => HINT_UTF8,
            Self::Lines(errors) => {
                let mut hints = errors.reported.iter().map(|error| error.hint.as_deref());
                hints.next().flatten().unwrap_or(HINT)
            }
            Self::Syntax { .. }
            | Self::Empty
            | Self::NoUser
            | Self::MisspelledColumn { .. }
            | Self::RepeatedColumn(_)
            | Self::NoOrder => HINT,
        }
    }
}

/// Returns the number of a line in its file, counted from 1.
fn number(line: &StringRecord) -> u64 {
    line.position().map_or(0, csv::Position::line)
}

/// Parses a cell that may be empty.
fn value<T: FromStr<Err: ToString>>(cell: &str) -> Result<Option<T>, String> {
    if cell.is_empty() {
        return Ok(None);
    }
    cell.parse().map(Some).map_err(|error: T::Err| error.to_string())
}

#[expect(clippy::wildcard_enum_match_arm, reason = "the library may add kinds")]
fn syntax(error: csv::Error) -> OrdersError {
    let line = error.position().map_or(0, csv::Position::line);
    match error.into_kind() {
        ErrorKind::Io(error) => TextError::Read(error).into(),
        _ => OrdersError::Syntax { line },
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::cli::terminal::table::{Column, Table};
    use crate::mint::permission::Permissions;
    use crate::mint::tests::order;
    use crate::token::{ProfileKind, UseLimit};

    const NOW: UnixSeconds = UnixSeconds::new(1_795_435_200);

    /// What tables are made of.
    const PARTS: [&str; 20] = [
        "user",
        "uses",
        "expires",
        "network",
        "profile_type",
        "alice",
        "7d",
        "3",
        "sep=;",
        "'",
        "\"",
        ",",
        ",",
        ";",
        "\t",
        "\r\n",
        "\n",
        "\n",
        "\u{feff}",
        "\u{e9}",
    ];

    fn parsed(text: &str) -> Result<Vec<Order>, String> {
        let order_for =
            |user: &NewUserName| Order { uses: UseLimit::Unlimited, ..order(user.name().as_str()) };
        parse(&mut text.as_bytes(), order_for, &OrderCheck::offline(Permissions::Vouched), NOW)
            .map(|read| read.rows.map(|row| row.unwrap().0).collect())
            .map_err(|error| error_chain(&error))
    }

    #[test]
    fn keeps_the_columns_that_it_does_not_know() {
        let text = "E-Mail,user,id,Department,\na@b.example,alice,7,'=1+1,\n,bob,,,\n";
        let check = OrderCheck::offline(Permissions::Unknown);
        let read =
            parse(&mut text.as_bytes(), |user| order(user.name().as_str()), &check, NOW).unwrap();
        assert_eq!(read.other_columns, ["E-Mail", "Department"]);
        let cells: Vec<_> = read.rows.map(|row| row.unwrap().1).collect();
        assert_eq!(cells, [["a@b.example", "=1+1"], ["", ""]]);
    }

    #[test]
    fn rejects_a_misspelled_column_in_any_case() {
        for column in ["networks", "NETWORKS", "Netwrk"] {
            let error = parsed(&format!("user,{column}\nalice,192.0.2.0/24\n")).unwrap_err();
            assert!(error.contains("`network`"), "{error}");
        }
    }

    #[test]
    fn requires_only_the_user_and_takes_the_rest_from_the_command_line() {
        for text in ["user\nalice\nbob\n", "\u{feff}user\r\nalice\r\nbob", "user\n\n alice \nbob"] {
            let orders = parsed(text).unwrap();
            let users: Vec<_> = orders.iter().map(|order| order.user.name().as_str()).collect();
            assert_eq!(users, ["alice", "bob"], "{text:?}");
            assert!(orders.iter().all(|order| order.uses == UseLimit::Unlimited));
        }
    }

    #[test]
    fn accepts_any_order_of_columns_and_empty_cells() {
        let text = "uses,expires,user,profile_type\n\
                    3,7d,\"smith, al\",autologin\n\
                    ,2026-11-24T12:00Z,bob,\n\
                    unlimited,,carol,server-locked\n";
        let orders = parsed(text).unwrap();
        assert_eq!(orders[0].user.name().as_str(), "smith, al");
        assert_eq!((orders[0].kind, orders[0].uses.count()), (ProfileKind::Autologin, Some(3)));
        assert_eq!(orders[0].lifetime.seconds(), 7 * 86_400);
        assert_eq!((orders[1].kind, orders[1].uses.count()), (ProfileKind::UserLocked, None));
        assert_eq!(orders[1].lifetime.seconds(), 86_400);
        assert_eq!(orders[2].lifetime.seconds(), 3_600);
    }

    #[test]
    fn errors_name_the_line_and_the_column() {
        for (text, message) in [
            ("", "the line with the names of the columns is missing"),
            ("user\n", "no line after the first"),
            ("name\nalice\n", "line 1 has no column `user`"),
            ("uses\n1\n", "line 1 has no column `user`"),
            ("user,network\nalice,10.0.0.0/99\n", "line 2, column `network`: "),
            ("user\nalice\n\"bob\ncarol\n", "line 3 has an opening quote without a closing one"),
            ("user,uses\n\"a\"\"b,1\n", "line 2 has an opening quote without a closing one"),
            ("user,User\na,b\n", "has the column `user` twice"),
            ("user,Networks\na,b\n", "the column `Networks`: did you mean `network`?"),
            ("user,profile type\na,b\n", "did you mean `profile_type`?"),
            ("user\nalice\na/b\n", "line 3, column `user`: "),
            ("user\na\u{202e}b\n", "line 2, column `user`: the user name holds U+202E"),
            ("user,uses\nalice,\n\"two\nlines\",1\n", "line 3, column `user`: "),
            ("user,uses\nalice,1\nbob,0\n", "line 3, column `uses`: uses are a number from 1"),
            ("user,expires\nalice,7\n", "line 2, column `expires`: 7 has no unit"),
            ("user,expires\nalice,400d\n", "line 2, column `expires`: a token can be valid for"),
            ("user,profile_type\nalice,both\n", "line 2, column `profile_type`: `both` is no"),
            ("user,uses\nalice\n", "line 2: 1 cells, but the first line has 2"),
        ] {
            let error = parsed(text).unwrap_err();
            assert!(error.contains(message), "{text:?}: {error}");
        }
    }

    #[test]
    fn counts_lines_as_an_editor_does() {
        for end in ["\n", "\r\n", "\r"] {
            for bad in ["a/b,", "\"open", "nul\0"] {
                let lines = ["", "user,remark", "alice,\"one", "", "two\"", "", "", bad];
                let error = parsed(&lines.join(end)).unwrap_err();
                assert!(error.starts_with("line 8"), "{end:?}: {error}");
            }
        }
    }

    #[test]
    fn the_hint_for_another_encoding_names_the_format() {
        let check = OrderCheck::offline(Permissions::Unknown);
        let orders =
            parse(&mut &b"user\nj\xfcrgen\n"[..], |user| order(user.name().as_str()), &check, NOW);
        assert!(orders.err().unwrap().hint().contains("`CSV UTF-8`"));
    }

    #[test]
    fn skips_what_spreadsheets_add() {
        for text in [
            "sep=;\r\nuser;uses\r\nalice;2\r\n",
            "user;uses;;\nalice;2;;\n;;;\n",
            "user,uses\nalice,2,,\n   \n,\n",
        ] {
            let orders = parsed(text).unwrap();
            assert_eq!(orders.len(), 1, "{text:?}");
            assert_eq!(
                (orders[0].user.name().as_str(), orders[0].uses.count()),
                ("alice", Some(2))
            );
        }
        let error = parsed("user,uses\nalice,2,x\n").unwrap_err();
        assert_eq!(error, "line 2: 3 cells, but the first line has 2");
    }

    #[test]
    fn reads_the_tables_that_jeton_writes() {
        let names = ["=1+1", "+49151", "-rf", "@home", "'quoted'", "'+49151", "a=b", "J\u{fc}rgen"];
        let columns: [Column<&str>; 3] = [
            ("id", |_| "AQEBAQICAgICAgICAgICAg".into()),
            ("user", |name| (*name).into()),
            ("expires_at", |_| "2026-11-23T13:00:00Z".into()),
        ];
        let csv = Table::of(&names, &columns).to_csv().unwrap();
        let orders = parsed(&csv).unwrap();
        let users: Vec<_> = orders.iter().map(|order| order.user.name().as_str()).collect();
        assert_eq!(users, names);
    }

    #[test]
    fn accepts_semicolons_and_tabs_and_names_in_any_case() {
        for text in ["User;USES\n\"smith; al\";3\n", "user\tUses\nsmith; al\t3\n"] {
            let orders = parsed(text).unwrap();
            assert_eq!(orders[0].user.name().as_str(), "smith; al", "{text:?}");
            assert_eq!(orders[0].uses.count(), Some(3));
        }
        let orders = parsed("user,network\nalice,192.0.2.0/24\nbob;x,\n").unwrap();
        assert_eq!(orders[0].network, Some("192.0.2.0/24".parse().unwrap()));
        assert_eq!((orders[1].user.name().as_str(), orders[1].network), ("bob;x", None));
    }

    #[test]
    fn reports_five_errors_and_counts_the_rest() {
        let error = parsed("user,uses\na/b,0\nalice,x\n,1\nbob,0\nalice\ncarol,0\n").unwrap_err();
        for first in ["line 2, column `user`", "line 2, column `uses`", "line 3, column `uses`"] {
            assert!(error.contains(first), "{error}");
        }
        assert_eq!(error.matches("line ").count() - error.matches("first line").count(), 5);
        assert!(error.ends_with("; and 2 more"), "{error}");
    }

    proptest! {
        #[test]
        fn any_text_gives_at_most_one_order_a_line(
            parts in prop::collection::vec(prop::sample::select(&PARTS[..]), 0..40),
        ) {
            let text = format!("user{}", parts.concat());
            if let Ok(orders) = parsed(&text) {
                prop_assert!(orders.len() < text.lines().count(), "{text:?}");
            }
        }
    }

    #[test]
    fn the_error_of_autologin_without_permission_names_the_line() {
        let text = "user,profile_type\nalice,\nbob,autologin\n";
        let order_for = |user: &NewUserName| order(user.name().as_str());
        let check = OrderCheck::offline(Permissions::Unknown);
        let error = parse(&mut text.as_bytes(), order_for, &check, NOW).err().unwrap();
        assert_eq!(error.to_string(), "line 3, column `profile_type`: need autologin");
    }

    #[test]
    fn the_error_names_a_missing_file() {
        let message = read(
            Path::new("/nonexistent.csv"),
            |user| order(user.name().as_str()),
            &OrderCheck::offline(Permissions::Unknown),
            NOW,
        )
        .err()
        .unwrap()
        .to_string();
        assert!(message.contains("/nonexistent.csv: cannot be read: No such file"), "{message}");
        assert!(!message.contains("column"), "{message}");
    }
}
