//! Compares texts regardless of case, accents and lost characters. Pure.

use std::ops::RangeInclusive;

use icu_normalizer::{ComposingNormalizerBorrowed, DecomposingNormalizerBorrowed};
use jeton_core::text::plain_text::{is_invisible, steers};

/// What programs write for a character that their encoding lacks.
pub(super) const LOST: [char; 2] = ['?', '\u{fffd}'];

/// The accents that are characters of their own in Unicode.
pub(super) const ACCENTS: RangeInclusive<char> = '\u{300}'..='\u{36f}';

/// The letters whose accent is not a character of its own in Unicode, and their plain forms.
const PLAIN_LETTERS: [(char, &str); 9] = [
    ('\u{df}', "ss"),
    ('\u{e6}', "ae"),
    ('\u{f0}', "d"),
    ('\u{f8}', "o"),
    ('\u{fe}', "th"),
    ('\u{111}', "d"),
    ('\u{131}', "i"),
    ('\u{142}', "l"),
    ('\u{153}', "oe"),
];

/// The letters that are also written as two. Source: ICAO Doc 9303, part 3, section 6.
const DIGRAPHS: [(char, &str); 5] =
    [('\u{e4}', "ae"), ('\u{e5}', "aa"), ('\u{f6}', "oe"), ('\u{f8}', "oe"), ('\u{fc}', "ue")];

/// Texts that readers confuse, each with the text that stands for both.
const CONFUSED: [(&str, &str); 4] = [("0", "o"), ("1", "l"), ("rn", "m"), ("vv", "w")];

#[derive(Debug, Eq, Hash, PartialEq)]
pub(super) enum NameKey {
    /// A plain form, with one text for the texts that readers confuse.
    Outline(String),
    /// The mask of a name that has lost a character.
    Lost(String),
    /// The mask of a name that has a character to lose.
    Losable(String),
}

/// The forms of a text in which it is compared, all in lower case and without blanks.
#[derive(Debug)]
pub(super) struct Spelling {
    /// The text without accents, and with [`DIGRAPHS`] if that is another text.
    pub(super) plain: Vec<String>,
    /// The text with one `?` for each run of characters that ASCII lacks, if it has any.
    pub(super) mask: Option<String>,
    has_lost_characters: bool,
}

impl Spelling {
    pub(super) fn new(text: &str) -> Self {
        if text.bytes().all(|byte| byte.is_ascii_graphic() && byte != b'?') {
            let plain = vec![text.to_ascii_lowercase()];
            return Self { plain, mask: None, has_lost_characters: false };
        }

        let composed = ComposingNormalizerBorrowed::new_nfkc().normalize(text);
        let shown = composed.chars().filter(|c| *c != ' ' && !is_invisible(*c) && !steers(*c));
        let shown: String = shown.flat_map(char::to_lowercase).collect();
        let mut plain = vec![plain_letters(&replaced(&shown, &DIGRAPHS)), plain_letters(&shown)];
        plain.dedup();

        let mut mask: Vec<_> = shown.chars().map(|c| if c.is_ascii() { c } else { '?' }).collect();
        mask.dedup_by(|left, right| *left == '?' && *right == '?');
        let mask = mask.contains(&'?').then(|| String::from_iter(mask));
        Self { plain, mask, has_lost_characters: shown.contains(LOST) }
    }

    /// Returns `true` if both may be spellings of one text.
    pub(super) fn fits(&self, other: &Self) -> bool {
        self.plain.iter().any(|plain| other.plain.contains(plain))
            || (self.has_lost_characters != other.has_lost_characters && self.mask == other.mask)
    }

    pub(super) fn imitates(&self, other: &Self) -> bool {
        self.outlines().any(|own| other.outlines().any(|outline| outline == own))
    }

    fn outlines(&self) -> impl Iterator<Item = String> {
        self.plain.iter().map(|plain| {
            CONFUSED.into_iter().fold(plain.clone(), |text, (from, to)| text.replace(from, to))
        })
    }

    /// Returns the outlines, and then the mask as the key `if_lost` or `if_whole`.
    pub(super) fn keys(
        &self,
        if_lost: fn(String) -> NameKey,
        if_whole: fn(String) -> NameKey,
    ) -> Vec<NameKey> {
        let mask = self.mask.clone().map(if self.has_lost_characters { if_lost } else { if_whole });
        self.outlines().map(NameKey::Outline).chain(mask).collect()
    }
}

/// Returns `text`, which is in lower case, without accents and with [`PLAIN_LETTERS`].
pub(crate) fn plain_letters(text: &str) -> String {
    let decomposed = DecomposingNormalizerBorrowed::new_nfd().normalize(text);
    replaced(&decomposed.replace(|c| ACCENTS.contains(&c), ""), &PLAIN_LETTERS)
}

fn replaced(text: &str, letters: &[(char, &str)]) -> String {
    letters.iter().fold(text.to_owned(), |text, (from, to)| text.replace(*from, to))
}
