//! Chooses the files of a backup, and writes the archive.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::io::{self, Seek as _, Write};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf, absolute};

use jeton_access::activity::audit_files;
use jeton_access::enforce::kept_path;
use jeton_core::failure::{Failure, SUDO};
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::os::{copies, durable, file_access};
use jeton_core::profile::server::option_list::OptionList;
use jeton_core::text::counted;
use jeton_ledger::raft::{DailyBackups, OpenError, encode_backup};
use jeton_mint::keys::passphrase::PassphraseArgs;
use jeton_openvpn::pki::is_world_writable;
use jeton_openvpn::server::VpnServer;
use jeton_service::node::config::{Config, ProfilesConfig};
use jeton_service::node::opening::explain_ledger_of;
use rustix::process::geteuid;

use super::archive::{BackupArchive, BackupManifest};
use super::certbot::Lineage;
use super::collecting::FileCollector;
use super::impact::servers_around;
use super::old_address;
use super::placing::HostFiles;
use crate::grant;
use crate::host::server_files;
use crate::recovery::damaged_ledger::{SURVIVING_FILES, time_in_name};
use crate::recovery::reading::read_ledger;
use crate::recovery::unprivileged::{as_controller_of, first_foreign};

/// PiVPN's settings, and the list of keys that its script admits.
pub(super) const PIVPN: &str = "/etc/pivpn/openvpn";

/// The ending of a file that is being written. Its name begins with a dot and the final name.
pub(super) const UNFINISHED: &str = ".jeton-tmp";

const OPENVPN: &str = "/etc/openvpn";

/// The options that name a file to which OpenVPN only writes.
const LOG_OPTIONS: [&str; 3] = ["log", "log-append", "status"];

/// A backup that is ready to be written.
pub(crate) struct MachineBackup {
    archive: BackupArchive,
    service: u32,
    /// The files that could not be read, each with the reason.
    pub(crate) omitted: BTreeMap<PathBuf, String>,
}

/// Returns the new file to write: `path` itself, or a dated name if `path` is a directory.
pub(crate) fn destination(path: &Path) -> Result<PathBuf, Failure> {
    if path.is_dir() {
        return Ok(new_file(path, "jeton", ".tar.gz"));
    }
    if path.symlink_metadata().is_ok() {
        let hint = "name a new file, or a directory in which jeton picks a new name";
        return Err(Failure::say(format!("{} exists", path.display()), hint));
    }
    if path.to_string_lossy().ends_with('/') {
        return Err(Failure::say(
            format!("there is no directory {}", path.display()),
            "create it first",
        ));
    }
    Ok(path.to_owned())
}

/// Returns the unused path `PREFIX-TIME` in `dir` with `ending`. A second one in a second gets `_2`.
pub(super) fn new_file(dir: &Path, prefix: &str, ending: &str) -> PathBuf {
    let stem = format!("{prefix}-{}", time_in_name(SystemClock.now()));
    let mut file = dir.join(format!("{stem}{ending}"));
    let mut number = 1;
    while file.symlink_metadata().is_ok() {
        number += 1;
        file = dir.join(format!("{stem}_{number}{ending}"));
    }
    file
}

impl MachineBackup {
    /// Reads the ledger and all files of the machine with `config`, whether or not the service runs.
    pub(crate) fn collect(config: &Config, passphrase: &PassphraseArgs) -> Result<Self, Failure> {
        let file = own_settings(config)?;
        let ledger = read_ledger(config, passphrase)?;
        if ledger.integrity().is_rolled_back() {
            return Err(explain_ledger_of(
                config,
                &OpenError::RolledBack(config.ledger.dir.clone()),
            ));
        }
        let ledger = encode_backup(ledger.state(), ledger.others());
        let service = config.service_user()?;
        let host = HostFiles::new(service);
        let manifest = BackupManifest {
            made_at: SystemClock.now(),
            made_by: host.users.name(geteuid().as_raw()),
            service: host.users.name(service),
            config: whole(file),
            ledger: whole(&config.ledger.dir),
            servers: config.openvpn.config.iter().flat_map(|file| file.canonicalize()).collect(),
            trees: Vec::new(),
            addresses: old_address::of_this_machine(&config.openvpn.config),
        };
        let mut service_files = SURVIVING_FILES.map(|name| manifest.ledger.join(name)).to_vec();
        service_files.extend(config.gate_rules.iter().chain(&config.gate_crl).cloned());
        if let Some(log) = &config.log.audit {
            service_files.extend(as_controller_of(log, || audit_files(log))?.into_iter().rev());
        }
        let daily = DailyBackups::beside(&manifest.ledger).dir().to_owned();
        let mut excluded =
            vec![manifest.ledger.clone(), daily, copies::directory(&manifest.config)];
        excluded.extend(config.log.audit.iter().chain(&config.gate_status).map(|path| whole(path)));
        excluded.extend(std::env::current_exe());
        // Each backup would contain all earlier ones.
        excluded.extend(config.jobs.backup.iter().map(|backup| whole(&backup.to)));

        let logs = logs(&host, &manifest.servers);
        let archive = BackupArchive { manifest, ledger, ..BackupArchive::default() };
        let mut files = FileCollector::new(&host, archive, excluded, logs);
        for server in &config.openvpn.config {
            add_server(&mut files, &host, config, server)?;
        }
        own_files(config, file).iter().for_each(|path| files.add(path));
        for lineage in Lineage::all_in(&files.archive.files) {
            // Only their owner can read certbot's accounts.
            let owner = lineage.root.metadata().map(|data| data.uid());
            if geteuid().is_root() || owner.is_ok_and(|owner| owner == geteuid().as_raw()) {
                files.add(&lineage.root);
            }
        }
        service_files.iter().for_each(|path| files.add_service_file(path));
        Ok(Self { archive: files.archive, service, omitted: files.omitted })
    }

    pub(crate) fn write_to(&self, output: impl Write) -> io::Result<()> {
        self.archive.write(output)
    }

    /// Writes the new file `path` with mode 600. It gets that name only after it has been read back.
    /// The content is dropped before that, so that it is never in memory twice.
    pub(crate) fn save(&mut self, path: &Path) -> Result<(), Failure> {
        let dir = durable::parent(path);
        if self.service != geteuid().as_raw()
            && first_foreign(dir).is_some_and(|data| data.uid() == self.service)
        {
            let what = format!("jeton's service could replace a backup in {}", dir.display());
            return Err(Failure::say(what, "name another directory, such as /var/backups"));
        }
        let failed =
            Failure::cannot("write", path, "name a new file in a directory with enough space");
        let mut prefix = OsString::from(".");
        prefix.extend(path.file_name());
        let mut file = tempfile::Builder::new()
            .prefix(&prefix)
            .suffix(UNFINISHED)
            .tempfile_in(dir)
            .map_err(&failed)?;
        self.write_to(&mut file)
            .and_then(|()| file.as_file().sync_all())
            .and_then(|()| file.rewind())
            .map_err(&failed)?;
        let manifest = std::mem::take(&mut self.archive.manifest);
        self.archive = BackupArchive { manifest, ..BackupArchive::default() };
        BackupArchive::read(&mut file).map_err(|error| {
            Failure::new(&error, "check the disk and the free memory, and try again")
        })?;
        file.persist_noclobber(path).map_err(|error| failed(error.error))?;
        durable::sync_name(path).map_err(failed)
    }

    /// Fails if files are missing from the backup. Otherwise lets `jeton status` show its time.
    pub(crate) fn conclude(&self) -> Result<(), Failure> {
        if let Some((path, reason)) = self.omitted.first_key_value() {
            let (count, path) = (counted(self.omitted.len(), "file"), path.display());
            let what = format!("the backup was written without {count}, such as {path}: {reason}");
            return Err(Failure::say(what, "let jeton read each of them, and make another backup"));
        }
        let ledger = &self.archive.manifest.ledger;
        // The backup is good even if the ledger's disk is full.
        let _ = as_controller_of(ledger, || DailyBackups::beside(ledger).note_archive());
        Ok(())
    }
}

fn whole(path: &Path) -> PathBuf {
    absolute(path).unwrap_or_else(|_| path.to_owned())
}

/// Returns the path of `jeton.toml`. It decides which files are read, so no other user may control it.
fn own_settings(config: &Config) -> Result<&Path, Failure> {
    config.check_access()?;
    let file = config.file.as_deref().ok_or_else(|| {
        Failure::say(
            "there is no jeton.toml to back up",
            "use `jeton ledger backup`, and keep a copy of your keys",
        )
    })?;
    file_access::check_writers(file, &[geteuid().as_raw()]).map_err(|error| {
        let what = match error {
            file_access::OpenToOthers::Owner { place, owner } => {
                format!("user {owner} controls {}", place.display())
            }
            file_access::OpenToOthers::Writable(_) | file_access::OpenToOthers::Io { .. } => {
                error.to_string()
            }
        };
        Failure::say(what, "run this as the owner of jeton.toml, or let only root change that file")
    })?;
    Ok(file)
}

/// Returns jeton's settings and keys, and everything that the settings name.
fn own_files(config: &Config, file: &Path) -> Vec<PathBuf> {
    let mut paths = Vec::from_iter(grant::named_files(config));
    // With `--dir`, the directory may be a home directory.
    let dir = whole(durable::parent(file));
    if dir.ends_with("etc/jeton") {
        paths.push(dir);
    }
    paths.push(config.keys.node_signing.clone());
    paths.extend(config.keys.signing.clone());
    paths.extend(config.mail.iter().flat_map(|mail| mail.files()).map(PathBuf::from));
    paths.extend(config.jobs.alerts.iter().filter_map(|alerts| alerts.heartbeat_url_file.clone()));
    paths.extend(config.sign_in.iter().flat_map(|sign_in| sign_in.files()).map(PathBuf::from));
    if let Some(
        ProfilesConfig::EasyRsa { fingerprints: Some(list), .. }
        | ProfilesConfig::Directory { crl: Some(list), .. },
    ) = &config.profiles
    {
        paths.push(list.clone());
    }
    paths.extend(config.openvpn.management.password_file().map(Path::to_owned));
    for pki in config.pki_places().find_all() {
        paths.extend([pki.with_file_name("vars"), pki]);
    }
    paths
}

/// Returns the logs and status files of `servers`, and of the other servers in their directories.
fn logs(host: &HostFiles, servers: &[PathBuf]) -> Vec<PathBuf> {
    let mut paths = Vec::new();
    for server in servers_around(servers) {
        if server.files.iter().all(|file| host.open_trusted(file).is_ok())
            && let Ok(options) = OptionList::read(&server.file, |_| {})
        {
            for log in options.all(&LOG_OPTIONS) {
                let path = server.directory.join(log.value());
                let dir = durable::parent(&path).canonicalize().ok();
                paths.extend(dir.zip(path.file_name()).map(|(dir, name)| dir.join(name)));
            }
        }
    }
    paths
}

fn add_server(
    files: &mut FileCollector<'_>,
    host: &HostFiles,
    config: &Config,
    path: &Path,
) -> Result<(), Failure> {
    let mut opened = Vec::new();
    let server = VpnServer::read_noting(path, |file| opened.push(file.to_owned()));
    for file in &opened {
        let hint = if geteuid().is_root() {
            "correct `openvpn.config`, or the file's permissions"
        } else {
            SUDO
        };
        host.open_trusted(file).map_err(Failure::cannot("back up", file, hint))?;
    }
    let server = server?;
    if server.file.starts_with(OPENVPN) {
        files.add(Path::new(OPENVPN));
        files.add(Path::new(PIVPN));
    }
    for dir in [durable::parent(&server.file), &server.directory] {
        if is_dedicated(dir) {
            files.add(dir);
        }
    }
    // The files that a container includes have other paths here.
    let options = OptionList::read(&server.file, |_| {}).unwrap_or_else(|_| OptionList {
        options: Vec::new(),
        files: Vec::new(),
        directory: PathBuf::new(),
    });
    server_files::inputs(&server, &options).iter().for_each(|path| files.add(path));
    if let Some(crl) = server.crl_file().filter(|crl| Some(*crl) != config.gate_crl.as_ref()) {
        files.add(&kept_path(crl));
    }
    // OpenVPN does not start without the directories that it writes to.
    for dir in [&server.chroot, &server.tmp_dir].into_iter().flatten() {
        files.add_empty(&dir.value);
    }
    for log in options.all(&LOG_OPTIONS) {
        files.add_empty(durable::parent(&server.directory.join(log.value())));
    }
    Ok(())
}

/// Returns `false` for a directory that has other uses, such as `/etc` or a home directory.
fn is_dedicated(dir: &Path) -> bool {
    let above = dir.parent().and_then(Path::to_str).unwrap_or("/");
    !["/", "/home", "/usr", "/usr/local", "/var"].contains(&above) && !is_world_writable(dir)
}
