//! Identifies a client certificate among those of all PKIs. Pure.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Deserializer, Serialize, Serializer, de};
use sha2::{Digest as _, Sha256};
use thiserror::Error;

use super::{Certificate, PkiSerial};
use crate::text::hex;

/// Identifies a certificate that jeton did not issue. Install scripts reuse names, and serial numbers
/// repeat between PKIs, so neither is enough.
///
/// As text, it is the serial number, a hyphen and the digest, both in hexadecimal.
#[derive(Clone, Copy, Debug, Eq, Hash, Ord, PartialEq, PartialOrd)]
pub struct CertificateKey {
    /// The serial number. Keys are sorted by it.
    pub serial: PkiSerial,
    /// The SHA-256 of the CA's public key or, for a `peer-fingerprint` entry, of the certificate.
    pub digest: [u8; 32],
}

/// The error for text that is not a [`CertificateKey`].
#[derive(Clone, Copy, Debug, Eq, Error, PartialEq)]
#[error("not the ID of a certificate: expected a serial number, `-` and 64 hexadecimal digits")]
pub struct CertificateKeyError;

impl CertificateKey {
    /// Returns the key of the certificate that `ca` has issued with this `serial` number.
    #[must_use]
    pub fn issued_by(ca: &Certificate, serial: PkiSerial) -> Self {
        Self { serial, digest: Sha256::digest(ca.public_key_bytes()).into() }
    }

    /// Returns the key of a `peer-fingerprint` entry, or `None` if `fingerprint` is no SHA-256.
    /// Without the certificate's `serial` number, the start of the fingerprint stands in for it.
    #[must_use]
    pub fn of_fingerprint(fingerprint: &str, serial: Option<PkiSerial>) -> Option<Self> {
        let digest = parse_digest(&fingerprint.replace(':', ""))?;
        let serial = serial.or_else(|| PkiSerial::from_bytes(digest.first_chunk::<16>()?))?;
        Some(Self { serial, digest })
    }
}

fn parse_digest(digits: &str) -> Option<[u8; 32]> {
    hex::parse_number(digits)?.try_into().ok()
}

impl fmt::Display for CertificateKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}", self.serial, hex::lower(&self.digest))
    }
}

impl FromStr for CertificateKey {
    type Err = CertificateKeyError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let (serial, digest) = text.split_once('-').ok_or(CertificateKeyError)?;
        Ok(Self {
            serial: serial.parse().map_err(|_| CertificateKeyError)?,
            digest: parse_digest(digest).ok_or(CertificateKeyError)?,
        })
    }
}

impl Serialize for CertificateKey {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if serializer.is_human_readable() {
            serializer.collect_str(self)
        } else {
            (self.serial, self.digest).serialize(serializer)
        }
    }
}

impl<'de> Deserialize<'de> for CertificateKey {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        if from.is_human_readable() {
            String::deserialize(from)?.parse().map_err(de::Error::custom)
        } else {
            Deserialize::deserialize(from).map(|(serial, digest)| Self { serial, digest })
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_the_text_that_it_writes_and_no_other() {
        let key = CertificateKey::of_fingerprint(&["0A"; 32].join(":"), None).unwrap();
        assert_eq!(key.to_string(), format!("{}-{}", "0A".repeat(16), "0a".repeat(32)));
        assert_eq!(key.to_string().parse(), Ok(key));
        for text in ["", "01", "01-", "client-1", &format!("x-{}", "0a".repeat(32))] {
            assert_eq!(text.parse::<CertificateKey>(), Err(CertificateKeyError), "{text}");
        }
    }
}
