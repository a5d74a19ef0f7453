//! Recognizes an export of all staff that was given in place of a list of leavers. Pure.

use super::account_state::{AccountState, answer};
use super::cell_rows::TableLine;
use super::leaving_day::LeavingDay;
use super::people::is_blank;
use super::people_table::PeopleTable;
use super::staff_row::{RowFate, RowRules, cell_of};
use super::status_words::{HeadingTopic, asks_if_staff, sounds_like_leaver, sounds_like_staff};
use super::table_error::TableError;

/// What one cell calls its person.
#[derive(Clone, Copy)]
enum CellClaim {
    Staff,
    Leaver,
    /// The cell is empty, or has a placeholder for no date.
    Unset,
}

/// The claims of one column. The counts of staff and of unset cells are of the rows in which no
/// other cell says that the person leaves, because only those would be blocked by mistake.
struct ColumnClaims<'a> {
    column: usize,
    topic: HeadingTopic,
    /// The answer that marks a leaver: yes under `Terminated`, and no under `Employed`.
    leaver_answer: Option<bool>,
    first_staff: Option<TableLine<'a>>,
    first_unset: Option<TableLine<'a>>,
    first_leaver: Option<TableLine<'a>>,
    unset: usize,
    leavers: usize,
}

/// Rejects a table in which one column calls some visible rows staff, and others leavers.
pub(super) fn refuse(people: &PeopleTable, rules: &RowRules<'_>) -> Result<(), TableError> {
    let others = rules.others.iter().filter(|(_, topic)| *topic != HeadingTopic::Other);
    let named = rules.status.iter().chain(&rules.leaving_dates);
    let columns = named.chain(others.map(|(column, _)| column));
    let mut columns: Vec<_> = columns.map(|column| ColumnClaims::new(people, *column)).collect();

    for line in people.visible_lines() {
        let is_unmarked = matches!(rules.judge(people, &line), Ok(RowFate::Stays));
        for claims in &mut columns {
            match claims.read(people, rules, &line) {
                Some(CellClaim::Leaver) => {
                    claims.leavers += 1;
                    claims.first_leaver.get_or_insert_with(|| line.clone());
                }
                Some(CellClaim::Staff) if is_unmarked => {
                    claims.first_staff.get_or_insert_with(|| line.clone());
                }
                Some(CellClaim::Unset) if is_unmarked => {
                    claims.unset += 1;
                    claims.first_unset.get_or_insert_with(|| line.clone());
                }
                Some(CellClaim::Staff | CellClaim::Unset) | None => {}
            }
        }
    }
    columns.iter().find_map(|claims| claims.as_error(people, rules)).map_or(Ok(()), Err)
}

impl ColumnClaims<'_> {
    fn new(people: &PeopleTable, column: usize) -> Self {
        let heading = people.heading.name(column);
        let leaver_answer = if sounds_like_leaver(heading) {
            Some(true)
        } else {
            asks_if_staff(heading).then_some(false)
        };
        Self {
            column,
            topic: HeadingTopic::of(heading),
            leaver_answer,
            first_staff: None,
            first_unset: None,
            first_leaver: None,
            unset: 0,
            leavers: 0,
        }
    }

    fn read(
        &self,
        people: &PeopleTable,
        rules: &RowRules<'_>,
        line: &TableLine<'_>,
    ) -> Option<CellClaim> {
        let claim = |has_left| if has_left { CellClaim::Leaver } else { CellClaim::Staff };
        let cell = line.cell(Some(self.column));
        if rules.status == Some(self.column) {
            return rules.named_as_leaving(cell).map(claim);
        }
        if is_blank(cell) {
            return Some(CellClaim::Unset);
        }
        match people.accounts.mark(self.column).map(|mark| mark.read(cell)) {
            Some(AccountState::Enabled) => return Some(CellClaim::Staff),
            Some(AccountState::Disabled) => return Some(CellClaim::Leaver),
            Some(AccountState::Unclear) | None => {}
        }
        if let Some((given, leaver_answer)) = answer(cell).zip(self.leaver_answer) {
            return Some(claim(given == leaver_answer));
        }
        if sounds_like_leaver(cell) || sounds_like_staff(cell) {
            return Some(claim(sounds_like_leaver(cell)));
        }
        if self.topic != HeadingTopic::Leaving && !rules.leaving_dates.contains(&self.column) {
            return None;
        }
        let day = rules.day_in(people, line, self.column)?;
        Some(if day == LeavingDay::Unset { CellClaim::Unset } else { CellClaim::Leaver })
    }

    fn as_error(&self, people: &PeopleTable, rules: &RowRules<'_>) -> Option<TableError> {
        // A list of leavers may lack a few dates, but an export has none for most of its rows. Under
        // a heading such as `Comment`, empty cells mean nothing.
        let is_about_leaving = matches!(self.topic, HeadingTopic::Leaving | HeadingTopic::Status)
            || rules.leaving_dates.contains(&self.column)
            || people.accounts.mark(self.column).is_some();
        let unset = self.first_unset.as_ref();
        let unset = unset.filter(|_| is_about_leaving && self.unset > self.leavers);

        let (staff, leaver) = (self.first_staff.as_ref().or(unset)?, self.first_leaver.as_ref()?);
        let [staff, leaver] = [staff, leaver]
            .map(|line| format!("{} in line {}", cell_of(people, line, self.column), line.number));
        Some(TableError::WholeExport { column: people.heading.label(self.column), staff, leaver })
    }
}
