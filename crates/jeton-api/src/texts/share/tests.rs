//! The files in `locales/` are complete, and read right.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

use fluent_bundle::FluentResource;
use jeton_core::token::UnixSeconds;
use jiff::tz::{TimeZone, offset};
use regex_lite::Regex;

use super::*;

const AT: UnixSeconds = UnixSeconds::new(1_796_126_459);

fn language(tag: &str) -> Language {
    tag.parse().unwrap()
}

/// Returns the source of each message by its id.
fn messages(files: [&str; 3]) -> BTreeMap<String, String> {
    let (mut all, mut id) = (BTreeMap::<String, String>::new(), String::new());
    for line in files.iter().flat_map(|file| file.lines()).filter(|line| !line.starts_with('#')) {
        match line.split_once(" =").filter(|_| !line.starts_with(' ')) {
            Some((name, text)) => {
                name.clone_into(&mut id);
                assert!(all.insert(id.clone(), text.to_owned()).is_none(), "{id} is there twice");
            }
            None => all.get_mut(&id).into_iter().for_each(|text| text.push_str(line)),
        }
    }
    all
}

/// Returns what a translation lacks or has too much.
fn faults(tag: &str, files: [&str; 3]) -> Vec<String> {
    let (english, own) = (messages(Language::english().files()), messages(files));
    let part = Regex::new(r"\$[\w-]+|</?\w+").unwrap();
    let parts = |text: &str| -> BTreeSet<String> {
        part.find_iter(text).map(|found| found.as_str().to_owned()).collect()
    };
    // Source: CLDR's plural rules for whole numbers.
    let categories: &[&str] = match tag {
        "pl" | "ru" | "uk" => &["[one]", "[few]", "[many]"],
        "ar" => &["[zero]", "[one]", "[two]", "[few]", "[many]"],
        _ => &[],
    };
    let extra = own.keys().filter(|id| !english.contains_key(*id));
    let mut faults: Vec<_> = extra.map(|id| format!("{id} is extra")).collect();
    for (id, original) in &english {
        let Some(text) = own.get(id) else {
            faults.push(format!("{id} is missing"));
            continue;
        };
        // A language without plurals needs no number that only selects one.
        let only_selects =
            |name: &String| name.starts_with('$') && !original.contains(&format!("{{ {name} }}"));
        let (wanted, found) = (parts(original), parts(text));
        if !found.is_subset(&wanted) || !wanted.difference(&found).all(only_selects) {
            faults.push(format!("{id} has other arguments or tags"));
        }
        if original.contains("[one]") && !categories.iter().all(|form| text.contains(form)) {
            faults.push(format!("{id} lacks a plural form"));
        }
    }
    faults
}

#[test]
fn every_language_has_every_text_with_its_arguments_and_plurals() {
    for language in Language::all() {
        for file in language.files() {
            let errors = FluentResource::try_new(file.to_owned()).err().map(|(_, errors)| errors);
            assert_eq!(errors, None, "{language}");
        }
        assert_eq!(faults(language.tag(), language.files()), [""; 0], "{language}");
    }
    let directories = fs::read_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join("locales")).unwrap();
    assert_eq!(directories.count(), Language::all().count());
}

#[test]
fn finds_a_missing_text_argument_or_plural() {
    let [pages, mail, account] = language("pl").files();
    for (old, new, fault) in [
        ("\ntry-again =", "\n# ", "try-again is missing"),
        ("VPN: { $user }", "VPN: { $name }", "share-title has other arguments or tags"),
        ("[many] { $count } godzin\n", "\n", "hours lacks a plural form"),
    ] {
        assert_eq!(faults("pl", [&pages.replacen(old, new, 1), mail, account]), [fault]);
    }
}

#[test]
fn every_text_that_a_template_names_exists() {
    let crates = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    let named = Regex::new(r#"language\.(?:text|html|message)\("([\w-]+)"\)"#).unwrap();
    let (english, mut count) = (messages(Language::english().files()), 0);
    let entries = ["jeton-service/templates", "jeton-tables/templates/sheet"]
        .into_iter()
        .flat_map(|dir| crates.join(dir).read_dir().unwrap());
    for text in entries.filter_map(|entry| fs::read_to_string(entry.unwrap().path()).ok()) {
        for found in named.captures_iter(&text) {
            assert!(english.contains_key(&found[1]), "{}", &found[1]);
            count += 1;
        }
    }
    assert!(count > 50, "{count}");
}

#[test]
fn counts_have_the_plural_of_their_language() {
    let ago = |tag, minutes: u64| language(tag).end(AT, AT.plus(minutes * 60)).relative;
    for (tag, minutes, text) in [
        ("en", 0, "less than a minute ago"),
        ("en", 121, "2 hours 1 minute ago"),
        ("en", 24 * 60 + 5, "1 day ago"),
        ("de", 49 * 60, "vor 2 Tagen und 1 Stunde"),
        ("pl", 1, "1 minut\u{119} temu"),
        ("pl", 12, "12 minut temu"),
        ("pl", 22, "22 minuty temu"),
        ("ja", 61, "1\u{6642}\u{9593}1\u{5206}\u{524d}"),
        ("ar", 2, "\u{642}\u{628}\u{644} \u{62f}\u{642}\u{64a}\u{642}\u{62a}\u{64a}\u{646}"),
    ] {
        assert_eq!(ago(tag, minutes), text);
    }
    assert_eq!(ago("ru", 21), format!("2{}", ago("ru", 1)));
    assert_ne!(ago("ru", 11), format!("1{}", ago("ru", 1)));
    assert_eq!(Language::english().beginning(AT, AT.minus(61)).relative, "in 2 minutes");
}

#[test]
fn dates_read_as_in_their_language() {
    for (tag, text) in [
        ("en", "1 December 2026, 12:00 UTC"),
        ("de", "1. Dezember 2026, 12:00 UTC"),
        ("fr", "1er d\u{e9}cembre 2026 \u{e0} 12:00 UTC"),
        ("es", "1 de diciembre de 2026, 12:00 UTC"),
        ("pl", "1 grudnia 2026, 12:00 UTC"),
        ("zh", "2026\u{5e74}12\u{6708}1\u{65e5} 12:00 UTC"),
    ] {
        assert_eq!(language(tag).date(AT, &TimeZone::UTC), text);
    }
    let east = TimeZone::fixed(offset(3));
    assert_eq!(Language::english().date(AT, &east), "1 December 2026, 15:00 UTC+03");
}

#[test]
fn the_end_of_a_day_reads_the_same_wherever_it_was_set() {
    let midnight: UnixSeconds = "2026-12-01T21:00:00Z".parse().unwrap();
    for (end, text) in [
        (midnight.minus(2), "1 December 2026, 23:59"),
        (midnight.minus(1), "1 December 2026, 24:00"),
        (midnight, "1 December 2026, 24:00"),
        (midnight.plus(1), "2 December 2026, 00:00"),
    ] {
        let shown = Language::english().end_date(end, &TimeZone::fixed(offset(3)));
        assert_eq!(shown, format!("{text} UTC+03"));
    }
}

#[test]
fn arguments_stay_text() {
    let title = |tag| language(tag).message("share-title").with("user", "<b>{ $x }&");
    assert_eq!(title("en").html().to_string(), "VPN profile for <bdi>&#60;b&#62;{ $x }&#38;</bdi>");
    assert_eq!(title("en").plain(), "VPN profile for <b>{ $x }&");
    assert!(title("ar").plain().ends_with("\u{2068}<b>{ $x }&\u{2069}"));
}

#[test]
fn parses_tags_and_names() {
    for text in ["de", "DE", "de-CH", "de_DE.UTF-8", " German", "Deutsch"] {
        assert_eq!(language(text).tag(), "de", "{text}");
    }
    for text in ["", "d", "deu", "sv", "-de"] {
        let error = text.parse::<Language>().unwrap_err().to_string();
        assert!(error.starts_with("expected one of en, de, fr"), "{text}");
    }
}

#[test]
fn a_contact_links_only_to_the_web_mail_or_a_telephone() {
    for (line, link) in [
        ("help@example.com", Some("mailto:help@example.com")),
        ("mailto:help@example.com", Some("mailto:help@example.com")),
        ("IT desk <help@example.com>, room 4", Some("mailto:help@example.com")),
        ("https://example.com/help?a=b", Some("https://example.com/help?a=b")),
        ("+49 (0)30 123-456", Some("tel:+4930123456")),
        ("javascript:alert(1)//@example.com", None),
        ("@helpdesk in the chat", None),
        ("4711", None),
    ] {
        assert_eq!(Contact::new(line).link(), link, "{line}");
    }
    assert_eq!(Contact::new("IT (it@example.com)").address(), Some("it@example.com"));
}
