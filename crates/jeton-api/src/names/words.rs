//! Finds the names that contain the words of a user's name. Pure.
//!
//! An older certificate may be called `iphone_mira`, `MiraPhone` or `mira_holt`. That is
//! weaker evidence than a [`super::NameRelation`], because `anna.smith` contains `smith` in the same
//! way, and it holds in one direction only.
//!
//! A name contains a user if some of its consecutive words, joined, are the user's words, joined.
//! The index is a suffix array with one entry for each word, so its size is linear in their number.

use std::collections::BTreeSet;
use std::ops::Range;

use icu_normalizer::ComposingNormalizerBorrowed;
use jeton_core::token::UserName;

use super::domain::{NameDomain, differing_domains, split_domain};
use super::spelling::{ACCENTS, LOST, Spelling};

/// What stands between the words of a [`SplitName`]. No word contains it, and no [`Spelling`]
/// changes it.
const WORD_END: char = '|';

/// Names that are filed under each of their words. A question costs a binary search.
#[derive(Clone, Debug, Default)]
pub struct NamesByWords {
    forms: Vec<JoinedForm>,
    /// Each word of each form, sorted by the form's text from that word on.
    tails: Vec<FormTail>,
}

/// One spelling of a name, with its words joined.
#[derive(Clone, Debug)]
struct JoinedForm {
    name: UserName,
    text: String,
    /// Where each word is in `text`.
    words: Vec<Range<usize>>,
}

/// The end of a [`JoinedForm`], from one of its words on.
#[derive(Clone, Copy, Debug)]
struct FormTail {
    form: usize,
    /// The position in the form's `text` at which the word begins.
    start: usize,
}

impl NamesByWords {
    /// Files `names`. Pass many at once, because each call sorts the index.
    pub fn extend<'a>(&mut self, names: impl IntoIterator<Item = &'a UserName>) {
        let Self { forms, tails } = self;
        for name in names {
            for spelled in SplitName::new(name.as_str()).spellings() {
                let (text, words) = join(&spelled);
                let form = forms.len();
                tails.extend(words.iter().map(|word| FormTail { form, start: word.start }));
                forms.push(JoinedForm { name: name.clone(), text, words });
            }
        }
        tails.sort_by(|left, right| left.text(forms).cmp(right.text(forms)));
    }

    /// Returns the other names that contain the words of `user`.
    pub fn containing(&self, user: &str) -> BTreeSet<&UserName> {
        let wanted = SplitName::new(user);
        let mut found = BTreeSet::new();
        for spelled in wanted.spellings() {
            let (text, _) = join(&spelled);
            for tail in self.tails_beginning_with(&text) {
                if let Some(form) = self.forms.get(tail.form)
                    && form.name.as_str() != user
                    && form.has_at(tail.start..tail.start + text.len(), &wanted)
                {
                    found.insert(&form.name);
                }
            }
        }
        found
    }

    fn tails_beginning_with(&self, text: &str) -> &[FormTail] {
        // A name without letters and digits has no words, and is not a part of every other name.
        if text.is_empty() {
            return &[];
        }
        let first = self.tails.partition_point(|tail| tail.text(&self.forms) < text);
        let rest = self.tails.get(first..).unwrap_or_default();
        let count = rest.partition_point(|tail| tail.text(&self.forms).starts_with(text));
        rest.get(..count).unwrap_or_default()
    }
}

impl FormTail {
    fn text(self, forms: &[JoinedForm]) -> &str {
        forms.get(self.form).and_then(|form| form.text.get(self.start..)).unwrap_or_default()
    }
}

impl JoinedForm {
    /// Returns `true` if whole words fill this `part` of the text, and if they are those of `user`.
    /// Equal texts are not enough, because the masks of two different names can be equal.
    fn has_at(&self, part: Range<usize>, user: &SplitName) -> bool {
        // Several words begin or end at one position if one of them has no text in this form.
        let numbered = self.words.iter().enumerate();
        let firsts = numbered.clone().filter(|(_, word)| word.start == part.start);
        for (first, _) in firsts {
            let lasts = numbered.clone().skip(first).filter(|(_, word)| word.end == part.end);
            for (last, _) in lasts {
                if SplitName::new(self.name.as_str()).has_at(first..last + 1, user) {
                    return true;
                }
            }
        }
        false
    }
}

/// The words of a name, and its domain.
struct SplitName {
    /// The words, with [`WORD_END`] between them.
    words: String,
    domain: Option<NameDomain>,
}

impl SplitName {
    fn new(name: &str) -> Self {
        let (account, domain) = split_domain(name.trim());
        let mut words = String::with_capacity(2 * account.len());
        let mut previous = CharacterKind::Other;
        for character in ComposingNormalizerBorrowed::new_nfkc().normalize(account).chars() {
            let kind = CharacterKind::new(character, previous);
            // A typographic apostrophe is no letter, but it stays as a word of its own, because
            // another name may have a `?` in its place.
            if kind != CharacterKind::Other || !character.is_ascii() {
                if !words.is_empty() && kind.begins_word_after(previous) {
                    words.push(WORD_END);
                }
                words.push(character);
            }
            previous = kind;
        }
        Self { words, domain }
    }

    /// Returns the words in each form in which names are compared.
    fn spellings(&self) -> impl Iterator<Item = String> + use<> {
        let Spelling { plain, mask, .. } = Spelling::new(&self.words);
        plain.into_iter().chain(mask)
    }

    /// Returns `true` if the words with these `numbers` are a spelling of `user`.
    fn has_at(&self, numbers: Range<usize>, user: &Self) -> bool {
        let own = self.words.split(WORD_END).take(numbers.end).skip(numbers.start);
        joined_spelling(own).fits(&joined_spelling(user.words.split(WORD_END)))
            && differing_domains(self.domain.as_ref(), user.domain.as_ref()).is_none()
    }
}

/// What decides where a word ends.
#[derive(Clone, Copy, Eq, PartialEq)]
enum CharacterKind {
    Capital,
    Small,
    /// A letter of a script without capitals, or a lost character at the start of a word.
    Caseless,
    Digit,
    Other,
}

impl CharacterKind {
    fn new(character: char, previous: Self) -> Self {
        if LOST.contains(&character) || ACCENTS.contains(&character) {
            // `J?RG` and `j?rg` are one word each.
            if matches!(previous, Self::Capital | Self::Small) { previous } else { Self::Caseless }
        } else if character.is_numeric() {
            Self::Digit
        } else if !character.is_alphabetic() {
            Self::Other
        } else if character.is_uppercase() {
            Self::Capital
        } else if character.is_lowercase() {
            Self::Small
        } else {
            Self::Caseless
        }
    }

    const fn begins_word_after(self, previous: Self) -> bool {
        match (previous, self) {
            (Self::Digit, Self::Digit) => false,
            (Self::Other | Self::Digit, _)
            | (_, Self::Other | Self::Digit)
            | (Self::Small, Self::Capital) => true,
            _ => false,
        }
    }
}

fn is_part_of_word(character: char) -> bool {
    character.is_alphanumeric() || LOST.contains(&character)
}

/// Returns the spelling of `words` with nothing between them.
fn joined_spelling<'a>(words: impl Iterator<Item = &'a str>) -> Spelling {
    let mut spelling = Spelling::new(&words.collect::<String>());
    for plain in &mut spelling.plain {
        plain.retain(is_part_of_word);
    }
    spelling
}

/// Joins the words in one of [`SplitName::spellings`]. Returns the text, and the place of each word.
fn join(spelled: &str) -> (String, Vec<Range<usize>>) {
    let mut text = String::with_capacity(spelled.len());
    let mut places = Vec::new();
    for word in spelled.split(WORD_END) {
        // A run of lost characters is a single `?`, as in a mask, so two words can share it.
        let is_shared = word.starts_with('?') && text.ends_with('?');
        let start = text.len() - usize::from(is_shared);
        for character in word.chars() {
            if is_part_of_word(character) && !(character == '?' && text.ends_with('?')) {
                text.push(character);
            }
        }
        places.push(start..text.len());
    }
    (text, places)
}
