//! Reads a table as the list of current staff.
//!
//! Whoever the list lacks is blocked. So this refuses tables that `mint` only warns about.

use std::io::Read;
use std::path::Path;

use jeton_core::failure::Failure;
use jeton_core::text::plain_text::one_line;
use jeton_core::token::UserName;

use super::account::AccountState;
use super::heading::TableOptions;
use super::people_table::{self, PeopleTable, Person};
use super::table_error::{FirstFew, LineError, TableError};

/// The accounts that a table lists.
#[derive(Debug, Default)]
pub struct StaffTable {
    pub enabled: Vec<UserName>,
    pub disabled: Vec<UserName>,
    /// How the table was read.
    pub remarks: Vec<String>,
}

/// Reads the file at `path`, or stdin for `-`.
pub fn read(path: &Path, options: &TableOptions) -> Result<StaffTable, Failure> {
    people_table::read_file(path, "no one was blocked", |file| parse(file, options))
}

fn parse(file: impl Read, options: &TableOptions) -> Result<StaffTable, TableError> {
    let people = PeopleTable::parse(file, options)?;
    let mut staff = StaffTable::default();
    let remarks = people.check(|line, person| {
        let Some(Person { user, account }) = person else { return Vec::new() };
        match account {
            AccountState::Enabled => staff.enabled.push(user.into()),
            AccountState::Disabled => staff.disabled.push(user.into()),
            AccountState::Unclear => return vec![unclear_account(line.number, user.name())],
        }
        Vec::new()
    })?;

    let groups: FirstFew<_> = people.group_lines().map(nested_group).collect();
    if !groups.is_empty() {
        return Err(TableError::Lines(groups));
    }
    staff.remarks = people.choices.iter().chain(&remarks).map(|text| one_line(text)).collect();
    Ok(staff)
}

fn unclear_account(line: u64, user: &UserName) -> LineError {
    LineError::in_line(line, format!("jeton cannot tell whether the account of {user} is disabled"))
        .with_hint("write true or false in the column that marks disabled accounts")
}

fn nested_group(line: u64) -> LineError {
    LineError::in_line(line, "this is a group, and the table may lack its members".to_owned())
        .with_hint("export the members of nested groups too, and remove the lines of the groups")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> Result<StaffTable, TableError> {
        parse(text.as_bytes(), &TableOptions::default())
    }

    #[test]
    fn separates_disabled_accounts_and_ignores_the_options_of_links() {
        let staff = read("user,enabled,expires\nmira,true,2001-01-01\nnoor,false,x\n").unwrap();
        assert_eq!(staff.enabled, [UserName::new("mira").unwrap()]);
        assert_eq!(staff.disabled, [UserName::new("noor").unwrap()]);
    }

    #[test]
    fn refuses_a_table_that_may_lack_staff() {
        for (text, cause) in [
            ("user,enabled\nmira,true\nnoor,maybe\n", "line 3: jeton cannot tell"),
            ("SamAccountName,objectClass\nmira,user\nsales,group\n", "line 3: this is a group"),
            ("user\n", "no users"),
        ] {
            let error = read(text).unwrap_err().to_string();
            assert!(error.contains(cause), "{error}");
        }
    }
}
