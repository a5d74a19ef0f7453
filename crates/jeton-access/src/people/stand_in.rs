//! The number under which the ledger records a lost export whose serial number is taken. Pure.
//!
//! The ledger keeps one certificate under each number, but some routers count from 01 again when they
//! renew their certificates.

use jeton_ledger::{CertificateKey, PkiSerial};

/// The first four of a stand-in's 20 bytes. RFC 5280 allows no serial number that is this large.
const MARK: [u8; 4] = [0xff; 4];

/// Returns the stand-in for the certificate with this `fingerprint`.
pub(crate) fn of(fingerprint: &str) -> Option<PkiSerial> {
    let digest = CertificateKey::of_fingerprint(fingerprint, None)?.digest;
    PkiSerial::from_bytes(&[&MARK, digest.first_chunk::<16>()?.as_slice()].concat())
}

/// Returns `true` if `serial` is a stand-in, and so no device of its own.
pub(super) fn is_one(serial: PkiSerial) -> bool {
    serial.as_bytes().strip_prefix(&MARK).is_some_and(|rest| rest.len() == 16)
}
