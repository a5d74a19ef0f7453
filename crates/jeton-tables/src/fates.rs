//! What a table says about each of its people, and the reading of a table as a list of leavers.

use std::collections::HashMap;
use std::io::Read;
use std::path::Path;

use jeton_core::failure::Failure;
use jeton_core::token::{UnixSeconds, UserName};

use super::column_survey::TableSurvey;
use super::heading::TableOptions;
use super::leaver_question::LeaverQuestion;
use super::people_table::{self, PeopleTable, Person};
use super::remarks::TableRemarks;
use super::skipped_rows::SkippedRows;
pub use super::staff_row::Fate;
use jeton_api::json::staff::STAFF_MAX;

use super::staff_row::RowRules;
use super::table_error::TableError;
use super::whole_export;

/// A person in a table.
#[derive(Debug)]
pub struct PersonRow {
    pub user: UserName,
    /// The user's cell before it was cleaned.
    pub text: String,
    /// The email addresses in the row, without `user`.
    pub addresses: Vec<UserName>,
    pub line: u64,
    pub fate: Fate,
}

/// The people whose access is to end.
#[derive(Debug)]
pub struct LeaverRows {
    /// One visible row for each name, in the order of the table.
    pub rows: Vec<PersonRow>,
    /// How the table was read.
    pub remarks: TableRemarks,
}

/// Reads the file at `path`, or stdin for `-`. Rejects a table that also lists current staff, and
/// one that may have last days in a column that no option names.
pub fn read_leavers(
    path: &Path,
    options: &TableOptions<'_>,
    now: UnixSeconds,
) -> Result<LeaverRows, Failure> {
    people_table::read_file(path, "no one was blocked", options.style, |file| {
        parse(file, options, now)
    })
}

pub(super) fn parse(
    file: impl Read,
    options: &TableOptions<'_>,
    now: UnixSeconds,
) -> Result<LeaverRows, TableError> {
    let mut people = PeopleTable::parse(file, options)?;
    let rules = RowRules::new(&mut people, &options.staff_columns, now)?;
    let mut rows = Vec::new();
    // A list of all staff that is filtered for the leavers hides those who stay.
    let mut skipped = SkippedRows::default();
    let checked = people.check(
        |line| people.is_line_hidden(line),
        |line, person| {
            let Some(Person { user, .. }) = person else { return Vec::new() };
            match rules.fate(&people, line) {
                Err(error) => return vec![error],
                Ok(Fate::Hidden) => skipped.add_hidden(line, &user),
                Ok(fate) => rows.push(PersonRow {
                    text: line.cell(Some(people.heading.user)).to_owned(),
                    addresses: rules.addresses(&people, line, user.name()),
                    user: user.into(),
                    line: line.number,
                    fate,
                }),
            }
            Vec::new()
        },
    )?;
    if rows.len() > STAFF_MAX {
        return Err(TableError::TooManyPeople { count: rows.len(), what: "people" });
    }

    // The other questions ask who has left, and here that is everyone.
    let question = TableSurvey::question_of_visible_rows(&people, &rules);
    if let Some(question @ LeaverQuestion::Values { .. }) = question {
        return Err(TableError::Question(question));
    }
    whole_export::refuse(&people, &rules)?;
    rules.refuse_future_dates(&people, people.visible_lines())?;

    let mut remarks = people.choices.clone();
    remarks.add_details(people.user_remark(options));
    remarks.append(checked);
    remarks.append(skipped.remarks());
    Ok(LeaverRows { rows: one_for_each_name(rows), remarks })
}

/// Keeps the row of each name that leaves the most access, because a block cannot be undone. For
/// example, a person with one contract that has ended and one that ends in May leaves in May.
fn one_for_each_name(rows: Vec<PersonRow>) -> Vec<PersonRow> {
    let mut chosen = HashMap::<UserName, PersonRow>::new();
    for row in rows {
        if chosen.get(&row.user).is_none_or(|earlier| earlier.fate.leniency() < row.fate.leniency())
        {
            chosen.insert(row.user.clone(), row);
        }
    }
    let mut rows = Vec::from_iter(chosen.into_values());
    rows.sort_by_key(|row| row.line);
    rows
}
