//! Finds the certificates that a PKI issued before its root CA was renewed.
//!
//! A profile contains a copy of the root's certificate, and stops connecting when that copy expires.
//! A renewal gives the root a new start date, so a client certificate that is older than its root
//! was handed out with an earlier copy.

use std::fs;
use std::path::Path;

use jeton_core::token::UnixSeconds;
use jeton_core::x509::{Certificate, PkiSerial};
use serde::{Deserialize, Serialize};

use super::trusted::{ca_certificate_file, read_certificates};

/// The most entries of the PKI's directory that are searched for earlier certificates of the root.
const ENTRIES_MAX: usize = 1_000;

/// A root CA that is younger than some of its certificates.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct RenewedRoot {
    /// The fingerprint of the root's present certificate.
    pub fingerprint: String,
    /// The older client certificates. Each has the expiry of the root's certificate at the time of
    /// its issue, if a copy of that is left.
    pub older_clients: Vec<(PkiSerial, Option<UnixSeconds>)>,
}

impl RenewedRoot {
    /// Compares the root of the PKI in `dir` with its `clients`, each with its start date. Returns
    /// `None` if no client is affected.
    pub(super) fn read(
        dir: &Path,
        clients: impl IntoIterator<Item = (PkiSerial, UnixSeconds)>,
    ) -> Option<Self> {
        let root = read_certificates(&ca_certificate_file(dir)).into_iter().next()?;
        let older: Vec<_> =
            clients.into_iter().filter(|(_, issued_at)| *issued_at < root.not_before()).collect();
        if older.is_empty() {
            return None;
        }

        let copies = copies_of(&root, dir);
        let mut older_clients = Vec::new();
        for (serial, issued_at) in older {
            let in_use = copies.iter().filter(|copy| copy.not_before() <= issued_at);
            let expiry = in_use.max_by_key(|copy| copy.not_before()).map(Certificate::not_after);
            if expiry.is_none_or(|expiry| expiry < root.not_after()) {
                older_clients.push((serial, expiry));
            }
        }
        (!older_clients.is_empty()).then(|| Self { fingerprint: root.fingerprint(), older_clients })
    }
}

/// Returns the certificates with the key of `root` in files such as `ca-before-renewal.crt`.
fn copies_of(root: &Certificate, dir: &Path) -> Vec<Certificate> {
    let mut copies = Vec::new();
    for entry in fs::read_dir(dir).into_iter().flatten().flatten().take(ENTRIES_MAX) {
        let name = entry.file_name().to_string_lossy().to_ascii_lowercase();
        if name.contains("ca") && !name.contains("key") {
            copies.extend(read_certificates(&entry.path()));
        }
    }
    copies.retain(|copy| copy.has_same_key(root));
    copies
}

#[cfg(test)]
mod tests {
    use jeton_core::x509::params::generate_key;
    use rcgen::{CertificateParams, KeyPair, date_time_ymd};

    use super::*;

    fn year(year: i32) -> UnixSeconds {
        UnixSeconds::new(date_time_ymd(year, 1, 1).unix_timestamp().try_into().unwrap())
    }

    fn root(key: &KeyPair, from: i32, until: i32) -> String {
        let mut params = CertificateParams::default();
        params.not_before = date_time_ymd(from, 1, 1);
        params.not_after = date_time_ymd(until, 1, 1);
        params.self_signed(key).unwrap().pem()
    }

    #[test]
    fn a_certificate_that_is_older_than_its_root_ends_with_the_earlier_root() {
        let (key, other_key) = (generate_key().unwrap(), generate_key().unwrap());
        let serial = PkiSerial::from_bytes(&[1]).unwrap();
        for (issued, copy, expected) in [
            (2026, root(&key, 2016, 2027), None),
            (2020, root(&key, 2016, 2027), Some(Some(year(2027)))),
            (2020, root(&key, 2016, 2036), None),
            (2020, root(&other_key, 2016, 2027), Some(None)),
            (2020, String::new(), Some(None)),
        ] {
            let dir = tempfile::tempdir().unwrap();
            fs::write(dir.path().join("ca.crt"), root(&key, 2026, 2036)).unwrap();
            fs::write(dir.path().join("ca-before-renewal.crt"), copy).unwrap();
            let found = RenewedRoot::read(dir.path(), [(serial, year(issued))]);
            assert_eq!(found.map(|root| root.older_clients[0].1), expected, "{issued}");
        }
    }
}
