//! The VPN servers of this machine, and what `jeton enforce` has said about its PKI.

use std::collections::BTreeSet;
use std::fmt::Debug;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use jeton_api::json::ways_in::{PkiObstacle, PkiQuery, PkiRequests};
use jeton_core::token::UnixSeconds;
use jeton_ledger::{PkiSerial, State};
use jeton_openvpn::findings::{Admissions, former_server_mark, published_path, read_admission};
use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::Instant;

use crate::access::decide::command_lines::CommandLines;
use crate::access::decide::doubt::Doubt;
use crate::access::decide::facts::{AccessFacts, PkiRevoking};
use crate::enforce::instance_names;

/// `jeton enforce` counts as stopped once it has not asked for this long.
const SILENT_AFTER: Duration = Duration::from_secs(10);

/// The settings that bear on access.
#[derive(Clone, Debug, Default)]
pub struct AccessSettings {
    pub config_file: Option<PathBuf>,
    pub servers: Vec<PathBuf>,
    pub named_pkis: Vec<PathBuf>,
    pub ca_cert: Option<PathBuf>,
    pub revokes_in_pki: bool,
    /// Whether new devices get the name of their user as their common name.
    pub has_plain_names: bool,
    pub ignore: Vec<String>,
    /// The certificates that a server refused at the last comparison, for each of its PKIs.
    pub pki_revocations: Arc<[BTreeSet<PkiSerial>]>,
}

/// Says which clients the servers of a machine admit. Tests replace the files with values.
pub(crate) trait AdmissionSource: Debug + Send + Sync {
    /// Reads the servers that `settings` names, and those that run beside them. This may block.
    fn read(&self, settings: &AccessSettings, now: UnixSeconds) -> Admissions;
}

/// The servers' files and processes, or what root has published of them.
#[derive(Debug)]
pub(crate) struct ServerFiles;

impl AdmissionSource for ServerFiles {
    fn read(&self, settings: &AccessSettings, now: UnixSeconds) -> Admissions {
        let publication = settings.config_file.as_deref().map(published_path);
        let AccessSettings { servers, named_pkis, ca_cert, .. } = settings;
        read_admission(servers, named_pkis, publication.as_deref(), ca_cert.as_deref(), now)
    }
}

#[derive(Debug)]
pub struct Machine {
    source: Box<dyn AdmissionSource>,
    settings: watch::Sender<AccessSettings>,
    /// The last report of `jeton enforce`, and its time.
    obstacles: Mutex<Option<(Vec<PkiObstacle>, Instant)>>,
    /// Whether that report said that the CA's key has a passphrase.
    needs_passphrase: AtomicBool,
    /// The certificates that a command has failed to revoke since the service started.
    refused: Mutex<BTreeSet<PkiSerial>>,
    started_at: Instant,
}

impl Machine {
    pub(crate) fn new(source: Box<dyn AdmissionSource>) -> Self {
        Self {
            source,
            settings: watch::Sender::default(),
            obstacles: Mutex::default(),
            needs_passphrase: AtomicBool::default(),
            refused: Mutex::default(),
            started_at: Instant::now(),
        }
    }

    /// Goes by `settings` from now on. The node also calls this when a server's file has changed.
    pub fn configure(&self, settings: AccessSettings) {
        self.settings.send_replace(settings);
    }

    /// Returns a channel that changes with each call of [`Self::configure`].
    pub fn watch(&self) -> watch::Receiver<AccessSettings> {
        self.settings.subscribe()
    }

    /// Returns `true` if root is to revoke certificates in the PKI, and needs no command for that.
    pub fn revokes_in_pki(&self) -> bool {
        !matches!(self.revoking(), PkiRevoking::Off)
            && !self.needs_passphrase.load(Ordering::Relaxed)
    }

    /// Returns `true` if root is to revoke certificates in the PKI, but `jeton enforce` has not
    /// asked for them, although it has had time to start.
    pub fn misses_enforcer(&self) -> bool {
        matches!(self.revoking(), PkiRevoking::Silent) && self.started_at.elapsed() >= SILENT_AFTER
    }

    /// Returns `true` if a setting names a VPN server on this machine, or if root revokes here.
    pub(crate) fn has_named_server(&self) -> bool {
        let has_server = !self.settings.borrow().servers.is_empty();
        has_server || !matches!(self.revoking(), PkiRevoking::Off)
    }

    /// `jeton enforce` follows a change of the setting without a reload of the service.
    fn revoking(&self) -> PkiRevoking {
        let is_set = self.settings.borrow().revokes_in_pki;
        match &*self.obstacles.lock() {
            Some((obstacles, at)) if at.elapsed() < SILENT_AFTER => {
                PkiRevoking::Running(obstacles.clone())
            }
            Some(_) | None if is_set => PkiRevoking::Silent,
            Some(_) | None => PkiRevoking::Off,
        }
    }

    /// Reads what the servers of this machine admit. This blocks.
    pub(super) fn read(&self, now: UnixSeconds) -> AccessFacts {
        let settings = self.settings.borrow().clone();
        let read = self.source.read(&settings, now);
        let AccessSettings { config_file, servers, ignore, .. } = settings;
        let config_file = config_file.and_then(|file| std::path::absolute(file).ok());
        let mut facts = AccessFacts {
            servers: read.servers,
            unnamed: read.unnamed,
            blind_spots: read.blind_spots.into_iter().map(Doubt::ServerUnreadable).collect(),
            former_server_mark: config_file
                .as_deref()
                .map(former_server_mark)
                .filter(|it| it.exists()),
            ca_since: read.ca_since,
            ca: read.ca,
            revoking: self.revoking(),
            refused: self.refused.lock().clone(),
            commands: CommandLines { config_file, has_buttons: false },
            ignore,
            ..AccessFacts::default()
        };
        if servers.is_empty() {
            facts.blind_spots.push(Doubt::NoServer);
        }
        // The servers report under these names, which differ even if their files have the same name.
        for (name, file) in instance_names(&servers).into_iter().zip(&servers) {
            let file = std::path::absolute(file).unwrap_or_else(|_| file.clone());
            if let Some(server) = facts.servers.iter_mut().find(|server| server.file == file) {
                server.name = name;
            }
        }
        facts
    }

    /// Takes the report in `query`. Returns the recorded revocations under the names of their owners,
    /// unless the sender has them.
    pub(crate) fn answer(
        &self,
        query: PkiQuery,
        state: &State,
        now: UnixSeconds,
    ) -> Option<PkiRequests> {
        if let Some(obstacles) = query.obstacles {
            *self.obstacles.lock() = Some((obstacles, Instant::now()));
            self.needs_passphrase.store(query.needs_passphrase, Ordering::Relaxed);
        }
        // The ledger's records limit the size of the set.
        let is_recorded = |serial: &PkiSerial| state.registry().pki_device(*serial).is_some();
        self.refused.lock().extend(query.refused.into_iter().filter(is_recorded));

        let position = state.access().position();
        if query.has == Some(position) {
            return None;
        }

        let mut records: Vec<_> = state.registry().pki_devices().collect();
        records.retain(|record| record.revocation.is_some() && now < record.certificate.not_after);
        records.sort_by_key(|record| record.revocation.map(|request| request.requested_at));
        let certificates = records.iter().map(|record| record.certificate.clone().into()).collect();
        Some(PkiRequests { position, certificates })
    }
}
