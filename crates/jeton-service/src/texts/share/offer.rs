//! The languages that the pages are offered in, and the choice by `Accept-Language`.

use std::cmp::Reverse;

use actix_web::http::header::{AcceptLanguage, Preference, Quality};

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

    /// Returns the language with the greatest weight in `accepted`, and among equals the one that it
    /// names first. A region counts for its language, and `*` for each language that is not named.
    /// Source: RFC 9110, section 12.5.4.
    pub(crate) fn negotiate(&self, accepted: &AcceptLanguage) -> Language {
        let tags = accepted.iter().filter_map(|range| range.item.item());
        let named: Vec<_> = tags.filter_map(|tag| Language::from_tag(tag.as_str())).collect();
        let unnamed = self.0.iter().copied().find(|language| !named.contains(language));

        // `AcceptLanguage::ranked` would keep the ranges with `q=0`, which are refused.
        let wanted = accepted.iter().filter(|range| range.quality > Quality::ZERO);
        let offered = wanted.filter_map(|range| {
            let language = match &range.item {
                Preference::Any => unnamed?,
                Preference::Specific(tag) => Language::from_tag(tag.as_str())?,
            };
            self.0.contains(&language).then_some((language, range.quality))
        });
        let best = offered.min_by_key(|(_, weight)| Reverse(*weight)).map(|(language, _)| language);
        best.or(unnamed).unwrap_or_else(|| self.first())
    }
}
