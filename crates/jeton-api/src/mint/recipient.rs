//! The person to whom a link is emailed or handed.

use jeton_ledger::Note;

/// The person who gets a link, as far as the table knows. The texts are not checked.
#[derive(Clone, Debug, Default)]
pub struct Recipient {
    /// The line of the table; 0 without one.
    pub line: u64,
    pub email: Option<String>,
    /// The name by which to address the person.
    pub name: Option<String>,
    pub language: Option<String>,
    /// The note with which the link is recorded.
    pub note: Option<Note>,
}
