//! Reads a table as the list of current staff.
//!
//! Everyone who is missing from the list is blocked, and everyone on it keeps access, even in a hidden
//! row. So this refuses tables that `mint` only warns about, and asks which column says who has left.

use std::collections::{BTreeSet, HashSet};
use std::io::Read;
use std::path::Path;

use jeton_core::failure::Failure;
use jeton_core::os::input;
use jeton_core::text::plain_text::{error_chain, one_line};
use jeton_core::token::{UnixSeconds, UserName};

use super::cell_rows::TableLine;
use super::column_survey::TableSurvey;
use super::excerpts::listed;
pub use super::heading::StaffColumns;
use super::heading::TableOptions;
use super::leaver_question::LeaverQuestion;
use super::people::user_name;
use super::people_table::{self, PeopleTable, Person};
use super::staff_row::{RowFate, RowRules, cell_of};
use super::table_error::{FirstFew, LEN_MAX, LineError, TableError};
use crate::api::staff::{LIST_LEN_MAX, LeavingRow, STAFF_MAX, StaffTable};
use crate::names::without_domain;

/// The bytes of a request that are not names: its keys, and the patterns of users to keep.
const RESERVED_LEN: usize = 32 << 10;

/// Reads the file at `path`, or stdin for `-`.
pub fn read(
    path: &Path,
    options: &TableOptions<'_>,
    now: UnixSeconds,
) -> Result<StaffTable, Failure> {
    people_table::read_file(path, "no one was blocked", |file| parse(file, options, now))
}

/// Reads a pasted table. What stops it is in the result.
pub(crate) fn read_text(text: &str, options: &TableOptions<'_>, now: UnixSeconds) -> StaffTable {
    parse(text.as_bytes(), options, now).unwrap_or_else(|error| StaffTable {
        refusal: Some(error_chain(&error)),
        questions: error.into_questions(),
        ..StaffTable::default()
    })
}

pub(super) fn parse(
    file: impl Read,
    options: &TableOptions<'_>,
    now: UnixSeconds,
) -> Result<StaffTable, TableError> {
    let bytes = input::start(file, LEN_MAX)?;
    read_accounts(&bytes, options, now).map_err(|error| {
        match next_question(&error, &bytes, options, now) {
            Some(question) => TableError::WithQuestion(Box::new(error), question),
            None => error,
        }
    })
}

fn read_accounts(
    bytes: &[u8],
    options: &TableOptions<'_>,
    now: UnixSeconds,
) -> Result<StaffTable, TableError> {
    let mut people = PeopleTable::parse(bytes, options)?;
    let rules = RowRules::new(&mut people, &options.staff_columns, now)?;
    if !options.drops_domain
        && let Some(line) = people.person_lines().find(|line| has_windows_domain(&people, line))
    {
        let name = line.cell(Some(people.heading.user)).to_owned();
        return Err(TableError::WindowsDomain { line: line.number, name });
    }

    let mut reader = StaffReader::new(&people, &rules);
    // Whether a row needs a name depends on the answer to the question.
    let remarks = people.check(
        |_| true,
        |line, person| Vec::from_iter(person.and_then(|person| reader.add(line, person).err())),
    )?;
    refuse_lines(people.group_lines().map(nested_group))?;
    let TableSurvey { status_columns, question } = TableSurvey::new(&people, &rules);
    if let Some(question) = question {
        return Err(TableError::Question(question));
    }
    let has_left =
        |line: &TableLine<'_>| matches!(rules.judge(&people, line), Ok(RowFate::Left(_)));
    let nameless = people.nameless_lines().filter(|line| !has_left(line));
    refuse_lines(nameless.map(|line| missing_name(&people, &line)))?;

    let choices = people.choices.iter().cloned().chain(reader.remarks(options, status_columns));
    let remarks = choices.chain(remarks).map(|text| one_line(&text)).collect();
    let table = StaffTable { remarks, ..reader.finish() };
    check_size(&table)?;
    Ok(table)
}

/// Returns the question that would follow once an option has removed `error`, so that the
/// administrator can answer both at once. Any column can stand in for that of the users.
fn next_question(
    error: &TableError,
    bytes: &[u8],
    options: &TableOptions<'_>,
    now: UnixSeconds,
) -> Option<LeaverQuestion> {
    let mut options = options.clone();
    if !matches!(error, TableError::WindowsDomain { .. }) {
        let stand_in = error.user_candidates()?.iter().find(|name| !name.is_empty())?;
        options.user_column = Some(stand_in.clone());
    }
    let mut people = PeopleTable::parse(bytes, &options).ok()?;
    let rules = RowRules::new(&mut people, &options.staff_columns, now).ok()?;
    TableSurvey::new(&people, &rules).question
}

fn refuse_lines(errors: impl Iterator<Item = LineError>) -> Result<(), TableError> {
    let errors: FirstFew<_> = errors.collect();
    if errors.is_empty() { Ok(()) } else { Err(TableError::Lines(errors)) }
}

fn missing_name(people: &PeopleTable, line: &TableLine<'_>) -> LineError {
    let column = people.heading.label(people.heading.user);
    LineError::in_cell(line.number, &column, &"the user name is empty").with_hint(
        "fill in the name, or remove the row if this person does not use the VPN; --user-column \
         NAME chooses another column",
    )
}

fn has_windows_domain(people: &PeopleTable, line: &TableLine<'_>) -> bool {
    line.cell(Some(people.heading.user)).contains('\\')
}

fn nested_group(line: u64) -> LineError {
    LineError::in_line(line, "this is a group, and the table may not list its members".to_owned())
        .with_hint("export the members of nested groups too, and remove the lines of the groups")
}

fn check_size(table: &StaffTable) -> Result<(), TableError> {
    let lists = [
        (&table.staff, "enabled accounts"),
        (&table.disabled, "disabled accounts"),
        (&table.addresses, "email addresses"),
    ];
    if let Some((list, what)) = lists.into_iter().find(|(list, _)| list.len() > STAFF_MAX) {
        return Err(TableError::TooManyPeople { count: list.len(), what });
    }
    // In the request, each name has two quotes and a comma.
    let names = lists.into_iter().flat_map(|(list, _)| list);
    if names.map(|name| name.as_str().len() + 3).sum::<usize>() > LIST_LEN_MAX - RESERVED_LEN {
        return Err(TableError::LongNames);
    }
    if table.staff.is_empty() { Err(TableError::NoStaff) } else { Ok(()) }
}

/// Sorts the people of a table into those who stay and those who have left.
struct StaffReader<'a> {
    people: &'a PeopleTable,
    rules: &'a RowRules<'a>,
    /// The domains that were dropped from names.
    domains: BTreeSet<String>,
    /// The columns that take part in a contradiction.
    contradicting: BTreeSet<usize>,
    table: StaffTable,
}

impl<'a> StaffReader<'a> {
    fn new(people: &'a PeopleTable, rules: &'a RowRules<'a>) -> Self {
        Self {
            people,
            rules,
            domains: BTreeSet::new(),
            contradicting: BTreeSet::new(),
            table: StaffTable::default(),
        }
    }

    fn add(&mut self, line: &TableLine<'_>, person: Person) -> Result<(), LineError> {
        let fate = self.rules.judge(self.people, line)?;
        let user = UserName::from(person.user);
        let login = user_name(line.cell(Some(self.people.heading.user)));
        let account = without_domain(login);
        if account != login && without_domain(user.as_str()) == user.as_str() {
            self.domains.insert(login.replacen(account, "", 1).to_lowercase());
        }

        match fate {
            // The person stays today, however a future date is read.
            RowFate::Stays
            | RowFate::UnnamedStatus
            | RowFate::Leaves(..)
            | RowFate::LeavesOnUnclearDay(_) => self.table.staff.push(user.clone()),
            RowFate::Contradicts { left, stays } => {
                self.contradicting.extend([left, stays]);
                self.add_leaving_row(line, user.clone(), left, Some(stays));
            }
            RowFate::Left(column) => {
                self.add_leaving_row(line, user, column, None);
                return Ok(());
            }
        }
        // Each address spares its user.
        self.table.addresses.extend(self.rules.addresses(self.people, line, &user));
        Ok(())
    }

    fn add_leaving_row(
        &mut self,
        line: &TableLine<'_>,
        user: UserName,
        left: usize,
        stays: Option<usize>,
    ) {
        let cell = |column| cell_of(self.people, line, column);
        let (cell, contradicted_by) = (cell(left), stays.map(cell));
        self.table.leaving_rows.push(LeavingRow { user, line: line.number, cell, contradicted_by });
    }

    /// Returns the accounts. A person whose row contradicts itself is both among the staff and among
    /// the disabled accounts, so that the plan of any version of jeton spares that person.
    fn finish(self) -> StaffTable {
        let mut table = self.table;
        // Another row resolves the contradiction, such as the new contract of a rehired person.
        let staff: HashSet<_> = table.staff.iter().collect();
        table
            .leaving_rows
            .retain(|row| row.contradicted_by.is_none() || !staff.contains(&row.user));

        for row in &table.leaving_rows {
            table.disabled.push(row.user.clone());
            if row.contradicted_by.is_some() {
                table.staff.push(row.user.clone());
            }
        }
        table
    }

    /// Says which column was taken for what, and names the unused columns.
    fn remarks(&self, options: &TableOptions<'_>, status: Vec<usize>) -> Vec<String> {
        let heading = &self.people.heading;
        let mut remarks = Vec::new();
        if heading.line.is_none() {
            remarks.extend(self.people.user_remark(options));
        }

        let addresses = self.rules.address_columns.iter().copied().filter(|at| *at != heading.user);
        let has_no_status = status.is_empty() && !self.rules.is_answered();
        let mut roles = vec![
            ("the user", vec![heading.user]),
            ("the email address", addresses.collect()),
            ("the status", status),
            ("the leaving date", self.rules.leaving_dates.iter().copied().collect()),
        ];
        let is_unused = |column: &usize| {
            !self.contradicting.contains(column)
                && roles.iter().all(|(_, used)| !used.contains(column))
        };
        let unused: Vec<_> = (0..heading.width()).filter(is_unused).collect();
        roles.retain(|(_, columns)| !columns.is_empty());

        let names = |columns: &[usize]| {
            listed(&columns.iter().map(|column| heading.label(*column)).collect::<Vec<_>>())
        };
        if heading.line.is_some() || heading.width() > 1 {
            let roles =
                roles.iter().map(|(role, columns)| format!("{role} from {}", names(columns)));
            remarks.push(format!("jeton reads {}.", roles.collect::<Vec<_>>().join("; ")));
        }
        if !unused.is_empty() {
            remarks.push(format!("Columns that are not used: {}.", names(&unused)));
            if has_no_status {
                remarks.push(
                    "No column gives a status, so everyone in the list counts as staff.".to_owned(),
                );
            }
        }
        if !self.domains.is_empty() {
            let domains = Vec::from_iter(self.domains.iter().cloned());
            remarks.push(format!("Dropped from the names: {}.", listed(&domains)));
        }
        remarks
    }
}
