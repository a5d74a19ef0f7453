//! Profiles: where a user's OpenVPN profile comes from and what it must contain.
//!
//! ```
//! # use jeton_core as jeton;
//! use jeton::profile::{Directory, ProfileSource, Subject, lint};
//! use jeton::token::{ProfileKind, UnixSeconds, UserName};
//!
//! // A directory with a profile for alice, who signs in with a password.
//! let fingerprint = ["AB"; 32].join(":");
//! let text = format!("client\ndev tun\nremote vpn.example.com\npeer-fingerprint {fingerprint}\n");
//! let root = tempfile::tempdir()?;
//! std::fs::write(root.path().join("alice.ovpn"), text)?;
//!
//! // Loading renders the profile as the requested kind, and checks it.
//! let source = Directory::open(root.path())?;
//! let now = UnixSeconds::new(1_800_000_000);
//! let profile = source.load(&UserName::new("alice")?, ProfileKind::ServerLocked, now)?;
//! assert!(profile.text().contains("auth-user-pass"));
//! assert!(source.load(&UserName::new("bob")?, ProfileKind::ServerLocked, now).is_err());
//!
//! // `lint` finds the lines that OpenVPN clients reject.
//! let findings = lint("client\nup update-dns.sh\n", Subject::Template);
//! assert!(findings.0.iter().any(|finding| finding.line == Some(2)));
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! This module reads files and renders text. It knows users and profile kinds, but no tokens,
//! ledgers or HTTP. It issues no certificates and changes no files.
//!
//! # Where to start reading
//!
//! [`EasyRsa`] and [`Directory`] are the two sources. `document.rs` parses a text once, `kind.rs`
//! defines what each kind requires and forbids, `render.rs` writes a profile of a kind, and
//! [`lint()`] finds what clients would reject. A source lints both its input and its output.
//! `layout.rs` does that work once for all users of a template.

mod certificate;
mod check;
mod client;
mod clients;
mod directory;
mod dns_option;
mod document;
mod download;
mod easy_rsa;
mod error;
#[cfg(feature = "program")]
mod exported;
mod file;
mod finding;
#[doc(hidden)]
pub mod fuzzing;
#[doc(hidden)]
pub mod groups;
mod index;
mod index_editor;
mod index_queries;
mod issued;
mod key_metadata;
mod kind;
mod layout;
mod lint;
mod network_manager;
mod options;
mod pem_damage;
mod pki_layout;
#[cfg(feature = "program")]
mod prompt;
mod render;
mod revoked;
mod serial;
#[doc(hidden)]
pub mod server;
mod shared_files;
mod tls_crypt_v2;
mod tls_key;
mod typing;
mod values;

use std::fmt::{self, Write as _};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use zeroize::Zeroizing;

use self::download::CertificateTerms;
use self::tls_crypt_v2::ServerKey;
use crate::token::{ProfileKind, UnixSeconds, UserName};
use crate::x509::{self, pem};

pub use check::check_all;
#[doc(hidden)]
pub use client::ClientOptions;
pub use clients::Clients;
pub use directory::Directory;
pub use download::{
    AuthorityId, Download, DownloadName, DownloadNameError, IssuedCertificate, UseNumber,
};
pub use easy_rsa::{EasyRsa, EasyRsaFiles};
pub use error::ProfileError;
#[doc(hidden)]
#[cfg(feature = "program")]
pub use exported::ExportedProfile;
pub use file::Fingerprint;
pub use finding::{Finding, Findings, Rule};
pub use index::IndexFault;
#[doc(hidden)]
pub use index::IndexRow;
#[doc(hidden)]
pub use index_editor::{IndexEditor, IndexRevocation};
#[doc(hidden)]
pub use index_queries::{
    IndexedCertificate, RevokedEntry, indexed_certificates, indexed_serials, revoked_certificates,
    revoked_users,
};
pub use issued::IssuedProfiles;
pub use key_metadata::KeyMetadata;
pub use kind::Passwords;
pub use lint::{Subject, lint};
#[doc(hidden)]
pub use pki_layout::PkiLayout;
#[cfg(feature = "program")]
#[doc(hidden)]
pub use prompt::Prompt;
#[doc(hidden)]
pub use render::{dropped_lines, with_blank_tls_auth};
pub use shared_files::SharedFiles;
#[doc(hidden)]
pub use shared_files::{check_template, read_unchecked_template};
pub use tls_key::{TlsKeyFile, TlsKeyKind};

/// The most bytes of the lines that name a download and its expiry.
const HEAD_LEN_MAX: usize = "# jeton download CQkJCQEBAQEBAQEBAQEBAQ/4294967295\n".len()
    + "# valid until 2026-11-23T12:00:00Z\n".len();

/// A source of profiles.
pub trait ProfileSource: fmt::Debug + Send + Sync {
    /// Returns the users that have a profile, sorted.
    ///
    /// # Errors
    ///
    /// [`ProfileError`] if the source cannot be read.
    fn users(&self) -> Result<Vec<UserName>, ProfileError>;

    /// Returns `true` if [`users`](Self::users) would return `user`.
    ///
    /// # Errors
    ///
    /// [`ProfileError`] if the source cannot be read.
    #[doc(hidden)]
    fn lists_user(&self, user: &UserName) -> Result<bool, ProfileError> {
        Ok(self.users()?.contains(user))
    }

    /// Returns all names that [`users`](Self::users) may return, without opening a profile. May return
    /// none if they are the same as at the call that has set `listed`.
    ///
    /// # Errors
    ///
    /// [`ProfileError`] if the source cannot be read.
    #[doc(hidden)]
    fn possible_users(&self, _listed: &mut Fingerprint) -> Result<Vec<UserName>, ProfileError> {
        self.users()
    }

    /// Returns `true` if every user can have a profile, also those that [`users`](Self::users) does
    /// not return.
    fn serves_any_user(&self) -> bool {
        false
    }

    /// Returns the file from which all profiles are rendered, if there is one.
    #[doc(hidden)]
    fn template(&self) -> Option<&Path> {
        None
    }

    /// Returns what an operator should know although it stops no profile: certificates that no user
    /// can have, because the file has another name, and an expired CRL.
    fn warnings(&self, _now: UnixSeconds) -> Vec<ProfileError> {
        Vec::new()
    }

    /// Finds, renders, checks and lints the profile of `kind` for `user`.
    ///
    /// # Errors
    ///
    /// [`ProfileError`] if there is no such profile, if its certificate is revoked or not valid at
    /// `now` (`not_before <= now < not_after`), or if clients would reject the profile.
    fn load(
        &self,
        user: &UserName,
        kind: ProfileKind,
        now: UnixSeconds,
    ) -> Result<Profile, ProfileError>;

    /// Returns whether the VPN server asks for passwords.
    fn passwords(&self) -> Passwords {
        Passwords::default()
    }

    /// Returns `true` if files are delivered as they were exported, so that each file decides
    /// whether it asks for a password.
    #[doc(hidden)]
    fn delivers_exports(&self) -> bool {
        false
    }

    /// Returns `true` if each user's profile has the PKI's certificate of that name.
    #[doc(hidden)]
    fn delivers_from_pki(&self) -> bool {
        false
    }

    /// Returns `true` if each download has a certificate or a TLS key of its own, so that a
    /// single device can be revoked.
    fn has_download_keys(&self) -> bool {
        false
    }

    /// Returns the files that [`load`](Self::load) reads. A source whose profiles can change
    /// implements this or [`fingerprint`](Self::fingerprint); otherwise a cache keeps the old ones.
    fn files(&self, _user: &UserName, _kind: ProfileKind) -> Vec<PathBuf> {
        Vec::new()
    }

    /// Returns a value that changes when [`load`](Self::load) could return another profile. Reads no
    /// file's content.
    fn fingerprint(&self, user: &UserName, kind: ProfileKind) -> Fingerprint {
        file::fingerprint(&self.files(user, kind))
    }
}

/// A profile that is ready to be sent. It contains private keys, so `Debug` shows only its length,
/// and dropping the last copy wipes the text from memory.
#[derive(Clone, Eq)]
pub struct Profile {
    text: Arc<ProfileText>,
    not_after: Option<UnixSeconds>,
    /// Makes the TLS key of each download, if the server uses tls-crypt-v2.
    server_key: Option<Arc<ServerKey>>,
    /// If each download gets a certificate of its own.
    certificates: Option<CertificateTerms>,
    /// Why some clients refuse it, and advice.
    findings: Findings,
    /// Set if it was rendered from files that all users share.
    origin: Option<SharedOrigin>,
    /// Whether it is the unchanged file of another VPN product.
    is_export: bool,
}

/// Compares what a client gets. It does not matter which files the text was rendered from.
impl PartialEq for Profile {
    fn eq(&self, other: &Self) -> bool {
        let Self { text, not_after, server_key, certificates, findings, origin: _, is_export: _ } =
            self;
        *text == other.text
            && *not_after == other.not_after
            && *server_key == other.server_key
            && *certificates == other.certificates
            && *findings == other.findings
    }
}

/// Separates the part of a profile that all users share from the user's own.
#[derive(Clone, Eq, PartialEq)]
struct SharedOrigin {
    /// The SHA-256 of the shared files' content.
    digest: [u8; 32],
    /// The position of the blocks `<cert>` and `<key>`. Empty if the text has none.
    identity: Range<usize>,
}

/// The text of a profile, which is wiped from memory when it is dropped.
#[derive(Eq, PartialEq)]
struct ProfileText(Zeroizing<String>);

impl Drop for ProfileText {
    fn drop(&mut self) {
        // `Zeroizing` wipes the contents of a string byte by byte, but spare capacity at once.
        self.0.clear();
    }
}

impl Profile {
    /// Creates a profile from its final text and the first moment at which its certificate is no
    /// longer valid.
    #[must_use]
    pub fn new(text: Zeroizing<String>, not_after: Option<UnixSeconds>) -> Self {
        Self {
            text: Arc::new(ProfileText(text)),
            not_after,
            server_key: None,
            certificates: None,
            findings: Findings::default(),
            origin: None,
            is_export: false,
        }
    }

    fn with_findings(self, findings: Findings) -> Self {
        Self { findings, ..self }
    }

    fn with_certificates(self, terms: CertificateTerms) -> Self {
        Self { certificates: Some(terms), ..self }
    }

    /// Returns a digest of the template, the CAs and the TLS key, and the blocks with the user's own
    /// certificate and key. Returns `None` unless the profile was rendered from [`SharedFiles`].
    #[doc(hidden)]
    pub fn shared_and_own(&self) -> Option<([u8; 32], &str)> {
        let origin = self.origin.as_ref()?;
        Some((origin.digest, self.text().get(origin.identity.clone())?))
    }

    /// Returns `true` if no certificate in it, nor of a CA that signs for it, has expired
    /// at `now`.
    #[must_use]
    pub fn is_valid_at(&self, now: UnixSeconds) -> bool {
        let ends = [self.not_after, self.certificate_until(now)];
        ends.into_iter().flatten().all(|end| now < end)
    }

    /// Returns when the certificate expires that a download gets at `now`; `None` if it gets none
    /// of its own.
    #[must_use]
    pub fn certificate_until(&self, now: UnixSeconds) -> Option<UnixSeconds> {
        self.certificates.map(|terms| terms.until(now))
    }

    /// Returns the CA that must sign the certificate of a download, because this profile has
    /// its chain; `None` if a download gets no certificate of its own.
    #[must_use]
    pub fn authority(&self) -> Option<AuthorityId> {
        self.certificates.map(|terms| terms.authority)
    }

    /// Returns `true` if each download gets a certificate or a TLS key of its own.
    #[must_use]
    pub const fn has_download_keys(&self) -> bool {
        self.certificates.is_some() || self.server_key.is_some()
    }

    /// Returns `true` if each download gets a TLS key of its own, which holds its date.
    #[doc(hidden)]
    pub const fn has_tls_keys(&self) -> bool {
        self.server_key.is_some()
    }

    /// Identifies the server's tls-crypt-v2 key, if each download gets a TLS key of its own.
    #[doc(hidden)]
    pub fn tls_server_key_id(&self) -> Option<[u8; 32]> {
        self.server_key.as_ref().map(|key| key.id())
    }

    /// Returns the profile as one download gets it: with its name and its expiry in the first
    /// lines, with the certificate that was issued for it and, if the server uses tls-crypt-v2, with
    /// a TLS key of its own at the end.
    #[must_use]
    pub fn for_download(
        &self,
        download: &Download<'_>,
        issued: Option<IssuedCertificate<'_>>,
    ) -> Self {
        let tls_key = self.server_key.as_ref().map(|server| server.client_key(download));
        let certificate = issued.map(|issued| issued.certificate);
        let blocks = [
            ("cert", certificate),
            ("key", issued.and_then(|issued| issued.key)),
            ("tls-crypt-v2", tls_key.as_ref().map(|key| key.as_str())),
        ];
        let blocks = || blocks.iter().filter_map(|(name, body)| Some((*name, (*body)?)));
        // The capacity suffices, so no reallocation leaves an unwiped copy.
        let len = HEAD_LEN_MAX + self.text().len();
        let len = blocks().fold(len, |len, (name, body)| len + 2 * name.len() + body.len() + 16);
        let mut text = Zeroizing::new(String::with_capacity(len));
        // Writing to a string cannot fail.
        let _ = writeln!(text, "# jeton download {}", download.name);
        if download.kind != ProfileKind::ServerLocked
            && let Some(expiry) = self.expiry_with(certificate)
        {
            let _ = writeln!(text, "# valid until {expiry}");
        }
        text.push_str(self.text());
        for (name, body) in blocks() {
            text.extend(["<", name, ">\n", body, "</", name, ">\n"]);
        }
        Self {
            text: Arc::new(ProfileText(text)),
            not_after: self.not_after,
            server_key: None,
            certificates: None,
            findings: self.findings.clone(),
            origin: None,
            is_export: self.is_export,
        }
    }

    /// Returns when the profile expires with the certificate `issued`. The date is read from the
    /// certificate, so that a repeated download gets the same bytes.
    fn expiry_with(&self, issued: Option<&str>) -> Option<UnixSeconds> {
        let issued =
            issued.and_then(|pem| x509::Certificate::parse_pem(pem.as_bytes()).next()?.ok());
        issued.map(|issued| issued.not_after()).into_iter().chain(self.not_after).min()
    }

    /// Returns the clients that accept it.
    #[must_use]
    pub fn clients(&self) -> Clients {
        self.findings.accepted_by()
    }

    /// Returns which clients it needs, such as `OpenVPN Connect or OpenVPN 2.7`, unless all accept
    /// it.
    #[must_use]
    pub fn needs(&self) -> Option<String> {
        if self.findings.0.iter().any(|finding| finding.rule.is_replaced_file()) {
            return Some("a client that does not look for the files that it names".to_owned());
        }
        if self.has_rejected_option() {
            return Some("a client that accepts an outdated or unknown option".to_owned());
        }
        let clients = self.clients();
        (clients != Clients::ALL).then(|| clients.names("or"))
    }

    /// Returns `true` if the network settings of Linux desktops cannot import it.
    #[must_use]
    pub fn is_refused_by_network_manager(&self) -> bool {
        self.findings.0.iter().any(|finding| finding.rule == Rule::NetworkManager)
    }

    /// Returns `true` if it is an export that the usual apps reject because of one of its lines.
    #[doc(hidden)]
    #[must_use]
    pub fn has_rejected_option(&self) -> bool {
        let mut rules = self.findings.0.iter().map(|finding| finding.rule);
        rules.any(|rule| rule == Rule::RejectedOption || rule.is_replaced_file())
    }

    /// Returns `true` if it is the unchanged file of another VPN product.
    #[doc(hidden)]
    #[must_use]
    pub const fn is_export(&self) -> bool {
        self.is_export
    }

    /// Returns `true` if it needs a tap device, which OpenVPN Connect and phones do not have.
    #[must_use]
    pub fn needs_tap(&self) -> bool {
        self.findings.0.iter().any(|finding| finding.rule == Rule::Tap)
    }

    /// Returns the text of the `.ovpn` file.
    #[must_use]
    pub fn text(&self) -> &str {
        &self.text.0
    }

    /// Returns the first moment at which one of its certificates is no longer valid. The user's
    /// certificate counts even if this kind of profile does not contain it.
    #[must_use]
    pub const fn not_after(&self) -> Option<UnixSeconds> {
        self.not_after
    }
}

impl fmt::Debug for Profile {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Profile").field("bytes", &self.text().len()).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_profile_is_valid_until_the_authority_that_signs_for_it_expires() {
        let terms = CertificateTerms {
            authority: AuthorityId::of(&[]),
            lifetime: 3_600,
            authority_until: UnixSeconds::new(100),
        };
        let profile = Profile::new(String::new().into(), None).with_certificates(terms);
        assert_eq!([99, 100].map(|now| profile.is_valid_at(UnixSeconds::new(now))), [true, false]);
    }
}
