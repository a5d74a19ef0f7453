//! The languages that the pages are offered in.

use super::language::Language;

/// The languages that are offered; all by default. The first is for everyone who reads none of them.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Languages(Vec<Language>);

impl Default for Languages {
    fn default() -> Self {
        Self(Language::all().collect())
    }
}

impl Languages {
    /// Offers `languages`. Returns `None` if there are none.
    pub fn new(languages: Vec<Language>) -> Option<Self> {
        (!languages.is_empty()).then_some(Self(languages))
    }

    /// Returns the language for a recipient whose own is unknown.
    pub fn first(&self) -> Language {
        self.0.first().copied().unwrap_or_default()
    }

    /// Returns the offered languages, in the administrator's order.
    pub fn offered(&self) -> &[Language] {
        &self.0
    }
}
