//! Tokens as command arguments: an id, a token, a link, or `-` to read one of these from stdin,
//! which keeps it out of the shell history and `ps`.

use std::ffi::{OsStr, OsString};
use std::io::{self, BufRead, IsTerminal as _, Read};

use jeton_core::failure::Failure;
use jeton_core::os::input::{self, OverLimit};
use jeton_core::profile::DownloadName;
use jeton_core::text::encoding;
use jeton_core::token::pasted::{self, PASTED_LEN_MAX, PastedLink};
use jeton_core::token::url::UrlError;
use jeton_core::token::{Nonce, UntrustedToken};

/// The most bytes of a list of links on stdin: some 100,000 of them.
const LIST_LEN_MAX: usize = 32 << 20;

/// A word of fewer characters is not taken for a piece of a token, or for an id.
const PIECE_LEN_MIN: usize = 20;

/// The prefix that [`mark_ids`] adds to an id that begins with a hyphen.
const ID_MARK: &str = "id:";

/// Adds a prefix to ids that begin with a hyphen, as one in 64 does, so that clap does not mistake
/// them for options. Each argument that takes an id must remove it, with [`read`] or [`unmarked`].
pub fn mark_ids(mut args: Vec<OsString>) -> Vec<OsString> {
    for arg in args.iter_mut().skip(1) {
        if arg.to_str().is_some_and(looks_like_option) {
            *arg = [OsStr::new(ID_MARK), arg].into_iter().collect();
        }
    }
    args
}

/// Returns `argument` as it was typed, before [`mark_ids`].
pub fn unmarked(argument: &str) -> &str {
    argument.strip_prefix(ID_MARK).filter(|id| looks_like_option(id)).unwrap_or(argument)
}

/// Returns `true` if `text` is an id that begins with a hyphen.
fn looks_like_option(text: &str) -> bool {
    text.starts_with('-') && is_bare_id(text)
}

fn is_bare_id(text: &str) -> bool {
    text.parse::<Nonce>().is_ok() || text.parse::<DownloadName>().is_ok()
}

/// Returns the text that `argument` stands for. An id loses the quotes and punctuation around it.
/// Stdin is read beyond its first line only if that has no whole link.
pub fn read(argument: &str) -> Result<String, Failure> {
    let argument = argument.strip_prefix(ID_MARK).unwrap_or(argument);
    if argument != "-" {
        return Ok(bare(argument));
    }
    let mut stdin = io::stdin().lock();
    let mut text = first_line(&mut stdin)?.unwrap_or_default();
    if !stdin.is_terminal() && !is_whole(&text) {
        text += &text_of(stdin, PASTED_LEN_MAX)?;
    }
    if text.trim().is_empty() { Err(empty_stdin()) } else { Ok(bare(&text)) }
}

/// Returns `argument`, or for `-` each line of stdin that is not blank. Reads one line from a terminal.
pub fn read_all(argument: &str) -> Result<Vec<String>, Failure> {
    if argument != "-" || io::stdin().is_terminal() {
        return Ok(vec![read(argument)?]);
    }
    let texts = split(&text_of(io::stdin(), LIST_LEN_MAX)?)?;
    if texts.is_empty() { Err(empty_stdin()) } else { Ok(texts) }
}

/// Returns the lines of a list, or the whole text if it is a mail with one link.
fn split(text: &str) -> Result<Vec<String>, Failure> {
    let lines = || text.lines().filter(|line| !line.trim().is_empty());
    if lines().nth(LIST_LEN_MAX / 32).is_some() {
        let error = format!("stdin has more lines than the limit of {}", LIST_LEN_MAX / 32);
        return Err(Failure::say(error, "split the list, or revoke a whole batch"));
    }
    // Nothing that may be another link or an id is passed over.
    let is_mail = is_whole(text)
        && pasted::find(text).is_ok_and(|link| {
            let mut others = lines().filter_map(|line| pasted::find(line).ok());
            !lines().any(is_id)
                && others.all(|other| {
                    other.token.len() < PIECE_LEN_MIN || link.token.contains(&other.token)
                })
        });
    Ok(if is_mail { vec![text.to_owned()] } else { lines().map(bare).collect() })
}

fn is_id(text: &str) -> bool {
    is_bare_id(pasted::trimmed(text))
}

/// Returns `true` if `text` is an id, or has a token with all its characters.
fn is_whole(text: &str) -> bool {
    let token = pasted::find(text).ok().and_then(|link| UntrustedToken::parse(&link.token).ok());
    is_id(text) || token.is_some_and(|token| token.untrusted_claims().is_ok())
}

fn bare(text: &str) -> String {
    if is_id(text) { pasted::trimmed(text) } else { text }.to_owned()
}

fn text_of(input: impl Read, len_max: usize) -> Result<String, Failure> {
    let bytes = input::start(input, len_max).map_err(|error| unreadable_stdin(&error))?;
    if bytes.len() > len_max {
        return Err(unreadable_stdin(&io::Error::other(OverLimit { len_max })));
    }
    // The words around a link may have any encoding.
    let bytes = if encoding::is_utf16(&bytes) {
        bytes
    } else {
        String::from_utf8_lossy(&bytes).into_owned().into()
    };
    let text = encoding::decode(&bytes).map_err(|error| unreadable_stdin(&error.into()))?;
    Ok(text.as_str().to_owned())
}

fn empty_stdin() -> Failure {
    Failure::say("stdin is empty", "pipe in a link or its token")
}

fn unreadable_stdin(error: &io::Error) -> Failure {
    Failure::say(format!("cannot read stdin: {error}"), "pipe in a link or its token, as text")
}

/// Returns `argument`, or for `-` the first line of stdin, or the failure `empty` if that is blank.
pub fn read_or(argument: &str, empty: impl FnOnce() -> Failure) -> Result<String, Failure> {
    if argument != "-" {
        return Ok(argument.to_owned());
    }
    first_line(&mut io::stdin().lock())?.ok_or_else(empty)
}

/// Returns the link in `text`.
pub fn link(text: &str) -> Result<PastedLink, Failure> {
    pasted::find(text).map_err(|error| {
        let hint = if error == UrlError::Missing {
            "give a link or its token"
        } else {
            "copy the whole link again, and nothing else"
        };
        Failure::new(&error, hint)
    })
}

/// Returns the first line, unless it is blank.
fn first_line(input: &mut impl BufRead) -> Result<Option<String>, Failure> {
    let mut line = Vec::new();
    let read = input.take(PASTED_LEN_MAX as u64 + 1).read_until(b'\n', &mut line);
    read.map_err(|error| unreadable_stdin(&error))?;
    let line = text_of(line.as_slice(), PASTED_LEN_MAX)?;
    Ok(Some(line).filter(|line| !line.trim().is_empty()))
}

#[cfg(test)]
mod tests {
    use crate::samples::{mint, order};

    use super::*;

    fn token(text: &str) -> Result<String, Failure> {
        link(text).map(|link| link.token)
    }

    #[test]
    fn reads_the_first_line_of_stdin() {
        let first_line = |mut bytes: &[u8]| first_line(&mut bytes);
        assert_eq!(first_line(b"\xef\xbb\xbfabc\r\ndef\n").unwrap().unwrap(), "abc\n");
        assert_eq!(first_line(b"\n").unwrap(), None);
        assert_eq!(first_line(b"").unwrap(), None);
        assert!(first_line(b"\xff\xfea\0").unwrap_err().reason().contains("UTF-16"));
    }

    #[test]
    fn a_mail_is_one_link_and_a_list_loses_no_line() {
        let minted = mint(&["alice", "bob"].map(order), 1_000);
        let [one, other] = [0, 1].map(|at| minted[at].links.share.as_str());
        let count = |text: String| split(&text).unwrap().len();
        assert_eq!(count(format!("Hello,\n{}\n{}\nThanks\n", &one[..70], &one[70..])), 1);
        assert_eq!(count(format!("{one}\n{other}\n")), 2);
        assert_eq!(count(format!("{one}\n{}\n", &other[..100])), 2);
        assert_eq!(count(format!("{one}\n-T3cgGZ1YSY-MJCwbrhQYw\n")), 2);
    }

    #[test]
    fn reads_the_link_inside_of_a_mail_filters() {
        let wrapped =
            "https://eur05.safelinks.example/?url=https%3A%2F%2Fvpn%2Ft%2Fabc&data=05%7C02";
        assert_eq!(token(wrapped).unwrap(), "abc");
        assert!(link(wrapped).unwrap().is_disguised);
    }

    #[test]
    fn marks_ids_that_begin_with_a_hyphen_and_no_options() {
        for id in ["-T3cgGZ1YSY-MJCwbrhQYw", "--3cgGZ1YSY-MJCwbrhQYw", "-h3cgGZ1YSY-MJCwbrhQYw"] {
            let typed = ["jeton", "revoke", id, "--config", "x", "-", "--user"].map(Into::into);
            let marked = mark_ids(typed.to_vec());
            assert_eq!(marked[2], *format!("id:{id}"));
            assert_eq!(marked[3..], typed[3..]);
            assert_eq!(read(marked[2].to_str().unwrap()).unwrap(), id);
        }
    }

    #[test]
    fn an_unmarked_argument_is_the_typed_one() {
        for typed in ["-T3cgGZ1YSY-MJCwbrhQYw/1", "T3cgGZ1YSY-MJCwbrhQYww/1", "id:alice", "id:-1"] {
            let marked = mark_ids(vec!["jeton".into(), typed.into()]);
            assert_eq!(unmarked(marked[1].to_str().unwrap()), typed);
        }
    }

    #[test]
    fn finds_the_token_in_a_sign_in_link() {
        assert_eq!(token(" http://127.0.0.1:8444/sign-in#AbC\n").unwrap(), "AbC");
        assert!(token("http://127.0.0.1:8444/sign-in#").is_err());
    }

    #[test]
    fn rejects_a_truncated_or_altered_link() {
        let message = token("https://vpn.example.com/t/").unwrap_err().to_string();
        assert!(message.starts_with("error: there is no token in the link\nhint: "), "{message}");
        let message = token("https://vpn.example.com/t/ab%63").unwrap_err().to_string();
        assert!(message.contains("copy the whole link again"), "{message}");
    }
}
