//! The VPN servers that read one CRL file.

use std::fs;
use std::path::{Path, PathBuf};

use jeton_core::failure::Failure;
use jeton_core::os::acl::READ;
use jeton_core::os::{durable, input};
use jeton_core::text::shell;
use jeton_core::x509::Certificate;
use jeton_openvpn::findings::ServerInspection;
use jeton_openvpn::server::{PemSource, VpnServer};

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

    /// Fails if a change of `crl_file` would take a running server down. OpenVPN reads the file as
    /// root when it starts. After a change it drops those CRLs, and reads the file as its `user`.
    pub(super) fn check_can_reload(&self, crl_file: &Path) -> Result<(), Failure> {
        for server in &self.servers {
            let Some(account) = ServerInspection::account(server) else { continue };
            let obstacle = account.obstacle(crl_file, durable::parent(crl_file), READ);
            if obstacle.is_some_and(|place| place.is_file()) && is_running(server) {
                let cause = format!(
                    "the server's user cannot read {}, so the server would refuse every client if \
                     jeton changed that file",
                    crl_file.display()
                );
                return Err(Failure::say(
                    cause,
                    format!("run `chmod 644 {}`", shell::path(crl_file)),
                ));
            }
        }
        Ok(())
    }
}

fn is_running(server: &VpnServer) -> bool {
    ServerInspection::read(server.clone()).started_at.is_some()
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
