//! Changes one setting in the text of a `jeton.toml`, and keeps all else. Pure.

use std::ops::Range;

use serde_json::Value;
use toml::de::DeTable;

/// Returns `text` with the string `value` for `key`, such as `share.name`. Returns `None` if `text`
/// is not TOML, or has no place for a new key, as in an inline table.
#[must_use]
pub fn with_setting(text: &str, key: &str, value: &str) -> Option<String> {
    with_value(text, key, &value.into())
}

/// Does what [`with_setting`] does for a string, a number, a flag or a list.
#[must_use]
pub fn with_value(text: &str, key: &str, value: &Value) -> Option<String> {
    // These values of JSON are values of TOML.
    let quoted = value.to_string();
    let replaced = |span: Range<usize>, new: &str| {
        Some([text.get(..span.start)?, new, text.get(span.end..)?].concat())
    };

    let edited = match (find(text, key), key.rsplit_once('.')) {
        (Some((span, _)), _) => replaced(span, &quoted)?,
        (None, None) => format!("{key} = {quoted}\n{text}"),
        (None, Some((section, name))) => match end_of_header(text, section) {
            Some(end) => replaced(end..end, &format!("\n{name} = {quoted}"))?,
            None => format!("{text}\n[{section}]\n{name} = {quoted}\n"),
        },
    };
    let (written, _) = find(&edited, key)?;
    (edited.get(written) == Some(quoted.as_str())).then_some(edited)
}

/// Returns `text` with the line of `key` as a comment. Returns `None` if `key` has no line of its own.
#[must_use]
pub fn without_setting(text: &str, key: &str) -> Option<String> {
    let (value, _) = find(text, key)?;
    let start = text.get(..value.start)?.rfind('\n').map_or(0, |end| end + 1);
    let name = text.get(start..value.start)?.trim().strip_suffix('=')?.trim_end();
    let edited = [text.get(..start)?, "#", text.get(start..)?].concat();
    (key.ends_with(name) && DeTable::parse(&edited).is_ok()).then_some(edited)
}

/// Returns the place of the value of `key`, and that value if it is a string.
fn find(text: &str, key: &str) -> Option<(Range<usize>, Option<String>)> {
    let root = DeTable::parse(text).ok()?;
    let mut names = key.split('.');
    let first = root.get_ref().get(names.next()?)?;
    let value = names.try_fold(first, |table, name| table.get_ref().as_table()?.get(name))?;
    Some((value.span(), value.get_ref().as_str().map(str::to_owned)))
}

/// Returns where the line with the header of `section` ends, before its line end.
fn end_of_header(text: &str, section: &str) -> Option<usize> {
    let header = format!("[{section}]");
    let mut start = 0;
    for line in text.split_inclusive('\n') {
        if line.trim_start().starts_with(&header) {
            return Some(start + line.trim_end().len());
        }
        start += line.len();
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn writes_a_number_and_turns_a_line_into_a_comment() {
        assert_eq!(with_value("[s]\nk = 1\n", "s.k", &90.into()).unwrap(), "[s]\nk = 90\n");
        assert_eq!(without_setting("[s]\n k = 1\nl = 2", "s.k").unwrap(), "[s]\n# k = 1\nl = 2");
        for text in ["s = { k = 1, l = 2 }", "[s]\nk = [\n1]", "[s]\nl = 2"] {
            assert_eq!(without_setting(text, "s.k"), None, "{text}");
        }
    }

    #[test]
    fn changes_one_value_and_keeps_all_else() {
        for (text, key, expected) in [
            ("# a\nurl = 'x' # b\n[s]\nurl = 1\n", "url", "# a\nurl = \"v\" # b\n[s]\nurl = 1\n"),
            ("[s]\nurl = 1\n", "url", "url = \"v\"\n[s]\nurl = 1\n"),
            ("k = 1\n[s]\nk = '''\nx'''\n", "s.k", "k = 1\n[s]\nk = \"v\"\n"),
            ("s = { k = 'x' }", "s.k", "s = { k = \"v\" }"),
            ("[s] # c\n#k = 'x'\n[t]\n", "s.k", "[s] # c\nk = \"v\"\n#k = 'x'\n[t]\n"),
            ("[s]", "s.k", "[s]\nk = \"v\""),
            ("#[s]\n[t]\n", "s.k", "#[s]\n[t]\n\n[s]\nk = \"v\"\n"),
        ] {
            assert_eq!(with_setting(text, key, "v").as_deref(), Some(expected), "{text}");
        }
    }

    #[test]
    fn writes_any_text_as_one_value() {
        let value = "\"A\\B\"\n[admin]\n\u{fc}";
        let edited = with_setting("", "share.name", value).unwrap();
        assert_eq!(find(&edited, "share.name").unwrap().1.as_deref(), Some(value));
    }

    #[test]
    fn returns_no_text_that_lacks_the_setting() {
        for text in ["[oops", "s = { other = 1 }", "s = 1", "t = '''\n[s]\n'''"] {
            assert_eq!(with_setting(text, "s.k", "v"), None, "{text}");
        }
    }
}
