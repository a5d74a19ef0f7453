//! The rows of people whom a command leaves out. Pure.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;

use jeton_api::texts::humanize::first_names;
use jeton_core::text::plain_text::one_line;
use jeton_core::token::UserName;

use super::cell_rows::TableLine;
use super::remarks::TableRemarks;
use super::staff_row::Fate;

/// The rows are named, because their people would otherwise be missed without notice.
#[derive(Default)]
pub(super) struct SkippedRows {
    lines: BTreeSet<u64>,
    hidden: Vec<String>,
    leavers: Vec<String>,
    /// The unclear row of each user. The command fails for these, so they get no remark.
    pub(super) unclear: BTreeMap<UserName, String>,
}

impl SkippedRows {
    pub(super) fn add_hidden(&mut self, line: &TableLine<'_>, user: impl Display) {
        self.lines.insert(line.number);
        self.hidden.push(format!("{user} (line {})", line.number));
    }

    /// Skips the row unless its person is on the staff today. That includes an unclear row, because
    /// a link can be sent later, but not taken back.
    pub(super) fn add(&mut self, line: &TableLine<'_>, user: &UserName, fate: &Fate) {
        match fate {
            Fate::Staff | Fate::Leaves { .. } => return,
            Fate::Hidden => self.add_hidden(line, user),
            Fate::Left(cells) | Fate::Notice { cause: cells, .. } => {
                self.leavers.push(format!("{user} (line {}: {cells})", line.number));
            }
            Fate::Unclear(cells) => {
                self.unclear.insert(user.clone(), format!("line {}: {cells}", line.number));
            }
        }
        self.lines.insert(line.number);
    }

    pub(super) fn contains(&self, line: &TableLine<'_>) -> bool {
        self.lines.contains(&line.number)
    }

    /// Returns the leavers as an omission, and a warning about the hidden people, who may be due a link.
    pub(super) fn remarks(&self) -> TableRemarks {
        let skipped = |cause: &str, rows: &[String]| {
            (!rows.is_empty()).then(|| format!("Skipped, because {cause}: {}", first_names(rows)))
        };
        let mut remarks = TableRemarks::default();
        remarks.add_warnings(skipped("their rows are hidden or filtered out", &self.hidden));
        let leavers = skipped("the table says that they have left or are disabled", &self.leavers);
        remarks.omissions.extend(leavers.as_deref().map(one_line));
        remarks
    }
}
