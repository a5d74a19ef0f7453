//! openraft's state machine: applies committed entries and keeps snapshots.
//!
//! The state is in memory only. A restart reads the newest snapshot and applies the log after it.

use std::collections::BTreeSet;
use std::io;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, PoisonError, RwLock, RwLockReadGuard, RwLockWriteGuard};
use std::time::Duration;

use futures_util::{Stream, TryStreamExt as _};
use jeton_core::token::UnixSeconds;
use openraft::storage::{EntryResponder, RaftStateMachine};
use openraft::{EntryPayload, OptionalSend, RaftSnapshotBuilder};

use super::freshness::Freshness;
use super::replica_hashes::{ReplicaHash, ReplicaHashes};
use super::snapshot_files::{Snapshot, SnapshotFiles, SnapshotSource};
use super::steps::{Step, report};
use crate::raft::runtime::{Instant, off_thread, sleep, spawn};
use crate::raft::types::{LogId, Member, RaftEntry, SnapshotMeta, StoredMembership, TypeConfig};
use crate::topic::{Topics, WatchTopic};
use crate::{
    LedgerError, MemberTraits, NodeId, Outcome, State, StateAt, StateVersion, Unavailable,
    UnknownStateVersion, snapshot,
};

/// How long to wait before another attempt to save a snapshot that the leader sent.
const INSTALL_AGAIN: Duration = Duration::from_secs(1);

/// The error after a panic while an entry was applied.
const BROKEN: &str = "the state machine broke";

/// The Raft engine with this state machine.
pub(crate) type Raft = openraft::Raft<TypeConfig, StateMachine>;

/// What this node has applied so far. Clones share it.
#[derive(Clone, Debug)]
pub(crate) struct Applied {
    inner: Arc<RwLock<Inner>>,
    freshness: Arc<Freshness>,
    hashes: Arc<ReplicaHashes>,
    topics: Topics,
    /// Whether a hash is being made.
    is_hashing: Arc<AtomicBool>,
    /// The highest state version that this node supports.
    newest_version: StateVersion,
}

#[derive(Debug)]
struct Inner {
    state: State,
    last: Option<LogId>,
    membership: StoredMembership,
    /// When the log's time last changed.
    log_time_since: Instant,
}

/// The time of the log, and when it last changed.
#[derive(Clone, Copy, Debug)]
pub(crate) struct LogTime {
    pub(crate) now: UnixSeconds,
    /// When it last changed, by this node's monotonic clock.
    pub(crate) since: Instant,
}

impl Applied {
    /// Starts from the contents of a snapshot, or from an empty state.
    ///
    /// # Errors
    ///
    /// [`UnknownStateVersion`] if the state has a higher version than `newest_version`.
    pub(crate) fn new(
        state: State,
        meta: SnapshotMeta,
        newest_version: StateVersion,
    ) -> Result<Self, UnknownStateVersion> {
        state.version().check(newest_version)?;
        let inner = Inner::new(state, meta);
        let freshness = Arc::new(Freshness::default());
        freshness.set_applied(inner.index());
        Ok(Self {
            inner: Arc::new(RwLock::new(inner)),
            freshness,
            hashes: Arc::default(),
            topics: Topics::default(),
            is_hashing: Arc::default(),
            newest_version,
        })
    }

    /// Reads the state.
    ///
    /// # Errors
    ///
    /// [`LedgerError::Unavailable`] if applying an entry panicked: the state may then be half
    /// changed.
    pub(crate) fn read<T>(&self, look: impl FnOnce(&State) -> T) -> Result<T, LedgerError> {
        match self.inner.read() {
            Ok(inner) => Ok(look(&inner.state)),
            Err(_) => Err(LedgerError::Unavailable(Unavailable::DamagedState)),
        }
    }

    /// Reads the state for display, even if applying an entry panicked.
    pub(crate) fn show<T>(&self, look: impl FnOnce(&State) -> T) -> T {
        look(&self.inner().state)
    }

    /// Returns the highest state version that this node supports.
    pub(crate) const fn newest_version(&self) -> StateVersion {
        self.newest_version
    }

    /// Returns the state version in force, as far as this node has applied the log.
    pub(crate) fn version(&self) -> StateVersion {
        self.inner().state.version()
    }

    /// Returns the index of the last applied entry.
    pub(crate) fn index(&self) -> u64 {
        self.inner().index()
    }

    /// Returns a copy of the state and the index of the last applied entry.
    pub(crate) fn copy(&self) -> StateAt {
        let inner = self.inner();
        StateAt { applied: inner.index(), state: inner.state.clone() }
    }

    /// Returns the contents of a snapshot. A clone shares all counts with the state, so this does not
    /// delay spends. Fails if applying an entry panicked, or led to rules that this node lacks.
    fn snapshot(&self) -> io::Result<(SnapshotMeta, State)> {
        let inner = self.inner.read().map_err(|_| io::Error::other(BROKEN))?;
        inner.state.version().check(self.newest_version).map_err(io::Error::other)?;
        Ok((inner.meta(), inner.state.clone()))
    }

    /// Returns the id of the last applied entry.
    pub(crate) fn last(&self) -> Option<LogId> {
        self.inner().last
    }

    /// Returns a member of the last applied membership.
    pub(crate) fn member(&self, node_id: NodeId) -> Option<Member> {
        self.inner().membership.get_node(&node_id).cloned()
    }

    /// Returns the recorded traits of a node, or else the cautious assumption.
    pub(crate) fn traits(&self, node_id: NodeId) -> MemberTraits {
        self.inner().state.nodes().traits(node_id).unwrap_or_default()
    }

    /// Returns the voters of the last applied membership.
    pub(crate) fn voters(&self) -> BTreeSet<NodeId> {
        self.inner().membership.voter_ids().collect()
    }

    pub(crate) fn log_time(&self) -> LogTime {
        let inner = self.inner();
        // A new ledger begins at its creation.
        let now = inner.state.log_time().max(inner.state.born_at());
        LogTime { now, since: inner.log_time_since }
    }

    pub(crate) fn freshness(&self) -> &Freshness {
        &self.freshness
    }

    pub(crate) const fn topics(&self) -> &Topics {
        &self.topics
    }

    pub(crate) fn hashes(&self) -> &ReplicaHashes {
        &self.hashes
    }

    /// Hashes the state without delaying later entries, unless another hash is being made: after a
    /// start, many are due at once.
    fn hash(&self, StateAt { applied, state }: StateAt) {
        if self.is_hashing.swap(true, Ordering::AcqRel) {
            return;
        }
        let (hashes, is_hashing) = (Arc::clone(&self.hashes), Arc::clone(&self.is_hashing));
        spawn(async move {
            if let Ok(hash) = off_thread(move || Ok(ReplicaHash::of(applied, &state))).await {
                hashes.add(hash);
            }
            is_hashing.store(false, Ordering::Release);
        });
    }

    /// Changes the state without an entry, as a bug or a broken memory would.
    #[cfg(test)]
    pub(crate) fn tamper(&self, change: impl FnOnce(&mut State)) {
        change(&mut self.writable().unwrap().state);
    }

    /// Applies an entry, or replaces the whole state, and announces that under `topic`. Fails if this
    /// node does not know the rules by which the next entry is to be applied.
    fn change<T>(
        &self,
        topic: WatchTopic,
        change: impl FnOnce(&mut Inner) -> T,
    ) -> Result<T, io::Error> {
        let mut inner = self.writable()?;
        let position = inner.state.access().position();
        let changed = change(&mut inner);
        let has_revoked = inner.state.access().position() != position;
        let (index, version) = (inner.index(), inner.state.version());
        drop(inner);
        version.check(self.newest_version).map_err(|unknown| {
            io::Error::other(format!("{unknown}: install the version of the other nodes"))
        })?;
        self.freshness.set_applied(index);
        self.topics.announce(if has_revoked { WatchTopic::Access } else { topic });
        Ok(changed)
    }

    fn inner(&self) -> RwLockReadGuard<'_, Inner> {
        self.inner.read().unwrap_or_else(PoisonError::into_inner)
    }

    fn writable(&self) -> Result<RwLockWriteGuard<'_, Inner>, io::Error> {
        self.inner.write().map_err(|_| io::Error::other(BROKEN))
    }
}

impl Inner {
    fn new(state: State, meta: SnapshotMeta) -> Self {
        let (last, membership) = (meta.last_log_id, meta.last_membership);
        let now = Instant::now();
        Self { state, last, membership, log_time_since: now }
    }

    fn index(&self) -> u64 {
        self.last.map_or(0, |last| last.index())
    }

    /// Applies an entry. Returns its outcomes, and a copy of the state if it is due to be hashed.
    fn apply(&mut self, entry: RaftEntry) -> (Vec<Outcome>, Option<StateAt>) {
        self.last = Some(entry.log_id);
        match entry.payload {
            EntryPayload::Blank => (Vec::new(), None),
            EntryPayload::Normal(entry) => {
                let before = self.state.log_time();
                let outcomes = self.state.apply(&entry);
                let now = self.state.log_time();
                if now != before {
                    self.log_time_since = Instant::now();
                }
                let has_others = self.membership.nodes().count() > 1;
                let is_due = has_others && ReplicaHash::is_due(before, now);
                let copy = || StateAt { applied: self.index(), state: self.state.clone() };
                (outcomes, is_due.then(copy))
            }
            EntryPayload::Membership(membership) => {
                let old = self.membership.nodes().map(|(id, _)| *id).collect();
                let new = membership.nodes().map(|(id, _)| *id).collect();
                self.state.change_members(&old, &new);
                self.membership = StoredMembership::new(Some(entry.log_id), membership);
                (Vec::new(), None)
            }
        }
    }

    fn meta(&self) -> SnapshotMeta {
        SnapshotMeta { last_log_id: self.last, last_membership: self.membership.clone() }
    }
}

/// The state machine and its snapshots.
#[derive(Debug)]
pub(crate) struct StateMachine {
    applied: Applied,
    files: SnapshotFiles,
}

impl StateMachine {
    pub(crate) const fn new(applied: Applied, files: SnapshotFiles) -> Self {
        Self { applied, files }
    }
}

impl RaftStateMachine<TypeConfig> for StateMachine {
    type SnapshotData = SnapshotSource;
    type SnapshotBuilder = Builder;

    async fn applied_state(&mut self) -> Result<(Option<LogId>, StoredMembership), io::Error> {
        let inner = self.applied.writable()?;
        Ok((inner.last, inner.membership.clone()))
    }

    async fn apply<Strm>(&mut self, mut entries: Strm) -> Result<(), io::Error>
    where
        Strm: Stream<Item = Result<EntryResponder<TypeConfig>, io::Error>> + Unpin + OptionalSend,
    {
        while let Some((entry, responder)) = entries.try_next().await? {
            let id = entry.log_id;
            let topic = match &entry.payload {
                EntryPayload::Normal(entry) => WatchTopic::of(&entry.commands),
                EntryPayload::Blank | EntryPayload::Membership(_) => WatchTopic::Access,
            };
            let (outcomes, to_hash) = self.applied.change(topic, |inner| inner.apply(entry))?;
            report(|| Step::Apply(id, outcomes.clone()));
            if let Some(responder) = responder {
                responder.send(outcomes);
            }
            if let Some(state) = to_hash {
                self.applied.hash(state);
            }
        }
        Ok(())
    }

    async fn get_snapshot_builder(&mut self) -> Self::SnapshotBuilder {
        Builder { applied: self.applied.clone(), files: self.files.clone() }
    }

    async fn install_snapshot(
        &mut self,
        meta: &SnapshotMeta,
        source: Self::SnapshotData,
    ) -> Result<(), io::Error> {
        let meta = meta.clone();
        let decode = move || {
            let (meta, bytes) = source.read(meta)?;
            Ok((meta, snapshot::decode(&bytes).map_err(io::Error::other)?))
        };
        let (meta, state) = off_thread(decode).await?;
        // After an error openraft would stop for good. While this waits, the node acknowledges
        // nothing that the snapshot holds.
        loop {
            let (files, saved, state) = (self.files.clone(), meta.clone(), state.clone());
            let copy = move || Ok((saved.clone(), state.clone()));
            match off_thread(move || Ok(files.save(&copy))).await? {
                Ok(_) => break,
                Err(error) if self.files.is_closed() => return Err(io::Error::other(error)),
                Err(_) => sleep(INSTALL_AGAIN).await,
            }
        }
        self.applied.change(WatchTopic::Access, |inner| *inner = Inner::new(state, meta))
    }

    async fn get_current_snapshot(&mut self) -> Result<Option<Snapshot>, io::Error> {
        let snapshot = || SnapshotSource::Newest(self.files.clone());
        Ok(self.files.newest_meta().map(|meta| Snapshot { meta, snapshot: snapshot() }))
    }
}

/// Builds one snapshot.
#[derive(Debug)]
pub(crate) struct Builder {
    applied: Applied,
    files: SnapshotFiles,
}

impl RaftSnapshotBuilder<TypeConfig> for Builder {
    type SnapshotData = SnapshotSource;

    async fn build_snapshot(&mut self) -> Result<Snapshot, io::Error> {
        let (applied, files) = (self.applied.clone(), self.files.clone());
        let built = off_thread(move || {
            // After an error openraft would stop for good. It ignores a snapshot of nothing, which
            // is older than any other.
            let meta = files.save(&|| applied.snapshot()).unwrap_or_default();
            Ok(Snapshot { meta, snapshot: SnapshotSource::Newest(files) })
        });
        built.await
    }
}
