//! What jeton's service and its clients say to each other, and how they word it.
//!
//! Start reading at [`json::tokens::NewToken`], the request that mints a link. The handlers are in
//! `jeton-service`, and the client is in `src/client/`.
//!
//! | module | purpose |
//! |---|---|
//! | [`mint`] | the checks that the command line and the service share before they mint |
//! | [`json`] | the requests and responses of the admin API |
//! | [`names`] | the users that a name may refer to |
//! | [`texts`] | the texts for people, and their translations in `locales/` |
//!
//! Code that needs one of these answers must call the place that has it:
//!
//! | question | place |
//! |---|---|
//! | Which user does a name mean? | [`names::KnownUsers::resolve`]. Root checks the answer in `src/client/names.rs` |
//! | Does a name get a link? | `Withholding::find` in `mint/withholding.rs` |
//! | Has a table taken back a last day? | `EarlierDay` in `mint/earlier_day.rs` |
//!
//! `tests/names/` tries each spelling of a name on every command and route that takes a user.
//!
//! This crate is internal to jeton, and may change with every version.

#![cfg_attr(
    test,
    allow(clippy::disallowed_methods, clippy::too_many_lines, reason = "these bind no test")
)]
#![expect(missing_docs, clippy::missing_errors_doc, reason = "only jeton's own crates call it")]

pub mod json;
pub mod mint;
pub mod names;
#[cfg(test)]
#[path = "../../jeton-mint/tests/support/samples.rs"]
#[expect(dead_code, reason = "these tests need only orders")]
mod samples;
pub mod texts;
