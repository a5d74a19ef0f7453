//! What root tells the service about the VPN servers. The service may not read their files, because
//! a file may contain a server's private key.

use std::fs::{self, File, Permissions};
use std::io::{self, Write as _};
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _, fchown};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use jeton_core::os::account::Account;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::os::file_version::{FileMemo, FileStamp, FileWatch};
use jeton_core::os::{durable, input};
use jeton_core::text::plain_text::error_chain;
use jeton_core::token::UnixSeconds;
use jeton_core::x509::Certificate;
use rustix::fs::{AtFlags, CWD, Timespec, Timestamps, UTIME_NOW, utimensat};
use rustix::process::geteuid;
use serde::{Deserialize, Serialize};

use super::duty::Duty;
use super::inspection::ServerInspection;
use super::unnamed::UnnamedServer;
use crate::findings::cas::roots::chains_around;
use crate::pki::PkiIndex;
use crate::pki::reader::{PkiPlaces, PkiReader};
use crate::server::process::ProcessWatch;

/// The version of the format.
const VERSION: u32 = 1;

/// Maximum size in bytes. As JSON, an index takes several times as much space as `index.txt`.
const LEN_MAX: usize = 16 * input::INDEX_MAX;

/// The configuration of the packages' service, and their directory for what can be written anew.
const SERVICE_CONFIG: &str = "/etc/jeton/jeton.toml";
const SERVICE_CACHE: &str = "/var/cache/jeton";

/// After what time the files are read again although none seems to have changed.
const REFRESH: Duration = Duration::from_secs(30);

/// How often to look whether an OpenVPN process has started or ended.
const SEARCH_EVERY: Duration = Duration::from_millis(1_500);

/// For how many seconds after root last looked an inspection counts as current, if the node cannot see
/// the files.
const TRUSTED_S: u64 = 120;

/// After how many seconds root renews the time of an unchanged file, at its next [`REFRESH`].
const RENEWED_S: u64 = TRUSTED_S / 2;

/// After how many seconds without that renewal another publisher does the timed checks, too.
const NEGLECTED_S: u64 = TRUSTED_S - 20;

/// How many seconds root gets to publish a change.
const GRACE_S: u64 = 3;

#[derive(Deserialize, Serialize)]
struct Publication {
    version: u32,
    /// By the canonical path of each configuration; the error says why a file cannot be read.
    servers: Vec<(PathBuf, Result<ServerInspection, String>)>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pkis: Vec<PkiIndex>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    unnamed: Vec<UnnamedServer>,
    /// The certificates of jeton's present and former CAs, and of the CAs above them, in PEM.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    chains: String,
}

impl Publication {
    fn read(path: &Path) -> Option<Arc<Self>> {
        static LAST: FileMemo<Publication> = FileMemo::empty();
        LAST.get(path, || {
            let all: Self = serde_json::from_slice(&input::regular(path, LEN_MAX).ok()?).ok()?;
            (all.version == VERSION).then_some(all)
        })
    }
}

/// Returns the running servers that no setting names, if root has published any file at `path`.
pub(in crate::findings) fn unnamed_servers(path: &Path) -> Option<Vec<UnnamedServer>> {
    Some(Publication::read(path)?.unnamed.clone())
}

/// Returns the chains of jeton's present CA in `ca_file`, and of its former CAs. The service loses
/// its access to a former CA, so root's `publication` contains them, too.
pub(in crate::findings) fn ca_chains(
    ca_file: &Path,
    publication: Option<&Path>,
) -> Vec<Certificate> {
    let mut chains = chains_around(ca_file);
    if let Some(all) = publication.filter(|_| !geteuid().is_root()).and_then(Publication::read) {
        chains.extend(Certificate::parse_pem(all.chains.as_bytes()).flatten());
    }
    chains
}

/// Returns the file that is published for the configuration `config`: `jeton.openvpn.json` beside
/// `jeton.toml`. It changes with each revocation, so the packaged service has it outside `/etc`.
pub fn published_path(config: &Path) -> PathBuf {
    let cache = Path::new(SERVICE_CACHE);
    if is_packaged(config) && cache.is_dir() {
        return cache.join("jeton.openvpn.json");
    }
    config.with_extension("openvpn.json")
}

/// Returns the file beside `config` whose existence says that a former machine's VPN server may still
/// run. `jeton restore` writes it, and the administrator deletes it.
pub fn former_server_mark(config: &Path) -> PathBuf {
    config.with_file_name("former-server")
}

/// Returns `true` if `config` is the configuration of the packaged service.
fn is_packaged(config: &Path) -> bool {
    let Ok(packaged) = fs::canonicalize(SERVICE_CONFIG) else { return false };
    config.canonicalize().is_ok_and(|config| config == packaged)
}

fn key(server: &Path) -> PathBuf {
    std::path::absolute(server).unwrap_or_else(|_| server.to_owned())
}

/// Keeps the published file current.
#[derive(Debug)]
pub struct Publisher {
    config: PathBuf,
    path: PathBuf,
    servers: Vec<PathBuf>,
    ca_file: Option<PathBuf>,
    reader: u32,
    keeps_cache: bool,
    /// The files of the servers.
    watch: FileWatch,
    pki_places: PkiPlaces,
    pki_reader: PkiReader,
    /// The indexes that were last published.
    pkis: Arc<[PkiIndex]>,
    processes: ProcessWatch,
    next_search: Instant,
    duty: Duty,
}

impl Publisher {
    /// Makes a publisher of `servers` for the user `reader`, whose node has the file `config`.
    pub fn new(config: &Path, servers: &[PathBuf], reader: u32) -> Self {
        Self {
            config: config.to_owned(),
            path: published_path(config),
            servers: servers.to_vec(),
            ca_file: None,
            reader,
            keeps_cache: false,
            watch: FileWatch::default(),
            pki_places: PkiPlaces::default(),
            pki_reader: PkiReader::default(),
            pkis: Arc::default(),
            processes: ProcessWatch::default(),
            next_search: Instant::now(),
            duty: Duty::Unclaimed,
        }
    }

    /// Also publishes the certificates of these PKIs.
    pub fn with_pkis(self, pki_places: PkiPlaces) -> Self {
        Self { pki_places, ..self }
    }

    /// Where no server is named, publishes the running servers that trust jeton's CA in `ca_file`.
    pub fn with_ca(self, ca_file: Option<&Path>) -> Self {
        Self { ca_file: ca_file.map(Path::to_owned), ..self }
    }

    /// Also creates the service's cache directory whenever it is missing, if the published file or
    /// one of the files that the service has `written` is in it.
    pub fn with_cache_for<'a>(self, written: impl IntoIterator<Item = &'a PathBuf>) -> Self {
        let is_cached = |path: &PathBuf| path.starts_with(SERVICE_CACHE);
        let keeps_cache = is_cached(&self.path) || written.into_iter().any(is_cached);
        Self { keeps_cache, ..self }
    }

    /// Mends an emptied `/var/cache`, as systemd does when the service starts.
    fn restore_cache(&mut self) -> io::Result<()> {
        let cache = Path::new(SERVICE_CACHE);
        let is_lost = match cache.symlink_metadata() {
            Ok(found) => found.is_dir() && found.uid() == 0 && is_packaged(&self.config),
            Err(_) => true,
        };
        if is_lost {
            durable::create_dirs(cache, 0o755)?;
            let dir = File::open(cache)?;
            dir.set_permissions(Permissions::from_mode(0o755))?;
            let group = Account::with_groups(self.reader).groups.first().copied();
            fchown(&dir, Some(self.reader), group)?;
        }
        self.path = published_path(&self.config);
        Ok(())
    }

    /// Returns `true` if an OpenVPN process has started or ended since the last search. The next
    /// [`refresh`](Self::refresh) then reads the servers again.
    pub fn have_processes_changed(&mut self) -> bool {
        if self.time_left() != Some(Duration::ZERO) {
            return false;
        }
        let has_changed = self.processes.has_changed();
        self.next_search = Instant::now() + SEARCH_EVERY;
        if has_changed {
            self.watch = FileWatch::default();
        }
        has_changed
    }

    /// Returns how soon to look at the processes again, because no event announces a new one.
    /// Returns `None` while another publisher does that.
    pub fn time_left(&self) -> Option<Duration> {
        self.duty.is_own().then(|| self.next_search.saturating_duration_since(Instant::now()))
    }

    /// Publishes what has changed, and returns whether anything has. While nothing changes, it
    /// reads only metadata.
    pub fn refresh(&mut self) -> io::Result<bool> {
        let is_changed = self.publish_if_due().inspect_err(|_| self.duty = Duty::Unclaimed)?;
        self.duty.claim(&self.path, SystemClock.now().minus(NEGLECTED_S));
        Ok(is_changed)
    }

    fn publish_if_due(&mut self) -> io::Result<bool> {
        if self.keeps_cache {
            self.restore_cache()?;
        }
        let pkis = self.pki_reader.read(&self.pki_places);
        let max_age = if self.duty.is_own() { REFRESH } else { Duration::MAX };
        let is_due = self.have_processes_changed() || self.watch.is_due(max_age);
        let published_at = FileStamp::new(&self.path).changed_at();
        if Arc::ptr_eq(&pkis, &self.pkis) && !is_due && published_at.is_some() {
            return Ok(false);
        }

        let mut stamps = Vec::new();
        let mut servers = Vec::new();
        for file in &self.servers {
            let inspection =
                ServerInspection::read_and_watch(file, &self.pki_places.dirs, &mut stamps)
                    .map_err(|error| error_chain(&error));
            servers.push((key(file), inspection));
        }
        let named: Vec<_> = servers.iter().filter_map(|(_, read)| read.as_ref().ok()).collect();
        let unnamed =
            UnnamedServer::find_all(&self.servers, &named, self.ca_file.as_deref(), &mut stamps);
        let chains = self.ca_file.iter().flat_map(|file| chains_around(file));
        let chains = chains.map(|ca| ca.to_pem()).collect();
        let publication =
            Publication { version: VERSION, servers, pkis: pkis.to_vec(), unnamed, chains };
        let text = serde_json::to_vec(&publication)?;
        let is_changed = !self.has(&text);
        if is_changed {
            self.write(&text)?;
        } else if published_at
            .is_none_or(|at| at.get().abs_diff(SystemClock.now().get()) >= RENEWED_S)
        {
            let now = Timespec { tv_sec: 0, tv_nsec: UTIME_NOW };
            let times = Timestamps { last_access: now, last_modification: now };
            utimensat(CWD, &self.path, &times, AtFlags::SYMLINK_NOFOLLOW)?;
        }

        self.watch = FileWatch::from_stamps(stamps);
        self.pkis = pkis;
        Ok(is_changed)
    }

    fn has(&self, text: &[u8]) -> bool {
        self.path.symlink_metadata().is_ok_and(|data| data.is_file() && data.uid() == self.reader)
            && input::regular(&self.path, LEN_MAX).is_ok_and(|old| *old == text)
    }

    fn write(&self, text: &[u8]) -> io::Result<()> {
        let dir = durable::parent(&self.path);
        let mut new = tempfile::NamedTempFile::with_suffix_in(".jeton-tmp", dir)?;
        new.write_all(text)?;
        new.as_file().set_permissions(Permissions::from_mode(0o400))?;
        fchown(new.as_file(), Some(self.reader), None)?;
        new.as_file().sync_all()?;
        new.persist(&self.path).map_err(|error| error.error)?;
        File::open(dir)?.sync_all()
    }
}

/// The PKIs that root has published, kept until the file changes.
#[derive(Debug, Default)]
pub struct PublishedPkis {
    /// The file as it was last read, and whether root had stopped updating it.
    read: Option<(FileStamp, bool)>,
    pkis: Arc<[PkiIndex]>,
}

impl PublishedPkis {
    /// Returns the PKIs in the file at `path`. Each has a doubt if root no longer updates the file.
    /// The result is the same `Arc` while they are unchanged.
    pub fn read(&mut self, path: &Path) -> Arc<[PkiIndex]> {
        let stamp = FileStamp::new(path);
        let stopped_at = stamp.changed_at().filter(|at| at.plus(TRUSTED_S) < SystemClock.now());
        let current = Some((stamp, stopped_at.is_some()));
        if self.read == current {
            return Arc::clone(&self.pkis);
        }

        let mut pkis = Publication::read(path).map(|all| all.pkis.clone()).unwrap_or_default();
        if let Some(published_at) = stopped_at {
            for pki in &mut pkis {
                pki.doubt.get_or_insert_with(|| format!(
                    "the users of the PKI {} are as of {published_at}, because neither `jeton enforce` \
                     nor `jeton config grant --follow` runs",
                    pki.dir.display()
                ));
            }
        }
        self.read = current;
        if *self.pkis != *pkis {
            self.pkis = pkis.into();
        }
        Arc::clone(&self.pkis)
    }
}

/// A published inspection, and whether the files are still as root saw them.
pub(in crate::findings) struct PublishedInspection {
    pub(in crate::findings) inspection: Result<ServerInspection, String>,
    pub(in crate::findings) is_current: bool,
    /// When to look again, because root may be about to publish a change.
    pub(in crate::findings) due: Option<UnixSeconds>,
}

impl PublishedInspection {
    /// Reads what is published at `path` about `server`. A file of another version counts as
    /// missing: root writes it anew whenever the service starts.
    pub(in crate::findings) fn read(path: &Path, server: &Path, now: UnixSeconds) -> Option<Self> {
        let all = Publication::read(path)?;
        let wanted = key(server);
        let inspection = all.servers.iter().find(|(file, _)| *file == wanted)?.1.clone();
        let is_recent =
            FileStamp::new(path).changed_at().is_some_and(|at| now <= at.plus(TRUSTED_S));

        let mut is_current = is_recent || inspection.is_ok();
        let mut due = None;
        for stamp in inspection.iter().flat_map(|inspection| &inspection.stamps) {
            let is_hidden = fs::metadata(&stamp.path)
                .is_err_and(|error| error.kind() == io::ErrorKind::PermissionDenied);
            if is_hidden {
                is_current &= is_recent;
            } else if !stamp.is_original_current() {
                let end = FileStamp::new(&stamp.path).changed_at().map(|at| at.plus(GRACE_S));
                let end = end.filter(|end| now < *end);
                is_current &= end.is_some();
                due = due.max(end);
            }
        }
        Some(Self { inspection, is_current, due })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn publishes_again_when_the_included_file_of_an_unreadable_server_changes() {
        let dir = tempfile::tempdir().unwrap();
        let (server, more) = (dir.path().join("server.conf"), dir.path().join("more.conf"));
        fs::write(&server, "dev tun\ntls-server\nconfig more.conf\n").unwrap();
        let (config, own) = (dir.path().join("jeton.toml"), geteuid().as_raw());
        let mut publisher = Publisher::new(&config, std::slice::from_ref(&server), own);
        let mut published = || {
            assert_eq!([publisher.refresh().unwrap(), publisher.refresh().unwrap()], [true, false]);
            let now = UnixSeconds::new(0);
            PublishedInspection::read(&published_path(&config), &server, now).unwrap().inspection
        };
        assert!(published().unwrap_err().contains("cannot include"));
        fs::write(&more, "port none\n").unwrap();
        assert!(published().unwrap_err().contains("more.conf:1"));
        fs::write(&more, "port 443\n").unwrap();
        assert_eq!(published().unwrap().server.files, [server.clone(), more]);
    }

    #[test]
    fn a_second_publisher_follows_the_files_but_searches_for_no_process() {
        let dir = tempfile::tempdir().unwrap();
        let (config, server) = (dir.path().join("jeton.toml"), dir.path().join("server.conf"));
        let own = geteuid().as_raw();
        let [first, mut second] = [true, false].map(|is_news| {
            let mut publisher = Publisher::new(&config, std::slice::from_ref(&server), own);
            assert_eq!(publisher.refresh().unwrap(), is_news);
            publisher
        });
        assert!(first.time_left().is_some() && second.time_left().is_none());

        fs::write(&server, "dev tun\ntls-server\n").unwrap();
        assert!(second.refresh().unwrap());
    }

    #[test]
    fn reads_and_writes_version_1() {
        let stored = include_str!("../../../../../tests/data/published-1.json");
        let all: Publication = serde_json::from_str(stored).unwrap();
        let [(file, Ok(inspection))] = &all.servers[..] else { panic!("one server is published") };
        assert_eq!((all.version, file), (VERSION, &inspection.server.file));
        assert_eq!(inspection.server.crl_file(), Some(&"/etc/openvpn/server/crl.pem".into()));
        assert_eq!(serde_json::to_string(&all).unwrap(), stored);
    }
}
