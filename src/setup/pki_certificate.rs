//! Whether the PKI of the VPN server has a certificate of a user. jeton cannot revoke that one.

use std::io;
use std::path::{Path, PathBuf};

use crate::config::{Config, ProfilesConfig};
use crate::os::input;
use crate::profile::has_valid_certificate;
use crate::token::{UnixSeconds, UserName};
use crate::vpn::findings::Survey;
use crate::vpn::server::VpnServer;

/// Where installers leave a PKI, from a directory of the server.
const PKIS: [&str; 4] = ["easy-rsa/pki", "pki", "easy-rsa/easyrsa3/pki", ""];

/// What the PKI has of a user.
#[derive(Debug, Eq, PartialEq)]
pub(crate) enum PkiCertificate {
    /// The PKI in this directory has a valid certificate.
    Valid(PathBuf),
    /// It has none.
    Absent,
    /// That is not known, for this reason.
    Unknown(String),
}

/// Looks for a certificate of `user` that is valid at `now`.
pub(crate) fn find(config: &Config, user: &UserName, now: UnixSeconds) -> PkiCertificate {
    let mut found = PkiCertificate::Unknown("jeton finds no PKI on this machine".to_owned());
    for pki in candidates(config) {
        let index = pki.join("index.txt");
        let unknown = |why| PkiCertificate::Unknown(format!("{}: {why}", index.display()));
        match input::text(&index, input::LIST_MAX)
            .map(|text| has_valid_certificate(&text, user, now))
        {
            Ok(Ok(true)) => return PkiCertificate::Valid(pki),
            Ok(Ok(false)) => found = PkiCertificate::Absent,
            Ok(Err(fault)) => return unknown(fault.to_string()),
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            Err(error) => return unknown(error.to_string()),
        }
    }
    found
}

/// Returns the PKIs that the servers trust, or else the directories that may have one.
fn candidates(config: &Config) -> Vec<PathBuf> {
    let servers = config.openvpn.config.iter().filter_map(|path| VpnServer::read(path).ok());
    let of_servers: Vec<_> = servers.filter_map(|server| Survey::of(server).pki).collect();
    if !of_servers.is_empty() {
        return of_servers;
    }
    let mut files: Vec<&Path> = config.gate_crl.as_deref().into_iter().collect();
    match &config.profiles {
        Some(ProfilesConfig::EasyRsa { pki, .. }) => return vec![pki.clone()],
        Some(ProfilesConfig::Issue { template, control_key, .. }) => {
            files.push(template);
            files.extend(control_key.as_ref().map(|key| key.path()));
        }
        Some(ProfilesConfig::Directory { crl, .. }) => files.extend(crl.as_deref()),
        None => {}
    }
    let near = files.into_iter().flat_map(|file| file.ancestors().skip(1).take(2));
    near.flat_map(|dir| PKIS.map(|pki| dir.join(pki).components().collect())).collect()
}
