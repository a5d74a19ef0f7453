//! The devices that need a new profile.

use jeton_core::text::mail_address::MailAddress;
use jeton_core::text::plain_fields::{plain, plain_note};
use jeton_core::token::{IpNetwork, Nonce, ProfileKind, UnixSeconds, UserName};
use jeton_ledger::Note;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::tokens::MailReport;

/// Why a device needs a new profile.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, PartialEq, Serialize, ToSchema)]
#[serde(rename_all = "lowercase")]
pub(crate) enum RenewalReason {
    /// Its certificate expires soon, or has just expired.
    #[default]
    Due,
    /// Its profile no longer fits the VPN server.
    Outdated,
    /// Its certificate is from the installer's PKI.
    Pki,
}

impl RenewalReason {
    pub(crate) const ALL: [Self; 3] = [Self::Due, Self::Outdated, Self::Pki];

    pub(crate) const fn as_str(self) -> &'static str {
        match self {
            Self::Due => "due",
            Self::Outdated => "outdated",
            Self::Pki => "pki",
        }
    }
}

/// Which devices to renew.
#[derive(Clone, Debug, Default)]
pub(crate) struct RenewalQuery {
    pub(crate) reason: RenewalReason,
    pub(crate) user: Option<UserName>,
    /// Whether users who may have left get links, too.
    pub(crate) includes_idle: bool,
}

/// The devices that need a new profile, ordered by user.
#[derive(Debug, Default, Deserialize, Serialize, ToSchema)]
pub(crate) struct RenewalPlan {
    pub(crate) devices: Vec<PlannedRenewal>,
    /// The devices whose users replace them by signing in. They get a reminder instead of a link.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) reminders: Vec<PlannedRenewal>,
    /// Why certificates of the PKI may be missing.
    #[serde(deserialize_with = "plain")]
    pub(crate) warnings: Vec<String>,
}

/// A device that needs a new profile, and the link that would renew it.
#[derive(Debug, Deserialize, Serialize, ToSchema)]
pub(crate) struct PlannedRenewal {
    /// The name of the device.
    #[serde(deserialize_with = "plain")]
    pub(crate) device: String,
    pub(crate) user: UserName,
    #[serde(deserialize_with = "plain_note")]
    pub(crate) label: Note,
    /// When the certificate of the device expires.
    pub(crate) expires_at: UnixSeconds,
    pub(crate) profile_type: ProfileKind,
    /// The network limit of the device's first link.
    #[schema(required = true)]
    pub(crate) network: Option<IpNetwork>,
    /// The stored address of the user.
    #[schema(required = true)]
    pub(crate) email: Option<MailAddress>,
    /// Why the device gets no link now; `null` if it gets one.
    #[schema(required = true)]
    pub(crate) skipped: Option<RenewalObstacle>,
    /// The id of the device's renewal link, if that still works but jeton has not mailed it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) unmailed_link: Option<Nonce>,
}

/// Why a device that needs a new profile gets no link.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Ord, PartialEq, PartialOrd, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub(crate) enum RenewalObstacle {
    /// The device has a renewal link that still works.
    LiveLink,
    /// The user has not connected for 90 days, and may have left.
    Idle,
    /// The device has an autologin profile, which the user may no longer have.
    AutologinDenied,
    /// jeton has no profile to deliver to the user.
    NoProfile,
    /// A new profile would expire no later than the device does.
    NoLaterExpiry,
    /// A new profile would have a certificate of the PKI again.
    NotIssuing,
    /// The link is to be mailed, but the user has no address. Only `jeton device renew` reports this.
    NoAddress,
    /// The user was reminded of this device less than a week ago.
    Reminded,
}

/// A mail that asks a user to sign in and replace a device.
#[derive(Serialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct NewReminder {
    /// The name of the device.
    pub(crate) device: String,
    /// `true` to mail the user's stored address; `false` to record a reminder that you have sent.
    pub(crate) send: bool,
}

/// What has become of a reminder.
#[derive(Serialize, ToSchema)]
pub(crate) struct ReminderReport {
    /// `null` if the reminder was only recorded.
    #[schema(required = true)]
    pub(crate) mail: Option<MailReport>,
}
