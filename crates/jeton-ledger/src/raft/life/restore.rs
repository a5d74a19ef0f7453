//! Reads an older copy of a ledger, from which a new ledger can begin.
//!
//! A copy is read without the engine: its newest snapshot, and all of the log after it, committed
//! or not. The copy does not say which entries a majority had. Accepting too many is safe: the new
//! ledger refuses every link issued before it, and what was revoked stays revoked.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use jeton_core::text::format_version::NewerFormat;
use jeton_core::token::{KeyId, UnixSeconds, UserName};
use openraft::EntryPayload;

use super::backup::{decode_backup, read_backup};
use super::daily::DailyBackups;
use super::lost_end;
use super::open::{check_permissions, last_state};
use crate::log::{FileDisk, LedgerId, Log, LogError};
use crate::raft::store::{
    Identity, OpenError, RollbackGuard, SnapshotFiles, check_clone_guard, log_store,
};
use crate::raft::types::{Member, SnapshotMeta};
use crate::{
    AccessChange, Command, DownloadRule, Entry, Integrity, NodeId, PkiDevice, RegistryChange,
    Revocation, RevocationCause, State, StateVersion,
};

/// An older copy of a ledger. It is locked until this is dropped, so no node can serve it.
pub struct LedgerCopy {
    dir: PathBuf,
    state: State,
    others: Vec<String>,
    /// If the ledger was rolled back and has run since, the time that it was rolled back to.
    pub(super) rolled_back_to: Option<UnixSeconds>,
    /// `None` unless the copy is a directory.
    _locked: Option<FileDisk>,
}

impl LedgerCopy {
    /// Reads the copy at `path`, and changes nothing there: a file of
    /// [`encode_backup`](super::encode_backup), or the directory of a lone node or of any member of
    /// a cluster.
    ///
    /// # Errors
    ///
    /// [`OpenError`] if the ledger is incomplete or damaged, or if a node serves it.
    pub fn read(path: &Path) -> Result<Self, OpenError> {
        if path.is_file() {
            Ok(Self::of_backup(path, read_backup(path)?))
        } else {
            Self::read_directory(path, &DailyBackups::beside(path))
        }
    }

    /// Returns a copy that knows nothing, for a ledger of which no copy is left.
    #[must_use]
    pub fn empty() -> Self {
        Self::of_backup(Path::new(""), (State::new(UnixSeconds::default()), Vec::new()))
    }

    fn of_backup(path: &Path, (state, others): (State, Vec<String>)) -> Self {
        Self { dir: path.to_owned(), state, others, rolled_back_to: None, _locked: None }
    }

    /// Decodes the `bytes` of [`encode_backup`](super::encode_backup). Errors call them `path`.
    ///
    /// # Errors
    ///
    /// [`OpenError`] if the backup is incomplete, damaged or from a newer release.
    pub fn from_backup(bytes: &[u8], path: &Path) -> Result<Self, OpenError> {
        Ok(Self::of_backup(path, decode_backup(bytes, path)?))
    }

    /// Reads the ledger in `dir`, which may have been renamed since it wrote these `backups`.
    ///
    /// # Errors
    ///
    /// Those of [`read`](Self::read).
    pub fn read_directory(dir: &Path, backups: &DailyBackups) -> Result<Self, OpenError> {
        let identity = Identity::read(dir)?;
        let disk = Self::lock(dir)?;
        let log = Log::read(&disk, LedgerId(identity.ledger_id)).map_err(OpenError::log(dir))?;
        let snapshots = SnapshotFiles::new(Box::new(FileDisk::new(dir.join("snapshot"))));
        let born = State::new(identity.born_at);
        let (state, meta) = last_state(dir, born, &snapshots, &log, StateVersion::NEWEST)?;
        // An intact copy can be older than the backups of its original.
        if check_clone_guard(dir).is_ok() {
            lost_end::check(dir, identity.node_id, &meta, &log, backups)?;
        }
        let own = Some(identity.node_id);
        let (mut copy, next) = Self::from_snapshot(dir, own, state, &meta);
        copy.apply_log(own, log.entries(), next)?;
        Ok(Self { rolled_back_to: RollbackGuard::stored_finding(dir), _locked: Some(disk), ..copy })
    }

    /// Returns the log of the ledger in `dir`, locked for reading.
    pub(super) fn lock(dir: &Path) -> Result<FileDisk, OpenError> {
        check_permissions(dir)?;
        let log_dir = dir.join("log");
        let mut disk = FileDisk::new(&log_dir);
        if !disk.try_lock_shared().map_err(OpenError::io("lock", &log_dir))? {
            return Err(OpenError::log(dir)(LogError::Locked));
        }
        Ok(disk)
    }

    /// Returns the copy that a snapshot of the node `own` contains, and the index of the next entry.
    pub(super) fn from_snapshot(
        dir: &Path,
        own: Option<NodeId>,
        state: State,
        meta: &SnapshotMeta,
    ) -> (Self, u64) {
        let mut copy = Self::of_backup(dir, (state, Vec::new()));
        copy.set_members(own, meta.last_membership.membership().nodes());
        (copy, meta.last_log_id.map_or(0, |last| last.index().saturating_add(1)))
    }

    /// Applies the `entries` from the index `next` on. Returns the first index that is missing.
    pub(super) fn apply_log(
        &mut self,
        own: Option<NodeId>,
        entries: &BTreeMap<u64, Arc<[u8]>>,
        mut next: u64,
    ) -> Result<u64, OpenError> {
        for entry in log_store::consecutive_entries(entries, next) {
            let entry =
                entry.map_err(|_| OpenError::Newer(self.dir.clone(), NewerFormat::Content))?;
            match entry.payload {
                EntryPayload::Normal(entry) => drop(self.state.apply(&entry)),
                EntryPayload::Membership(members) => self.set_members(own, members.nodes()),
                EntryPayload::Blank => {}
            }
            next = next.saturating_add(1);
        }
        self.state.version().check(StateVersion::NEWEST)?;
        Ok(next)
    }

    /// Notes the other persistent members. If `own` is unknown, only a sole member is this node.
    fn set_members<'a>(
        &mut self,
        own: Option<NodeId>,
        members: impl Iterator<Item = (&'a NodeId, &'a Member)>,
    ) {
        let others =
            members.filter(|(id, _)| Some(**id) != own && !self.state.nodes().is_ephemeral(**id));
        self.others = others.map(|(_, other)| other.address.clone()).collect();
        if own.is_none() && self.others.len() == 1 {
            self.others.clear();
        }
    }

    /// Returns the file or directory that the copy was read from.
    #[must_use]
    pub fn path(&self) -> &Path {
        &self.dir
    }

    /// Revokes links, and also the devices that came from them if `with_devices` is set.
    pub fn revoke(&mut self, revocation: Revocation, with_devices: bool) {
        if with_devices {
            self.revoke_devices(revocation.downloads());
        }
        self.apply(Command::Revoke(revocation));
    }

    /// Revokes the devices that `rule` covers.
    pub fn revoke_devices(&mut self, rule: DownloadRule) {
        if !self.state.download_rules().has(&rule) {
            self.apply(Command::EndDownloads(rule));
        }
    }

    /// Requests that a certificate be revoked in the PKI.
    pub fn revoke_in_pki(&mut self, certificate: &PkiDevice, cause: RevocationCause) {
        self.apply(Command::Upgrade(StateVersion::REGISTRY));
        self.state.request_pki_revocation(certificate, cause);
    }

    /// Carries out a change, after raising the state version to one that has it.
    pub fn register(&mut self, change: &RegistryChange) {
        self.apply(Command::Upgrade(change.version()));
        self.state.register(change);
    }

    /// Denies `user` profiles of kind `autologin`.
    pub fn deny_autologin(&mut self, user: UserName) {
        self.apply(Command::Permit { user, autologin: false });
    }

    fn apply(&mut self, command: Command) {
        let commands = vec![Command::Upgrade(StateVersion::ACCESS_CHANGES), command];
        self.state.apply(&Entry { timestamp: self.log_time(), commands });
    }

    /// Returns the greatest timestamp of its log; zero if it has none.
    #[must_use]
    pub const fn log_time(&self) -> UnixSeconds {
        self.state.log_time()
    }

    /// Returns whether the copy is known to be missing entries.
    #[must_use]
    pub const fn integrity(&self) -> Integrity {
        Integrity::of(&self.state, self.rolled_back_to)
    }

    /// Returns the time after which it may be missing changes.
    #[must_use]
    pub fn complete_until(&self) -> UnixSeconds {
        self.rolled_back_to.unwrap_or_else(|| self.log_time())
    }

    /// Sets its time back to `now`, or as far as is safe, if it has followed a clock that was
    /// ahead.
    ///
    /// Links from that time have dates after the start of the new ledger, and the copy may lack
    /// their uses. So the keys of all known links are revoked, and so are the `trusted` ones.
    pub fn set_time_back(&mut self, now: UnixSeconds, mut trusted: BTreeSet<KeyId>) {
        trusted.extend(self.state.known_tokens().iter().map(|known| known.record.token.key_id));
        let revocations = trusted.into_iter().map(Revocation::Key).map(Command::Revoke);
        let commands = revocations.chain([Command::SetTimeBack(now)]).collect();
        self.state.apply(&Entry { timestamp: now, commands });
    }

    /// Returns what the copy knows.
    #[must_use]
    pub const fn state(&self) -> &State {
        &self.state
    }

    /// Carries out changes, after raising the state version to one that has them.
    pub fn change_access(&mut self, changes: impl IntoIterator<Item = AccessChange>) {
        for change in changes {
            let commands = vec![Command::Upgrade(StateVersion::ACCESS_CHANGES)];
            self.state.apply(&Entry { timestamp: self.log_time(), commands });
            self.state.change_access(&change);
        }
    }

    /// Lets no account take a name by itself until the loss is acknowledged.
    pub fn hold_bindings(&mut self) {
        self.state.hold_bindings();
    }

    /// Returns the addresses of the other persistent members, as far as the copy knows.
    #[must_use]
    pub fn others(&self) -> &[String] {
        &self.others
    }

    /// Returns the number of revocations: of tokens, batches, users and keys.
    #[must_use]
    pub fn revocations(&self) -> usize {
        self.state.revocations()
    }

    /// Returns the number of users who may have `autologin` profiles.
    #[must_use]
    pub fn autologin_users(&self) -> usize {
        self.state.autologin_users().len()
    }

    /// Returns the state that a ledger in place of this one begins with.
    pub(crate) fn with_new_birth(&self, born_at: UnixSeconds) -> State {
        self.state.clone().with_new_birth(born_at)
    }
}

impl fmt::Debug for LedgerCopy {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("LedgerCopy").field("dir", &self.dir).finish_non_exhaustive()
    }
}
