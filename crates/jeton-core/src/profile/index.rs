//! `index.txt`, in which an easy-rsa (OpenSSL) authority keeps the status of every certificate that
//! it issued.
//!
//! ```text
//! line    = status TAB expiry TAB revocation TAB serial TAB file TAB subject LF
//! status  = V (valid) | R (revoked) | E (expired)
//! expiry  = YYMMDDhhmmssZ | YYYYMMDDhhmmssZ
//! revocation = the same, optionally with `,reason`; empty unless revoked
//! serial  = an even number of upper-case hex digits
//! subject = /CN=alice, as X509_NAME_oneline writes it
//! ```
//!
//! A line that begins with `#` is a comment (`TXT_DB_read` of OpenSSL). A line in any other form
//! makes the whole file damaged, because it could be a revocation. Then no user gets a profile.

use std::collections::{HashMap, HashSet};

use thiserror::Error;

use super::serial::Serial;
use crate::token::UserName;

/// The status of a certificate, from the best to the worst.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub(super) enum CertificateStatus {
    Valid,
    Expired,
    Revoked,
}

impl CertificateStatus {
    /// Returns the first field of a line with this status.
    pub(super) const fn field(self) -> &'static str {
        match self {
            Self::Valid => "V",
            Self::Expired => "E",
            Self::Revoked => "R",
        }
    }
}

/// The status of all certificates of an authority.
#[derive(Debug, Default)]
pub(super) struct Index {
    by_serial: HashMap<Serial, CertificateStatus>,
    revoked_names: HashSet<String>,
}

impl Index {
    /// Reads a whole `index.txt`.
    ///
    /// # Errors
    ///
    /// [`IndexFault`] for the first malformed line.
    pub(super) fn parse(text: &str) -> Result<Self, IndexFault> {
        let mut index = Self::default();
        for (number, line) in (1..).zip(text.split_inclusive('\n')) {
            // OpenSSL ends every line with a line feed. Without it, the file is truncated.
            let fault = IndexFault { line: number };
            let line = line.strip_suffix('\n').ok_or(fault)?;
            if !line.starts_with('#') {
                index.insert(IndexEntry::parse(line).ok_or(fault)?);
            }
        }
        Ok(index)
    }

    fn insert(&mut self, entry: IndexEntry<'_>) {
        if entry.status == CertificateStatus::Revoked {
            // OpenSSL 3 escapes a plus sign; earlier versions do not.
            self.revoked_names.insert(entry.common_name.replace("\\+", "+"));
        }
        // If a serial occurs twice, the worse status wins.
        let status = self.by_serial.entry(entry.serial).or_insert(entry.status);
        *status = entry.status.max(*status);
    }

    /// Returns the status of the certificate with this serial number; `None` if the index does not
    /// list it.
    pub(super) fn status(&self, serial: &Serial) -> Option<CertificateStatus> {
        self.by_serial.get(serial).copied()
    }

    pub(super) fn serials(&self) -> impl Iterator<Item = &Serial> {
        self.by_serial.keys()
    }

    /// Returns `true` if any certificate of this user was revoked.
    pub(super) fn has_revoked(&self, user: &UserName) -> bool {
        let name = oneline(user.as_str());
        self.revoked_names.contains(&name)
    }
}

/// Where `index.txt` is damaged.
#[derive(Clone, Copy, Debug, Eq, Error, PartialEq)]
#[error("line {line} is malformed")]
pub struct IndexFault {
    /// The line, counted from 1.
    pub line: usize,
}

/// The six fields of a line, which are not validated.
#[derive(Clone, Copy, Debug)]
pub struct IndexRow<'a> {
    status: &'a str,
    expiry: &'a str,
    revocation: &'a str,
    serial: &'a str,
    file: &'a str,
    subject: &'a str,
}

impl<'a> IndexRow<'a> {
    /// Splits a line; `None` if it has another number of fields.
    #[must_use]
    pub fn split(line: &'a str) -> Option<Self> {
        let mut fields = line.split('\t');
        let row = Self {
            status: fields.next()?,
            expiry: fields.next()?,
            revocation: fields.next()?,
            serial: fields.next()?,
            file: fields.next()?,
            subject: fields.next()?,
        };
        fields.next().is_none().then_some(row)
    }

    /// Returns the fields that identify the certificate, which a revocation does not change.
    #[must_use]
    pub const fn certificate(&self) -> [&'a str; 3] {
        [self.expiry, self.serial, self.subject]
    }

    /// Returns `true` if the certificate is marked as revoked.
    #[must_use]
    pub fn is_revoked(&self) -> bool {
        self.status == CertificateStatus::Revoked.field()
    }
}

/// One valid line of the index.
pub(super) struct IndexEntry<'a> {
    pub(super) status: CertificateStatus,
    /// An ASN.1 UTCTime or GeneralizedTime.
    pub(super) expiry: &'a str,
    /// In the same form; empty unless the certificate is revoked.
    pub(super) revoked_at: &'a str,
    pub(super) serial: Serial,
    /// As X509_NAME_oneline writes it; empty if the subject has none.
    pub(super) common_name: &'a str,
}

impl<'a> IndexEntry<'a> {
    pub(super) fn parse(line: &'a str) -> Option<Self> {
        let IndexRow { status, expiry, revocation, serial, file, subject } = IndexRow::split(line)?;
        let statuses =
            [CertificateStatus::Valid, CertificateStatus::Expired, CertificateStatus::Revoked];
        let status = statuses.into_iter().find(|one| one.field() == status)?;
        let revoked_at = revocation.split(',').next().unwrap_or("");
        let times_are_valid = is_time(expiry)
            && match status {
                CertificateStatus::Revoked => is_time(revoked_at),
                CertificateStatus::Expired | CertificateStatus::Valid => revocation.is_empty(),
            };
        let is_complete = !file.is_empty() && subject.starts_with('/');
        if !(times_are_valid && is_complete && serial.len().is_multiple_of(2)) {
            return None;
        }

        let serial = Serial::from_hex(serial)?;
        Some(Self { status, expiry, revoked_at, serial, common_name: common_name(subject) })
    }
}

/// Returns `true` for an ASN.1 UTCTime or GeneralizedTime.
fn is_time(text: &str) -> bool {
    let digits = text.strip_suffix('Z').unwrap_or("");
    matches!(digits.len(), 12 | 14) && digits.bytes().all(|b| b.is_ascii_digit())
}

/// Returns the common name, still with its escapes. Of several, OpenVPN uses the last.
///
/// A slash or a plus sign begins the next attribute, but a name may contain both. OpenSSL 3 then
/// writes a backslash before them. After earlier versions, only a following `KEY=` tells them apart.
fn common_name(subject: &str) -> &str {
    let mut end = subject.len();
    for (at, _) in subject.rmatch_indices(['/', '+']) {
        let is_escaped = subject.get(..at).is_some_and(|before| before.ends_with('\\'));
        let attribute = subject.get(at + 1..end).and_then(|text| text.split_once('='));
        let Some((key, value)) = attribute.filter(|(key, _)| !is_escaped && is_key(key)) else {
            continue;
        };
        if key == "CN" {
            return value;
        }
        end = at;
    }
    ""
}

/// Returns `true` if `text` can be the short name or the object identifier of an attribute.
fn is_key(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'.')
}

/// Writes a name as OpenSSL's X509_NAME_oneline does.
fn oneline(name: &str) -> String {
    let escape = |byte: u8| match byte {
        b' '..=b'~' => char::from(byte).to_string(),
        _ => format!("\\x{byte:02X}"),
    };
    name.bytes().map(escape).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const INDEX: &str = "V\t290225122213Z\t\t2AA9\tunknown\t/CN=alice\n\
         R\t290225122213Z\t261123122213Z,keyCompromise\t4F65\tunknown\t/C=DE/CN=carol/x=y\n\
         E\t20240225122213Z\t\t0B\tunknown\t/CN=dave\n";

    fn status(index: &Index, serial: &str) -> Option<CertificateStatus> {
        index.status(&Serial::from_hex(serial).unwrap())
    }

    #[test]
    fn reads_every_status() {
        let index = Index::parse(INDEX).unwrap();
        assert_eq!(status(&index, "2AA9"), Some(CertificateStatus::Valid));
        assert_eq!(status(&index, "4F65"), Some(CertificateStatus::Revoked));
        assert_eq!(status(&index, "0B"), Some(CertificateStatus::Expired));
        assert_eq!(status(&index, "99"), None);
        assert!(index.has_revoked(&UserName::new("carol").unwrap()));
        assert!(!index.has_revoked(&UserName::new("alice").unwrap()));
    }

    #[test]
    fn finds_a_revoked_name_with_a_plus_sign_in_both_spellings() {
        for name in ["al+vpn", "al\\+vpn"] {
            let line = format!("R\t290225122213Z\t261123122213Z\t2AA9\tunknown\t/CN={name}\n");
            assert!(Index::parse(&line).unwrap().has_revoked(&UserName::new("al+vpn").unwrap()));
        }
    }

    #[test]
    fn an_empty_index_lists_no_certificate() {
        assert_eq!(status(&Index::parse("").unwrap(), "2AA9"), None);
    }

    #[test]
    fn a_serial_with_two_entries_is_revoked_if_one_of_them_is() {
        let revoked = "R\t290225122213Z\t261123122213Z\t2AA9\tunknown\t/CN=alice\n";
        for text in [format!("{INDEX}{revoked}"), format!("{revoked}{INDEX}")] {
            assert_eq!(
                status(&Index::parse(&text).unwrap(), "2AA9"),
                Some(CertificateStatus::Revoked)
            );
        }
    }

    #[test]
    fn one_malformed_line_makes_the_index_damaged() {
        for line in [
            "",
            "V",
            " # not in the first column",
            "v\t290225122213Z\t\t2AA9\tunknown\t/CN=a",
            "V 290225122213Z  2AA9 unknown /CN=a",
            "V\t290225122213Z\t2AA9\tunknown\t/CN=a",
            "V\t290225122213Z\t261123122213Z\t2AA9\tunknown\t/CN=a",
            "R\t290225122213Z\t\t2AA9\tunknown\t/CN=a",
            "R\t290225122213Z\t,reason\t2AA9\tunknown\t/CN=a",
            "V\t2902251222Z\t\t2AA9\tunknown\t/CN=a",
            "V\t290225122213Z\t\t2AA\tunknown\t/CN=a",
            "V\t290225122213Z\t\t\tunknown\t/CN=a",
            "V\t290225122213Z\t\t2aa9\tunknown\t/CN=a",
            "V\t290225122213Z\t\t2AA9\t\t/CN=a",
            "V\t290225122213Z\t\t2AA9\tunknown\tCN=a",
            "V\t290225122213Z\t\t2AA9\tunknown\t/CN=a\tmore",
            "\0\0\0\0",
        ] {
            let text = format!("{INDEX}{line}\n");
            assert_eq!(Index::parse(&text).unwrap_err(), IndexFault { line: 4 }, "{line:?}");
        }
    }

    #[test]
    fn a_truncated_index_is_damaged_unless_it_ends_with_a_complete_line() {
        for len in 0..INDEX.len() {
            let cut = &INDEX[..len];
            assert_eq!(Index::parse(cut).is_ok(), cut.is_empty() || cut.ends_with('\n'), "{len}");
        }
    }

    #[test]
    fn finds_non_ascii_names() {
        let line = "R\t290225122213Z\t261123122213Z\t01\tunknown\t/CN=J\\xC3\\xBCrgen\n";
        let index = Index::parse(line).unwrap();
        assert!(index.has_revoked(&UserName::new("J\u{fc}rgen").unwrap()));
    }

    #[test]
    fn skips_comments_as_openssl_does() {
        let text =
            format!("# archive\n{INDEX}#R\t290225122213Z\t261123122213Z\t2AA9\tunknown\t/CN=a\n");
        let index = Index::parse(&text).unwrap();
        assert_eq!(status(&index, "2AA9"), Some(CertificateStatus::Valid));
        assert_eq!(status(&index, "4F65"), Some(CertificateStatus::Revoked));
        assert_eq!(Index::parse("#\nV\n").unwrap_err(), IndexFault { line: 2 });
    }
}
