//! The devices that need a new profile.

use jeton_core::text::mail_address::MailAddress;
use jeton_core::text::plain_fields::plain;
use jeton_core::token::{IpNetwork, Nonce, ProfileKind, UnixSeconds, UserName};
use jeton_ledger::Note;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::people::ProblemInfo;
use super::plain_note;
use super::tokens::MailReport;

/// Why a device needs a new profile.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, PartialEq, Serialize, ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum RenewalReason {
    /// Its certificate expires soon, or has just expired.
    #[default]
    Due,
    /// Its profile no longer fits the VPN server.
    Outdated,
    /// Its certificate is from the installer's PKI.
    Pki,
    /// The profiles have changed in a way that jeton cannot detect, so each working device needs one.
    All,
}

impl RenewalReason {
    pub const ALL: [Self; 4] = [Self::Due, Self::Outdated, Self::Pki, Self::All];

    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Due => "due",
            Self::Outdated => "outdated",
            Self::Pki => "pki",
            Self::All => "all",
        }
    }
}

/// Which devices to renew.
#[derive(Clone, Debug, Default)]
pub struct RenewalQuery {
    pub reason: RenewalReason,
    pub user: Option<UserName>,
    /// Whether users who may have left get links, too.
    pub includes_idle: bool,
    /// Whether temporary certificates get successors with the full lifetime.
    pub includes_guests: bool,
}

/// The devices that need a new profile, ordered by user.
#[derive(Debug, Default, Deserialize, Serialize, ToSchema)]
pub struct RenewalPlan {
    pub devices: Vec<PlannedRenewal>,
    /// The devices whose users replace them by signing in. They get a reminder instead of a link.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub reminders: Vec<PlannedRenewal>,
    /// The users whose temporary certificates are left out, because `include_guests` is not set.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub guests: Vec<UserName>,
    /// Why certificates of the PKI may be missing, which devices of `guests` are left out, and what
    /// changes with a new common name.
    #[serde(deserialize_with = "plain")]
    pub warnings: Vec<String>,
}

/// A device that needs a new profile, and the link that would renew it.
#[derive(Debug, Deserialize, Serialize, ToSchema)]
pub struct PlannedRenewal {
    /// The name of the device.
    #[serde(deserialize_with = "plain")]
    pub device: String,
    pub user: UserName,
    #[serde(deserialize_with = "plain_note")]
    pub label: Note,
    /// The operating system that downloaded the profile, as people call it; missing if unknown.
    #[serde(default, deserialize_with = "plain", skip_serializing_if = "Option::is_none")]
    pub platform: Option<String>,
    /// When the certificate of the device expires.
    pub expires_at: UnixSeconds,
    pub profile_type: ProfileKind,
    /// The network limit of the device's first link.
    #[schema(required = true)]
    pub network: Option<IpNetwork>,
    /// The first second at which the user has no access; missing without a last day.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub access_until: Option<UnixSeconds>,
    /// The stored address of the user.
    #[schema(required = true)]
    pub email: Option<MailAddress>,
    /// The language that was last chosen for an email to the user; missing if none was.
    #[serde(default, deserialize_with = "plain", skip_serializing_if = "Option::is_none")]
    pub language: Option<String>,
    /// Why the device gets no link now; `null` if it gets one.
    #[schema(required = true)]
    pub skipped: Option<RenewalObstacle>,
    /// The rule and the ways out, if `skipped` is `name_rule`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rule: Option<ProblemInfo>,
    /// The id of the device's renewal link, if that still works but jeton has not sent it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unmailed_link: Option<Nonce>,
    /// When the new profile would stop working, if the device gets a link and that profile expires.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub profile_valid_until: Option<UnixSeconds>,
}

/// Why a device that needs a new profile gets no link.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Ord, PartialEq, PartialOrd, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum RenewalObstacle {
    /// The device has a renewal link that still works.
    LiveLink,
    /// The user has not connected for 90 days, and may have left.
    Idle,
    /// The device has an autologin profile, which the user may no longer have.
    AutologinDenied,
    /// jeton has no profile to deliver to the user.
    NoProfile,
    /// Profiles come from the PKI, which has no certificate with the name of the device's owner.
    Assigned,
    /// A new profile would expire no later than the device does.
    NoLaterExpiry,
    /// A new profile would have a certificate of the PKI again.
    NotIssuing,
    /// The link is to be mailed, but the user has no address. Only `jeton device renew` reports this.
    NoAddress,
    /// The user was reminded of this device less than a week ago.
    Reminded,
    /// The new certificate would escape a rule for the old one's name, or the VPN server would refuse
    /// its name.
    NameRule,
    /// With `all` and without `user`: the device came from a renewal link in the last seven days.
    JustRenewed,
}

/// An email that asks a user to sign in and replace a device.
#[derive(Serialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewReminder {
    /// The name of the device.
    pub device: String,
    /// `true` to email the user's stored address; `false` to record a reminder that you have sent.
    pub send: bool,
}

/// What has become of a reminder.
#[derive(Serialize, ToSchema)]
pub struct ReminderReport {
    /// `null` if the reminder was only recorded.
    #[schema(required = true)]
    pub mail: Option<MailReport>,
}
