//! Tells the PKI that is in use from its copies: backups, and what an upgrade of easy-rsa has left.
//!
//! All of them have the same CA, so the server's files cannot decide. The indexes do: easy-rsa only
//! adds certificates and revocations, so the PKI in use has all that an old copy has.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use jeton_core::os::input;
use jeton_core::profile::{PkiLayout, indexed_certificates};

use super::trusted::{ca_certificate_file, read_certificates, share_a_key};

/// The PKIs with the key of one CA.
#[derive(Debug, Default)]
pub struct PkiCopies {
    /// The PKIs that list what no other PKI lists. The first has issued the latest certificate.
    pub in_use: Vec<PathBuf>,
    /// The PKIs that add nothing to those in use.
    pub unused: Vec<PathBuf>,
}

/// What an index records about a serial number.
#[derive(Clone, Copy, Eq, Ord, PartialEq, PartialOrd)]
enum IndexEvent {
    Issued,
    Revoked,
}

/// The events of an index; `None` if the index is damaged or too large.
type IndexHistory = Option<BTreeSet<(Vec<u8>, IndexEvent)>>;

impl PkiCopies {
    /// Compares the first of `pkis` with the others that have its CA. Of equal copies, the earlier
    /// one is in use.
    pub fn compare(pkis: &[PathBuf]) -> Self {
        let Some(first) = pkis.first() else { return Self::default() };
        let alone = || Self { in_use: vec![first.clone()], unused: Vec::new() };
        let same_ca = with_ca_of(first, pkis);
        if same_ca.len() < 2 {
            return alone();
        }

        // The service cannot read every copy. Root publishes what it finds there.
        let read: Vec<_> =
            same_ca.into_iter().filter_map(|pki| Some((pki, read_history(pki)?))).collect();
        let mut copies = Self::default();
        for (at, (pki, history)) in read.iter().enumerate() {
            let is_superseded = read.iter().enumerate().any(|(other_at, (_, other))| {
                includes(other, history) && (other != history || other_at < at)
            });
            let list = if is_superseded { &mut copies.unused } else { &mut copies.in_use };
            list.push(pki.to_path_buf());
        }
        copies.in_use.sort_by_key(|pki| Reverse(issued_at(pki)));
        if copies.in_use.is_empty() { alone() } else { copies }
    }
}

/// Returns the `pkis` that have the CA of `first`, each only under its first name.
fn with_ca_of<'a>(first: &Path, pkis: &'a [PathBuf]) -> Vec<&'a Path> {
    let mut seen = BTreeSet::new();
    let distinct = pkis.iter().filter(|pki| seen.insert(pki.canonicalize().ok()));
    distinct.filter(|pki| have_same_ca(first, pki)).map(PathBuf::as_path).collect()
}

/// Returns `true` if the CAs of two PKIs have the same key.
pub(super) fn have_same_ca(left: &Path, right: &Path) -> bool {
    let own_ca = |pki: &Path| {
        let mut chain = read_certificates(&ca_certificate_file(pki));
        chain.truncate(1);
        chain
    };
    share_a_key(&own_ca(left), &own_ca(right))
}

/// Returns `None` if this user cannot read the index.
fn read_history(pki: &Path) -> Option<IndexHistory> {
    let bytes = match input::regular_or_linked(&PkiLayout::new(pki).index(), input::INDEX_MAX) {
        Err(error) if error.kind() == ErrorKind::FileTooLarge => return Some(None),
        bytes => bytes.ok()?,
    };
    let Ok(certificates) = indexed_certificates(&String::from_utf8_lossy(&bytes)) else {
        return Some(None);
    };

    let mut events = BTreeSet::new();
    for certificate in certificates {
        if certificate.revoked_at.is_some() {
            events.insert((certificate.serial.clone(), IndexEvent::Revoked));
        }
        events.insert((certificate.serial, IndexEvent::Issued));
    }
    Some(Some(events))
}

/// A damaged index may have anything, so it is never passed over.
fn includes(all: &IndexHistory, part: &IndexHistory) -> bool {
    all.as_ref().zip(part.as_ref()).is_some_and(|(all, part)| part.is_subset(all))
}

/// OpenSSL writes the file `serial` for each certificate that it issues. A revocation leaves it alone.
fn issued_at(pki: &Path) -> Option<SystemTime> {
    PkiLayout::new(pki).next_serial().metadata().ok()?.modified().ok()
}
