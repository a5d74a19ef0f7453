//! The token: a signed statement of who may download which profile, how often, and until when.
//!
//! ```
//! # use jeton_core as jeton;
//! use jeton::keyring::Keyring;
//! use jeton::token::{
//!     Batch, Claims, KeyPurpose, Lifetime, Nonce, ProfileKind, Purpose, SigningKey, TrustedKey,
//!     UnixSeconds, UseLimit, UserName, sign, verify,
//! };
//!
//! // Mint a token. Use fresh random bytes for the seed and for the nonce.
//! let key = SigningKey::from_seed(&[7; 32]);
//! let now = UnixSeconds::new(1_800_000_000);
//! let claims = Claims {
//!     purpose: Purpose::Profile(ProfileKind::UserLocked),
//!     nonce: Nonce::new(Batch([1; 4]), [2; 12]),
//!     issued_at: now,
//!     lifetime: Lifetime::HOUR,
//!     uses: UseLimit::ONCE,
//!     user: UserName::new("alice")?,
//!     network: None,
//! };
//! let token = sign(&claims, &key)?;
//!
//! // Verify it with the public key.
//! let trusted = TrustedKey { purpose: KeyPurpose::Profile, key: *key.verifying_key() };
//! let keys = Keyring::new([("profile.pem".into(), trusted)])?;
//! let verified = verify(token.as_str(), &keys)?;
//! assert_eq!(verified.claims().user.as_str(), "alice");
//!
//! // `verify` reads no clock, so the time is a second check.
//! verified.claims().validate_time(now)?;
//! assert!(verified.claims().validate_time(now.plus(2 * 3_600)).is_err());
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! `docs/reference/token.md` is the specification of the format. This module is pure: it reads no
//! clock, draws no randomness and does no I/O. It does not know files, ledgers or HTTP. Time, random
//! bytes and keys are arguments.
//!
//! # The bytes, version 1
//!
//! ```text
//! token    = base64url without padding ( envelope ), at most 512 characters
//! envelope = version(1) = 0x01 | key_id(4) | claims | signature(64)
//! claims   = postcard of, in this order:
//!              purpose    enum { Profile(kind) = 0, Admin(role) = 1 }
//!                           kind { UserLocked = 0, Autologin = 1, ServerLocked = 2 }
//!                           role { Viewer = 0, Operator = 1, Admin = 2 }
//!              nonce      [u8; 16]  4 bytes batch | 12 bytes random
//!              issued_at  u64       unix seconds
//!              lifetime   u32       seconds, 1 ..= 366 days
//!              uses       enum { Limited(NonZeroU32) = 0, Unlimited = 1 }
//!              user       str       1 ..= 128 bytes of UTF-8
//!              network    Option<enum { V4([u8; 4], prefix u8) = 0, V6([u8; 16], prefix u8) = 1 }>
//! signed   = "jeton token v1" | 0x00 | version | key_id | claims
//! ```
//!
//! Every token has exactly one text. base64url is decoded strictly: no padding, no white space, no
//! trailing bits. After decoding, the claims are encoded again and compared byte for byte, because
//! postcard accepts over-long varints and trailing bytes.
//!
//! # Where to read
//!
//! [`Claims`] are the content of a token. [`sign()`] makes a token. Only [`verify()`] makes a
//! [`VerifiedToken`]. [`Claims::validate_time`] checks it against the clock. [`url`] builds and
//! reads the links that carry a token, and [`pasted`] finds one in the text of a mail.

mod claims;
mod envelope;
mod error;
#[doc(hidden)]
pub mod fuzzing;
mod key;
mod network;
#[cfg(feature = "mint")]
mod new_user;
mod nonce;
pub mod pasted;
#[cfg(feature = "mint")]
mod session;
mod sign;
#[doc(hidden)]
pub mod text_form;
mod time;
pub mod url;
mod user;
mod verify;

pub use claims::{AdminRole, Claims, Lifetime, ProfileKind, Purpose, UnknownKind, UseLimit};
pub use envelope::UntrustedToken;
pub use error::{ClaimsError, TimeError, VerifyError};
pub use key::{
    KeyError, KeyId, KeyIdError, KeyPurpose, SigningKey, TrustedKey, TrustedKeys, VerifyingKey,
};
pub use network::{IpNetwork, NetworkError};
#[cfg(feature = "mint")]
pub use new_user::{NewUserName, look_alike};
pub use nonce::{Batch, Nonce, NonceError, TokenId};
#[cfg(feature = "mint")]
#[doc(hidden)]
pub use session::session_message;
pub use sign::{Token, sign};
pub use time::{CLOCK_ALLOWANCE, TimeParseError, UnixSeconds};
pub use user::{UserName, UserNameError};
pub use verify::{VerifiedToken, verify};

/// The maximum length of a token's text, in bytes.
pub const TOKEN_LEN_MAX: usize = 512;
