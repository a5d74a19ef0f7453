//! Revoked certificates beside a directory of profiles: the CRLs of one or more CAs,
//! as an OpenVPN server reads them, or the index of an easy-rsa PKI.

use std::collections::HashSet;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use super::index::{CertificateStatus, Index, IndexFault};
use super::serial::Serial;
use super::{Fingerprint, ProfileError, file};
use crate::text::encoding::{self, EncodingError};
use crate::token::UnixSeconds;
use crate::x509::Crl;

/// The file with the revoked certificates. It is parsed once for each of its versions.
#[derive(Debug)]
pub(super) struct RevokedFile {
    pub(super) path: PathBuf,
    known: Mutex<Option<(Fingerprint, Result<RevokedSerials, RevokedFileFault>)>>,
}

#[derive(Debug)]
enum RevokedSerials {
    Crls(HashSet<Serial>),
    Index(Index),
}

/// Why a file does not say which certificates are revoked.
#[derive(Clone, Copy, Debug)]
enum RevokedFileFault {
    Encoding(EncodingError),
    Crl,
    Index(IndexFault),
}

/// Returns when the first of the CRLs at `path` expires, if any does.
pub(super) fn next_update(path: &Path) -> Option<UnixSeconds> {
    let text = encoding::decode_pem(&file::read_bytes(path).ok()?).ok()?;
    whole_crls(&text)?.iter().filter_map(Crl::next_update).min()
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
        let current = match known.take().filter(|(parsed, _)| *parsed == version) {
            Some(current) => current,
            None => (version, parse(&file::read_bytes(&self.path)?)),
        };
        let path = || self.path.clone();
        match &known.insert(current).1 {
            Ok(RevokedSerials::Crls(serials)) => Ok(serials.contains(serial)),
            Ok(RevokedSerials::Index(index)) => {
                Ok(index.status(serial) == Some(CertificateStatus::Revoked))
            }
            Err(RevokedFileFault::Encoding(error)) => Err(file::wrong_encoding(&self.path, *error)),
            Err(RevokedFileFault::Crl) => {
                Err(ProfileError::NoPem { path: path(), what: "complete CRL" })
            }
            Err(RevokedFileFault::Index(source)) => {
                Err(ProfileError::Index { path: path(), source: *source })
            }
        }
    }
}

fn parse(bytes: &[u8]) -> Result<RevokedSerials, RevokedFileFault> {
    let text = encoding::decode_pem(bytes).map_err(RevokedFileFault::Encoding)?;
    let crls = whole_crls(&text).ok_or(RevokedFileFault::Crl)?;
    if crls.is_empty() {
        // `decode_pem` adds a last line feed, whose absence shows that an index is truncated.
        let text = encoding::decode(bytes).map_err(RevokedFileFault::Encoding)?;
        return Index::parse(&text).map(RevokedSerials::Index).map_err(RevokedFileFault::Index);
    }

    let serials = crls.iter().flat_map(Crl::serials).map(Serial::from_bytes);
    Ok(RevokedSerials::Crls(serials.collect()))
}

/// Parses the CRLs in a text. Returns `None` if a CRL is damaged or cut off, or if the text is
/// empty, as it is while `cp` replaces a file.
fn whole_crls(text: &str) -> Option<Vec<Crl>> {
    if text.is_empty() {
        return None;
    }
    let crls: Vec<_> = Crl::parse_pem(text.as_bytes()).collect::<Result<_, _>>().ok()?;

    // A CRL whose BEGIN line is damaged would count as text between the blocks.
    (text.matches("BEGIN X509 CRL").count() == crls.len()).then_some(crls)
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::time::Duration;

    use x509_cert::crl::{CertificateList, RevokedCert, TbsCertList};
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

    /// Returns a CRL that has one certificate. Nothing here checks its signature.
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
        let path = Path::new("../../tests/data/crl-version-1.pem");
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
