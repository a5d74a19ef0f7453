//! Sends email, by SMTP or `sendmail`.
//!
//! Start reading at [`Mailer`], which writes a `message` and hands it over. `diagnosis` explains a
//! refusal. A [`run`] sends many emails, at the times that its `queue` chooses, and its [`journal`]
//! lets it go on after a crash. SMTP cannot deliver exactly once, so an email whose fate is unknown
//! is sent again with the same link.
//!
//! An email contains at most a share link, and never another link with a token or a profile.
//! [`reminders`] contain no token at all.
//!
//! This crate is internal to jeton, and may change with every version.

#![cfg_attr(
    test,
    allow(clippy::disallowed_methods, clippy::too_many_lines, reason = "these bind no test")
)]
#![expect(missing_docs, clippy::missing_errors_doc, reason = "only jeton's own crates call it")]

mod diagnosis;
mod error;
pub mod journal;
mod known_refusals;
mod mailer;
mod message;
mod program;
mod queue;
pub mod recipients;
pub mod reminders;
pub mod run;
#[cfg(test)]
#[path = "../../jeton-mint/tests/support/samples.rs"]
mod samples;
mod secret;
pub mod settings;
mod smtp;

pub use error::MailError;
pub use mailer::Mailer;
pub use message::{AdminNotice, Destination, RenewalNotice};
pub use settings::MailConfig;

#[cfg(test)]
mod tests;
