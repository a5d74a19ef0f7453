//! Creates CAs: a root of its own, or a CA under the CA of an existing PKI. The key
//! of the parent may be on another machine, which then signs a request.

use std::fmt;
use std::path::Path;

use jeton_core::keyring;
use jeton_core::os::random;
use jeton_core::text::hex;
use jeton_core::token::UnixSeconds;
use jeton_core::x509::CLIENT_AUTH;
use jeton_openvpn::findings::CA_BACKDATED_S;
use x509_cert::der::oid::AssociatedOid as _;
use x509_cert::der::pem::LineEnding;
use x509_cert::der::{Decode as _, DecodePem as _, Encode as _, EncodePem as _};
use x509_cert::ext::Extension;
use x509_cert::ext::pkix::SubjectKeyIdentifier;
use x509_cert::name::Name;
use x509_cert::request::{CertReq, ExtensionReq, RequestBuilder};
use zeroize::Zeroizing;

use super::builder::{self, CertificateUsage, Content};
use super::client_key::ClientPublicKey;
use super::signer::Signer;
use super::{CaError, CertificateAuthority, CertificateChain, RequestError};

/// The most bytes of a name that certificates allow (RFC 5280, appendix A.1: `ub-common-name`).
pub const NAME_LEN_MAX: usize = 64;

/// What a new CA is called.
#[derive(Clone, Copy, Debug)]
pub enum AuthorityName<'a> {
    /// Exactly this.
    Given(&'a str),
    /// `jeton CA`, the host of the links if it fits, and the start of the key's identifier. OpenVPN
    /// finds CRLs by name, so two CAs must not share a name.
    ForHost(Option<&'a str>),
}

impl<'a> From<&'a str> for AuthorityName<'a> {
    fn from(name: &'a str) -> Self {
        Self::Given(name)
    }
}

impl AuthorityName<'_> {
    fn for_key(self, signer: &Signer) -> Result<Name, CaError> {
        let host = match self {
            Self::Given(name) => return builder::common_name(name),
            Self::ForHost(host) => host,
        };
        let identifier = builder::key_hash(&signer.public_key()?)?;
        let start = hex::lower(identifier.0.as_bytes().get(..4).unwrap_or_default());
        let named = host.map(|host| format!("jeton CA {host} {start}"));
        let named = named.filter(|name| name.len() <= NAME_LEN_MAX);
        builder::common_name(&named.unwrap_or_else(|| format!("jeton CA {start}")))
    }
}

/// A new CA, in memory only.
pub struct NewAuthority {
    /// In PEM: its certificate and any parent's certificate, or a certificate request.
    pub certificates: String,
    /// Its private key, as PKCS #8 in DER.
    pub key: Zeroizing<Vec<u8>>,
}

impl fmt::Debug for NewAuthority {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("NewAuthority").finish_non_exhaustive()
    }
}

impl NewAuthority {
    /// Creates a CA without a parent.
    ///
    /// # Errors
    ///
    /// An error of signing or encoding.
    pub fn root<'a>(
        name: impl Into<AuthorityName<'a>>,
        now: UnixSeconds,
        until: UnixSeconds,
    ) -> Result<Self, CaError> {
        let signer = Signer::generate()?;
        let subject = name.into().for_key(&signer)?;
        let key = signer.public_key()?;
        let content = Content {
            subject: subject.clone(),
            subject_key: None,
            issuer: subject,
            issuer_key: builder::key_hash(&key)?,
            usage: CertificateUsage::Root,
        };
        let validity = (now.minus(CA_BACKDATED_S), until);
        let certificate = signer.build(content.builder(&serial()?, validity, key)?)?;
        Ok(Self { certificates: certificate.to_pem(LineEnding::LF)?, key: signer.to_der() })
    }

    /// Creates a CA under `parent`. It is valid until `until`, but not for longer than
    /// `parent`.
    ///
    /// # Errors
    ///
    /// An error of signing or encoding.
    pub fn under<'a>(
        parent: &CertificateAuthority,
        name: impl Into<AuthorityName<'a>>,
        now: UnixSeconds,
        until: UnixSeconds,
    ) -> Result<Self, CaError> {
        let Self { certificates: request, key } = Self::requested(name)?;
        Ok(Self { certificates: sign_request(parent, &request, now, until)?, key })
    }

    /// Creates the key of a CA, and a request for its certificate, which [`sign_request`]
    /// answers on the machine with the key of the parent CA.
    ///
    /// # Errors
    ///
    /// An error of signing or encoding.
    pub fn requested<'a>(name: impl Into<AuthorityName<'a>>) -> Result<Self, CaError> {
        let signer = Signer::generate()?;
        let certificates = request(&signer, name.into().for_key(&signer)?)?;
        Ok(Self { certificates, key: signer.to_der() })
    }
}

/// Returns a request for a certificate in place of `certificate`, with the same key identifier. The
/// private key is in `key`.
///
/// # Errors
///
/// [`CaError::Key`] if the key cannot be read, or an error of signing or encoding.
pub fn request_renewal(
    certificate: &CertificateChain,
    key: &Path,
    passphrase: Option<&str>,
) -> Result<String, CaError> {
    let mut request = RequestBuilder::new(certificate.own().subject().clone())?;
    request.add_extension(&builder::key_identifier(certificate.own())?)?;
    Ok(Signer::read(key, passphrase)?.build(request)?.to_pem(LineEnding::LF)?)
}

fn request(signer: &Signer, subject: Name) -> Result<String, CaError> {
    Ok(signer.build(RequestBuilder::new(subject)?)?.to_pem(LineEnding::LF)?)
}

/// Returns a new certificate for the same key and name, issued by `parent`, or by the CA
/// itself if it is a root. It is valid until `until`, but not for longer than `parent`.
///
/// The key identifier stays, too. Devices keep sending the old certificate, and OpenSSL ignores a CRL
/// that names another identifier.
///
/// # Errors
///
/// [`CaError::OtherIssuer`] if the certificate is from another CA, or an error of signing or
/// encoding.
pub fn renew(
    certificate: &CertificateChain,
    parent: &CertificateAuthority,
    now: UnixSeconds,
    until: UnixSeconds,
) -> Result<String, CaError> {
    let old = certificate.own();
    if !old.is_issued_by(parent.certificate()) {
        return Err(CaError::OtherIssuer(certificate.issuer()));
    }

    let until = if certificate.is_root() { until } else { until.min(parent.not_after()) };
    let usage = if !certificate.is_root() {
        CertificateUsage::LastAuthority
    } else if old.has_purpose(CLIENT_AUTH).is_some() {
        CertificateUsage::Root
    } else {
        // This root may have issued the VPN server's certificate, which a limit would invalidate.
        CertificateUsage::UnlimitedRoot
    };

    let subject_key = Some(builder::key_identifier(old)?);
    let content = Content { subject_key, ..parent.content(old.subject().clone(), usage)? };
    let validity = (now.minus(CA_BACKDATED_S), until);
    let new = content.builder(&serial()?, validity, old.public_key().clone())?;
    Ok(parent.signer().build(new)?.to_pem(LineEnding::LF)?)
}

/// Creates a key and a certificate request for a client, both in PEM. The name in the request does
/// not matter.
///
/// # Errors
///
/// An error of signing or encoding.
pub fn certificate_request() -> Result<(Zeroizing<String>, String), CaError> {
    let signer = Signer::generate()?;
    let key = keyring::encode_any_private(&signer.to_der(), None);
    Ok((key.map_err(|_| CaError::Signature)?, request(&signer, builder::common_name("jeton")?)?))
}

/// Signs a request for a CA under `parent`. Returns the new certificate, followed by the
/// certificate of `parent`.
///
/// # Errors
///
/// [`CaError::Request`] if the request is not valid, [`CaError::SameName`] if it has the name of
/// `parent`, or an error of signing or encoding.
pub fn sign_request(
    parent: &CertificateAuthority,
    request: &str,
    now: UnixSeconds,
    until: UnixSeconds,
) -> Result<String, CaError> {
    let request = CertReq::from_pem(request.trim()).map_err(|_| RequestError::Malformed)?;
    let key = ClientPublicKey::from_request(&request.to_der()?)?;
    let key = x509_cert::spki::SubjectPublicKeyInfoOwned::from_der(key.der())?;
    let subject_key = requested_key_identifier(&request);
    let subject = request.info.subject;
    if subject == *parent.certificate().subject() {
        return Err(CaError::SameName(subject.to_string()));
    }
    let content =
        Content { subject_key, ..parent.content(subject, CertificateUsage::LastAuthority)? };
    let validity = (now.minus(CA_BACKDATED_S), until.min(parent.not_after()));
    let certificate = parent.signer().build(content.builder(&serial()?, validity, key)?)?;
    Ok(certificate.to_pem(LineEnding::LF)? + &parent.certificate().to_pem())
}

/// Returns the key identifier that the `request` of a renewal asks for.
fn requested_key_identifier(request: &CertReq) -> Option<SubjectKeyIdentifier> {
    let attribute = request.info.attributes.iter().find(|it| it.oid == ExtensionReq::OID)?;
    let extensions: Vec<Extension> = attribute.values.iter().next()?.decode_as().ok()?;
    let extension = extensions.iter().find(|it| it.extn_id == SubjectKeyIdentifier::OID)?;
    SubjectKeyIdentifier::from_der(extension.extn_value.as_bytes()).ok()
}

/// Returns a new serial number: 126 random bits. It is a positive number (RFC 5280, section
/// 4.1.2.2).
fn serial() -> Result<[u8; 16], CaError> {
    let bits = u128::from_be_bytes(random::bytes().map_err(|_| CaError::Signature)?);
    Ok((bits >> 2 | 1 << 126).to_be_bytes())
}
