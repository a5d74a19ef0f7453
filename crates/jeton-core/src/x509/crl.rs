//! A certificate revocation list (CRL) and its fields. Pure.

use x509_cert::crl::{RevokedCert, TbsCertList};
use x509_cert::der::asn1::{AnyRef, UintRef};
use x509_cert::der::oid::db::rfc5280::{
    ID_CE_AUTHORITY_KEY_IDENTIFIER, ID_CE_CRL_NUMBER, ID_CE_CRL_REASONS,
};
use x509_cert::der::{self, Decode as _, Tag};
use x509_cert::ext::pkix::name::GeneralName;
use x509_cert::ext::pkix::{AuthorityKeyIdentifier, CrlReason};
use x509_cert::spki::AlgorithmIdentifierOwned;

use super::name::{self, Name};
use super::{
    Certificate, ObjectIdentifier, ParseError, PkiSerial, pem, signed_parts, unix_seconds,
};
use crate::token::UnixSeconds;

/// The DER of the version field of a version 1 CRL: the integer 0.
const VERSION_1: [u8; 3] = [2, 1, 0];

/// A CRL of any version. Its signature has not been checked.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Crl {
    der: Vec<u8>,
    fields: TbsCertList,
}

/// The number that rises with each CRL of a CA (RFC 5280, section 5.2.3).
#[derive(Clone, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub struct CrlNumber {
    /// Compared first: without leading zeros, the longer number is the greater one.
    len: usize,
    big_endian: Vec<u8>,
}

impl Crl {
    pub fn from_der(der: &[u8]) -> der::Result<Self> {
        let [content, _algorithm, _signature] = signed_parts(der)?;

        // Version 1 omits the version field (RFC 5280, section 5.1), which x509-cert requires.
        let has_version = content.value().first() == VERSION_1.first();
        let fields = if has_version {
            content.decode_as()?
        } else {
            let completed = [&VERSION_1, content.value()].concat();
            AnyRef::new(Tag::Sequence, &completed)?.decode_as()?
        };
        Ok(Self { der: der.to_vec(), fields })
    }

    /// Parses each CRL in `text`. Other blocks, and the text around them, are ignored.
    pub fn parse_pem(text: &[u8]) -> impl Iterator<Item = Result<Self, ParseError>> {
        pem::sections(text, pem::CRL).map(|section| Ok(Self::from_der(&section?.der)?))
    }

    pub fn der(&self) -> &[u8] {
        &self.der
    }

    pub fn to_pem(&self) -> String {
        pem::encode("X509 CRL", &self.der)
    }

    /// Returns `true` if the algorithm beside the signature, which no signature protects, equals the
    /// algorithm in the signed part (RFC 5280, section 5.1.1.2).
    pub fn has_matching_algorithms(&self) -> bool {
        let Ok([_, outer, _]) = signed_parts(&self.der) else { return false };
        outer.decode_as::<AlgorithmIdentifierOwned>().is_ok_and(|it| it == self.fields.signature)
    }

    pub const fn issuer(&self) -> &Name {
        &self.fields.issuer
    }

    pub fn issuer_common_name(&self) -> Option<String> {
        name::common_name(self.issuer())
    }

    /// Returns the identifier of the issuer's key.
    pub fn authority_key_id(&self) -> Option<Vec<u8>> {
        Some(self.authority_key()?.key_identifier?.as_bytes().to_vec())
    }

    /// Returns `true` if OpenSSL would take this as a CRL of `ca`. The signature is not checked.
    pub fn names_issuer(&self, ca: &Certificate) -> bool {
        ca.is_named_by(self.issuer(), self.authority_key())
    }

    /// Returns `true` if the CRL says that its CA is a root. The CRLs of easy-rsa name the issuer of
    /// their CA's certificate.
    pub fn names_root_issuer(&self) -> bool {
        let names = self.authority_key().and_then(|key| key.authority_cert_issuer);
        names
            .is_some_and(|names| names.contains(&GeneralName::DirectoryName(self.issuer().clone())))
    }

    /// Returns when the CRL becomes valid.
    pub fn this_update(&self) -> UnixSeconds {
        unix_seconds(self.fields.this_update)
    }

    /// Returns when the CRL expires, if it does.
    pub fn next_update(&self) -> Option<UnixSeconds> {
        self.fields.next_update.map(unix_seconds)
    }

    pub fn number(&self) -> Option<CrlNumber> {
        let number = UintRef::from_der(self.extension(ID_CE_CRL_NUMBER)?).ok()?;
        let big_endian = number.as_bytes().to_vec();
        Some(CrlNumber { len: big_endian.len(), big_endian })
    }

    /// Returns the serial numbers of the revoked certificates, as [`Certificate::serial`] does.
    pub fn serials(&self) -> impl ExactSizeIterator<Item = &[u8]> {
        let entries = self.fields.revoked_certificates.as_deref().unwrap_or_default();
        entries.iter().map(|entry| entry.serial_number.as_bytes())
    }

    /// Returns the certificates that the CRL revokes. An entry with the reason `removeFromCRL` says
    /// that its certificate is valid again.
    pub fn revoked(&self) -> impl Iterator<Item = PkiSerial> {
        let entries = self.fields.revoked_certificates.iter().flatten();
        entries
            .filter(|entry| !is_removal(entry))
            .filter_map(|entry| PkiSerial::from_bytes(entry.serial_number.as_bytes()))
    }

    /// Returns when `serial` was revoked, if the CRL lists it.
    pub fn revoked_at(&self, serial: PkiSerial) -> Option<UnixSeconds> {
        let mut entries = self.fields.revoked_certificates.iter().flatten();
        let entry = entries
            .find(|it| PkiSerial::from_bytes(it.serial_number.as_bytes()) == Some(serial))?;
        Some(unix_seconds(entry.revocation_date))
    }

    /// Returns `true` if the CRL has the serial number of `certificate`, whatever its issuer.
    pub fn has(&self, certificate: &Certificate) -> bool {
        self.serials().any(|serial| serial == certificate.serial())
    }

    /// Returns the value of an extension, in DER.
    pub fn extension(&self, id: ObjectIdentifier) -> Option<&[u8]> {
        let extensions = self.fields.crl_extensions.as_ref()?;
        let extension = extensions.iter().find(|extension| extension.extn_id == id)?;
        Some(extension.extn_value.as_bytes())
    }

    /// Returns the extensions of the CRL and of its entries that are marked as critical.
    pub fn critical_extensions(&self) -> impl Iterator<Item = ObjectIdentifier> {
        let entries = self.fields.revoked_certificates.iter().flatten();
        let of_entries = entries.flat_map(|entry| entry.crl_entry_extensions.iter().flatten());
        let all = self.fields.crl_extensions.iter().flatten().chain(of_entries);
        all.filter(|extension| extension.critical).map(|extension| extension.extn_id)
    }

    fn authority_key(&self) -> Option<AuthorityKeyIdentifier> {
        AuthorityKeyIdentifier::from_der(self.extension(ID_CE_AUTHORITY_KEY_IDENTIFIER)?).ok()
    }
}

fn is_removal(entry: &RevokedCert) -> bool {
    entry.crl_entry_extensions.iter().flatten().any(|extension| {
        extension.extn_id == ID_CE_CRL_REASONS
            && CrlReason::from_der(extension.extn_value.as_bytes()) == Ok(CrlReason::RemoveFromCRL)
    })
}

/// The extension in which a CRL of jeton has the expiry of each certificate. It is a random UUID in
/// the arc that Microsoft keeps for such identifiers. The arc 2.25 would need a number of 128 bits,
/// which many parsers reject.
pub const EXPIRIES: ObjectIdentifier = ObjectIdentifier::new_unwrap(
    "1.2.840.113556.1.8000.2554.23280.1958.60067.18185.38809.8874929.464026",
);

/// Returns `true` if a CA of jeton has made `crl`. A stored CRL may lack [`EXPIRIES`], and then
/// only the name shows that.
pub fn is_jeton_crl(crl: &Crl) -> bool {
    crl.extension(EXPIRIES).is_some()
        || crl.issuer_common_name().is_some_and(|name| is_jeton_ca_name(&name))
}

/// Returns `true` if jeton gives its CAs such a common name.
pub fn is_jeton_ca_name(name: &str) -> bool {
    name.starts_with("jeton CA")
}
