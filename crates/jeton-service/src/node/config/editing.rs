//! Changes one setting in the text of a `jeton.toml`, and keeps all else. Pure.

use std::ops::Range;

use toml::de::DeTable;

/// Returns `text` with the string `value` for `key`, such as `share.name`. Returns `None` if `text`
/// is not TOML, or has no place for a new key, as in an inline table.
#[must_use]
pub fn with_setting(text: &str, key: &str, value: &str) -> Option<String> {
    // A string of JSON is a string of TOML.
    let quoted = serde_json::to_string(value).ok()?;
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
    let (_, written) = find(&edited, key)?;
    (written.as_deref() == Some(value)).then_some(edited)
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
