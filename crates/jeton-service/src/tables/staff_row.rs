//! Decides from one row of a staff list whether its person has left. Pure.
//!
//! A block revokes devices permanently. So a row decides nothing if one cell says that the person has
//! left and another says that the person stays or is only away.

use std::collections::BTreeSet;

use jeton_core::text::plain_text::one_line;
use jiff::civil::Date;

use super::account_state::answer;
use super::appearance::CellAddress;
use super::cell_rows::TableLine;
use super::column_names::{is_about_person, is_own_expiry, key};
use super::excerpts::excerpt;
use super::heading::StaffColumns;
use super::leaving_day::LeavingDay;
use super::people::is_blank;
use super::people_table::PeopleTable;
use super::status_words::{HeadingTopic, sounds_like_absence, sounds_like_leaver};
use super::table_error::{LineError, TableError};
use crate::api::staff::StaffCell;
use crate::names::plain_letters;

/// What a row says about its person. Each number is the column that says so.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum RowFate {
    Stays,
    /// The status column has a value that the administrator has not named.
    UnnamedStatus,
    Left(usize),
    Contradicts {
        left: usize,
        stays: usize,
    },
}

/// The columns of one table that can decide about a row.
pub(super) struct RowRules<'a> {
    given: &'a StaffColumns,
    pub(super) today: Date,
    pub(super) status: Option<usize>,
    pub(super) leaving_dates: BTreeSet<usize>,
    pub(super) ignored: BTreeSet<usize>,
    /// The columns that no option names and that do not identify the person.
    pub(super) others: Vec<(usize, HeadingTopic)>,
}

impl<'a> RowRules<'a> {
    /// Finds the `given` columns. `people` then no longer interprets these by their headings.
    pub(super) fn new(
        people: &mut PeopleTable,
        given: &'a StaffColumns,
        today: Date,
    ) -> Result<Self, TableError> {
        if let Some(value) = given.active.iter().find(|value| is_among(&given.leaving, value)) {
            return Err(TableError::ActiveAndLeaving(value.clone()));
        }
        let heading = &people.heading;
        let find = |wanted: &String| heading.column(wanted);
        let status = given.status.as_ref().map(find).transpose()?;
        let leaving_dates: BTreeSet<_> =
            given.leaving_dates.iter().map(find).collect::<Result<_, _>>()?;
        let ignored: BTreeSet<_> = given.ignored.iter().map(find).collect::<Result<_, _>>()?;

        let is_given = |column: usize| {
            status == Some(column) || leaving_dates.contains(&column) || ignored.contains(&column)
        };
        let mut others = Vec::new();
        for column in (0..heading.width()).filter(|at| *at != heading.user && !is_given(*at)) {
            let name = heading.name(column);
            if !is_about_person(&key(name)) && !is_own_expiry(name) {
                others.push((column, HeadingTopic::of(name)));
            }
        }
        people.accounts.forget_marks(is_given);
        Ok(Self { given, today, status, leaving_dates, ignored, others })
    }

    /// Returns `true` if the administrator has named a column that says who has left.
    pub(super) fn is_answered(&self) -> bool {
        self.status.is_some() || !self.leaving_dates.is_empty()
    }

    /// Decides about the person in `line`. Rejects a cell that is needed but cannot be read.
    pub(super) fn judge(
        &self,
        people: &PeopleTable,
        line: &TableLine<'_>,
    ) -> Result<RowFate, LineError> {
        let status_in = |values| self.status.filter(|at| is_among(values, line.cell(Some(*at))));
        let active = status_in(&self.given.active);

        let mut left =
            people.accounts.disabling_column(line).filter(|_| !self.given.includes_disabled);
        if left.is_none() {
            let named = self.status.into_iter().chain(self.leaving_dates.iter().copied());
            for column in people.accounts.marking().chain(named) {
                people.origin(CellAddress { line: line.number, column })?;
            }
            left = status_in(&self.given.leaving);
        }
        if left.is_none() && self.status.is_some() && active.is_none() {
            return Ok(RowFate::UnnamedStatus);
        }
        if left.is_none() {
            left = self.passed_date(people, line)?;
        }

        // An empty cell may be named as active, but it does not contradict another cell.
        let says_active = active.filter(|at| !is_blank(line.cell(Some(*at))));
        if let Some(left) = left {
            let stays = says_active.or_else(|| self.absence(line));
            return Ok(
                stays.map_or(RowFate::Left(left), |stays| RowFate::Contradicts { left, stays })
            );
        }
        Ok(match active.and_then(|stays| Some((self.unnamed_passed_date(people, line)?, stays))) {
            Some((left, stays)) => RowFate::Contradicts { left, stays },
            None => RowFate::Stays,
        })
    }

    /// Returns a named column of leaving dates whose date has passed.
    fn passed_date(
        &self,
        people: &PeopleTable,
        line: &TableLine<'_>,
    ) -> Result<Option<usize>, LineError> {
        let mut unreadable = None;
        for &column in &self.leaving_dates {
            match self.day_in(people, line, column) {
                Some(LeavingDay::Past) => return Ok(Some(column)),
                Some(LeavingDay::Unset | LeavingDay::Coming) => {}
                Some(LeavingDay::Ambiguous) | None => unreadable = unreadable.or(Some(column)),
            }
        }
        let Some(column) = unreadable else { return Ok(None) };
        let cell = excerpt(line.cell(Some(column)));
        let reason = format!("jeton cannot tell whether `{cell}` has passed");
        let error = LineError::in_cell(line.number, &people.heading.label(column), &reason);
        Err(error.with_hint("write the date like 2026-12-01, or leave the cell empty"))
    }

    /// Returns a column that is headed like a leaving date, and whose date may have passed.
    fn unnamed_passed_date(&self, people: &PeopleTable, line: &TableLine<'_>) -> Option<usize> {
        let headed = self.others.iter().filter(|(_, topic)| *topic == HeadingTopic::Leaving);
        headed.map(|(column, _)| *column).find(|column| {
            self.day_in(people, line, *column).is_some_and(LeavingDay::may_have_passed)
        })
    }

    fn day_in(&self, people: &PeopleTable, line: &TableLine<'_>, at: usize) -> Option<LeavingDay> {
        LeavingDay::read_any(&people.dated(at, line.cell(Some(at))), self.today)
    }

    /// Returns a column that says that the person is on leave.
    fn absence(&self, line: &TableLine<'_>) -> Option<usize> {
        self.find_other(line, |topic, cell| match topic {
            HeadingTopic::Other => false,
            HeadingTopic::Absence => {
                answer(cell).unwrap_or_else(|| match LeavingDay::read_any(cell, self.today) {
                    Some(day) => matches!(day, LeavingDay::Coming | LeavingDay::Ambiguous),
                    None => cell.contains(char::is_alphabetic) && !sounds_like_leaver(cell),
                })
            }
            HeadingTopic::Entry
            | HeadingTopic::Leaving
            | HeadingTopic::Status
            | HeadingTopic::Unknown => sounds_like_absence(cell),
        })
    }

    fn find_other(
        &self,
        line: &TableLine<'_>,
        test: impl Fn(HeadingTopic, &str) -> bool,
    ) -> Option<usize> {
        let found = self.others.iter().find(|(at, topic)| test(*topic, line.cell(Some(*at))));
        found.map(|(column, _)| *column)
    }
}

/// Returns a cell of `line` with its heading, for a message.
pub(super) fn cell_of(people: &PeopleTable, line: &TableLine<'_>, column: usize) -> StaffCell {
    StaffCell {
        column: one_line(&excerpt(&people.heading.label(column))),
        value: one_line(&excerpt(line.cell(Some(column)))),
    }
}

/// Returns `true` if `cell` is one of `values` in any spelling, or one of a list with commas.
fn is_among(values: &[String], cell: &str) -> bool {
    let fold = |text: &str| plain_letters(&text.trim().to_lowercase());
    let cell = fold(cell);
    let mut values = values.iter().flat_map(|value| value.split(',').chain([value.as_str()]));
    values.any(|value| fold(value) == cell)
}
