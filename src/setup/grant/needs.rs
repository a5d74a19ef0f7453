//! The files that a node reads, and those of the VPN server that it must not.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use zeroize::Zeroizing;

use crate::config::{Config, ProfilesConfig, source};
use crate::failure::Failure;
use crate::keyring::Keyring;
use crate::os::input;
use crate::token::{KeyPurpose, ProfileKind, UserName};
use crate::vpn::server::{ConfigLine, ManagementAddress, ManagementInterface, VpnServer};

const HINT: &str = "`jeton config check` lists every problem";

/// The files that a node reads, and the directories that it lists.
#[derive(Default)]
pub(super) struct Needs {
    /// What the configuration names for the node itself.
    pub(super) own: BTreeSet<PathBuf>,
    /// What all profiles are made of.
    pub(super) shared: BTreeSet<PathBuf>,
    pub(super) of_users: BTreeSet<PathBuf>,
}

impl Needs {
    pub(super) fn of(config: &Config) -> Result<Self, Failure> {
        let single = [
            &config.file,
            &config.public.tls_cert,
            &config.public.tls_key,
            &config.public.port_share_dir,
            &config.admin.signing_key,
            &config.gate_status,
            &config.share.logo,
        ];
        let mut needs =
            Self { own: single.into_iter().flatten().cloned().collect(), ..Self::default() };
        let mail = config.mail.iter().filter(|_| config.admin.signing_key.is_some());
        needs.own.extend(mail.flat_map(|mail| mail.files()).map(PathBuf::from));
        if let Some(acme) = &config.acme {
            needs.own.extend(acme.ca_file.clone());
            needs.own.extend(acme.external_account.iter().map(|(_, file)| file.clone()));
        }
        let trusted = &config.keys.trusted;
        needs.own.insert(trusted.clone());
        needs.own.extend(KeyPurpose::ALL.map(|purpose| trusted.join(purpose.as_str())));
        let keys = Keyring::load(trusted).map_err(|error| Failure::new(&error, HINT))?;
        needs.own.extend(keys.iter().map(|(path, _)| path.to_owned()));
        let Some(profiles) = &config.profiles else { return Ok(needs) };
        match profiles {
            ProfilesConfig::EasyRsa { pki, .. } => {
                needs.shared.extend(["issued", "private"].map(|name| pki.join(name)));
            }
            ProfilesConfig::Issue { ca_key, .. } => needs.own.extend(ca_key.clone()),
            ProfilesConfig::Directory { root, .. } => needs.shared.extend([root.clone()]),
        }
        let source = source::open(profiles).map_err(|error| Failure::new(&error, HINT))?;
        let files =
            |user: &UserName| ProfileKind::ALL.map(|kind| source.files(user, kind)).concat();
        // The files of a user without a profile are those that all users share.
        needs.shared.extend(UserName::new("-").iter().flat_map(files).filter(|path| path.exists()));
        let users = source.users().map_err(|error| Failure::new(&error, HINT))?;
        needs.of_users =
            users.iter().flat_map(files).filter(|path| !needs.shared.contains(path)).collect();
        Ok(needs)
    }

    pub(super) fn all(&self) -> impl Iterator<Item = &PathBuf> {
        self.own.iter().chain(&self.shared).chain(&self.of_users)
    }
}

/// What only the VPN servers may open.
#[derive(Default)]
pub(super) struct ServerSecrets {
    pub(super) files: Vec<PathBuf>,
    pub(super) sockets: Vec<PathBuf>,
    /// The lines with a management port that has no password.
    pub(super) open_ports: Vec<ConfigLine>,
    /// The configurations that name them, or will once they can be read.
    pub(super) configs: Vec<PathBuf>,
    /// The content of each file that has a private key.
    keys: Vec<Zeroizing<Vec<u8>>>,
}

impl ServerSecrets {
    /// Leaves out a server that cannot be read, which is a finding.
    pub(super) fn of(config: &Config) -> Self {
        let mut secrets = Self::default();
        for file in &config.openvpn.config {
            let note = |path: &Path| secrets.configs.push(path.to_owned());
            let Ok(server) = VpnServer::read_noting(file, note) else { continue };
            match server.management.map(|line| (line.value, line.place)) {
                Some((ManagementInterface { connects_out: true, .. }, _)) | None => {}
                Some((ManagementInterface { address: ManagementAddress::Unix(socket), .. }, _)) => {
                    secrets.sockets.push(socket);
                }
                Some((tcp, place)) => {
                    secrets.open_ports.extend(tcp.password.is_none().then_some(place));
                }
            }
            secrets.files.extend(server.secret_files);
        }
        if let Some(ProfilesConfig::EasyRsa { pki, .. }) = &config.profiles {
            secrets.files.push(pki.join("private/ca.key"));
        }
        let has_key = |text: &Zeroizing<Vec<u8>>| {
            ["PRIVATE KEY", "<pkcs12>"]
                .iter()
                .any(|mark| memchr::memmem::find(text, mark.as_bytes()).is_some())
        };
        let contents =
            secrets.files.iter().filter_map(|file| input::bytes(file, input::KEY_MAX).ok());
        secrets.keys = contents.filter(has_key).collect();
        secrets
    }

    /// Returns `true` if `path` is a file with a private key of a server, or a copy of one.
    pub(super) fn has_key_in(&self, path: &Path) -> bool {
        input::bytes(path, input::KEY_MAX).is_ok_and(|text| self.keys.contains(&text))
    }
}
