//! A server's configuration, together with the public content of the files that it names.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::{fs, io};

use jeton_core::os::account::Account;
use jeton_core::os::acl::{ENTER, READ};
use jeton_core::os::file_version::FileStamp;
use jeton_core::os::input;
use jeton_core::token::UnixSeconds;
use jeton_core::x509::openssl::{certificates_in, crls_in, decimal_serial};
use serde::{Deserialize, Serialize};
use zeroize::Zeroizing;

use super::pki_inspection::PkiInspection;
use super::tmp_dir;
use super::user_files::{self, UserFiles};
use crate::findings::AccessFiles;
use crate::findings::server_checks::task_limit;
use crate::pki::UntrustedPki;
use crate::server::process::ServerProcess;
use crate::server::{
    ConfigLine, CrlVerify, FixedAddress, PemSource, Restart, ServerError, VpnServer, key_digest,
};

/// The most entries of a directory that are looked at.
const ENTRIES_MAX: usize = 200_000;

/// The most files of `client-config-dir` that are read, and watched for a change.
const CLIENT_FILES_MAX: usize = 256;

/// Why a running server cannot use a file.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub(in crate::findings) enum FileObstacle {
    Missing,
    /// The server's user may not open this file, or enter this directory.
    Closed(PathBuf),
}

/// What is known of one server. It has no secret. Certificates and CRLs are in base64; `None`
/// stands for what could not be read.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub struct ServerInspection {
    pub server: VpnServer,
    /// When the server's process started, if it was found.
    pub started_at: Option<UnixSeconds>,
    /// Whether the process may have started with other files, even if only a comment differs. See
    /// [`Self::restart`] for whether that matters.
    pub(in crate::findings) is_older: bool,
    /// `None` if it follows from `is_older`. A published file may lack this.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(in crate::findings) restart: Option<Restart>,
    /// Whether the process is older than its configuration.
    #[serde(skip)]
    pub is_config_newer: bool,
    /// Whether only the `ctime` of a file keeps [`Self::restart`] from being `NotNeeded`.
    #[serde(skip)]
    pub(in crate::findings) is_only_ctime_newer: bool,
    /// What only the reader watches: the server's secret files, and the directory of the process in
    /// `/proc` if a finding lasts until a restart removes it.
    #[serde(skip)]
    pub(in crate::findings) unpublished_stamps: Vec<FileStamp>,
    /// Whether the command line has options that may affect clients, and that `server` lacks.
    pub(in crate::findings) has_other_options: bool,
    /// The CAs that the server trusts.
    #[serde(rename = "authorities")]
    pub(in crate::findings) trusted_cas: Option<Vec<String>>,
    /// The server's certificate, and then the intermediate certificates that it sends.
    pub(in crate::findings) certificates: Option<Vec<String>>,
    #[serde(rename = "lists")]
    pub(in crate::findings) crls: Option<Vec<String>>,
    /// The CRLs that have left the file, and that the process may still prefer to those in it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(in crate::findings) replaced_crls: Vec<String>,
    /// The CRLs of the `crl-verify` lines that a later line overrides.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(in crate::findings) ignored_crls: Vec<String>,
    pub(in crate::findings) crl_obstacle: Option<FileObstacle>,
    /// Whether the CRL file was written after the process started.
    pub(in crate::findings) is_crl_newer: bool,
    /// The names in the directory of `crl-verify DIR dir`.
    pub(in crate::findings) revoked_serials: BTreeSet<String>,
    /// The digest of each key in `server.control_keys`.
    pub(in crate::findings) key_digests: Vec<Option<String>>,
    /// The names in `client-config-dir`, each with whether its file says `disable`.
    pub(in crate::findings) client_files: Option<BTreeMap<String, bool>>,
    /// The first path of `client-config-dir` that the server's user cannot open. The server takes
    /// a closed file for missing.
    pub(in crate::findings) closed_client_file: Option<PathBuf>,
    /// The names of all closed files there.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(in crate::findings) closed_client_names: Vec<String>,
    /// The addresses in those files, if the server also gives addresses from a pool.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub fixed_addresses: Vec<FixedAddress>,
    #[serde(default, skip_serializing_if = "UserFiles::is_empty")]
    pub(in crate::findings) user_files: UserFiles,
    /// The first closed path of `capath`, which the server reads when a client connects.
    #[serde(rename = "closed_authority_file")]
    pub(in crate::findings) closed_ca_file: Option<PathBuf>,
    /// The lines whose programs the server cannot run, each with the program.
    pub(in crate::findings) program_obstacles: Vec<(ConfigLine, PathBuf, FileObstacle)>,
    /// The temporary directory, if `tls-crypt-v2-verify` needs it and it is full.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(in crate::findings) full_tmp_dir: Option<PathBuf>,
    /// The limit on the tasks of the server's user, if it is too low for the gate.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(in crate::findings) low_task_limit: Option<usize>,
    /// The version of the server's OpenVPN, if it reads only the first CRL of a file.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(in crate::findings) old_version: Option<String>,
    /// The PKI that has issued the server's certificate, or else the first that the server trusts.
    #[serde(flatten)]
    pub(in crate::findings) main_pki: Option<PkiInspection>,
    /// The PKIs of the server's other CAs.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(in crate::findings) other_pkis: Vec<PkiInspection>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(in crate::findings) untrusted_pkis: Vec<UntrustedPki>,
    #[serde(default, skip_serializing_if = "AccessFiles::is_empty")]
    pub(in crate::findings) access: AccessFiles,
    /// The files that could not be read, each with the error.
    pub(in crate::findings) unread: Vec<(PathBuf, String)>,
    /// All files that were looked at.
    pub(in crate::findings) stamps: Vec<FileStamp>,
}

impl ServerInspection {
    /// Reads the server that is started with `file`. Adds the files that the result depends on to
    /// `watched`, also if the result is an error.
    pub(in crate::findings) fn read_and_watch(
        file: &Path,
        named_pkis: &[PathBuf],
        watched: &mut Vec<FileStamp>,
    ) -> Result<Self, ServerError> {
        let server = VpnServer::read_noting(file, |path| watched.push(FileStamp::new(path)))?;
        let inspection = Self::read_with_pkis(server, named_pkis);
        watched.extend(inspection.all_stamps());
        Ok(inspection)
    }

    /// Returns the files that this inspection depends on, as they were when they were read.
    pub fn all_stamps(&self) -> Vec<FileStamp> {
        self.stamps.iter().chain(&self.unpublished_stamps).cloned().collect()
    }

    /// Returns whether the running server needs a restart to match its files.
    pub fn restart(&self) -> Restart {
        self.restart.clone().unwrap_or_else(|| Restart::by_dates(self.is_older))
    }

    /// Reads the files that `server` names, as far as this user may. Root also records what a new
    /// process has loaded, for [`Self::restart`].
    pub fn read(server: VpnServer) -> Self {
        Self::read_with_pkis(server, &[])
    }

    /// Like [`Self::read`], but also considers the `named_pkis`, which need not be near the server.
    pub fn read_with_pkis(server: VpnServer, named_pkis: &[PathBuf]) -> Self {
        let stamps = server.files.iter().map(|file| FileStamp::new(file)).collect();
        let mut inspection = Self { stamps, ..Self::default() };
        inspection.read_certificates(&server);
        inspection.read_control_keys(&server);

        // The files that are stamped so far are the files that the server reads only at its start.
        let process = server.current_process();
        if let Some(process) = &process {
            inspection.has_other_options =
                server.process != Some(process.id()) && may_affect_clients(process);
            inspection.compare_with(&server, process);
        }

        inspection.read_version(&server, process.as_ref());
        inspection.read_crls(&server);
        inspection.read_replaced_crls(&server);
        inspection.read_ignored_crls(&server);
        inspection.read_ca_directory(&server);
        inspection.read_client_files(&server);
        (inspection.user_files, inspection.fixed_addresses) = user_files::read(&server);
        inspection.check_programs(&server);
        inspection.read_pkis(&server, named_pkis);
        inspection.untrusted_pkis = UntrustedPki::read_all(&server, named_pkis);
        inspection.access = AccessFiles::read(&server);
        if server.gate.command.is_some() {
            inspection.full_tmp_dir = tmp_dir::find_full(&server, process.as_ref());
        }
        if server.asks_gate() {
            inspection.low_task_limit = process.as_ref().and_then(task_limit::find_low);
        }
        if inspection.awaits_next_process() {
            inspection.unpublished_stamps.extend(process.map(|it| FileStamp::new(&it.entry)));
        }
        Self { server, ..inspection }
    }

    /// Returns `true` if the directory of `crl-verify DIR dir` revokes this serial number.
    pub(in crate::findings) fn has_serial_file(&self, serial: &[u8]) -> bool {
        !self.revoked_serials.is_empty() && self.revoked_serials.contains(&decimal_serial(serial))
    }

    /// Returns `true` if the server's user can reach the CRL file, but may not read it.
    pub(in crate::findings) fn is_crl_file_closed(&self) -> bool {
        let Some(FileObstacle::Closed(place)) = &self.crl_obstacle else { return false };
        // The service may be unable to look at a place that root has published.
        place.is_file()
            || (!place.is_dir()
                && self.server.crl_file().is_some_and(|file| file.file_name() == place.file_name()))
    }

    /// Returns the user and the group of the server, if it drops the privileges of root.
    pub fn account(server: &VpnServer) -> Option<Account> {
        let group = server.group.as_ref().map(|group| group.value.as_str());
        Account::after_change(&server.user.as_ref()?.value, group)
    }

    /// Returns the place above which the running server needs no access: its root directory. A
    /// container reaches its volumes without the directories above them.
    pub fn root(server: &VpnServer) -> &Path {
        match &server.chroot {
            Some(jail) => &jail.value,
            None if server.mounted_at.is_some() => &server.file,
            None => Path::new("/"),
        }
    }

    /// Returns the place that keeps the server's user from the access `bits` to `path`. A path
    /// below the working directory counts as relative.
    fn closed(&mut self, server: &VpnServer, path: &Path, bits: u16) -> Option<PathBuf> {
        let is_below = Self::root(server) == Path::new("/") && path.starts_with(&server.directory);
        let start = if is_below { &server.directory } else { Self::root(server) };
        let closed = Self::account(server)?.obstacle(path, start, bits)?;
        self.stamps.push(FileStamp::new(&closed));
        Some(closed)
    }

    /// Looks at the programs that have to admit each client. A container's programs are not visible.
    fn check_programs(&mut self, server: &VpnServer) {
        if server.mounted_at.is_some() {
            return;
        }

        let scripts = server.name_rules.iter().map(|rule| (&rule.place, rule.program.as_ref()));
        let gate = server.gate.command.iter().map(|line| (&line.place, line.value.first()));
        for (place, named) in scripts.chain(gate) {
            let Some(program) = named.map(|named| server.path_while_running(named)) else {
                continue;
            };
            self.stamps.push(FileStamp::new(&program));
            let obstacle = match program.try_exists() {
                Ok(false) => Some(FileObstacle::Missing),
                Ok(true) | Err(_) => self.closed(server, &program, ENTER).map(FileObstacle::Closed),
            };
            self.program_obstacles.extend(obstacle.map(|why| (place.clone(), program, why)));
        }
    }

    /// Stamps `path`, reads it, and records an error.
    fn note<T>(&mut self, path: &Path, read: impl FnOnce() -> io::Result<T>) -> Option<T> {
        self.stamps.push(FileStamp::new(path));
        read().inspect_err(|error| self.unread.push((path.to_owned(), error.to_string()))).ok()
    }

    fn read_file(&mut self, path: &Path) -> Option<Zeroizing<Vec<u8>>> {
        self.note(path, || input::regular_or_linked(path, input::LIST_MAX))
    }

    fn read_names(&mut self, dir: &Path) -> Option<BTreeSet<String>> {
        let entries = self.note(dir, || fs::read_dir(dir))?.take(ENTRIES_MAX);
        Some(entries.filter_map(|entry| entry.ok()?.file_name().into_string().ok()).collect())
    }

    fn certificates_from(&mut self, source: &PemSource) -> Option<Vec<String>> {
        match source {
            PemSource::File(path) => Some(certificates_in(&self.read_file(path)?)),
            PemSource::Inline(text) => Some(certificates_in(text.as_bytes())),
        }
    }

    pub(in crate::findings) fn read_certificates(&mut self, server: &VpnServer) {
        self.trusted_cas = match &server.ca {
            Some(ca) => self.certificates_from(&ca.value),
            None => server.pkcs12.is_none().then(Vec::new),
        };
        let own = server.cert.as_ref().and_then(|cert| self.certificates_from(&cert.value));
        let extra = match &server.extra_certs {
            Some(extra) => self.certificates_from(&extra.value),
            None => Some(Vec::new()),
        };
        let own = own.filter(|own| !own.is_empty());
        self.certificates = own.zip(extra).map(|(own, extra)| [own, extra].concat());
    }

    pub(super) fn read_control_keys(&mut self, server: &VpnServer) {
        for key in &server.control_keys {
            let digest = key.inline_digest.clone().or_else(|| {
                let bytes = self.read_file(&key.file)?;
                key_digest(&Zeroizing::new(String::from_utf8_lossy(&bytes).into_owned()))
            });
            self.key_digests.push(digest);
        }
    }

    /// Reads `capath`, in which OpenSSL finds `HASH.0` and the CRL `HASH.r0`.
    fn read_ca_directory(&mut self, server: &VpnServer) {
        let Some(dir) = server.ca_directory.as_ref().map(|dir| &dir.value) else { return };
        let Some(names) = self.read_names(dir) else {
            self.trusted_cas = None;
            return;
        };
        let is_hashed = |name: &&String| {
            name.split_once('.')
                .is_some_and(|(hash, _)| hash.len() == 8 && u32::from_str_radix(hash, 16).is_ok())
        };
        for name in names.iter().filter(is_hashed) {
            if let Some(closed) = self.closed(server, &dir.join(name), READ) {
                self.closed_ca_file.get_or_insert(closed);
                continue;
            }
            let Some(pem) = self.read_file(&dir.join(name)) else {
                self.trusted_cas = None;
                continue;
            };
            self.trusted_cas.iter_mut().for_each(|all| all.extend(certificates_in(&pem)));
            let crls = crls_in(&pem);
            if !crls.is_empty() {
                self.crls.get_or_insert_default().extend(crls);
            }
        }
    }

    pub(super) fn read_crls(&mut self, server: &VpnServer) {
        match server.crl.as_ref().map(|crl| &crl.value) {
            None => {}
            Some(CrlVerify::Inline(text)) => self.crls = Some(crls_in(text.as_bytes())),
            Some(CrlVerify::Directory(dir)) => {
                self.revoked_serials = self.read_names(dir).unwrap_or_default();
            }
            Some(CrlVerify::File(file)) if matches!(file.try_exists(), Ok(false)) => {
                self.stamps.push(FileStamp::new(file));
                self.crl_obstacle = Some(FileObstacle::Missing);
            }
            Some(CrlVerify::File(file)) => {
                self.crls = self.read_file(file).map(|pem| crls_in(&pem));
                let is_from_directory =
                    server.crl_is_relative && Self::root(server) == Path::new("/");
                let start = if is_from_directory { &server.directory } else { Self::root(server) };
                let closed =
                    Self::account(server).and_then(|user| user.obstacle(file, start, READ));
                self.stamps.extend(closed.as_deref().map(FileStamp::new));
                self.crl_obstacle = closed.map(FileObstacle::Closed);
            }
        }
    }

    /// The server never opens these files, so a file that cannot be read is no error.
    fn read_ignored_crls(&mut self, server: &VpnServer) {
        for line in &server.overridden_crls {
            match &line.value {
                CrlVerify::Inline(text) => self.ignored_crls.extend(crls_in(text.as_bytes())),
                CrlVerify::File(file) => {
                    self.stamps.push(FileStamp::new(file));
                    let pem = input::regular_or_linked(file, input::LIST_MAX).unwrap_or_default();
                    self.ignored_crls.extend(crls_in(&pem));
                }
                CrlVerify::Directory(_) => {}
            }
        }
    }

    fn read_client_files(&mut self, server: &VpnServer) {
        let Some(dir) = server.client_config_dir.as_ref().map(|dir| &dir.value) else { return };
        if matches!(dir.try_exists(), Ok(false)) {
            self.stamps.push(FileStamp::new(dir));
            self.client_files = Some(BTreeMap::new());
            return;
        }
        let Some(names) = self.read_names(dir) else { return };

        let mut files = BTreeMap::new();
        for (index, name) in names.into_iter().enumerate() {
            let path = dir.join(&name);
            if index >= CLIENT_FILES_MAX {
                files.insert(name, false);
            } else if let Some(closed) = self.closed(server, &path, READ) {
                self.closed_client_file.get_or_insert(closed);
                self.closed_client_names.push(name);
            } else {
                self.stamps.push(FileStamp::new(&path));
                files.insert(name, says_disable(&path));
            }
        }
        self.client_files = Some(files);
    }
}

fn says_disable(client_file: &Path) -> bool {
    let text = input::text(client_file, input::SETTINGS_MAX).unwrap_or_default();
    text.lines().any(|line| matches!(line.split_whitespace().next(), Some("disable" | "--disable")))
}

/// Returns `true` if the command line of `process` has an option that may affect clients.
fn may_affect_clients(process: &ServerProcess) -> bool {
    const HARMLESS: [&str; 15] = [
        "cd",
        "cipher",
        "config",
        "daemon",
        "disable-dco",
        "log",
        "log-append",
        "management",
        "mute",
        "status",
        "status-version",
        "suppress-timestamps",
        "syslog",
        "verb",
        "writepid",
    ];
    process.option_names().iter().any(|name| !HARMLESS.contains(&name.as_str()))
}
