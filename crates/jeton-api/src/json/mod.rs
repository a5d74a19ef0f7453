//! What the admin API and its clients send each other as JSON.
//!
//! The node writes and the command-line client reads the same types. `schemas` describes types of
//! other modules. The service's `listeners/admin/api/` handles the requests.

pub mod access_limits;
pub mod access_server;
pub mod activity;
pub mod cluster;
pub mod connections;
pub mod downloads;
pub mod enforcement;
pub mod error;
pub mod inspection;
pub mod links;
pub mod names;
pub mod node;
pub mod notice;
pub mod owners;
pub mod people;
pub mod probe;
pub mod records;
pub mod renewals;
pub mod revocations;
pub(crate) mod schemas;
pub mod servers;
pub mod sign_in;
pub mod staff;
pub mod staff_runs;
pub mod tokens;
pub mod users;
pub mod verdict;
pub mod ways_in;

use jeton_core::text::plain_fields::plain;
use jeton_ledger::Note;
use serde::Deserializer;

/// Deserializes a note as [`plain`] does. One that is longer than a note is left out.
fn plain_note<'de, D: Deserializer<'de>>(from: D) -> Result<Note, D::Error> {
    let text: String = plain(from)?;
    Ok(Note::new(text).unwrap_or_default())
}
