//! What the staff job has found and done, from state version 9 on. Pure.

use jeton_core::token::{TokenId, UnixSeconds, UserName};
use serde::{Deserialize, Serialize};

use super::shared_map::SharedMap;
use crate::{
    RefusedStaffList, StaffDoubt, StaffFinding, StaffInvitation, StaffNews, StaffRecord,
    StaffStanding, StaffUpdate,
};

/// The most unreported changes of one user. The oldest gives way.
const NEWS_MAX: usize = 8;

static NO_RECORD: StaffRecord = StaffRecord {
    finding: None,
    since: UnixSeconds::new(0),
    unblocked_at: None,
    is_overruled: false,
    invitation: StaffInvitation::Lacking,
};

/// The memory of the staff job. A clone is cheap. Its entries make no name a user.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub struct StaffMemory {
    /// No entry has only default values.
    records: SharedMap<UserName, StaffRecord>,
    /// What has changed since the last success.
    news: SharedMap<UserName, Vec<StaffNews>>,
    succeeded_at: Option<UnixSeconds>,
    refusal: Option<RefusedStaffList>,
}

impl StaffMemory {
    /// Returns what is stored about `user`.
    #[must_use]
    pub fn record(&self, user: &UserName) -> &StaffRecord {
        self.records.get(user).unwrap_or(&NO_RECORD)
    }

    /// Returns all records, sorted by name.
    pub fn records(&self) -> impl Iterator<Item = &(UserName, StaffRecord)> {
        self.records.iter()
    }

    /// Returns the changes since the last success, sorted by name.
    pub fn news(&self) -> impl Iterator<Item = (&UserName, &StaffNews)> {
        self.news.iter().flat_map(|(user, news)| news.iter().map(move |one| (user, one)))
    }

    /// Returns when the job last succeeded.
    #[must_use]
    pub const fn succeeded_at(&self) -> Option<UnixSeconds> {
        self.succeeded_at
    }

    /// Returns why the last run has refused its list, if it has.
    #[must_use]
    pub const fn refusal(&self) -> Option<&RefusedStaffList> {
        self.refusal.as_ref()
    }

    /// Returns `true` if the job may email `link` to `user`, because no other link is in the way.
    #[must_use]
    pub fn may_invite(&self, user: &UserName, link: TokenId) -> bool {
        [StaffInvitation::Lacking, StaffInvitation::InDoubt(link)]
            .contains(&self.record(user).invitation)
    }

    pub(super) fn succeed(&mut self, now: UnixSeconds) {
        (self.succeeded_at, self.refusal, self.news) = (Some(now), None, SharedMap::default());
    }

    pub(super) fn refuse(&mut self, refusal: &RefusedStaffList) {
        self.refusal = Some(refusal.clone());
    }

    pub(super) fn update(&mut self, updates: &[StaffUpdate], now: UnixSeconds) {
        self.refusal = None;
        for StaffUpdate { user, finding, invitation, news } in updates {
            self.edit(user, |record| {
                record.find(finding.clone(), now);
                record.invitation = invitation.unwrap_or(record.invitation);
            });
            news.iter().for_each(|one| self.add_news(user, one.clone()));
        }
    }

    /// Forgets the last run, and the invitations whose links a restored ledger refuses.
    pub(super) fn restart(&mut self) {
        *self = self.clone().without_last_run();
        for record in self.records.values_mut() {
            if record.invitation != StaffInvitation::Used {
                record.invitation = StaffInvitation::Lacking;
            }
        }
        self.records.remove_where(|_, record| *record == NO_RECORD);
    }

    pub(super) fn without_last_run(self) -> Self {
        Self { succeeded_at: None, refusal: None, ..self }
    }

    /// Lets no event be later than `to`.
    pub(super) fn set_time_back(&mut self, to: UnixSeconds) {
        self.succeeded_at = self.succeeded_at.map(|at| at.min(to));
        for record in self.records.values_mut() {
            record.since = record.since.min(to);
            record.unblocked_at = record.unblocked_at.map(|at| at.min(to));
        }
    }

    pub(super) fn add_news(&mut self, user: &UserName, one: StaffNews) {
        let mut news = self.news.get(user).cloned().unwrap_or_default();
        // A run that has failed to block the user decides so again.
        news.retain(|earlier| *earlier != one);
        news.push(one);
        news.drain(..news.len().saturating_sub(NEWS_MAX));
        self.news.insert(user.clone(), news);
    }

    /// Copies a shared table only if something changes.
    pub(super) fn edit(&mut self, user: &UserName, edit: impl FnOnce(&mut StaffRecord)) {
        let mut record = self.record(user).clone();
        edit(&mut record);
        if record == NO_RECORD {
            self.records.remove(user);
        } else if record != *self.record(user) {
            self.records.insert(user.clone(), record);
        }
    }
}

impl StaffRecord {
    fn find(&mut self, finding: Option<StaffFinding>, now: UnixSeconds) {
        let standing = finding.as_ref().map(|finding| finding.standing);
        if standing != self.standing() {
            self.since = standing.map(|_| now).unwrap_or_default();
        }
        // Once the list has the user on the staff, a later departure is a new one.
        self.is_overruled &= !matches!(
            standing,
            Some(
                StaffStanding::Listed
                    | StaffStanding::EarlierDay(_)
                    | StaffStanding::Undone(StaffDoubt::Uninvited | StaffDoubt::Withdrawn(_))
            )
        );
        self.finding = finding;
    }

    /// Makes the user a plain member of the staff, if `doubt` is all that has stood in the way.
    pub(super) fn settle(&mut self, doubt: StaffDoubt, now: UnixSeconds) {
        if let Some(finding) = &self.finding
            && finding.standing == StaffStanding::Undone(doubt)
        {
            let (standing, words) = (StaffStanding::Listed, StaffFinding::LISTED.to_owned());
            self.find(Some(StaffFinding { standing, words, leaves: finding.leaves }), now);
        }
    }
}
