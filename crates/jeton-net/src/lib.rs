//! Serves HTTP and TLS, gets certificates, and calls other nodes.
//!
//! Start reading at [`http_server`], which accepts the connections of the public and the admin
//! listener. The routes are in `jeton-service`.
//!
//! | module | purpose |
//! |---|---|
//! | [`acme`] | gets and renews the HTTPS certificate |
//! | [`peers`] | asks the other nodes for whatever is not in the ledger |
//! | [`http_server`], [`listener`] | accept connections, and limit what a client can make them do |
//! | [`tls`] | loads and reloads the HTTPS certificate |
//! | `connection_limit`, `rate_limit`, `web_security` | limit connections and requests, and add the security headers |
//! | [`https_client`], [`trusted_roots`], [`visit`] | make requests to other servers, and to the public URL |
//! | [`wake`] | lets background tasks sleep until a file or a channel changes |
//!
//! # Under overload
//!
//! A download can wait in two places, both before anything is counted. `docs/reference/limits.md`
//! has the numbers.
//!
//! | scarce resource | guarded by | rule |
//! |---|---|---|
//! | a worker's CPU time | `http_server/pacer.rs` | handshakes and requests start only after the tasks that were ready have run |
//! | the ledger and the signer | `jeton-redeem`'s `redeemer/window.rs` | about one second's worth of counted downloads is under way |
//!
//! Both use [`jeton_redeem::wait_queue`]. A connection reports through [`jeton_redeem::presence`]
//! whether its client still waits, and the ledger asks a last time before it appends or forwards the
//! use.
//!
//! # Waiting for files
//!
//! [`wake::FileEvents`] records the files whose `FileVersion` a task reads, and watches exactly those
//! with inotify, so always detect changes through [`jeton_core::os::file_version`]. If inotify's
//! limits are exhausted, the tasks poll.
//!
//! This crate is internal to jeton, and may change with every version.

#![cfg_attr(
    test,
    allow(clippy::disallowed_methods, clippy::too_many_lines, reason = "these bind no test")
)]
#![expect(missing_docs, clippy::missing_errors_doc, reason = "only jeton's own crates call it")]

pub mod acme;
pub mod connection_limit;
pub mod http_server;
pub mod https_client;
pub mod listener;
pub mod peers;
pub mod rate_limit;
pub mod tls;
pub mod trusted_roots;
pub mod visit;
pub mod wake;
pub mod web_security;

#[doc(hidden)]
pub use http_server::fuzzing;
