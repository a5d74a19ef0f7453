//! Reads the list of `jeton device list --unassigned`, in which an administrator has entered the owners.

use std::io::Read;
use std::path::Path;

use jeton_api::json::owners::NewOwner;
use jeton_core::failure::Failure;

use super::heading::TableOptions;
use super::option_style::OptionStyle;
use super::people::{is_blank, is_comment, is_rule, user_name};
use super::people_table::{PeopleTable, read_file};
use super::skipped_rows::SkippedRows;
use super::table_error::{FirstFew, LineError, TableError};

/// The assignments in a table.
pub struct OwnerTable {
    pub owners: Vec<NewOwner>,
    /// Names the hidden rows, which are skipped.
    pub remarks: Vec<String>,
}

/// Reads the table at `path`, or on stdin for `-`. It skips rows without a user.
pub fn read(path: &Path) -> Result<OwnerTable, Failure> {
    // The usual hints for these errors name options and columns of other commands.
    let with_own_hint = |error| {
        let is_about_header = matches!(
            error,
            TableError::Empty
                | TableError::NoColumn { .. }
                | TableError::NoHeader { .. }
                | TableError::NoUser { .. }
                | TableError::RepeatedColumn { .. }
        );
        if is_about_header { TableError::OfOwners(Box::new(error)) } else { error }
    };
    read_file(path, "nothing was changed", OptionStyle::CommandLine, |file| {
        parse(file).map_err(with_own_hint)
    })
}

pub(super) fn parse(file: impl Read) -> Result<OwnerTable, TableError> {
    let options = TableOptions { user_column: Some("user".to_owned()), ..TableOptions::default() };
    let table = PeopleTable::parse(file, &options)?;
    let heading = &table.heading;
    // Two PKIs can give certificates the same name, but never the same ID.
    let (id, name) = (heading.column("certificate_id").ok(), heading.column("name"));
    let name = if id.is_some() { name.ok() } else { Some(name?) };

    let (mut owners, mut errors) = (Vec::new(), FirstFew::default());
    let mut skipped = SkippedRows::default();
    for line in table.all_lines() {
        let line = line?;
        let user = user_name(line.cell(Some(heading.user)));
        if is_blank(user) || is_rule(line.text) || is_comment(line.text) {
            continue;
        }
        if table.is_line_hidden(&line) {
            skipped.add_hidden(&line, user);
            continue;
        }
        if let Err(error) = table.check_width(&line) {
            errors.add(|| error);
            continue;
        }
        let device = [id, name]
            .map(|column| user_name(line.cell(column)))
            .into_iter()
            .find(|it| !it.is_empty());
        match (device, user.parse()) {
            (Some(device), Ok(user)) => {
                let line = u32::try_from(line.number).ok();
                owners.push(NewOwner {
                    device: device.to_owned(),
                    user,
                    line,
                    expected_owner: None,
                });
            }
            (None, _) => {
                errors.add(|| LineError::in_line(line.number, "it names no device".into()));
            }
            (_, Err(error)) => errors.add(|| {
                LineError::in_cell(line.number, "user", &error).with_hint("correct the name")
            }),
        }
    }
    if !errors.is_empty() {
        return Err(TableError::Lines(errors));
    }
    Ok(OwnerTable { owners, remarks: skipped.remarks().all() })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn rows(text: &str) -> Result<Vec<String>, String> {
        let row = |it: NewOwner| format!("{} {} {}", it.line.unwrap(), it.device, it.user);
        let table = parse(text.as_bytes()).map_err(|error| error.to_string())?;
        Ok(table.owners.into_iter().map(row).collect())
    }

    #[test]
    fn reads_the_rows_that_have_a_user_as_spreadsheets_save_them() {
        for (text, expected) in [
            ("name,user\nc1.pki-01,anna\nc2.pki-02,\n", "2 c1.pki-01 anna"),
            ("\u{feff}Name;User\r\n;\r\nc1.pki-01; anna \r\n", "3 c1.pki-01 anna"),
            ("name,user,certificate_id\nc1.pki-01,'=x,01-ab\n", "2 01-ab =x"),
            ("name,user,certificate_id\nc1.pki-01,Total,\n", "2 c1.pki-01 Total"),
        ] {
            assert_eq!(rows(text), Ok(vec![expected.to_owned()]), "{text}");
        }
    }

    #[test]
    fn one_bad_row_rejects_the_table() {
        for (text, cause) in [
            ("name,user\nc1.pki-01,anna\n,bert\n", "line 3"),
            ("name,user\nc1.pki-01,anna\nc2.pki-02,a/b\n", "line 3"),
            ("name,user\nc1.pki-01,Holt,Anna\n", "3 cells"),
            ("device,user\nc1.pki-01,anna\n", "name"),
        ] {
            let error = rows(text).unwrap_err();
            assert!(error.contains(cause), "{error}");
        }
    }
}
