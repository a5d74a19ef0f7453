//! Reads a table as the list of current staff.
//!
//! Whoever the list lacks is blocked, and whoever it has keeps access. So this refuses tables that
//! `mint` only warns about, and asks about each column that may mark a leaver.

use std::collections::BTreeSet;
use std::io::Read;
use std::path::Path;

use jeton_core::failure::Failure;
use jeton_core::text::plain_text::{error_chain, one_line};
use jeton_core::token::{UnixSeconds, UserName};
use jiff::civil::Date;

use super::account_state::AccountState;
use super::appearance::CellAddress;
use super::cell_rows::TableLine;
use super::column_names::{EMAIL, is_about_person, is_in, is_own_expiry, key};
use super::column_survey::{ColumnSurvey, TableEvidence};
use super::heading::TableOptions;
use super::leaving_day::LeavingDay;
use super::people::user_name;
use super::people_table::{self, PeopleTable, Person};
use super::table_error::{FirstFew, LineError, TableError, excerpt, listed};
use crate::api::staff::{ColumnQuestion, LIST_LEN_MAX, QuestionKind, STAFF_MAX, StaffTable};
use crate::names::{plain_letters, without_domain};
use crate::texts::humanize::local_time;

/// The bytes of a request that are not names: its keys, and the patterns of users to keep.
const RESERVED_LEN: usize = 32 << 10;

/// What the administrator says about the columns of a staff list.
#[derive(Default)]
pub struct StaffColumns {
    /// The column whose values are all in `active` or in `leaving`.
    pub status: Option<String>,
    pub active: Vec<String>,
    pub leaving: Vec<String>,
    /// The column whose dates have passed for the people who have left.
    pub leaving_date: Option<String>,
    pub ignored: Vec<String>,
}

/// Reads the file at `path`, or stdin for `-`.
pub fn read(
    path: &Path,
    options: &TableOptions<'_>,
    columns: &StaffColumns,
    now: UnixSeconds,
) -> Result<StaffTable, Failure> {
    people_table::read_file(path, "no one was blocked", |file| parse(file, options, columns, now))
}

/// Reads a pasted table. What stops it is in the result.
pub(crate) fn read_text(
    text: &str,
    options: &TableOptions<'_>,
    columns: &StaffColumns,
    now: UnixSeconds,
) -> StaffTable {
    parse(text.as_bytes(), options, columns, now).unwrap_or_else(|error| StaffTable {
        refusal: Some(error_chain(&error)),
        questions: error.into_questions(),
        ..StaffTable::default()
    })
}

pub(super) fn parse(
    file: impl Read,
    options: &TableOptions<'_>,
    given: &StaffColumns,
    now: UnixSeconds,
) -> Result<StaffTable, TableError> {
    let mut people = PeopleTable::parse(file, options)?;
    let roles = ColumnRoles::new(&people, given)?;
    people.accounts.forget_marks(|column| roles.is_given(column));
    if !options.drops_domain
        && let Some(line) = people.person_lines().find(|line| has_windows_domain(&people, line))
    {
        let name = line.cell(Some(people.heading.user)).to_owned();
        return Err(TableError::WindowsDomain { line: line.number, name });
    }

    let mut reader = StaffReader::new(&people, given, roles, local_time::day(now));
    let remarks = people.check(|line, person| match person {
        Some(person) => Vec::from_iter(reader.add(line, person).err()),
        None => Vec::new(),
    })?;
    let groups: FirstFew<_> = people.group_lines().map(nested_group).collect();
    if !groups.is_empty() {
        return Err(TableError::Lines(groups));
    }
    let questions = reader.questions();
    if !questions.is_empty() {
        return Err(TableError::Questions(questions));
    }

    let remarks = people.choices.iter().cloned().chain(reader.remarks(options)).chain(remarks);
    let remarks = remarks.map(|text| one_line(&text)).collect();
    check_size(&reader.table)?;
    Ok(StaffTable { remarks, ..reader.table })
}

fn has_windows_domain(people: &PeopleTable, line: &TableLine<'_>) -> bool {
    line.cell(Some(people.heading.user)).contains('\\')
}

fn nested_group(line: u64) -> LineError {
    LineError::in_line(line, "this is a group, and the table may lack its members".to_owned())
        .with_hint("export the members of nested groups too, and remove the lines of the groups")
}

fn check_size(table: &StaffTable) -> Result<(), TableError> {
    let lists = [
        (&table.staff, "enabled accounts"),
        (&table.disabled, "disabled accounts"),
        (&table.addresses, "mail addresses"),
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

/// The positions of the columns that the administrator has named, and of the mail addresses.
struct ColumnRoles {
    status: Option<usize>,
    leaving_date: Option<usize>,
    ignored: BTreeSet<usize>,
    addresses: Vec<usize>,
}

impl ColumnRoles {
    fn new(people: &PeopleTable, given: &StaffColumns) -> Result<Self, TableError> {
        let heading = &people.heading;
        let find = |wanted: &String| heading.column(wanted);
        if let Some(value) = given.active.iter().find(|value| is_among(&given.leaving, value)) {
            return Err(TableError::ActiveAndLeaving(value.clone()));
        }
        let ignored: BTreeSet<_> = given.ignored.iter().map(find).collect::<Result<_, _>>()?;
        let has_addresses =
            |column: &usize| is_in(EMAIL, &key(heading.name(*column))) && !ignored.contains(column);
        Ok(Self {
            status: given.status.as_ref().map(find).transpose()?,
            leaving_date: given.leaving_date.as_ref().map(find).transpose()?,
            addresses: (0..heading.width()).filter(has_addresses).collect(),
            ignored,
        })
    }

    fn is_given(&self, column: usize) -> bool {
        [self.status, self.leaving_date].contains(&Some(column)) || self.ignored.contains(&column)
    }
}

/// Returns `true` if `cell` is one of `values` in any spelling, or one of a list with commas.
fn is_among(values: &[String], cell: &str) -> bool {
    let fold = |text: &str| plain_letters(&text.trim().to_lowercase());
    let cell = fold(cell);
    let mut values = values.iter().flat_map(|value| value.split(',').chain([value.as_str()]));
    values.any(|value| fold(value) == cell)
}

/// Sorts the people of a table, and surveys its columns.
struct StaffReader<'a> {
    people: &'a PeopleTable,
    given: &'a StaffColumns,
    roles: ColumnRoles,
    today: Date,
    surveys: Vec<(usize, ColumnSurvey)>,
    /// Whether the named column of the status has a value that the administrator has not named.
    has_unnamed_status: bool,
    /// The domains that were dropped from names.
    domains: BTreeSet<String>,
    table: StaffTable,
}

impl<'a> StaffReader<'a> {
    fn new(
        people: &'a PeopleTable,
        given: &'a StaffColumns,
        roles: ColumnRoles,
        today: Date,
    ) -> Self {
        let heading = &people.heading;
        let may_mark = |column: &usize| {
            let name = heading.name(*column);
            let is_other =
                *column == heading.user || is_about_person(&key(name)) || is_own_expiry(name);
            roles.status == Some(*column) || !(is_other || roles.is_given(*column))
        };
        let survey = |column| {
            (column, ColumnSurvey::new(heading.name(column), people.accounts.mark(column)))
        };
        Self {
            surveys: (0..heading.width()).filter(may_mark).map(survey).collect(),
            people,
            given,
            roles,
            today,
            has_unnamed_status: false,
            domains: BTreeSet::new(),
            table: StaffTable::default(),
        }
    }

    fn add(&mut self, line: &TableLine<'_>, person: Person) -> Result<(), LineError> {
        let has_left = self.has_left(line, person.account)?;
        for (column, survey) in &mut self.surveys {
            survey.add(line.cell(Some(*column)), !has_left, self.today);
        }

        let user = UserName::from(person.user);
        let login = user_name(line.cell(Some(self.people.heading.user)));
        let account = without_domain(login);
        if account != login && without_domain(user.as_str()) == user.as_str() {
            self.domains.insert(login.replacen(account, "", 1).to_lowercase());
        }
        if has_left {
            self.table.disabled.push(user);
            return Ok(());
        }

        let cells = self.roles.addresses.iter().map(|column| line.cell(Some(*column)));
        let addresses = cells.chain([login]).filter(|cell| cell.contains('@'));
        let addresses = addresses.filter(|address| *address != user.as_str());
        let addresses: BTreeSet<_> =
            addresses.filter_map(|cell| UserName::new(cell).ok()).collect();
        self.table.addresses.extend(addresses);
        self.table.staff.push(user);
        Ok(())
    }

    fn has_left(&mut self, line: &TableLine<'_>, account: AccountState) -> Result<bool, LineError> {
        let ColumnRoles { status, leaving_date, .. } = self.roles;
        for column in self.people.accounts.marking().chain(status).chain(leaving_date) {
            if account != AccountState::Disabled {
                self.people.origin(CellAddress { line: line.number, column })?;
            }
        }

        let mut has_left = account == AccountState::Disabled;
        if status.is_some() && !has_left {
            let cell = line.cell(status);
            has_left = is_among(&self.given.leaving, cell);
            self.has_unnamed_status |= !has_left && !is_among(&self.given.active, cell);
        }
        let Some(column) = leaving_date.filter(|_| !has_left) else { return Ok(has_left) };
        let cell = line.cell(leaving_date);
        match LeavingDay::read_any(cell, self.today) {
            Some(LeavingDay::Past) => Ok(true),
            Some(LeavingDay::Unset | LeavingDay::Coming) => Ok(false),
            Some(LeavingDay::Ambiguous) | None => {
                let reason = format!("jeton cannot tell whether `{}` has passed", excerpt(cell));
                let error = LineError::in_cell(line.number, &self.label(column), &reason);
                Err(error.with_hint("write the date like 2026-12-01, or leave the cell empty"))
            }
        }
    }

    fn questions(&self) -> Vec<ColumnQuestion> {
        let evidence = TableEvidence {
            has_status: !self.status_columns().is_empty(),
            is_member_list: self.people.accounts.has_entry_types(),
        };
        let question = |(column, survey): &(usize, ColumnSurvey)| {
            let kind = if self.roles.status == Some(*column) {
                self.has_unnamed_status.then_some(QuestionKind::Status)
            } else {
                survey.question(evidence, self.today)
            }?;
            Some(ColumnQuestion { kind, column: self.label(*column), values: survey.values(kind) })
        };
        self.surveys.iter().filter_map(question).collect()
    }

    fn status_columns(&self) -> Vec<usize> {
        let understood = self.surveys.iter().filter(|(_, survey)| survey.is_understood());
        understood.map(|(column, _)| *column).chain(self.roles.status).collect()
    }

    /// Returns the name by which an option finds `column`.
    fn label(&self, column: usize) -> String {
        let heading = &self.people.heading;
        let name = heading.name(column);
        let is_clear = !name.is_empty() && heading.column(name).is_ok_and(|found| found == column);
        if is_clear { name.to_owned() } else { (column + 1).to_string() }
    }

    /// Says which column was taken for what, and names the unused columns.
    fn remarks(&self, options: &TableOptions<'_>) -> Vec<String> {
        let heading = &self.people.heading;
        let mut remarks = Vec::new();
        if heading.line.is_none() {
            remarks.extend(self.people.user_remark(options));
        }

        let addresses = self.roles.addresses.iter().copied().filter(|at| *at != heading.user);
        let status = self.status_columns();
        let has_no_status = status.is_empty() && self.roles.leaving_date.is_none();
        let mut roles = vec![
            ("the user", vec![heading.user]),
            ("the mail address", addresses.collect()),
            ("the status", status),
            ("the leaving date", Vec::from_iter(self.roles.leaving_date)),
        ];
        let is_unused = |column: &usize| roles.iter().all(|(_, used)| !used.contains(column));
        let unused: Vec<_> = (0..heading.width()).filter(is_unused).collect();
        roles.retain(|(_, columns)| !columns.is_empty());

        let names = |columns: &[usize]| {
            listed(&columns.iter().map(|column| self.label(*column)).collect::<Vec<_>>())
        };
        if heading.line.is_some() || heading.width() > 1 {
            let roles =
                roles.iter().map(|(role, columns)| format!("{role} from {}", names(columns)));
            remarks.push(format!("jeton takes {}.", roles.collect::<Vec<_>>().join("; ")));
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
