//! The secrets of the VPN servers.

use std::path::{Path, PathBuf};

use jeton_core::os::{durable, input};
use jeton_core::profile::PkiLayout;
use jeton_core::x509::KeySearch;
use jeton_openvpn::pki;
use jeton_openvpn::server::process::path_in_container;
use jeton_openvpn::server::{ConfigLine, ManagementAddress, VpnServer};
use jeton_service::node::config::{Config, ProfilesConfig};
use zeroize::Zeroizing;

use super::reach::OpenEntry;

/// What only the VPN servers may open.
#[derive(Default)]
pub(super) struct ServerSecrets {
    pub(super) files: Vec<PathBuf>,
    pub(super) sockets: Vec<PathBuf>,
    /// The directories that may have more keys, such as a PKI or the profiles of an installer.
    pub(super) key_dirs: Vec<PathBuf>,
    /// The lines with a management port that has no password.
    pub(super) open_ports: Vec<ConfigLine>,
    /// The configurations of the servers, including files that cannot be read.
    pub(super) configs: Vec<PathBuf>,
    /// The content of each of `files` that has a private key.
    keys: Vec<Zeroizing<Vec<u8>>>,
}

impl ServerSecrets {
    /// Reads the servers and the PKI that `config` names.
    pub(super) fn read(config: &Config) -> Self {
        let mut secrets = Self::from_servers(&config.openvpn.config);
        if let Some(ProfilesConfig::EasyRsa { pki, .. }) = &config.profiles {
            secrets.add_file(PkiLayout::new(pki).ca_key());
            secrets.key_dirs.push(pki.clone());
        }
        secrets
    }

    /// Reads the configurations `files`. Skips a server that cannot be read, which is a finding.
    pub(super) fn from_servers(files: &[PathBuf]) -> Self {
        let mut secrets = Self::default();
        for file in files {
            secrets.key_dirs.push(durable::parent(file).to_owned());
            let note = |path: &Path| secrets.configs.push(path.to_owned());
            if let Ok(server) = VpnServer::read_noting(file, note) {
                secrets.add_server(server);
            }
        }

        // The service cannot reach into a container, and the canonical form of such a path would
        // name a file of this machine.
        let is_here = |path: &PathBuf| path_in_container(path).is_none();
        secrets.configs.retain(is_here);
        secrets.key_dirs.retain(is_here);
        secrets.files.retain(is_here);
        secrets.sockets.retain(is_here);
        secrets
    }

    fn add_server(&mut self, server: VpnServer) {
        self.key_dirs.extend(pki::find_all(&server, &[]));
        for file in server.secret_files {
            self.add_file(file);
        }

        let Some(line) = server.management.filter(|line| !line.value.connects_out) else { return };
        if let ManagementAddress::Unix(socket) = line.value.address {
            self.sockets.push(socket);
        } else if line.value.password.is_none() {
            self.open_ports.push(line.place);
        }
    }

    fn add_file(&mut self, file: PathBuf) {
        let content = input::regular_or_linked(&file, input::KEY_MAX);
        self.keys
            .extend(content.ok().filter(|content| KeySearch::LineStart.finds_private_key(content)));
        self.files.push(file);
    }

    /// Returns `true` if `file` has the private key of a server, or is a copy of such a file.
    pub(super) fn has_key_in(&self, file: &OpenEntry) -> bool {
        file.read(input::KEY_MAX).is_ok_and(|content| self.keys.contains(&content))
    }
}
