//! The type that shuts users out, and its parts.

use std::path::PathBuf;
use std::sync::Arc;

use jeton_core::os::{durable, input};
use jeton_core::token::{AdminRole, UnixSeconds, UserName};
use jeton_ledger::{Ledger, State};
use jeton_net::peers::caller::NodeCaller;
use jeton_redeem::ProfileStore;
use parking_lot::Mutex;
use tokio::task::spawn_blocking;

use super::decide::due::BlockCursor;
use super::decide::intrusions::Intrusions;
use super::decide::lost_devices::LostDevices;
use super::decide::members::MemberReports;
use super::gather::machine::{Machine, ServerFiles};
use crate::activity::{Activity, Event, EventKind};
use crate::enforce::coordinator::Coordinator;
use crate::people::sources::PeopleSources;

/// What [`Access`] shares with the rest of the service.
pub struct AccessParts {
    pub ledger: Arc<dyn Ledger>,
    pub profiles: Arc<ProfileStore>,
    pub coordinator: Arc<Coordinator>,
    pub people: Arc<PeopleSources>,
    pub activity: Arc<Activity>,
    pub nodes: Arc<NodeCaller>,
}

/// Blocks users, revokes devices, and judges whether they are out.
#[derive(Debug)]
pub struct Access {
    pub(super) ledger: Arc<dyn Ledger>,
    pub(super) profiles: Arc<ProfileStore>,
    pub(super) coordinator: Arc<Coordinator>,
    pub(super) people: Arc<PeopleSources>,
    activity: Arc<Activity>,
    pub(super) nodes: Arc<NodeCaller>,
    pub machine: Arc<Machine>,
    pub(super) members: Mutex<MemberReports>,
    /// Held while requests for the PKI are recorded.
    pub(super) block_cursor: tokio::sync::Mutex<BlockCursor>,
    pub(super) intrusions: Mutex<Intrusions>,
    pub(super) lost_devices: Mutex<LostDevices>,
    /// The time from the file `plain-names-until`, until the ledger has it.
    pub(super) plain_names_until: Mutex<Option<UnixSeconds>>,
    pub(super) started_at: UnixSeconds,
}

impl Access {
    pub fn new(parts: AccessParts) -> Self {
        Self::on(Machine::new(Box::new(ServerFiles)), parts)
    }

    pub(super) fn on(machine: Machine, parts: AccessParts) -> Self {
        let AccessParts { ledger, profiles, coordinator, people, activity, nodes } = parts;
        let started_at = ledger.now();
        Self {
            block_cursor: BlockCursor::at_start(&ledger.copy().state, started_at).into(),
            ledger,
            profiles,
            coordinator,
            people,
            activity,
            nodes,
            machine: Arc::new(machine),
            members: Mutex::default(),
            intrusions: Mutex::default(),
            lost_devices: Mutex::default(),
            plain_names_until: Mutex::default(),
            started_at,
        }
    }

    pub(super) fn state(&self) -> State {
        self.ledger.copy().state
    }

    /// Returns `true` if this node is cut off, and so may not know that a user was unblocked.
    pub(super) fn is_stale(&self) -> bool {
        self.ledger.status().staleness.is_stale()
    }

    /// Writes to the audit log what jeton `did` without being asked, and the `user` whom it concerns.
    pub fn record_own_action(&self, user: Option<&UserName>, did: String) {
        let Ok(operator) = UserName::new("jeton") else { return };
        let role = AdminRole::Admin;
        tracing::info!(target: "jeton::audit", operator = ?operator.as_str(), %role, did);
        let kind = EventKind::Operation { operator, role, user: user.cloned(), did: did.into() };
        self.activity.record(Event::new(self.ledger.now(), None, kind));
    }
}

/// A file in the ledger's directory, which others cannot read. It holds what this node has observed.
/// Losing it makes a verdict more cautious, or ends an error early, so a failure to write is ignored.
pub struct NoteFile {
    path: PathBuf,
    pub saved: Vec<u8>,
}

impl NoteFile {
    /// Reads the file at `path`. If it is missing, it counts as having the bytes `empty`.
    pub fn open(path: PathBuf, empty: &[u8]) -> Self {
        let saved = input::regular(&path, input::LIST_MAX).map(|bytes| bytes.to_vec());
        Self { path, saved: saved.unwrap_or_else(|_| empty.to_vec()) }
    }

    /// Deletes the file, unless it is empty or missing.
    pub(super) async fn remove(&mut self) {
        if !std::mem::take(&mut self.saved).is_empty() {
            let path = self.path.clone();
            let _ = spawn_blocking(move || std::fs::remove_file(path)).await;
        }
    }

    /// Writes `bytes`, unless the file has them.
    pub async fn save(&mut self, bytes: Vec<u8>) {
        if bytes != self.saved {
            self.saved.clone_from(&bytes);
            let path = self.path.clone();
            let _ = spawn_blocking(move || durable::replace(&path, 0o600, &bytes)).await;
        }
    }
}
