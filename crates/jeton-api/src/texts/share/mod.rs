//! What recipients read on pages, on the sheet and in mail: who sends the link, and the texts in
//! their language.
//!
//! ```text
//! sender      [share]: name, contact, logo and languages
//! contact     whom to ask, and the link to them
//! logo        the image file
//! language    the languages, and their files in locales/
//! offer       the languages that the pages are offered in
//! message     one text with its arguments, plain or as HTML
//! time        dates, and how long it is until them
//! ```

mod contact;
mod language;
mod logo;
mod message;
mod offer;
mod sender;
#[cfg(test)]
mod tests;
mod time;

pub use contact::Contact;
pub use language::Language;
pub use message::Html;
pub use offer::Languages;
pub use sender::Sender;
pub use sender::{ShareConfig, check_line};
pub use time::LocalizedTime;
