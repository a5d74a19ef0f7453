//! What all profiles of a server have in common: the client template, the CAs and the TLS key.

use std::fmt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use sha2::{Digest as _, Sha256};
use zeroize::Zeroizing;

use super::document::OvpnDocument;
use super::layout::{FilledLayout, IdentityPem, ProfileLayout};
use super::lint::{Subject, lint};
use super::render::{Material, TLS_KEYS};
use super::tls_crypt_v2::{self, ServerKey};
use super::tls_key::{TlsKeyFile, TlsKeyKind};
use super::{Findings, Passwords, Profile, ProfileError, SharedOrigin, file};
use crate::token::{ProfileKind, UnixSeconds, UserName};

/// The files from which all profiles of a server are rendered.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct SharedFiles {
    /// The client template.
    pub template: PathBuf,
    /// The TLS key, unless the template contains it or the server has none.
    pub tls_key: Option<TlsKeyFile>,
}

/// The TLS key of a server.
enum TlsKey {
    /// All profiles contain it.
    Shared(TlsKeyKind, Zeroizing<String>),
    /// Each download contains one that is made from it.
    OfServer(Arc<ServerKey>),
}

impl SharedFiles {
    /// Returns all problems of the files.
    pub(super) fn check(&self) -> impl Iterator<Item = ProfileError> {
        self.read_template().err().into_iter().chain(self.read_tls_key().err())
    }

    /// Returns the paths of the files.
    pub(super) fn paths(&self) -> impl Iterator<Item = PathBuf> {
        [&self.template].into_iter().chain(self.tls_key.iter().map(|key| &key.path)).cloned()
    }

    /// Returns `true` if each download has a TLS key of its own.
    pub(super) fn has_download_keys(&self) -> bool {
        matches!(self.read_tls_key(), Ok(Some(TlsKey::OfServer(_))))
            && !self.read_template().is_ok_and(|text| has_tls_key(&OvpnDocument::parse(&text)))
    }

    /// Reads the files, and renders the shared text of each kind of profile. Clients recognize their
    /// server by the block `server`, and send `intermediates` with their certificate.
    ///
    /// # Errors
    ///
    /// [`ProfileError`] if a file cannot be read, or if clients would reject the template.
    pub(super) fn read(
        &self,
        passwords: Passwords,
        server: Material<'_>,
        intermediates: &str,
    ) -> Result<SharedParts, ProfileError> {
        let text = self.read_template()?;
        let template = OvpnDocument::parse(&text);
        let tls_key = self.read_tls_key()?.filter(|_| !has_tls_key(&template));
        let mut trailing = Vec::new();
        if !intermediates.is_empty() {
            trailing.push(Material { name: "extra-certs", body: intermediates });
        }
        let mut server_key = None;
        match &tls_key {
            Some(TlsKey::Shared(kind, key)) => {
                trailing.push(Material { name: kind.block(), body: key });
            }
            Some(TlsKey::OfServer(key)) => server_key = Some(Arc::clone(key)),
            None => {}
        }

        let mut digest = Sha256::new_with_prefix(text.as_bytes());
        for material in trailing.iter().chain([&server]) {
            digest.update(material.name);
            digest.update(material.body);
        }
        digest.update(server_key.as_ref().map(|key| key.id()).unwrap_or_default());

        let layout = |kind| ProfileLayout::new(kind, passwords, &template, server, &trailing);
        Ok(SharedParts {
            template: self.template.clone(),
            user_locked: layout(ProfileKind::UserLocked),
            autologin: layout(ProfileKind::Autologin),
            server_locked: layout(ProfileKind::ServerLocked),
            server_key,
            digest: digest.finalize().into(),
        })
    }

    /// Reads a template as installers write it (`client-template.txt` or `client-common.txt`).
    /// Rejects it if clients would reject every profile rendered from it.
    fn read_template(&self) -> Result<Zeroizing<String>, ProfileError> {
        let text = read_unchecked_template(&self.template)?;
        check_template(&text)
            .map_err(|findings| ProfileError::Template { path: self.template.clone(), findings })?;
        Ok(text)
    }

    fn read_tls_key(&self) -> Result<Option<TlsKey>, ProfileError> {
        let Some(TlsKeyFile { kind, path }) = &self.tls_key else { return Ok(None) };
        let text = file::read_text(path)?;
        // An operator may name the server's key as the client's.
        let is_servers =
            *kind == TlsKeyKind::CryptV2Client && text.contains(tls_crypt_v2::SERVER_LABEL);
        let kind = if is_servers { TlsKeyKind::CryptV2Server } else { *kind };
        let key = if kind == TlsKeyKind::CryptV2Server {
            ServerKey::from_pem(&text).map(|key| TlsKey::OfServer(Arc::new(key)))
        } else {
            kind.key_in(&text).map(|key| TlsKey::Shared(kind, key))
        };
        let missing = || ProfileError::NoPem { path: path.clone(), what: kind.label() };
        key.map(Some).ok_or_else(missing)
    }
}

/// One version of the shared files, ready for any user. It contains keys, which `Debug` omits.
pub(super) struct SharedParts {
    /// The path that errors name.
    template: PathBuf,
    user_locked: ProfileLayout,
    autologin: ProfileLayout,
    server_locked: ProfileLayout,
    server_key: Option<Arc<ServerKey>>,
    digest: [u8; 32],
}

impl SharedParts {
    /// Returns the profile of `kind` for `user`.
    ///
    /// # Errors
    ///
    /// [`ProfileError::Rejected`] if clients would reject the profile.
    pub(super) fn profile(
        &self,
        user: &UserName,
        kind: ProfileKind,
        identity: Option<IdentityPem<'_>>,
        not_after: Option<UnixSeconds>,
    ) -> Result<Profile, ProfileError> {
        let layout = match kind {
            ProfileKind::UserLocked => &self.user_locked,
            ProfileKind::Autologin => &self.autologin,
            ProfileKind::ServerLocked => &self.server_locked,
        };
        let FilledLayout { text, identity, findings } = layout.fill(user, identity);
        let findings = findings
            .deny_fatal()
            .map_err(|findings| ProfileError::rejected(user, kind, &self.template, findings))?;
        Ok(Profile {
            findings,
            server_key: self.server_key.clone(),
            origin: Some(SharedOrigin { digest: self.digest, identity }),
            ..Profile::new(text, not_after)
        })
    }
}

impl fmt::Debug for SharedParts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SharedParts").field("template", &self.template).finish_non_exhaustive()
    }
}

/// Reads and normalizes the text of a template.
#[doc(hidden)]
pub fn read_unchecked_template(path: &Path) -> Result<Zeroizing<String>, ProfileError> {
    file::read_options(path)
}

/// Rejects the template `text` if clients would reject every profile rendered from it.
#[doc(hidden)]
pub fn check_template(text: &str) -> Result<(), Findings> {
    lint(text, Subject::Template).deny_fatal().map(drop)
}

/// Returns `true` if the template has a TLS key, which takes precedence.
fn has_tls_key(template: &OvpnDocument<'_>) -> bool {
    TLS_KEYS.iter().any(|name| template.block(name).is_some())
}

#[cfg(test)]
mod tests;
