//! The file of revoked certificates that an OpenVPN server reads (`crl-verify`). It may have lists
//! of several authorities, such as that of the PKI above this one.

use std::collections::HashSet;
use std::fs;
use std::io;
use std::path::Path;

use rustls::crypto::aws_lc_rs::default_provider;
use rustls::pki_types::CertificateRevocationListDer;
use rustls::pki_types::pem::PemObject as _;
use x509_cert::crl::CertificateList;
use x509_cert::der::pem::LineEnding;
use x509_cert::der::{Decode as _, Encode as _, EncodePem as _};

use super::authority::seconds;
use super::{CaError, CertificateChain};
use crate::durable;
use crate::token::UnixSeconds;

/// Puts the list `new` into the file at `path`, in place of an older one of the same authority.
/// Those of others stay. Returns `false` if the file had it already.
///
/// # Errors
///
/// [`CaError::NoCrl`] if `new` is not a list, and [`CaError::OutdatedCrl`] if it would undo a
/// revocation; the file then stays as it is. [`CaError::Io`] if the file cannot be written.
pub fn put_crl(path: &Path, new: &str, now: UnixSeconds) -> Result<bool, CaError> {
    let new = lists(new.as_bytes()).into_iter().next().ok_or(CaError::NoCrl)?;
    let failed = |source| CaError::Io { path: path.to_owned(), source };
    let old = match fs::read(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Vec::new(),
        old => old.map_err(failed)?,
    };
    let mut all = lists(&old);
    if all.contains(&new) {
        return Ok(false);
    }
    let is_replaced =
        |list: &CertificateList| list.tbs_cert_list.issuer == new.tbs_cert_list.issuer;
    if all.iter().any(|old| is_replaced(old) && undoes(&new, old, now)) {
        return Err(CaError::OutdatedCrl(path.to_owned()));
    }
    all.retain(|list| !is_replaced(list));
    all.push(new);
    let text = all.iter().map(|list| list.to_pem(LineEnding::LF)).collect::<Result<String, _>>()?;
    // The server reads it after it has given up its privileges.
    durable::replace(path, 0o644, text.as_bytes()).map_err(failed)?;
    Ok(true)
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

/// Returns `true` if `new` lacks a certificate of `old` and is not later: a node that lags or is
/// stolen serves such lists. A list from the future does not count, because it locks out all clients.
fn undoes(new: &CertificateList, old: &CertificateList, now: UnixSeconds) -> bool {
    let date = |list: &CertificateList| seconds(&list.tbs_cert_list.this_update);
    (date(new)..=now).contains(&date(old)) && !serials(old).is_subset(&serials(new))
}

fn serials(list: &CertificateList) -> HashSet<&[u8]> {
    let revoked = list.tbs_cert_list.revoked_certificates.iter().flatten();
    revoked.map(|certificate| certificate.serial_number.as_bytes()).collect()
}

fn lists(text: &[u8]) -> Vec<CertificateList> {
    let lists = CertificateRevocationListDer::pem_slice_iter(text).filter_map(Result::ok);
    lists.filter_map(|list| CertificateList::from_der(&list).ok()).collect()
}
