//! The metadata in the tls-crypt-v2 key of a download: its name, which the VPN server can read before
//! the handshake.
//!
//! ```text
//! 0x01 | time 8 | "jt1" | key id 4 | nonce 16 | number of the use 4 | kind 1 | user
//! ```
//!
//! Numbers are big-endian. Type 1 and the time in seconds are OpenVPN's own (`tls_crypt.c`), so that
//! its `tls-crypt-v2-max-age` works.

use super::Download;
use crate::token::{KeyId, Nonce, ProfileKind, TokenId, UnixSeconds, UserName};

/// What the key of a download says of it.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct KeyMetadata {
    /// When its download began, or some seconds before.
    pub made_at: UnixSeconds,
    /// Its token.
    pub token: TokenId,
    /// Which of the token's uses it is; random if they are not counted.
    pub number: u32,
    /// The kind of profile.
    pub kind: ProfileKind,
    /// The user.
    pub user: UserName,
}

impl KeyMetadata {
    /// OpenVPN's type for metadata that begins with the time at which the key was made.
    #[doc(hidden)]
    pub const TYPE: u8 = 1;

    /// The mark of jeton's metadata, version 1.
    #[doc(hidden)]
    pub const MARK: &str = "jt1";

    /// The number of bytes between the type and the mark.
    #[doc(hidden)]
    pub const MARK_OFFSET: usize = size_of::<u64>();

    /// Reads what OpenVPN hands to `tls-crypt-v2-verify`, which is everything after the type. Returns
    /// `None` for the metadata of other keys.
    #[must_use]
    pub fn read(bytes: &[u8]) -> Option<Self> {
        let (time, rest) = bytes.split_first_chunk()?;
        let (key_id, rest) = rest.strip_prefix(Self::MARK.as_bytes())?.split_first_chunk()?;
        let (nonce, rest) = rest.split_first_chunk()?;
        let (number, rest) = rest.split_first_chunk()?;
        let (kind, user) = rest.split_first()?;
        Some(Self {
            made_at: UnixSeconds::new(u64::from_be_bytes(*time)),
            token: TokenId { key_id: KeyId(*key_id), nonce: Nonce(*nonce) },
            number: u32::from_be_bytes(*number),
            kind: ProfileKind::ALL.into_iter().find(|known| code(*known) == *kind)?,
            user: UserName::new(str::from_utf8(user).ok()?).ok()?,
        })
    }
}

/// Returns the metadata for the key of `download`, with its type.
pub(super) fn write(download: &Download<'_>) -> Vec<u8> {
    [
        &[KeyMetadata::TYPE][..],
        &download.at.get().to_be_bytes(),
        KeyMetadata::MARK.as_bytes(),
        &download.key_id.0,
        &download.name.token.0,
        &download.name.number.get().to_be_bytes(),
        &[code(download.kind)],
        download.user.as_str().as_bytes(),
    ]
    .concat()
}

const fn code(kind: ProfileKind) -> u8 {
    match kind {
        ProfileKind::UserLocked => 0,
        ProfileKind::Autologin => 1,
        ProfileKind::ServerLocked => 2,
    }
}
