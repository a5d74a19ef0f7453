//! Splits a text into options as OpenVPN 2 does. Pure.
//!
//! `document.rs` accepts only what all clients read alike. A server is always OpenVPN 2, so this
//! file accepts all that it accepts, and nothing else.
//!
//! Source: `parse_line`, `read_config_file` and `check_inline_file` in `options.c` of OpenVPN 2.6,
//! and in `options_parse.c` of 2.7.

use std::fmt;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use zeroize::Zeroizing;

use crate::text::encoding;

/// The most bytes of a line outside of a block, with its line end (`OPTION_LINE_SIZE` - 1).
const LINE_LEN_MAX: usize = 255;

/// OpenVPN ignores what follows this many words of a line (`MAX_PARMS`).
const WORDS_MAX: usize = 16;

/// A line of a configuration. It displays as `FILE:LINE`.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
#[doc(hidden)]
pub struct ConfigLine {
    #[doc(hidden)]
    pub file: PathBuf,
    /// From 1, or 0 for the command line of the server that is started with `file`.
    #[doc(hidden)]
    pub line: usize,
}

impl ConfigLine {
    #[doc(hidden)]
    pub const fn is_command_line(&self) -> bool {
        self.line == 0
    }
}

impl fmt::Display for ConfigLine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.is_command_line() {
            return f.write_str("the server's command line");
        }
        write!(f, "{}:{}", self.file.display(), self.line)
    }
}

/// A line that OpenVPN refuses. The text quotes nothing of it, because it may be a secret.
#[derive(Clone, Debug, Eq, PartialEq, thiserror::Error)]
#[error("{place}: {what}")]
#[doc(hidden)]
pub struct RefusedLine {
    #[doc(hidden)]
    pub place: ConfigLine,
    #[doc(hidden)]
    pub what: String,
}

/// A line with an option, or an inline block.
#[derive(Clone)]
#[doc(hidden)]
pub struct ConfigOption {
    /// The name, then the arguments. The text of a block is its only argument.
    words: Vec<Zeroizing<String>>,
    #[doc(hidden)]
    pub is_inline: bool,
    /// Whether it follows `setenv opt`: OpenVPN then skips it if it does not know it.
    #[doc(hidden)]
    pub is_optional: bool,
    #[doc(hidden)]
    pub place: ConfigLine,
}

impl ConfigOption {
    /// Creates a block that is in no file.
    pub(crate) fn new_block(name: &str, body: Zeroizing<String>) -> Self {
        let words = vec![Zeroizing::new(name.to_owned()), body];
        Self { words, is_inline: true, is_optional: false, place: ConfigLine::default() }
    }

    /// Creates an option on the command line of the server that is started with `file`.
    #[doc(hidden)]
    pub fn from_command_line(words: &[impl AsRef<str>], file: &Path) -> Self {
        let words = words.iter().map(|word| Zeroizing::new(word.as_ref().to_owned())).collect();
        let place = ConfigLine { file: file.to_owned(), line: 0 };
        Self { words, is_inline: false, is_optional: false, place }
    }

    #[doc(hidden)]
    pub fn name(&self) -> &str {
        self.words.first().map_or("", |word| word.as_str())
    }

    #[doc(hidden)]
    pub fn args(&self) -> impl Iterator<Item = &str> {
        self.words.iter().skip(1).map(|word| word.as_str())
    }

    /// Returns argument `index`, counted from 0.
    #[doc(hidden)]
    pub fn arg(&self, index: usize) -> Option<&str> {
        self.args().nth(index)
    }

    /// Returns the first argument or the text of the block; an empty text if there is none.
    #[doc(hidden)]
    pub fn value(&self) -> &str {
        self.arg(0).unwrap_or_default()
    }

    /// Returns the certificates and CRLs in a block, and no other text.
    #[doc(hidden)]
    pub fn public_blocks(&self) -> String {
        let public = ["CERTIFICATE", "X509 CRL"];
        crate::profile::pem::matching(self.value(), |pem| public.contains(&pem.label)).to_string()
    }

    /// Returns the error for this line. `what` follows the name of the option.
    #[doc(hidden)]
    pub fn refused(&self, what: &str) -> RefusedLine {
        RefusedLine { place: self.place.clone(), what: format!("`{}` {what}", self.name()) }
    }
}

/// Returns the options in `text`, which is the content of `file`. Bytes that are not UTF-8 become
/// U+FFFD, and the lines of a block end with a plain line feed.
#[doc(hidden)]
pub fn parse_options(text: &[u8], file: &Path) -> Result<Vec<ConfigOption>, RefusedLine> {
    each_option(text, file).collect()
}

/// Returns the options in `text`, without the lines that OpenVPN refuses.
#[doc(hidden)]
pub fn readable_options(text: &str) -> Vec<ConfigOption> {
    each_option(text.as_bytes(), Path::new("")).flatten().collect()
}

/// Returns the direction that `options` give a `tls-auth` key. A later `tls-auth` without a
/// direction leaves the earlier direction in effect.
#[doc(hidden)]
pub fn key_direction(options: &[ConfigOption]) -> Option<&str> {
    options.iter().rev().find_map(|option| match option.name() {
        "key-direction" => option.arg(0),
        "tls-auth" => option.arg(1),
        _ => None,
    })
}

/// Parses each option of `text` only when it is asked for, so that the caller can stop at a limit.
pub(super) fn each_option(
    text: &[u8],
    file: &Path,
) -> impl Iterator<Item = Result<ConfigOption, RefusedLine>> {
    let mut lines = text.split_inclusive(|byte| *byte == b'\n').zip(1..);
    std::iter::from_fn(move || {
        loop {
            let (line, number) = lines.next()?;
            let place = ConfigLine { file: file.to_owned(), line: number };
            if let Some(result) = parse_option(line, place, &mut lines).transpose() {
                return Some(result);
            }
        }
    })
}

/// Parses the option that begins with `line`; `None` for a comment or a blank line. A block
/// consumes its lines from `following`.
fn parse_option<'a>(
    mut line: &[u8],
    place: ConfigLine,
    following: &mut (impl Iterator<Item = (&'a [u8], usize)> + Clone),
) -> Result<Option<ConfigOption>, RefusedLine> {
    let refused = |what: &str| RefusedLine { place: place.clone(), what: what.to_owned() };
    if line.len() > LINE_LEN_MAX {
        return Err(refused("is longer than the 255 bytes that OpenVPN reads"));
    }
    if place.line == 1 {
        line = encoding::without_bom(line);
    }

    let mut words = split_words(line).map_err(refused)?;
    let Some(name) = words.first_mut() else { return Ok(None) };
    if name.len() > 2 && name.starts_with("--") {
        name.drain(..2);
    }

    if let [word] = words.as_slice()
        && let Some(tag) = word.strip_circumfix('<', '>')
    {
        let body =
            block(tag, following).ok_or_else(|| refused("begins a block that has no end tag"))?;
        let words = vec![Zeroizing::new(tag.to_owned()), body];
        return Ok(Some(ConfigOption { words, is_inline: true, is_optional: false, place }));
    }

    let is_optional = matches!(words.as_slice(), [first, second, _, ..]
        if first.as_str() == "setenv" && second.as_str() == "opt");
    if is_optional {
        words.drain(..2);
    }
    Ok(Some(ConfigOption { words, is_inline: false, is_optional, place }))
}

/// Returns the lines before the end tag, which may be indented and followed by anything.
fn block<'a>(
    tag: &str,
    lines: &mut (impl Iterator<Item = (&'a [u8], usize)> + Clone),
) -> Option<Zeroizing<String>> {
    let end = format!("</{tag}>");
    let body = lines.clone().map(|(line, _)| line);
    let body = body.take(lines.position(|(line, _)| {
        let indent = line.iter().take_while(|byte| is_space(**byte)).count();
        line.get(indent..).is_some_and(|rest| rest.starts_with(end.as_bytes()))
    })?);

    // Reserved up front, because a reallocation would leave an unwiped copy of a key.
    let mut text = Zeroizing::new(String::with_capacity(body.clone().map(<[u8]>::len).sum()));
    for line in body {
        text.push_str(String::from_utf8_lossy(line).trim_end_matches(['\r', '\n']));
        text.push('\n');
    }
    Some(text)
}

/// Where in a line a byte is.
#[derive(Clone, Copy, Eq, PartialEq)]
enum Within {
    Gap,
    Word,
    DoubleQuotes,
    SingleQuotes,
}

/// Returns `word` in double quotes, so that OpenVPN reads it as one argument.
#[doc(hidden)]
pub fn in_quotes(word: &str) -> String {
    format!("\"{}\"", word.replace('\\', "\\\\").replace('"', "\\\""))
}

/// Splits a line into words. OpenVPN splits the command of a script in the same way.
#[doc(hidden)]
pub fn split_words(line: &[u8]) -> Result<Vec<Zeroizing<String>>, &'static str> {
    let mut words = Vec::new();
    let mut word = Zeroizing::new(Vec::with_capacity(line.len()));
    let mut within = Within::Gap;
    let mut is_escaped = false;

    // A line is a string of C: it ends at the first zero, which counts as a space.
    for byte in line.iter().copied().take_while(|byte| *byte != 0).chain([0]) {
        if byte == b'\\' && !is_escaped && within != Within::SingleQuotes {
            is_escaped = true;
            continue;
        }
        let was_escaped = std::mem::take(&mut is_escaped);
        match (within, byte, was_escaped) {
            (Within::Gap, b'#' | b';', _) => break,
            (Within::Gap, b'"', false) => within = Within::DoubleQuotes,
            (Within::Gap, b'\'', false) => within = Within::SingleQuotes,
            (Within::Gap, ..) if is_space(byte) => {}
            (Within::Word, _, false) if is_space(byte) => within = end(&mut word, &mut words),
            (Within::DoubleQuotes, b'"', false) | (Within::SingleQuotes, b'\'', _) => {
                within = end(&mut word, &mut words);
            }
            (_, _, true) if !matches!(byte, b'\\' | b'"') && !is_space(byte) => {
                return Err("has a backslash that escapes no backslash, quote or space");
            }
            (Within::Gap, ..) => {
                within = Within::Word;
                word.push(byte);
            }
            (Within::Word | Within::DoubleQuotes | Within::SingleQuotes, ..) => word.push(byte),
        }
        if words.len() == WORDS_MAX {
            break;
        }
    }
    match within {
        Within::Gap => Ok(words),
        Within::Word => Err("ends with a backslash"),
        Within::DoubleQuotes | Within::SingleQuotes => Err("has a quote that is not closed"),
    }
}

fn end(word: &mut Vec<u8>, words: &mut Vec<Zeroizing<String>>) -> Within {
    words.push(Zeroizing::new(String::from_utf8_lossy(word).into_owned()));
    word.clear();
    Within::Gap
}

/// `isspace` of C, and the end of the string.
const fn is_space(byte: u8) -> bool {
    matches!(byte, 0 | b' ' | b'\t'..=b'\r')
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parsed(text: &[u8]) -> Result<Vec<String>, String> {
        let options = parse_options(text, Path::new("f")).map_err(|error| error.to_string())?;
        let shown = |option: &ConfigOption| {
            let args: Vec<_> = option.args().collect();
            format!("{} {}|{}", option.place.line, option.name(), args.join("|"))
        };
        Ok(options.iter().map(shown).collect())
    }

    #[test]
    fn splits_words_as_openvpn_does() {
        for (line, expected) in [
            (&br#"a "b c" 'd\e' f\ g"#[..], r"1 a|b c|d\e|f g"),
            (br#"a "b"c d"e" f#g #h"#, r#"1 a|b|c|d"e"|f#g"#),
            (br#"a "\\\"" "" ;x"#, r#"1 a|\"|"#),
            (b"\xef\xbb\xbf--a\x0bb\r\n", "1 a|b"),
            (b"# \xfc\nsetenv opt a b\0c", "2 a|b"),
            (b"<a> # c\r\nb\r\n  </a> c\r\n", "1 a|b\n"),
        ] {
            assert_eq!(parsed(line).unwrap(), [expected]);
        }
    }

    #[test]
    fn refuses_a_line_by_its_number_and_quotes_nothing() {
        let long = format!("# {}", "secret".repeat(43));
        for line in ["a \"secret", "a 'secret", r"a c:\secret", "a secret\\", "<secret>", &long] {
            let error = parsed(format!("verb 3\n{line}").as_bytes()).unwrap_err();
            assert!(error.starts_with("f:2: ") && !error.contains("secret"), "{error}");
        }
    }
}
