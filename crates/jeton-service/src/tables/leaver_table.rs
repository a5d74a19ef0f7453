//! Reads a table as a list of people to block.

use std::io::Read;
use std::path::Path;

use jeton_core::failure::Failure;
use jeton_core::text::plain_text::one_line;
use jeton_core::token::UserName;

use super::heading::TableOptions;
use super::people_table::{self, PeopleTable, Person};
use super::skipped_rows::SkippedRows;
use super::table_error::TableError;
use crate::api::staff::STAFF_MAX;

/// The people in the visible rows of a table.
pub struct LeaverTable {
    pub names: Vec<UserName>,
    /// How the table was read.
    pub remarks: Vec<String>,
}

/// Reads the file at `path`, or stdin for `-`.
pub fn read(path: &Path, options: &TableOptions<'_>) -> Result<LeaverTable, Failure> {
    people_table::read_file(path, "no one was blocked", |file| parse(file, options))
}

pub(super) fn parse(
    file: impl Read,
    options: &TableOptions<'_>,
) -> Result<LeaverTable, TableError> {
    let people = PeopleTable::parse(file, options)?;
    let mut names = Vec::new();
    // A list of all staff that is filtered for the leavers hides those who stay.
    let mut skipped = SkippedRows::default();
    let checked = people.check(
        |line| people.is_line_hidden(line),
        |line, person| {
            match person {
                Some(Person { user, .. }) if people.is_line_hidden(line) => {
                    skipped.add_hidden(line, &user);
                }
                Some(Person { user, .. }) => names.push(user.into()),
                None => {}
            }
            Vec::new()
        },
    )?;
    if names.len() > STAFF_MAX {
        return Err(TableError::TooManyPeople { count: names.len(), what: "people" });
    }

    let choices = people.choices.iter().cloned().chain(people.user_remark(options));
    let remarks = choices.chain(checked).chain(skipped.remarks()).map(|text| one_line(&text));
    Ok(LeaverTable { names, remarks: remarks.collect() })
}
