//! Gives an administrator's CRL to each server that trusts its CA: `jeton crl install`.
//!
//! All places are checked before the first is written, so a refused CRL changes nothing.
//!
//! ```text
//! signer     the CA of a server that has signed the CRL
//! target     one file or directory of `crl-verify`: its check, and its new content
//! refusal    the errors
//! installed  the result
//! ```

mod installed;
mod refusal;
mod signer;
mod target;

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use jeton_core::failure::Failure;
use jeton_core::os::{durable, input};
use jeton_core::profile::PkiLayout;
use jeton_core::token::UnixSeconds;
use jeton_core::x509::Crl;
use jeton_openvpn::findings::TrustCheck;
use jeton_openvpn::pki::{ca_certificate_file, read_certificates};
use jeton_openvpn::server::VpnServer;

use crate::enforce::crl_file::replacement::{CrlReplacement, parse_new_crls};

pub use self::installed::InstalledCrl;
pub(super) use self::refusal::shared_key;
use self::signer::ServerBefore;
use self::target::{CrlTarget, WriteTerms};

/// What to install, and where.
pub struct CrlInstallation<'a> {
    /// The file with the CRL, or its PKI. `None` stands for the PKI of the servers.
    pub source: Option<&'a Path>,
    pub servers: &'a [VpnServer],
    /// The PKIs that the settings name.
    pub named_pkis: &'a [PathBuf],
    pub drops_revocations: bool,
    pub now: UnixSeconds,
}

impl CrlInstallation<'_> {
    /// Installs the CRL. An error means that nothing has changed.
    pub fn run(&self) -> Result<InstalledCrl, Failure> {
        let mut servers: Vec<_> = self.servers.iter().map(|server| self.read(server)).collect();
        let mut pkis = self.pkis_in_use(&servers);
        let source = self.source_file(&pkis)?;
        let hint = "name a PKI's CRL, such as pki/crl.pem";
        let bytes = input::bytes(&source, input::LIST_MAX)
            .map_err(Failure::cannot("read", &source, hint))?;
        let crls = parse_new_crls(&bytes, self.now)
            .map_err(|why| refusal::explain(&why, &source, &source))?;
        let beside = durable::parent(&source);
        pkis.push(beside.to_owned());
        for server in &mut servers {
            server.add_directory(beside, false);
        }

        let mut targets = Vec::new();
        let mut trusting = vec![false; servers.len()];
        for crl in &crls {
            let mut is_trusted = false;
            for (server, trusts) in servers.iter().zip(&mut trusting) {
                if add_target(&mut targets, server, crl, &pkis)? {
                    (is_trusted, *trusts) = (true, true);
                }
            }
            if !is_trusted {
                return Err(refusal::untrusted(crl, &source, self.servers));
            }
        }
        targets.sort_by(|one, other| one.path.cmp(&other.path));
        let Self { servers: all, drops_revocations, now, .. } = *self;
        let terms = WriteTerms { source: &source, servers: all, drops_revocations, now };
        for target in &targets {
            target.check(&terms)?;
        }

        let mut installed = InstalledCrl::default();
        for target in targets {
            match target.write(&terms, &mut installed) {
                Ok(true) => installed.changed.push(target.path),
                Ok(false) => installed.unchanged.push(target.path),
                Err(failure) => installed.failures.push(failure),
            }
        }
        for (server, _) in self.servers.iter().zip(trusting).filter(|(_, trusts)| *trusts) {
            installed.check(server);
        }
        Ok(installed)
    }

    fn read<'s>(&self, server: &'s VpnServer) -> ServerBefore<'s> {
        let check = TrustCheck::read(server, self.named_pkis, self.now);
        let mut before = ServerBefore::new(server, check);
        for pki in self.named_pkis {
            before.add_directory(pki, true);
        }
        before
    }

    /// Returns the PKIs of `servers`, and those that the settings name.
    fn pkis_in_use(&self, servers: &[ServerBefore<'_>]) -> Vec<PathBuf> {
        let dirs = servers.iter().flat_map(|server| server.check.pkis()).chain(self.named_pkis);
        let dirs: BTreeSet<_> = dirs.filter_map(|dir| dir.canonicalize().ok()).collect();
        let has_ca = |dir: &PathBuf| !read_certificates(&ca_certificate_file(dir)).is_empty();
        dirs.into_iter().filter(has_ca).collect()
    }

    fn source_file(&self, pkis: &[PathBuf]) -> Result<PathBuf, Failure> {
        let cause = match (self.source, pkis) {
            (Some(pki), _) if pki.is_dir() => return Ok(PkiLayout::new(pki).crl()),
            (Some(file), _) => return Ok(file.to_owned()),
            (None, [only]) => return Ok(PkiLayout::new(only).crl()),
            (None, []) => "found no PKI of the VPN server on this machine".to_owned(),
            (None, _) => {
                let dirs: Vec<_> = pkis.iter().map(|pki| pki.display().to_string()).collect();
                format!("there are several PKIs: {}", dirs.join(", "))
            }
        };
        Err(Failure::say(cause, "name the CRL: `jeton crl install FILE`"))
    }
}

/// Plans to give `crl` to the place that `server` reads, if it has one. Returns `false` if the server
/// does not trust the CRL's CA.
fn add_target<'a>(
    targets: &mut Vec<CrlTarget<'a>>,
    server: &'a ServerBefore<'_>,
    crl: &Crl,
    pkis: &[PathBuf],
) -> Result<bool, Failure> {
    let signer = server.find_signer(crl).map_err(|other| server.explain_other(other, crl, pkis))?;
    let Some(ca) = signer else { return Ok(false) };
    let Some(new) = CrlTarget::of(server.server)? else { return Ok(true) };

    let earlier = targets.iter().position(|target| target.path == new.path);
    let mut target = earlier.map_or(new, |at| targets.swap_remove(at));
    target.replacements.push(CrlReplacement { crl: crl.clone(), ca: ca.clone() });
    target.readers.push(&server.check);
    targets.push(target);
    Ok(true)
}
