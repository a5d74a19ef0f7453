//! Marks certificates as revoked in the `index.txt` of a PKI, as `openssl ca -revoke` does. Pure.

use std::collections::HashMap;

use super::index::{CertificateStatus, Index, IndexEntry, IndexFault};
use super::index_queries::{common_name, parse_time};
use super::serial::Serial;
use crate::text::hex;
use crate::token::{UnixSeconds, UserName};
use crate::x509::PkiSerial;

/// A whole index. Its rows stay as they are, except for the status and the time of a revocation.
#[derive(Debug)]
#[doc(hidden)]
pub struct IndexEditor {
    lines: Vec<String>,
    line_by_serial: HashMap<Serial, usize>,
}

/// An entry for the CRL.
#[derive(Debug, Eq, PartialEq)]
#[doc(hidden)]
pub struct IndexRevocation {
    /// Big-endian, without leading zeros.
    #[doc(hidden)]
    pub serial: Vec<u8>,
    #[doc(hidden)]
    pub at: Option<UnixSeconds>,
    /// OpenSSL's word for the reason; empty if there is none.
    #[doc(hidden)]
    pub reason: String,
}

impl IndexEditor {
    #[doc(hidden)]
    pub fn parse(text: &str) -> Result<Self, IndexFault> {
        Index::parse(text)?;
        let lines: Vec<_> = text.split_inclusive('\n').map(str::to_owned).collect();
        let numbered = lines.iter().enumerate();
        let line_by_serial =
            numbered.filter_map(|(at, line)| Some((entry(line)?.serial, at))).collect();
        Ok(Self { lines, line_by_serial })
    }

    /// Returns whether a certificate is revoked; `None` unless `name` is its listed name.
    #[doc(hidden)]
    pub fn is_revoked(&self, serial: &[u8], name: &UserName) -> Option<bool> {
        let entry = self.row(serial)?;
        let listed = PkiSerial::from_bytes(serial)?.listed_name(&common_name(&entry));
        (listed == *name).then_some(entry.status == CertificateStatus::Revoked)
    }

    /// Returns the common name of a certificate.
    #[doc(hidden)]
    pub fn common_name(&self, serial: &[u8]) -> Option<String> {
        self.row(serial).as_ref().map(common_name)
    }

    fn row(&self, serial: &[u8]) -> Option<IndexEntry<'_>> {
        entry(self.lines.get(*self.line_by_serial.get(&Serial::from_bytes(serial))?)?)
    }

    /// Appends a valid certificate, unless the index lists its serial number.
    #[doc(hidden)]
    pub fn add(&mut self, serial: &[u8], common_name: &str, not_after: UnixSeconds) {
        let serial = Serial::from_bytes(serial);
        if self.line_by_serial.contains_key(&serial) {
            return;
        }
        // Dates before 2050 have no century. Source: RFC 5280, section 4.1.2.5.
        let mut expiry: String =
            not_after.to_string().chars().filter(char::is_ascii_digit).collect();
        if expiry.as_str() < "2050" {
            expiry.drain(..2);
        }
        let mut name = String::new();
        for byte in common_name.bytes() {
            if matches!(byte, b' '..=b'~') && !b"/+\\".contains(&byte) {
                name.push(byte.into());
            } else {
                name += &format!("\\x{byte:02X}");
            }
        }
        let digits = hex::upper(&serial.to_bytes());
        self.line_by_serial.insert(serial, self.lines.len());
        self.lines.push(format!("V\t{expiry}Z\t\t{digits}\tunknown\t/CN={name}\n"));
    }

    /// Marks a certificate as revoked at `now`, unless it is revoked already.
    #[doc(hidden)]
    pub fn revoke(&mut self, serial: &[u8], now: UnixSeconds) {
        let Some(at) = self.line_by_serial.get(&Serial::from_bytes(serial)) else { return };
        let Some(line) = self.lines.get_mut(*at) else { return };
        if let [_status, expiry, "", rest] = *line.splitn(4, '\t').collect::<Vec<_>>() {
            // OpenSSL reads this field only as a UTCTime, which has no century.
            let time: String =
                now.to_string().chars().filter(char::is_ascii_digit).skip(2).collect();
            *line = format!("R\t{expiry}\t{time}Z\t{rest}");
        }
    }

    /// Returns all revocations, also those of expired certificates.
    #[doc(hidden)]
    pub fn revocations(&self) -> Vec<IndexRevocation> {
        let revocation = |line: &String| {
            let entry = entry(line).filter(|entry| entry.status == CertificateStatus::Revoked)?;
            let mut parts = line.split('\t').nth(2)?.split(',');
            Some(IndexRevocation {
                serial: entry.serial.to_bytes(),
                at: parts.next().and_then(parse_time),
                reason: parts.next().unwrap_or_default().to_owned(),
            })
        };
        self.lines.iter().filter_map(revocation).collect()
    }

    #[doc(hidden)]
    pub fn to_text(&self) -> String {
        self.lines.concat()
    }
}

fn entry(line: &str) -> Option<IndexEntry<'_>> {
    IndexEntry::parse(line.trim_end_matches(['\r', '\n']))
}

#[cfg(test)]
mod tests {
    use super::*;

    const INDEX: &str = "V\t20600101000000Z\t\t0A\tunknown\t/O=x/CN=j\\xC3\\xB6rg\n\
                         R\t360101000000Z\t250101000000Z,keyCompromise\t8B\tunknown\t/CN=bob\n";

    #[test]
    fn changes_only_the_status_and_the_time_of_a_valid_certificate() {
        let now = "2027-01-02T03:04:05Z".parse().unwrap();
        let mut index = IndexEditor::parse(INDEX).unwrap();
        for serial in [0x0a, 0x8b, 0x0c] {
            index.revoke(&[serial], now);
        }

        let expected = INDEX.replace("V\t20600101000000Z\t", "R\t20600101000000Z\t270102030405Z");
        assert_eq!(index.to_text(), expected);
        let earlier = "2025-01-01T00:00:00Z".parse().ok();
        assert_eq!(
            index.revocations(),
            [
                IndexRevocation { serial: vec![0x0a], at: Some(now), reason: String::new() },
                IndexRevocation { serial: vec![0x8b], at: earlier, reason: "keyCompromise".into() },
            ]
        );
    }

    #[test]
    fn adds_a_certificate_once_in_the_form_that_openssl_writes() {
        let mut index = IndexEditor::parse(INDEX).unwrap();
        for (serial, year) in [(0x0a, 2049), (0x0c, 2049), (0x0c, 2049), (0x0d, 2050)] {
            index.add(&[serial], "a b\t/", format!("{year}-01-02T03:04:05Z").parse().unwrap());
        }
        let rows = "V\t490102030405Z\t\t0C\tunknown\t/CN=a b\\x09\\x2F\n\
                    V\t20500102030405Z\t\t0D\tunknown\t/CN=a b\\x09\\x2F\n";
        assert_eq!(index.to_text(), format!("{INDEX}{rows}"));
    }

    #[test]
    fn finds_a_certificate_only_under_its_own_name() {
        let index = IndexEditor::parse(INDEX).unwrap();
        for (serial, name, expected) in [
            (0x0a, "j\u{f6}rg", Some(false)),
            (0x8b, "bob", Some(true)),
            (0x8b, "Bob", None),
            (0x0a, "bob", None),
        ] {
            assert_eq!(index.is_revoked(&[serial], &UserName::new(name).unwrap()), expected);
        }
        IndexEditor::parse(INDEX.trim_end()).unwrap_err();
    }
}
