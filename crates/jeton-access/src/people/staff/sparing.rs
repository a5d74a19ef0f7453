//! Decides whether a spared user needs an administrator's decision, and words the reason. Pure.

use jeton_api::json::staff::{Leaver, RowMeaning, SparedUser, SparingReason, StaffRow};
use jeton_api::mint::access_end::set_until_command;
use jeton_api::mint::earlier_day::EarlierDay;
use jeton_core::token::{UnixSeconds, UserName};
use jeton_ledger::State;
use jeton_mint::time::local_time;

use super::mentions::{Mentions, StaffEntry};
use super::rows::StaffRows;
use crate::people::device::Device;
use crate::people::person::Person;
use crate::people::view::People;

/// A user, and all that a staff list says about that user.
pub(super) struct ListedUser<'a> {
    people: &'a People,
    state: &'a State,
    person: &'a Person,
    mentions: Mentions<'a>,
    /// The rows with the user's name.
    rows: Vec<&'a StaffRow>,
    /// A row in doubt that has any name or address of the user.
    related_doubt: Option<&'a StaffRow>,
}

impl<'a> ListedUser<'a> {
    pub(super) fn new(
        people: &'a People,
        state: &'a State,
        person: &'a Person,
        mentions: Mentions<'a>,
        rows: &StaffRows<'a>,
    ) -> Self {
        let related_doubt = rows.doubt_about(&person.name);
        let rows = rows.of(&person.name, mentions.needs_exact_name());
        Self { people, state, person, mentions, rows, related_doubt }
    }

    pub(super) fn entry(&self) -> StaffEntry {
        match self.mentions.entry(self.person) {
            StaffEntry::Both if self.is_rehired() || self.is_rehired_in_place() => {
                StaffEntry::Enabled
            }
            // An administrator has decided that the block does not wait for the date.
            StaffEntry::Both if self.person.is_blocked && self.has(RowMeaning::Notice) => {
                StaffEntry::Disabled
            }
            entry @ (StaffEntry::Enabled
            | StaffEntry::Disabled
            | StaffEntry::Both
            | StaffEntry::OtherName
            | StaffEntry::Missing) => entry,
        }
    }

    /// Returns `true` if the rows of having left are only the history of someone who is back. A
    /// device from before then may be that of a leaver whose login was given to someone else.
    fn is_rehired(&self) -> bool {
        self.has(RowMeaning::Left)
            && self.own_doubt().is_none()
            && self.rows_that(RowMeaning::Left).all(|row| self.is_history(row))
    }

    /// Returns `true` if the user's row is active again, and has kept its old leaving date. A status
    /// that lags behind the date looks the same, so each way in must be newer than the date.
    fn is_rehired_in_place(&self) -> bool {
        let Some(until) = self.passed_date() else { return false };
        let person = self.person;
        // An account, an export or a renewal would give a leaver without a device a new one.
        let has_only_new_links = !person.is_bound()
            && !self.people.has_own_profile(person)
            && !person.devices.iter().any(|device| device.is_due)
            && person.live_links().all(|link| until <= link.token.record.issued_at);
        person.has_access(self.people.now)
            && (person.working_devices().next().is_some() || has_only_new_links)
            && self.rows.iter().all(|row| self.is_history(row))
    }

    fn is_history(&self, row: &StaffRow) -> bool {
        row.until.is_some_and(|until| {
            let is_newer = |it: &Device| it.created_at.or(it.valid_from) >= Some(until);
            until <= self.people.now && self.person.working_devices().all(is_newer)
        })
    }

    /// Returns the end of a leaving date that has passed, if only its row's status says otherwise.
    pub(super) fn passed_date(&self) -> Option<UnixSeconds> {
        latest_doubt(&self.rows, RowMeaning::Contradicts)
    }

    /// Returns the end of the user's last contract, if a status says that notice was given.
    pub(super) fn notice(&self) -> Option<UnixSeconds> {
        let notice = latest_doubt(&self.rows, RowMeaning::Notice)?;
        self.coming_date()?.max(Some(notice))
    }

    /// Returns the end of the latest leaving date in the user's current rows, if they have one. The
    /// outer `None` is for a date with several readings.
    #[expect(clippy::option_option, reason = "an unclear date is not a missing one")]
    pub(super) fn coming_date(&self) -> Option<Option<UnixSeconds>> {
        let dates = self.rows_that(RowMeaning::Stays).map(|row| row.until);
        Some(dates.collect::<Option<Vec<_>>>()?.into_iter().max())
    }

    /// Returns `true` if a row with the user's name does not show whether the user has left.
    pub(super) fn is_in_doubt(&self) -> bool {
        self.own_doubt().is_some()
    }

    /// Returns the cells by which the list marks the user as having left, if it does.
    pub(super) fn mark_of_leaving(&self) -> Option<&'a str> {
        let is_mark =
            |row: &&&StaffRow| matches!(row.meaning, RowMeaning::Left | RowMeaning::Contradicts);
        let cells = self.rows.iter().find(is_mark).map(|row| row.cause.as_str());
        match self.entry() {
            StaffEntry::Disabled => cells.or(Some("the account is disabled")),
            // With a current row, the mark is that of an earlier contract.
            StaffEntry::Both => cells.filter(|_| self.has(RowMeaning::Contradicts)),
            StaffEntry::Enabled | StaffEntry::OtherName | StaffEntry::Missing => None,
        }
    }

    /// Spares a user whom a pattern keeps, which `how` says.
    pub(super) fn kept(&self, how: &str) -> SparedUser {
        match self.mark_of_leaving().filter(|_| !self.person.must_be_out()) {
            Some(cells) => {
                let cause = format!("{how}, although {cells}");
                SparedUser { warning: true, ..self.spared(SparingReason::Kept, &cause) }
            }
            None => self.spared(SparingReason::Kept, how),
        }
    }

    pub(super) fn leaver(&self) -> Leaver {
        let disabled = self.mentions.is_match();
        let row = self.rows_that(RowMeaning::Left).next();
        let without_row = if disabled { "marked as having left" } else { "not in the list" };
        Leaver {
            user: self.person.name.clone(),
            disabled,
            devices: self.person.working_devices().count(),
            cause: row.map_or_else(|| without_row.to_owned(), with_line),
            line: row.map(|row| row.line),
        }
    }

    /// Returns the entry of a user on the staff whose stored last day is earlier than the list says.
    pub(super) fn with_earlier_day(&self) -> Option<SparedUser> {
        self.earlier_than(self.coming_date()?)
    }

    pub(super) fn earlier_than(&self, listed: Option<UnixSeconds>) -> Option<SparedUser> {
        let (user, stored) = (&self.person.name, self.person.until()?);
        let is_from_table = self.state.user_facts(user).is_last_day_from_table;
        let day = EarlierDay::find(user, stored, is_from_table, listed)?;
        let spared = self.spared(SparingReason::EarlierLastDay, &day.to_string());
        let (undone, warning) = (day.is_withdrawn, !day.is_withdrawn);
        Some(SparedUser { until: Some(stored), undone, warning, ..spared })
    }

    /// Spares a user whom the list has both as staff and as having left.
    pub(super) fn listed_twice(&self) -> SparedUser {
        if let Some(row) = self.own_doubt() {
            return self.with_doubtful_row(row);
        }
        let cause = match self.rows_that(RowMeaning::Left).next() {
            Some(row) => format!(
                "listed as staff, but also {}, so the login may have been reused",
                with_line(row)
            ),
            None => "listed both as enabled and as disabled".to_owned(),
        };
        self.undone(SparingReason::ListedTwice, &cause)
    }

    /// Spares a user whom the list has only in another spelling, or by an address.
    pub(super) fn under_other_name(&self) -> SparedUser {
        let listed_as = self.mentions.other_name().cloned();
        let spared = if let Some(row) = self.related_doubt {
            self.with_doubtful_row(row)
        } else if self.mentions.is_only_among_leavers() {
            let cause = "a leaver's row has this name in a letter case that fits several users";
            let undone = self.people.can_connect(self.person);
            SparedUser { undone, ..self.spared(SparingReason::LetterCase, cause) }
        } else {
            let how = listed_as.as_ref().map(|name| format!("as {name}"));
            let how = how.as_deref().unwrap_or("in a letter case that fits several users");
            self.spared(SparingReason::LetterCase, &format!("listed {how}"))
        };
        SparedUser { listed_as, ..spared }
    }

    fn with_doubtful_row(&self, row: &StaffRow) -> SparedUser {
        let is_unclear = row.meaning == RowMeaning::Unclear;
        let reason =
            if is_unclear { SparingReason::UnclearRow } else { SparingReason::ListedTwice };
        let cause = with_line(row);
        let coming = row.until.filter(|_| row.meaning == RowMeaning::Notice);
        let spared = match (coming, self.person.until()) {
            (Some(listed), Some(stored)) if stored <= listed => {
                let stored = local_time::on_paper(stored);
                let withdrawn = self.earlier_than(Some(listed)).filter(|day| day.undone);
                withdrawn.unwrap_or_else(|| {
                    self.spared(reason, &format!("{cause}; access ends on {stored}"))
                })
            }
            (Some(listed), _) => {
                let command = set_until_command(&self.person.name, listed);
                self.undone(reason, &format!("{cause}; to end access then, run `{command}`"))
            }
            (None, _) => self.undone(reason, &cause),
        };
        SparedUser { line: Some(row.line), ..spared }
    }

    /// Spares a missing user, if there is a reason to be missing without having left.
    pub(super) fn protection(&self, includes_pki: bool) -> Option<SparedUser> {
        let person = self.person;
        if let Some(until) = person.until().filter(|until| self.people.now < *until) {
            let day = local_time::on_paper(until);
            let spared = if self.is_contractor() {
                let cause = format!("has never been in the list, and has access until {day}");
                self.spared(SparingReason::LastDay, &cause)
            } else {
                let cause = format!("not in the list, but has access until {day}");
                self.undone(SparingReason::LastDay, &cause)
            };
            return Some(SparedUser { until: Some(until), ..spared });
        }
        // A list that has had the name shows that it is a login.
        if includes_pki || !self.is_contractor() || !has_only_older_certificates(person) {
            return None;
        }
        let cause = "not in the list, but has only older certificates";
        // An owner's name is probably a login, but a router needs an owner, too.
        if person.working_devices().any(|device| device.older.has_owner()) {
            return Some(
                self.undone(SparingReason::Assigned, &format!("{cause}, as a router does")),
            );
        }
        let cause = format!("{cause}, whose names may not be logins; --include-pki blocks these");
        let is_unassigned = !person.devices.iter().any(Device::is_reassigned);
        is_unassigned.then(|| self.spared(SparingReason::PkiOnly, &cause))
    }

    /// Returns `true` if no sync has found the user on the staff list.
    pub(super) fn is_contractor(&self) -> bool {
        !self.state.user_facts(&self.person.name).was_on_staff_list
    }

    /// Spares a missing user, because `cell` may be a typo of that user's name.
    pub(super) fn mistyped_as(&self, cell: &UserName) -> SparedUser {
        let cause = format!("not in the list, but {cell} may be a typo of this name");
        SparedUser { listed_as: Some(cell.clone()), ..self.if_missing(SparingReason::Typo, &cause) }
    }

    /// Spares a missing user, because the row of the user `colleague` may be about a second account.
    pub(super) fn in_row_of(&self, colleague: &UserName) -> SparedUser {
        let cause = format!(
            "not in the list, but the row of {colleague} has this user's address or a similar name"
        );
        self.if_missing(SparingReason::ColleaguesAddress, &cause)
    }

    /// Spares a missing user, because the `row` without a name may be that user's.
    pub(super) fn maybe_in(&self, row: &StaffRow) -> SparedUser {
        let cause = format!("not in the list, but line {} has no readable name", row.line);
        SparedUser { line: Some(row.line), ..self.if_missing(SparingReason::NamelessRow, &cause) }
    }

    /// Spares the user without the need for a decision.
    fn spared(&self, reason: SparingReason, cause: &str) -> SparedUser {
        let (user, cause) = (self.person.name.clone(), cause.to_owned());
        SparedUser {
            user,
            reason,
            cause,
            line: None,
            listed_as: None,
            until: None,
            undone: false,
            warning: false,
        }
    }

    /// Spares the user until an administrator decides, unless the last day has settled the matter.
    fn undone(&self, reason: SparingReason, cause: &str) -> SparedUser {
        SparedUser { undone: !self.person.must_be_out(), ..self.spared(reason, cause) }
    }

    fn if_missing(&self, reason: SparingReason, cause: &str) -> SparedUser {
        SparedUser { undone: self.people.can_connect(self.person), ..self.spared(reason, cause) }
    }

    /// Returns the row in doubt with the user's name that needs a decision most: one without a date,
    /// or else the one with the earliest.
    fn own_doubt(&self) -> Option<&'a StaffRow> {
        self.rows
            .iter()
            .copied()
            .filter(|row| row.meaning.is_doubtful())
            .min_by_key(|row| row.until)
    }

    fn has(&self, meaning: RowMeaning) -> bool {
        self.rows_that(meaning).next().is_some()
    }

    fn rows_that(&self, meaning: RowMeaning) -> impl Iterator<Item = &'a StaffRow> {
        self.rows.iter().copied().filter(move |row| row.meaning == meaning)
    }
}

/// Returns the latest date of the doubtful `rows`, if all of them have this `meaning` and a date.
pub(super) fn latest_doubt(rows: &[&StaffRow], meaning: RowMeaning) -> Option<UnixSeconds> {
    let doubts = rows.iter().filter(|row| row.meaning.is_doubtful());
    let dates = doubts.map(|row| row.until.filter(|_| row.meaning == meaning));
    dates.collect::<Option<Vec<_>>>()?.into_iter().max()
}

pub(super) fn with_line(row: &StaffRow) -> String {
    format!("{} (line {})", row.cause, row.line)
}

/// Returns `true` if all of a user's access comes from the installer, whose names need not be
/// logins: `mira-laptop`, `branch-office`. A renewal link only repeats the certificate's name.
fn has_only_older_certificates(person: &Person) -> bool {
    let is_older = |device: &Device| !device.is_from_jeton();
    let has_working_certificate = person.working_devices().any(is_older);
    // A revoked device, such as that of a test download, gives no access.
    let is_left_over = |device: &Device| has_working_certificate && device.revoked_at.is_some();
    !person.is_bound()
        && !person.devices.is_empty()
        && person.devices.iter().all(|device| is_older(device) || is_left_over(device))
        && person.live_links().all(|link| link.renews.is_some())
}
