//! What the ledger stores of the credential of a machine with VPN servers. Pure.

use jeton_core::text::hex;
use jeton_core::token::UnixSeconds;
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

use super::{ServerName, ServerReport};

/// State version 4 stores a credential as a report whose facts are this prefix and the hash.
const REPORT_PREFIX: &str = "credential ";

/// The credential of a machine, without its secret.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct MachineCredential {
    /// The SHA-256 of the credential.
    pub hash: [u8; 32],
    /// When the machine was added.
    pub added_at: UnixSeconds,
}

impl MachineCredential {
    /// Returns what the ledger stores of `credential`.
    #[must_use]
    pub fn new(credential: &str, added_at: UnixSeconds) -> Self {
        Self { hash: Sha256::digest(credential).into(), added_at }
    }

    /// Returns `true` if `credential` has the stored hash.
    #[must_use]
    pub fn matches(&self, credential: &str) -> bool {
        *self == Self::new(credential, self.added_at)
    }

    /// Reads a credential of state version 4. Returns `None` for the report of a server, whose name
    /// is `MACHINE/FILE`.
    pub(super) fn from_report(name: &ServerName, report: &ServerReport) -> Option<Self> {
        if name.as_str().contains('/') {
            return None;
        }
        let hash = hex::parse_number(report.facts.strip_prefix(REPORT_PREFIX)?)?;
        Some(Self { hash: hash.try_into().ok()?, added_at: report.at })
    }
}
