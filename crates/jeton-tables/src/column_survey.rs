//! Finds the columns of a staff list that may mark a leaver whom jeton would keep. Pure.
//!
//! The heading and the values of a column only raise a question. The administrator answers it.

use std::collections::{BTreeMap, BTreeSet};

use jeton_api::json::staff::QuestionKind;
use jiff::civil::Date;

use super::account_state::{AccountState, DisabledMark, answer};
use super::cell_rows::TableLine;
use super::column_names::key;
use super::excerpts::excerpt;
use super::leaver_question::{Candidate, LeaverQuestion, ValueMeaning};
use super::leaving_day::LeavingDay;
use super::people::is_blank;
use super::people_table::PeopleTable;
use super::staff_row::{RowFate, RowRules};
use super::status_words::{
    HeadingTopic, asks_if_staff, is_about_employment, means_leaver, sounds_like_absence,
    sounds_like_answer, sounds_like_leaver, sounds_like_staff,
};

/// The most different values of a column that are remembered. A status has fewer.
const VALUES_MAX: usize = 40;

/// What the columns of a staff list contain.
pub(super) struct TableSurvey {
    /// The columns with a status that jeton understands, or that the administrator has named.
    pub(super) status_columns: Vec<usize>,
    pub(super) question: Option<LeaverQuestion>,
}

/// What one column contains. The counts are of the people who would stay.
struct ColumnSurvey<'a> {
    column: usize,
    heading: &'a str,
    topic: HeadingTopic,
    mark: Option<DisabledMark>,
    today: Date,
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
    first_coming: Option<String>,
}

impl TableSurvey {
    /// Surveys a list of staff, and asks about every column that may mark a leaver. Once the options
    /// name a status of the staff, a further status spoils only its row.
    pub(super) fn new(people: &PeopleTable, rules: &RowRules<'_>) -> Self {
        let lines = people.person_lines().chain(people.nameless_lines());
        let is_active =
            |line: TableLine<'_>| rules.named_as_leaving(line.cell(rules.status)) == Some(false);
        let asks_about_values = rules.status.is_some() && !people.person_lines().any(is_active);
        Self::of_lines(people, rules, lines, !rules.is_answered(), asks_about_values)
    }

    /// Returns the question about a table that is no list of staff. Only a word for leaving raises it.
    pub(super) fn question_of_visible_rows(
        people: &PeopleTable,
        rules: &RowRules<'_>,
    ) -> Option<LeaverQuestion> {
        // This spares a plain list another reading.
        if rules.others.is_empty() && rules.status.is_none() {
            return None;
        }
        Self::of_lines(people, rules, people.visible_lines(), false, true).question
    }

    fn of_lines<'a>(
        people: &PeopleTable,
        rules: &RowRules<'_>,
        lines: impl Iterator<Item = TableLine<'a>>,
        asks_about_likeness: bool,
        asks_about_values: bool,
    ) -> Self {
        let survey = |column| ColumnSurvey::new(people, column, rules.today);
        let mut others: Vec<_> = rules.others.iter().map(|(column, _)| survey(*column)).collect();
        let mut status = rules.status.map(survey);
        let mut unnamed = BTreeSet::new();
        for line in lines {
            // The check of the rows reports an error.
            let Ok(fate) = rules.judge(people, &line) else { continue };
            if asks_about_values
                && matches!(fate, RowFate::UnnamedStatus(_))
                && unnamed.len() < VALUES_MAX
            {
                unnamed.insert(excerpt(line.cell(rules.status)));
            }
            for survey in others.iter_mut().chain(&mut status) {
                survey.add(people, line.cell(Some(survey.column)), fate.is_staff());
            }
        }

        let understood = others.iter().filter(|survey| survey.is_understood);
        let status_columns: Vec<_> =
            understood.map(|survey| survey.column).chain(rules.status).collect();
        let question = if let Some(status) = status.filter(|_| !unnamed.is_empty()) {
            let column = status.candidate(people, QuestionKind::Status, true);
            Some(LeaverQuestion::Values { column, unnamed: Vec::from_iter(unnamed) })
        } else {
            let has_status = !status_columns.is_empty();
            let candidates = others.iter().filter_map(|survey| {
                if let Some(kind) = survey.word_for_leaving() {
                    return Some(survey.candidate(people, kind, true));
                }
                let kind = survey.likeness(has_status, people.accounts.has_entry_types())?;
                asks_about_likeness.then(|| survey.candidate(people, kind, false))
            });
            let named = rules.status.map(|column| people.heading.label(column));
            let mut candidates = Vec::from_iter(candidates);
            if !candidates.is_empty() {
                // These raise no question, but an answer without them would miss the next leavers.
                let coming = others.iter().filter(|survey| survey.has_only_coming_days());
                let kind = QuestionKind::LeavingDate;
                candidates.extend(coming.map(|survey| survey.candidate(people, kind, true)));
            }
            LeaverQuestion::about(candidates, named)
        };
        Self { status_columns, question }
    }
}

impl<'a> ColumnSurvey<'a> {
    fn new(people: &'a PeopleTable, column: usize, today: Date) -> Self {
        let heading = people.heading.name(column);
        Self {
            column,
            heading,
            topic: HeadingTopic::of(heading),
            mark: people.accounts.mark(column),
            today,
            values: BTreeMap::new(),
            is_understood: false,
            has_unclear_mark: false,
            has_disabled: false,
            has_other_text: false,
            staying: 0,
            passed: 0,
            first_passed: None,
            first_coming: None,
        }
    }

    fn add(&mut self, people: &PeopleTable, cell: &str, stays: bool) {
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
            HeadingTopic::Leaving => LeavingDay::read_any(&people.dated(cell), self.today),
            HeadingTopic::Absence | HeadingTopic::Entry | HeadingTopic::Other => None,
            HeadingTopic::Status | HeadingTopic::Unknown if self.has_other_text => None,
            HeadingTopic::Status | HeadingTopic::Unknown => LeavingDay::read(cell, self.today),
        };
        self.has_other_text |= day.is_none();
        if day.is_some_and(LeavingDay::may_be_coming) {
            self.first_coming.get_or_insert_with(|| excerpt(cell));
        }
        if day.is_some_and(LeavingDay::may_have_passed) {
            self.passed += 1;
            self.first_passed.get_or_insert_with(|| excerpt(cell));
        }
    }

    /// Returns `true` if someone who would stay has a value that passes `test`.
    fn any(&self, test: impl Fn(&str) -> bool) -> bool {
        self.values.iter().any(|(value, stays)| *stays && test(value))
    }

    /// Returns `false` if all who stay have the same value, which then is the staff's value.
    fn separates(&self) -> bool {
        self.values.values().filter(|stays| **stays).count() > 1
    }

    fn has_only_coming_days(&self) -> bool {
        self.topic == HeadingTopic::Leaving
            && self.first_coming.is_some()
            && self.word_for_leaving().is_none()
    }

    fn is_yes_or_no(&self) -> bool {
        let is_answer = |value: &str| answer(value).is_some() || sounds_like_answer(value);
        self.any(is_answer) && !self.any(|value| !is_blank(value) && !is_answer(value))
    }

    /// Returns the mark by which jeton reads the column. `state` may be a part of an address.
    fn known_mark(&self) -> Option<DisabledMark> {
        self.mark.filter(|mark| *mark != DisabledMark::State || self.is_understood)
    }

    /// Returns what to ask if a word for leaving marks someone who would stay.
    fn word_for_leaving(&self) -> Option<QuestionKind> {
        let names_a_leaver = self.any(sounds_like_leaver);
        let is_status = match self.topic {
            _ if self.known_mark().is_some() => names_a_leaver && self.has_unclear_mark,
            HeadingTopic::Other => false,
            HeadingTopic::Absence | HeadingTopic::Entry => names_a_leaver,
            HeadingTopic::Leaving if self.passed > 0 => return Some(QuestionKind::LeavingDate),
            HeadingTopic::Leaving => {
                let is_mark = |value: &str| {
                    let is_word = value.contains(char::is_alphabetic) && self.separates();
                    LeavingDay::read_any(value, self.today).is_none()
                        && answer(value).unwrap_or_else(|| is_word || value.contains(['/', '-']))
                };
                names_a_leaver || self.any(is_mark)
            }
            // `No` is a word for leaving under a heading such as `Employed`.
            HeadingTopic::Status | HeadingTopic::Unknown => {
                names_a_leaver
                    || (asks_if_staff(self.heading) && self.is_yes_or_no() && self.separates())
            }
        };
        is_status.then_some(QuestionKind::Status)
    }

    /// Returns what to ask if the column only looks like a status or a leaving date. The table may
    /// have a status that jeton understands, or be a directory's list of members.
    fn likeness(&self, has_status: bool, is_member_list: bool) -> Option<QuestionKind> {
        let separates = self.separates();
        if let Some(mark) = self.known_mark() {
            let takes_words = matches!(mark, DisabledMark::Status | DisabledMark::State);
            let is_unclear = self.has_unclear_mark && (separates || !takes_words);
            // Under `active`, a list may have `x` for yes, and nothing for no.
            let may_omit_no = mark == DisabledMark::False && !self.has_disabled;
            let has_gaps = may_omit_no && separates && self.any(str::is_empty);
            return (is_unclear || has_gaps).then_some(QuestionKind::Status);
        }
        if !matches!(self.topic, HeadingTopic::Status | HeadingTopic::Unknown) {
            return None;
        }
        if !self.has_other_text && self.passed > 0 {
            // Everyone has a day of birth or of entry, but few have a leaving date.
            let is_sparse = (self.staying - self.passed) * 3 > self.staying;
            let is_doubtful = is_sparse && !has_status && !is_member_list;
            return is_doubtful.then_some(QuestionKind::LeavingDate);
        }

        let names_staff = self.any(sounds_like_staff);
        let is_status = if has_status {
            // HR's status agrees with the account's if it has a value of its own for leavers.
            let may_disagree =
                key(self.heading).contains("statu") && self.values.values().all(|stays| *stays);
            let has_other = self.any(|value| {
                !is_blank(value) && !sounds_like_staff(value) && !sounds_like_absence(value)
            });
            is_about_employment(self.heading) && (may_disagree || (names_staff && has_other))
        } else {
            names_staff
                || self.topic == HeadingTopic::Status
                || (!is_member_list && self.is_yes_or_no())
        };
        (is_status && separates).then_some(QuestionKind::Status)
    }

    fn candidate(
        &self,
        people: &PeopleTable,
        kind: QuestionKind,
        has_leaving_word: bool,
    ) -> Candidate {
        let mut values: Vec<_> =
            match (kind, self.first_passed.as_ref().or(self.first_coming.as_ref())) {
                (QuestionKind::LeavingDate, Some(date)) => {
                    vec![(date.clone(), ValueMeaning::Unknown)]
                }
                _ => self.values.keys().map(|value| (value.clone(), self.meaning(value))).collect(),
            };
        // Where a word marks the leavers, an empty cell marks the staff.
        if values.iter().any(|(_, meaning)| *meaning == ValueMeaning::Leaving) {
            for (_, meaning) in values.iter_mut().filter(|(value, _)| is_blank(value)) {
                *meaning = ValueMeaning::Active;
            }
        }
        Candidate {
            column: people.heading.label(self.column),
            kind,
            has_leaving_word,
            has_status_heading: self.topic == HeadingTopic::Status,
            values,
        }
    }

    fn meaning(&self, value: &str) -> ValueMeaning {
        let state = self.known_mark().map(|mark| mark.read(value));
        let has_left = match answer(value) {
            _ if is_blank(value) => return ValueMeaning::Unknown,
            Some(is_yes) if self.topic == HeadingTopic::Leaving => is_yes,
            Some(is_yes) if asks_if_staff(self.heading) => !is_yes,
            _ if sounds_like_absence(value) || sounds_like_staff(value) => false,
            _ if state == Some(AccountState::Enabled) => false,
            _ if means_leaver(value) || state == Some(AccountState::Disabled) => true,
            Some(_) | None => return ValueMeaning::Unknown,
        };
        if has_left { ValueMeaning::Leaving } else { ValueMeaning::Active }
    }
}
