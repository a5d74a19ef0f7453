//! Finds the rows of a list by parts of their texts. Pure.

use jeton_api::names::plain_letters;
use jeton_core::token::{UntrustedToken, pasted};

use super::error::PageError;
use super::link::Section;

/// The most characters of a search.
const SEARCH_MAX: usize = 128;

/// A longer word of base64 is no ID and no serial number, but may be most of a token.
const WORD_MAX: usize = 64;

/// What is searched for in place of a link that is cut off or altered.
const DAMAGED_LINK: &str = "(not one complete link)";

/// An ID is random, so that fewer of its characters would match by chance.
const ID_START_MIN: usize = 4;

/// What the reader has typed into the search field of a list.
#[derive(Default)]
pub(super) struct Search {
    words: Vec<String>,
}

/// What a search looks at in one row.
pub(super) struct SearchedRow {
    /// A word may be any part of one of these.
    pub(super) texts: Vec<String>,
    /// A word may be the start of one of these.
    pub(super) ids: Vec<String>,
}

impl Search {
    pub(super) fn new(text: &str) -> Self {
        Self { words: text.split_whitespace().map(folded).collect() }
    }

    pub(super) const fn is_empty(&self) -> bool {
        self.words.is_empty()
    }

    /// Returns `true` if the row has each word, whatever its letter case and accents.
    pub(super) fn finds(&self, row: impl FnOnce() -> SearchedRow) -> bool {
        if self.is_empty() {
            return true;
        }
        let fold =
            |texts: &[String]| -> Vec<String> { texts.iter().map(|text| folded(text)).collect() };
        let row = row();
        let (texts, ids) = (fold(&row.texts), fold(&row.ids));
        self.words.iter().map(String::as_str).all(|word| {
            texts.iter().any(|text| text.contains(word))
                || ids.iter().any(|id| is_log_prefix(word, id))
                || (word.len() >= ID_START_MIN && ids.iter().any(|id| id.starts_with(word)))
        })
    }
}

/// Returns `true` if `word` is `name/address:port`, with which OpenVPN's log begins a client's lines.
fn is_log_prefix(word: &str, name: &str) -> bool {
    word.rsplit_once('/').is_some_and(|(own, address)| own == name && address.contains(':'))
}

/// Returns what to search for if `text` contains a link, which is a secret: the ID of that link.
pub(super) fn instead_of_link(text: &str) -> Option<String> {
    let token = pasted::find(text).ok().and_then(|link| UntrustedToken::parse(&link.token).ok());
    if let Some(claims) = token.and_then(|token| token.untrusted_claims().ok()) {
        return Some(claims.nonce.to_string());
    }
    let mut words = text.split(|c: char| !c.is_ascii_alphanumeric() && c != '-' && c != '_');
    words.any(|word| word.len() > WORD_MAX).then(|| DAMAGED_LINK.to_owned())
}

/// Rejects a search of the list of `section` that is too long.
pub(super) fn check_length(text: &str, section: Section) -> Result<(), PageError> {
    if text.chars().count() <= SEARCH_MAX {
        return Ok(());
    }
    Err(PageError::query(format!("search: expected at most {SEARCH_MAX} characters"), section))
}

/// Returns `text` in lower case, without accents, and with the quotation marks of ASCII, which a
/// phone's keyboard replaces by curly ones.
pub(super) fn folded(text: &str) -> String {
    if text.is_ascii() {
        return text.to_ascii_lowercase();
    }
    plain_letters(&text.to_lowercase())
        .replace(['\u{2018}', '\u{2019}', '\u{2bc}'], "'")
        .replace(['\u{201c}', '\u{201d}', '\u{201e}'], "\"")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finds_parts_of_texts_and_starts_of_ids() {
        let row = || SearchedRow {
            texts: vec!["Joanna.P\u{e9}rez".to_owned(), "O'Neil\u{2019}s phone".to_owned()],
            ids: vec!["Xy7Qbob3".to_owned()],
        };
        for (typed, expected) in [
            (" ", true),
            ("anna", true),
            ("PEREZ", true),
            ("P\u{c9}r", true),
            ("phone anna", true),
            ("o\u{2019}neil's", true),
            ("anna laptop", false),
            ("Xy7Q", true),
            ("Xy7", false),
            ("bob3", false),
            ("Xy7Qbob3/192.0.2.7:50123", true),
            ("Xy7Qbob3/2", false),
        ] {
            assert_eq!(Search::new(typed).finds(row), expected, "{typed}");
        }
    }
}
