//! The changes by which the ledger keeps VPN servers current, and blocks users. Pure.

use std::fmt;
use std::str::FromStr;

use jeton_core::token::{KeyId, UnixSeconds, UserName};
use serde::{Deserialize, Serialize};
use thiserror::Error;

use super::{DownloadRule, NodeId};

/// How many VPN servers the ledger knows at most.
pub const SERVERS_MAX: usize = 256;

/// The most bytes of the facts in a [`ServerReport`].
pub const REPORT_LEN_MAX: usize = 4_096;

/// The most bytes of a [`ServerName`].
const SERVER_NAME_LEN_MAX: usize = 200;

/// One change, from [`StateVersion::ACCESS_CHANGES`](super::StateVersion::ACCESS_CHANGES) on.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub enum AccessChange {
    /// Changes nothing. A node that has applied it has applied all that was committed before.
    Barrier,
    /// Revokes the links of a user, revokes the devices, and refuses later links, too.
    Block {
        /// The user.
        user: UserName,
        /// The last second whose links and devices stay revoked after [`AccessChange::Unblock`].
        at: UnixSeconds,
    },
    /// Accepts the links of a user again that were minted after the block.
    Unblock(UserName),
    /// Names keys that sign links. With them, the id of a link leads to its user, and the name of a
    /// download to the serial number of its certificate.
    Keys(Vec<KeyId>),
    /// Sets the date of the newest CRL, unless another node was faster.
    DateCrl {
        /// The date that the node has seen.
        last: UnixSeconds,
        /// The new date.
        next: UnixSeconds,
        /// The node. No other node signs a CRL with this date.
        by: NodeId,
    },
    /// Notes which CRL a VPN server has. All issuers then sign a later CRL.
    SeenCrl {
        /// The date of the CRL, unless that is in the future at the server.
        date: Option<UnixSeconds>,
        /// What the server's clock showed.
        server_now: UnixSeconds,
    },
    /// Revokes the devices that a VPN server refuses already.
    Adopt {
        /// Rules for downloads.
        rules: Vec<DownloadRule>,
        /// Certificates that the index lacks, each with its expiry.
        serials: Vec<(DownloadSerial, UnixSeconds)>,
        /// Whether the ledger must have lost these revocations, which is an alarm.
        were_lost: bool,
    },
    /// Notes that the ledger may lack certificates.
    Gap(IndexGap),
    /// Clears the gap and the alarm of [`AccessChange::Adopt`]: an operator has dealt with them.
    AcknowledgeLoss,
    /// Stores what is in effect at a VPN server, which is expected from now on.
    Report {
        /// The server.
        server: ServerName,
        /// What it reports.
        report: ServerReport,
    },
    /// No longer expects a VPN server.
    ForgetServer(ServerName),
    /// Revokes the test device with which jeton probes VPN servers, from
    /// [`StateVersion::REGISTRY`](super::StateVersion::REGISTRY) on. It disconnects no client.
    RevokeProbe {
        /// The device's certificate, with its expiry.
        certificate: Option<(DownloadSerial, UnixSeconds)>,
        /// The date of the device's TLS key, which has the reserved name.
        keys_until: Option<UnixSeconds>,
    },
}

/// The serial number of a certificate of a download.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, Ord, PartialEq, PartialOrd, Serialize)]
pub struct DownloadSerial(pub [u8; 16]);

impl DownloadSerial {
    /// The first byte of the serial number of a probe. A device's is between 0x40 and 0x7f.
    const PROBE_MARK: u8 = 0x3e;

    /// Returns the serial number of a probe, made from `random` bytes.
    #[must_use]
    pub const fn for_probe(mut random: [u8; 16]) -> Self {
        random[0] = Self::PROBE_MARK;
        Self(random)
    }

    /// Returns `true` if the serial number of a device can begin with these four bytes.
    #[must_use]
    pub const fn is_start_of_device(start: u32) -> bool {
        start >> 30 == 1
    }

    /// Returns `true` if this is the serial number of a probe.
    #[must_use]
    pub const fn is_probe(self) -> bool {
        self.0[0] == Self::PROBE_MARK
    }
}

/// A position in the sequence of all commands that revoke devices. It grows with the log's time, so
/// a ledger that was set back soon gives no position a second time.
#[derive(
    Clone, Copy, Debug, Default, Deserialize, Eq, Hash, Ord, PartialEq, PartialOrd, Serialize,
)]
#[serde(transparent)]
pub struct RevocationPosition(pub u64);

/// The time between the end of a copy and its restore. Certificates from then are not in the index.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct IndexGap {
    /// The end of the copy.
    pub from: UnixSeconds,
    /// The restore.
    pub until: UnixSeconds,
    /// When the last of these certificates has expired.
    pub expires_at: UnixSeconds,
}

/// What is in effect at a VPN server.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub struct ServerReport {
    /// The server has dealt with all revocations up to this position.
    pub position: RevocationPosition,
    /// When a node received the report.
    pub at: UnixSeconds,
    /// The other facts, in at most [`REPORT_LEN_MAX`] bytes. The ledger does not read them.
    pub facts: String,
}

/// The name of a VPN server: 1 to 200 bytes without control characters.
#[derive(Clone, Debug, Deserialize, Eq, Hash, Ord, PartialEq, PartialOrd, Serialize)]
#[serde(try_from = "String")]
pub struct ServerName(String);

/// The error for text that is not a [`ServerName`].
#[derive(Clone, Copy, Debug, Eq, Error, PartialEq)]
#[error("not the name of a VPN server: expected 1 to 200 bytes without control characters")]
pub struct ServerNameError;

impl ServerName {
    /// Returns the text.
    #[must_use]
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl TryFrom<String> for ServerName {
    type Error = ServerNameError;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        let fits = (1..=SERVER_NAME_LEN_MAX).contains(&text.len());
        if fits && !text.contains(char::is_control) { Ok(Self(text)) } else { Err(ServerNameError) }
    }
}

impl FromStr for ServerName {
    type Err = ServerNameError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        text.to_owned().try_into()
    }
}

impl fmt::Display for ServerName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}
