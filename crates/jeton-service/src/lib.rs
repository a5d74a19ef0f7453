//! The running service of jeton: it redeems links, and takes access away.
//!
//! Start reading at [`redeem::Redeemer::redeem`], which makes the whole decision about a download.
//! Then read [`service::Service`], which holds the parts and answers the questions of operators.
//!
//! A folder imports only from folders below it in this table.
//!
//! | folder | does |
//! |---|---|
//! | [`node`] | reads `jeton.toml`; opens, reloads and stops all the rest |
//! | [`listeners`] | translate HTTP: the public, admin and cluster listener |
//! | [`service`] | the state of the service, its rules, and its background work |
//! | `access` | blocks users, and decides whether they are out |
//! | [`sign_in`] | signs users and operators in with a company account |
//! | [`enforce`] | makes revocations take effect at the VPN servers |
//! | [`people`] | the one view of users and devices |
//! | [`mail`] | mails links |
//! | [`tables`] | reads CSV files and workbooks |
//! | [`mint`] | turns requests into tokens and links |
//! | [`redeem`] | turns a token into a profile |
//! | [`certificates`] | jeton's CA, a certificate for each device, and ACME |
//! | [`api`] | defines the JSON of the admin API |
//! | [`activity`] | keeps recent events, the audit log and metrics |
//! | [`peers`] | asks other nodes |
//! | [`net`] | serves HTTP and TLS |
//! | [`names`] | decides which users a name may mean |
//! | [`texts`] | words things for people |
//! | [`wake`] | lets background tasks sleep until a file or a channel changes |
//!
//! This crate is internal to jeton, and may change with every version.

#![cfg_attr(
    test,
    allow(clippy::disallowed_methods, clippy::too_many_lines, reason = "these bind no test")
)]
#![expect(missing_docs, clippy::missing_errors_doc, reason = "only jeton's own crates call it")]

// Code that is shared with the tests of other crates imports this crate by its name.
#[cfg(test)]
extern crate self as jeton_service;

pub(crate) mod access;
pub mod activity;
pub mod api;
pub mod certificates;
pub(crate) mod digest_cache;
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
pub mod redeem;
pub mod service;
pub mod sign_in;
pub mod tables;
pub mod texts;
pub mod wake;
