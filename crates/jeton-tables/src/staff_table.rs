//! Reads a table as the list of current staff.
//!
//! Everyone who is missing from the list is blocked, and everyone on it keeps access, even in a hidden
//! row. So this refuses tables that `mint` only warns about, and asks which column says who has left.
//! But a bad row spoils only itself, because a refused list lets every leaver keep access.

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
use super::option_style::OptionStyle;
use super::remarks::TableRemarks;
use jeton_api::json::staff::{
    CAUSE_LEN_MAX, LIST_LEN_MAX, LeavingRow, RowMeaning, STAFF_MAX, StaffRow, StaffTable,
};
use jeton_api::mint::access_end::AccessEnd;
use jeton_api::names::without_domain;

use super::heading::TableOptions;
use super::leaver_question::LeaverQuestion;
use super::people::user_name;
use super::people_table::{self, PeopleTable};
use super::staff_row::{RowFate, RowRules, cell_of};
use super::table_error::{FirstFew, LEN_MAX, LineError, TableError};

/// A staff list that was accepted.
pub struct ReadStaff {
    /// It has no remarks.
    pub table: StaffTable,
    pub remarks: TableRemarks,
    pub(super) people: PeopleTable,
}

/// Reads the file at `path`, or stdin for `-`.
pub fn read(
    path: &Path,
    options: &TableOptions<'_>,
    now: UnixSeconds,
) -> Result<ReadStaff, Failure> {
    people_table::read_file(path, "no one was blocked", options.style, |file| {
        parse(file, options, now)
    })
}

/// Reads a pasted table. What stops it is in the result.
pub fn read_text(text: &str, options: &TableOptions<'_>, now: UnixSeconds) -> StaffTable {
    match parse(text.as_bytes(), options, now) {
        Ok(read) => read.with_remarks(),
        Err(error) => StaffTable {
            refusal: Some(error_chain(&error)),
            questions: error.into_questions(),
            ..StaffTable::default()
        },
    }
}

impl ReadStaff {
    pub(super) fn with_remarks(self) -> StaffTable {
        StaffTable { remarks: self.remarks.all(), ..self.table }
    }
}

pub(super) fn parse(
    file: impl Read,
    options: &TableOptions<'_>,
    now: UnixSeconds,
) -> Result<ReadStaff, TableError> {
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
) -> Result<ReadStaff, TableError> {
    let mut people = PeopleTable::parse(bytes, options)?;
    let rules = RowRules::new(&mut people, &options.staff_columns, now)?;
    if !options.drops_domain
        && let Some(line) = people.person_lines().find(|line| has_windows_domain(&people, line))
    {
        let name = line.cell(Some(people.heading.user)).to_owned();
        return Err(TableError::WindowsDomain { line: line.number, name });
    }

    people.drops_bad_names = true;
    let mut reader = StaffReader::new(&people, &rules, options.style);
    let checked = people.check(
        |_| true,
        |line, person| {
            if let Some(person) = person {
                reader.add(line, person.user.into());
            }
            Vec::new()
        },
    )?;
    refuse_lines(people.group_lines().map(nested_group))?;
    let TableSurvey { status_columns, question } = TableSurvey::new(&people, &rules);
    if let Some(question) = question {
        return Err(TableError::Question(question));
    }
    people.nameless_lines().for_each(|line| reader.add_nameless(&line));

    let mut remarks = people.choices.clone();
    remarks.add_details(reader.remarks(options, status_columns));
    remarks.append(checked);
    let table = reader.finish();
    check_size(&table)?;
    Ok(ReadStaff { table, remarks, people })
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
    if table.rows.len() > STAFF_MAX {
        let what = "rows of leavers or without a name";
        return Err(TableError::TooManyPeople { count: table.rows.len(), what });
    }
    // In the request, each name has two quotes and a comma.
    let names = lists.into_iter().flat_map(|(list, _)| list);
    if names.map(|name| name.as_str().len() + 3).sum::<usize>() > LIST_LEN_MAX {
        return Err(TableError::LongNames);
    }
    if table.staff.is_empty() { Err(TableError::NoStaff) } else { Ok(()) }
}

/// Sorts the people of a table into those who stay and those who have left.
struct StaffReader<'a> {
    people: &'a PeopleTable,
    rules: &'a RowRules<'a>,
    style: OptionStyle,
    /// The domains that were dropped from names.
    domains: BTreeSet<String>,
    /// The columns that take part in a contradiction.
    contradicting: BTreeSet<usize>,
    /// The names with a row that says that the person stays, and has no leaving date.
    open_ended: HashSet<UserName>,
    table: StaffTable,
}

impl<'a> StaffReader<'a> {
    fn new(people: &'a PeopleTable, rules: &'a RowRules<'a>, style: OptionStyle) -> Self {
        Self {
            people,
            rules,
            style,
            domains: BTreeSet::new(),
            contradicting: BTreeSet::new(),
            open_ended: HashSet::new(),
            table: StaffTable {
                has_leaving_dates: !rules.leaving_dates.is_empty(),
                ..StaffTable::default()
            },
        }
    }

    fn add(&mut self, line: &TableLine<'_>, user: UserName) {
        let login = user_name(line.cell(Some(self.people.heading.user)));
        let account = without_domain(login);
        if account != login && without_domain(user.as_str()) == user.as_str() {
            self.domains.insert(login.replacen(account, "", 1).to_lowercase());
        }

        let fate = self.rules.judge(self.people, line);
        match fate {
            Ok(RowFate::Left(left)) => self.add_leaving_row(line, &user, left, None),
            Ok(
                RowFate::Contradicts { left, stays } | RowFate::Notice { left, dated: stays, .. },
            ) => {
                self.contradicting.extend([left, stays]);
                self.add_leaving_row(line, &user, left, Some(stays));
            }
            // The person stays today, however a future date is read.
            Ok(RowFate::Stays | RowFate::Leaves(..) | RowFate::LeavesOnUnclearDay(_)) => {
                self.table.staff.push(user.clone());
            }
            Ok(RowFate::UnnamedStatus(_)) | Err(_) => {}
        }

        let mut row = self.row(line, &fate);
        if row.meaning != RowMeaning::Left {
            // Each address spares its user.
            row.addresses = self.rules.addresses(self.people, line, &user);
            self.table.address_owners.extend(row.addresses.iter().map(|_| user.clone()));
            self.table.addresses.extend_from_slice(&row.addresses);
        }
        if matches!(fate, Ok(RowFate::Stays)) {
            self.open_ended.insert(user);
        } else {
            self.table.rows.push(StaffRow { user: Some(user), ..row });
        }
    }

    fn add_nameless(&mut self, line: &TableLine<'_>) {
        let row = self.row(line, &self.rules.judge(self.people, line));
        if row.meaning != RowMeaning::Left {
            let addresses = self.rules.addresses_of_nameless(self.people, line);
            self.table.addresses.extend_from_slice(&addresses);
            self.table.rows.push(StaffRow { addresses, ..row });
        }
    }

    /// Returns what `line` says, without its name and addresses.
    fn row(&self, line: &TableLine<'_>, fate: &Result<RowFate, LineError>) -> StaffRow {
        let cell = |column| cell_of(self.people, line, column);
        let both = |one, other| format!("{}, but {}", cell(one), cell(other));
        let (meaning, day, cause) = match *fate {
            Ok(RowFate::Stays) => (RowMeaning::Stays, None, String::new()),
            Ok(RowFate::Leaves(column, day)) => {
                (RowMeaning::Stays, Some(day), cell(column).to_string())
            }
            Ok(RowFate::LeavesOnUnclearDay(column)) => {
                (RowMeaning::Stays, None, cell(column).to_string())
            }
            Ok(RowFate::Left(column)) => {
                (RowMeaning::Left, self.rules.left_on(self.people, line), cell(column).to_string())
            }
            Ok(RowFate::Notice { left, dated, day }) => {
                (RowMeaning::Notice, day, both(left, dated))
            }
            Ok(RowFate::Contradicts { left, stays }) => {
                let day = self.rules.contradicting_day(self.people, line, left);
                (RowMeaning::Contradicts, day, both(left, stays))
            }
            Ok(RowFate::UnnamedStatus(column)) => {
                let [active, leaving] = ["active", "leaving"].map(|name| self.style.name(name));
                let cause = format!("{}, which no {active} or {leaving} names", cell(column));
                (RowMeaning::Unclear, None, cause)
            }
            Err(ref error) => (RowMeaning::Unclear, None, one_line(&error.without_line())),
        };
        let cause = cause.chars().take(CAUSE_LEN_MAX).collect();
        let until = day.and_then(|day| AccessEnd::after_day(day).ok());
        StaffRow { user: None, addresses: Vec::new(), line: line.number, meaning, until, cause }
    }

    fn add_leaving_row(
        &mut self,
        line: &TableLine<'_>,
        user: &UserName,
        left: usize,
        stays: Option<usize>,
    ) {
        let cell = |column| cell_of(self.people, line, column);
        let (user, cell, contradicted_by) = (user.clone(), cell(left), stays.map(cell));
        self.table.leaving_rows.push(LeavingRow { user, line: line.number, cell, contradicted_by });
    }

    /// Returns the accounts. A person whose row is in doubt is both among the staff and among the
    /// disabled accounts, so that the names alone spare that person.
    fn finish(self) -> StaffTable {
        let mut table = self.table;
        // Another row may settle the matter, such as the new contract of a rehired person.
        let staff: HashSet<_> = table.staff.iter().collect();
        table.rows.retain(|row| match (&row.user, row.meaning) {
            (Some(user), RowMeaning::Contradicts) => !staff.contains(user),
            // After a change of job, only the old row has an end.
            (Some(user), RowMeaning::Stays | RowMeaning::Notice) => !self.open_ended.contains(user),
            (None, _) | (_, RowMeaning::Left | RowMeaning::Unclear) => true,
        });
        let lines: HashSet<_> = table.rows.iter().map(|row| row.line).collect();
        table.leaving_rows.retain(|row| lines.contains(&row.line));

        for row in table.rows.iter().filter(|row| row.meaning != RowMeaning::Stays) {
            table.disabled.extend(row.user.clone());
            if row.meaning.is_doubtful() {
                table.staff.extend(row.user.clone());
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
