//! What the staff job has found about a user, and what it has still to report. Pure.

use jeton_core::token::{TokenId, UnixSeconds, UserName};
use serde::{Deserialize, Serialize};

/// What the ledger stores about one name for the staff job.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub struct StaffRecord {
    /// The result of the last run; `None` if no run has seen the name.
    pub finding: Option<StaffFinding>,
    /// When the standing of the finding last changed.
    pub since: UnixSeconds,
    /// When the user was last unblocked.
    pub unblocked_at: Option<UnixSeconds>,
    /// Whether the user was unblocked although the list marks that user as having left.
    pub is_overruled: bool,
    /// What the user has had since the last unblock.
    pub invitation: StaffInvitation,
}

/// What one run has found about one name.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct StaffFinding {
    /// What the list means for the user.
    pub standing: StaffStanding,
    /// The first second after a leaving date that the list has announced.
    pub leaves: Option<UnixSeconds>,
    /// The standing for people. No decision reads it.
    pub words: String,
}

/// What a staff list means for a user.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub enum StaffStanding {
    /// On the staff.
    Listed,
    /// On the staff, under another name or by an address.
    OtherName,
    /// On the staff, with this last day, which an administrator has set and the list contradicts.
    EarlierDay(UnixSeconds),
    /// Marked as having left, but a setting or a last day keeps the user.
    Kept,
    /// Not in the list, for a good reason.
    Unlisted,
    /// Missing from the export of this time, and to be blocked if a later export agrees.
    Missing(UnixSeconds),
    /// Marked as having left.
    Left,
    /// Past the announced leaving date, although the row does not say so clearly.
    PastDate,
    /// Missing, and without access.
    Gone,
    /// Blocked by an administrator, and still on the staff.
    BlockedEarly,
    /// An administrator has to decide.
    Undone(StaffDoubt),
}

/// Why the staff job leaves a user to an administrator.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub enum StaffDoubt {
    /// The list does not show whether the user has left.
    Unclear,
    /// The user was in the list, and no longer is.
    Missing,
    /// No list has had the user.
    NeverListed,
    /// The user was unblocked, and is still marked as having left.
    Unblocked,
    /// A blocked leaver is on the staff again.
    Back,
    /// This last day is a leaving date that the list has since postponed or removed.
    Withdrawn(UnixSeconds),
    /// A joiner has got no link.
    Uninvited,
}

/// Whether a user still needs an invitation.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub enum StaffInvitation {
    /// The user is not known to have had a link.
    #[default]
    Lacking,
    /// The job's email with this link may or may not have left.
    InDoubt(TokenId),
    /// The user has had a link.
    Given,
    /// The user has had a device or an account.
    Used,
}

/// A change that the next report names.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub enum StaffNews {
    /// The job has emailed a link.
    Invited,
    /// The job has decided to block the user.
    Blocked,
    /// The list announces a leaving date, which ends at this time.
    Leaves(UnixSeconds),
    /// The list has withdrawn a leaving date.
    Stays,
    /// The user is blocked if a later export lacks that user, too.
    Missing,
    /// A user who was missing is in the list again.
    Returned,
    /// The user keeps access against the list, for this reason.
    Kept(String),
    /// The list has the user under another name, or contradicts the last day, in these words.
    Differs(String),
}

/// What a run changes about one name.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct StaffUpdate {
    /// The name, which need not be a user's.
    pub user: UserName,
    /// The new finding; `None` for a name that no longer matters.
    pub finding: Option<StaffFinding>,
    /// [`StaffInvitation::Given`] or [`StaffInvitation::Used`] if the run has seen that.
    pub invitation: Option<StaffInvitation>,
    /// What to add to the next report.
    pub news: Vec<StaffNews>,
}

/// Why the staff job has refused its list.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct RefusedStaffList {
    /// What is wrong with the list.
    pub cause: String,
    /// What to do about it.
    pub remedy: String,
}

impl StaffRecord {
    /// Returns the standing of the finding.
    #[must_use]
    pub fn standing(&self) -> Option<StaffStanding> {
        self.finding.as_ref().map(|finding| finding.standing)
    }
}

impl StaffFinding {
    /// The words for [`StaffStanding::Listed`].
    pub const LISTED: &str = "on the staff";
}
