//! Gives a VPN server the certificate of jeton's CA, for clients that send only their own certificate.
//!
//! The certificate goes into a directory that `capath` names. OpenSSL looks there in addition to
//! `ca`, so jeton neither edits nor copies that file, and each later change of it takes effect. The
//! directory has no root, so it makes the server trust no further client.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};

use jeton_core::failure::Failure;
use jeton_core::os::{durable, input};
use jeton_core::x509::{Certificate, Crl, name_hash};
use jeton_openvpn::pki::{ca_certificate_file, certificates_at, read_certificates, share_a_key};
use jeton_openvpn::server::{OWN_CA_DIRECTORY, PemSource, ProgramTitle, VpnServer};
use jeton_service::node::config::Config;

use super::server_file::WRITABLE;
use crate::init::openvpn_server::FoundServer;

pub(crate) const NAME: &str = OWN_CA_DIRECTORY;

/// The most CAs of one name that the directory can have.
const NAMESAKES_MAX: u32 = 100;

/// The most entries of a directory that are looked at.
const ENTRIES_MAX: usize = 10_000;

/// The certificate of jeton's CA, and that of the CA above it.
pub(crate) struct DeviceCa {
    /// `None` until `setup` has created the CA.
    own: Option<Certificate>,
    parent: Certificate,
}

impl DeviceCa {
    /// Returns the CA that `setup` will create or copy for `found`.
    pub(crate) fn planned(found: &FoundServer) -> Option<Self> {
        let file = ca_certificate_file(&found.pki);
        if found.is_installed_ca {
            return Self::in_file(&file);
        }
        let parent = read_certificates(&file).into_iter().next().filter(|_| found.issues)?;
        Some(Self { own: None, parent })
    }

    /// Returns the CA of `config`; `None` if there is none, or if it is a root.
    pub(crate) fn configured(config: &Config) -> Option<Self> {
        Self::in_file(config.ca_cert()?)
    }

    fn in_file(file: &Path) -> Option<Self> {
        let mut chain = read_certificates(file).into_iter();
        let own = chain.next().filter(|own| !own.is_self_issued())?;
        let parent = chain.find(|ca| own.is_issued_by(ca))?;
        Some(Self { own: Some(own), parent })
    }

    /// Returns `true` if only this CA is missing between a device and the `ca` of `server`.
    ///
    /// If the parent is missing too, all clients of the PKI have to send a chain anyway. The directory
    /// would then lock devices out: above a CA from there, OpenSSL ignores what the client sends.
    pub(crate) fn is_missing_at(&self, server: &VpnServer) -> bool {
        let trusted = certificates_at(server.ca.as_ref());
        let is_trusted = |ca: &Certificate| trusted.iter().any(|other| other.has_same_key(ca));
        let has_parent = is_trusted(&self.parent) || server.pkcs12.is_some();
        has_parent && !self.own.as_ref().is_some_and(is_trusted)
    }

    /// Returns jeton's directory at `server`, if that lacks the present certificate of this CA.
    pub(crate) fn outdated_directory(&self, server: &VpnServer) -> Option<PathBuf> {
        let dir = own_directory(server)?;
        let is_current = self.own.as_ref().is_some_and(|own| {
            file_for(own, dir).is_some_and(|file| read_certificates(&file).contains(own))
        });
        (!is_current && self.is_missing_at(server)).then(|| dir.to_owned())
    }
}

/// Returns the directory of `capath`, if jeton has added that line.
pub(crate) fn own_directory(server: &VpnServer) -> Option<&Path> {
    let dir = &server.ca_directory.as_ref()?.value;
    dir.ends_with(NAME).then_some(dir)
}

/// Why a server cannot get jeton's `capath`.
#[derive(Debug, Eq, PartialEq, thiserror::Error)]
pub(crate) enum CaPathObstacle {
    #[error("it has a `capath` of its own")]
    Taken,
    #[error("OpenVPN does not start with both `capath` and `pkcs12`")]
    Pkcs12,
    #[error("that line would put the unused CRL in its `ca` into effect")]
    UnusedCrl,
    #[error("only OpenVPN with OpenSSL accepts that line, and jeton found no such binary")]
    Unsupported,
}

/// Fails if `capath` could keep `server` from starting, or from accepting its present clients.
pub(crate) fn check_harmless(server: &VpnServer) -> Result<(), CaPathObstacle> {
    if server.ca_directory.is_some() {
        Err(CaPathObstacle::Taken)
    } else if server.pkcs12.is_some() {
        Err(CaPathObstacle::Pkcs12)
    } else if server.crl_file().is_none() && has_crl_in_ca(server) {
        Err(CaPathObstacle::UnusedCrl)
    } else if !ProgramTitle::read(server).is_some_and(|program| program.has_openssl()) {
        Err(CaPathObstacle::Unsupported)
    } else {
        Ok(())
    }
}

fn has_crl_in_ca(server: &VpnServer) -> bool {
    let has_crl = |pem: &[u8]| Crl::parse_pem(pem).next().is_some();
    server.ca.as_ref().is_some_and(|ca| match &ca.value {
        PemSource::Inline(text) => has_crl(text.as_bytes()),
        PemSource::File(file) => {
            input::regular_or_linked(file, input::LIST_MAX).is_ok_and(|pem| has_crl(&pem))
        }
    })
}

/// Writes the certificate of the CA of `config` into `dir`. Former CAs stay, as their devices do.
pub(crate) fn write(dir: &Path, config: &Config) -> Result<(), Failure> {
    let own = DeviceCa::configured(config).and_then(|ca| ca.own);
    let own = own.ok_or_else(|| config.missing("profiles.ca_cert"))?;
    let Some(file) = file_for(&own, dir) else {
        let what = format!("found no file name for jeton's CA in {}", dir.display());
        return Err(Failure::say(what, "add the CA to the server's `ca` with `jeton ca trust`"));
    };

    let failed = Failure::cannot("write", &file, WRITABLE);
    if !dir.is_dir() {
        durable::create_dirs(dir, 0o755).map_err(&failed)?;
        // The server reads the directory as its own user, whatever root's umask is.
        fs::set_permissions(dir, Permissions::from_mode(0o755)).map_err(&failed)?;
    }
    durable::update(&file, 0o644, own.to_pem().as_bytes()).map_err(failed)
}

/// Returns the paths in `dir`, sorted; none if it cannot be read.
pub(crate) fn entries(dir: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(dir).into_iter().flatten().flatten().take(ENTRIES_MAX);
    let mut paths: Vec<_> = entries.map(|entry| entry.path()).collect();
    paths.sort();
    paths
}

/// Returns the CRLs in the file of the server's `crl-verify`.
pub(crate) fn crls_of(server: &VpnServer) -> Vec<Crl> {
    let pem =
        server.crl_file().and_then(|file| input::regular_or_linked(file, input::LIST_MAX).ok());
    Crl::parse_pem(&pem.unwrap_or_default()).flatten().collect()
}

/// Removes the `certificates` of a CA that the server refuses from jeton's directory at `server`.
pub(crate) fn remove(server: &VpnServer, certificates: &[Certificate]) -> Result<(), Failure> {
    let files = own_directory(server).map(entries).unwrap_or_default();
    for file in &files {
        // A gap in the numbers would hide the later CAs of the same name from OpenSSL.
        let is_last =
            !files.iter().any(|other| other > file && other.file_stem() == file.file_stem());
        if is_last && share_a_key(&read_certificates(file), certificates) {
            let removed = fs::remove_file(file).and_then(|()| durable::sync_name(file));
            removed.map_err(Failure::cannot("remove", file, WRITABLE))?;
        }
    }
    Ok(())
}

/// Returns the file in `dir` that has a certificate for the key of `ca`, or else the next free name.
/// OpenSSL reads `HASH.0`, `HASH.1` and so on, up to the first that is missing.
fn file_for(ca: &Certificate, dir: &Path) -> Option<PathBuf> {
    let hash = name_hash(ca.subject())?;
    let mut files = (0..NAMESAKES_MAX).map(|number| dir.join(format!("{hash}.{number}")));
    files.find(|file| read_certificates(file).iter().all(|other| other.has_same_key(ca)))
}

#[cfg(test)]
mod tests {
    use jeton_core::token::UnixSeconds;
    use jeton_redeem::ca::NewAuthority;

    use super::*;
    use crate::test_machine::{ISSUE, Machine, NOW};

    fn new_ca() -> Certificate {
        let now = UnixSeconds::new(1_790_000_000);
        let pem = NewAuthority::root("a CA", now, now.plus(100)).unwrap().certificates;
        Certificate::parse_pem(pem.as_bytes()).next().unwrap().unwrap()
    }

    fn server(lines: &str) -> VpnServer {
        let temp = tempfile::tempdir().unwrap();
        let file = temp.path().join("server.conf");
        fs::write(&file, format!("server 10.8.0.0 255.255.255.0\n{lines}\n")).unwrap();
        VpnServer::read(&file).unwrap()
    }

    #[test]
    fn is_missing_only_right_below_a_trusted_ca() {
        let [own, parent, root] = [new_ca(), new_ca(), new_ca()];
        let ca = DeviceCa { own: Some(own.clone()), parent: parent.clone() };
        for (trusted, expected) in
            [(vec![&root, &parent], true), (vec![&root], false), (vec![&parent, &own], false)]
        {
            let pem: String = trusted.into_iter().map(Certificate::to_pem).collect();
            assert_eq!(ca.is_missing_at(&server(&format!("<ca>\n{pem}</ca>"))), expected);
        }
    }

    #[test]
    fn refuses_a_line_that_could_harm_the_server() {
        let crl = "<ca>\n-----BEGIN X509 CRL-----\nAAAA\n-----END X509 CRL-----\n</ca>";
        for (lines, obstacle) in [
            ("capath cas", CaPathObstacle::Taken),
            ("pkcs12 server.p12", CaPathObstacle::Pkcs12),
            (crl, CaPathObstacle::UnusedCrl),
        ] {
            assert_eq!(check_harmless(&server(lines)), Err(obstacle));
        }
    }

    #[test]
    fn keeps_a_former_ca_of_the_same_name() {
        let temp = tempfile::tempdir().unwrap();
        let former = new_ca();
        let first = file_for(&former, temp.path()).unwrap();
        fs::write(&first, former.to_pem()).unwrap();

        assert_eq!(file_for(&new_ca(), temp.path()), Some(first.with_extension("1")));
        assert_eq!(file_for(&former, temp.path()), Some(first));
    }

    #[test]
    fn writes_its_ca_again_only_after_a_change() {
        let machine = Machine::new();
        let root = machine.root_ca("pki", 10);
        let new_ca = || NewAuthority::under(&root, "jeton", NOW, NOW.plus(100)).unwrap();
        let config = machine.config(ISSUE);
        let dir = machine.path(NAME);
        let server = server(&format!(
            "ca {}\ncapath {}",
            machine.path("pki/ca.crt").display(),
            dir.display()
        ));

        for files in [1, 2] {
            machine.write_ca("node/ca", &new_ca());
            let ca = DeviceCa::configured(&config).unwrap();
            assert_eq!(ca.outdated_directory(&server).as_ref(), Some(&dir));
            write(&dir, &config).unwrap();
            assert_eq!(ca.outdated_directory(&server), None);
            assert_eq!((fs::read_dir(&dir).unwrap().count(), machine.mode(NAME)), (files, 0o755));
        }

        // A root in that directory would make the server trust further clients.
        machine.root_ca("node/ca", 10);
        write(&dir, &config).unwrap_err();
    }
}
