//! Certificates and lists of revoked ones, as OpenSSL judges them. Pure.
//!
//! Source: OpenSSL 3.0, `crypto/x509/x509_vfy.c` and `v3_purp.c`.

use std::fmt::Write as _;

use aws_lc_rs::digest::{SHA1_FOR_LEGACY_USE_ONLY, SHA256, digest};
use base64::prelude::{BASE64_STANDARD, Engine as _};
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, CertificateRevocationListDer};
use x509_cert::crl::TbsCertList;
use x509_cert::der::asn1::{AnyRef, BitString, ObjectIdentifier};
use x509_cert::der::oid::AssociatedOid as _;
use x509_cert::der::oid::db::rfc5912::RSA_ENCRYPTION;
use x509_cert::der::{Decode as _, Encode as _};
use x509_cert::ext::pkix::name::DirectoryString;
use x509_cert::ext::pkix::{
    AuthorityKeyIdentifier, BasicConstraints, ExtendedKeyUsage, KeyUsage, SubjectKeyIdentifier,
};
use x509_cert::name::Name;
use x509_cert::spki::AlgorithmIdentifierOwned;
use x509_cert::time::Time;
use x509_cert::{Certificate, TbsCertificate};

use crate::ca::check_signature;
use crate::profile::crl_content;
use crate::text::encoding;
use crate::token::UnixSeconds;

pub(super) const SERVER_AUTH: &str = "1.3.6.1.5.5.7.3.1";
pub(super) const CLIENT_AUTH: &str = "1.3.6.1.5.5.7.3.2";

/// The most certificates of a chain (`MAX_CERT_DEPTH` of OpenVPN).
const DEPTH_MAX: usize = 16;

/// The parts of a name, by the short names of OpenSSL.
const NAME_PARTS: [(&str, &str); 8] = [
    ("2.5.4.3", "CN"),
    ("2.5.4.6", "C"),
    ("2.5.4.7", "L"),
    ("2.5.4.8", "ST"),
    ("2.5.4.10", "O"),
    ("2.5.4.11", "OU"),
    ("2.5.4.41", "name"),
    ("1.2.840.113549.1.9.1", "emailAddress"),
];

/// Returns the certificates in `pem`, each in base64, and nothing else of it.
pub(super) fn certificates_in(pem: &[u8]) -> Vec<String> {
    let all = CertificateDer::pem_slice_iter(encoding::without_bom(pem)).filter_map(Result::ok);
    all.map(|der| BASE64_STANDARD.encode(der)).collect()
}

/// Returns the lists in `pem`, each in base64. OpenVPN stops at one that is damaged.
pub(super) fn lists_in(pem: &[u8]) -> Vec<String> {
    let all = CertificateRevocationListDer::pem_slice_iter(encoding::without_bom(pem))
        .map_while(Result::ok);
    all.map(|der| BASE64_STANDARD.encode(der)).collect()
}

fn seconds(time: Time) -> UnixSeconds {
    UnixSeconds::new(time.to_unix_duration().as_secs())
}

/// Returns the short name and the text of each part; `None` for what is of an unknown kind.
fn parts(name: &Name) -> impl Iterator<Item = Option<(&'static str, String)>> {
    name.iter().map(|part| {
        let id = part.oid.to_string();
        let (_, short) = NAME_PARTS.iter().find(|(known, _)| *known == id)?;
        let text = match DirectoryString::try_from(&part.value) {
            Ok(text) => text.value().into_owned(),
            Err(_) => String::from_utf8(part.value.value().to_vec()).ok()?,
        };
        Some((*short, text))
    })
}

fn common_name(name: &Name) -> Option<String> {
    parts(name).flatten().filter(|(short, _)| *short == "CN").last().map(|(_, text)| text)
}

/// OpenSSL compares names whatever their case and their types of strings.
fn is_same_name(one: &Name, other: &Name) -> bool {
    one == other || one.to_string().eq_ignore_ascii_case(&other.to_string())
}

/// A certificate.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(super) struct Cert {
    der: Vec<u8>,
    parsed: Certificate,
}

impl Cert {
    /// Decodes what [`certificates_in`] returns; `None` if one cannot be decoded.
    pub(super) fn decode(encoded: &[String]) -> Option<Vec<Self>> {
        let one = |text: &String| {
            let der = BASE64_STANDARD.decode(text).ok()?;
            Some(Self { parsed: Certificate::from_der(&der).ok()?, der })
        };
        encoded.iter().map(one).collect()
    }

    pub(super) fn all_in(pem: &str) -> Option<Vec<Self>> {
        Self::decode(&certificates_in(pem.as_bytes()))
    }

    fn content(&self) -> &TbsCertificate {
        self.parsed.tbs_certificate()
    }

    pub(super) fn common_name(&self) -> Option<String> {
        common_name(self.content().subject())
    }

    /// Returns its name for a message, in quotes.
    pub(super) fn label(&self) -> String {
        format!("{:?}", self.common_name().unwrap_or_else(|| self.content().subject().to_string()))
    }

    pub(super) fn issuer_label(&self) -> String {
        let issuer = self.content().issuer();
        format!("{:?}", common_name(issuer).unwrap_or_else(|| issuer.to_string()))
    }

    /// Returns its subject as `verify-x509-name` compares it, if all parts are of known kinds.
    pub(super) fn subject(&self) -> Option<String> {
        let all = parts(self.content().subject());
        let all = all.map(|part| part.map(|(short, text)| format!("{short}={text}")));
        Some(all.collect::<Option<Vec<_>>>()?.join(", "))
    }

    /// Returns `true` if its subject certainly lacks the part `short`, such as `emailAddress`.
    pub(super) fn lacks(&self, short: &str) -> bool {
        NAME_PARTS.iter().any(|(_, known)| *known == short)
            && parts(self.content().subject()).flatten().all(|(found, _)| found != short)
    }

    pub(super) fn not_before(&self) -> UnixSeconds {
        seconds(self.content().validity().not_before)
    }

    pub(super) fn not_after(&self) -> UnixSeconds {
        seconds(self.content().validity().not_after)
    }

    /// Returns `true` if its SHA-1 or SHA-256, in hex with colons, is among `listed`.
    pub(super) fn is_among(&self, listed: &[String]) -> bool {
        [&SHA256, &SHA1_FOR_LEGACY_USE_ONLY].into_iter().any(|algorithm| {
            let hash = digest(algorithm, &self.der);
            let hex: Vec<_> = hash.as_ref().iter().map(|byte| format!("{byte:02X}")).collect();
            listed.iter().any(|one| one.eq_ignore_ascii_case(&hex.join(":")))
        })
    }

    /// Returns its serial number in decimal.
    pub(super) fn decimal_serial(&self) -> String {
        let mut digits = vec![0_u32];
        for byte in self.content().serial_number().as_bytes() {
            let mut carry = u32::from(*byte);
            for digit in &mut digits {
                carry += *digit * 256;
                (*digit, carry) = (carry % 10, carry / 10);
            }
            while carry > 0 {
                digits.push(carry % 10);
                carry /= 10;
            }
        }
        digits.iter().rev().fold(String::new(), |mut text, digit| {
            // Writing to a string cannot fail.
            let _ = write!(text, "{digit}");
            text
        })
    }

    /// Returns whether its extended key usage has `purpose`; `None` if it has no such extension.
    pub(super) fn has_purpose(&self, purpose: &str) -> Option<bool> {
        let (_, usage) = self.content().get_extension::<ExtendedKeyUsage>().ok()??;
        Some(usage.0.iter().any(|one| one.to_string() == purpose))
    }

    /// Returns its key usage as `remote-cert-ku` has it.
    pub(super) fn key_usage(&self) -> Option<u32> {
        let (_, usage) = self.content().get_extension::<KeyUsage>().ok()??;
        let [first, _] = usage.0.bits().to_le_bytes();
        Some(first.reverse_bits().into())
    }

    /// Returns how many authorities may be below it, if that is limited.
    pub(super) fn path_length(&self) -> Option<usize> {
        let (_, constraints) = self.content().get_extension::<BasicConstraints>().ok()??;
        constraints.path_len_constraint.map(usize::from)
    }

    /// Returns the curve of its key, if that is one of NIST.
    pub(super) fn curve(&self) -> Option<&'static str> {
        let parameters = self.content().subject_public_key_info().algorithm.parameters.as_ref()?;
        match parameters.decode_as::<ObjectIdentifier>().ok()?.to_string().as_str() {
            "1.2.840.10045.3.1.7" => Some("secp256r1"),
            "1.3.132.0.34" => Some("secp384r1"),
            "1.3.132.0.35" => Some("secp521r1"),
            _ => None,
        }
    }

    /// Returns `true` if it is signed with MD5 or SHA-1, which OpenSSL 3 refuses below a root.
    pub(super) fn is_weakly_signed(&self) -> bool {
        const WEAK: [&str; 3] =
            ["1.2.840.113549.1.1.4", "1.2.840.113549.1.1.5", "1.2.840.10045.4.1"];
        WEAK.contains(&self.parsed.signature_algorithm().oid.to_string().as_str())
    }

    /// Returns `true` if `name` and `key` of a certificate or list name this one as its issuer.
    fn is_named_by(&self, name: &Name, key: Option<&AuthorityKeyIdentifier>) -> bool {
        let own = self.content();
        let own_id = own.get_extension::<SubjectKeyIdentifier>().ok().flatten();
        let id = key.and_then(|key| key.key_identifier.as_ref());
        let serial = key.and_then(|key| key.authority_cert_serial_number.as_ref());
        is_same_name(own.subject(), name)
            && id.zip(own_id).is_none_or(|(id, (_, own_id))| *id == own_id.0)
            && serial.is_none_or(|serial| serial == own.serial_number())
    }

    fn is_named_in(&self, child: &Self) -> bool {
        let key = child.content().get_extension::<AuthorityKeyIdentifier>().ok().flatten();
        self.is_named_by(child.content().issuer(), key.as_ref().map(|(_, key)| key))
    }

    fn may_have_signed(&self, signed: &[u8]) -> bool {
        let verdict = || {
            let parts = Vec::<AnyRef<'_>>::from_der(signed).ok()?;
            let [content, algorithm, signature] = parts.as_slice() else { return None };
            let algorithm = AlgorithmIdentifierOwned::from_der(&algorithm.to_der().ok()?).ok()?;
            let signature = BitString::from_der(&signature.to_der().ok()?).ok()?;
            let key = self.content().subject_public_key_info();
            check_signature(&content.to_der().ok()?, &algorithm, &signature, key)
        };
        verdict().unwrap_or(true)
    }

    pub(super) fn has_rsa_key(&self) -> bool {
        self.content().subject_public_key_info().algorithm.oid == RSA_ENCRYPTION
    }

    pub(super) fn has_key_of(&self, other: &Self) -> bool {
        self.content().subject_public_key_info() == other.content().subject_public_key_info()
    }

    pub(super) fn is_root(&self) -> bool {
        self.is_named_in(self)
    }

    /// Returns the issuer of this one among `all`. One that is valid `now` is preferred.
    fn issuer_among<'a>(&self, all: &'a [Self], now: UnixSeconds) -> Option<&'a Self> {
        let issuers =
            all.iter().filter(|one| one.is_named_in(self) && one.may_have_signed(&self.der));
        issuers
            .max_by_key(|one| ((one.not_before()..one.not_after()).contains(&now), one.not_after()))
    }

    /// Returns the chain from this certificate to a root in `trusted`, through those that are
    /// `sent` with it. The error is the certificate whose issuer is missing, or a root that is not
    /// trusted.
    pub(super) fn chain<'a>(
        &'a self,
        sent: &'a [Self],
        trusted: &'a [Self],
        now: UnixSeconds,
    ) -> Result<Vec<&'a Self>, &'a Self> {
        let (mut chain, mut last, mut is_trusted) = (vec![self], self, trusted.contains(self));
        while !last.is_root() && chain.len() < DEPTH_MAX {
            let known = last.issuer_among(trusted, now);
            // Above a trusted certificate, OpenSSL takes only trusted ones.
            let may_be_sent = !is_trusted || chain.len() == 1;
            is_trusted = known.is_some();
            let sent = || last.issuer_among(sent, now).filter(|_| may_be_sent);
            last = known.or_else(sent).ok_or(last)?;
            chain.push(last);
        }
        if is_trusted && last.is_root() { Ok(chain) } else { Err(last) }
    }
}

/// A list of revoked certificates.
#[derive(Debug)]
pub(super) struct ServerCrl {
    der: Vec<u8>,
    content: TbsCertList,
}

impl ServerCrl {
    /// Decodes what [`lists_in`] returns, and leaves out what cannot be decoded.
    pub(super) fn decode(encoded: &[String]) -> Vec<Self> {
        let one = |text: &String| {
            let der = BASE64_STANDARD.decode(text).ok()?;
            Some(Self { content: crl_content(&der)?, der })
        };
        encoded.iter().filter_map(one).collect()
    }

    /// Returns the list of `issuer` that OpenSSL uses `now`: the latest of those that are valid, or
    /// else of all.
    pub(super) fn of<'a>(all: &'a [Self], issuer: &Cert, now: UnixSeconds) -> Option<&'a Self> {
        let own = all.iter().filter(|list| list.names(issuer));
        let is_valid = |list: &Self| list.date() <= now && list.end().is_none_or(|end| now < end);
        own.max_by_key(|list| (is_valid(list), list.date()))
    }

    fn names(&self, issuer: &Cert) -> bool {
        let mut extensions = self.content.crl_extensions.iter().flatten();
        let key = extensions.find(|one| one.extn_id == AuthorityKeyIdentifier::OID);
        let key =
            key.and_then(|key| AuthorityKeyIdentifier::from_der(key.extn_value.as_bytes()).ok());
        issuer.is_named_by(&self.content.issuer, key.as_ref())
    }

    pub(super) fn may_be_of(&self, issuer: &Cert) -> bool {
        self.names(issuer) && issuer.may_have_signed(&self.der)
    }

    pub(super) fn issuer_name(&self) -> Option<String> {
        common_name(&self.content.issuer)
    }

    pub(super) fn date(&self) -> UnixSeconds {
        seconds(self.content.this_update)
    }

    pub(super) fn end(&self) -> Option<UnixSeconds> {
        self.content.next_update.map(seconds)
    }

    pub(super) fn serials(&self) -> impl Iterator<Item = &[u8]> {
        let revoked = self.content.revoked_certificates.iter().flatten();
        revoked.map(|one| one.serial_number.as_bytes())
    }

    pub(super) fn has(&self, certificate: &Cert) -> bool {
        self.serials().any(|serial| serial == certificate.content().serial_number().as_bytes())
    }
}
