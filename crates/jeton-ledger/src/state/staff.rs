//! How unblocks, links and emails change the memory of the staff job. Pure.

use jeton_core::token::{TokenId, UserName};

use super::State;
use super::staff_memory::StaffMemory;
use crate::{EmailOutcome, StaffDoubt, StaffInvitation, StaffNews, StaffStanding, StateVersion};

impl State {
    /// Returns the memory of the staff job.
    #[must_use]
    pub const fn staff(&self) -> &StaffMemory {
        &self.parts.staff
    }

    /// Lets a blocked `user` start afresh, because the name may go to another person or contract.
    pub(super) fn note_unblock(&mut self, user: &UserName) {
        if self.version() < StateVersion::STAFF || !self.is_blocked(user) {
            return;
        }
        let now = self.event_time();
        self.edit_facts(user, |facts| facts.was_on_staff_list = false);
        self.parts.staff.edit(user, |record| {
            record.is_overruled |=
                matches!(record.standing(), Some(StaffStanding::Left | StaffStanding::PastDate));
            (record.unblocked_at, record.invitation) = (Some(now), StaffInvitation::Lacking);
            record.settle(StaffDoubt::Back, now);
            record.finding.iter_mut().for_each(|finding| finding.leaves = None);
        });
    }

    /// Notes that the staff job is about to email `link`, unless another link is in the way.
    pub(super) fn claim_invitation(&mut self, user: &UserName, link: TokenId) {
        if self.staff().may_invite(user, link) {
            self.parts.staff.edit(user, |it| it.invitation = StaffInvitation::InDoubt(link));
            self.edit_facts(user, |facts| facts.was_on_staff_list = true);
        }
    }

    /// Notes that an administrator has given `user` a link, if the job has failed to.
    pub(super) fn note_other_link(&mut self, user: &UserName) {
        let (now, record) = (self.event_time(), self.staff().record(user));
        if record.standing() == Some(StaffStanding::Undone(StaffDoubt::Uninvited)) {
            self.parts.staff.edit(user, |record| {
                record.invitation = StaffInvitation::Given;
                record.settle(StaffDoubt::Uninvited, now);
            });
        }
    }

    /// Notes the `outcome` of an email with `link`, if that is the job's invitation.
    pub(super) fn note_invitation(
        &mut self,
        user: &UserName,
        link: TokenId,
        outcome: EmailOutcome,
    ) {
        if self.staff().record(user).invitation != StaffInvitation::InDoubt(link) {
            return;
        }
        let (now, staff) = (self.event_time(), &mut self.parts.staff);
        match outcome {
            EmailOutcome::Unknown => {}
            EmailOutcome::Failed => staff.edit(user, |it| it.invitation = StaffInvitation::Lacking),
            EmailOutcome::Sent => {
                staff.edit(user, |record| {
                    record.invitation = StaffInvitation::Given;
                    record.settle(StaffDoubt::Uninvited, now);
                });
                staff.add_news(user, StaffNews::Invited);
            }
        }
    }
}
