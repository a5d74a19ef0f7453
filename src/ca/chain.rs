//! The certificates of an authority: its own, and those above it up to the root.

use std::path::Path;

use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject as _;
use sha2::{Digest as _, Sha256};
use x509_cert::Certificate;
use x509_cert::der::pem::LineEnding;
use x509_cert::der::{Decode as _, Encode as _, EncodePem as _};
use x509_cert::ext::pkix::BasicConstraints;

use super::CaError;
use super::authority::seconds;
use super::client_key::is_signed;
use super::revocation_list::{self, RevocationList};
use crate::os::input;
use crate::token::UnixSeconds;

/// How long before its end to renew an authority, in seconds. A certificate of a download is valid
/// for 825 days by default, but not for longer than the authority.
const RENEWAL: u64 = 825 * 24 * 60 * 60;

/// The certificates of an authority, as its file has them.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct CertificateChain {
    own: Certificate,
    /// Those above it in order, and then others, such as that of the VPN server's authority.
    others: Vec<Certificate>,
}

impl CertificateChain {
    /// Reads the file at `path`, as [`parse`](Self::parse) does.
    ///
    /// # Errors
    ///
    /// [`CaError::Io`], or those of [`parse`](Self::parse).
    pub fn read(path: &Path) -> Result<Self, CaError> {
        let text = input::pem(path, input::KEY_MAX)
            .map_err(|source| CaError::Io { path: path.to_owned(), source })?;
        Self::parse(text.as_bytes(), path)
    }

    /// Takes the certificates in `pem`, which is from `path`: the authority's own is the first, and
    /// the others may have any order. Text around them is ignored.
    ///
    /// # Errors
    ///
    /// [`CaError::NoCertificate`], [`CaError::Incomplete`] if one up to the root is missing, and
    /// [`CaError::PathLength`] if one does not allow the authority below it.
    pub fn parse(pem: &[u8], path: &Path) -> Result<Self, CaError> {
        let damaged = || CaError::NoCertificate(path.to_owned());
        let mut others: Vec<Certificate> = Vec::new();
        for der in CertificateDer::pem_slice_iter(pem) {
            let der = der.map_err(|_| damaged())?;
            let certificate = Certificate::from_der(&der).map_err(|_| damaged())?;
            // Of an authority that was renewed, only the last certificate matters.
            match others.iter_mut().find(|other| is_same_authority(other, &certificate)) {
                Some(other) if until(other) < until(&certificate) => *other = certificate,
                Some(_) => {}
                None => others.push(certificate),
            }
        }
        if others.is_empty() {
            return Err(damaged());
        }
        let own = others.remove(0);
        let mut above: Vec<Certificate> = Vec::new();
        loop {
            let last = above.last().unwrap_or(&own);
            if is_root(last) {
                break;
            }
            let issuer = others.iter().position(|other| has_issued(other, last));
            let issuer = issuer.ok_or_else(|| CaError::Incomplete(path.to_owned()))?;
            above.push(others.remove(issuer));
        }
        let limits = above.iter().map(path_length).zip(1..);
        if limits.into_iter().any(|(limit, below)| limit.is_some_and(|limit| limit < below)) {
            return Err(CaError::PathLength(path.to_owned()));
        }
        above.append(&mut others);
        Ok(Self { own, others: above })
    }

    /// Returns the lists of revoked certificates in `text` that this authority has signed.
    #[must_use]
    pub fn signed_lists(&self, text: &[u8]) -> Vec<RevocationList> {
        revocation_list::signed_by(&self.own, text)
    }

    /// Returns the certificates in PEM: the authority's own, those above it, and then others.
    ///
    /// # Errors
    ///
    /// An error of encoding.
    pub fn to_pem(&self) -> Result<String, CaError> {
        let all = std::iter::once(&self.own).chain(&self.others);
        Ok(all.map(|one| one.to_pem(LineEnding::LF)).collect::<Result<_, _>>()?)
    }

    /// Returns this chain with a new certificate of the authority, which `pem` begins with. The
    /// content of `pem` is from `path`.
    ///
    /// # Errors
    ///
    /// [`CaError::NotRenewed`] if the new certificate has another name, key or issuer, and those of
    /// [`parse`](Self::parse).
    pub fn renewed(&self, pem: &str, path: &Path) -> Result<Self, CaError> {
        let mut all = pem.to_owned();
        for other in &self.others {
            all.push('\n');
            all.push_str(&other.to_pem(LineEnding::LF)?);
        }
        let new = Self::parse(all.as_bytes(), path)?;
        let issuer = |chain: &Self| chain.own.tbs_certificate().issuer().clone();
        let is_renewal = is_same_authority(&self.own, &new.own) && issuer(self) == issuer(&new);
        if is_renewal { Ok(new) } else { Err(CaError::NotRenewed(path.to_owned())) }
    }

    pub(super) const fn own(&self) -> &Certificate {
        &self.own
    }

    /// Returns `true` if the authority has none above it.
    #[must_use]
    pub fn is_root(&self) -> bool {
        is_root(&self.own)
    }

    /// Returns the name of the authority, such as `CN=jeton CA` (RFC 4514).
    #[must_use]
    pub fn name(&self) -> String {
        self.own.tbs_certificate().subject().to_string()
    }

    /// Returns the name of the authority that issued its certificate.
    #[must_use]
    pub fn issuer(&self) -> String {
        self.own.tbs_certificate().issuer().to_string()
    }

    /// Returns the serial number in upper-case hex, as OpenSSL prints it.
    #[must_use]
    pub fn serial(&self) -> String {
        let bytes = self.own.tbs_certificate().serial_number().as_bytes().iter();
        bytes.skip_while(|byte| **byte == 0).map(|byte| format!("{byte:02X}")).collect()
    }

    /// Returns its SHA-256 as `openssl x509 -fingerprint -sha256` prints it.
    ///
    /// # Errors
    ///
    /// An error of encoding.
    pub fn fingerprint(&self) -> Result<String, CaError> {
        let hash = Sha256::digest(self.own.to_der()?);
        Ok(hash.iter().map(|byte| format!("{byte:02X}")).collect::<Vec<_>>().join(":"))
    }

    /// Returns the first and the last moment at which the certificate is valid.
    #[must_use]
    pub fn validity(&self) -> (UnixSeconds, UnixSeconds) {
        let from = &self.own.tbs_certificate().validity().not_before;
        (seconds(from), until(&self.own))
    }

    /// Returns when to renew the certificate: 825 days before its end, or when a third of its time
    /// is left if that is later.
    #[must_use]
    pub fn renewal_due(&self) -> UnixSeconds {
        let (from, until) = self.validity();
        let third = until.get().saturating_sub(from.get()) / 3;
        until.minus(third.min(RENEWAL))
    }
}

fn until(certificate: &Certificate) -> UnixSeconds {
    seconds(&certificate.tbs_certificate().validity().not_after)
}

/// Returns `true` if both certificates have the same name and key.
fn is_same_authority(one: &Certificate, other: &Certificate) -> bool {
    let (one, other) = (one.tbs_certificate(), other.tbs_certificate());
    one.subject() == other.subject()
        && one.subject_public_key_info() == other.subject_public_key_info()
}

fn is_root(certificate: &Certificate) -> bool {
    certificate.tbs_certificate().issuer() == certificate.tbs_certificate().subject()
}

/// Returns `true` if the key of `issuer` signed `certificate`.
pub(crate) fn has_issued(issuer: &Certificate, certificate: &Certificate) -> bool {
    let (issuer, content) = (issuer.tbs_certificate(), certificate.tbs_certificate());
    issuer.subject() == content.issuer()
        && content.to_der().is_ok_and(|content| {
            let (algorithm, signature) =
                (certificate.signature_algorithm(), certificate.signature());
            is_signed(&content, algorithm, signature, issuer.subject_public_key_info())
        })
}

/// Returns how many authorities may be below one, if that is limited.
fn path_length(certificate: &Certificate) -> Option<u8> {
    let constraints = certificate.tbs_certificate().get_extension::<BasicConstraints>();
    constraints.ok().flatten().and_then(|(_, constraints)| constraints.path_len_constraint)
}

#[cfg(test)]
mod tests {
    use std::fs::{self, Permissions};
    use std::os::unix::fs::PermissionsExt as _;

    use super::*;
    use crate::ca::{CertificateAuthority, NewAuthority, renew, request_renewal, sign_request};
    use crate::keyring::encode_any_private;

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
        assert!(matches!(parse(&format!("{own}{server}")), Err(CaError::Incomplete(_))));
        assert!(matches!(parse("text"), Err(CaError::NoCertificate(_))));
        let chain = parse(&format!("text\n{own}{server}{}{own}", root_pem.certificates)).unwrap();
        assert_eq!(chain.to_pem().unwrap(), format!("{own}{}{server}", root_pem.certificates));
        assert_eq!((chain.name(), chain.issuer()), ("CN=own".to_owned(), "CN=root".to_owned()));
        assert_eq!(chain.renewal_due(), chain.validity().1.minus((YEAR + 3600) / 3));
    }

    #[test]
    fn rejects_an_authority_below_one_that_allows_none() {
        let (_dir, _, root) = root("root", 9);
        let dir = tempfile::tempdir().unwrap();
        let new = NewAuthority::under(&root, "last", NOW, NOW.plus(YEAR)).unwrap();
        let last = open(dir.path(), &new);
        let below = NewAuthority::under(&last, "below", NOW, NOW.plus(YEAR)).unwrap();
        let all = below.certificates + &new.certificates;
        assert!(matches!(parse(&all), Err(CaError::PathLength(_))));
        for (parent, name) in [(&root, "root"), (&last, "last")] {
            let same = NewAuthority::under(parent, name, NOW, NOW.plus(YEAR));
            assert!(matches!(same, Err(CaError::SameName(_))), "{name}");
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
        assert!(matches!(other, Err(CaError::NotRenewed(_))));
    }

    #[test]
    fn only_its_issuer_renews_a_certificate() {
        let (dir, _, first) = root("root", 1);
        let (_dir, _, other) = root("root", 9);
        let chain = CertificateChain::read(&dir.path().join("ca.crt")).unwrap();
        let until = NOW.plus(20 * YEAR);
        assert!(matches!(renew(&chain, &other, NOW, until), Err(CaError::OtherIssuer(_))));
        let renewed = renew(&chain, &first, NOW, until).unwrap();
        // The old certificate is gone, so that its end does not matter.
        let renewed = chain.renewed(&format!("{renewed}{}", chain.to_pem().unwrap()), dir.path());
        let renewed = renewed.unwrap();
        assert!(renewed.is_root() && renewed.validity().1 == until);
        assert_eq!(renewed.to_pem().unwrap().matches("BEGIN").count(), 1);
    }
}
