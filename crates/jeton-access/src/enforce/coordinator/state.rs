//! The coordinator, and what it keeps in memory of the servers and files on this machine.

use std::collections::BTreeMap;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use jeton_api::json::enforcement::{EnforcementReport, ServerFacts};
use jeton_ledger::raft::RollbackGuard;
use jeton_ledger::{DownloadRules, Ledger, Membership, RevocationPosition};
use jeton_redeem::ProfileStore;
use jeton_redeem::issuing::Issuing;
use parking_lot::Mutex;
use rustix::process::geteuid;

use super::knock_slot::KnockSlot;
use super::probe_records::ProbeRecords;
use super::repeated_reports::RepeatedReports;
use super::work_signal::WorkSignal;

/// How long a node leaves a server to `jeton enforce` after the last report of that process. It
/// takes over at its next re-check, before the server counts as silent.
const TAKEOVER_AFTER: Duration = Duration::from_secs(20);

/// Serves the enforcement loops of the node and of `jeton enforce`, and collects their reports.
#[derive(Debug)]
pub struct Coordinator {
    pub(super) profiles: Arc<ProfileStore>,
    pub(super) issuing: Arc<Issuing>,
    pub(super) ledger: Arc<dyn Ledger>,
    pub(super) cluster: Arc<dyn Membership>,
    /// The configured servers by name, each with the time of the last report of `jeton enforce`.
    pub(super) servers: Mutex<BTreeMap<String, Option<Instant>>>,
    /// The files in `[gate]`, by path.
    pub(super) files: Mutex<BTreeMap<String, GateFile>>,
    pub(super) rules_digest: LastDigest<DownloadRules>,
    pub(super) crl_digest: LastDigest<str>,
    /// Held while a report is stored, so that the result of a probe overwrites no newer report.
    pub(super) probes: tokio::sync::Mutex<ProbeRecords>,
    pub(super) knocks: Mutex<KnockSlot>,
    /// Wakes those who wait for a probe of the other addresses in the profiles.
    pub(super) remotes_probed: tokio::sync::Notify,
    /// The setting `openvpn.probe`.
    pub(super) allows_probes: AtomicBool,
    pub(super) repeated: Mutex<RepeatedReports>,
    pub work: WorkSignal,
    /// Makes the checkpoints that the servers keep, and examines those that they send back.
    pub rollback: OnceLock<Arc<RollbackGuard>>,
    started_at: OnceLock<Instant>,
}

/// The last value that was hashed, and its digest. A CRL may have megabytes.
pub(super) type LastDigest<T> = Mutex<Option<(Arc<T>, String)>>;

/// The last attempt to write a file in `[gate]`.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct GateFile {
    pub(super) position: RevocationPosition,
    pub(super) facts: ServerFacts,
}

impl Coordinator {
    pub fn new(
        profiles: Arc<ProfileStore>,
        issuing: Arc<Issuing>,
        ledger: Arc<dyn Ledger>,
        cluster: Arc<dyn Membership>,
    ) -> Self {
        Self {
            profiles,
            issuing,
            ledger,
            cluster,
            servers: Mutex::default(),
            files: Mutex::default(),
            rules_digest: Mutex::default(),
            crl_digest: Mutex::default(),
            probes: tokio::sync::Mutex::default(),
            knocks: Mutex::default(),
            remotes_probed: tokio::sync::Notify::new(),
            allows_probes: AtomicBool::new(false),
            repeated: Mutex::default(),
            work: WorkSignal::default(),
            rollback: OnceLock::new(),
            started_at: OnceLock::new(),
        }
    }

    /// Makes revocations wait for the servers and files with these names, even before they report.
    pub fn expect_reports(&self, servers: Vec<String>, files: Vec<String>) {
        *self.servers.lock() = servers.into_iter().map(|name| (name, None)).collect();
        *self.files.lock() = files.into_iter().map(|name| (name, GateFile::default())).collect();
        self.started_at.get_or_init(Instant::now);
    }

    /// Returns the time since the node began to expect reports, or the maximum if it expects none.
    pub(super) fn uptime(&self) -> Duration {
        self.started_at.get().map_or(Duration::MAX, Instant::elapsed)
    }

    /// Records that `jeton enforce` on this machine has reported for `server`.
    pub fn note_external_enforcer(&self, server: &str) {
        if let Some(reported_at) = self.servers.lock().get_mut(server) {
            *reported_at = Some(Instant::now());
        }
    }

    /// Returns `true` if `jeton enforce` is responsible for `server`. If that process stops, only a
    /// node that runs as root takes over: any other node would merely hide the silence.
    pub fn has_external_enforcer(&self, server: &str) -> bool {
        let reported_at = self.servers.lock().get(server).copied().flatten();
        reported_at.is_some_and(|at| at.elapsed() < TAKEOVER_AFTER || !geteuid().is_root())
    }

    /// Records an attempt to write a file in `[gate]`.
    pub fn note_file(&self, report: &EnforcementReport) {
        let file = GateFile { position: report.position, facts: report.facts.clone() };
        if self.files.lock().insert(report.server.clone(), file.clone()) != Some(file) {
            // A request may be waiting for this file.
            self.work.announce();
        }
    }

    /// Returns `true` if the ledger has no other member.
    pub(super) fn is_lone(&self) -> bool {
        // A node that is joining may know only the first member so far, so a count is not enough.
        let own = self.ledger.status().node_id;
        self.cluster.members_known_here().members.iter().all(|member| member.node_id == own)
    }

    /// Returns `true` if no other member can have a VPN server. An ephemeral node never has one.
    pub(super) fn is_only_host(&self) -> bool {
        let own = self.ledger.status().node_id;
        let members = self.cluster.members_known_here().members;
        members.iter().all(|member| member.node_id == own || member.traits.is_ephemeral)
    }

    /// Returns the position that servers have to confirm for all revocations so far. Returns `None`
    /// if no server can tell one device from another.
    pub fn revoked_position(&self) -> Option<RevocationPosition> {
        self.profiles.has_download_keys().then(|| self.ledger.copy().state.access().position())
    }

    /// Returns the lowest position that the next revocation can get.
    pub fn next_position(&self) -> Option<u64> {
        self.revoked_position().map(|position| position.0.saturating_add(1))
    }
}
