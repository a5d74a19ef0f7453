//! The cluster's certificate authority: it binds keys to the nodes of one ledger. Every member has
//! the authority's key, which lets it renew its own certificate and admit new nodes. Anyone with
//! the key can impersonate any node (see SECURITY.md).
//!
//! ```text
//! DIR/cluster/ca.pem      the certificate
//! DIR/cluster/ca-key.pem  its key, accessible by the owner only
//! ```
//!
//! This CA is created when a lone node first listens for others. So existing ledgers can grow, and
//! a node that stays alone has no such key to lose.

use std::fs::{self, DirBuilder};
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};
use std::str::FromStr;
use std::sync::Arc;
use std::{fmt, io};

use jeton_core::os::{durable, file_access, input};
use jeton_core::text::hex;
use jeton_core::token::UnixSeconds;
use jeton_core::x509;
use jeton_core::x509::params::{certificate_params, generate_key};
use jeton_ledger::NodeId;
use jeton_ledger::log::FileDisk;
use rcgen::{
    BasicConstraints, CertificateParams, ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair,
    PublicKeyData as _, SanType,
};
use rustls::crypto::aws_lc_rs;
use rustls::pki_types::{CertificateDer, PrivatePkcs8KeyDer};
use rustls::sign::CertifiedKey;
use sha2::{Digest as _, Sha256};
use thiserror::Error;
use x509_cert::der::Encode as _;
use zeroize::Zeroizing;

use super::name;

/// The directory within the ledger's.
const DIRECTORY: &str = "cluster";
const CERTIFICATE: &str = "ca.pem";
const KEY: &str = "ca-key.pem";

const DAY: u64 = 24 * 60 * 60;

/// How long the authority is valid, in seconds: a century, because nothing renews it.
const AUTHORITY_LIFETIME: u64 = 36_525 * DAY;

/// How long a node's certificate is valid, in seconds.
const NODE_LIFETIME: u64 = 90 * DAY;

/// How long before its issue a node's certificate is valid, in seconds, so that a node whose clock
/// is behind can connect and learn that it is. The authority's has no such limit: it would be
/// useless for as long as the clock was ahead when it was created.
const BACKDATED: u64 = 7 * DAY;

/// The cluster's certificate authority, with its key.
pub struct Authority {
    ledger_id: [u8; 16],
    certificate: CertificateDer<'static>,
    pem: String,
    key: KeyPair,
}

/// A node's certificate and its key.
pub(super) struct Issued {
    /// The node's certificate, then the authority's.
    pub(super) certified: Arc<CertifiedKey>,
    pub(super) issued_at: UnixSeconds,
    /// When it expires.
    pub(super) not_after: UnixSeconds,
}

/// Identifies an authority: the SHA-256 of its certificate.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct AuthorityFingerprint(pub(super) [u8; 32]);

/// Why an authority or a certificate cannot be created, read or written.
#[derive(Debug, Error)]
pub enum AuthorityError {
    /// A file cannot be read or written.
    #[error("cannot use {path}")]
    Io {
        /// The file.
        path: PathBuf,
        /// The system's error.
        source: io::Error,
    },
    /// Users other than the owner have access to the key.
    #[error("{0} is the key of the cluster and others can read it")]
    Exposed(PathBuf),
    /// The certificate and key are damaged, or belong to another ledger.
    #[error("the cluster's CA is damaged, or belongs to another ledger")]
    Damaged,
    /// A certificate cannot be created.
    #[error("cannot create a certificate")]
    Make(#[from] rcgen::Error),
}

impl Authority {
    /// Creates the authority of a ledger, in memory only.
    ///
    /// # Errors
    ///
    /// Returns [`AuthorityError::Make`] if there is no randomness.
    pub fn make(ledger_id: [u8; 16], now: UnixSeconds) -> Result<Self, AuthorityError> {
        let key = generate_key()?;
        let certificate = authority_params(ledger_id, now).self_signed(&key)?;
        let pem = certificate.pem();
        Ok(Self { ledger_id, certificate: certificate.into(), pem, key })
    }

    /// Parses the certificate and key of a ledger's authority, both PEM.
    ///
    /// # Errors
    ///
    /// Returns [`AuthorityError::Damaged`] unless the two match each other and the ledger.
    pub fn from_pem(ledger_id: [u8; 16], pem: &str, key: &str) -> Result<Self, AuthorityError> {
        let damaged = AuthorityError::Damaged;
        let Some(Ok(parsed)) = x509::Certificate::parse_pem(pem.as_bytes()).next() else {
            return Err(damaged);
        };
        // The parser's error may quote the key.
        let Ok(key) = KeyPair::from_pem(key) else { return Err(damaged) };
        let public = parsed.public_key().to_der();
        let is_pair = public.is_ok_and(|public| public == key.subject_public_key_info());
        let is_ours = parsed.subject().to_string() == format!("CN={}", common_name(ledger_id));
        if !is_pair || !is_ours {
            return Err(AuthorityError::Damaged);
        }
        let certificate = CertificateDer::from(parsed.der().to_vec());
        Ok(Self { ledger_id, certificate, pem: pem.to_owned(), key })
    }

    /// Reads the authority in a ledger's directory. Returns `None` if there is none.
    ///
    /// # Errors
    ///
    /// Returns [`AuthorityError`]. A key to which others have access is rejected.
    pub fn read(ledger_dir: &Path, ledger_id: [u8; 16]) -> Result<Option<Self>, AuthorityError> {
        let directory = ledger_dir.join(DIRECTORY);
        if !directory.exists() {
            return Ok(None);
        }
        let certificate = directory.join(CERTIFICATE);
        let key = directory.join(KEY);
        let data = fs::metadata(&key).map_err(io_error(&key))?;
        if !file_access::is_private(&key, &data) {
            return Err(AuthorityError::Exposed(key));
        }
        let pem = input::regular(&certificate, input::KEY_MAX).map_err(io_error(&certificate))?;
        let key = input::regular(&key, input::KEY_MAX).map_err(io_error(&key))?;
        let [pem, key] = [&pem, &key].map(|bytes| str::from_utf8(bytes).unwrap_or_default());
        Self::from_pem(ledger_id, pem, key).map(Some)
    }

    /// Writes the authority into a ledger's directory, which must have none: atomically, durably,
    /// accessible by the owner only.
    ///
    /// # Errors
    ///
    /// Returns [`AuthorityError::Io`].
    pub fn write(&self, ledger_dir: &Path) -> Result<(), AuthorityError> {
        let temporary = ledger_dir.join(format!("{DIRECTORY}.new"));
        // A crash may have left one.
        let _ = fs::remove_dir_all(&temporary);
        let created = DirBuilder::new().mode(0o700).create(&temporary);
        created.map_err(io_error(&temporary))?;
        for (name, text) in [(CERTIFICATE, self.pem.clone()), (KEY, self.key_pem().to_string())] {
            let path = temporary.join(name);
            let text = Zeroizing::new(text);
            durable::write_new(&path, 0o600, text.as_bytes()).map_err(io_error(&path))?;
        }
        FileDisk::rename_dir(&temporary, &ledger_dir.join(DIRECTORY)).map_err(io_error(ledger_dir))
    }

    /// Returns the id of the ledger.
    #[must_use]
    pub const fn ledger_id(&self) -> [u8; 16] {
        self.ledger_id
    }

    /// Returns the fingerprint of the certificate.
    #[must_use]
    pub fn fingerprint(&self) -> AuthorityFingerprint {
        AuthorityFingerprint::from_certificate(&self.certificate)
    }

    /// Returns the certificate, PEM.
    #[must_use]
    pub fn pem(&self) -> &str {
        &self.pem
    }

    /// Returns the key, PEM.
    #[must_use]
    pub fn key_pem(&self) -> Zeroizing<String> {
        Zeroizing::new(self.key.serialize_pem())
    }

    pub(super) const fn certificate(&self) -> &CertificateDer<'static> {
        &self.certificate
    }

    /// Creates a new key and a certificate for a node.
    pub(super) fn issue(
        &self,
        node_id: NodeId,
        now: UnixSeconds,
    ) -> Result<Issued, AuthorityError> {
        let valid = now.minus(BACKDATED)..now.plus(NODE_LIFETIME);
        let mut params = certificate_params(&node_id.to_string(), IsCa::ExplicitNoCa, valid);
        params.subject_alt_names =
            vec![SanType::DnsName(name::of(node_id, self.ledger_id).try_into()?)];
        params.extended_key_usages =
            vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth];
        params.use_authority_key_identifier_extension = true;
        let key = generate_key()?;
        let issuer = authority_params(self.ledger_id, now);
        let certificate = params.signed_by(&key, &Issuer::from_params(&issuer, &self.key))?;
        let chain = vec![certificate.into(), self.certificate.clone()];
        let key = PrivatePkcs8KeyDer::from(key.serialize_der()).into();
        let certified = CertifiedKey::from_der(chain, key, &aws_lc_rs::default_provider());
        let certified = Arc::new(certified.map_err(|_| AuthorityError::Damaged)?);
        Ok(Issued { certified, issued_at: now, not_after: now.plus(NODE_LIFETIME) })
    }
}

impl fmt::Debug for Authority {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Authority")
            .field("fingerprint", &self.fingerprint().to_string())
            .finish_non_exhaustive()
    }
}

impl AuthorityFingerprint {
    pub(super) fn from_certificate(certificate: &CertificateDer<'_>) -> Self {
        Self(Sha256::digest(certificate).into())
    }
}

/// Writes 64 lower-case hexadecimal digits.
impl fmt::Display for AuthorityFingerprint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&hex::lower(&self.0))
    }
}

impl FromStr for AuthorityFingerprint {
    type Err = AuthorityError;

    fn from_str(text: &str) -> Result<Self, AuthorityError> {
        hex::parse_lower(text).map(Self).ok_or(AuthorityError::Damaged)
    }
}

/// Returns the certificate of an authority that is created `now`, without its key.
fn authority_params(ledger_id: [u8; 16], now: UnixSeconds) -> CertificateParams {
    let valid = UnixSeconds::new(0)..now.plus(AUTHORITY_LIFETIME);
    certificate_params(&common_name(ledger_id), IsCa::Ca(BasicConstraints::Constrained(0)), valid)
}

fn common_name(ledger_id: [u8; 16]) -> String {
    format!("jeton cluster {:032x}", u128::from_be_bytes(ledger_id))
}

fn io_error(path: &Path) -> impl FnOnce(io::Error) -> AuthorityError {
    let path = path.to_owned();
    |source| AuthorityError::Io { path, source }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;
    use std::os::unix::fs::PermissionsExt as _;

    use super::*;

    const NOW: UnixSeconds = UnixSeconds::new(1_790_000_000);

    #[test]
    fn reads_what_was_written_and_rejects_exposed_or_damaged_files() {
        let dir = tempfile::tempdir().unwrap();
        assert!(Authority::read(dir.path(), [7; 16]).unwrap().is_none());
        let made = Authority::make([7; 16], NOW).unwrap();
        made.write(dir.path()).unwrap();
        let read = Authority::read(dir.path(), [7; 16]).unwrap().unwrap();
        assert_eq!(read.fingerprint(), made.fingerprint());
        assert_matches!(Authority::read(dir.path(), [8; 16]), Err(AuthorityError::Damaged));
        let key = dir.path().join("cluster/ca-key.pem");
        let mode = |mode| fs::set_permissions(&key, fs::Permissions::from_mode(mode)).unwrap();
        mode(0o604);
        assert_matches!(Authority::read(dir.path(), [7; 16]), Err(AuthorityError::Exposed(_)));
        mode(0o600);
        fs::write(&key, &*Authority::make([7; 16], NOW).unwrap().key_pem()).unwrap();
        assert_matches!(Authority::read(dir.path(), [7; 16]), Err(AuthorityError::Damaged));
    }

    #[test]
    fn a_certificate_names_one_node_of_one_ledger() {
        let authority = Authority::make([7; 16], NOW).unwrap();
        let issued = authority.issue(NodeId(0xabc), NOW).unwrap();
        let [leaf, ca] = issued.certified.cert.as_slice() else { panic!() };
        assert_eq!(name::node_of(leaf, [7; 16]), Some(NodeId(0xabc)));
        assert_eq!(name::node_of(leaf, [8; 16]), None);
        assert_eq!(name::node_of(ca, [7; 16]), None);
    }

    #[test]
    fn a_fingerprint_has_one_spelling() {
        let fingerprint = Authority::make([7; 16], NOW).unwrap().fingerprint();
        let text = fingerprint.to_string();
        assert_eq!(text.parse::<AuthorityFingerprint>().unwrap(), fingerprint);
        for wrong in [text.to_uppercase() + "A", text[1..].to_owned(), format!("+{}", &text[1..])] {
            assert!(wrong.parse::<AuthorityFingerprint>().is_err(), "{wrong}");
        }
    }

    #[test]
    fn debug_output_contains_no_key() {
        let authority = Authority::make([7; 16], NOW).unwrap();
        let key = authority.key_pem();
        let line = key.lines().nth(1).unwrap();
        assert!(!format!("{authority:?}").contains(line));
    }
}
