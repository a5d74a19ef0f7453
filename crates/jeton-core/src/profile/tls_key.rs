//! The TLS key that all profiles of a server need.

use std::path::PathBuf;

use zeroize::Zeroizing;

use super::{pem, pem_damage, tls_crypt_v2};

/// How the shared TLS key protects the TLS handshake.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum TlsKeyKind {
    /// `tls-auth`, with direction 1 unless the template says otherwise.
    Auth,
    /// `tls-crypt`.
    Crypt,
    /// `tls-crypt-v2`, with one client key that all users share.
    CryptV2Client,
    /// `tls-crypt-v2`, with the server's key, from which each download gets its own.
    CryptV2Server,
}

impl TlsKeyKind {
    /// Returns the key of this kind in the text of its file, with a final line feed.
    #[doc(hidden)]
    pub fn key_in(self, text: &str) -> Option<Zeroizing<String>> {
        let key = pem::matching(text, |pem| pem.label == self.label());
        (!key.is_empty()).then_some(key)
    }

    pub(super) const fn block(self) -> &'static str {
        match self {
            Self::Auth => "tls-auth",
            Self::Crypt => "tls-crypt",
            Self::CryptV2Client | Self::CryptV2Server => "tls-crypt-v2",
        }
    }

    pub(super) const fn label(self) -> &'static str {
        match self {
            Self::Auth | Self::Crypt => pem_damage::STATIC_KEY,
            Self::CryptV2Client => tls_crypt_v2::CLIENT_LABEL,
            Self::CryptV2Server => tls_crypt_v2::SERVER_LABEL,
        }
    }
}

/// The file that contains the TLS key.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct TlsKeyFile {
    /// The kind of key.
    pub kind: TlsKeyKind,
    /// The path.
    pub path: PathBuf,
}
