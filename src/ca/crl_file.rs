//! The file of revoked certificates that an OpenVPN server reads (`crl-verify`). It may have lists
//! of several authorities, such as that of the PKI above this one.

use std::collections::HashSet;
use std::fs;
use std::io;
use std::path::Path;
use std::thread;
use std::time::Duration;

use rustls::crypto::aws_lc_rs::default_provider;
use rustls::pki_types::CertificateRevocationListDer;
use rustls::pki_types::pem::PemObject as _;
use x509_cert::crl::CertificateList;
use x509_cert::der::pem::LineEnding;
use x509_cert::der::{Decode as _, Encode as _, EncodePem as _};

use super::authority::seconds;
use super::{CaError, CertificateChain};
use crate::durable;
use crate::file_version::FileVersion;
use crate::token::UnixSeconds;

/// How long the file must stay unchanged before it is replaced. Installers of OpenVPN remove it and
/// copy their list there; what is read meanwhile lacks that list.
const SETTLED_AFTER: Duration = Duration::from_millis(100);

/// Puts the list `new` into the file at `path`, in place of an older one of the same authority.
/// Those of others stay. Returns `false` if the file has it already, or a later one with the same
/// certificates. Blocks until no other program changes the file.
///
/// # Errors
///
/// [`CaError::NoCrl`] if `new` is not a list, and [`CaError::OutdatedCrl`] if it would undo a
/// revocation; the file then stays as it is. [`CaError::Io`] if the file cannot be written.
pub fn put_crl(path: &Path, new: &str, now: UnixSeconds) -> Result<bool, CaError> {
    put_crl_after(path, new, now, || thread::sleep(SETTLED_AFTER))
}

/// Does what [`put_crl`] does, once the file has not changed during a `pause`.
pub(crate) fn put_crl_after(
    path: &Path,
    new: &str,
    now: UnixSeconds,
    mut pause: impl FnMut(),
) -> Result<bool, CaError> {
    let new = lists(new.as_bytes()).into_iter().next().ok_or(CaError::NoCrl)?;
    let failed = |source| CaError::Io { path: path.to_owned(), source };
    loop {
        let version = FileVersion::of(path);
        let old = match fs::read(path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Vec::new(),
            old => old.map_err(failed)?,
        };
        let (own, others): (Vec<_>, Vec<_>) = (lists(&old).into_iter())
            .partition(|list| list.tbs_cert_list.issuer == new.tbs_cert_list.issuer);
        if own.contains(&new) {
            return Ok(false);
        }
        // A node that lags or is stolen serves old lists. A list from the future does not count,
        // because it locks out all clients.
        let mut later = own.iter().filter(|old| (date(&new)..=now).contains(&date(old)));
        if later.clone().any(|old| !serials(old).is_subset(&serials(&new))) {
            return Err(CaError::OutdatedCrl(path.to_owned()));
        }
        if later.any(|old| serials(old) == serials(&new)) {
            return Ok(false);
        }
        let texts = others.iter().chain([&new]).map(|list| list.to_pem(LineEnding::LF));
        let text = texts.collect::<Result<String, _>>()?;
        // The server reads it after it has given up its privileges.
        let beside = durable::write_beside(path, 0o644, text.as_bytes()).map_err(failed)?;
        pause();
        if FileVersion::of(path) == version {
            return durable::rename(&beside, path).map(|()| true).map_err(failed);
        }
        fs::remove_file(beside).map_err(failed)?;
    }
}

/// Checks that the list which [`put_crl`] takes from `text` has the name and the signature of
/// `authority`. Otherwise a node could replace the list of the authority above, which revokes it.
///
/// # Errors
///
/// [`CaError::NoCrl`] or [`CaError::ForeignCrl`].
pub fn check_crl(text: &str, authority: &CertificateChain) -> Result<(), CaError> {
    let list = lists(text.as_bytes()).into_iter().next().ok_or(CaError::NoCrl)?;
    let own = authority.own().tbs_certificate();
    let key = own.subject_public_key_info().subject_public_key.raw_bytes();
    let (content, signature) = (list.tbs_cert_list.to_der()?, list.signature.raw_bytes());
    let mut algorithms = default_provider().signature_verification_algorithms.all.iter();
    let is_own = list.tbs_cert_list.issuer == *own.subject()
        && algorithms.any(|algorithm| algorithm.verify_signature(key, &content, signature).is_ok());
    if is_own { Ok(()) } else { Err(CaError::ForeignCrl(authority.name())) }
}

/// Returns how many certificates the lists in a text have.
#[must_use]
pub fn count_revoked(text: &str) -> usize {
    let lists = lists(text.as_bytes()).into_iter();
    lists.filter_map(|list| Some(list.tbs_cert_list.revoked_certificates?.len())).sum()
}

fn date(list: &CertificateList) -> UnixSeconds {
    seconds(&list.tbs_cert_list.this_update)
}

fn serials(list: &CertificateList) -> HashSet<&[u8]> {
    let revoked = list.tbs_cert_list.revoked_certificates.iter().flatten();
    revoked.map(|certificate| certificate.serial_number.as_bytes()).collect()
}

fn lists(text: &[u8]) -> Vec<CertificateList> {
    let lists = CertificateRevocationListDer::pem_slice_iter(text).filter_map(Result::ok);
    lists.filter_map(|list| CertificateList::from_der(&list).ok()).collect()
}
