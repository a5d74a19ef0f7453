//! Where the facts about the ways in come from, and what `jeton enforce` has said about the PKI.

use std::path::PathBuf;
use std::time::{Duration, Instant};

use jeton_core::token::UnixSeconds;
use jeton_ledger::{RevocationPosition, State};
use jeton_openvpn::findings::{published_path, read_admission};
use parking_lot::Mutex;

use crate::access::decide::verdict::NO_SERVER;
use crate::access::decide::{AccessFacts, PkiRevoking};
use crate::api::ways_in::{PkiObstacle, PkiQuery, PkiRequests};
use crate::enforce::instance_names;

/// `jeton enforce` counts as stopped once it has not asked for this long.
const SILENT_AFTER: Duration = Duration::from_secs(10);

/// The settings that bear on the ways in.
#[derive(Clone, Debug, Default)]
pub(crate) struct AccessSettings {
    pub(crate) config_file: Option<PathBuf>,
    pub(crate) servers: Vec<PathBuf>,
    pub(crate) ca_cert: Option<PathBuf>,
    pub(crate) revokes_in_pki: bool,
}

/// How far this node has looked for blocks and last days that concern its PKIs.
#[derive(Debug)]
pub(crate) struct BlockCursor {
    pub(super) position: RevocationPosition,
    /// Earlier revocations are left alone.
    pub(super) not_before: UnixSeconds,
    /// The node may have dealt with a revocation from before this time in an earlier run.
    pub(super) started_at: UnixSeconds,
}

impl BlockCursor {
    /// For how many seconds before its stop a node may have left blocks unfinished, also as an older
    /// jeton.
    const UNFINISHED_S: u64 = 86_400;

    /// Returns the cursor of a node that starts `now` with `state`.
    pub(crate) fn at_start(state: &State, now: UnixSeconds) -> Self {
        let not_before = state.log_time().minus(Self::UNFINISHED_S);
        Self { position: RevocationPosition::default(), not_before, started_at: now }
    }
}

#[derive(Debug, Default)]
pub(crate) struct AccessSources {
    settings: Mutex<AccessSettings>,
    /// The last report of `jeton enforce`, and its time.
    obstacles: Mutex<Option<(Vec<PkiObstacle>, Instant)>>,
}

impl AccessSources {
    /// Goes by `settings` from now on.
    pub(crate) fn configure(&self, settings: AccessSettings) {
        *self.settings.lock() = settings;
    }

    /// Returns `true` if root is to revoke certificates in the PKI.
    pub(crate) fn revokes_in_pki(&self) -> bool {
        let is_set = self.settings.lock().revokes_in_pki;
        is_set || self.obstacles.lock().as_ref().is_some_and(|(_, at)| at.elapsed() < SILENT_AFTER)
    }

    /// Returns `true` if a setting names a VPN server on this machine, or if root revokes here.
    pub(crate) fn is_beside_server(&self) -> bool {
        let has_server = !self.settings.lock().servers.is_empty();
        has_server || self.revokes_in_pki()
    }

    /// Reads what the servers of this machine admit. This blocks.
    pub(super) fn read(&self, now: UnixSeconds) -> AccessFacts {
        let AccessSettings { config_file, servers, ca_cert, revokes_in_pki } =
            self.settings.lock().clone();
        let publication = config_file.as_deref().map(published_path);
        let read = read_admission(&servers, publication.as_deref(), ca_cert.as_deref(), now);
        let mut facts = AccessFacts {
            servers: read.servers,
            unnamed: read.unnamed,
            blind_spots: read.blind_spots,
            ca_since: read.ca_since,
            ..AccessFacts::default()
        };
        if servers.is_empty() {
            facts.blind_spots.push(NO_SERVER.to_owned());
        }
        // The servers report under these names, which differ even if their files have the same name.
        for (name, file) in instance_names(&servers).into_iter().zip(&servers) {
            let file = std::path::absolute(file).unwrap_or_else(|_| file.clone());
            if let Some(server) = facts.servers.iter_mut().find(|server| server.file == file) {
                server.name = name;
            }
        }

        facts.config_file = config_file.and_then(|file| std::path::absolute(file).ok());
        // `jeton enforce` follows a change of the setting without a reload of the service.
        facts.revoking = match &*self.obstacles.lock() {
            Some((obstacles, at)) if at.elapsed() < SILENT_AFTER => {
                PkiRevoking::Running(obstacles.clone())
            }
            Some(_) | None if revokes_in_pki => PkiRevoking::Silent,
            Some(_) | None => PkiRevoking::Off,
        };
        facts
    }

    /// Takes the report in `query`. Returns the recorded revocations, unless the sender has them.
    pub(crate) fn answer(
        &self,
        query: PkiQuery,
        state: &State,
        now: UnixSeconds,
    ) -> Option<PkiRequests> {
        if let Some(obstacles) = query.obstacles {
            *self.obstacles.lock() = Some((obstacles, Instant::now()));
        }
        let position = state.access().position();
        if query.has == Some(position) {
            return None;
        }

        let mut records: Vec<_> = state.registry().pki_devices().collect();
        records.retain(|record| record.revocation.is_some() && now < record.certificate.not_after);
        records.sort_by_key(|record| record.revocation.map(|request| request.requested_at));
        let certificates = records.iter().map(|record| record.certificate.clone()).collect();
        Some(PkiRequests { position, certificates })
    }
}
