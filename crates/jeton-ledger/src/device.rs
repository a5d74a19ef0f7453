//! What the ledger stores of a device, beside its certificate. Pure.

use std::sync::Arc;

use jeton_core::token::{IpNetwork, ProfileKind, UnixSeconds, UserName};
use serde::{Deserialize, Serialize};

use super::{DownloadId, Note, PkiSerial, ProfileBasis, ProfileChange};
use crate::PkiDevice;

/// Identifies a device, which is one certificate.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, Ord, PartialEq, PartialOrd, Serialize)]
pub enum DeviceId {
    /// A certificate that jeton issued.
    Jeton(DownloadId),
    /// A certificate of the installer's PKI.
    Pki(PkiSerial),
}

/// How many digits of the serial number are in the name of a device.
const NAME_DIGITS: usize = 8;

impl DeviceId {
    /// Returns the name that people see for this device of `user`: `alice.4f3c2a10`, or
    /// `mira.pki-1a2b3c4d`.
    #[must_use]
    pub fn name(&self, user: &UserName) -> String {
        match self {
            Self::Jeton(id) => id.common_name(user),
            Self::Pki(serial) => {
                // Some PKIs count their serial numbers, which then differ only at the end.
                let mut digits = serial.to_string().to_ascii_lowercase();
                let last = digits.split_off(digits.len().saturating_sub(NAME_DIGITS));
                format!("{}.pki-{last}", user.as_str())
            }
        }
    }
}

/// A device in a command. The ledger cannot read the PKI, so the command describes its certificate.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub enum DeviceRef {
    /// A certificate that jeton issued.
    Jeton(DownloadId),
    /// A certificate of the installer's PKI.
    Pki(PkiDevice),
}

impl DeviceRef {
    /// Returns the id of the device.
    #[must_use]
    pub const fn id(&self) -> DeviceId {
        match self {
            Self::Jeton(id) => DeviceId::Jeton(*id),
            Self::Pki(certificate) => DeviceId::Pki(certificate.serial),
        }
    }
}

/// What the ledger stores of a certificate of the installer's PKI.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct PkiRecord {
    /// The certificate.
    pub certificate: PkiDevice,
    /// The label and history of the device.
    pub details: DeviceDetails,
    /// The request to revoke the certificate. Only the PKI's index says whether that is done.
    pub revocation: Option<PkiRevocation>,
}

/// A request to revoke a certificate in the installer's PKI.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct PkiRevocation {
    /// The reason for the request.
    pub cause: RevocationCause,
    /// The time of the first request.
    pub requested_at: UnixSeconds,
}

/// Why a certificate of the PKI is to be revoked. Of two causes, the later variant is stored.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Ord, PartialEq, PartialOrd, Serialize)]
pub enum RevocationCause {
    /// The user's last day of access has passed. The request ends when the user has access again.
    LastDay,
    /// The user is blocked. The request ends when the user has access again.
    Block,
    /// An administrator revoked this device. The request is final.
    Device,
    /// The PKI has carried out the request of a block or a last day. The request is final.
    CarriedOut,
}

impl PkiRevocation {
    /// Returns `true` if the request stays when its user has access again.
    #[must_use]
    pub const fn is_final(self) -> bool {
        matches!(self.cause, RevocationCause::Device | RevocationCause::CarriedOut)
    }
}

/// The label and history of a device.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub struct DeviceDetails {
    /// The label, which is the link's note at first.
    pub label: Note,
    /// The download, if the ledger recorded it. For a certificate of the PKI, the latest download.
    pub origin: Option<DeviceOrigin>,
    /// When the device was last connected, to within a day.
    pub last_seen: Option<UnixSeconds>,
    /// When the device's renewal link was first used.
    pub replaced_at: Option<UnixSeconds>,
    /// Whether the user added the device after signing in.
    pub is_self_service: bool,
    /// When the user was last asked by mail to sign in and replace the device.
    pub reminded_at: Option<UnixSeconds>,
}

impl DeviceDetails {
    /// Returns the platform that downloaded the profile.
    #[must_use]
    pub fn platform(&self) -> Platform {
        self.origin.as_ref().map_or(Platform::Unknown, |origin| origin.platform)
    }

    /// Returns why the device's profile no longer fits, given the basis of `current` profiles.
    /// Returns `None` if the profile fits or is unknown.
    #[must_use]
    pub fn outdated_by(&self, current: &ProfileBasis) -> Option<ProfileChange> {
        self.origin.as_ref()?.basis.as_ref()?.outdated_by(current)
    }
}

/// How a device got its profile.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct DeviceOrigin {
    /// The platform that downloaded the profile.
    pub platform: Platform,
    /// The kind of the link.
    pub kind: ProfileKind,
    /// The network to which the link was limited.
    pub network: Option<IpNetwork>,
    /// What the profile depends on.
    pub basis: Option<Arc<ProfileBasis>>,
}

/// The operating system that a client claims to run on.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub enum Platform {
    /// The client named none of the others.
    #[default]
    Unknown,
    /// Android.
    Android,
    /// iOS.
    Ios,
    /// Windows.
    Windows,
    /// macOS. Safari on an iPad claims this, too.
    Macos,
    /// Linux.
    Linux,
}

impl Platform {
    /// Returns the name for people, unless the platform is unknown.
    #[must_use]
    pub const fn title(self) -> Option<&'static str> {
        match self {
            Self::Unknown => None,
            Self::Android => Some("Android"),
            Self::Ios => Some("iOS"),
            Self::Windows => Some("Windows"),
            Self::Macos => Some("macOS"),
            Self::Linux => Some("Linux"),
        }
    }

    /// Returns the word for the platform in lists and in the API.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Unknown => "unknown",
            Self::Android => "android",
            Self::Ios => "ios",
            Self::Windows => "windows",
            Self::Macos => "macos",
            Self::Linux => "linux",
        }
    }
}
