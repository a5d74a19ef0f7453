//! A certificate and its fields. Pure.

use sha2::{Digest as _, Sha256};
use x509_cert::der::oid::AssociatedOid;
use x509_cert::der::{self, Decode, Reader as _, SliceReader};
use x509_cert::ext::pkix::name::GeneralName;
use x509_cert::ext::pkix::{
    AuthorityKeyIdentifier, BasicConstraints, ExtendedKeyUsage, KeyUsage, SubjectAltName,
    SubjectKeyIdentifier,
};
use x509_cert::spki::SubjectPublicKeyInfoOwned;
use x509_cert::{TbsCertificate, Version};

use super::name::{self, Name};
use super::{KeyKind, ObjectIdentifier, ParseError, pem, unix_seconds};
use crate::text::hex;
use crate::token::UnixSeconds;

/// RSA with MD5, RSA with SHA-1, and ECDSA with SHA-1.
const WEAK_SIGNATURES: [ObjectIdentifier; 3] = [
    ObjectIdentifier::new_unwrap("1.2.840.113549.1.1.4"),
    ObjectIdentifier::new_unwrap("1.2.840.113549.1.1.5"),
    ObjectIdentifier::new_unwrap("1.2.840.10045.4.1"),
];

/// A certificate of any version. Its signature has not been checked.
///
/// It keeps the bytes that it was parsed from. Encoding the fields again can give other bytes, to
/// which neither the signature nor the fingerprint belongs.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Certificate {
    der: Vec<u8>,
    parsed: x509_cert::Certificate,
}

impl Certificate {
    pub fn from_der(der: &[u8]) -> der::Result<Self> {
        Ok(Self { parsed: x509_cert::Certificate::from_der(der)?, der: der.to_vec() })
    }

    /// Parses each certificate in `text`. Other blocks, and the text around them, are ignored.
    pub fn parse_pem(text: &[u8]) -> impl Iterator<Item = Result<Self, ParseError>> {
        Self::der_in_pem(text).map(|der| Ok(Self::from_der(&der?)?))
    }

    /// Returns the DER of each certificate in `text`, without parsing its fields.
    pub(crate) fn der_in_pem(text: &[u8]) -> impl Iterator<Item = Result<Vec<u8>, ParseError>> {
        pem::sections(text, pem::CERTIFICATE).map(|section| {
            let section = section?;
            if section.label == pem::TRUSTED_CERTIFICATE {
                return Ok(SliceReader::new(&section.der)?.tlv_bytes()?.to_vec());
            }
            Ok(section.der)
        })
    }

    pub fn der(&self) -> &[u8] {
        &self.der
    }

    pub fn to_pem(&self) -> String {
        pem::encode("CERTIFICATE", &self.der)
    }

    /// Returns the SHA-256 as `openssl x509 -fingerprint -sha256` prints it.
    pub fn fingerprint(&self) -> String {
        hex::with_colons(&Sha256::digest(&self.der))
    }

    /// Returns the serial number, as the content octets of its DER integer.
    pub fn serial(&self) -> &[u8] {
        self.fields().serial_number().as_bytes()
    }

    pub fn subject(&self) -> &Name {
        self.fields().subject()
    }

    /// Returns the subject's common name, or the last of several.
    pub fn common_name(&self) -> Option<String> {
        name::common_name(self.subject())
    }

    /// Returns the subject's alternative name, if there is exactly one and it is a DNS name.
    pub fn only_dns_name(&self) -> Option<String> {
        let SubjectAltName(names) = self.extension().ok()??;
        let [GeneralName::DnsName(name)] = names.as_slice() else { return None };
        Some(name.as_str().to_owned())
    }

    pub fn issuer(&self) -> &Name {
        self.fields().issuer()
    }

    /// Returns `true` if the issuer is the subject, as in a root.
    pub fn is_self_issued(&self) -> bool {
        self.issuer() == self.subject()
    }

    pub fn not_before(&self) -> UnixSeconds {
        unix_seconds(self.fields().validity().not_before)
    }

    /// Returns the first moment at which OpenSSL takes the certificate as expired.
    pub fn not_after(&self) -> UnixSeconds {
        unix_seconds(self.fields().validity().not_after)
    }

    pub fn public_key(&self) -> &SubjectPublicKeyInfoOwned {
        self.fields().subject_public_key_info()
    }

    /// Returns the public key as its algorithm encodes it.
    pub fn public_key_bytes(&self) -> &[u8] {
        self.public_key().subject_public_key.raw_bytes()
    }

    pub fn key_kind(&self) -> KeyKind {
        KeyKind::from_public_key(self.public_key())
    }

    pub fn has_same_key(&self, other: &Self) -> bool {
        self.public_key() == other.public_key()
    }

    pub fn signature_algorithm(&self) -> ObjectIdentifier {
        self.parsed.signature_algorithm().oid
    }

    /// Returns `true` if the algorithm beside the signature, which no signature protects, equals the
    /// algorithm in the signed part (RFC 5280, section 4.1.1.2).
    pub fn has_matching_algorithms(&self) -> bool {
        self.parsed.signature_algorithm() == self.fields().signature()
    }

    /// Returns `true` if the signature uses MD5 or SHA-1, which OpenSSL 3 refuses below a root.
    pub fn is_weakly_signed(&self) -> bool {
        WEAK_SIGNATURES.contains(&self.signature_algorithm())
    }

    /// Returns whether the extended key usage includes `purpose`, or `None` without that extension.
    /// A damaged extension includes nothing.
    pub fn has_purpose(&self, purpose: ObjectIdentifier) -> Option<bool> {
        match self.extension::<ExtendedKeyUsage>() {
            Ok(usage) => Some(usage?.0.contains(&purpose)),
            Err(_) => Some(false),
        }
    }

    /// Returns the key usage, or `None` without that extension. A damaged extension allows nothing.
    pub fn key_usage(&self) -> Option<KeyUsage> {
        self.extension().unwrap_or_else(|_| Some(KeyUsage(Default::default())))
    }

    /// Returns `true` if OpenSSL takes this as the certificate of a CA. A root needs no basic
    /// constraints if it has version 1, which has no extensions, or the key usage of a CA.
    ///
    /// Source: OpenSSL 3.0, `check_ca` in `crypto/x509/v3_purp.c`.
    pub fn is_ca(&self) -> bool {
        match self.extension::<BasicConstraints>() {
            Ok(Some(constraints)) => constraints.ca,
            Ok(None) => {
                let is_version_1 = self.fields().version() == Version::V1;
                let may_certify = self.key_usage().is_some_and(|usage| usage.key_cert_sign());
                self.is_self_issued() && (is_version_1 || may_certify)
            }
            Err(_) => false,
        }
    }

    /// Returns how many CAs may be below this CA, if that is limited.
    pub fn path_length(&self) -> Option<usize> {
        let constraints: BasicConstraints = self.extension().ok()??;
        constraints.path_len_constraint.map(usize::from)
    }

    pub fn subject_key_id(&self) -> Option<SubjectKeyIdentifier> {
        self.extension().ok()?
    }

    /// Returns the identifier of the issuer's key.
    pub fn authority_key_id(&self) -> Option<Vec<u8>> {
        Some(self.authority_key()?.key_identifier?.as_bytes().to_vec())
    }

    /// Returns `true` if OpenSSL would try `ca` as the issuer. The signature is not checked.
    pub fn names_issuer(&self, ca: &Self) -> bool {
        ca.is_named_by(self.issuer(), self.authority_key())
    }

    /// Returns `true` if the issuer and the authority key identifier of a certificate or CRL fit
    /// this certificate.
    ///
    /// Source: OpenSSL 3.0, `X509_check_akid`.
    pub(super) fn is_named_by(&self, issuer: &Name, key: Option<AuthorityKeyIdentifier>) -> bool {
        if !name::is_equivalent(self.subject(), issuer) {
            return false;
        }
        let Some(key) = key else { return true };

        if let Some(named_id) = key.key_identifier
            && let Some(SubjectKeyIdentifier(own_id)) = self.subject_key_id()
            && named_id != own_id
        {
            return false;
        }
        key.authority_cert_serial_number.is_none_or(|serial| serial.as_bytes() == self.serial())
    }

    fn authority_key(&self) -> Option<AuthorityKeyIdentifier> {
        self.extension().ok()?
    }

    /// Returns an extension. It is an error if the extension is damaged or appears twice.
    fn extension<'a, T: Decode<'a> + AssociatedOid>(&'a self) -> Result<Option<T>, T::Error> {
        let found = self.fields().get_extension::<T>()?;
        Ok(found.map(|(_is_critical, extension)| extension))
    }

    fn fields(&self) -> &TbsCertificate {
        self.parsed.tbs_certificate()
    }
}
