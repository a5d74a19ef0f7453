//! The certificates of a CA: its own, and the certificates of its parents up to the root.

use std::path::Path;

use jeton_core::os::input;
use jeton_core::text::hex;
use jeton_core::token::UnixSeconds;
use jeton_core::x509::{Certificate, SignatureCheck};
use x509_cert::der::Encode as _;
use zeroize::Zeroizing;

use super::builder::key_identifier;
use super::revocation_list::{self, RevocationList};
use super::{CaError, ClientPublicKey};

/// How long before its expiry to renew a CA, in seconds. A certificate of a device is valid
/// for 825 days by default, but not for longer than the CA.
const RENEWAL: u64 = 825 * 24 * 60 * 60;

/// The certificates of a CA, as its file has them.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct CertificateChain {
    own: Certificate,
    /// The CAs above it in order, and then other CAs, such as the VPN server's.
    others: Vec<Certificate>,
}

impl CertificateChain {
    /// Reads the file at `path`, as [`parse`](Self::parse) does.
    ///
    /// # Errors
    ///
    /// [`CaError::Io`], or those of [`parse`](Self::parse).
    pub fn read(path: &Path) -> Result<Self, CaError> {
        let text = read_pem(path)?;
        Self::parse(text.as_bytes(), path)
    }

    /// Takes the certificates in `pem`, which is from `path`: the CA's own is the first, and
    /// the others may have any order. Text around them is ignored.
    ///
    /// # Errors
    ///
    /// [`CaError::NoCertificate`], [`CaError::Incomplete`] if a parent is missing, and
    /// [`CaError::PathLength`] if a parent does not allow the CA below it.
    pub fn parse(pem: &[u8], path: &Path) -> Result<Self, CaError> {
        let mut others = latest_certificates(pem, path)?;
        if others.is_empty() {
            return Err(CaError::NoCertificate(path.to_owned()));
        }
        let own = others.remove(0);

        let mut above: Vec<Certificate> = Vec::new();
        loop {
            let last = above.last().unwrap_or(&own);
            if last.is_self_issued() {
                break;
            }
            let Some(issuer) = others.iter().position(|ca| last.is_issued_by(ca)) else {
                return Err(missing_issuer(last, &others, path));
            };
            above.push(others.remove(issuer));
        }

        for (ca, cas_below) in above.iter().zip(1..) {
            if ca.path_length().is_some_and(|limit| limit < cas_below) {
                return Err(CaError::PathLength(path.to_owned()));
            }
        }

        above.append(&mut others);
        Ok(Self { own, others: above })
    }

    /// Returns the CRLs in `text` that this CA has signed.
    #[must_use]
    pub fn signed_crls(&self, text: &[u8]) -> Vec<RevocationList> {
        revocation_list::signed_by(&self.own, text)
    }

    /// Returns the certificates in PEM: of the CA, of its parents, and then of other CAs.
    ///
    /// # Errors
    ///
    /// An error of encoding.
    pub fn to_pem(&self) -> Result<String, CaError> {
        let all = std::iter::once(&self.own).chain(&self.others);
        Ok(all.map(Certificate::to_pem).collect())
    }

    /// Returns this chain with a new certificate of the CA, which `pem` begins with. The
    /// content of `pem` is from `path`.
    ///
    /// # Errors
    ///
    /// [`CaError::NotRenewed`] if the new certificate has another name, key or issuer,
    /// [`CaError::OtherKeyIdentifier`], and those of [`parse`](Self::parse).
    pub fn renewed(&self, pem: &str, path: &Path) -> Result<Self, CaError> {
        let mut all = pem.to_owned();
        for other in &self.others {
            all.push('\n');
            all.push_str(&other.to_pem());
        }
        let new = Self::parse(all.as_bytes(), path)?;
        if !is_same_ca(&self.own, &new.own) || self.own.issuer() != new.own.issuer() {
            return Err(CaError::NotRenewed(path.to_owned()));
        }
        let identifier = key_identifier(&self.own)?;
        if key_identifier(&new.own)? != identifier {
            let expected = hex::upper(identifier.0.as_bytes());
            return Err(CaError::OtherKeyIdentifier { path: path.to_owned(), expected });
        }
        Ok(new)
    }

    /// Returns `true` if `request` is a certificate request for the key of this CA.
    pub fn owns_request(&self, request: &[u8]) -> bool {
        let Ok(requested) = ClientPublicKey::from_request(request) else { return false };
        self.own.public_key().to_der().is_ok_and(|key| key == requested.der())
    }

    /// Returns the CA's own certificate, which is the first of the chain.
    pub const fn own(&self) -> &Certificate {
        &self.own
    }

    /// Returns `true` if the CA has no parent.
    #[must_use]
    pub fn is_root(&self) -> bool {
        self.own.is_self_issued()
    }

    /// Returns the name of the CA, such as `CN=jeton CA` (RFC 4514).
    #[must_use]
    pub fn name(&self) -> String {
        self.own.subject().to_string()
    }

    /// Returns the name of the CA that issued its certificate.
    #[must_use]
    pub fn issuer(&self) -> String {
        self.own.issuer().to_string()
    }

    /// Returns the serial number in upper-case hex, as OpenSSL prints it.
    #[must_use]
    pub fn serial(&self) -> String {
        // DER puts a zero byte before a number whose highest bit is set.
        let serial = self.own.serial();
        hex::upper(serial.strip_prefix(&[0]).unwrap_or(serial))
    }

    /// Returns its SHA-256 as `openssl x509 -fingerprint -sha256` prints it.
    ///
    /// # Errors
    ///
    /// An error of encoding.
    pub fn fingerprint(&self) -> Result<String, CaError> {
        Ok(self.own.fingerprint())
    }

    /// Returns the first and the last moment at which the certificate is valid.
    #[must_use]
    pub fn validity(&self) -> (UnixSeconds, UnixSeconds) {
        (self.own.not_before(), self.own.not_after())
    }

    /// Returns when to renew the certificate: 825 days before its expiry, or when a third of its time
    /// is left if that is later.
    #[must_use]
    pub fn renewal_due(&self) -> UnixSeconds {
        let (from, until) = self.validity();
        let third = until.get().saturating_sub(from.get()) / 3;
        until.minus(third.min(RENEWAL))
    }
}

/// Reads a file of certificates in PEM.
///
/// # Errors
///
/// [`CaError`] if the file cannot be read.
pub fn read_pem(path: &Path) -> Result<Zeroizing<String>, CaError> {
    input::pem(path, input::KEY_MAX).map_err(|source| CaError::Io { path: path.to_owned(), source })
}

/// Parses the certificates in `pem`. Of a CA that was renewed, only the certificate that expires
/// last is kept.
fn latest_certificates(pem: &[u8], path: &Path) -> Result<Vec<Certificate>, CaError> {
    let mut latest: Vec<Certificate> = Vec::new();
    for certificate in Certificate::parse_pem(pem) {
        let certificate = certificate.map_err(|_| CaError::NoCertificate(path.to_owned()))?;
        match latest.iter_mut().find(|known| is_same_ca(known, &certificate)) {
            Some(known) if known.not_after() < certificate.not_after() => *known = certificate,
            Some(_) => {}
            None => latest.push(certificate),
        }
    }
    Ok(latest)
}

/// Returns why none of `candidates` is known to have issued `certificate`.
fn missing_issuer(certificate: &Certificate, candidates: &[Certificate], path: &Path) -> CaError {
    let path = path.to_owned();
    let unchecked = candidates.iter().find(|ca| {
        certificate.names_issuer(ca) && certificate.check_signature(ca) == SignatureCheck::Unknown
    });
    let Some(issuer) = unchecked else { return CaError::Incomplete(path) };

    let how = if !issuer.key_kind().is_supported() {
        issuer.key_kind().to_string()
    } else if certificate.is_weakly_signed() {
        "SHA-1 or MD5".to_owned()
    } else {
        format!("the algorithm {}", certificate.signature_algorithm())
    };
    CaError::UnknownSignature { path, subject: certificate.subject().to_string(), how }
}

/// Returns `true` if both certificates have the same name and key.
fn is_same_ca(left: &Certificate, right: &Certificate) -> bool {
    left.subject() == right.subject() && left.has_same_key(right)
}

#[cfg(test)]
mod tests {
    use std::assert_matches;
    use std::fs::{self, Permissions};
    use std::os::unix::fs::PermissionsExt as _;

    use jeton_core::keyring::encode_any_private;
    use jeton_core::x509::Crl;
    use jeton_core::x509::params::{certificate_params, generate_key};
    use rcgen::{BasicConstraints, IsCa, Issuer, KeyIdMethod};

    use super::*;
    use crate::ca::{CertificateAuthority, NewAuthority, renew, request_renewal, sign_request};

    const NOW: UnixSeconds = UnixSeconds::new(1_790_000_000);
    const YEAR: u64 = 365 * 24 * 60 * 60;

    fn parse(pem: &str) -> Result<CertificateChain, CaError> {
        CertificateChain::parse(pem.as_bytes(), Path::new("ca.crt"))
    }

    fn open(dir: &Path, new: &NewAuthority) -> CertificateAuthority {
        let (certificate, key) = (dir.join("ca.crt"), dir.join("ca.key"));
        fs::write(&certificate, &new.certificates).unwrap();
        fs::write(&key, &*encode_any_private(&new.key, None).unwrap()).unwrap();
        fs::set_permissions(&key, Permissions::from_mode(0o600)).unwrap();
        CertificateAuthority::read(&certificate, &key, None, NOW).unwrap()
    }

    fn root(name: &str, years: u64) -> (tempfile::TempDir, NewAuthority, CertificateAuthority) {
        let dir = tempfile::tempdir().unwrap();
        let new = NewAuthority::root(name, NOW, NOW.plus(years * YEAR)).unwrap();
        let authority = open(dir.path(), &new);
        (dir, new, authority)
    }

    #[test]
    fn orders_the_certificates_up_to_the_root_and_keeps_others() {
        let (_dir, root_pem, root) = root("root", 9);
        let server = NewAuthority::root("server", NOW, NOW.plus(YEAR)).unwrap().certificates;
        let own = NewAuthority::under(&root, "own", NOW, NOW.plus(YEAR)).unwrap().certificates;
        let own = &own[..own.len() - root_pem.certificates.len()];
        assert_matches!(parse(&format!("{own}{server}")), Err(CaError::Incomplete(_)));
        assert_matches!(parse("text"), Err(CaError::NoCertificate(_)));
        let chain = parse(&format!("text\n{own}{server}{}{own}", root_pem.certificates)).unwrap();
        assert_eq!(chain.to_pem().unwrap(), format!("{own}{}{server}", root_pem.certificates));
        assert_eq!((chain.name(), chain.issuer()), ("CN=own".to_owned(), "CN=root".to_owned()));
        assert_eq!(chain.renewal_due(), chain.validity().1.minus((YEAR + 3600) / 3));
    }

    #[test]
    fn rejects_a_signature_that_it_cannot_check() {
        let own = include_str!("../../../../tests/data/x509/sha-1.crt");
        let root = include_str!("../../../../tests/data/x509/version-1.crt");
        let error = parse(&[own, root].concat()).unwrap_err();
        assert_matches!(error, CaError::UnknownSignature { how, .. } if how == "SHA-1 or MD5");
    }

    #[test]
    fn rejects_an_authority_below_one_that_allows_none() {
        let (_dir, _, root) = root("root", 9);
        let dir = tempfile::tempdir().unwrap();
        let new = NewAuthority::under(&root, "last", NOW, NOW.plus(YEAR)).unwrap();
        let last = open(dir.path(), &new);
        let below = NewAuthority::under(&last, "below", NOW, NOW.plus(YEAR)).unwrap();
        let all = below.certificates + &new.certificates;
        assert_matches!(parse(&all), Err(CaError::PathLength(_)));
        for (parent, name) in [(&root, "root"), (&last, "last")] {
            let same = NewAuthority::under(parent, name, NOW, NOW.plus(YEAR));
            assert_matches!(same, Err(CaError::SameName(_)), "{name}");
        }
    }

    #[test]
    fn a_renewed_certificate_has_the_same_name_and_key() {
        let (_dir, _, root) = root("root", 9);
        let dir = tempfile::tempdir().unwrap();
        let new = NewAuthority::under(&root, "own", NOW, NOW.plus(YEAR)).unwrap();
        open(dir.path(), &new);
        let old = CertificateChain::read(&dir.path().join("ca.crt")).unwrap();
        let at = Path::new("answer");
        let renewed = renew(&old, &root, NOW, NOW.plus(99 * YEAR)).unwrap();
        let renewed = old.renewed(&renewed, at).unwrap();
        assert_eq!(renewed.validity().1, NOW.plus(9 * YEAR));
        let request = request_renewal(&old, &dir.path().join("ca.key"), None).unwrap();
        let signed = sign_request(&root, &request, NOW, NOW.plus(2 * YEAR)).unwrap();
        assert_eq!(old.renewed(&signed, at).unwrap().validity().1, NOW.plus(2 * YEAR));
        let other = NewAuthority::under(&root, "own", NOW, NOW.plus(YEAR)).unwrap();
        let other = old.renewed(&other.certificates, at);
        assert_matches!(other, Err(CaError::NotRenewed(_)));
    }

    #[test]
    fn a_renewal_keeps_the_key_identifier_that_another_tool_has_chosen() {
        let params = |name, years| {
            let is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
            certificate_params(name, is_ca, NOW..NOW.plus(years * YEAR))
        };
        let (root_key, key) = (generate_key().unwrap(), generate_key().unwrap());
        let root_pem = params("root", 9).self_signed(&root_key).unwrap().pem();
        let sign = |years, identifier: &[u8]| {
            let mut own = params("own", years);
            own.key_identifier_method = KeyIdMethod::PreSpecified(identifier.to_vec());
            let issuer = Issuer::new(params("root", 9), &root_key);
            own.signed_by(&key, &issuer).unwrap().pem() + &root_pem
        };
        let dir = tempfile::tempdir().unwrap();
        let open_with = |certificates: String, key: &rcgen::KeyPair| {
            open(dir.path(), &NewAuthority { certificates, key: key.serialize_der().into() })
        };
        let root = open_with(root_pem.clone(), &root_key);
        open_with(sign(1, &[1, 2]), &key);
        let old = CertificateChain::read(&dir.path().join("ca.crt")).unwrap();

        let (at, until) = (Path::new("answer"), NOW.plus(2 * YEAR));
        let request = request_renewal(&old, &dir.path().join("ca.key"), None).unwrap();
        for answer in [
            renew(&old, &root, NOW, until).unwrap(),
            sign_request(&root, &request, NOW, until).unwrap(),
            sign(2, &[1, 2]),
        ] {
            let renewed = open_with(old.renewed(&answer, at).unwrap().to_pem().unwrap(), &key);
            let crl = renewed.crl(&[].into(), NOW).unwrap();
            assert!(
                Crl::parse_pem(crl.as_bytes()).next().unwrap().unwrap().names_issuer(old.own())
            );
        }
        let error = old.renewed(&sign(2, &[3]), at).unwrap_err();
        assert_matches!(error, CaError::OtherKeyIdentifier { expected, .. } if expected == "0102");
    }

    #[test]
    fn only_its_issuer_renews_a_certificate() {
        let (dir, _, first) = root("root", 1);
        let (_dir, _, other) = root("root", 9);
        let chain = CertificateChain::read(&dir.path().join("ca.crt")).unwrap();
        let until = NOW.plus(20 * YEAR);
        assert_matches!(renew(&chain, &other, NOW, until), Err(CaError::OtherIssuer(_)));
        let renewed = renew(&chain, &first, NOW, until).unwrap();
        // The old certificate is gone, so that its end does not matter.
        let renewed = chain.renewed(&format!("{renewed}{}", chain.to_pem().unwrap()), dir.path());
        let renewed = renewed.unwrap();
        assert!(renewed.is_root() && renewed.validity().1 == until);
        assert_eq!(renewed.to_pem().unwrap().matches("BEGIN").count(), 1);
    }
}
