//! What a profile depends on at the VPN server. Pure.

use jeton_core::token::UnixSeconds;
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

/// The addresses, the TLS key and the root CAs of a profile, as digests.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub struct ProfileBasis {
    /// Host, port and protocol of each `remote`. Empty if they are unknown.
    pub remotes: Vec<BasisDigest>,
    /// The key that protects the control channel.
    pub tls_key: TlsKeyBasis,
    /// The public key and the fingerprint of each CA in `<ca>`, or else each fingerprint of the
    /// server. Empty if they are unknown.
    pub roots: Vec<BasisDigest>,
}

/// The key that protects the control channel of a profile.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub enum TlsKeyBasis {
    /// The profile has no TLS key.
    #[default]
    None,
    /// The option `tls-auth` or `tls-crypt`, and its key.
    Shared(BasisDigest),
    /// `tls-crypt-v2`, with the server's key if jeton has that key.
    CryptV2(Option<BasisDigest>),
}

/// Four bytes of a SHA-256, which show that a value has changed and do not reveal a key.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct BasisDigest([u8; 4]);

/// Why an earlier profile no longer fits.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub enum ProfileChange {
    /// No `remote` has a current host, port and protocol.
    Address,
    /// The TLS key has changed.
    TlsKey,
    /// The profile has none of the current root CAs, or none of the server's fingerprints.
    RootCa,
    /// The root CA was renewed, and the profile has its earlier certificate. That certificate expires
    /// at this time, if a copy of it is left.
    RootRenewed(Option<UnixSeconds>),
    /// Profiles have moved to `tls-crypt-v2`. A server may still accept the shared key, too.
    TlsCryptV2,
}

impl BasisDigest {
    /// Returns the digest of a value that consists of `parts`.
    #[must_use]
    pub fn new(parts: impl IntoIterator<Item = impl AsRef<[u8]>>) -> Self {
        let mut hasher = Sha256::new_with_prefix(b"jeton profile basis v1");
        for part in parts {
            hasher.update(part);
        }
        Self(hasher.finalize().first_chunk().copied().unwrap_or_default())
    }
}

impl ProfileBasis {
    /// The most remotes, and the most roots. A longer list is stored as unknown.
    pub const LIST_LEN_MAX: usize = 64;

    /// Returns why a profile with this basis does not fit a server that `current` profiles fit.
    #[must_use]
    pub fn outdated_by(&self, current: &Self) -> Option<ProfileChange> {
        use TlsKeyBasis::{CryptV2, Shared};

        if are_known_and_disjoint(&self.remotes, &current.remotes) {
            return Some(ProfileChange::Address);
        }
        if are_known_and_disjoint(&self.roots, &current.roots) {
            return Some(ProfileChange::RootCa);
        }
        match (self.tls_key, current.tls_key) {
            (CryptV2(None), CryptV2(_)) | (CryptV2(_), CryptV2(None)) => None,
            (Shared(_), CryptV2(_)) => Some(ProfileChange::TlsCryptV2),
            (old, new) => (old != new).then_some(ProfileChange::TlsKey),
        }
    }
}

fn are_known_and_disjoint(old: &[BasisDigest], new: &[BasisDigest]) -> bool {
    !old.is_empty() && !new.is_empty() && !old.iter().any(|digest| new.contains(digest))
}
