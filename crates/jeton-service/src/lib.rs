//! Answers jeton's HTTP requests, and starts everything else.
//!
//! Start reading at [`service::Service`], which connects the components and backs the admin API. A
//! module imports only from the modules below it in this table.
//!
//! | module | purpose |
//! |---|---|
//! | [`node`] | reads `jeton.toml`; starts, reloads and stops everything else |
//! | [`listeners`] | handles the requests on the public, admin and cluster listeners |
//! | [`service`] | holds the shared state, and reports the service's health |
//! | [`jobs`] | has the settings and the last runs of the jobs that timers start |
//! | [`sign_in`] | signs users and operators in with a company account |
//!
//! # The public listener
//!
//! The share page (`listeners/public/share.rs`) has no script, and its button leads to `/t/T/R`, where
//! `R` is an idempotency key. A cookie (`begun_download.rs`) leads the same browser back to `R`. The
//! page offers a repeat only if `Redeemer::repeat_state` finds it free, and that button never spends a
//! use. If the profile changes before a plain retry, the retry costs another use unless the device has
//! its own certificate. URLs are always built from `public_url`, never from `Host`.
//!
//! # The admin listener
//!
//! The pages are read-only HTML, and their scripts in `templates/admin/scripts/` make all changes
//! through `/api/v1`. After each one, `swap` in `lists.js` fetches the whole page again. The handlers
//! leave minting, recording, emailing and correcting links to `listeners/admin/links/`. Browsers have a
//! session (`listeners/admin/session.rs`). A request with a bearer token needs no origin check, and its
//! cookie is ignored. The command line checks who could have created the Unix socket before it signs a
//! token.
//!
//! `service/health/links/` judges the public URL and the addresses in the profiles, and
//! `health/notice.rs` picks the one problem that commands and pages mention. In the binary,
//! `src/diagnose/problems/` adds the machine's problems to the service's, for every command that reports
//! them.
//!
//! The service mints only if `admin.signing_key` is a key that it trusts. If that file is missing, it
//! logs an error and runs without minting.
//!
//! For single sign-on, a minting node answers each request, and any other node relays it. Operator
//! sessions live in memory. jeton contacts the provider only when it needs to, so it starts while the
//! provider is down.
//!
//! A node that is cut off cannot know whether an admin token was revoked, so `AdminListener::enter`
//! admits nobody. Because operators need to see the cause at exactly that time, `enter_to_look` checks
//! the last known revocations and returns a read-only `StaleViewer`.
//!
//! # Threads
//!
//! The Raft engine, the batcher, the cluster listener and the listeners' supervisors run on tokio, with
//! one thread for every two CPUs. actix-web has its own workers: one per CPU for the public listener,
//! and one for the admin listener. One thread does all log writes, and another writes the audit log.
//! With glibc, the allocator is jemalloc, whose thread returns freed memory while the service is idle.
//! A download blocks only on reading a profile and a few `stat` calls. Enforcement, probes, the view
//! of users and the comparison with the servers use tokio's blocking threads.
//!
//! Background tasks sleep until an event wakes them; `node/tasks.rs` lists each one with what it waits
//! for. The ledger announces its changes on a `watch` channel, and `jeton enforce` learns of them
//! through one long poll.
//!
//! This crate is internal to jeton, and may change with every version.

#![cfg_attr(
    test,
    allow(clippy::disallowed_methods, clippy::too_many_lines, reason = "these bind no test")
)]
#![expect(missing_docs, clippy::missing_errors_doc, reason = "only jeton's own crates call it")]

pub mod jobs;
pub mod listeners;
pub mod node;
#[cfg(test)]
#[path = "../../jeton-mint/tests/support/samples.rs"]
#[expect(dead_code, reason = "these tests need only the minter")]
mod samples;
pub mod service;
pub mod sign_in;
#[cfg(test)]
mod test_log;
