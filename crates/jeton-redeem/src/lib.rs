//! Decides whether a link delivers its profile. This is jeton's main job.
//!
//! [`Redeemer::redeem`] verifies the token's signature, and then takes four steps:
//!
//! 1. **Check** that the token may be used now, by this client.
//! 2. **Prepare** the profile, so that a missing or broken file wastes no use.
//! 3. **Spend** a use in the ledger, and wait for the [`Grant`](jeton_ledger::Grant) that proves
//!    that the count is durable.
//! 4. **Deliver** the profile, with the name and keys of this download.
//!
//! The crate does not know HTTP: a request is an [`Attempt`], and the answer is a [`Delivery`] or a
//! [`Refusal`].
//!
//! # Example
//!
//! A link for one use works once, although nobody has told the node about it.
//!
//! ```
//! # use std::assert_matches;
//! # use std::path::PathBuf;
//! # use std::sync::Arc;
//! # use jeton_core::keyring::Keyring;
//! # use jeton_core::os::clock::{Clock as _, SystemClock};
//! # use jeton_core::os::random;
//! # use jeton_core::profile::{Profile, ProfileError, ProfileSource};
//! # use jeton_core::token::{
//! #     KeyPurpose, Lifetime, NewUserName, ProfileKind, SigningKey, TrustedKey, UnixSeconds,
//! #     UseLimit, UserName,
//! # };
//! # use jeton_ledger::volatile::VolatileLedger;
//! # use jeton_ledger::{Platform, RequestId};
//! use jeton_mint::{Minter, Order};
//! use jeton_redeem::cache::CacheSizes;
//! use jeton_redeem::{Attempt, Intent, Redeemer, Refusal};
//! # #[derive(Debug)]
//! # struct SampleProfiles;
//! # impl ProfileSource for SampleProfiles {
//! #     fn users(&self) -> Result<Vec<UserName>, ProfileError> { Ok(Vec::new()) }
//! #     fn files(&self, _: &UserName, _: ProfileKind) -> Vec<PathBuf> { Vec::new() }
//! #     fn load(&self, user: &UserName, _: ProfileKind, _: UnixSeconds) -> Result<Profile, ProfileError> {
//! #         Ok(Profile::new(format!("profile of {user}").into(), None))
//! #     }
//! # }
//! # #[tokio::main(flavor = "current_thread")]
//! # async fn main() -> Result<(), Box<dyn std::error::Error>> {
//!
//! // Minting needs only the private key.
//! let (key, now) = (SigningKey::from_seed(&random::bytes()?), SystemClock.now());
//! let order = Order {
//!     user: NewUserName::new("alice")?,
//!     kind: ProfileKind::UserLocked,
//!     lifetime: Lifetime::HOUR,
//!     uses: UseLimit::ONCE,
//!     network: None,
//! };
//! let minter = Minter::new(&key, "https://vpn.example.com".parse()?);
//! let link = minter.mint_one(&order, now, random::fill)?;
//!
//! // A node has the public key, the profiles and a ledger. This ledger is only in memory.
//! let trusted = TrustedKey { purpose: KeyPurpose::Profile, key: *key.verifying_key() };
//! let keys = Keyring::new([("profile.pem".into(), trusted)])?;
//! let ledger = Arc::new(VolatileLedger::new(now, Arc::new(SystemClock)));
//! let redeemer = Redeemer::new(keys, Box::new(SampleProfiles), ledger, CacheSizes::default());
//!
//! let first = Attempt {
//!     token: link.token.as_str(),
//!     client: "192.0.2.7".parse()?,
//!     intent: Intent::Spend(RequestId([1; 16])),
//!     public_key: None,
//!     platform: Platform::Unknown,
//!     is_import: false,
//! };
//! let delivery = redeemer.redeem(first).await.map_err(|refused| refused.refusal)?;
//! assert!(delivery.profile.text().ends_with("profile of alice"));
//! assert_eq!(delivery.uses_left, Some(0));
//!
//! let second = Attempt { intent: Intent::Spend(RequestId([2; 16])), ..first };
//! let answer = redeemer.redeem(second).await.map_err(|refused| refused.refusal);
//! assert_matches!(answer, Err(Refusal::UsedUp));
//! # Ok(())
//! # }
//! ```
//!
//! # Modules
//!
//! A module imports only from the modules after it in this table.
//!
//! | module | purpose |
//! |---|---|
//! | `redeemer` | takes the four steps, and saves work with a [`cache`] |
//! | [`issuing`] | decides when the certificate of a device is signed, and at which node |
//! | [`ca`] | is jeton's CA, and chooses which of its CRLs a VPN server gets |
//! | [`presence`], [`wait_queue`] | know whether a client still waits, and whose turn it is |
//! | [`digest_cache`] | is a cache that does not store its keys |
//! | `reason` | has the word that logs and metrics use for each refusal |
//!
//! Only `redeemer/repeating.rs` decides whether repeating a download is free.
//!
//! This crate is internal to jeton, and may change with every version.

#![cfg_attr(
    test,
    allow(clippy::disallowed_methods, clippy::too_many_lines, reason = "these bind no test")
)]

pub mod ca;
pub mod digest_cache;
#[cfg(any(test, feature = "test-support"))]
pub mod fake_profiles;
pub mod issuing;
pub mod presence;
mod reason;
mod redeemer;
pub mod wait_queue;

pub use reason::Reason;
pub use redeemer::{
    Attempt, Delivery, Intent, KeyStore, ProfileStore, Redeemer, Refusal, RefusedAttempt,
    RepeatState, cache,
};
