//! What all profiles of a server have in common: the client template and the TLS key.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use zeroize::Zeroizing;

use super::document::OvpnDocument;
use super::lint::{Subject, lint, linted_profile};
use super::render::{Material, TLS_KEYS, render};
use super::tls_crypt_v2::{self, ServerKey};
use super::tls_key::{TlsKeyFile, TlsKeyKind};
use super::{Findings, Passwords, Profile, ProfileError, file};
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

    /// Renders and lints the profile of `kind` for `user`, with the blocks `own`.
    ///
    /// # Errors
    ///
    /// [`ProfileError`] if a file cannot be read, or if clients would reject the profile.
    pub(super) fn profile(
        &self,
        user: &UserName,
        kind: ProfileKind,
        passwords: Passwords,
        own: &[Material<'_>],
        not_after: Option<UnixSeconds>,
    ) -> Result<Profile, ProfileError> {
        let template = self.read_template()?;
        let tls_key = self.read_tls_key()?;
        let document = OvpnDocument::parse(&template);
        let host = document.first_remote();
        let shared = match &tls_key {
            Some(TlsKey::Shared(kind, key)) => Some(Material { name: kind.block(), body: key }),
            Some(TlsKey::OfServer(_)) | None => None,
        };
        let materials: Vec<_> = own.iter().copied().chain(shared).collect();
        let text = render(kind, passwords, user, host.as_deref(), &document, &materials);
        let profile = linted_profile(text, user, kind, passwords, &self.template, not_after)?;
        Ok(match tls_key {
            Some(TlsKey::OfServer(key)) if !has_tls_key(&document) => profile.with_server_key(key),
            _ => profile,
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
mod tests {
    use super::*;

    /// The template's TLS key is in every profile, so the gate cannot refuse a single device.
    #[test]
    fn downloads_have_no_keys_of_their_own_if_the_template_has_one() {
        let template = tempfile::NamedTempFile::new().unwrap();
        let path = "../../tests/data/unsafe-test-tls-crypt-v2-server.key".into();
        let tls_key = Some(TlsKeyFile { kind: TlsKeyKind::CryptV2Server, path });
        let files = SharedFiles { template: template.path().to_owned(), tls_key };
        let key = std::fs::read_to_string("../../tests/data/unsafe-test-tls-crypt.key").unwrap();
        for (block, has_own) in [("", true), (&format!("<tls-crypt>\n{key}</tls-crypt>\n"), false)]
        {
            std::fs::write(&template, format!("client\nremote h 1\ndev tun\n{block}")).unwrap();
            assert_eq!(files.has_download_keys(), has_own);
        }
    }
}
