//! Decides from one row of a table whether its person has left, for every command. Pure.
//!
//! A block revokes devices permanently. So a row decides nothing if one cell says that the person has
//! left and another says that the person stays or is only away.

use std::collections::{BTreeMap, BTreeSet};

use jeton_api::json::staff::StaffCell;
use jeton_api::mint::access_end::AccessEnd;
use jeton_api::names::plain_letters;
use jeton_core::text::mail_address::MailAddress;
use jeton_core::text::plain_text::one_line;
use jeton_core::token::{UnixSeconds, UserName};
use jeton_mint::time::local_time;
use jiff::civil::Date;

use super::account_state::{AccountState, DisabledMark, answer};
use super::appearance::CellAddress;
use super::cell_rows::TableLine;
use super::column_names::{EMAIL, is_about_person, is_in, is_own_expiry, key};
use super::day_order::SlashDate;
use super::excerpts::excerpt;
use super::heading::StaffColumns;
use super::leaving_day::LeavingDay;
use super::people::{is_blank, user_name};
use super::people_table::PeopleTable;
use super::status_words::{HeadingTopic, sounds_like_absence, sounds_like_leaver};
use super::table_error::{LineError, TableError};

/// What a row says about its person. Each text names the cells that say so.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum Fate {
    /// The person is on the staff, or the table does not say.
    Staff,
    Left(String),
    /// `until` is the first second without access.
    Leaves {
        until: UnixSeconds,
        cause: String,
    },
    /// The status says that the person has left, but the leaving date may still be to come. `until`
    /// is the first second without access, if a named column clearly states it.
    Notice {
        until: Option<UnixSeconds>,
        cause: String,
    },
    /// The row contradicts itself, or its future date has several readings.
    Unclear(String),
    /// The row was hidden by hand or by a filter.
    Hidden,
}

impl Fate {
    /// Returns a key that orders the fates of a leaver by how much access they leave.
    pub const fn leniency(&self) -> (bool, Option<UnixSeconds>) {
        match self {
            Self::Staff | Self::Hidden | Self::Left(_) => (false, None),
            Self::Leaves { until, .. } | Self::Notice { until: Some(until), .. } => {
                (false, Some(*until))
            }
            Self::Unclear(_) | Self::Notice { until: None, .. } => (true, None),
        }
    }
}

/// What the cells of a row say. Each number is the column that says so.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum RowFate {
    Stays,
    /// The status column has a value that the administrator has not named.
    UnnamedStatus(usize),
    Left(usize),
    Leaves(usize, Date),
    /// The leaving date is still to come, but has several readings.
    LeavesOnUnclearDay(usize),
    Contradicts {
        left: usize,
        stays: usize,
    },
    /// The status says that the person has left, but the date under `dated` may still be to come.
    /// `day` is `None` if that date is unclear.
    Notice {
        left: usize,
        dated: usize,
        day: Option<Date>,
    },
}

impl RowFate {
    /// Returns `true` if the person is on the staff today.
    pub(super) const fn is_staff(self) -> bool {
        matches!(self, Self::Stays | Self::Leaves(..) | Self::LeavesOnUnclearDay(_))
    }
}

/// The columns of one table that can decide about a row.
pub(super) struct RowRules<'a> {
    given: &'a StaffColumns,
    pub(super) today: Date,
    pub(super) status: Option<usize>,
    pub(super) leaving_dates: BTreeSet<usize>,
    pub(super) address_columns: Vec<usize>,
    /// The columns that no option names and that do not identify the person.
    pub(super) others: Vec<(usize, HeadingTopic)>,
}

impl<'a> RowRules<'a> {
    /// Finds the `given` columns. `people` then no longer interprets these by their headings.
    pub(super) fn new(
        people: &mut PeopleTable,
        given: &'a StaffColumns,
        now: UnixSeconds,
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
        let address_columns = (0..heading.width())
            .filter(|at| is_in(EMAIL, &key(heading.name(*at))) && !ignored.contains(at))
            .collect();
        people.accounts.forget_marks(is_given);
        let today = local_time::day(now);
        Ok(Self { given, today, status, leaving_dates, address_columns, others })
    }

    /// Returns `true` if the administrator has named a column that says who has left.
    pub(super) fn is_answered(&self) -> bool {
        self.status.is_some() || !self.leaving_dates.is_empty()
    }

    /// Returns whether the administrator has named a value of the status column as leaving or as
    /// active; `None` for neither.
    pub(super) fn named_as_leaving(&self, cell: &str) -> Option<bool> {
        let is_leaving = is_among(&self.given.leaving, cell);
        (is_leaving || is_among(&self.given.active, cell)).then_some(is_leaving)
    }

    /// Returns the result of [`Self::judge`] in words, unless the row is hidden.
    pub(super) fn fate(
        &self,
        people: &PeopleTable,
        line: &TableLine<'_>,
    ) -> Result<Fate, LineError> {
        if people.is_line_hidden(line) {
            return Ok(Fate::Hidden);
        }
        let cell = |column| cell_of(people, line, column);
        Ok(match self.judge(people, line)? {
            // The survey of the table asks about an unnamed status.
            RowFate::Stays | RowFate::UnnamedStatus(_) => Fate::Staff,
            RowFate::Left(column) => Fate::Left(cell(column).to_string()),
            RowFate::Leaves(column, day) => {
                let until = AccessEnd::after_day(day).map_err(|error| {
                    LineError::in_cell(line.number, &people.heading.label(column), &error)
                })?;
                Fate::Leaves { until, cause: cell(column).to_string() }
            }
            RowFate::Notice { left, dated, day } => {
                let day = day.filter(|_| self.leaving_dates.contains(&dated));
                let until = day.and_then(|day| AccessEnd::after_day(day).ok());
                Fate::Notice { until, cause: format!("{}, but {}", cell(left), cell(dated)) }
            }
            RowFate::LeavesOnUnclearDay(column) => Fate::Unclear(format!(
                "{}, whose day and month are unclear; write it like 2026-12-01",
                cell(column)
            )),
            RowFate::Contradicts { left, stays } => {
                Fate::Unclear(format!("{}, but {}", cell(left), cell(stays)))
            }
        })
    }

    /// Returns the email addresses in `line`, except for the name of its `user`.
    pub(super) fn addresses(
        &self,
        people: &PeopleTable,
        line: &TableLine<'_>,
        user: &UserName,
    ) -> Vec<UserName> {
        let login = user_name(line.cell(Some(people.heading.user)));
        let cells = self.address_columns.iter().map(|column| line.cell(Some(*column)));
        addresses_in(cells.chain([login]), |address| address != user.as_str())
    }

    /// Returns the email addresses in a `line` without a name. A damaged address is left out, because
    /// it would tell the row from its own user.
    pub(super) fn addresses_of_nameless(
        &self,
        people: &PeopleTable,
        line: &TableLine<'_>,
    ) -> Vec<UserName> {
        let columns = self.address_columns.iter().filter(|column| **column != people.heading.user);
        let cells = columns.map(|column| line.cell(Some(*column)));
        addresses_in(cells, |address| address.parse::<MailAddress>().is_ok())
    }

    /// Returns the latest leaving date in `line` that has passed.
    pub(super) fn left_on(&self, people: &PeopleTable, line: &TableLine<'_>) -> Option<Date> {
        let days = self.date_columns().filter_map(|column| self.day_in(people, line, column));
        days.filter_map(|day| if let LeavingDay::Past(day) = day { Some(day) } else { None }).max()
    }

    /// Returns the date that contradicts a row, if the column `left` has one that has passed.
    pub(super) fn contradicting_day(
        &self,
        people: &PeopleTable,
        line: &TableLine<'_>,
        left: usize,
    ) -> Option<Date> {
        let is_dated =
            self.leaving_dates.contains(&left) || self.headed_as_leaving().any(|it| it == left);
        match self.day_in(people, line, left).filter(|_| is_dated) {
            Some(LeavingDay::Past(day)) => self.left_on(people, line).max(Some(day)),
            Some(_) | None => None,
        }
    }

    /// Rejects a table in which one of `lines` has a future date under a heading such as `End date`,
    /// unless an option says what that column means.
    pub(super) fn refuse_future_dates<'l>(
        &self,
        people: &PeopleTable,
        lines: impl Iterator<Item = TableLine<'l>>,
    ) -> Result<(), TableError> {
        // This spares a plain list another reading.
        if self.headed_as_leaving().next().is_none() {
            return Ok(());
        }
        let mut examples = BTreeMap::new();
        for line in lines {
            for column in self.headed_as_leaving() {
                if self.day_in(people, &line, column).is_some_and(LeavingDay::may_be_coming) {
                    examples.entry(column).or_insert_with(|| excerpt(line.cell(Some(column))));
                }
            }
        }
        let columns = examples.keys().map(|column| people.heading.label(*column)).collect();
        match examples.into_values().next() {
            Some(example) => Err(TableError::FutureDates { columns, example }),
            None => Ok(()),
        }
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
        if let Some(status) = self.status.filter(|_| left.is_none() && active.is_none()) {
            return Ok(RowFate::UnnamedStatus(status));
        }
        if left.is_none() {
            left = self.passed_date(people, line)?;
        }

        // An empty cell may be named as active, but it does not contradict another cell.
        let known_status =
            people.accounts.plain_status().filter(|_| !self.leaving_dates.is_empty());
        let known_active = known_status.filter(|at| {
            left.is_some_and(|left| self.leaving_dates.contains(&left))
                && self.status.is_none()
                && DisabledMark::Status.read(line.cell(Some(*at))) == AccountState::Enabled
        });
        let says_active = active.or(known_active).filter(|at| !is_blank(line.cell(Some(*at))));
        if let Some(left) = left {
            return Ok(match says_active.or_else(|| self.absence(line)) {
                Some(stays) => RowFate::Contradicts { left, stays },
                None if [self.status, known_status].contains(&Some(left)) => {
                    self.with_leaving_status(people, line, left)
                }
                // A disabled account ends access at once, whatever the leaving date is.
                None => RowFate::Left(left),
            });
        }
        Ok(match active.and_then(|stays| Some((self.unnamed_passed_date(people, line)?, stays))) {
            Some((left, stays)) => RowFate::Contradicts { left, stays },
            None => self.coming_date(people, line),
        })
    }

    /// Returns the fate of someone whose status in the column `left` is one of having left. Today's
    /// date agrees with that status, as after a dismissal.
    fn with_leaving_status(
        &self,
        people: &PeopleTable,
        line: &TableLine<'_>,
        left: usize,
    ) -> RowFate {
        let mut coming = Vec::new();
        for column in self.date_columns() {
            match self.day_in(people, line, column) {
                Some(LeavingDay::Coming(day)) if self.today < day => {
                    coming.push((Some(day), column));
                }
                Some(LeavingDay::Past(_) | LeavingDay::Coming(_)) => return RowFate::Left(left),
                Some(LeavingDay::ComingUnclear | LeavingDay::Ambiguous) => {
                    coming.push((None, column));
                }
                None if self.leaving_dates.contains(&column) => coming.push((None, column)),
                // An unnamed column such as `Termination reason` need not contain dates.
                Some(LeavingDay::Unset) | None => {}
            }
        }
        let first = coming.into_iter().min();
        first.map_or(RowFate::Left(left), |(day, dated)| RowFate::Notice { left, dated, day })
    }

    /// Returns the named columns of leaving dates, or else the columns that are headed like one.
    fn date_columns(&self) -> impl Iterator<Item = usize> {
        let headed = self.headed_as_leaving().filter(|_| self.leaving_dates.is_empty());
        self.leaving_dates.iter().copied().chain(headed)
    }

    /// Returns the fate of someone who has not left: the earliest date in a named column counts.
    fn coming_date(&self, people: &PeopleTable, line: &TableLine<'_>) -> RowFate {
        let mut coming = Vec::new();
        for &column in &self.leaving_dates {
            match self.day_in(people, line, column) {
                Some(LeavingDay::Coming(day)) => coming.push((day, column)),
                Some(LeavingDay::ComingUnclear) => return RowFate::LeavesOnUnclearDay(column),
                Some(LeavingDay::Unset | LeavingDay::Past(_) | LeavingDay::Ambiguous) | None => {}
            }
        }
        coming
            .into_iter()
            .min()
            .map_or(RowFate::Stays, |(day, column)| RowFate::Leaves(column, day))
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
                Some(LeavingDay::Past(_)) => return Ok(Some(column)),
                Some(LeavingDay::Unset | LeavingDay::Coming(_) | LeavingDay::ComingUnclear) => {}
                Some(LeavingDay::Ambiguous) | None => unreadable = unreadable.or(Some(column)),
            }
        }
        let Some(column) = unreadable else { return Ok(None) };
        let cell = excerpt(line.cell(Some(column)));
        let reason = if SlashDate::parse(&people.dated(line.cell(Some(column)))).is_some() {
            format!(
                "jeton cannot tell whether `{cell}` has passed, because the table does not show \
                 whether the day or the month comes first"
            )
        } else {
            format!("jeton cannot tell whether `{cell}` has passed")
        };
        let error = LineError::in_cell(line.number, &people.heading.label(column), &reason);
        Err(error.with_hint("write the date like 2026-12-01, or leave the cell empty"))
    }

    /// Returns a column that is headed like a leaving date, and whose date may have passed.
    fn unnamed_passed_date(&self, people: &PeopleTable, line: &TableLine<'_>) -> Option<usize> {
        self.headed_as_leaving().find(|column| {
            self.day_in(people, line, *column).is_some_and(LeavingDay::may_have_passed)
        })
    }

    /// Returns the columns that no option names, and whose heading has a word for leaving.
    fn headed_as_leaving(&self) -> impl Iterator<Item = usize> {
        let headed = self.others.iter().filter(|(_, topic)| *topic == HeadingTopic::Leaving);
        headed.map(|(column, _)| *column)
    }

    pub(super) fn day_in(
        &self,
        people: &PeopleTable,
        line: &TableLine<'_>,
        at: usize,
    ) -> Option<LeavingDay> {
        LeavingDay::read_any(&people.dated(line.cell(Some(at))), self.today)
    }

    /// Returns a column that says that the person is on leave.
    fn absence(&self, line: &TableLine<'_>) -> Option<usize> {
        self.find_other(line, |topic, cell| match topic {
            HeadingTopic::Other => false,
            HeadingTopic::Absence => {
                answer(cell).unwrap_or_else(|| match LeavingDay::read_any(cell, self.today) {
                    Some(day) => day.may_be_coming(),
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

/// Returns each address in `cells` that `is_wanted`, once.
fn addresses_in<'a>(
    cells: impl Iterator<Item = &'a str>,
    is_wanted: impl Fn(&str) -> bool,
) -> Vec<UserName> {
    // A cell may have several addresses, or other words.
    let words = cells.flat_map(|cell| cell.split([' ', '\n', ',', ';']));
    let addresses = words.filter(|word| word.contains('@')).map(user_name);
    let addresses = addresses.filter(|address| is_wanted(address));
    Vec::from_iter(addresses.filter_map(|it| UserName::new(it).ok()).collect::<BTreeSet<_>>())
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
