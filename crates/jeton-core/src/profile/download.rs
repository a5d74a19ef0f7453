//! What tells the downloads of one profile apart: each has a name.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Deserializer, Serialize, Serializer};
use sha2::{Digest as _, Sha256};
use thiserror::Error;

use crate::token::{KeyId, Nonce, ProfileKind, UnixSeconds, UserName, text_form};

/// The name of a download: `TOKENID/2` for the second use of a token, and `TOKENID/x9f31c2aa` if
/// its uses are not counted. It is no secret.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct DownloadName {
    /// The id of the token, as lists show it.
    pub token: Nonce,
    /// Which of its uses it is.
    pub number: UseNumber,
}

/// The number of a use.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum UseNumber {
    /// Uses of the token are counted, from 1.
    Counted(u32),
    /// They are not. This number is random.
    Random(u32),
}

impl UseNumber {
    /// Returns the number itself.
    #[must_use]
    pub const fn get(self) -> u32 {
        match self {
            Self::Counted(number) | Self::Random(number) => number,
        }
    }
}

impl fmt::Display for DownloadName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.number {
            UseNumber::Counted(number) => write!(f, "{}/{number}", self.token),
            UseNumber::Random(number) => write!(f, "{}/x{number:08x}", self.token),
        }
    }
}

impl FromStr for DownloadName {
    type Err = DownloadNameError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let (token, number) = text.split_once('/').ok_or(DownloadNameError)?;
        let token = token.parse().map_err(|_| DownloadNameError)?;
        let number = match number.strip_prefix('x') {
            Some(hex) => u32::from_str_radix(hex, 16).map(UseNumber::Random),
            None => number.parse().map(UseNumber::Counted),
        };
        let name = Self { token, number: number.map_err(|_| DownloadNameError)? };
        // A name has one spelling.
        if name.to_string() == text { Ok(name) } else { Err(DownloadNameError) }
    }
}

impl Serialize for DownloadName {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for DownloadName {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        text_form::parse(from)
    }
}

/// The error for text that is not the name of a download.
#[derive(Clone, Copy, Debug, Eq, Error, PartialEq)]
#[error("not the name of a device, such as CQkJCQEBAQEBAQEBAQEBAQ/1")]
pub struct DownloadNameError;

/// One delivery of a profile.
#[derive(Clone, Copy, Debug)]
pub struct Download<'a> {
    /// Its name.
    pub name: DownloadName,
    /// The key that signed the token.
    pub key_id: KeyId,
    /// The kind of profile.
    pub kind: ProfileKind,
    /// The user.
    pub user: &'a UserName,
    /// When it began, or some seconds before: a node may lag.
    pub at: UnixSeconds,
}

/// Identifies a certificate authority by its key, which a renewal keeps.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct AuthorityId([u8; 32]);

impl AuthorityId {
    /// Returns the SHA-256 of the bytes of `subjectPublicKey` (RFC 5280, section 4.1).
    #[must_use]
    pub fn of(public_key: &[u8]) -> Self {
        Self(Sha256::digest(public_key).into())
    }
}

/// Which authority signs the certificate of a download, and for how long that is valid.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) struct CertificateTerms {
    pub(super) authority: AuthorityId,
    /// In seconds.
    pub(super) lifetime: u64,
    /// The first moment at which one of the authorities is no longer valid.
    pub(super) authority_until: UnixSeconds,
}

/// The certificate that was issued for a download.
#[derive(Clone, Copy, Debug)]
pub struct IssuedCertificate<'a> {
    /// The certificate, in PEM.
    pub certificate: &'a str,
    /// Its private key, in PEM, unless only the client has it.
    pub key: Option<&'a str>,
}

impl CertificateTerms {
    /// Returns when a certificate that is issued at `now` expires.
    pub(super) fn until(self, now: UnixSeconds) -> UnixSeconds {
        now.plus(self.lifetime).min(self.authority_until)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_has_one_spelling() {
        let token = "CQkJCQEBAQEBAQEBAQEBAQ";
        for good in ["1", "4294967295", "x00000007", "xffffffff"] {
            let name = format!("{token}/{good}");
            assert_eq!(name.parse::<DownloadName>().unwrap().to_string(), name);
        }
        for bad in ["", "01", "+1", "x7", "xFFFFFFFF", "4294967296", "1/1", "1 "] {
            assert_eq!(format!("{token}/{bad}").parse::<DownloadName>(), Err(DownloadNameError));
        }
        assert_eq!(token.parse::<DownloadName>(), Err(DownloadNameError));
    }
}
