//! Finds jeton's former CAs that the VPN servers still accept, and revokes them in the PKI.
//!
//! `setup --undo` leaves a record next to its copy of a CA that has issued only test devices. Only
//! with that record does a later `setup` recommend the revocation.

use std::path::{Path, PathBuf};
use std::{fs, io};

use jeton_access::enforce::pki::{PkiRevoker, check_can_edit};
use jeton_core::failure::Failure;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::os::{durable, input};
use jeton_core::token::UnixSeconds;
use jeton_core::x509::{Certificate, Crl};
use jeton_mint::keys::passphrase::Passphrase;
use jeton_openvpn::pki::{self, ca_certificate_file, ca_key_file, read_certificates, share_a_key};
use jeton_openvpn::server::VpnServer;
use zeroize::Zeroizing;

use crate::host::layout::Layout;
use crate::host::plan::{ChangeKind, PlanStep};
use crate::init::authority::files::DIR;
use crate::server_edit::ca_directory::{self, crls_of, entries};
use crate::server_edit::server_file::WRITABLE;

/// How the name of a saved CA certificate begins.
pub(crate) const COPY_PREFIX: &str = "jeton-ca-";

/// The first line of the record of an unused CA. The second line is the time of the record.
const UNUSED: &str = "jeton unused ca 1\n";

/// A former CA that jeton can revoke.
pub(crate) struct RetirableCa {
    pub(crate) name: String,
    /// Whether the CA is known to have issued only test devices.
    pub(crate) is_unused: bool,
    pub(crate) pki: PathBuf,
    /// Each renewal adds a certificate for the same key.
    certificates: Vec<Certificate>,
}

/// Returns the former CAs that have left a trace at the `servers`. `own` is the file or the directory
/// of jeton's present CA.
pub(crate) fn find(layout: &Layout, own: Option<&Path>, servers: &[VpnServer]) -> Vec<RetirableCa> {
    let present = own.map(|path| read_certificates(&ca_certificate_file(path))).unwrap_or_default();
    let now = SystemClock.now();
    let mut found: Vec<RetirableCa> = Vec::new();
    let with_pkis = servers
        .iter()
        .flat_map(|server| pki::find_all(server, &[]).into_iter().map(move |pki| (server, pki)));
    for (server, pki) in with_pkis {
        if ca_key_file(&pki).is_none() || check_can_edit(&pki).is_err() {
            continue;
        }
        let Some(root) = read_certificates(&ca_certificate_file(&pki)).into_iter().next() else {
            continue;
        };
        let crls = crls_of(server);
        let installed = ca_directory::own_directory(server).map(entries).unwrap_or_default();
        let trusted: Vec<_> = installed.iter().flat_map(|file| read_certificates(file)).collect();
        for file in [saved_copies(server), own_files(layout), installed].concat() {
            let Some(ca) = read_certificates(&file).into_iter().next() else { continue };
            // A CA without any trace at the server may have been prepared for later use.
            let was_used = trusted.iter().any(|other| other.has_same_key(&ca))
                || crls.iter().any(|crl| crl.is_issued_by(&ca));
            let is_accepted = ca.is_ca()
                && ca.is_issued_by(&root)
                && now < ca.not_after()
                && !crls.iter().any(|crl| crl.is_issued_by(&root) && crl.has(&ca));
            let is_needed = present.iter().chain([&root]).any(|other| other.has_same_key(&ca));
            if was_used && is_accepted && !is_needed {
                let is_unused = is_recorded_as_unused(&file, &ca, &crls);
                add(&mut found, ca, is_unused, &pki);
            }
        }
    }
    found
}

fn add(found: &mut Vec<RetirableCa>, ca: Certificate, is_unused: bool, pki: &Path) {
    let mut name = ca.common_name().unwrap_or_default();
    let certificates = vec![ca];
    if let Some(known) = found.iter_mut().find(|it| share_a_key(&it.certificates, &certificates)) {
        known.is_unused |= is_unused;
        known.certificates.extend(certificates);
        return;
    }
    // An answer refers to a CA by its name, so two CAs must not share one.
    if found.iter().any(|known| known.name == name) {
        name += &format!(" ({})", found.len() + 1);
    }
    found.push(RetirableCa { name, is_unused, pki: pki.to_owned(), certificates });
}

fn has_prefix(path: &Path, prefix: &str) -> bool {
    path.file_name().is_some_and(|name| name.to_string_lossy().starts_with(prefix))
}

fn certificate_files(dir: &Path, prefix: &str) -> Vec<PathBuf> {
    let mut files = entries(dir);
    files.retain(|file| {
        has_prefix(file, prefix) && file.extension().is_some_and(|end| end == "crt")
    });
    files
}

fn saved_copies(server: &VpnServer) -> Vec<PathBuf> {
    certificate_files(durable::parent(&server.file), COPY_PREFIX)
}

fn own_files(layout: &Layout) -> Vec<PathBuf> {
    let dirs = entries(&layout.dir).into_iter().filter(|dir| has_prefix(dir, DIR));
    dirs.flat_map(|dir| certificate_files(&dir, "ca")).collect()
}

fn record_of(copy: &Path) -> PathBuf {
    copy.with_extension("unused")
}

/// Returns `true` if `copy` has a record, and no later CRL shows that the CA has run again.
fn is_recorded_as_unused(copy: &Path, ca: &Certificate, crls: &[Crl]) -> bool {
    let text = input::text(&record_of(copy), input::KEY_MAX).unwrap_or_default();
    let time = text.strip_prefix(UNUSED).and_then(|time| time.trim().parse::<UnixSeconds>().ok());
    time.is_some_and(|time| {
        crls.iter().all(|crl| crl.this_update() <= time || !crl.is_issued_by(ca))
    })
}

/// Records until when the CA in `copy` has issued only test devices; `None` removes the record.
pub(crate) fn record_use(copy: &Path, unused_until: Option<UnixSeconds>) -> Result<(), Failure> {
    let file = record_of(copy);
    let written = if let Some(time) = unused_until {
        durable::replace(&file, 0o644, format!("{UNUSED}{time}\n").as_bytes())
    } else {
        match fs::remove_file(&file) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            removed => removed.and_then(|()| durable::sync_name(&file)),
        }
    };
    written.map_err(Failure::cannot("write", &file, WRITABLE))
}

/// Removes the records of the CA in `ca_file`, because it is going back into use.
pub(crate) fn mark_as_used(ca_file: &Path, server: &VpnServer) -> Result<(), Failure> {
    let Some(own) = read_certificates(ca_file).into_iter().next() else { return Ok(()) };
    for copy in saved_copies(server) {
        if read_certificates(&copy).first().is_some_and(|saved| saved.has_same_key(&own)) {
            record_use(&copy, None)?;
        }
    }
    Ok(())
}

impl RetirableCa {
    pub(crate) fn step(&self) -> PlanStep {
        let cost = if self.is_unused { "" } else { ",\n  which LOCKS OUT all devices of that CA" };
        let text =
            format!("revoke jeton's former CA {:?} in {}{cost}", self.name, self.pki.display());
        PlanStep::new(ChangeKind::RetireCa, text).about(&self.name)
    }

    /// Revokes the CA, and gives the PKI's new CRL to the `servers`.
    pub(crate) fn retire(
        &self,
        servers: &[PathBuf],
        passphrase: &Passphrase,
    ) -> Result<(), Failure> {
        let ask = |key: &Path| {
            Ok(passphrase.opening(key)?.as_str().map(|text| Zeroizing::new(text.to_owned())))
        };
        let revoker = PkiRevoker::lock(std::slice::from_ref(&self.pki), servers);
        revoker.revoke_ca(&self.certificates, &ask, &SystemClock)?;
        for server in servers.iter().flat_map(|file| VpnServer::read(file)) {
            ca_directory::remove(&server, &self.certificates)?;
        }
        Ok(())
    }
}
