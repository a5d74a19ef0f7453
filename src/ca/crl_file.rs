//! The file of revoked certificates that an OpenVPN server reads (`crl-verify`). It may have lists
//! of several authorities, such as that of the PKI above this one.

use std::collections::HashSet;
use std::path::Path;
use std::time::Duration;
use std::{fs, io, thread};

use rustls::crypto::aws_lc_rs::default_provider;
use rustls::pki_types::CertificateRevocationListDer;
use rustls::pki_types::pem::PemObject as _;
use x509_cert::crl::CertificateList;
use x509_cert::der::pem::{self, LineEnding};
use x509_cert::der::{Decode as _, Encode as _, EncodePem as _};

use super::authority::seconds;
use super::{CaError, CertificateChain};
use crate::os::durable;
use crate::os::file_version::FileVersion;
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
/// [`CaError::NoCrl`], [`CaError::FutureCrl`] and [`CaError::OutdatedCrl`] if `new` is not fit for
/// the file; [`CaError::LinkedCrl`], [`CaError::DamagedCrl`] and [`CaError::Io`] for the file itself.
/// It then stays as it is.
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
    // A file in place of the link would miss all later lists of the PKI. And root must not write
    // wherever a link leads.
    if path.is_symlink() {
        return Err(CaError::LinkedCrl(path.to_owned()));
    }
    let failed = |source| CaError::Io { path: path.to_owned(), source };
    loop {
        let version = FileVersion::of(path);
        let old = match fs::read(path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Vec::new(),
            old => old.map_err(failed)?,
        };
        let (own, others) =
            split(&old, &new).ok_or_else(|| CaError::DamagedCrl(path.to_owned()))?;
        if own.contains(&new) {
            return Ok(false);
        }
        // OpenVPN takes no client until the date of a list. Only a new revocation is worth that.
        if date(&new) > now && serials(&new).is_subset(&own.iter().flat_map(serials).collect()) {
            return Err(CaError::FutureCrl(date(&new)));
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
        let text = others + &new.to_pem(LineEnding::LF)?;
        // The server reads it after it has given up its privileges.
        let beside = durable::write_beside(path, 0o644, text.as_bytes()).map_err(failed)?;
        pause();
        if FileVersion::of(path) == version {
            return durable::rename(&beside, path).map(|()| true).map_err(failed);
        }
        fs::remove_file(beside).map_err(failed)?;
    }
}

/// Returns the lists in `text` that have the authority of `new`, and all others in PEM. Those are
/// kept even if they cannot be parsed, as lists of version 1 cannot. Returns `None` if one is cut off.
fn split(text: &[u8], new: &CertificateList) -> Option<(Vec<CertificateList>, String)> {
    let (mut own, mut others) = (Vec::new(), String::new());
    for der in CertificateRevocationListDer::pem_slice_iter(text) {
        let der = der.ok()?;
        match CertificateList::from_der(&der) {
            Ok(list) if list.tbs_cert_list.issuer == new.tbs_cert_list.issuer => own.push(list),
            Ok(_) | Err(_) => {
                others += &pem::encode_string("X509 CRL", LineEnding::LF, &der).ok()?;
            }
        }
    }
    Some((own, others))
}

/// Returns the list in `text` that has the name and the signature of `authority`. With any other, a
/// node could replace the list of the authority above, which revokes it.
///
/// # Errors
///
/// [`CaError::NoCrl`] or [`CaError::ForeignCrl`].
pub fn signed_crl(text: &str, authority: &CertificateChain) -> Result<String, CaError> {
    let own = authority.own().tbs_certificate();
    let key = own.subject_public_key_info().subject_public_key.raw_bytes();
    let algorithms = default_provider().signature_verification_algorithms.all;
    let mut error = CaError::NoCrl;
    // The file of a node also has the list of its former authority.
    for list in lists(text.as_bytes()) {
        let (content, signature) = (list.tbs_cert_list.to_der()?, list.signature.raw_bytes());
        if list.tbs_cert_list.issuer == *own.subject()
            && algorithms.iter().any(|one| one.verify_signature(key, &content, signature).is_ok())
        {
            return Ok(list.to_pem(LineEnding::LF)?);
        }
        error = CaError::ForeignCrl(authority.name());
    }
    Err(error)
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
