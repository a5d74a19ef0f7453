//! Chooses the language of a page by the request's `Accept-Language`.

use std::cmp::Reverse;

use actix_web::http::header::{AcceptLanguage, Preference, Quality};
use jeton_api::texts::share::{Language, Languages};

/// Returns the language with the greatest weight in `accepted`, and among equals the one that it
/// names first. A region counts for its language, and `*` for each language that is not named.
/// Source: RFC 9110, section 12.5.4.
pub(super) fn negotiate(languages: &Languages, accepted: &AcceptLanguage) -> Language {
    let tags = accepted.iter().filter_map(|range| range.item.item());
    let named: Vec<_> = tags.filter_map(|tag| Language::from_tag(tag.as_str())).collect();
    let unnamed = languages.offered().iter().copied().find(|language| !named.contains(language));

    // `AcceptLanguage::ranked` would keep the ranges with `q=0`, which are refused.
    let wanted = accepted.iter().filter(|range| range.quality > Quality::ZERO);
    let offered = wanted.filter_map(|range| {
        let language = match &range.item {
            Preference::Any => unnamed?,
            Preference::Specific(tag) => Language::from_tag(tag.as_str())?,
        };
        languages.offered().contains(&language).then_some((language, range.quality))
    });
    let best = offered.min_by_key(|(_, weight)| Reverse(*weight)).map(|(language, _)| language);
    best.or(unnamed).unwrap_or_else(|| languages.first())
}

#[cfg(test)]
mod tests {
    use actix_web::http::header::{ACCEPT_LANGUAGE, Header as _};
    use actix_web::test::TestRequest;

    use super::*;

    #[test]
    fn chooses_the_offered_language_with_the_greatest_weight() {
        let two = Languages::new(vec!["fr".parse().unwrap(), "en".parse().unwrap()]).unwrap();
        for (header, of_all, of_two) in [
            ("", "en", "fr"),
            ("sv", "en", "fr"),
            ("de-CH,de;q=0.9,en;q=0.8", "de", "en"),
            ("en;q=0.2, ja ; Q=0.75,fr;q=0.7", "ja", "fr"),
            ("it,en,fr", "it", "en"),
            ("fr;q=0", "en", "en"),
            ("en;q=0.1,*;q=0.5", "de", "fr"),
            ("de;q=2,pl;q=x,tr;q=,es;q=0.001", "es", "fr"),
            ("ZH-Hans-CN", "zh", "fr"),
        ] {
            let request = TestRequest::default().insert_header((ACCEPT_LANGUAGE, header));
            let accepted = AcceptLanguage::parse(&request.to_http_request()).unwrap();
            assert_eq!(negotiate(&Languages::default(), &accepted).tag(), of_all, "{header}");
            assert_eq!(negotiate(&two, &accepted).tag(), of_two, "{header}");
        }
    }
}
