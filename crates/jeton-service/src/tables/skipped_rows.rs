//! The rows of people whom a command leaves out. Pure.

use std::collections::BTreeSet;
use std::fmt::Display;

use jeton_core::token::NewUserName;

use super::cell_rows::TableLine;
use super::people_table::PeopleTable;
use super::staff_row::{RowFate, cell_of};

/// Every row is named, because its person would otherwise be missed without notice.
#[derive(Default)]
pub(super) struct SkippedRows {
    lines: BTreeSet<u64>,
    hidden: Vec<String>,
    leavers: Vec<String>,
}

impl SkippedRows {
    pub(super) fn add_hidden(&mut self, line: &TableLine<'_>, user: impl Display) {
        self.lines.insert(line.number);
        self.hidden.push(format!("{user} (line {})", line.number));
    }

    /// Skips the row if a cell says that its person has left. That includes a row that contradicts
    /// itself, because a link can be sent later, but not taken back.
    pub(super) fn add_leaver(
        &mut self,
        people: &PeopleTable,
        line: &TableLine<'_>,
        user: &NewUserName,
        fate: RowFate,
    ) {
        let cells = match fate {
            RowFate::Stays | RowFate::UnnamedStatus => return,
            RowFate::Left(left) => cell_of(people, line, left).to_string(),
            RowFate::Contradicts { left, stays } => {
                format!("{}, but {}", cell_of(people, line, left), cell_of(people, line, stays))
            }
        };
        self.lines.insert(line.number);
        self.leavers.push(format!("{user} (line {}: {cells})", line.number));
    }

    pub(super) fn contains(&self, line: &TableLine<'_>) -> bool {
        self.lines.contains(&line.number)
    }

    pub(super) fn remarks(&self) -> impl Iterator<Item = String> {
        let groups = [
            ("their rows are hidden or filtered out", &self.hidden),
            ("the table says that they have left or are disabled", &self.leavers),
        ];
        let groups = groups.into_iter().filter(|(_, rows)| !rows.is_empty());
        groups.map(|(cause, rows)| format!("Skipped, because {cause}: {}", rows.join(", ")))
    }
}
