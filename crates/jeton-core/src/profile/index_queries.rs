//! What the `index.txt` of a PKI says about users and revoked certificates. Pure.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::index::{CertificateStatus, Index, IndexEntry, IndexFault};
use crate::token::UnixSeconds;
use crate::x509::PkiSerial;

/// A certificate that the index lists as revoked.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[doc(hidden)]
pub struct RevokedEntry {
    /// Big-endian, without leading zeros.
    #[doc(hidden)]
    pub serial: Vec<u8>,
    /// The common name.
    #[doc(hidden)]
    pub name: String,
    #[doc(hidden)]
    pub not_after: UnixSeconds,
}

/// A certificate in the index, in any state.
#[derive(Debug)]
#[doc(hidden)]
pub struct IndexedCertificate {
    /// Big-endian, without leading zeros.
    #[doc(hidden)]
    pub serial: Vec<u8>,
    /// The common name.
    #[doc(hidden)]
    pub name: String,
    #[doc(hidden)]
    pub not_after: UnixSeconds,
    #[doc(hidden)]
    pub revoked_at: Option<UnixSeconds>,
}

/// Stands for a date that jeton cannot represent: 9999-01-01.
const FAR_FUTURE: UnixSeconds = UnixSeconds::new(253_370_764_800);

/// Returns all certificates in the index `text`.
#[doc(hidden)]
pub fn indexed_certificates(text: &str) -> Result<Vec<IndexedCertificate>, IndexFault> {
    Index::parse(text)?;
    let certificates = text.lines().filter_map(IndexEntry::parse).map(|entry| {
        let is_revoked = entry.status == CertificateStatus::Revoked;
        IndexedCertificate {
            serial: entry.serial.to_bytes(),
            name: common_name(&entry),
            not_after: parse_time(entry.expiry).unwrap_or(FAR_FUTURE),
            revoked_at: is_revoked.then(|| parse_time(entry.revoked_at).unwrap_or_default()),
        }
    });
    Ok(certificates.collect())
}

/// Returns the serial numbers of [`indexed_certificates`], without reading their names and dates.
#[doc(hidden)]
pub fn indexed_serials(text: &str) -> Result<BTreeSet<PkiSerial>, IndexFault> {
    let index = Index::parse(text)?;
    Ok(index.serials().filter_map(|serial| PkiSerial::from_bytes(&serial.to_bytes())).collect())
}

/// Returns the names in the index `text` that have a revoked certificate and no valid certificate.
#[doc(hidden)]
pub fn revoked_users(text: &str) -> BTreeSet<String> {
    let names = |status| entries(text, status).map(|entry| common_name(&entry));
    let mut users: BTreeSet<_> = names(CertificateStatus::Revoked).collect();
    for name in names(CertificateStatus::Valid) {
        users.remove(&name);
    }
    users
}

/// Returns the revoked certificates in the index `text`.
#[doc(hidden)]
pub fn revoked_certificates(text: &str) -> Vec<RevokedEntry> {
    let revoked = entries(text, CertificateStatus::Revoked).filter_map(|entry| {
        Some(RevokedEntry {
            serial: entry.serial.to_bytes(),
            name: common_name(&entry),
            not_after: parse_time(entry.expiry)?,
        })
    });
    revoked.collect()
}

fn entries(text: &str, status: CertificateStatus) -> impl Iterator<Item = IndexEntry<'_>> {
    text.lines().filter(move |line| line.starts_with(status.field())).filter_map(IndexEntry::parse)
}

/// Returns the common name without the escapes of OpenSSL's `X509_NAME_oneline`.
pub(super) fn common_name(entry: &IndexEntry<'_>) -> String {
    let percent = entry
        .common_name
        .replace('%', "%25")
        .replace("\\x", "%")
        .replace("\\+", "+")
        .replace("\\/", "/");
    percent_encoding::percent_decode_str(&percent).decode_utf8_lossy().into_owned()
}

/// Parses a time of an index entry; `None` for a date that jeton cannot represent.
pub(super) fn parse_time(time: &str) -> Option<UnixSeconds> {
    // Source: RFC 5280, section 4.1.2.5.1.
    let century = match time.len() {
        13 if time < "50" => "20",
        13 => "19",
        _ => "",
    };
    let mut text = format!("{century}{time}");
    for (position, separator) in [(4, '-'), (7, '-'), (10, 'T'), (13, ':'), (16, ':')] {
        text.insert(position, separator);
    }
    text.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_the_common_name_that_openvpn_uses() {
        for (subject, name) in [
            ("/CN=alice", "alice"),
            ("/C=DE/CN=alice/emailAddress=a@example.com", "alice"),
            ("/CN=Users/CN=pc1", "pc1"),
            ("/CN=sales\\/pc1/O=x", "sales/pc1"),
            ("/CN=sales/pc1/O=x", "sales/pc1"),
            ("/CN=a\\/CN=b", "a/CN=b"),
            ("/CN=alice/OU=x\\/CN=bob", "alice"),
            ("/CN=alice\\+vpn", "alice+vpn"),
            ("/CN=alice+vpn", "alice+vpn"),
            ("/CN=alice+UID=7", "alice"),
            ("/OU=x+CN=alice/2.5.4.99=y", "alice"),
            ("/CN=j\\xC3\\xB6rg 100%", "j\u{f6}rg 100%"),
            ("/O=x", ""),
        ] {
            let rows =
                indexed_certificates(&format!("V\t290101000000Z\t\t01\tunknown\t{subject}\n"));
            assert_eq!(rows.unwrap()[0].name, name, "{subject}");
        }
    }

    #[test]
    fn a_certificate_is_valid_until_it_is_revoked_or_its_expiry_has_passed() {
        let now = UnixSeconds::new(1_790_000_000);
        for (line, is_valid) in [
            ("V\t290101000000Z\t\t01\tunknown\t/CN=alice\n", true),
            ("V\t20510101000000Z\t\t01\tunknown\t/CN=alice\n", true),
            ("V\t250101000000Z\t\t01\tunknown\t/CN=alice\n", false),
            ("V\t990101000000Z\t\t01\tunknown\t/CN=alice\n", false),
            ("R\t290101000000Z\t260101000000Z\t01\tunknown\t/CN=alice\n", false),
        ] {
            let entry = indexed_certificates(line).unwrap().remove(0);
            assert_eq!(entry.revoked_at.is_none() && now < entry.not_after, is_valid, "{line}");
        }
    }

    #[test]
    fn lists_revoked_certificates_and_the_users_who_have_no_other() {
        let index = "R\t290101000000Z\t260101000000Z\t0A1B\tunknown\t/CN=j\\xC3\\xBCrgen\n\
                     R\t290101000000Z\t260101000000Z\t02\tunknown\t/CN=bob\n\
                     V\t290101000000Z\t\t03\tunknown\t/CN=bob\n";
        let entry = |serial: &[u8], name: &str| RevokedEntry {
            serial: serial.to_vec(),
            name: name.to_owned(),
            not_after: "2029-01-01T00:00:00Z".parse().unwrap(),
        };
        let expected = [entry(&[0x0a, 0x1b], "j\u{fc}rgen"), entry(&[2], "bob")];
        assert_eq!(revoked_certificates(index), expected);
        assert_eq!(revoked_users(index), BTreeSet::from(["j\u{fc}rgen".to_owned()]));
    }
}
