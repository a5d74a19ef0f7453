//! jeton's ledger, which stores use counts, revocations and permissions on one node or several. It
//! guarantees that a link with N uses is redeemed at most N times.
//!
//! Start reading at [`State::apply`], which counts a use. [`State`] is small, pure and in memory: the
//! result of applying a log of [`Entry`]s. [`log`] keeps that log on disk, and explains why an
//! acknowledged use is never lost. `raft` appends to it, and is the only module that uses openraft.
//!
//! The service calls the [`Ledger`] trait and receives a [`Grant`], which only this crate can
//! create. This crate depends only on `jeton-core`. It is internal to jeton, and may change with
//! every version.
//!
//! # The parts
//!
//! * **State.** Each known token is one packed record (`state/token_table/`), dropped one to two days
//!   after it expires. The state also holds revocations, blocks, permissions, the certificate index,
//!   server reports and recent outcomes. `state/registry.rs` holds user settings, device details and
//!   machine credentials, and `state/emails.rs` where each link was emailed.
//! * **Snapshots.** Large maps are copy-on-write (`state/shared_map.rs`), so a snapshot takes
//!   milliseconds and is encoded while downloads continue. One is taken after 1 MiB of log, or a twelfth
//!   of the last snapshot's size if that is more, and the previous one is kept.
//! * **Engine.** A single node is an openraft cluster of one. openraft's assertions stay on in release
//!   builds, and a panic in its tasks makes the node unready. `serve` never creates or repairs a ledger.
//!   When a node stops, it hands over leadership and closes the cluster listener last, because the final
//!   downloads may need other nodes.
//! * **Rollback.** The audit log and the VPN servers keep `Checkpoint`s, by which a sole voter notices
//!   that it has lost entries (`raft/store/rollback.rs`). It then refuses links, new members, bindings
//!   and backups. It keeps revoking, but no verdict about a user is `out`.
//! * **Start time.** If a new ledger's keys may have signed links before, its `born_at` is set one minute
//!   ahead, for minters with fast clocks. If a node's clock was further ahead, `restore --trust-clock`
//!   revokes the profile keys. `time_range.rs` explains what a node does about a wrong clock.
//!
//! Code that needs one of these answers must call the place that has it:
//!
//! | question | place |
//! |---|---|
//! | Does a link work, for a download or in a list? | `Standing::answer` in `state/standing.rs` |
//! | Is a device replaced? | `State::is_replaced` in `state/renewals.rs` |
//! | Which device replaces which? | `Successions` in `state/successions.rs` |
//! | Is the ledger whole? | `Integrity` in `integrity.rs` |

#![cfg_attr(
    test,
    allow(clippy::disallowed_methods, clippy::too_many_lines, reason = "these bind no test")
)]

// Code that is shared with the integration tests imports the crate by its name.
#[cfg(test)]
extern crate self as jeton_ledger;

mod access_change;
pub mod autopilot;
mod checkpoint;
mod command;
mod device;
mod download_rules;
mod error;
#[doc(hidden)]
pub mod fuzzing;
mod grant;
mod integrity;
pub mod log;
mod machine_credential;
mod member_traits;
mod membership;
mod node_id;
mod note;
#[cfg(feature = "openapi")]
mod openapi;
mod profile_basis;
mod query;
#[cfg(feature = "raft")]
pub mod raft;
mod readiness;
mod registry_change;
mod requester;
mod size;
pub mod snapshot;
mod staff_record;
mod state;
mod state_version;
mod time_range;
mod token_record;
#[cfg(feature = "raft")]
mod topic;
mod user_settings;
#[cfg(feature = "test-support")]
#[allow(missing_docs, clippy::unwrap_used, clippy::indexing_slicing, reason = "only tests use it")]
pub mod volatile;
mod voter_count;

use std::collections::BTreeSet;
use std::fmt;
use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use jeton_core::os::disk_fault::DiskFault;
use jeton_core::token::{UnixSeconds, UserName, VerifiedToken};

pub use access_change::{
    AccessChange, DownloadSerial, IndexGap, REPORT_LEN_MAX, RevocationPosition, SERVERS_MAX,
    ServerName, ServerNameError, ServerReport,
};
pub use checkpoint::{Checkpoint, CheckpointError};
pub use command::{
    Command, DeviceSpend, Entry, Issuance, Outcome, RequestId, Revocation, Spend, SpendRefusal,
};
pub use device::{
    DeviceDetails, DeviceId, DeviceOrigin, DeviceRef, PkiRecord, PkiRevocation, Platform,
    RevocationCause,
};
pub use download_rules::{DownloadRule, DownloadRules, DownloadRulesError};
pub use error::{CursorError, LedgerError, OutcomeUnknown, Unavailable};
pub use grant::Grant;
pub use integrity::Integrity;
pub use jeton_core::x509::{CertificateKey, PkiDevice, PkiSerial, PkiSerialError};
pub use machine_credential::MachineCredential;
pub use member_traits::MemberTraits;
pub use membership::{
    ChangeUnavailable, MemberList, MemberRole, MemberStatus, Membership, MembershipError,
    MembershipFuture, StalledMember,
};
pub use node_id::{NodeId, NodeIdError};
pub use note::{Note, NoteError};
pub use profile_basis::{BasisDigest, ProfileBasis, ProfileChange, TlsKeyBasis};
pub use query::{
    Cursor, ListedToken, StateFilter, StateFilterError, TokenPage, TokenQuery, TokenState,
};
pub use readiness::{Staleness, Unready};
pub use registry_change::{Assignment, LinkDetails, RecoveredDevice, RegistryChange, SignInLimits};
pub use requester::{DownloadSpend, Requester};
pub use staff_record::{
    RefusedStaffList, StaffDoubt, StaffFinding, StaffInvitation, StaffNews, StaffRecord,
    StaffStanding, StaffUpdate,
};
pub use state::State;
pub use state::access_state::{AccessState, CrlDate, Loss, RevokedDates};
pub use state::accounts::BindingRefusal;
pub use state::downloads::{
    DownloadCursor, DownloadId, DownloadIndex, DownloadPage, DownloadQuery, DownloadRecord,
    PublicKeyHash,
};
pub use state::emails::{EmailOutcome, EmailUpdate, Emails, InvitationTerms, LinkEmail};
pub use state::link_facts::{LinkFacts, LinkNetwork};
pub use state::mentions::Mention;
pub use state::nodes::NodeRecords;
pub use state::owners::Owners;
pub use state::registry::Registry;
pub use state::seen_parts::SeenParts;
pub use state::staff_memory::StaffMemory;
pub use state::standing::{LinkAnswer, LinkRefusal, Standing};
pub use state::successions::Successions;
pub use state::unsent_links::UnsentLink;
pub use state::verdicts::VERDICT_MEMORY;
pub use state_version::{StateVersion, UnknownStateVersion};
pub use time_range::{CLOCK_OFFSET_MAX, ClockFault, TimeRange};
pub use token_record::{TokenRecord, TokenUse};
#[cfg(feature = "raft")]
pub use topic::WatchTopic;
pub use user_settings::{AccountHash, LastDay, LastDayState, UserFacts, UserSettings};

/// How long a download may take once it has asked the ledger for a use. A use is never given back, so
/// giving up earlier would only waste it.
pub const SPEND_TIME_MAX: Duration = Duration::from_secs(20);

/// A result of the ledger, in the future.
pub type LedgerFuture<'a, T> = Pin<Box<dyn Future<Output = Result<T, LedgerError>> + Send + 'a>>;

/// The replicated counter log, as the rest of the program sees it.
///
/// Methods that change the ledger return once the change is durable on a majority of voters.
/// Methods that read it see what this node has applied.
pub trait Ledger: fmt::Debug + Send + Sync {
    /// Spends one use, or returns the reason why it cannot. A counted profile is delivered only for
    /// a [`Grant`].
    fn spend(&self, spend: Spend) -> LedgerFuture<'_, Result<Grant, SpendRefusal>>;

    /// Spends one use for a download with a certificate, or returns the reason why it cannot. The
    /// use of an unlimited token is counted, too.
    fn issue(&self, issuance: Issuance) -> LedgerFuture<'_, Result<Grant, SpendRefusal>>;

    /// Spends one use as [`Ledger::spend`] or [`Ledger::issue`] does. Also records the device.
    fn spend_on_device(&self, spend: DeviceSpend) -> LedgerFuture<'_, Result<Grant, SpendRefusal>>;

    /// Spends one use, unless `requester` leaves while the command is still queued. That fails with
    /// [`LedgerError::Unavailable`]. The default is for an implementation without a queue.
    fn spend_for(
        &self,
        spend: DownloadSpend,
        _requester: Arc<dyn Requester>,
    ) -> LedgerFuture<'_, Result<Grant, SpendRefusal>> {
        match spend {
            DownloadSpend::Plain(spend) => self.spend(spend),
            DownloadSpend::OnDevice(spend) => self.spend_on_device(spend),
        }
    }

    /// Returns the download with this id, if it got a certificate and this node has applied that.
    fn download(&self, id: DownloadId) -> Option<DownloadRecord>;

    /// Lists the downloads that match `query` and whose certificates have not expired at `now`.
    fn downloads(&self, query: &DownloadQuery, now: UnixSeconds) -> DownloadPage;

    /// Revokes tokens.
    fn revoke(&self, revocation: Revocation) -> LedgerFuture<'_, ()>;

    /// Revokes tokens and ends [their downloads](Revocation::downloads), both or neither.
    fn revoke_with_downloads(&self, revocation: Revocation) -> LedgerFuture<'_, ()>;

    /// Ends downloads: the VPN server refuses their TLS keys.
    fn end_downloads(&self, rule: DownloadRule) -> LedgerFuture<'_, ()>;

    /// Carries out an access change, and returns once this node has applied it. So do the two methods
    /// that end downloads.
    fn change_access(&self, change: AccessChange) -> LedgerFuture<'_, ()>;

    /// Carries out changes in any order, and returns once this node has applied all of them. After
    /// an error, some may be in effect. Fails while a member lacks the state version of a change.
    fn register(&self, changes: Vec<RegistryChange>) -> LedgerFuture<'_, ()>;

    /// Allows or denies `user` profiles of kind `autologin`.
    fn permit(&self, user: UserName, autologin: bool) -> LedgerFuture<'_, ()>;

    /// Records a minted token and its note, so that lists show it before its first use.
    fn record(&self, record: TokenRecord, note: Note) -> LedgerFuture<'_, ()>;

    /// Trusts the clock of this node, because an operator says that it is right: doubts about it
    /// end, and if the ledger is ahead of it, the ledger's time is set back.
    ///
    /// # Errors
    ///
    /// [`Unready::Clock`] in [`LedgerError::Unavailable`] if something still contradicts the clock:
    /// most other nodes, or a ledger that was ahead for too long.
    fn trust_clock(&self) -> LedgerFuture<'_, ()>;

    /// Returns the standing of `token`, as far as this node has applied the log.
    ///
    /// # Errors
    ///
    /// [`LedgerError::Unavailable`] if that may be out of date.
    fn standing(&self, token: &VerifiedToken) -> Result<Standing, LedgerError>;

    /// Returns the last known standing of `token`, however old it is. A revocation may be missing,
    /// so the caller must deliver and change nothing for this token.
    ///
    /// # Errors
    ///
    /// [`LedgerError::Unavailable`] if the state is damaged.
    fn last_known_standing(&self, token: &VerifiedToken) -> Result<Standing, LedgerError>;

    /// Lists the known tokens that match `query` at `now`.
    fn tokens(&self, query: &TokenQuery, now: UnixSeconds) -> TokenPage;

    /// Returns which downloads are ended. It is another `Arc` after each change.
    fn download_rules(&self) -> Arc<DownloadRules>;

    /// Returns the users who may have `autologin` profiles.
    fn autologin_users(&self) -> BTreeSet<UserName>;

    /// Returns the times between which the current time lies.
    fn time(&self) -> TimeRange;

    /// Returns the time for all decisions: the latest that it may be. Setting a clock back
    /// therefore revives nothing.
    fn now(&self) -> UnixSeconds {
        self.time().latest
    }

    /// Returns the status of the ledger itself.
    fn status(&self) -> LedgerStatus;

    /// Copies what this node has applied. A copy is cheap: it shares all counts with the original.
    fn copy(&self) -> StateAt;

    /// Returns a channel that changes each time this node has applied a change of `topic`. Call this
    /// before you read the state, so that a change in between is not missed.
    ///
    /// The default returns a closed channel, for an implementation that cannot announce changes.
    #[cfg(feature = "raft")]
    fn watch(&self, _topic: WatchTopic) -> tokio::sync::watch::Receiver<()> {
        tokio::sync::watch::channel(()).1
    }
}

/// The state after one entry of the log. It is the same on every node.
#[derive(Clone, Debug)]
pub struct StateAt {
    /// The index of that entry.
    pub applied: u64,
    /// The state after it.
    pub state: State,
}

/// The status of the ledger on this node.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct LedgerStatus {
    /// `Ok` if every good token can be redeemed now, else the reason why not.
    pub ready: Result<(), Unready>,
    /// Whether entries are missing. Unlike in `ready`, no other problem hides a rollback here.
    pub integrity: Integrity,
    /// What is wrong with the ledger's disk, if anything is.
    pub disk: Option<DiskFault>,
    /// What contradicts the clock of this node, if anything does.
    pub clock_fault: Option<ClockFault>,
    /// The age of what this node knows.
    pub staleness: Staleness,
    /// The id of this node.
    pub node_id: NodeId,
    /// The leader, if it is known and this node has heard from it recently.
    pub leader: Option<NodeId>,
    /// The highest Raft term that this node knows.
    pub term: u64,
    /// When this ledger began to count.
    pub born_at: UnixSeconds,
    /// The greatest timestamp that this node has applied.
    pub log_time: UnixSeconds,
    /// The index of the last entry that this node applied.
    pub applied: u64,
}

impl LedgerStatus {
    /// Returns `true` if the node is ready, or refuses only links.
    #[must_use]
    pub const fn can_revoke(&self) -> bool {
        matches!(self.ready, Ok(()) | Err(Unready::RolledBack))
    }

    /// Checks that this node knows the latest revocations.
    ///
    /// # Errors
    ///
    /// [`LedgerError::Unavailable`] if the node has been cut off for too long.
    pub fn check_fresh(&self) -> Result<(), LedgerError> {
        if self.staleness.is_stale() {
            let why = Unready::Stale(self.staleness);
            return Err(LedgerError::Unavailable(Unavailable::Unready(why)));
        }
        Ok(())
    }
}
