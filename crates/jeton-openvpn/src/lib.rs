//! Everything that jeton needs to know about OpenVPN and easy-rsa.
//!
//! Start reading at [`server::VpnServer`], the configuration of a server as its process sees it.
//!
//! | module | covers |
//! |---|---|
//! | [`server`] | a server's configuration, and its process |
//! | [`client`] | what a profile means to OpenVPN, and the lines that it needs for a server |
//! | [`findings`] | mismatches between profiles and servers, and which clients a server admits |
//! | [`pki`] | where the PKI of a server's clients is, and what its index lists |
//! | [`management`] | the management socket: who is connected, and how to disconnect a client |
//! | [`probe`] | a handshake that shows whether a running server accepts a profile |
//!
//! Code that needs one of these answers must call the place that has it:
//!
//! | question | place |
//! |---|---|
//! | Which CAs does a server trust, with which PKIs and CRLs? | `ServerTrust` in `findings/cas/server_trust.rs` |
//! | Is a certificate under a retired root? | `RetiredCas` in `findings/cas/retired.rs` |
//! | Whom does a change of CAs or CRLs lock out or let in? | `KnownClients::compare` in `findings/ca_change/trust_change.rs` |
//! | Does a new common name keep the rules of the old one? | `findings/profile_checks/user_rules.rs` |
//! | Does a mismatch stop downloads? | `findings/results/stopping.rs` |
//!
//! `findings/tests/openssl.rs` compares the judgment of certificates, and the refusals that count toward
//! `out`, with `openssl verify`. The service compares profiles with the servers when a file changes, and
//! not for each download. A use can therefore still be counted for a quarter of a second after a change.
//!
//! This crate depends only on `jeton-core`, not on the ledger or the service. It is
//! internal to jeton, and may change with every version.

#![cfg_attr(
    test,
    allow(clippy::disallowed_methods, clippy::too_many_lines, reason = "these bind no test")
)]
#![expect(missing_docs, clippy::missing_errors_doc, reason = "only jeton's own crates call it")]

pub mod client;
pub mod findings;
pub mod management;
pub mod pki;
pub mod probe;
pub mod server;
