//! The three requests of one run of `jeton staff`: its decision, its report and its result.

use jeton_core::text::plain_fields::plain;
use jeton_core::token::{UnixSeconds, UserName};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::staff::{StaffList, StaffPlan};

/// The most characters of the cause of a refusal, and of its remedy.
pub const REFUSAL_LEN_MAX: usize = 2_000;

/// A staff list, and the settings of the job.
#[derive(Debug, Default, Serialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewStaffRun {
    /// With `remember`, the findings are stored, and you must block the users of the plan.
    pub list: StaffList,
    /// When the list was written.
    pub exported_at: UnixSeconds,
    /// Whether to block a user whom two exports lack.
    #[schema(required = false)]
    pub block_missing: bool,
    /// Whether the list is edited by hand, so that the next day stands for the next export.
    #[schema(required = false)]
    pub is_edited_by_hand: bool,
    /// Whether to invite joiners.
    #[schema(required = false)]
    pub invite: bool,
    /// The most users to invite; the default is a tenth of the users, but at least 3.
    #[schema(maximum = 1_000_000_000)]
    pub invite_at_most: Option<u32>,
    /// The people on the staff whose start date is still to come.
    #[schema(max_items = 200_000, required = false)]
    pub not_started: Vec<UserName>,
    /// The people on the staff whose rows allow no invitation.
    #[schema(max_items = 200_000, required = false)]
    pub not_invitable: Vec<UninvitedUser>,
}

/// A person who gets no invitation.
#[derive(Clone, Debug, Serialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct UninvitedUser {
    pub user: UserName,
    /// The reason in words.
    #[schema(max_length = 500)]
    pub cause: String,
}

/// What a run is to do.
#[derive(Debug, Default, Deserialize, Serialize, ToSchema)]
pub struct StaffRun {
    /// The users to block. It has no `spared`, `listed_but_blocked` or `reissued`.
    pub plan: StaffPlan,
    /// The joiners to email a link to.
    pub invite: Vec<UserName>,
    /// What the run adds to the report, and whom it leaves undone.
    pub report: StaffReport,
}

/// The joiners whose emails have failed in this run.
#[derive(Debug, Serialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewStaffReport {
    #[schema(max_items = 200_000, required = false)]
    pub uninvited: Vec<UninvitedUser>,
}

/// What has changed, and what is left to an administrator.
#[derive(Debug, Default, Deserialize, Serialize, ToSchema)]
pub struct StaffReport {
    pub changes: Vec<StaffChange>,
    pub undone: Vec<UndoneStaffUser>,
}

/// A change of one user.
#[derive(Debug, Deserialize, Serialize, ToSchema)]
pub struct StaffChange {
    pub user: UserName,
    pub change: StaffChangeKind,
    /// The date for `leaves`, and the reason for `kept` and `differs`, in words. Otherwise empty.
    #[serde(deserialize_with = "plain")]
    pub detail: String,
}

/// What has changed, in the order of a report.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Ord, PartialEq, PartialOrd, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum StaffChangeKind {
    Invited,
    Blocked,
    /// The list announces a leaving date.
    Leaves,
    /// The list has withdrawn a leaving date.
    Stays,
    /// The user is blocked if a later export lacks that user, too.
    Missing,
    /// A user who was missing is in the list again.
    Returned,
    /// The user keeps access although the list marks that user as having left.
    Kept,
    /// The list has the user under another name, or contradicts the last day.
    Differs,
}

/// A user about whom an administrator has to decide.
#[derive(Debug, Deserialize, Serialize, ToSchema)]
pub struct UndoneStaffUser {
    pub user: UserName,
    /// The reason in words.
    #[serde(deserialize_with = "plain")]
    pub cause: String,
    /// What settles it.
    #[serde(deserialize_with = "plain")]
    pub remedy: String,
}

/// How a run has ended.
#[derive(Debug, Default, Serialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewStaffResult {
    /// Why the list was refused; `null` if the run has succeeded, and has reported all changes.
    #[schema(max_length = 2_000)]
    pub refusal: Option<String>,
    /// What to do about the refusal.
    #[schema(max_length = 2_000)]
    pub remedy: Option<String>,
}

/// What is stored about the runs.
#[derive(Debug, Deserialize, Serialize, ToSchema)]
pub struct StaffResult {
    /// When the job last succeeded; `null` if it never has.
    #[schema(required = true)]
    pub succeeded_at: Option<UnixSeconds>,
}

/// What the staff job has last found about a user.
#[derive(Debug, Deserialize, Serialize, ToSchema)]
pub struct StaffNote {
    /// The finding in words.
    #[serde(deserialize_with = "plain")]
    pub finding: String,
    pub since: UnixSeconds,
}
