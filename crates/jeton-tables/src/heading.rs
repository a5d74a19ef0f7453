//! Finds the header of a table below its title, the separator of its cells, and the column of the
//! users.

use std::iter;

use super::cell_rows::{LineStart, Separator, TableLines, first_line};
use super::column_names::{EMAIL, LOGIN, is_in, is_known, key, may_be_user};
use super::option_style::OptionStyle;
use super::people::{is_comment, is_rule, user_name};
use super::spreadsheet::Spreadsheet;
use super::table_error::TableError;
use super::user_column;

/// The separators of spreadsheets in all locales, and of the text that databases print.
const SEPARATORS: [char; 5] = [',', ';', '\t', '|', '\u{2502}'];

/// The header is among this many first lines that are not blank.
const HEAD_LINES_MAX: usize = 50;

/// What the command line says about a table.
#[derive(Clone, Default)]
pub struct TableOptions<'a> {
    /// The name of the users' column, or its number from 1.
    pub user_column: Option<String>,
    /// Whether the first line is a person.
    pub has_no_header: bool,
    /// The sheet of a workbook.
    pub worksheet: Option<String>,
    /// Whether the column `note` has the note of each link.
    pub has_notes: bool,
    /// Whether an invalid note is left out with a warning, instead of being an error.
    pub skips_bad_notes: bool,
    /// Whether `anna@example.com` and `CORP\anna` are the user `anna`.
    pub drops_domain: bool,
    /// Which columns say who has left.
    pub staff_columns: StaffColumns,
    /// How messages name these options.
    pub style: OptionStyle,
    /// Returns `true` for a name that is a user's, although it looks like a display name.
    pub is_user: Option<&'a dyn Fn(&str) -> bool>,
}

/// What the administrator says about the columns of a staff list.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct StaffColumns {
    /// The column whose values are all in `active` or in `leaving`.
    pub status: Option<String>,
    pub active: Vec<String>,
    pub leaving: Vec<String>,
    /// The columns whose dates have passed for the people who have left.
    pub leaving_dates: Vec<String>,
    pub ignored: Vec<String>,
    /// Whether a disabled account is no sign of leaving, because its person starts later.
    pub includes_disabled: bool,
}

/// The layout of a table.
pub(super) struct Heading {
    pub(super) separator: Separator,
    /// The line of the header; `None` if there is none.
    pub(super) line: Option<u64>,
    /// The names of the columns.
    pub(super) names: Vec<String>,
    /// The column of the users.
    pub(super) user: usize,
    /// The lines above the header that are no rules, with their numbers.
    pub(super) titles: Vec<(u64, String)>,
    /// The first line below the header.
    body: LineStart,
}

/// One of the first lines, read as if it were the header.
struct HeadLine<'a> {
    /// The text from its start on.
    rest: &'a str,
    number: u64,
    separator: Separator,
    names: Vec<String>,
    keys: Vec<String>,
    body: LineStart,
}

impl Heading {
    pub(super) fn find(
        table: &Spreadsheet,
        options: &TableOptions<'_>,
    ) -> Result<Self, TableError> {
        let wanted = options.user_column.as_deref();
        let lines = candidates(table, wanted)?;
        let plain: Vec<_> = lines.iter().filter(|line| !line.is_comment()).collect();
        if !options.has_no_header
            && let Some(header) =
                header(&plain, wanted).or_else(|| commented_header(&lines, wanted))
        {
            return header.as_header(options, &lines);
        }

        let (first, others) = plain.split_first().ok_or(TableError::Empty)?;
        if options.has_no_header {
            return first.as_person(wanted, &lines);
        }
        if wanted.is_none() && first.filled() == 1 && !first.keys.iter().any(|key| is_known(key)) {
            check_first_name(first, others)?;
            return first.as_person(wanted, &lines);
        }
        if first.has_values() {
            return Err(TableError::NoHeader { line: first.number, cells: first.names.clone() });
        }
        first.as_header(options, &lines)
    }

    /// Returns the lines of `text` below the header.
    pub(super) fn body<'a>(&'a self, text: &'a str) -> TableLines<'a> {
        TableLines::new(text, self.body, &self.separator)
    }

    /// Returns the cells of the header, which are none in a table without one.
    pub(super) fn header(&self) -> &[String] {
        if self.line.is_some() { &self.names } else { &[] }
    }

    pub(super) fn name(&self, column: usize) -> &str {
        self.names.get(column).map_or("", String::as_str)
    }

    /// Returns the column that an option names by its name, or by its number from 1.
    pub(super) fn column(&self, wanted: &str) -> Result<usize, TableError> {
        let column = named(&self.names, wanted).or_else(|| numbered(&self.names, wanted));
        column.ok_or_else(|| TableError::NoColumn {
            wanted: wanted.to_owned(),
            columns: self.names.clone(),
        })
    }

    /// Returns the name by which an option finds `column`: its heading, or else its number.
    pub(super) fn label(&self, column: usize) -> String {
        let name = self.name(column);
        let is_clear = !name.is_empty() && self.column(name).is_ok_and(|found| found == column);
        if is_clear { name.to_owned() } else { (column + 1).to_string() }
    }

    /// Returns the number of columns, without the empty cells that spreadsheets write at the end.
    pub(super) fn width(&self) -> usize {
        let last_named = self.names.iter().rposition(|name| !name.is_empty());
        last_named.unwrap_or(0).max(self.user) + 1
    }
}

fn named(names: &[String], wanted: &str) -> Option<usize> {
    let same = names.iter().position(|name| name == wanted.trim());
    let wanted = Some(key(wanted.trim())).filter(|key| !key.is_empty());
    same.or_else(|| names.iter().position(|name| Some(key(name.trim_start_matches('#'))) == wanted))
}

/// Returns the column whose number, from 1, is `wanted`.
fn numbered(names: &[String], wanted: &str) -> Option<usize> {
    let at = wanted.parse::<usize>().ok()?.checked_sub(1)?;
    (at < names.len()).then_some(at)
}

/// Returns the first lines that have a name, each with the separator that suits it best.
fn candidates<'a>(
    table: &'a Spreadsheet,
    wanted: Option<&str>,
) -> Result<Vec<HeadLine<'a>>, TableError> {
    let mut rest = table.text.as_str();
    let mut number = 1;
    let mut separator = table.separator;
    let mut found = Vec::new();

    while !rest.is_empty() && found.len() < HEAD_LINES_MAX {
        let (line, after) = first_line(rest);
        // Excel takes the separator from a line such as `sep=;`.
        if let Some((start, declared)) = line.trim_matches('"').split_at_checked(4)
            && start.eq_ignore_ascii_case("sep=")
        {
            separator = separator.or_else(|| declared.chars().next());
        } else if !line.trim().is_empty() && !is_rule(line) {
            match HeadLine::best(rest, number, separator, wanted) {
                Ok(line) if line.filled() == 0 => {}
                Ok(line) => {
                    // No title has many columns, so the lines below this one are not needed.
                    let is_wide = line.names.len() > HEAD_LINES_MAX && line.has_user(wanted);
                    let is_last = is_wide || line.names.iter().any(|name| name.len() > 1_000);
                    found.push(line);
                    if is_last {
                        break;
                    }
                }
                Err(error) if found.is_empty() && !line.starts_with('#') => return Err(error),
                Err(_) => {}
            }
        }
        rest = after;
        number += 1;
    }
    Ok(found)
}

/// Returns the first line that has a column of users, and that is no title and no person.
fn header<'a, 'b>(lines: &[&'a HeadLine<'b>], wanted: Option<&str>) -> Option<&'a HeadLine<'b>> {
    for (at, line) in lines.iter().enumerate().filter(|(_, line)| line.has_user(wanted)) {
        let (above, _) = lines.split_at(at);
        let next = lines.get(at + 1);
        // A title may be `Users`, above a header.
        let is_title = line.filled() == 1
            && !line.keys.iter().any(|key| key == "user")
            && next.is_some_and(|next| next.has_user(wanted) && next.is_certain());
        let is_named = wanted.is_some_and(|wanted| wanted.parse::<usize>().is_err());
        if !is_title && (is_named || !line.is_person(above)) {
            return Some(line);
        }
    }
    None
}

/// Returns the last of the comments at the top if it is the header, as some programs write it.
fn commented_header<'a, 'b>(
    lines: &'a [HeadLine<'b>],
    wanted: Option<&str>,
) -> Option<&'a HeadLine<'b>> {
    let comment = lines.iter().take_while(|line| line.is_comment()).last()?;
    let next = lines.iter().find(|line| !line.is_comment())?;
    (comment.has_user(wanted) && comment.names.len() == next.names.len()).then_some(comment)
}

/// The features by which a header differs from the names below it.
#[derive(Eq, PartialEq)]
struct NameShape {
    has_at_sign: bool,
    has_blank: bool,
    is_capitalized: bool,
}

/// Rejects a list without a header unless its first line looks like the next ones.
fn check_first_name(first: &HeadLine<'_>, others: &[&HeadLine<'_>]) -> Result<(), TableError> {
    if let Some(wider) = others.first().filter(|line| line.filled() > 1) {
        return Err(wider.no_user(None));
    }

    let shape = first.shape();
    let is_underlined = is_rule(first_line(first_line(first.rest).1).0);
    let is_alike = others.is_empty() || others.iter().any(|other| other.shape() == shape);
    let is_address = shape.has_at_sign && !shape.has_blank;
    if (is_alike || is_address) && !is_underlined {
        return Ok(());
    }
    Err(TableError::HeaderOrUser { line: first.number, text: first.names.concat() })
}

impl<'a> HeadLine<'a> {
    /// Reads the first line of `rest` with the separator that gives a column of users, or else the
    /// most cells.
    fn best(
        rest: &'a str,
        number: u64,
        known: Option<char>,
        wanted: Option<&str>,
    ) -> Result<Self, TableError> {
        if let Some(known) = known {
            return Self::read(rest, number, Separator::Character(known));
        }

        let (line, after) = first_line(rest);
        let present = SEPARATORS.into_iter().filter(|c| line.contains(*c));
        let aligned = starts_of_dashes(first_line(after).0);
        let others = present.map(Separator::Character).chain(aligned.map(Separator::Aligned));
        let mut best = Self::read(rest, number, Separator::Character(','));
        for other in others.filter_map(|separator| Self::read(rest, number, separator).ok()) {
            let rank = |line: &Self| (line.has_user(wanted), line.names.len());
            if !best.as_ref().is_ok_and(|best| rank(best) >= rank(&other)) {
                best = Ok(other);
            }
        }
        best
    }

    fn read(rest: &'a str, number: u64, separator: Separator) -> Result<Self, TableError> {
        let start = LineStart { bytes_left: rest.len(), number };
        let mut lines = TableLines::new(rest, start, &separator);
        let cells = lines.next().ok_or(TableError::Empty)??.cells;
        let names: Vec<String> = cells.into_iter().map(Into::into).collect();
        let keys = names.iter().map(|name| key(name.trim_start_matches('#'))).collect();
        let body = lines.next_start();
        Ok(Self { rest, number, separator, names, keys, body })
    }

    fn filled(&self) -> usize {
        self.names.iter().filter(|name| !name.is_empty()).count()
    }

    fn shape(&self) -> NameShape {
        let cells = self.names.concat();
        let name = user_name(&cells);
        let has_at_sign = name.contains('@');
        let is_capitalized = name.starts_with(char::is_uppercase) && !has_at_sign;
        NameShape { has_at_sign, has_blank: name.contains(' '), is_capitalized }
    }

    /// Returns `true` for a comment. A column may be named `#`, too.
    fn is_comment(&self) -> bool {
        self.names
            .first()
            .is_some_and(|name| is_comment(name) && (name != "#" || self.filled() == 1))
    }

    fn has_user(&self, wanted: Option<&str>) -> bool {
        match wanted {
            Some(wanted) if wanted.parse::<usize>().is_err() => {
                named(&self.names, wanted).is_some()
            }
            Some(_) | None => self.keys.iter().any(|key| may_be_user(key)),
        }
    }

    /// Returns `true` if this line is a person's, although a cell such as `User` names a column.
    fn is_person(&self, above: &[&Self]) -> bool {
        let mut alike = above.iter().filter(|other| other.filled() >= self.filled());
        if self.filled() == 1 {
            return alike.filter(|other| !other.shape().has_blank).count() > 1;
        }
        if alike.any(|other| other.number + 1 == self.number) {
            return self.has_values() || !self.is_certain();
        }
        self.has_values() && !self.keys.first().is_some_and(|key| may_be_user(key))
    }

    /// Returns `true` if a cell is a mail address, a UUID, or true or false.
    fn has_values(&self) -> bool {
        self.names.iter().zip(&self.keys).any(|(cell, key)| {
            let cell = user_name(cell);
            let is_address = cell.contains('@') && !cell.contains(' ') && !cell.contains("@odata.");
            let is_uuid = key.len() == 32 && key.bytes().all(|byte| byte.is_ascii_hexdigit());
            is_address || is_uuid || key == "true" || key == "false"
        })
    }

    /// Returns `true` if the line has names that are typical of a header. `Member` and `Employee`
    /// are roles, too.
    fn is_certain(&self) -> bool {
        self.names.first().is_some_and(|name| name == "user")
            || self
                .keys
                .iter()
                .filter(|key| is_known(key) && !is_in("member employee staff person", key))
                .count()
                > 1
            || self.keys.iter().any(|key| is_in(LOGIN, key) || is_in(EMAIL, key))
    }

    fn no_user(&self, wanted: Option<&str>) -> TableError {
        let wanted = wanted.unwrap_or("user").to_owned();
        TableError::NoUser { line: self.number, wanted, columns: self.names.clone() }
    }

    /// Returns the layout of a table whose header is this line.
    fn as_header(&self, options: &TableOptions<'_>, lines: &[Self]) -> Result<Heading, TableError> {
        let wanted = options.user_column.as_deref();
        let body = TableLines::new(self.rest, self.body, &self.separator);
        let user = match wanted {
            Some(wanted) => named(&self.names, wanted).or_else(|| numbered(&self.names, wanted)),
            None => {
                user_column::choose(self.number, &self.names, &self.keys, &body, options.is_user)?
            }
        };
        Ok(Heading {
            separator: self.separator.clone(),
            line: Some(self.number),
            names: self.names.clone(),
            user: user.ok_or_else(|| self.no_user(wanted))?,
            titles: self.titles(lines),
            body: self.body,
        })
    }

    /// Returns the layout of a table that begins with this person.
    fn as_person(&self, wanted: Option<&str>, lines: &[Self]) -> Result<Heading, TableError> {
        let user = match wanted {
            Some(wanted) => numbered(&self.names, wanted),
            None => self.names.iter().position(|name| !name.is_empty()),
        };
        let user = user.ok_or_else(|| self.no_user(wanted))?;

        let name = |at: usize| match self.filled() {
            _ if at == user => "user".to_owned(),
            1 => String::new(),
            _ => format!("column_{}", at + 1),
        };
        Ok(Heading {
            separator: self.separator.clone(),
            line: None,
            names: (0..self.names.len()).map(name).collect(),
            user,
            titles: self.titles(lines),
            body: LineStart { bytes_left: self.rest.len(), number: self.number },
        })
    }

    fn titles(&self, lines: &[Self]) -> Vec<(u64, String)> {
        let above = lines.iter().take_while(|line| line.number < self.number);
        above.map(|line| (line.number, first_line(line.rest).0.to_owned())).collect()
    }
}

/// Returns where the second and each further column begins, if `line` underlines a header as
/// `---- -----` does.
fn starts_of_dashes(line: &str) -> Option<Vec<usize>> {
    let is_underline = line.starts_with('-') && line.bytes().all(|byte| b"- ".contains(&byte));
    if !is_underline {
        return None;
    }
    let pairs = iter::zip(1.., line.as_bytes().windows(2));
    let starts: Vec<_> = pairs.filter(|(_, pair)| *pair == b" -").map(|(at, _)| at).collect();
    (!starts.is_empty()).then_some(starts)
}
