//! The version of the rules by which nodes apply the log.
//!
//! Nodes that apply the same entries must hold the same state, even while some of them already run
//! a newer jeton. So the state itself says by which version of the rules it changes. The leader
//! raises it with [`Command::Upgrade`](super::Command::Upgrade) once every member supports the
//! higher one. A node that does not know the version in force stops.
//!
//! | version | what it adds |
//! |---|---|
//! | 1 | the commands `Spend`, `Revoke`, `Permit` and `Record` |
//! | 2 | the commands `SetTimeBack`, with the horizon that it needs, `PermitOnce` and `EndDownloads` |
//! | 3 | the command `Issue`, and the index of certificates |
//! | 4 | the commands `RevokeWithDownloads` and `ChangeAccess`, and what VPN servers need to know of revocations |
//! | 5 | the commands `Register` and `SpendOnDevice`, the change `RevokeProbe`, and the registry of users, devices and machines; certificates stay in the index for 400 days after their expiry |
//! | 6 | the commands `Admit` and `ClockReading`, the changes `SetHostsVpn`, `StartPlainNames`, `EndPlainNames`, `InvitationExpired` and `RecoverDevice`, and the records of nodes |
//! | 7 | the changes `SetOwner`, `RevokedInPki` and `RecordEmail`, the owners of older certificates, and the emails of links |
//! | 8 | the changes `RecordLinkWithFacts`, `ChangeOwner`, `SetLogin`, `OnStaffList` and `SetLastDayFromTable`, the successors of devices, and the facts about links and users; an emailed renewal link is no invitation, and a certificate takes its last connection away from its former owner |
//! | 9 | the changes `StaffFound`, `StaffSucceeded` and `StaffRefused`, the memory of the staff job, and the unsent links; an unblock forgets the mark of the staff list, and a link without a network limit has no entry among the facts |
//!
//! Version 4 stores a machine's credential as the report of a server, and the upgrade moves it to the
//! registry.
//!
//! With version 5, an expired invitation was noted as an email to a placeholder address. The upgrade
//! to version 6 removes that address from any user who still has it.
//!
//! The upgrade to version 8 fills in the successors of the devices that were renewed before it. The
//! upgrade to version 9 drops the facts of links that say nothing.
//!
//! Below [`StateVersion::OLDEST_SERVED`], a node applies the log and takes part in Raft, but is not
//! ready.
//!
//! `CONTRIBUTING.md` says when a change needs a new version, and how to add one.

use std::error::Error;
use std::fmt;

use jeton_core::text::format_version::NewerFormat;
use serde::{Deserialize, Serialize};

/// A version of the rules by which nodes apply the log.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Ord, PartialEq, PartialOrd, Serialize)]
#[serde(transparent)]
pub struct StateVersion(u32);

impl StateVersion {
    /// The version of a log before its first upgrade.
    pub const FIRST: Self = Self(1);
    /// The log's time can be set back from this version on.
    pub const TIME_HORIZON: Self = Self(2);
    /// Verdicts for repeatable request ids are kept for longer from this version on.
    pub const REPEATABLE: Self = Self(2);
    /// Downloads can be ended from this version on.
    pub const DOWNLOAD_RULES: Self = Self(2);
    /// Downloads can get certificates of their own from this version on.
    pub const CERTIFICATES: Self = Self(3);
    /// One command revokes tokens and ends their downloads from this version on.
    pub const REVOKE_WITH_DOWNLOADS: Self = Self(4);
    /// The command `ChangeAccess` exists from this version on, and revocations have positions.
    pub const ACCESS_CHANGES: Self = Self(4);
    /// The ledger has the registry of users, devices and machines from this version on.
    pub const REGISTRY: Self = Self(5);
    /// The ledger has records of its nodes from this version on.
    pub const NODES: Self = Self(6);
    /// Expired invitations have a change of their own from this version on.
    pub const INVITATIONS: Self = Self(6);
    /// Entries can contain the leader's clock from this version on.
    pub const CLOCK_READINGS: Self = Self(6);
    /// Lost devices can be added again from this version on.
    pub const RECOVERED_DEVICES: Self = Self(6);
    /// Older certificates can be assigned to users from this version on.
    pub const OWNERS: Self = Self(7);
    /// The ledger notes that the PKI has revoked a certificate from this version on.
    pub const FINISHED_REVOCATIONS: Self = Self(7);
    /// The ledger records the emails of links from this version on.
    pub const EMAILS: Self = Self(7);
    /// The ledger stores the successors of devices, and the facts about [links](super::LinkFacts) and
    /// [users](super::UserFacts), from this version on.
    pub const FACTS: Self = Self(8);
    /// The ledger has the [memory of the staff job](super::StaffMemory) from this version on.
    pub const STAFF: Self = Self(9);
    /// Only the links with a network limit, or with an unknown one, have an entry from this version on.
    pub const SPARSE_LINK_FACTS: Self = Self(9);
    /// The ledger keeps each [unsent link](super::UnsentLink) beyond its expiry from this version on.
    pub const UNSENT_LINKS: Self = Self(9);
    /// The lowest version with which this jeton delivers profiles and accepts commands.
    pub const OLDEST_SERVED: Self = Self::FACTS;
    /// The highest version that this jeton supports.
    pub const NEWEST: Self = Self::STAFF;

    /// Returns a version that a later jeton may have.
    #[cfg(all(test, feature = "raft"))]
    pub(crate) const fn next(self) -> Self {
        Self(self.0 + 1)
    }

    /// Checks that a program that supports versions up to `newest` can apply this one.
    ///
    /// # Errors
    ///
    /// [`UnknownStateVersion`] if this version is higher.
    pub fn check(self, newest: Self) -> Result<(), UnknownStateVersion> {
        if self > newest { Err(UnknownStateVersion { ledger: self, newest }) } else { Ok(()) }
    }
}

impl Default for StateVersion {
    fn default() -> Self {
        Self::FIRST
    }
}

impl fmt::Display for StateVersion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// A newer jeton has raised the ledger to a state version that this one does not support.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct UnknownStateVersion {
    /// The version in force.
    pub ledger: StateVersion,
    /// The highest version that this program supports.
    pub newest: StateVersion,
}

impl fmt::Display for UnknownStateVersion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { ledger, newest } = self;
        write!(
            f,
            "a newer version of jeton has raised the ledger to state version {ledger}, and this one \
             supports state versions up to {newest}"
        )
    }
}

impl Error for UnknownStateVersion {
    fn source(&self) -> Option<&(dyn Error + 'static)> {
        Some(&NewerFormat::Content)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_program_applies_the_versions_up_to_its_newest() {
        for (version, is_known) in [(1, true), (2, true), (3, false)] {
            assert_eq!(StateVersion(version).check(StateVersion(2)).is_ok(), is_known);
        }
    }
}
