//! The VPN servers that read one CRL file.

use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use jeton_core::os::file_version::FileWatch;
use jeton_core::os::input;
use jeton_core::x509::Certificate;
use jeton_openvpn::server::{PemSource, VpnServer};

use super::crl_access::{ClosedCrl, ServerAccounts};
use super::root_files;

/// The servers whose `crl-verify` leads to one file.
pub(super) struct CrlReaders {
    servers: Vec<VpnServer>,
    /// Whether a configuration could not be read, so that a server may be missing.
    is_incomplete: bool,
}

impl CrlReaders {
    /// Finds the servers that read `crl_file` among the servers with these `configurations`.
    pub(super) fn find(configurations: &[PathBuf], crl_file: &Path) -> Self {
        let crl_file = root_files::canonical_name(crl_file);
        let is_same =
            |file: &PathBuf| root_files::canonical_name(&root_files::resolved(file)) == crl_file;

        let mut readers = Self { servers: Vec::new(), is_incomplete: false };
        for configuration in configurations {
            match VpnServer::read(configuration) {
                Ok(server) if server.crl_file().is_some_and(is_same) => {
                    readers.servers.push(server);
                }
                Ok(_) => {}
                Err(_) => readers.is_incomplete = true,
            }
        }
        readers
    }

    /// Returns `true` if a server's container has the file mounted by itself.
    pub(super) fn have_file_mounted(&self) -> bool {
        self.servers.iter().any(|server| server.is_crl_mounted)
    }

    /// Returns the CAs that any of the servers trusts, or `None` if there is any doubt.
    pub(super) fn trusted_cas(&self) -> Option<Vec<Certificate>> {
        if self.is_incomplete || self.servers.is_empty() {
            return None;
        }
        let mut cas = Vec::new();
        for server in &self.servers {
            cas.extend(trusted_by(server)?);
        }
        Some(cas)
    }

    pub(super) fn accounts(&self) -> ServerAccounts {
        ServerAccounts::of(&self.servers)
    }
}

/// Makes a CRL file readable for its servers again whenever another program has closed it.
#[derive(Debug, Default)]
pub(super) struct CrlModeWatch {
    files: FileWatch,
    /// The mode, owner and group at the last look. A file's version can miss a change that follows
    /// another within milliseconds, as the steps of `cp -a` do.
    permissions: Option<[u32; 3]>,
}

impl CrlModeWatch {
    /// Looks at `crl_file`, which some of the servers with these `configurations` may read.
    pub(super) fn keep_readable(&mut self, configurations: &[PathBuf], crl_file: &Path) {
        let permissions = crl_file.metadata().ok().map(|it| [it.mode(), it.uid(), it.gid()]);
        if !self.files.has_changed() && permissions == self.permissions {
            return;
        }
        self.files = FileWatch::new(configurations.iter().map(PathBuf::as_path).chain([crl_file]));
        self.permissions = permissions;
        if permissions.is_none_or(|[mode, ..]| mode & 0o444 == 0o444) {
            return;
        }

        let accounts = CrlReaders::find(configurations, crl_file).accounts();
        if let Some(closed) = ClosedCrl::at(crl_file, accounts) {
            // The problem `crl-unreadable` reports a file that stays closed.
            let _ = closed.make_readable();
        }
    }
}

/// Returns the certificates of `ca` and `capath`, or `None` unless all of them can be read.
fn trusted_by(server: &VpnServer) -> Option<Vec<Certificate>> {
    let mut cas = match server.ca.as_ref().map(|ca| &ca.value) {
        Some(PemSource::File(file)) => read_certificates(file)?,
        Some(PemSource::Inline(pem)) => parse_certificates(pem.as_bytes())?,
        None if server.pkcs12.is_some() => return None,
        None => Vec::new(),
    };
    if let Some(directory) = &server.ca_directory {
        for entry in fs::read_dir(&directory.value).ok()? {
            cas.extend(read_certificates(&entry.ok()?.path())?);
        }
    }

    // An empty file is being written: no server runs without a CA.
    (!cas.is_empty()).then_some(cas)
}

fn read_certificates(path: &Path) -> Option<Vec<Certificate>> {
    let file = root_files::open_untrusted(path).ok()?;
    parse_certificates(&input::opened(&file, input::LIST_MAX).ok()?)
}

fn parse_certificates(pem: &[u8]) -> Option<Vec<Certificate>> {
    Certificate::parse_pem(pem).map(Result::ok).collect()
}
