//! Which CAs lead to a root that a server trusts.
//!
//! Reinstalling OpenVPN creates a new root, often with the name of the old root. jeton's former CA
//! then gives no access, although the server's file may still contain its CRL.

use std::fs;
use std::path::{Path, PathBuf};

use jeton_core::os::durable;
use jeton_core::x509::{Certificate, Crl, SignatureCheck};

use crate::pki::read_certificates;

/// Maximum number of entries that are looked at in one directory.
const ENTRIES_MAX: usize = 100;

/// Returns the CA certificates in `ca_file`, and in the files of that name in neighboring
/// directories, each with the certificates from before its renewals. Replacing jeton's CA leaves
/// `ca/ca.crt` next to `ca2/ca.crt`.
pub(in crate::findings) fn chains_around(ca_file: &Path) -> Vec<Certificate> {
    let above = fs::read_dir(durable::parent(ca_file).join("..")).into_iter().flatten().flatten();
    let name = ca_file.file_name().unwrap_or_default();
    let mut files: Vec<PathBuf> =
        above.take(ENTRIES_MAX).map(|entry| entry.path().join(name)).collect();
    files.sort();
    let mut all = Vec::new();
    for file in &files {
        let present = read_certificates(file);
        if !present.is_empty() {
            all.extend(present);
            all.extend(replaced_certificates(file));
        }
    }
    all.retain(Certificate::is_ca);
    all
}

/// Returns the certificates that renewals have kept beside `file`, as `ca-SERIAL.crt`.
pub(in crate::findings) fn replaced_certificates(file: &Path) -> Vec<Certificate> {
    let Ok(entries) = fs::read_dir(durable::parent(file)) else { return Vec::new() };
    entries
        .flatten()
        .filter(|entry| entry.file_name().to_string_lossy().starts_with("ca-"))
        .map(|entry| entry.path())
        .filter(|path| path.is_file())
        .filter_map(|path| read_certificates(&path).into_iter().next())
        .collect()
}

/// Returns the roots in `trusted`, and all CAs in `trusted` and `others` that lead to one of them.
/// Dates are ignored, because a CA can be renewed with the same key.
pub(super) fn accepted_cas<'a>(
    trusted: &'a [Certificate],
    others: &'a [Certificate],
) -> Vec<&'a Certificate> {
    let (mut accepted, mut rest): (Vec<_>, Vec<_>) =
        trusted.iter().partition(|ca| ca.is_self_issued());
    rest.extend(others);
    while let Some(at) =
        rest.iter().position(|ca| accepted.iter().any(|issuer| may_have_signed(issuer, ca)))
    {
        accepted.push(rest.swap_remove(at));
    }
    accepted
}

/// Returns `true` unless another key than that of `issuer` has signed `ca`.
pub(super) fn may_have_signed(issuer: &Certificate, ca: &Certificate) -> bool {
    match ca.check_signature(issuer) {
        SignatureCheck::Valid => true,
        SignatureCheck::Invalid => false,
        SignatureCheck::Unknown => ca.names_issuer(issuer),
    }
}

/// Returns `true` if `chains` contains the CA of `crl`, and that CA leads to no `trusted` root.
pub(super) fn is_from_discarded_ca(
    crl: &Crl,
    chains: &[Certificate],
    trusted: Option<&[Certificate]>,
) -> bool {
    let Some(trusted) = trusted else { return false };
    chains.iter().any(|ca| crl.is_issued_by(ca))
        && !accepted_cas(trusted, chains).iter().any(|ca| crl.may_be_signed_by(ca))
}
