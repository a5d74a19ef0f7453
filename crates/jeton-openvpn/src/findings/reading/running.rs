//! The part of an inspection that is about the process of a server.

use std::path::{Path, PathBuf};

use jeton_core::os::file_version::FileStamp;
use jeton_core::token::UnixSeconds;
use jeton_core::x509::Crl;
use jeton_core::x509::openssl::crls_in;

use super::inspection::ServerInspection;
use crate::server::process::ServerProcess;
use crate::server::{ProgramTitle, Restart, VpnServer, openvpn_program, remember_crls};

impl ServerInspection {
    /// Notes what has changed since the process started.
    pub(in crate::findings) fn compare_with(
        &mut self,
        server: &VpnServer,
        process: &ServerProcess,
    ) {
        self.started_at = (process.started_ms / 1_000).try_into().ok().map(UnixSeconds::new);
        self.is_config_newer = server.files.iter().any(|file| process.is_older_than(file));
        self.is_crl_newer = server.crl_file().is_some_and(|file| process.is_older_than(file));

        self.unpublished_stamps.extend(server.secret_files.iter().map(|it| FileStamp::new(it)));
        let mut read_once = self.all_stamps();
        // `ca` and `crl-verify` may name the same file, and jeton writes the CRL.
        read_once.retain(|file| Some(&file.path) != server.crl_file());
        let is_older = || read_once.iter().any(|file| process.is_older_than(&file.path));

        let restart = Restart::find(server, process.id(), || {
            let is_edited =
                |file: &PathBuf| process.is_older_than(file) || process.may_predate(file);
            if server.files.iter().any(is_edited) {
                Restart::Unknown
            } else if is_older() || ca_file(server).is_some_and(|ca| process.may_predate(ca)) {
                Restart::KeysUnknown
            } else {
                Restart::NotNeeded
            }
        });
        self.is_only_ctime_newer = !is_older() && !restart.is_not_needed();
        self.is_older = is_older() || !restart.is_not_needed();
        self.restart = self.is_older.then_some(restart);
    }

    /// Returns `true` if a part of this inspection holds only until the server is restarted.
    pub(super) const fn awaits_next_process(&self) -> bool {
        self.is_older
            || self.low_task_limit.is_some()
            || self.old_version.is_some()
            || !self.replaced_crls.is_empty()
    }

    /// Checks the binary of `process`, or else the one with which this machine would start the server.
    pub(super) fn read_version(&mut self, server: &VpnServer, process: Option<&ServerProcess>) {
        let binary = match process {
            Some(process) => Some(process.entry.join("exe")),
            None => openvpn_program().filter(|_| server.mounted_at.is_none()),
        };
        self.old_version = binary.and_then(|path| ProgramTitle::of_program(&path)?.old_version());
    }

    pub(super) fn read_replaced_crls(&mut self, server: &VpnServer) {
        let Some(crls) = self.crls.as_deref().filter(|_| self.started_at.is_some()) else { return };
        for replaced in remember_crls(server, &Crl::decode(crls)) {
            self.replaced_crls.extend(crls_in(replaced.to_pem().as_bytes()));
        }
    }

    /// Takes from root's `earlier` inspection what only root can know about the same process.
    pub(in crate::findings) fn keep_process_of(&mut self, earlier: &Self) {
        let server = &self.server;
        if server.process.is_some() && server.process != earlier.server.process {
            return;
        }
        self.old_version.clone_from(&earlier.old_version);
        self.replaced_crls
            .extend(earlier.crls.iter().flatten().chain(&earlier.replaced_crls).cloned());

        // jeton's own ACL entries change `ctime`, and only root has the record from before them.
        let is_compared =
            |path: &PathBuf| server.files.contains(path) || ca_file(server) == Some(path);
        let mut compared = earlier.stamps.iter().filter(|stamp| is_compared(&stamp.path));
        if self.is_only_ctime_newer && compared.all(FileStamp::is_original_current) {
            self.is_older = earlier.is_older;
            self.restart.clone_from(&earlier.restart);
        }
    }
}

/// Returns the file of `ca`, unless it also has the CRLs.
fn ca_file(server: &VpnServer) -> Option<&Path> {
    let file = server.ca.as_ref()?.value.file()?;
    server.crl_file().is_none_or(|crl| crl != file).then_some(file)
}

/// Has root record what the process of the server with the configuration `file` has loaded. Call this
/// before changing the permissions of its files, because their dates show nothing afterwards.
pub fn record_process(file: &Path) {
    let Ok(server) = VpnServer::read(file) else { return };
    let Some(process) = server.current_process() else { return };
    let mut inspection = ServerInspection::default();
    inspection.read_certificates(&server);
    inspection.read_control_keys(&server);
    inspection.compare_with(&server, &process);
}
