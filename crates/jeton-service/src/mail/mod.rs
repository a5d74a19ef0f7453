//! Mails share links, by SMTP or `sendmail`. No other link with a token and no profile is ever in a
//! mail. `reminders` have no token at all.
//!
//! A `Mailer` writes a `message` and hands it over, and `diagnosis` explains a refusal. A `run` sends
//! many mails, at the times that its `queue` chooses. Its `journal` lets a run go on after a crash. SMTP
//! cannot deliver exactly once, so a mail whose fate is unknown is sent again with the same link.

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
mod secret;
pub mod settings;
mod smtp;

pub(crate) use error::MailError;
pub use mailer::Mailer;
pub use message::{Destination, RenewalNotice};
pub use settings::MailConfig;

#[cfg(test)]
mod tests;
