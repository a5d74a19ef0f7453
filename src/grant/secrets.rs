//! The secrets of the VPN servers, and how to recognize a file with a key.

use std::path::{Path, PathBuf};

use jeton_core::os::{durable, input};
use jeton_openvpn::pki;
use jeton_openvpn::server::process::path_in_container;
use jeton_openvpn::server::{ConfigLine, ManagementAddress, VpnServer};
use jeton_service::node::config::{Config, ProfilesConfig};
use memchr::memmem;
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
            secrets.add_file(pki.join("private/ca.key"));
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
        self.key_dirs.extend(pki::find(&server));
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
        self.keys.extend(content.ok().filter(|content| has_private_key(content)));
        self.files.push(file);
    }

    /// Returns `true` if `file` has the private key of a server, or is a copy of such a file.
    pub(super) fn has_key_in(&self, file: &OpenEntry) -> bool {
        file.read(input::KEY_MAX).is_ok_and(|content| self.keys.contains(&content))
    }
}

/// Returns `true` if `content` has a private key or one of OpenVPN's symmetric keys.
pub(super) fn has_key(content: &[u8]) -> bool {
    has_private_key(content) || lines(content).any(|line| line.starts_with(b"-----BEGIN OpenVPN"))
}

fn has_private_key(content: &[u8]) -> bool {
    let begins_key = |line: &[u8]| {
        line.starts_with(b"-----BEGIN ") && memmem::find(line, b"PRIVATE KEY").is_some()
    };
    is_binary_key(content) || lines(content).any(|line| begins_key(line) || line == b"<pkcs12>")
}

/// Recognizes PKCS #1, PKCS #8, PKCS #12 and SEC 1 in DER. Each is a SEQUENCE that begins with a
/// small INTEGER, its version; a certificate or a CRL begins with another SEQUENCE.
fn is_binary_key(content: &[u8]) -> bool {
    let [0x30, length, rest @ ..] = content else { return false };
    let length_bytes = usize::from(length.saturating_sub(0x80));
    matches!(rest.get(length_bytes..), Some([0x02, 0x01, 0..=3, ..]))
}

fn lines(content: &[u8]) -> impl Iterator<Item = &[u8]> {
    let content = content.strip_prefix("\u{feff}".as_bytes()).unwrap_or(content);
    content.split(|byte| b"\r\n".contains(byte)).map(<[u8]>::trim_ascii)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn recognizes_keys_by_their_content() {
        let cases: [(&[u8], bool); 11] = [
            (b"\xef\xbb\xbf-----BEGIN PRIVATE KEY-----\n", true),
            (b"<key>\r\n  -----BEGIN ENCRYPTED PRIVATE KEY-----\r\n", true),
            (b"#\n-----BEGIN OpenVPN Static key V1-----\n", true),
            (b"client\n<pkcs12>\n", true),
            (b"\x30\x82\x04\x00\x02\x01\x03\x30", true),
            (b"\x30\x77\x02\x01\x01\x04", true),
            (b"\x30\x82\x04\x00\x30\x82", false),
            (b"-----BEGIN CERTIFICATE-----\n", false),
            (b"grep -e '-----BEGIN PRIVATE KEY-----' \"$1\"\n", false),
            (b"01\n", false),
            (b"", false),
        ];
        for (content, expected) in cases {
            assert_eq!(has_key(content), expected, "{}", content.escape_ascii());
        }
    }
}
