//! Certificates and CRLs, as OpenSSL and OpenVPN judge them. Pure.
//!
//! A signature that jeton cannot check counts as valid here: OpenSSL knows more algorithms, and a
//! wrong finding would stop downloads that can connect.
//!
//! Source: OpenSSL 3.0, `crypto/x509/x509_vfy.c` and `v3_purp.c`.

use aws_lc_rs::digest::{SHA1_FOR_LEGACY_USE_ONLY, digest};
use base64::prelude::{BASE64_STANDARD, Engine as _};

use crate::text::hex;
use crate::token::UnixSeconds;
use crate::x509::name::{self, Name};
use crate::x509::{Certificate, Crl, KeyKind, ObjectIdentifier, SignatureCheck, pem};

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

/// Returns the certificates in `text`, each in base64. A private key beside them is left out.
pub fn certificates_in(text: &[u8]) -> Vec<String> {
    Certificate::der_in_pem(text).flatten().map(|der| BASE64_STANDARD.encode(der)).collect()
}

/// Returns the CRLs in `text`, each in base64. OpenVPN stops reading at a damaged CRL.
pub fn crls_in(text: &[u8]) -> Vec<String> {
    let sections = pem::sections(text, pem::CRL).map_while(Result::ok);
    sections.map(|section| BASE64_STANDARD.encode(section.der)).collect()
}

/// Returns OpenSSL's short name for a part of a name.
fn short_name(id: ObjectIdentifier) -> Option<&'static str> {
    let id = id.to_string();
    NAME_PARTS.into_iter().find(|(known, _)| *known == id).map(|(_, short)| short)
}

/// Returns a name for a message, in quotes.
fn quoted(name: &Name) -> String {
    format!("{:?}", name::common_name(name).unwrap_or_else(|| name.to_string()))
}

/// Returns the name under which OpenVPN lists a client with this `common_name`.
///
/// Source: OpenVPN 2.6, `string_mod_remap_name` in `ssl_verify.c`.
pub fn tunnel_name(common_name: &str) -> String {
    common_name.replace(|character: char| character.is_ascii_control(), "_")
}

/// Returns a serial number in decimal, as `crl-verify DIR dir` names its files.
pub fn decimal_serial(serial: &[u8]) -> String {
    // The least significant digit is first.
    let mut digits = vec![0_u32];
    for byte in serial {
        let mut carry = u32::from(*byte);
        for digit in &mut digits {
            carry += *digit * 256;
            *digit = carry % 10;
            carry /= 10;
        }
        while carry > 0 {
            digits.push(carry % 10);
            carry /= 10;
        }
    }
    digits.iter().rev().map(u32::to_string).collect()
}

impl Certificate {
    /// Decodes what [`certificates_in`] returns. Returns `None` if any certificate is damaged.
    pub fn decode(encoded: &[String]) -> Option<Vec<Self>> {
        let decode = |text: &String| Self::from_der(&BASE64_STANDARD.decode(text).ok()?).ok();
        encoded.iter().map(decode).collect()
    }

    /// Parses the certificates in `pem`. Returns `None` if the fields of any cannot be parsed.
    pub fn all_in(pem: &str) -> Option<Vec<Self>> {
        Self::der_in_pem(pem.as_bytes()).flatten().map(|der| Self::from_der(&der).ok()).collect()
    }

    /// Returns the subject's name for a message, in quotes.
    pub fn label(&self) -> String {
        quoted(self.subject())
    }

    /// Returns the issuer's name for a message, in quotes.
    pub fn issuer_label(&self) -> String {
        quoted(self.issuer())
    }

    /// Returns the name under which OpenVPN lists a client with this certificate.
    pub fn tunnel_name(&self) -> Option<String> {
        Some(tunnel_name(&name::converted_common_name(self.subject())?))
    }

    /// Returns the subject as `verify-x509-name` compares it, if jeton knows all its parts.
    pub fn openvpn_subject(&self) -> Option<String> {
        let mut parts = Vec::new();
        for (id, text) in name::attributes(self.subject()) {
            parts.push(format!("{}={}", short_name(id)?, text?));
        }
        Some(parts.join(", "))
    }

    /// Returns `true` if the subject certainly lacks the part `short`, such as `emailAddress`.
    pub fn lacks(&self, short: &str) -> bool {
        let is_known = NAME_PARTS.iter().any(|(_, known)| *known == short);
        is_known && name::attributes(self.subject()).all(|(id, _)| short_name(id) != Some(short))
    }

    /// Returns `true` if `fingerprints` has the SHA-256 or the SHA-1 of the certificate.
    pub fn is_among(&self, fingerprints: &[String]) -> bool {
        let sha256 = self.fingerprint();
        let sha1 = hex::with_colons(digest(&SHA1_FOR_LEGACY_USE_ONLY, self.der()).as_ref());
        fingerprints.iter().any(|listed| {
            listed.eq_ignore_ascii_case(&sha256) || listed.eq_ignore_ascii_case(&sha1)
        })
    }

    /// Returns the key usage as the number that `remote-cert-ku` takes.
    pub fn key_usage_bits(&self) -> Option<u32> {
        let [first, _] = self.key_usage()?.0.bits().to_le_bytes();
        Some(first.reverse_bits().into())
    }

    /// Returns the curve of the key, if that is a NIST curve.
    pub fn curve(&self) -> Option<&'static str> {
        let KeyKind::NistCurve(curve) = self.key_kind() else { return None };
        Some(curve)
    }

    pub fn has_rsa_key(&self) -> bool {
        matches!(self.key_kind(), KeyKind::Rsa { .. })
    }

    /// Returns `true` if OpenSSL ends a chain at this certificate.
    pub fn is_root(&self) -> bool {
        self.names_issuer(self)
    }

    /// Returns the issuer among `candidates`. A certificate that is valid `now` is preferred.
    fn issuer_among<'a>(&self, candidates: &'a [Self], now: UnixSeconds) -> Option<&'a Self> {
        candidates
            .iter()
            .filter(|ca| self.names_issuer(ca))
            .filter(|ca| self.check_signature(ca) != SignatureCheck::Invalid)
            .max_by_key(|ca| ((ca.not_before()..ca.not_after()).contains(&now), ca.not_after()))
    }

    /// Returns the chain from this certificate to a root in `trusted`, through the certificates that
    /// the peer has `sent`. The error is the certificate whose issuer is missing, or a root that is
    /// not trusted.
    pub fn chain<'a>(
        &'a self,
        sent: &'a [Self],
        trusted: &'a [Self],
        now: UnixSeconds,
    ) -> Result<Vec<&'a Self>, &'a Self> {
        let mut chain = vec![self];
        let mut last = self;
        let mut has_trusted_ca = false;

        while !last.is_root() && chain.len() < DEPTH_MAX {
            if let Some(issuer) = last.issuer_among(trusted, now) {
                last = issuer;
                has_trusted_ca = true;
            } else if has_trusted_ca {
                // Above a trusted CA, OpenSSL takes only trusted CAs.
                return Err(last);
            } else {
                last = last.issuer_among(sent, now).ok_or(last)?;
            }
            chain.push(last);
        }

        if last.is_root() && trusted.contains(last) { Ok(chain) } else { Err(last) }
    }
}

impl Crl {
    /// Decodes what [`crls_in`] returns, and leaves out the damaged CRLs.
    pub fn decode(encoded: &[String]) -> Vec<Self> {
        let decode = |text: &String| Self::from_der(&BASE64_STANDARD.decode(text).ok()?).ok();
        encoded.iter().filter_map(decode).collect()
    }

    /// Returns `true` unless the CRL is certainly from another CA than `ca`.
    pub fn may_be_signed_by(&self, ca: &Certificate) -> bool {
        self.names_issuer(ca) && self.check_signature(ca) != SignatureCheck::Invalid
    }

    /// Returns `true` if the key of `ca` has signed the CRL, which may name another certificate of
    /// that key after a renewal. If jeton cannot check the signature, the name decides.
    pub fn is_from_key_of(&self, ca: &Certificate) -> bool {
        match self.check_signature(ca) {
            SignatureCheck::Valid => true,
            SignatureCheck::Invalid => false,
            SignatureCheck::Unknown => self.names_issuer(ca),
        }
    }
}
