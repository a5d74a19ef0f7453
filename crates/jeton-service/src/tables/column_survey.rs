//! Finds the columns of a staff list that may mark a leaver whom jeton would keep. Pure.
//!
//! The heading and the values of a column only raise a question. The administrator answers it.

use std::collections::BTreeMap;

use jiff::civil::Date;

use super::account_state::{AccountState, DisabledMark, answer};
use super::column_names::key;
use super::leaving_day::LeavingDay;
use super::people::is_blank;
use super::status_words::{
    HeadingTopic, sounds_like_answer, sounds_like_leaver, sounds_like_staff,
};
use super::table_error::excerpt;
use crate::api::staff::QuestionKind;

/// The most different values of a column that are remembered. A status has fewer.
const VALUES_MAX: usize = 40;

/// What one column has. The counts are of the people who would stay.
pub(super) struct ColumnSurvey {
    topic: HeadingTopic,
    /// Whether the heading has the very word `status`.
    is_called_status: bool,
    mark: Option<DisabledMark>,
    /// Each value, and whether someone who would stay has it.
    values: BTreeMap<String, bool>,
    /// Whether `mark` has understood a value.
    is_understood: bool,
    has_unclear_mark: bool,
    /// Whether `mark` has disabled anyone.
    has_disabled: bool,
    /// Whether a cell has something other than a date.
    has_other_text: bool,
    staying: usize,
    /// The number of dates that have passed, or may have.
    passed: usize,
    first_passed: Option<String>,
}

/// What is known about the whole table.
#[derive(Clone, Copy)]
pub(super) struct TableEvidence {
    /// Whether a column has a status that jeton understands.
    pub(super) has_status: bool,
    /// Whether the table is a directory's list of members, whose columns say what each entry is.
    pub(super) is_member_list: bool,
}

impl ColumnSurvey {
    /// Begins the survey of a column. It has a `mark` if jeton knows the heading.
    pub(super) fn new(heading: &str, mark: Option<DisabledMark>) -> Self {
        Self {
            topic: HeadingTopic::of(heading),
            is_called_status: key(heading).contains("statu"),
            mark,
            values: BTreeMap::new(),
            is_understood: false,
            has_unclear_mark: false,
            has_disabled: false,
            has_other_text: false,
            staying: 0,
            passed: 0,
            first_passed: None,
        }
    }

    pub(super) fn add(&mut self, cell: &str, stays: bool, today: Date) {
        if let Some(has_staying) = self.values.get_mut(cell) {
            *has_staying |= stays;
        } else if self.values.len() < VALUES_MAX {
            *self.values.entry(excerpt(cell)).or_default() |= stays;
        }
        if let Some(mark) = self.mark {
            let state = mark.read(cell);
            let is_unclear = state == AccountState::Unclear;
            self.has_disabled |= state == AccountState::Disabled;
            self.is_understood |= !is_unclear && !cell.is_empty();
            self.has_unclear_mark |= is_unclear && stays;
        }
        if !stays {
            return;
        }

        self.staying += 1;
        let day = match self.topic {
            HeadingTopic::Leaving => LeavingDay::read_any(cell, today),
            HeadingTopic::Other => None,
            HeadingTopic::Status | HeadingTopic::Unknown if self.has_other_text => None,
            HeadingTopic::Status | HeadingTopic::Unknown => LeavingDay::read(cell, today),
        };
        self.has_other_text |= day.is_none();
        if matches!(day, Some(LeavingDay::Past | LeavingDay::Ambiguous)) {
            self.passed += 1;
            self.first_passed.get_or_insert_with(|| excerpt(cell));
        }
    }

    /// Returns `true` if the column gives a status that jeton understands.
    pub(super) const fn is_understood(&self) -> bool {
        self.is_understood
    }

    /// Returns the values that a question of this `kind` shows.
    pub(super) fn values(&self, kind: QuestionKind) -> Vec<String> {
        match (kind, &self.first_passed) {
            (QuestionKind::LeavingDate, Some(date)) => vec![date.clone()],
            _ => self.values.keys().cloned().collect(),
        }
    }

    /// Returns what to ask about the column, if it may mark one of those who would stay.
    pub(super) fn question(&self, table: TableEvidence, today: Date) -> Option<QuestionKind> {
        let values = self.values.iter().filter(|(_, stays)| **stays);
        let values: Vec<_> = values.map(|(value, _)| value.as_str()).collect();
        let any = |test: &dyn Fn(&str) -> bool| values.iter().any(|value| test(value));
        // If all who stay have one value, that value is the staff's.
        let separates = values.len() > 1;
        let names_a_leaver = any(&sounds_like_leaver);

        // `state` may be a part of an address.
        let mark = self.mark.filter(|mark| *mark != DisabledMark::State || self.is_understood);
        if let Some(mark) = mark {
            let takes_words = matches!(mark, DisabledMark::Status | DisabledMark::State);
            let is_unclear = self.has_unclear_mark && (separates || names_a_leaver || !takes_words);
            // Under `active`, a list may have `x` for yes, and nothing for no.
            let may_omit_no = mark == DisabledMark::False && !self.has_disabled;
            let has_gaps = may_omit_no && separates && any(&str::is_empty);
            return (is_unclear || has_gaps).then_some(QuestionKind::Status);
        }

        let has_dates = !self.has_other_text && self.passed > 0;
        let is_status = match self.topic {
            HeadingTopic::Other => false,
            HeadingTopic::Leaving if self.passed > 0 => return Some(QuestionKind::LeavingDate),
            HeadingTopic::Leaving => {
                let is_mark = |value: &str| {
                    let is_word = value.contains(char::is_alphabetic) && separates;
                    LeavingDay::read_any(value, today).is_none()
                        && answer(value).unwrap_or_else(|| is_word || value.contains(['/', '-']))
                };
                names_a_leaver || any(&is_mark)
            }
            HeadingTopic::Status | HeadingTopic::Unknown if has_dates => {
                // Everyone has a day of birth or of entry, but few have a leaving date.
                let is_sparse = (self.staying - self.passed) * 3 > self.staying;
                let is_doubtful = is_sparse && !table.has_status && !table.is_member_list;
                return is_doubtful.then_some(QuestionKind::LeavingDate);
            }
            HeadingTopic::Status | HeadingTopic::Unknown => {
                let has_other = any(&|value| !is_blank(value) && !sounds_like_staff(value));
                let is_answer = |value: &str| answer(value).is_some() || sounds_like_answer(value);
                let is_yes_or_no = !table.is_member_list
                    && any(&is_answer)
                    && !any(&|value| !is_blank(value) && !is_answer(value));
                let has_shape = self.topic == HeadingTopic::Status || is_yes_or_no;
                // A second status agrees with the first if it has a value of its own for leavers.
                let may_disagree =
                    self.is_called_status && self.values.values().all(|stays| *stays);
                names_a_leaver
                    || (may_disagree && separates)
                    || (any(&sounds_like_staff) && (has_other || (separates && !table.has_status)))
                    || (has_shape && separates && !table.has_status)
            }
        };
        is_status.then_some(QuestionKind::Status)
    }
}
