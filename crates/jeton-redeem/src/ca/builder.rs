//! The content of certificates, as easy-rsa has it, which the servers of the popular installers
//! accept.

use jeton_core::token::UnixSeconds;
use jeton_core::x509::Certificate;
use x509_cert::TbsCertificate;
use x509_cert::builder::profile::BuilderProfile;
use x509_cert::builder::{CertificateBuilder, Result as BuilderResult};
use x509_cert::der::asn1::{GeneralizedTime, SetOfVec, UtcTime};
use x509_cert::der::oid::db::rfc4519::COMMON_NAME;
use x509_cert::der::oid::db::rfc5280::ID_KP_CLIENT_AUTH;
use x509_cert::der::referenced::OwnedToRef as _;
use x509_cert::der::{Decode as _, Encode as _};
use x509_cert::ext::pkix::{
    AuthorityKeyIdentifier, BasicConstraints, ExtendedKeyUsage, KeyUsage, KeyUsages,
    SubjectKeyIdentifier,
};
use x509_cert::ext::{Extension, ToExtension as _};
use x509_cert::name::{Name, RdnSequence, RelativeDistinguishedName};
use x509_cert::serial_number::SerialNumber;
use x509_cert::spki::{SubjectPublicKeyInfoOwned, SubjectPublicKeyInfoRef};
use x509_cert::time::{Time, Validity};

use super::CaError;

/// What a certificate is for.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum CertificateUsage {
    /// A client of the VPN.
    Client,
    /// A CA that may issue certificates for clients only, not for CAs.
    LastAuthority,
    /// A CA without a parent, below which only clients are valid.
    Root,
    /// A CA without a parent, below which servers are valid, too.
    UnlimitedRoot,
}

/// The names in a certificate, and what it is for.
pub(super) struct Content {
    pub(super) subject: Name,
    /// The subject's key identifier, or `None` for the hash of its key.
    pub(super) subject_key: Option<SubjectKeyIdentifier>,
    pub(super) issuer: Name,
    /// The issuer's key identifier.
    pub(super) issuer_key: SubjectKeyIdentifier,
    pub(super) usage: CertificateUsage,
}

impl Content {
    /// Returns a builder of a certificate.
    pub(super) fn builder(
        self,
        serial: &[u8],
        (from, until): (UnixSeconds, UnixSeconds),
        key: SubjectPublicKeyInfoOwned,
    ) -> Result<CertificateBuilder<Self>, CaError> {
        let validity = Validity::new(time(from)?, time(until)?);
        Ok(CertificateBuilder::new(self, SerialNumber::new(serial)?, validity, key)?)
    }
}

impl BuilderProfile for Content {
    fn get_issuer(&self, _subject: &Name) -> Name {
        self.issuer.clone()
    }

    fn get_subject(&self) -> Name {
        self.subject.clone()
    }

    fn build_extensions(
        &self,
        key: SubjectPublicKeyInfoRef<'_>,
        _issuer: SubjectPublicKeyInfoRef<'_>,
        _tbs: &TbsCertificate,
    ) -> BuilderResult<Vec<Extension>> {
        let issuer = AuthorityKeyIdentifier {
            key_identifier: Some(self.issuer_key.0.clone()),
            ..AuthorityKeyIdentifier::default()
        };
        let is_ca = self.usage != CertificateUsage::Client;
        let path_len_constraint = (self.usage == CertificateUsage::LastAuthority).then_some(0);
        let constraints = BasicConstraints { ca: is_ca, path_len_constraint };
        let usages = match self.usage {
            CertificateUsage::Client => KeyUsages::DigitalSignature.into(),
            CertificateUsage::LastAuthority
            | CertificateUsage::Root
            | CertificateUsage::UnlimitedRoot => KeyUsages::KeyCertSign | KeyUsages::CRLSign,
        };
        let subject_key = match &self.subject_key {
            Some(identifier) => identifier.clone(),
            None => SubjectKeyIdentifier::try_from(key)?,
        };
        let mut all = vec![
            (&constraints).to_extension(&self.subject, &[])?,
            (&subject_key).to_extension(&self.subject, &[])?,
            (&issuer).to_extension(&self.subject, &[])?,
            (&KeyUsage(usages)).to_extension(&self.subject, &[])?,
        ];
        // OpenSSL checks the purpose of each certificate in a chain. So a thief of a CA's
        // key cannot pass for the VPN server.
        if self.usage != CertificateUsage::UnlimitedRoot {
            let for_clients = ExtendedKeyUsage(vec![ID_KP_CLIENT_AUTH]);
            all.push((&for_clients).to_extension(&self.subject, &[])?);
        }
        Ok(all)
    }
}

/// Returns a name that consists of a common name.
pub(super) fn common_name(text: &str) -> Result<Name, CaError> {
    let value = x509_cert::der::asn1::Utf8StringRef::new(text)?;
    let part = x509_cert::attr::AttributeTypeAndValue { oid: COMMON_NAME, value: value.into() };
    let part = RelativeDistinguishedName::from(SetOfVec::try_from(vec![part])?);
    Ok(Name::from_der(&RdnSequence::from(vec![part]).to_der()?)?)
}

/// Returns a time as RFC 5280, section 4.1.2.5, has it: with two digits for the year before 2050.
pub(super) fn time(at: UnixSeconds) -> Result<Time, CaError> {
    let since = std::time::Duration::from_secs(at.get());
    Ok(match UtcTime::from_unix_duration(since) {
        Ok(time) => Time::UtcTime(time),
        Err(_) => Time::GeneralTime(GeneralizedTime::from_unix_duration(since)?),
    })
}

/// Returns the key identifier in a certificate, or else the hash of its key.
pub(super) fn key_identifier(certificate: &Certificate) -> Result<SubjectKeyIdentifier, CaError> {
    match certificate.subject_key_id() {
        Some(identifier) => Ok(identifier),
        None => key_hash(certificate.public_key()),
    }
}

/// Returns the hash of a key that identifies it (RFC 5280, section 4.2.1.2).
pub(super) fn key_hash(key: &SubjectPublicKeyInfoOwned) -> Result<SubjectKeyIdentifier, CaError> {
    Ok(SubjectKeyIdentifier::try_from(key.owned_to_ref())?)
}
