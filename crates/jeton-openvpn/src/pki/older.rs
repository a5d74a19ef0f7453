//! What jeton knows of a certificate that it did not issue.

use std::path::Path;

use jeton_core::os::input;
use jeton_core::profile::PkiLayout;
use jeton_core::token::UserName;
use jeton_core::x509::openssl::tunnel_name;
use jeton_core::x509::{CertificateKey, pem};
use serde::{Deserialize, Serialize};

/// What identifies a certificate that jeton did not issue, besides its serial number and name.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
#[serde(default)]
pub struct OlderDetails {
    /// `None` if the certificate of its CA cannot be read.
    pub key: Option<CertificateKey>,
    /// The common name, if that is no user name.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub odd_name: Option<String>,
    /// The name under which OpenVPN lists its tunnels, if that is not the common name in the index.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub tunnel_name: Option<String>,
    /// The name of its file without the extension, or the comment above its fingerprint, if that
    /// differs from the common name.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub file_name: Option<String>,
    /// Whether it is marked as a CA, although a server accepts it from a client.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_ca: bool,
    /// Whether its PKI has its key, with a passphrase. Only root may be able to see that.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub has_passphrase: bool,
    /// Its own listed name, once the service has put the name of its owner in that place.
    #[serde(skip)]
    pub own_name: Option<UserName>,
}

impl OlderDetails {
    /// `converted` is the [tunnel name](jeton_core::x509::Certificate::tunnel_name) from the
    /// certificate itself, if jeton has its file.
    pub(super) fn new(
        key: Option<CertificateKey>,
        common_name: &str,
        converted: Option<String>,
    ) -> Self {
        let listed = converted.unwrap_or_else(|| tunnel_name(common_name));
        let tunnel_name = (listed != common_name).then_some(listed);
        let odd_name = UserName::check(common_name).is_err().then(|| common_name.to_owned());
        Self { key, odd_name, tunnel_name, ..Self::default() }
    }

    /// Returns `true` if the PKI in `dir` has the key of this certificate, with a passphrase.
    pub(super) fn has_encrypted_key(&self, dir: &Path, common_name: &str) -> bool {
        // A common name that is no user name may contain a path.
        let own = self.odd_name.is_none().then_some(common_name);
        let Some(name) = self.file_name.as_deref().or(own) else { return false };
        let key = input::regular(&PkiLayout::new(dir).key(name), input::KEY_MAX);
        key.is_ok_and(|key| str::from_utf8(&key).is_ok_and(pem::has_encrypted_key))
    }

    /// Returns the name of the certificate itself, if it is listed under `user`.
    pub fn name<'a>(&'a self, user: &'a UserName) -> &'a UserName {
        self.own_name.as_ref().unwrap_or(user)
    }

    /// Returns the common name of the certificate, if it is listed under `user`.
    pub fn common_name<'a>(&'a self, user: &'a UserName) -> &'a str {
        self.odd_name.as_deref().unwrap_or_else(|| self.name(user).as_str())
    }

    /// Returns the name under which OpenVPN lists its tunnels, if it is listed under `user`.
    pub fn tunnel_name<'a>(&'a self, user: &'a UserName) -> &'a str {
        self.tunnel_name.as_deref().unwrap_or_else(|| self.common_name(user))
    }

    pub const fn has_owner(&self) -> bool {
        self.own_name.is_some()
    }

    /// Returns `true` if it can get an owner, and has none yet.
    pub const fn is_unassigned(&self) -> bool {
        self.key.is_some() && !self.has_owner()
    }

    /// Returns `true` if it has no owner, and a common name that is no user name.
    pub const fn is_nameless(&self) -> bool {
        self.odd_name.is_some() && !self.has_owner()
    }
}
