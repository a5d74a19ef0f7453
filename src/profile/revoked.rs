//! Revoked certificates beside a directory of profiles: the lists (CRL) of one or more authorities,
//! as an OpenVPN server reads them, or the index of an easy-rsa PKI.

use std::collections::HashSet;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use x509_cert::crl::TbsCertList;
use x509_cert::der::asn1::AnyRef;
use x509_cert::der::{Decode as _, Tag};

use super::index::{CertificateStatus, Index, IndexFault};
use super::serial::Serial;
use super::{Fingerprint, ProfileError, file, pem};
use crate::text::encoding::{self, EncodingError};
use crate::token::UnixSeconds;

/// The file with the revoked certificates. It is parsed once for each of its versions.
#[derive(Debug)]
pub(super) struct RevokedFile {
    pub(super) path: PathBuf,
    known: Mutex<Option<(Fingerprint, Result<RevokedSerials, ListFault>)>>,
}

#[derive(Debug)]
enum RevokedSerials {
    OfLists(HashSet<Serial>),
    OfIndex(Index),
}

/// Why a file does not say which certificates are revoked.
#[derive(Clone, Copy, Debug)]
enum ListFault {
    Encoding(EncodingError),
    List,
    Index(IndexFault),
}

/// Returns when the first of the lists at `path` will be out of date, if any says so.
pub(super) fn next_update(path: &Path) -> Option<UnixSeconds> {
    let lists = lists(&encoding::decode_pem(&file::read_bytes(path).ok()?).ok()?)?;
    let ends = lists.iter().filter_map(|list| list.next_update);
    ends.map(|time| UnixSeconds::new(time.to_unix_duration().as_secs())).min()
}

impl RevokedFile {
    pub(super) const fn new(path: PathBuf) -> Self {
        Self { path, known: Mutex::new(None) }
    }

    /// Returns `true` if the file has the certificate with this serial number.
    ///
    /// # Errors
    ///
    /// The errors of reading the file, and [`ProfileError::Index`] or [`ProfileError::NoPem`] if it
    /// is damaged: then any certificate may be revoked.
    pub(super) fn has(&self, serial: &Serial) -> Result<bool, ProfileError> {
        let version = file::fingerprint(std::slice::from_ref(&self.path));
        let mut known = self.known.lock().unwrap_or_else(PoisonError::into_inner);
        let current = match known.take().filter(|(of, _)| *of == version) {
            Some(current) => current,
            None => (version, parse(&file::read_bytes(&self.path)?)),
        };
        let path = || self.path.clone();
        match &known.insert(current).1 {
            Ok(RevokedSerials::OfLists(serials)) => Ok(serials.contains(serial)),
            Ok(RevokedSerials::OfIndex(index)) => {
                Ok(index.status(serial) == Some(CertificateStatus::Revoked))
            }
            Err(ListFault::Encoding(error)) => Err(file::wrong_encoding(&self.path, *error)),
            Err(ListFault::List) => {
                Err(ProfileError::NoPem { path: path(), what: "whole revocation list" })
            }
            Err(ListFault::Index(source)) => {
                Err(ProfileError::Index { path: path(), source: *source })
            }
        }
    }
}

fn parse(bytes: &[u8]) -> Result<RevokedSerials, ListFault> {
    let text = encoding::decode_pem(bytes).map_err(ListFault::Encoding)?;
    let lists = lists(&text).ok_or(ListFault::List)?;
    if lists.is_empty() {
        // An index without its last line feed is truncated.
        let text = encoding::decode(bytes).map_err(ListFault::Encoding)?;
        let text = Some(text).filter(|text| !text.is_empty()).ok_or(ListFault::List)?;
        return Index::parse(&text).map(RevokedSerials::OfIndex).map_err(ListFault::Index);
    }
    let revoked = lists.iter().filter_map(|list| list.revoked_certificates.as_ref()).flatten();
    let serials = revoked.map(|one| Serial::from_bytes(one.serial_number.as_bytes()));
    Ok(RevokedSerials::OfLists(serials.collect()))
}

/// Parses the lists in a text. Returns `None` if one is damaged or cut off, or if the text is empty,
/// as it is while `cp` replaces a file.
fn lists(text: &str) -> Option<Vec<TbsCertList>> {
    let lists = pem::blocks(text).into_iter().filter(|pem| pem.label == "X509 CRL");
    let lists: Vec<_> = lists.map(|list| content(&list.decode()?)).collect::<Option<_>>()?;
    (!text.is_empty() && text.matches("BEGIN X509 CRL").count() == lists.len()).then_some(lists)
}

/// Parses what a list in DER says, without its signature.
pub(crate) fn content(der: &[u8]) -> Option<TbsCertList> {
    let parts = Vec::<AnyRef<'_>>::from_der(der).ok()?;
    let [content, _algorithm, _signature] = parts.as_slice() else { return None };
    // Lists of version 1 omit their version (RFC 5280, section 5.1), and the parser requires it.
    const VERSION_1: [u8; 3] = [2, 1, 0];
    let has_version = content.value().first() == VERSION_1.first();
    let fields = [if has_version { &[][..] } else { &VERSION_1 }, content.value()].concat();
    AnyRef::new(Tag::Sequence, &fields).ok()?.decode_as().ok()
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::time::Duration;

    use x509_cert::crl::{CertificateList, RevokedCert};
    use x509_cert::der::EncodePem as _;
    use x509_cert::der::asn1::{BitString, UtcTime};
    use x509_cert::der::pem::LineEnding;
    use x509_cert::serial_number::SerialNumber;
    use x509_cert::spki::AlgorithmIdentifierOwned;
    use x509_cert::time::Time;

    use super::*;

    fn is_revoked(path: &Path, serial: &Serial) -> Result<bool, ProfileError> {
        RevokedFile::new(path.to_owned()).has(serial)
    }

    #[test]
    fn notices_a_new_version_of_the_file() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let revoked = RevokedFile::new(file.path().to_owned());
        let one = list("CN=one", 5, 900);
        for (text, expected) in [(one.clone(), false), (one + &list("CN=one", 6, 900), true)] {
            fs::write(&file, format!("\u{feff}{text}")).unwrap();
            assert_eq!(revoked.has(&Serial::from_bytes(&[6])).unwrap(), expected);
        }
    }

    /// Returns a list that has one certificate. Nothing here checks its signature.
    fn list(authority: &str, serial: u8, next_update: u64) -> String {
        let time =
            |at| Time::UtcTime(UtcTime::from_unix_duration(Duration::from_secs(at)).unwrap());
        let algorithm = AlgorithmIdentifierOwned {
            oid: "1.2.840.10045.4.3.2".parse().unwrap(),
            parameters: None,
        };
        let revoked: RevokedCert = RevokedCert {
            serial_number: SerialNumber::new(&[serial]).unwrap(),
            revocation_date: time(1),
            crl_entry_extensions: None,
        };
        let tbs_cert_list = TbsCertList {
            version: x509_cert::Version::V2,
            signature: algorithm.clone(),
            issuer: authority.parse().unwrap(),
            this_update: time(1),
            next_update: Some(time(next_update)),
            revoked_certificates: Some(vec![revoked]),
            crl_extensions: None,
        };
        let signature = BitString::from_bytes(&[0; 64]).unwrap();
        let list = CertificateList { tbs_cert_list, signature_algorithm: algorithm, signature };
        list.to_pem(LineEnding::LF).unwrap()
    }

    /// `openssl ca -gencrl` wrote it, without settings for extensions.
    #[test]
    fn reads_a_list_of_version_1() {
        let path = Path::new("tests/data/crl-version-1.pem");
        let is_revoked = |serial| is_revoked(path, &Serial::from_bytes(&[serial])).unwrap();
        assert_eq!([5, 6].map(is_revoked), [true, false]);
    }

    #[test]
    fn the_lists_of_all_authorities_count() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let lists = list("CN=one", 5, 900) + &list("CN=other", 6, 800);
        fs::write(file.path(), &lists).unwrap();
        let is_revoked = |serial| is_revoked(file.path(), &Serial::from_bytes(&[serial]));
        assert_eq!([5, 6, 7].map(|serial| is_revoked(serial).unwrap()), [true, true, false]);
        assert_eq!(next_update(file.path()), Some(UnixSeconds::new(800)));
        let changed = ["xx", "M!"].map(|new| lists.replacen("MI", new, 1));
        for damaged in [&changed[0], &changed[1], &lists[..lists.len() - 30], &lists[..30], ""] {
            fs::write(file.path(), damaged).unwrap();
            assert!(is_revoked(7).is_err(), "{damaged}");
        }
    }
}
