//! The state machine: the counts, revocations and permissions that follow from a log.
//!
//! Pure: [`State::apply`] reads no clock and draws no randomness, so all nodes that apply the same
//! entries have the same state. Time is the log's time, which only [`Command::SetTimeBack`] sets
//! back.

mod access;
pub(super) mod access_state;
pub(super) mod accounts;
mod assigning;
mod devices;
pub(super) mod downloads;
pub(super) mod emails;
mod event_time;
mod forgetting;
pub(super) mod link_facts;
mod linking;
mod machines;
mod members;
pub(super) mod mentions;
pub(super) mod nodes;
pub(super) mod owners;
mod recovery;
mod registering;
pub(super) mod registry;
mod renewal_index;
mod renewals;
mod revoked;
mod revoking;
pub(super) mod seen_parts;
mod shared_map;
mod staff;
pub(super) mod staff_memory;
pub(super) mod standing;
mod succession_upgrade;
pub(super) mod successions;
#[cfg(test)]
mod tests;
pub(super) mod token_table;
pub(super) mod unsent_links;
mod unsent_tracking;
mod user_facts;
pub(super) mod verdicts;

use std::collections::BTreeSet;
use std::sync::Arc;

use jeton_core::token::{
    CLOCK_ALLOWANCE, KeyId, Nonce, ProfileKind, TokenId, UnixSeconds, UserName,
};
use serde::{Deserialize, Serialize};

use self::access_state::AccessState;
use self::emails::Emails;
use self::link_facts::LinkFactTables;
use self::nodes::NodeRecords;
use self::owners::Owners;
use self::registry::Registry;
use self::renewal_index::RenewalIndex;
use self::revoked::Revoked;
use self::shared_map::SharedMap;
use self::staff_memory::StaffMemory;
use self::successions::Successions;
use self::token_table::TokenTable;
use self::unsent_links::UnsentLinks;
use self::verdicts::Verdicts;
use super::{
    Command, DownloadId, DownloadIndex, DownloadRecord, DownloadRules, Entry, Issuance, Note,
    Outcome, RequestId, SpendRefusal, StateVersion, TokenRecord, TokenUse, UserFacts,
};

/// Stands for the token in the verdict of a command that names none.
const NO_TOKEN: TokenId = TokenId { key_id: KeyId([0; 4]), nonce: Nonce([0; 16]) };

/// How many certificates the downloads of one unlimited token can get. Each is kept in the state
/// until it expires, and anyone who has the link can ask for more.
const UNLIMITED_CERTIFICATES_MAX: u32 = 10_000;

/// The result of applying the log so far. A clone is cheap and serves as a snapshot.
#[derive(Clone, Debug)]
pub struct State {
    parts: Parts,
    tokens: TokenTable,
    /// The revocations to forget, by their expiry. Derived from `parts`.
    revocations: SharedMap<(UnixSeconds, Nonce)>,
    /// The renewal links of each device. Derived from `parts`.
    renewals: RenewalIndex,
    /// The downloads for which certificates were issued.
    downloads: DownloadIndex,
    /// The [`Command::ClockReading`] of the entry that is being applied.
    clock_reading: Option<UnixSeconds>,
}

/// Everything that a snapshot contains but the tokens and the downloads.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
pub(super) struct Parts {
    /// Has a section of its own in snapshots.
    #[serde(skip)]
    pub(super) version: StateVersion,
    born_at: UnixSeconds,
    log_time: UnixSeconds,
    revoked: Arc<Revoked>,
    autologin: Arc<BTreeSet<UserName>>,
    verdicts: Verdicts,
    /// Has a section of its own in snapshots.
    #[serde(skip)]
    pub(super) horizon: TimeHorizon,
    /// Has a section of its own in snapshots.
    #[serde(skip)]
    pub(super) download_rules: Arc<DownloadRules>,
    /// Has a section of its own in snapshots.
    #[serde(skip)]
    pub(super) access: AccessState,
    /// Has a section of its own in snapshots.
    #[serde(skip)]
    pub(super) registry: Registry,
    /// Has a section of its own in snapshots.
    #[serde(skip)]
    pub(super) nodes: Arc<NodeRecords>,
    /// Has a section of its own in snapshots.
    #[serde(skip)]
    pub(super) owners: Owners,
    /// Has a section of its own in snapshots.
    #[serde(skip)]
    pub(super) emails: Emails,
    /// Has a section of its own in snapshots.
    #[serde(skip)]
    pub(super) successions: Successions,
    /// Has a section of its own in snapshots.
    #[serde(skip)]
    pub(super) link_facts: LinkFactTables,
    /// Has a section of its own in snapshots. No entry has only default values.
    #[serde(skip)]
    pub(super) user_facts: SharedMap<UserName, UserFacts>,
    /// Has a section of its own in snapshots.
    #[serde(skip)]
    pub(super) staff: StaffMemory,
    /// The links that were recorded without their network limit. Has a section of its own in snapshots.
    #[serde(skip)]
    pub(super) unknown_networks: SharedMap<TokenId>,
    /// Has a section of its own in snapshots.
    #[serde(skip)]
    pub(super) unsent_links: UnsentLinks,
}

/// How far the log's time can be set back. What expired before that is forgotten.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub(crate) struct TimeHorizon {
    /// The log's time is never before this again.
    at: UnixSeconds,
    /// The value of `at` once it has been reached for a day.
    next: UnixSeconds,
}

impl State {
    /// Returns an empty state that counts tokens issued at or after `born_at`.
    #[must_use]
    pub fn new(born_at: UnixSeconds) -> Self {
        let parts = Parts { born_at, ..Parts::default() };
        Self::from_parts(parts, TokenTable::default(), DownloadIndex::default())
    }

    /// Returns the state of a new ledger that continues from a copy of an older one.
    ///
    /// The copy lacks the uses since it was made, so all tokens issued before `born_at` are refused
    /// and forgotten. Revocations, permissions, certificates and the registry stay. Verdicts go: a
    /// repeated request must not be granted by one.
    #[must_use]
    pub fn with_new_birth(self, born_at: UnixSeconds) -> Self {
        let born_at = born_at.max(self.born_at());
        let mut parts = Parts { born_at, verdicts: Verdicts::default(), ..self.parts };
        parts.access.restart();
        parts.unsent_links = UnsentLinks::default();
        parts.staff.restart();
        parts.nodes = Arc::new(parts.nodes.without_members(born_at));
        let is_kept = |token: &TokenUse| born_at <= token.record.issued_at;
        let tokens: TokenTable = self.tokens.iter().filter(is_kept).collect();
        parts.emails.sweep(&tokens, &parts.registry.users);
        let mut state = Self::from_parts(parts, tokens, self.downloads);
        state.sweep_link_facts();
        state
    }

    /// Applies one entry and returns an outcome for each of its commands.
    pub fn apply(&mut self, entry: &Entry) -> Vec<Outcome> {
        self.hold_last_days(entry.timestamp);
        self.parts.log_time = self.parts.log_time.max(entry.timestamp);

        let horizon_before = self.parts.horizon;
        self.advance_horizon();
        let has_advanced = self.parts.horizon != horizon_before;
        if has_advanced {
            self.forget_unsent_links();
        }
        self.forget();
        if self.version() >= StateVersion::REGISTRY && has_advanced {
            self.sweep_registry();
        }

        self.read_clock(entry);
        let outcomes = entry.commands.iter().map(|command| self.apply_command(command)).collect();
        self.clock_reading = None;
        outcomes
    }

    /// Returns when this ledger began to count.
    #[must_use]
    pub const fn born_at(&self) -> UnixSeconds {
        self.parts.born_at
    }

    /// Returns the greatest timestamp of all entries so far, or since the time was set back.
    #[must_use]
    pub const fn log_time(&self) -> UnixSeconds {
        self.parts.log_time
    }

    /// Returns the version of the rules by which [`State::apply`] changes this state.
    #[must_use]
    pub const fn version(&self) -> StateVersion {
        self.parts.version
    }

    /// Returns the latest time that this ledger has seen: that of its last entry or, in a new one,
    /// that of its creation. `born_at` may be later by [`CLOCK_ALLOWANCE`].
    #[must_use]
    pub fn reached(&self) -> UnixSeconds {
        self.log_time().max(self.born_at().minus(CLOCK_ALLOWANCE.into()))
    }

    /// Returns the record and uses of `token`, if it is known.
    #[must_use]
    pub fn token(&self, token: TokenId) -> Option<TokenUse> {
        self.tokens.get(token)
    }

    /// Returns `true` if the token, its batch, its user or its key is revoked.
    #[must_use]
    pub fn is_revoked(&self, record: &TokenRecord) -> bool {
        self.parts.revoked.covers(record.token, &record.user, record.issued_at)
            || self.is_blocked(&record.user)
    }

    fn is_blocked(&self, user: &UserName) -> bool {
        self.parts.access.blocked().contains(user)
    }

    /// Returns the IDs of the revoked keys.
    pub fn revoked_keys(&self) -> impl Iterator<Item = KeyId> {
        self.parts.revoked.keys.iter().copied()
    }

    /// Returns the number of revocations: of tokens, batches, users and keys.
    #[must_use]
    pub fn revocations(&self) -> usize {
        let Revoked { nonces, batches, users, keys } = &*self.parts.revoked;
        nonces.len() + batches.len() + users.len() + keys.len()
    }

    /// Returns which downloads are ended. It is another `Arc` after each change.
    #[must_use]
    pub const fn download_rules(&self) -> &Arc<DownloadRules> {
        &self.parts.download_rules
    }

    /// Returns the users who may have `autologin` profiles.
    #[must_use]
    pub fn autologin_users(&self) -> &BTreeSet<UserName> {
        &self.parts.autologin
    }

    fn apply_command(&mut self, command: &Command) -> Outcome {
        match command {
            Command::Spend(spend) => {
                let request = (spend.request_id, spend.token);
                return self.once(request, |state| state.decide(spend.record()).into());
            }
            Command::Issue(issuance) if self.version() >= StateVersion::CERTIFICATES => {
                let request = (issuance.request_id, issuance.token.token);
                return self.once(request, |state| state.issue(issuance).into());
            }
            Command::Revoke(revocation) => self.apply_revocation(revocation),
            Command::Permit { user, autologin } => self.permit(user, *autologin),
            Command::PermitOnce { request_id, user, autologin } => {
                return self.once((*request_id, NO_TOKEN), |state| {
                    state.permit(user, *autologin);
                    Outcome::Done
                });
            }
            Command::Record { record, note } => self.record_without_facts(record, note),
            Command::Upgrade(version) => self.upgrade(*version),
            Command::SetTimeBack(to) => self.set_time_back(*to),
            Command::EndDownloads(rule) if self.version() >= StateVersion::DOWNLOAD_RULES => {
                self.end_downloads(rule);
            }
            Command::RevokeWithDownloads(revocation)
                if self.version() >= StateVersion::REVOKE_WITH_DOWNLOADS =>
            {
                self.revoke_and_end(revocation);
            }
            Command::ChangeAccess { request_id, change }
                if self.version() >= StateVersion::ACCESS_CHANGES =>
            {
                return self.change_access_once(*request_id, change);
            }
            Command::Register { request_id, change } if self.version() >= change.version() => {
                return self.once((*request_id, NO_TOKEN), |state| {
                    state.register(change);
                    Outcome::Done
                });
            }
            Command::SpendOnDevice(spend) if self.version() >= StateVersion::REGISTRY => {
                return self.once(spend.request(), |state| state.spend_on_device(spend).into());
            }
            Command::Admit { node, traits } if self.version() >= StateVersion::NODES => {
                self.nodes_mut().admit(*node, *traits);
            }
            // The version in force does not have the command, or `apply` has already read it.
            Command::EndDownloads(_)
            | Command::Issue(_)
            | Command::RevokeWithDownloads(_)
            | Command::ChangeAccess { .. }
            | Command::Register { .. }
            | Command::SpendOnDevice(_)
            | Command::Admit { .. }
            | Command::ClockReading(_) => {}
        }
        Outcome::Done
    }

    fn upgrade(&mut self, version: StateVersion) {
        if self.version() < StateVersion::INVITATIONS && version >= StateVersion::INVITATIONS {
            self.remove_placeholder_addresses();
        }
        if self.version() < StateVersion::FACTS && version >= StateVersion::FACTS {
            // What each node has in memory depends on the snapshot from which it has started.
            self.parts.successions = self.migrate_successions();
        }
        let sparse = StateVersion::SPARSE_LINK_FACTS;
        if self.version() < sparse && version >= sparse {
            self.thin_out_link_facts();
        }
        self.parts.version = self.version().max(version);
        self.migrate_credentials();
    }

    fn permit(&mut self, user: &UserName, autologin: bool) {
        let users = Arc::make_mut(&mut self.parts.autologin);
        if autologin {
            users.insert(user.clone());
        } else {
            users.remove(user);
        }
    }

    /// Returns the first verdict again for a repeated request, and carries out any other.
    fn once(
        &mut self,
        request: (RequestId, TokenId),
        carry_out: impl FnOnce(&mut Self) -> Outcome,
    ) -> Outcome {
        if let Some(outcome) = self.parts.verdicts.get(&request) {
            return outcome;
        }
        let outcome = carry_out(self);
        let is_repeatable =
            request.0.made_at().is_some() && self.version() >= StateVersion::REPEATABLE;
        let longer = if is_repeatable { RequestId::REPEATABLE } else { 0 };
        self.parts.verdicts.insert(request, outcome, self.log_time().plus(longer));
        outcome
    }

    /// Decides one spend of a token, and counts a use only after every check has passed.
    fn decide(&mut self, token: TokenRecord) -> Result<u32, SpendRefusal> {
        if token.issued_at < self.born_at() {
            return Err(SpendRefusal::BeforeLedger);
        }
        if token.expires_at <= self.log_time() {
            return Err(SpendRefusal::Expired);
        }
        if self.is_revoked(&token) {
            return Err(SpendRefusal::Revoked);
        }
        if self.has_access_ended(&token.user, self.log_time()) {
            return Err(SpendRefusal::AccessEnded);
        }
        if token.kind == ProfileKind::Autologin && !self.parts.autologin.contains(&token.user) {
            return Err(SpendRefusal::AutologinDenied);
        }
        self.count(token)
    }

    fn count(&mut self, record: TokenRecord) -> Result<u32, SpendRefusal> {
        let mut known = match self.token(record.token) {
            None => TokenUse { record, used: 0, note: Note::default() },
            Some(known) if known.record == record => known,
            Some(_) => return Err(SpendRefusal::ClaimsMismatch),
        };
        if known.used >= known.record.uses.count().unwrap_or(UNLIMITED_CERTIFICATES_MAX) {
            return Err(SpendRefusal::UsedUp);
        }
        if self.is_at_device_limit(&known.record) {
            return Err(SpendRefusal::DeviceLimit);
        }

        self.parts.registry.edit_user(&known.record.user, |settings| settings.invited_at = None);
        known.used += 1;
        self.tokens.insert(&known);
        Ok(known.used)
    }

    /// Spends one use, and adds the download to the index of certificates.
    fn issue(&mut self, issuance: &Issuance) -> Result<u32, SpendRefusal> {
        let Issuance { token, public_key, made_at, node, .. } = issuance;
        // The ledger's time may be behind, and the certificate would expire before it is valid.
        if self.has_access_ended(&token.user, *made_at) {
            return Err(SpendRefusal::AccessEnded);
        }

        let number = self.decide(token.clone())?;
        // A rule may end downloads that are yet to come.
        let id = DownloadId { token: token.token, number };
        let is_ended = self.parts.access.take_stray(id)
            || self.parts.download_rules.cover(token.token, number, &token.user, *made_at);
        if is_ended {
            self.outdate_crls();
        }
        self.downloads.insert(DownloadRecord {
            id,
            kind: token.kind,
            user: token.user.clone(),
            made_at: *made_at,
            not_after: self.certificate_expiry(issuance),
            public_key: *public_key,
            made_by: *node,
            ended_at: is_ended.then_some(*made_at),
        });
        self.revoke_replaced_device(token.token);
        Ok(number)
    }

    /// Returns what [`State::from_parts`] takes.
    pub(super) fn into_parts(self) -> (Parts, TokenTable, DownloadIndex) {
        (self.parts, self.tokens, self.downloads)
    }

    /// Returns all known tokens.
    pub(super) const fn known_tokens(&self) -> &TokenTable {
        &self.tokens
    }

    /// Returns the downloads for which certificates were issued.
    #[must_use]
    pub const fn downloads(&self) -> &DownloadIndex {
        &self.downloads
    }

    /// Restores a state from the contents of a snapshot.
    pub(super) fn from_parts(parts: Parts, tokens: TokenTable, downloads: DownloadIndex) -> Self {
        let expiring = parts.revoked.nonces.iter();
        let expiring = expiring.filter_map(|(nonce, until)| Some((((*until)?, *nonce), ())));
        let revocations = expiring.collect();
        let renewals = RenewalIndex::of(&parts.registry);
        let mut state =
            Self { parts, tokens, revocations, renewals, downloads, clock_reading: None };
        // Only these snapshots lack it. Otherwise, advancing it here could skip the sweep of `apply`.
        if state.version() < StateVersion::TIME_HORIZON {
            state.advance_horizon();
        }
        if state.version() < StateVersion::FACTS {
            state.parts.successions = state.migrate_successions();
        }
        state
    }
}
