//! The people of a table, each with the state of the account. This module knows nothing of links.

use std::borrow::Cow;
use std::collections::HashMap;
use std::fs::File;
use std::io::{self, Read};
use std::path::Path;
use std::sync::OnceLock;

use jeton_api::names::without_domain;
use jeton_core::failure::Failure;
use jeton_core::os::input;
use jeton_core::text::plain_text::error_chain;
use jeton_core::token::NewUserName;

use super::account_state::{AccountColumns, AccountState};
use super::appearance::{CellAddress, CellOrigin};
use super::cell_rows::{TableLine, TableLines};
use super::column_names::{key, may_be_user};
use super::day_order::{DayOrder, SlashDate};
use super::excerpts::{excerpt, listed};
use super::heading::{Heading, TableOptions};
use super::option_style::OptionStyle;
use super::people::{LineKind, People, is_blank, is_remark, user_name};
use super::remarks::TableRemarks;
use super::spreadsheet::Spreadsheet;
use super::table_error::{
    COLUMNS_MAX, CellProblem, FirstFew, LEN_MAX, LineError, TableError, warning,
};
use super::{user_column, workbook};

/// A table whose layout is known. Only its text is held in memory.
pub(super) struct PeopleTable {
    sheet: Spreadsheet,
    pub(super) heading: Heading,
    pub(super) accounts: AccountColumns,
    drops_domain: bool,
    /// Whether a name that cannot be read counts as missing, instead of being an error.
    pub(super) drops_bad_names: bool,
    /// Found only when a cell needs it, because that reads the whole table.
    day_order: OnceLock<Option<DayOrder>>,
    /// Which sheet was chosen, and what may be wrong with the column of the users.
    pub(super) choices: TableRemarks,
}

/// A person whom a table lists.
#[derive(Debug)]
pub(super) struct Person {
    pub(super) user: NewUserName,
    pub(super) account: AccountState,
}

/// Calls `parse` with the file at `path`, or with stdin for `-`. The hint of a failure ends with
/// `consequence`.
pub(super) fn read_file<T>(
    path: &Path,
    consequence: &str,
    style: OptionStyle,
    parse: impl FnOnce(&mut dyn Read) -> Result<T, TableError>,
) -> Result<T, Failure> {
    let is_stdin = path == Path::new("-");
    let parsed = if is_stdin {
        parse(&mut io::stdin().lock())
    } else {
        File::open(path).map_err(TableError::Read).and_then(|mut file| parse(&mut file))
    };

    let name = if is_stdin { "stdin".to_owned() } else { path.display().to_string() };
    parsed.map_err(|error| {
        let hint = format!("{}; {consequence}", error.hint(style));
        Failure::say(format!("{name}: {}", error_chain(&error)), hint)
    })
}

impl PeopleTable {
    /// Reads a text table or a workbook, and finds its header and the column of the users.
    pub(super) fn parse(file: impl Read, options: &TableOptions<'_>) -> Result<Self, TableError> {
        let bytes = input::start(file, LEN_MAX)?;
        if bytes.len() > LEN_MAX {
            return Err(TableError::TooLong);
        }
        let (sheet, sheet_remark) = if bytes.starts_with(workbook::MAGIC) {
            choose_sheet(workbook::sheets(&bytes, options.worksheet.as_deref())?, options)?
        } else {
            (Spreadsheet::decode(bytes)?, None)
        };

        let heading = Heading::find(&sheet, options);
        let header_line = heading.as_ref().ok().and_then(|heading| heading.line);
        // The lines of a private key would be shown as names.
        if header_line.is_none() && sheet.text.contains("-----BEGIN") {
            return Err(TableError::Format("a key, a certificate or a profile"));
        }
        check_formulas(&sheet, heading.as_ref().ok())?;
        let heading = heading?;
        if heading.width() > COLUMNS_MAX {
            return Err(TableError::TooManyColumns { count: heading.width() });
        }

        let accounts = AccountColumns::find(&heading.names, heading.user);
        let mut table = Self {
            sheet,
            heading,
            accounts,
            drops_domain: options.drops_domain,
            drops_bad_names: false,
            day_order: OnceLock::new(),
            choices: TableRemarks::default(),
        };
        table.choices.add_details(sheet_remark);
        if options.user_column.is_none() {
            table.choices.add_warnings(table.display_name_warning(options.style));
        }
        Ok(table)
    }

    /// Checks each line, and returns remarks on the table.
    ///
    /// `visit` gets each person's line, and returns further errors of that line. It gets no
    /// [`Person`] if the user's cell is bad, so that one run reports all bad cells. A line without a
    /// name is skipped if it `may_lack_name`.
    pub(super) fn check(
        &self,
        may_lack_name: impl Fn(&TableLine<'_>) -> bool,
        mut visit: impl FnMut(&TableLine<'_>, Option<Person>) -> Vec<LineError>,
    ) -> Result<TableRemarks, TableError> {
        let mut errors = FirstFew::default();
        let mut remarks = LineRemarks::default();
        let mut has_person = false;
        let mut domains = HashMap::new();
        for (number, title) in &self.heading.titles {
            remarks.passed_over.add(|| format!("line {number} (`{}`)", excerpt(title)));
        }

        for entry in self.lines() {
            let (line, kind) = entry?;
            match kind {
                _ if self.is_footer(&line, &kind) => remarks.pass_over(&line, "not a person"),
                _ if self.is_nameless(&line, &kind) && may_lack_name(&line) => {
                    remarks.pass_over(&line, "without a name");
                }
                LineKind::Other(what) => remarks.pass_over(&line, what),
                LineKind::Group => {
                    let name = line.cell(Some(self.heading.user));
                    let name = if name.is_empty() { line.text } else { name };
                    remarks.groups.add(|| format!("line {} (`{}`)", line.number, excerpt(name)));
                }
                LineKind::Doubtful(why) | LineKind::Misfit(why) => {
                    errors.add(|| LineError::in_line(line.number, why));
                }
                LineKind::Person => {
                    has_person = true;
                    if let Err(error) = self.check_width(&line) {
                        errors.add(|| error);
                        continue;
                    }
                    match self.person(&line) {
                        Ok(person) => {
                            if line.is_folded {
                                remarks.folded.add(|| line.number);
                            }
                            errors.extend(self.check_domain(&line, &mut domains).err());
                            errors.extend(visit(&line, Some(person)));
                        }
                        Err(error) => {
                            errors.add(|| error);
                            errors.extend(visit(&line, None));
                        }
                    }
                }
            }
        }

        if !errors.is_empty() {
            return Err(TableError::Lines(errors));
        }
        if has_person {
            Ok(remarks.finish(&self.sheet))
        } else if remarks.groups.is_empty() {
            Err(TableError::NoPerson(remarks.passed_over))
        } else {
            Err(TableError::OnlyGroups)
        }
    }

    /// Returns the people of a table that has passed [`PeopleTable::check`], with their lines.
    pub(super) fn people(
        &self,
    ) -> impl Iterator<Item = Result<(Person, TableLine<'_>), LineError>> + Send {
        self.person_lines().map(|line| Ok((self.person(&line)?, line)))
    }

    pub(super) fn person_lines(&self) -> impl Iterator<Item = TableLine<'_>> + Send {
        let lines = self.lines().flatten().filter(|(line, kind)| {
            matches!(kind, LineKind::Person)
                && !self.is_footer(line, kind)
                && !self.is_nameless(line, kind)
        });
        lines.map(|(line, _)| line)
    }

    /// Returns the lines of people that are not hidden.
    pub(super) fn visible_lines(&self) -> impl Iterator<Item = TableLine<'_>> {
        self.person_lines().filter(|line| !self.is_line_hidden(line))
    }

    /// Returns the lines of people whose user name is missing, such as Active Directory's `Guest`.
    pub(super) fn nameless_lines(&self) -> impl Iterator<Item = TableLine<'_>> {
        let lines = self.lines().flatten().filter(|(line, kind)| self.is_nameless(line, kind));
        lines.map(|(line, _)| line)
    }

    /// Returns `true` if the only cell of `line` is in another column than the users, and is neither a
    /// name nor an address: `Total Employees: 2`, `Printed on 2027-01-09`.
    fn is_footer(&self, line: &TableLine<'_>, kind: &LineKind) -> bool {
        let user = CellAddress { line: line.number, column: self.heading.user };
        matches!(kind, LineKind::Person)
            && line.cell(Some(user.column)).is_empty()
            && line.filled().count() == 1
            && line.filled().all(is_remark)
            // A formula may hide the name.
            && self.check_user_cell(user).is_ok()
    }

    fn is_nameless(&self, line: &TableLine<'_>, kind: &LineKind) -> bool {
        let address = CellAddress { line: line.number, column: self.heading.user };
        let name = line.cell(Some(address.column));
        let is_missing = match kind {
            LineKind::Person if self.drops_bad_names => self.user(line).is_err(),
            LineKind::Doubtful(_) if self.drops_bad_names => true,
            // A formula may hide the name.
            LineKind::Person => name.is_empty() && self.check_user_cell(address).is_ok(),
            LineKind::Doubtful(_) => is_blank(name) && self.check_user_cell(address).is_ok(),
            LineKind::Group | LineKind::Other(_) | LineKind::Misfit(_) => false,
        };
        // The name may have been shifted into another column.
        is_missing && !self.is_footer(line, kind) && self.check_width(line).is_ok()
    }

    /// Returns the numbers of the lines that are groups.
    pub(super) fn group_lines(&self) -> impl Iterator<Item = u64> {
        let groups = self.lines().flatten().filter(|(_, kind)| matches!(kind, LineKind::Group));
        groups.map(|(line, _)| line.number)
    }

    /// Returns what the text of a cell was made from, or an error if a spreadsheet may show
    /// something else there.
    pub(super) fn origin(&self, address: CellAddress) -> Result<CellOrigin, LineError> {
        let Some(cell) = self.sheet.appearance.covering(address) else {
            return Ok(CellOrigin::Plain);
        };
        let problem = match cell.origin {
            _ if cell.address.column < address.column => CellProblem::MergedAcross,
            CellOrigin::MissingResult => CellProblem::MissingResult,
            CellOrigin::UnknownFormat => CellProblem::Format,
            CellOrigin::Plain
            | CellOrigin::DecoratedNumber(_)
            | CellOrigin::LocalizedNumber
            | CellOrigin::Date => return Ok(cell.origin),
        };
        Err(problem.at(address, self.heading.name(address.column)))
    }

    /// Returns `cell`. A date such as `03/04/2027` gets the order that the table shows.
    pub(super) fn dated<'a>(&self, cell: &'a str) -> Cow<'a, str> {
        let Some(date) = SlashDate::parse(cell) else { return cell.into() };
        let order = self.day_order.get_or_init(|| DayOrder::find(self.person_lines()));
        order.map_or_else(|| cell.into(), |order| date.with_periods(order).into())
    }

    /// Returns `true` if the row was hidden by hand or by a filter.
    pub(super) fn is_line_hidden(&self, line: &TableLine<'_>) -> bool {
        self.sheet.appearance.hidden_lines.contains(&line.number)
    }

    pub(super) fn is_column_hidden(&self, column: usize) -> bool {
        self.sheet.appearance.hidden_columns.contains(&column)
    }

    /// Returns every line below the header, whatever it looks like.
    pub(super) fn all_lines(&self) -> TableLines<'_> {
        self.heading.body(&self.sheet.text)
    }

    fn lines(&self) -> People<'_> {
        People::new(
            self.all_lines(),
            self.heading.header(),
            self.heading.user,
            &self.accounts,
            &self.sheet.appearance,
        )
    }

    /// Rejects a line with more cells than the header, or with fewer in a text file.
    pub(super) fn check_width(&self, line: &TableLine<'_>) -> Result<(), LineError> {
        let width = self.heading.width();
        let is_longer = line.cells.iter().skip(width).any(|cell| !cell.is_empty());
        let is_shorter = line.cells.len() < width && !self.sheet.is_ragged;
        if is_longer || is_shorter {
            let what = format!("{} cells, but the first line has {width}", line.cells.len());
            return Err(LineError::in_line(line.number, what));
        }
        Ok(())
    }

    /// Rejects a name that only the dropped domain tells from an earlier one, such as a guest's from
    /// an employee's. `seen` has the domain of each name so far.
    fn check_domain(
        &self,
        line: &TableLine<'_>,
        seen: &mut HashMap<String, String>,
    ) -> Result<(), LineError> {
        if !self.drops_domain {
            return Ok(());
        }
        let login = user_name(line.cell(Some(self.heading.user))).to_lowercase();
        let Some((name, domain)) = login.rsplit_once('@') else { return Ok(()) };
        let earlier = seen.entry(name.to_owned()).or_insert_with(|| domain.to_owned());
        if earlier == domain {
            return Ok(());
        }
        let what =
            format!("without their domains, `{login}` and `{name}@{earlier}` would be one user");
        Err(LineError::in_line(line.number, what)
            .with_hint("remove the row that is not the VPN user's"))
    }

    fn user(&self, line: &TableLine<'_>) -> Result<NewUserName, LineError> {
        let column = self.heading.user;
        self.check_user_cell(CellAddress { line: line.number, column })?;
        let name = user_name(line.cell(Some(column)));
        let user =
            if self.drops_domain { without_domain(name) } else { name }.parse::<NewUserName>();
        user.map_err(|error| {
            LineError::in_cell(line.number, self.heading.name(column), &error)
                .with_hint("correct the name, or remove the row if it is not a person")
        })
    }

    fn person(&self, line: &TableLine<'_>) -> Result<Person, LineError> {
        let user = self.user(line)?;
        let mut account = self.accounts.state(line);
        let mut marks = self.accounts.marking();
        if marks.any(|column| self.origin(CellAddress { line: line.number, column }).is_err()) {
            account = account.max(AccountState::Unclear);
        }
        Ok(Person { user, account })
    }

    /// Rejects a cell of a workbook unless it shows exactly one user's name, for this line alone.
    fn check_user_cell(&self, address: CellAddress) -> Result<(), LineError> {
        let origin = self.origin(address)?;
        let Some(cell) = self.sheet.appearance.covering(address) else { return Ok(()) };
        let mut covered =
            self.heading.names.iter().take(cell.last_column + 1).skip(address.column + 1);

        let problem = if cell.is_continuation {
            CellProblem::MergedDown
        } else if covered.any(|name| !name.is_empty()) {
            CellProblem::MergedAcross
        } else if origin == CellOrigin::Date {
            CellProblem::DateAsName
        } else if origin == CellOrigin::LocalizedNumber {
            CellProblem::Format
        } else {
            return Ok(());
        };
        Err(problem.at(address, self.heading.name(address.column)))
    }

    /// Names the column of the users, unless the table leaves no choice.
    pub(super) fn user_remark(&self, options: &TableOptions<'_>) -> Option<String> {
        if options.has_no_header || options.user_column.is_some() {
            return None;
        }
        if self.heading.line.is_none() {
            return Some("The list has no header: its first line is a user, too.".to_owned());
        }
        let name = excerpt(self.heading.name(self.heading.user));
        let candidates = self.heading.names.iter().filter(|name| may_be_user(&key(name)));
        if name == "user" || (key(&name) == "user" && candidates.count() == 1) {
            return None;
        }
        let option = options.style.with("user-column", "NAME");
        Some(format!("The users are in the column `{name}`; {option} chooses another."))
    }

    fn display_name_warning(&self, style: OptionStyle) -> Option<String> {
        let body = self.heading.body(&self.sheet.text);
        let example = user_column::display_name(self.heading.header(), self.heading.user, body)?;
        Some(warning(format!(
            "the users look like display names, such as `{}`. If the VPN knows these people by \
             other names, choose that column with {}",
            excerpt(&example),
            style.with("user-column", "NAME")
        )))
    }
}

/// Returns the only sheet of a workbook that lists people, with a remark if there are other sheets.
fn choose_sheet(
    mut sheets: Vec<(String, Spreadsheet)>,
    options: &TableOptions<'_>,
) -> Result<(Spreadsheet, Option<String>), TableError> {
    if sheets.len() < 2 {
        return sheets.pop().map(|(_, sheet)| (sheet, None)).ok_or(TableError::Empty);
    }

    let names: Vec<_> = sheets.iter().map(|(name, _)| name.clone()).collect();
    sheets.retain(|(_, sheet)| match Heading::find(sheet, options) {
        Ok(heading) => heading.line.is_some(),
        Err(error) => {
            matches!(error, TableError::SeveralUsers { .. } | TableError::DisplayNames { .. })
        }
    });
    let Ok([(name, sheet)]) = <[_; 1]>::try_from(sheets) else {
        let what = "several sheets of the workbook may list the users";
        return Err(TableError::Worksheet { what, sheets: names });
    };

    let (all, option) = (listed(&names), options.style.name("worksheet"));
    Ok((sheet, Some(format!("Read the sheet `{name}` of {all}; {option} chooses another."))))
}

/// Rejects a formula without a result that may stand for the name of a column, for the first user
/// of a list, or for any number of cells.
fn check_formulas(sheet: &Spreadsheet, heading: Option<&Heading>) -> Result<(), TableError> {
    let in_head = sheet.appearance.missing_results().find(|address| match heading {
        Some(Heading { line: Some(line), .. }) => address.line == *line,
        Some(Heading { line: None, user, .. }) => address.column == *user,
        None => true,
    });
    match sheet.appearance.missing_array.or(in_head) {
        Some(address) => Err(TableError::MissingResult(address)),
        None => Ok(()),
    }
}

/// The lines that the administrator should look at.
#[derive(Default)]
struct LineRemarks {
    passed_over: FirstFew<String>,
    groups: FirstFew<String>,
    /// The lines with a cell that has line breaks.
    folded: FirstFew<u64>,
}

impl LineRemarks {
    fn pass_over(&mut self, line: &TableLine<'_>, what: &str) {
        let text = line.text.trim();
        self.passed_over.add(|| format!("line {} (`{}`, {what})", line.number, excerpt(text)));
    }

    fn finish(self, sheet: &Spreadsheet) -> TableRemarks {
        let formulas: FirstFew<_> = sheet.appearance.missing_results().collect();
        let warnings = [
            self.groups.warning("groups are skipped, and the table may not list their members"),
            self.folded.warning(
                "a quoted cell has several lines, which are read as one person, from line",
            ),
            formulas.warning("these formulas have no stored result, and are read as empty cells"),
        ];
        let mut remarks = TableRemarks::default();
        remarks.add_details(self.passed_over.remark("Skipped"));
        remarks.add_warnings(warnings.into_iter().flatten());
        remarks
    }
}
