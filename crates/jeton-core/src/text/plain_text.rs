//! Text from outside, made safe to show: in one line, without characters that steer a terminal or
//! change the direction of the text around them.

use std::borrow::Cow;
use std::error::Error;
use std::ops::RangeInclusive;

/// The characters that steer what shows them: control characters, line and paragraph separators,
/// and directional formatting characters (Unicode UAX #9, section 2).
///
/// Names and notes are checked for these when they are made, and messages when they are printed.
/// What is read back from the log or from a token is not checked again.
pub const STEERING: [RangeInclusive<char>; 6] = [
    '\0'..='\u{1f}',
    '\u{7f}'..='\u{9f}',
    '\u{61c}'..='\u{61c}',
    '\u{200e}'..='\u{200f}',
    '\u{2028}'..='\u{202e}',
    '\u{2066}'..='\u{2069}',
];

/// Further characters that do not show, or that look like an ordinary blank: two names that differ
/// only by them look the same. Source: Unicode 17, `Default_Ignorable_Code_Point` and
/// `White_Space`; and the Braille blank U+2800.
///
/// New user names are checked for these. Notes are not: in some scripts and in emoji, such a
/// character changes its neighbors.
pub const INVISIBLE: [RangeInclusive<char>; 21] = [
    '\u{a0}'..='\u{a0}',
    '\u{ad}'..='\u{ad}',
    '\u{34f}'..='\u{34f}',
    '\u{115f}'..='\u{1160}',
    '\u{1680}'..='\u{1680}',
    '\u{17b4}'..='\u{17b5}',
    '\u{180b}'..='\u{180f}',
    '\u{2000}'..='\u{200d}',
    '\u{202f}'..='\u{202f}',
    '\u{205f}'..='\u{2065}',
    '\u{206a}'..='\u{206f}',
    '\u{2800}'..='\u{2800}',
    '\u{3000}'..='\u{3000}',
    '\u{3164}'..='\u{3164}',
    '\u{fe00}'..='\u{fe0f}',
    '\u{feff}'..='\u{feff}',
    '\u{ffa0}'..='\u{ffa0}',
    '\u{fff0}'..='\u{fffb}',
    '\u{1bca0}'..='\u{1bca3}',
    '\u{1d173}'..='\u{1d17a}',
    '\u{e0000}'..='\u{e0fff}',
];

/// Returns `true` if `c` is one of [`STEERING`].
#[must_use]
pub fn steers(c: char) -> bool {
    STEERING.iter().any(|range| range.contains(&c))
}

/// Returns `true` if `c` is one of [`INVISIBLE`].
#[must_use]
pub fn is_invisible(c: char) -> bool {
    !c.is_ascii() && INVISIBLE.iter().any(|range| range.contains(&c))
}

/// Returns `text` with each character that [`steers`] replaced.
pub fn safe_for_terminal(text: &str) -> Cow<'_, str> {
    let is_printable = text.bytes().all(|byte| matches!(byte, b' '..=b'~'));
    if is_printable { text.into() } else { text.replace(steers, "\u{fffd}").into() }
}

/// Returns the same JSON with escapes such as `\\u202e` for characters that steer a terminal or do
/// not show.
pub fn visible_json(json: String) -> String {
    // Outside of strings, JSON has only ASCII, and in strings it has no control characters.
    if json.is_ascii() {
        return json;
    }
    let mut visible = String::with_capacity(json.len());
    for c in json.chars() {
        if !c.is_ascii() && (steers(c) || is_invisible(c)) {
            let mut units = [0; 2];
            visible.extend(c.encode_utf16(&mut units).iter().map(|unit| format!("\\u{unit:04x}")));
        } else {
            visible.push(c);
        }
    }
    visible
}

/// Returns `text` in one line. Characters that [`steers`] matches are replaced.
pub fn one_line(text: &str) -> String {
    safe_for_terminal(&text.split_whitespace().collect::<Vec<_>>().join(" ")).into_owned()
}

/// Returns the messages of `error` and its sources in one line. Skips a message that the text
/// before it already ends with.
pub fn error_chain(error: &(dyn Error + 'static)) -> String {
    let mut text = error.to_string();
    let mut source = error.source();
    while let Some(cause) = source {
        let cause_text = cause.to_string();
        if !text.ends_with(&cause_text) {
            text = format!("{text}: {cause_text}");
        }
        source = cause.source();
    }
    one_line(&text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn visible_json_is_the_same_json() {
        let text = "a\u{202e}b \u{200b}\u{fc}\u{e0041}\u{1f600}\u{a0}";
        let json = visible_json(serde_json::to_string(text).unwrap());
        assert_eq!(json, "\"a\\u202eb \\u200b\u{fc}\\udb40\\udc41\u{1f600}\\u00a0\"");
        assert_eq!(serde_json::from_str::<String>(&json).unwrap(), text);
    }

    #[test]
    fn steering_characters_are_controls_separators_and_directional_marks() {
        for c in ['\0', '\n', '\u{1b}', '\u{7f}', '\u{85}', '\u{9b}'] {
            assert!(steers(c), "{c:?}");
        }
        for c in "\u{61c}\u{200e}\u{200f}\u{2028}\u{2029}\u{202a}\u{202e}\u{2066}\u{2069}".chars() {
            assert!(steers(c), "{c:?}");
        }
        for c in "a \u{a0}\u{e9}\u{200d}\u{2027}\u{202f}\u{2065}\u{206a}\u{7530}".chars() {
            assert!(!steers(c), "{c:?}");
        }
    }
}
