//! jeton's service: HTTP and administration around [`jeton_redeem`], which decides whether a link
//! delivers a profile.
//!
//! Start reading at [`service::Service`], which connects the components and backs the admin API.
//!
//! A module imports only from the modules below it in this table.
//!
//! | module | purpose |
//! |---|---|
//! | [`node`] | reads `jeton.toml`; starts, reloads and stops everything else |
//! | [`listeners`] | handles HTTP requests on the public, admin and cluster listeners |
//! | [`service`] | holds the shared state, and reports the service's health |
//! | `access` | blocks users, and decides whether they can still connect |
//! | [`sign_in`] | signs users and operators in with a company account |
//! | [`enforce`] | makes revocations take effect at the VPN servers |
//! | [`people`] | builds the lists of users and devices |
//! | [`mail`] | sends links by email |
//! | [`tables`] | reads CSV files and workbooks |
//! | [`mint`] | turns requests into tokens and links |
//! | [`acme`] | gets and renews the certificate of the links |
//! | [`api`] | defines the JSON of the admin API |
//! | [`activity`] | keeps recent events, the audit log and metrics |
//! | [`peers`] | queries other nodes |
//! | [`net`] | serves HTTP and TLS |
//! | [`names`] | finds the users that a name may refer to |
//! | [`texts`] | formats and translates human-readable text |
//! | [`wake`] | lets background tasks sleep until a file or a channel changes |
//!
//! This crate is internal to jeton, and may change with every version.

#![cfg_attr(
    test,
    allow(clippy::disallowed_methods, clippy::too_many_lines, reason = "these bind no test")
)]
#![expect(missing_docs, clippy::missing_errors_doc, reason = "only jeton's own crates call it")]

pub(crate) mod access;
pub mod acme;
pub mod activity;
pub mod api;
pub mod enforce;
mod error;
pub mod listeners;
pub mod mail;
pub mod mint;
pub mod names;
pub mod net;
pub mod node;
pub mod peers;
pub mod people;
pub mod service;
pub mod sign_in;
pub mod tables;
#[cfg(test)]
mod test_log;
pub mod texts;
pub mod wake;
