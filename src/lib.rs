//! jeton delivers OpenVPN profiles through signed, limited-use links, without a token database.
//!
//! A token is minted offline ([`token`]), verified anywhere with public keys ([`keyring`]), and its
//! uses are counted by a small replicated log.
//!
//! # Using the library
//!
//! Three modules form the stable API: [`token`], [`keyring`] and [`profile`]. The
//! rest is internal, and may change with every version. Disable the default features for a small build.
//!
//! ```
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
//! verified.claims().validate_time(now)?;
//! assert_eq!(verified.claims().user.as_str(), "alice");
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! `examples/inspect.rs` verifies the links of a real node.
//! [`profile::lint`](profile::lint()) finds the lines of a profile that OpenVPN clients reject:
//!
//! ```
//! use jeton::profile::{Subject, lint};
//!
//! let findings = lint("client\nup update-dns.sh\n", Subject::Template);
//! assert!(findings.0.iter().any(|finding| finding.line == Some(2)));
//! ```
//!
//! These modules are re-exported from `jeton-core`, and also compile for Windows and macOS. On
//! Windows, they do not read or write key files, because they cannot check who has access to them.
//!
//! # The binary
//!
//! This package is the top of jeton's six crates, which `ARCHITECTURE.md` maps. It contains the
//! command line: `cli` parses arguments and prints output, and the other modules do the work.
//! From the top, they are `backup`, `cluster`, `setup`, `diagnose`, `server_edit`, `init`, `recovery`,
//! `grant`, `host` and `client`. Start reading at `cli/command/mod.rs`.

#![cfg_attr(
    test,
    allow(clippy::disallowed_methods, clippy::too_many_lines, reason = "these bind no test")
)]

#[doc(inline)]
pub use jeton_core::{keyring, profile, token};

#[cfg(feature = "server")]
mod backup;
#[cfg(feature = "server")]
#[doc(hidden)]
pub mod cli;
#[cfg(feature = "server")]
mod client;
#[cfg(feature = "server")]
#[doc(hidden)]
pub mod cluster;
#[cfg(feature = "server")]
mod diagnose;
#[cfg(feature = "server")]
mod grant;
#[cfg(feature = "server")]
mod host;
#[cfg(feature = "server")]
mod init;
#[cfg(feature = "server")]
mod recovery;
#[cfg(all(test, feature = "server"))]
#[path = "../crates/jeton-mint/tests/support/samples.rs"]
mod samples;
#[cfg(feature = "server")]
mod server_edit;
#[cfg(feature = "server")]
mod setup;
#[cfg(test)]
#[cfg(feature = "server")]
mod test_machine;

mod old_paths;
#[doc(hidden)]
pub use old_paths::*;
