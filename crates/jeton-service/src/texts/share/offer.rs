//! The languages that the pages are offered in, and the choice by `Accept-Language`.

use super::language::Language;

/// The most ranges of a header that are read. Browsers send a dozen at most.
const RANGES_MAX: usize = 64;

/// The default weight of a language range, in thousandths.
const FULL_WEIGHT: u16 = 1_000;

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

    /// Returns the language with the greatest weight in the value of `Accept-Language`, and among
    /// equals the one that it names first. A region counts for its language, and `*` for each
    /// language that is not named. Source: RFC 9110, section 12.5.4.
    pub(crate) fn negotiate(&self, accepted: &str) -> Language {
        let ranges: Vec<_> = accepted.split(',').take(RANGES_MAX).filter_map(range).collect();
        let is_named = |language: Language| {
            ranges.iter().any(|(tag, _)| Language::from_tag(tag) == Some(language))
        };
        let unnamed = self.0.iter().copied().find(|language| !is_named(*language));
        let offered = ranges.iter().filter_map(|(tag, weight)| {
            let language = if *tag == "*" { unnamed } else { Language::from_tag(tag) }?;
            (*weight > 0 && self.0.contains(&language)).then_some((language, *weight))
        });
        // Of equal weights, `max_by_key` returns the last.
        let best = offered.rev().max_by_key(|(_, weight)| *weight).map(|(language, _)| language);
        best.or(unnamed).unwrap_or_else(|| self.first())
    }
}

/// Parses `de-CH` or `de;q=0.8` into the tag and its weight in thousandths.
fn range(text: &str) -> Option<(&str, u16)> {
    let Some((tag, parameter)) = text.split_once(';') else {
        return Some((text.trim(), FULL_WEIGHT));
    };
    let (name, value) = parameter.split_once('=')?;
    let (whole, fraction) = value.trim().split_once('.').unwrap_or_else(|| (value.trim(), ""));
    let weight = format!("{whole}{fraction:0<3.3}").parse().ok()?;
    (name.trim().eq_ignore_ascii_case("q") && weight <= FULL_WEIGHT).then(|| (tag.trim(), weight))
}
