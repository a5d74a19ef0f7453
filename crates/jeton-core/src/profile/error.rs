//! Why a profile cannot be delivered.

use std::io;
use std::path::{Path, PathBuf};

use thiserror::Error;

use super::{Findings, IndexFault, Rule};
use crate::token::{ProfileKind, UnixSeconds, UserName};

/// Why a profile cannot be delivered. It names files and rules, but shows no file content.
#[derive(Debug, Error)]
#[non_exhaustive]
pub enum ProfileError {
    /// The source has no profile of this kind for this user.
    #[error("there is no {kind} profile for {user}")]
    NotFound {
        /// The requested user.
        user: UserName,
        /// The requested kind.
        kind: ProfileKind,
    },
    /// The PKI's index lists the user's certificate as revoked.
    #[error("the certificate of {user} is revoked")]
    CertificateRevoked {
        /// The requested user.
        user: UserName,
    },
    /// The certificate with the user's name is assigned to another user.
    #[error("the certificate named {user} belongs to {owner}")]
    CertificateAssigned {
        /// The requested user.
        user: UserName,
        /// The owner.
        owner: UserName,
    },
    /// The certificate has expired.
    #[error("the certificate of {user} expired at {at}")]
    CertificateExpired {
        /// The requested user.
        user: UserName,
        /// The first moment at which it was no longer valid.
        at: UnixSeconds,
    },
    /// The certificate is not valid yet.
    #[error("the certificate of {user} is not valid before {from}")]
    CertificateNotYetValid {
        /// The requested user.
        user: UserName,
        /// The first moment at which it is valid.
        from: UnixSeconds,
    },
    /// The PKI's index does not list the certificate.
    #[error("{index} does not list the certificate of {user}, serial {serial}")]
    CertificateUnlisted {
        /// The requested user.
        user: UserName,
        /// The serial number in hex.
        serial: String,
        /// The index.
        index: PathBuf,
    },
    /// The certificate belongs to another user, or is not for clients.
    #[error("{path} is not a client certificate of {user}{}", name_instead(name.as_deref()))]
    WrongCertificate {
        /// The requested user.
        user: UserName,
        /// The file.
        path: PathBuf,
        /// The common name in it, if it is for clients.
        name: Option<String>,
    },
    /// The authority's own certificate is no longer valid, so no client connects.
    #[error("the CA certificate {path} expired at {at}")]
    AuthorityExpired {
        /// The file.
        path: PathBuf,
        /// The first moment at which it is no longer valid.
        at: UnixSeconds,
    },
    /// The file has another CA than when the source was opened.
    #[error("{path} now contains a different CA: reload jeton")]
    AuthorityReplaced {
        /// The file.
        path: PathBuf,
    },
    /// The CRL is out of date. OpenVPN then refuses all clients.
    #[error(
        "{path} expired at {at}: OpenVPN refuses all clients until you make a new CRL that is \
         valid for years, and run `jeton crl install`"
    )]
    CrlExpired {
        /// The file.
        path: PathBuf,
        /// The first moment at which it is out of date.
        at: UnixSeconds,
    },
    /// The private key belongs to another certificate.
    #[error("the key in {path} does not belong to the certificate of {user}")]
    WrongKey {
        /// The requested user.
        user: UserName,
        /// The file.
        path: PathBuf,
    },
    /// The PKI has the user's certificate, but not its key: the user has sent a request, or the key
    /// was removed.
    #[error("the key of {user} is not on this machine: there is no {path}")]
    KeyMissing {
        /// The requested user.
        user: UserName,
        /// The file.
        path: PathBuf,
    },
    /// A new device would not get the VPN server's rules for its user.
    #[error("{user} can have no new device: {cause}")]
    #[doc(hidden)]
    BypassesRule {
        /// The requested user.
        user: UserName,
        /// Why, and what helps.
        cause: String,
    },
    /// The VPN server is known to refuse this profile.
    #[error("the {kind} profile of {user} would not connect: {cause}")]
    ServerRefuses {
        /// The requested user.
        user: UserName,
        /// The requested kind.
        kind: ProfileKind,
        /// Why, and what helps.
        cause: String,
    },
    /// A file that only one user needs is damaged or unreadable. Only [`check_all`](super::check_all)
    /// returns it.
    #[error("{user} gets no profile")]
    OfUser {
        /// The user.
        user: UserName,
        /// What is wrong with the file.
        source: Box<Self>,
    },
    /// The user's name does not fit into a certificate.
    #[error("the name of {user} is too long for a certificate: it has more than {len_max} bytes")]
    NameTooLong {
        /// The requested user.
        user: UserName,
        /// The most bytes that it may have.
        len_max: usize,
    },
    /// The certificate cannot be decoded.
    #[error("the certificate in {path} is damaged")]
    Certificate {
        /// The file.
        path: PathBuf,
    },
    /// The PKI's index has a malformed line, so any certificate may be revoked.
    #[error("{path} is damaged")]
    Index {
        /// The file.
        path: PathBuf,
        /// The malformed line.
        source: IndexFault,
    },
    /// A file lacks the PEM block that it is for.
    #[error("{path} contains no {what} in PEM format")]
    NoPem {
        /// The file.
        path: PathBuf,
        /// What it should contain.
        what: &'static str,
    },
    /// Clients would reject the profile.
    #[error("clients would reject the {kind} profile of {user} from {path}: {findings}")]
    Rejected {
        /// The requested user.
        user: UserName,
        /// The requested kind.
        kind: ProfileKind,
        /// The stored profile, or the template.
        path: PathBuf,
        /// The rules it breaks, with line numbers of the rendered profile if it was rendered.
        findings: Findings,
    },
    /// Some clients would reject the profile, or it could be better.
    #[error("the profile of {user}: {findings}")]
    Limited {
        /// The first user with such a profile.
        user: UserName,
        /// The rules it breaks.
        findings: Findings,
    },
    /// Some clients would reject every profile rendered from this template, or it could be better.
    #[error("the template {path}: {findings}")]
    LimitedTemplate {
        /// The file.
        path: PathBuf,
        /// The rules it breaks.
        findings: Findings,
    },
    /// Clients would reject every profile rendered from this template.
    #[error("clients would reject the template {path}: {findings}")]
    Template {
        /// The file.
        path: PathBuf,
        /// The rules it breaks.
        findings: Findings,
    },
    /// A file is not the configuration of an OpenVPN server.
    #[error("{path} is not the configuration of an OpenVPN server")]
    NotAServer {
        /// The file.
        path: PathBuf,
    },
    /// A directory is missing, or is something else.
    #[error("{path} is not a directory")]
    NotADirectory {
        /// The path.
        path: PathBuf,
    },
    /// A file is too long.
    #[error("{path} is longer than {len_max} bytes")]
    FileTooLong {
        /// The file.
        path: PathBuf,
        /// The most bytes that it may have.
        len_max: u64,
    },
    /// A file is not UTF-8 text.
    #[error("{path} is not UTF-8")]
    NotUtf8 {
        /// The file.
        path: PathBuf,
    },
    /// A file is in another encoding or format than text in UTF-8.
    #[error("cannot read {path}")]
    Encoding {
        /// The file.
        path: PathBuf,
        /// The line and the remedy.
        source: io::Error,
    },
    /// A file looks like a profile, but no link finds it by its name.
    #[error("{path} is not used: {why}")]
    Misnamed {
        /// The file.
        path: PathBuf,
        /// What is wrong with its name.
        why: &'static str,
    },
    /// A file cannot be read.
    #[error("cannot read {path}")]
    Io {
        /// The file.
        path: PathBuf,
        /// The system's error.
        source: io::Error,
    },
}

fn name_instead(name: Option<&str>) -> String {
    name.map_or_else(String::new, |name| format!(", but of {name:?}"))
}

impl ProfileError {
    pub(super) fn rejected(
        user: &UserName,
        kind: ProfileKind,
        path: &Path,
        findings: Findings,
    ) -> Self {
        Self::Rejected { user: user.clone(), kind, path: path.to_owned(), findings }
    }

    /// Returns `true` if the user can have profiles of other kinds.
    pub(super) fn is_about_one_kind(&self) -> bool {
        if let Self::Rejected { findings, .. } = self {
            return findings.0.iter().all(|finding| finding.rule == Rule::EncryptedKey);
        }
        matches!(self, Self::NotFound { .. })
    }

    /// Returns `true` if profiles of other users are still delivered.
    #[must_use]
    pub const fn is_warning(&self) -> bool {
        matches!(
            self,
            Self::NotFound { .. }
                | Self::CertificateRevoked { .. }
                | Self::CertificateAssigned { .. }
                | Self::CertificateExpired { .. }
                | Self::CertificateNotYetValid { .. }
                | Self::CertificateUnlisted { .. }
                | Self::WrongCertificate { .. }
                | Self::WrongKey { .. }
                | Self::KeyMissing { .. }
                | Self::BypassesRule { .. }
                | Self::ServerRefuses { .. }
                | Self::OfUser { .. }
                | Self::NameTooLong { .. }
                | Self::Certificate { .. }
                | Self::CrlExpired { .. }
                | Self::Limited { .. }
                | Self::LimitedTemplate { .. }
                | Self::Misnamed { .. }
                | Self::Rejected { .. }
        )
    }

    /// Returns the file that cannot be read, or lacks what it is for.
    pub(super) const fn file(&self) -> Option<&PathBuf> {
        if let Self::Io { path, .. }
        | Self::NoPem { path, .. }
        | Self::NotUtf8 { path }
        | Self::Encoding { path, .. }
        | Self::FileTooLong { path, .. } = self
        {
            return Some(path);
        }
        None
    }

    /// Returns `true` if a file does not exist.
    pub(super) fn is_missing(&self) -> bool {
        matches!(self, Self::Io { source, .. } if source.kind() == io::ErrorKind::NotFound)
    }
}
