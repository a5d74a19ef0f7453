//! What a reader has to say about a table that it has accepted. Pure.

use jeton_core::text::plain_text::one_line;

/// Remarks for people, one on each line.
#[derive(Clone, Debug, Default)]
pub struct TableRemarks {
    /// How the table was read. A script that succeeds has no use for these.
    pub details: Vec<String>,
    /// The people whom the table itself rules out. These are details, unless others are served.
    pub omissions: Vec<String>,
    /// What may be a mistake, or may keep a person from being served.
    pub warnings: Vec<String>,
}

impl TableRemarks {
    pub(super) fn add_details(&mut self, details: impl IntoIterator<Item = String>) {
        self.details.extend(details.into_iter().map(|text| one_line(&text)));
    }

    pub(super) fn add_warnings(&mut self, warnings: impl IntoIterator<Item = String>) {
        self.warnings.extend(warnings.into_iter().map(|text| one_line(&text)));
    }

    pub(super) fn append(&mut self, other: Self) {
        self.details.extend(other.details);
        self.omissions.extend(other.omissions);
        self.warnings.extend(other.warnings);
    }

    /// Makes the omissions warnings. Whoever gets links for a table expects one for each row.
    pub fn warn_of_omissions(&mut self) {
        self.warnings.splice(..0, self.omissions.drain(..));
    }

    /// Returns the details, the omissions and then the warnings.
    pub fn all(&self) -> Vec<String> {
        [self.details.as_slice(), &self.omissions, &self.warnings].concat()
    }
}
