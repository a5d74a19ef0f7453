//! A CA that is in use.

use std::collections::BTreeMap;
use std::ops::Range;
use std::path::Path;

use jeton_core::profile::AuthorityId;
use jeton_core::token::UnixSeconds;
use jeton_core::x509::Certificate;
use jeton_ledger::{DownloadRecord, DownloadSerial, RevokedDates};
use x509_cert::crl::{CertificateList, RevokedCert, TbsCertList};
use x509_cert::der::asn1::Uint;
use x509_cert::der::pem::LineEnding;
use x509_cert::der::{Decode as _, Encode as _, EncodePem as _};
use x509_cert::ext::pkix::{AuthorityKeyIdentifier, CrlNumber};
use x509_cert::ext::{Extension, ToExtension as _};
use x509_cert::name::Name;
use x509_cert::serial_number::SerialNumber;
use x509_cert::spki::SubjectPublicKeyInfoOwned;
use zeroize::Zeroizing;

use super::builder::{self, CertificateUsage, Content};
use super::chain::read_pem;
use super::revocation_list::{self, RevocationList};
use super::signer::Signer;
use super::{CaError, ClientPublicKey};

/// How long before its issue a certificate is valid, in seconds, so that a server whose clock is
/// behind accepts it.
const BACKDATED: u64 = 60;

/// The most bytes of a common name that OpenVPN reads (`TLS_USERNAME_LEN`).
pub const COMMON_NAME_LEN_MAX: usize = 64;

/// A CA with its private key.
#[derive(Debug)]
pub struct CertificateAuthority {
    certificate: Certificate,
    signer: Signer,
}

impl CertificateAuthority {
    /// Reads a CA: `certificate` contains its own certificate first.
    ///
    /// # Errors
    ///
    /// [`CaError`] if the files cannot be read or do not belong together, and if the certificate is
    /// not a CA certificate or has expired at `now`.
    pub fn read(
        certificate: &Path,
        key: &Path,
        passphrase: Option<&str>,
        now: UnixSeconds,
    ) -> Result<Self, CaError> {
        let parsed = read_certificate(certificate, now)?;
        check_signs_crls(&parsed, certificate)?;
        check_key_kind(&parsed, certificate)?;
        Self::with_key(parsed, certificate, key, passphrase)
    }

    /// Reads a CA that only certifies jeton's CA, and so need not sign CRLs. `passphrase` may ask
    /// the user: it is called only if the certificate is usable.
    ///
    /// # Errors
    ///
    /// As [`Self::read`], and the error of `passphrase`.
    pub fn read_parent(
        certificate: &Path,
        key: &Path,
        passphrase: impl FnOnce() -> Result<Option<Zeroizing<String>>, CaError>,
        now: UnixSeconds,
    ) -> Result<Self, CaError> {
        let parsed = read_certificate(certificate, now)?;
        check_key_kind(&parsed, certificate)?;
        Self::with_key(parsed, certificate, key, passphrase()?.as_deref().map(String::as_str))
    }

    /// Reads the private key of `certificate`, which is from `path`.
    fn with_key(
        certificate: Certificate,
        path: &Path,
        key: &Path,
        passphrase: Option<&str>,
    ) -> Result<Self, CaError> {
        let signer = Signer::read(key, passphrase)?;
        if *certificate.public_key() != signer.public_key()? {
            return Err(CaError::OtherKey { key: key.to_owned(), certificate: path.to_owned() });
        }
        Ok(Self { certificate, signer })
    }

    /// Returns the id by which profiles name this CA.
    #[must_use]
    pub fn id(&self) -> AuthorityId {
        AuthorityId::of(self.certificate.public_key_bytes())
    }

    pub(super) const fn certificate(&self) -> &Certificate {
        &self.certificate
    }

    pub(super) const fn signer(&self) -> &Signer {
        &self.signer
    }

    /// Checks the certificate of a CA whose key is elsewhere.
    ///
    /// # Errors
    ///
    /// As [`read`](Self::read).
    pub fn check(certificate: &Path, now: UnixSeconds) -> Result<(), CaError> {
        check_signs_crls(&read_certificate(certificate, now)?, certificate)
    }

    /// Returns the first moment at which the CA's certificate is no longer valid.
    #[must_use]
    pub fn not_after(&self) -> UnixSeconds {
        self.certificate.not_after()
    }

    /// Issues the certificate of a device, in PEM. All of it follows from the arguments, but for
    /// the randomness in an ECDSA signature.
    ///
    /// # Errors
    ///
    /// [`CaError::NameTooLong`], or an error of signing or encoding.
    pub fn issue(
        &self,
        download: &DownloadRecord,
        common_name: &str,
        key: &ClientPublicKey,
    ) -> Result<String, CaError> {
        let serial = DownloadSerial(download.id.serial());
        self.issue_with_serial(serial, download.made_at..download.not_after, common_name, key)
    }

    /// Issues a client certificate that need not belong to a device, in PEM.
    pub(crate) fn issue_with_serial(
        &self,
        serial: DownloadSerial,
        lifetime: Range<UnixSeconds>,
        common_name: &str,
        key: &ClientPublicKey,
    ) -> Result<String, CaError> {
        if common_name.len() > COMMON_NAME_LEN_MAX {
            return Err(CaError::NameTooLong(common_name.to_owned(), COMMON_NAME_LEN_MAX));
        }
        let content = self.content(builder::common_name(common_name)?, CertificateUsage::Client)?;
        let validity = (lifetime.start.minus(BACKDATED), lifetime.end);
        let key = SubjectPublicKeyInfoOwned::from_der(key.der())?;
        let certificate = content.builder(&serial.0, validity, key)?;
        Ok(self.signer.build(certificate)?.to_pem(LineEnding::LF)?)
    }

    /// Returns the content of a certificate that this CA issues.
    pub(super) fn content(
        &self,
        subject: Name,
        usage: CertificateUsage,
    ) -> Result<Content, CaError> {
        Ok(Content {
            subject,
            subject_key: None,
            issuer: self.certificate.subject().clone(),
            issuer_key: builder::key_identifier(&self.certificate)?,
            usage,
        })
    }

    /// Returns the CRLs in `text` that this CA has signed.
    #[must_use]
    pub fn signed_crls(&self, text: &[u8]) -> Vec<RevocationList> {
        revocation_list::signed_by(&self.certificate, text)
    }

    /// Returns the CRL of these revoked certificates (RFC 5280), in PEM. It is valid from
    /// `date` for as long as the CA, because OpenVPN takes no client with an expired CRL.
    ///
    /// # Errors
    ///
    /// An error of signing or encoding.
    pub fn crl(
        &self,
        certificates: &BTreeMap<DownloadSerial, RevokedDates>,
        date: UnixSeconds,
    ) -> Result<String, CaError> {
        let mut revoked = Vec::new();
        for (serial, dates) in certificates {
            revoked.push(RevokedCert {
                serial_number: SerialNumber::new(&serial.0)?,
                revocation_date: builder::time(dates.ended_at)?,
                crl_entry_extensions: None,
            });
        }

        let end = self.not_after();
        let issuer = self.certificate.subject();
        // The number rises with each CRL (RFC 5280, section 5.2.3).
        let number = CrlNumber(Uint::new(&date.get().to_be_bytes())?);
        let extensions = vec![
            (&number).to_extension(issuer, &[])?,
            revocation_list::expiries(certificates.values().map(|dates| dates.not_after.min(end)))?,
        ];
        self.sign_crl(revoked, extensions, date, end.max(date.plus(1)))
    }

    /// Signs a CRL that is valid from `date` until `end`, and adds the identifier of this CA's key.
    pub(super) fn sign_crl(
        &self,
        revoked: Vec<RevokedCert>,
        mut extensions: Vec<Extension>,
        date: UnixSeconds,
        end: UnixSeconds,
    ) -> Result<String, CaError> {
        let issuer = self.certificate.subject();
        let authority = AuthorityKeyIdentifier {
            key_identifier: Some(builder::key_identifier(&self.certificate)?.0),
            ..AuthorityKeyIdentifier::default()
        };
        extensions.insert(0, (&authority).to_extension(issuer, &[])?);

        let content: TbsCertList = TbsCertList {
            version: x509_cert::Version::V2,
            signature: self.signer.algorithm(),
            issuer: issuer.clone(),
            this_update: builder::time(date)?,
            next_update: Some(builder::time(end)?),
            // An empty sequence is not allowed (RFC 5280, section 5.1.2.6).
            revoked_certificates: (!revoked.is_empty()).then_some(revoked),
            crl_extensions: Some(extensions),
        };

        let signature = self.signer.sign(&content.to_der()?)?;
        let signature_algorithm = self.signer.algorithm();
        let crl = CertificateList { tbs_cert_list: content, signature_algorithm, signature };
        Ok(crl.to_pem(LineEnding::LF)?)
    }
}

/// Reads the first certificate in `path`, and checks that it may sign certificates at `now`.
fn read_certificate(path: &Path, now: UnixSeconds) -> Result<Certificate, CaError> {
    let text = read_pem(path)?;
    let path = path.to_owned();
    let Some(Ok(certificate)) = Certificate::parse_pem(text.as_bytes()).next() else {
        return Err(CaError::NoCertificate(path));
    };

    if !certificate.is_ca() {
        return Err(CaError::NotAnAuthority(path));
    }
    if certificate.key_usage().is_some_and(|usage| !usage.key_cert_sign()) {
        return Err(CaError::KeyUsage { path, what: "certificates" });
    }
    if certificate.not_after() <= now {
        return Err(CaError::Expired { path, at: certificate.not_after() });
    }
    Ok(certificate)
}

fn check_signs_crls(certificate: &Certificate, path: &Path) -> Result<(), CaError> {
    if certificate.key_usage().is_some_and(|usage| !usage.crl_sign()) {
        return Err(CaError::KeyUsage { path: path.to_owned(), what: "CRLs" });
    }
    Ok(())
}

fn check_key_kind(certificate: &Certificate, path: &Path) -> Result<(), CaError> {
    let kind = certificate.key_kind();
    if !kind.is_supported() {
        return Err(CaError::UnsupportedKey { path: path.to_owned(), kind: kind.to_string() });
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::assert_matches;
    use std::fs;
    use std::os::unix::fs::PermissionsExt as _;
    use std::path::PathBuf;
    use std::sync::Arc;
    use std::time::Duration;

    use jeton_core::keyring::encode_any_private;
    use jeton_core::token::{KeyId, Nonce, ProfileKind, TokenId, UserName};
    use jeton_ledger::{DownloadId, NodeId};
    use rustls::RootCertStore;
    use rustls::pki_types::pem::PemObject as _;
    use rustls::pki_types::{CertificateDer, CertificateRevocationListDer, UnixTime};
    use rustls::server::WebPkiClientVerifier;

    use super::*;
    use crate::ca::{ClientKey, NewAuthority};

    const NOW: UnixSeconds = UnixSeconds::new(1_790_000_000);
    const DAY: u64 = 24 * 60 * 60;

    fn written(dir: &Path, name: &str, new: &NewAuthority) -> (PathBuf, PathBuf) {
        let certificate = dir.join(name);
        let key = dir.join(format!("{name}.key"));
        fs::write(&certificate, format!("some text\n{}", new.certificates)).unwrap();
        fs::write(&key, &*encode_any_private(&new.key, None).unwrap()).unwrap();
        fs::set_permissions(&key, fs::Permissions::from_mode(0o600)).unwrap();
        (certificate, key)
    }

    fn read((certificate, key): &(PathBuf, PathBuf)) -> Result<CertificateAuthority, CaError> {
        CertificateAuthority::read(certificate, key, None, NOW)
    }

    fn download(number: u32, public_key: &ClientPublicKey) -> DownloadRecord {
        let token = TokenId { key_id: KeyId([1; 4]), nonce: Nonce([2; 16]) };
        DownloadRecord {
            id: DownloadId { token, number },
            kind: ProfileKind::Autologin,
            user: UserName::new("alice").unwrap(),
            made_at: NOW,
            not_after: NOW.plus(DAY),
            public_key: public_key.hash(),
            made_by: NodeId(1),
            ended_at: None,
        }
    }

    fn der(pem: &str) -> Vec<CertificateDer<'static>> {
        CertificateDer::pem_slice_iter(pem.as_bytes()).map(Result::unwrap).collect()
    }

    #[test]
    fn a_certificate_is_accepted_under_the_root_until_its_download_is_ended() {
        let dir = tempfile::tempdir().unwrap();
        let root = NewAuthority::root("a root", NOW, NOW.plus(100 * DAY)).unwrap();
        let root = read(&written(dir.path(), "root", &root)).unwrap();
        let new = NewAuthority::under(&root, "jeton", NOW, NOW.plus(200 * DAY)).unwrap();
        let [_, above] = der(&new.certificates).try_into().unwrap();
        let authority = read(&written(dir.path(), "ca", &new)).unwrap();
        assert_eq!(authority.not_after(), NOW.plus(100 * DAY));

        let key = ClientKey::generate().unwrap();
        let [first, second] = [1, 2].map(|number| download(number, key.public()));
        let issue = |download| authority.issue(download, "alice", key.public()).unwrap();
        let certificates = [&first, &second].map(issue);
        let (serial, not_after) = (DownloadSerial(second.id.serial()), second.not_after);
        let revoked = [(serial, RevokedDates { ended_at: NOW, not_after })].into();
        let crls =
            [root.crl(&BTreeMap::new(), NOW).unwrap(), authority.crl(&revoked, NOW).unwrap()];
        let list = RevocationList { date: NOW, serials: [(serial, Some(not_after))].into() };
        assert_eq!(authority.signed_crls(crls.concat().as_bytes()), [list]);
        let crls =
            crls.map(|crl| CertificateRevocationListDer::from_pem_slice(crl.as_bytes()).unwrap());
        let mut roots = RootCertStore::empty();
        roots.add(above).unwrap();
        let provider = Arc::new(rustls::crypto::aws_lc_rs::default_provider());
        let verifier = WebPkiClientVerifier::builder_with_provider(Arc::new(roots), provider)
            .with_crls(crls)
            .build()
            .unwrap();
        let verify = |pem: &str, at: UnixSeconds| {
            let at = UnixTime::since_unix_epoch(Duration::from_secs(at.get()));
            let between = der(&new.certificates);
            verifier.verify_client_cert(&der(pem)[0], &between[..1], at).map(|_| ())
        };
        let [first, second] = certificates;
        assert_eq!(verify(&first, NOW), Ok(()));
        assert_eq!(verify(&first, NOW.minus(BACKDATED)), Ok(()));
        assert!(verify(&first, NOW.plus(DAY + 1)).is_err());
        let revoked = rustls::CertificateError::Revoked;
        assert_eq!(verify(&second, NOW), Err(rustls::Error::InvalidCertificate(revoked)));
    }

    #[test]
    fn rejects_files_that_are_no_authority() {
        let dir = tempfile::tempdir().unwrap();
        let [one, other] = ["one", "other"].map(|name| {
            written(dir.path(), name, &NewAuthority::root(name, NOW, NOW.plus(DAY)).unwrap())
        });
        let mixed = (one.0.clone(), other.1);
        assert_matches!(read(&mixed), Err(CaError::OtherKey { .. }));
        let later = CertificateAuthority::read(&one.0, &one.1, None, NOW.plus(DAY));
        assert_matches!(later, Err(CaError::Expired { at, .. }) if at == NOW.plus(DAY));
        let authority = read(&one).unwrap();
        let key = ClientKey::generate().unwrap();
        let client = authority.issue(&download(1, key.public()), "alice", key.public()).unwrap();
        fs::write(&one.0, client).unwrap();
        assert_matches!(read(&one), Err(CaError::NotAnAuthority(_)));
        fs::write(&one.0, "nothing").unwrap();
        assert_matches!(read(&one), Err(CaError::NoCertificate(_)));
        fs::set_permissions(&one.1, fs::Permissions::from_mode(0o644)).unwrap();
        fs::copy(&other.0, &one.0).unwrap();
        assert_matches!(read(&one), Err(CaError::Key(_)));
        let long = "a".repeat(COMMON_NAME_LEN_MAX + 1);
        let issued = authority.issue(&download(1, key.public()), &long, key.public());
        assert_matches!(issued, Err(CaError::NameTooLong(..)));
    }
}
