//! The languages, and their Fluent files in `locales/`.

use std::fmt;
use std::str::FromStr;
use std::sync::OnceLock;

use fluent_bundle::FluentResource;
use fluent_bundle::concurrent::FluentBundle;
use thiserror::Error;
use unic_langid::LanguageIdentifier;

/// A language that jeton has texts in.
#[derive(Clone, Copy)]
pub struct Language(&'static Locale);

/// The names and texts of a language.
struct Locale {
    /// Its code in ISO 639-1, which is also the name of its directory.
    tag: &'static str,
    /// What a table may call it, in lower case: in English, and in the language itself.
    names: [&'static str; 2],
    files: [&'static str; 3],
    /// The files are parsed when they are first needed.
    bundle: OnceLock<FluentBundle<FluentResource>>,
}

macro_rules! locale {
    ($tag:literal, $english:literal, $own:literal) => {
        Locale {
            tag: $tag,
            names: [$english, $own],
            files: [
                include_str!(concat!("../../../locales/", $tag, "/pages.ftl")),
                include_str!(concat!("../../../locales/", $tag, "/mail.ftl")),
                include_str!(concat!("../../../locales/", $tag, "/account.ftl")),
            ],
            bundle: OnceLock::new(),
        }
    };
}

static ENGLISH: Locale = locale!("en", "english", "english");

static TRANSLATIONS: [Locale; 13] = [
    locale!("de", "german", "deutsch"),
    locale!("fr", "french", "fran\u{e7}ais"),
    locale!("es", "spanish", "espa\u{f1}ol"),
    locale!("pt", "portuguese", "portugu\u{ea}s"),
    locale!("it", "italian", "italiano"),
    locale!("nl", "dutch", "nederlands"),
    locale!("pl", "polish", "polski"),
    locale!("ru", "russian", "\u{440}\u{443}\u{441}\u{441}\u{43a}\u{438}\u{439}"),
    locale!(
        "uk",
        "ukrainian",
        "\u{443}\u{43a}\u{440}\u{430}\u{457}\u{43d}\u{441}\u{44c}\u{43a}\u{430}"
    ),
    locale!("tr", "turkish", "t\u{fc}rk\u{e7}e"),
    locale!("ja", "japanese", "\u{65e5}\u{672c}\u{8a9e}"),
    locale!("zh", "chinese", "\u{4e2d}\u{6587}"),
    locale!("ar", "arabic", "\u{627}\u{644}\u{639}\u{631}\u{628}\u{64a}\u{629}"),
];

/// A text names none of the languages.
#[derive(Clone, Copy, Debug, Eq, Error, PartialEq)]
#[error("expected one of {}", Language::all().map(Language::tag).collect::<Vec<_>>().join(", "))]
pub struct UnknownLanguage;

impl Language {
    /// Returns the language that the others are translated from.
    pub fn english() -> Self {
        Self(&ENGLISH)
    }

    /// Returns all languages, English first.
    pub fn all() -> impl Iterator<Item = Self> {
        [Self::english()].into_iter().chain(TRANSLATIONS.iter().map(Self))
    }

    /// Returns the language of a tag such as `de`, `de-CH` or `pt_BR.UTF-8`.
    pub fn from_tag(tag: &str) -> Option<Self> {
        let primary = tag.split(['-', '_']).next()?;
        Self::all().find(|language| language.tag().eq_ignore_ascii_case(primary))
    }

    /// Returns its tag, such as `de`.
    pub fn tag(self) -> &'static str {
        self.0.tag
    }

    /// Returns the direction of its script, as HTML names it: `ltr` or `rtl`.
    pub fn direction(self) -> &'static str {
        if self.tag() == "ar" { "rtl" } else { "ltr" }
    }

    /// Returns the texts of its files.
    pub(super) fn files(self) -> [&'static str; 3] {
        self.0.files
    }

    /// Returns its messages. Tests check that the files have no error.
    pub(super) fn bundle(self) -> &'static FluentBundle<FluentResource> {
        self.0.bundle.get_or_init(|| {
            let id: Option<LanguageIdentifier> = self.tag().parse().ok();
            let mut bundle = FluentBundle::new_concurrent(id.into_iter().collect());
            // Messages isolate their arguments, and do so by markup in HTML.
            bundle.set_use_isolating(false);
            for file in self.files() {
                let parsed = FluentResource::try_new(file.to_owned());
                bundle.add_resource_overriding(parsed.unwrap_or_else(|(rest, _)| rest));
            }
            bundle
        })
    }
}

/// Parses a tag, or the name of a language, in any case.
impl FromStr for Language {
    type Err = UnknownLanguage;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let text = text.trim().to_lowercase();
        let named = || Self::all().find(|language| language.0.names.contains(&text.as_str()));
        Self::from_tag(&text).or_else(named).ok_or(UnknownLanguage)
    }
}

impl Default for Language {
    fn default() -> Self {
        Self::english()
    }
}

impl PartialEq for Language {
    fn eq(&self, other: &Self) -> bool {
        self.tag() == other.tag()
    }
}

impl Eq for Language {}

impl fmt::Display for Language {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.tag())
    }
}

impl fmt::Debug for Language {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}
