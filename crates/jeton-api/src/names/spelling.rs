//! Compares texts regardless of case, accents and lost characters. Pure.

use std::ops::RangeInclusive;

use icu_normalizer::{ComposingNormalizerBorrowed, DecomposingNormalizerBorrowed};
use jeton_core::text::plain_text::{is_invisible, steers};

/// What stands between a name and its suffix.
pub(super) const SEPARATORS: [char; 5] = ['-', '_', '.', '+', ' '];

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

/// Characters that readers confuse with another text, which stands for both.
const CONFUSED: [(char, &str); 4] = [('0', "o"), ('1', "l"), ('m', "rn"), ('w', "vv")];

#[derive(Clone, Copy, Debug, Eq, Hash, PartialEq)]
pub(super) enum NameKey<'a> {
    /// A plain form, with one text for the texts that readers confuse.
    Outline(&'a str),
    /// The mask of a name that has lost a character.
    Lost(&'a str),
    /// The mask of a name that has a character to lose.
    Losable(&'a str),
}

#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum KeyUse {
    Filing,
    Search,
}

/// The forms of a text in which it is compared, all in lower case and without blanks.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(super) struct Spelling {
    /// The text without accents, and with [`DIGRAPHS`] if that is another text.
    pub(super) plain: Vec<String>,
    /// The `plain` forms with [`CONFUSED`].
    outlines: Vec<String>,
    /// The text with one `?` for each run of characters that ASCII lacks, if it has any.
    pub(super) mask: Option<String>,
    has_lost_characters: bool,
}

impl Spelling {
    pub(super) fn new(text: &str) -> Self {
        if text.bytes().all(|byte| byte.is_ascii_graphic() && byte != b'?') {
            return Self::of_forms(vec![text.to_ascii_lowercase()], None, false);
        }

        let composed = ComposingNormalizerBorrowed::new_nfkc().normalize(text);
        let shown = composed.chars().filter(|c| *c != ' ' && !is_invisible(*c) && !steers(*c));
        let shown: String = shown.flat_map(char::to_lowercase).collect();
        let mut forms = vec![replaced(&shown, &DIGRAPHS), shown.clone()];
        forms.dedup();
        let plain = forms.iter().map(|form| plain_letters(form)).collect();

        let mut mask: Vec<_> = shown.chars().map(|c| if c.is_ascii() { c } else { '?' }).collect();
        mask.dedup_by(|left, right| *left == '?' && *right == '?');
        let mask = mask.contains(&'?').then(|| String::from_iter(mask));
        Self::of_forms(plain, mask, shown.contains(LOST))
    }

    fn of_forms(plain: Vec<String>, mask: Option<String>, has_lost_characters: bool) -> Self {
        let outlines = plain.iter().map(|form| replaced(form, &CONFUSED)).collect();
        Self { plain, outlines, mask, has_lost_characters }
    }

    /// Returns the spelling of this text followed by `next`, without normalizing either again. `next`
    /// must begin with a separator, so that no accent combines with this text.
    pub(super) fn followed_by(&self, next: &Self) -> Self {
        let mask = (self.mask.is_some() || next.mask.is_some()).then(|| {
            // A blank between two runs is dropped, so they share one `?`.
            let (start, end) = (self.masked(), next.masked());
            [start, end.strip_prefix('?').filter(|_| start.ends_with('?')).unwrap_or(end)].concat()
        });
        Self {
            plain: joined(&self.plain, &next.plain),
            outlines: joined(&self.outlines, &next.outlines),
            mask,
            has_lost_characters: self.has_lost_characters || next.has_lost_characters,
        }
    }

    /// Returns the mask, or the text itself if it is all ASCII.
    fn masked(&self) -> &str {
        self.mask.as_ref().or_else(|| self.plain.first()).map_or("", String::as_str)
    }

    /// Returns `true` if both may be spellings of one text.
    pub(super) fn fits(&self, other: &Self) -> bool {
        self.plain.iter().any(|plain| other.plain.contains(plain))
            || (self.has_lost_characters != other.has_lost_characters && self.mask == other.mask)
    }

    pub(super) fn imitates(&self, other: &Self) -> bool {
        self.outlines.iter().any(|outline| other.outlines.contains(outline))
    }

    /// Returns the keys under which an index has this text, or else those of the texts that it fits.
    pub(super) fn keys(&self, purpose: KeyUse) -> impl Iterator<Item = NameKey<'_>> {
        // A name that has lost a character finds the names that could lose one, and vice versa.
        let is_lost = self.has_lost_characters == (purpose == KeyUse::Filing);
        let mask = self.mask.as_deref();
        let mask = mask.map(|it| if is_lost { NameKey::Lost(it) } else { NameKey::Losable(it) });
        self.outlines.iter().map(|outline| NameKey::Outline(outline)).chain(mask)
    }
}

/// Joins the forms of two texts: those with [`DIGRAPHS`], and those without.
fn joined(start: &[String], end: &[String]) -> Vec<String> {
    let pairs = start.iter().cycle().zip(end.iter().cycle()).take(start.len().max(end.len()));
    pairs.map(|(start, end)| [start.as_str(), end].concat()).collect()
}

/// Returns `text`, which is in lower case, without accents and with [`PLAIN_LETTERS`].
pub fn plain_letters(text: &str) -> String {
    let decomposed = DecomposingNormalizerBorrowed::new_nfd().normalize(text);
    replaced(&decomposed.replace(|c| ACCENTS.contains(&c), ""), &PLAIN_LETTERS)
}

fn replaced(text: &str, letters: &[(char, &str)]) -> String {
    letters.iter().fold(text.to_owned(), |text, (from, to)| text.replace(*from, to))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn joining_two_spellings_gives_the_spelling_of_the_joined_text(
            texts in prop::array::uniform2("[aMrn0?\u{e4}\u{df}\u{308}\u{200b}\u{fb01}\u{fdfa}]{0,3}"),
            separator in "[. ]",
        ) {
            let [start, end] = texts;
            let end = separator + &end;
            let joined = Spelling::new(&start).followed_by(&Spelling::new(&end));
            prop_assert_eq!(joined, Spelling::new(&(start + &end)));
        }
    }
}
