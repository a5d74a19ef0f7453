//! Changes one setting in the text of a `jeton.toml`, and keeps all else. Pure.

use serde_json::Value;
use toml_edit::{Document, DocumentMut, Item, Table, TableLike};

/// Returns `text` with the string `value` for `key`, such as `share.name`. Returns `None` if `text`
/// is not TOML, or if the section of `key` is no table.
#[must_use]
pub fn with_setting(text: &str, key: &str, value: &str) -> Option<String> {
    with_value(text, key, &value.into())
}

/// Does what [`with_setting`] does for a string, a number, a flag or a list.
#[must_use]
pub fn with_value(text: &str, key: &str, value: &Value) -> Option<String> {
    let mut document: DocumentMut = text.parse().ok()?;
    // These values of JSON are values of TOML.
    let mut value: toml_edit::Value = value.to_string().parse().ok()?;

    let (table, name) = match key.split_once('.') {
        Some((section, name)) => (open_section(&mut document, section)?, name),
        None => (document.as_table_mut() as &mut dyn TableLike, key),
    };
    // `insert` would drop the comments above and beside the key.
    let item = table.entry(name).or_insert(Item::None);
    if let Some(old) = item.as_value() {
        *value.decor_mut() = old.decor().clone();
    }
    *item = Item::Value(value);
    Some(document.to_string())
}

/// Returns the section `name`, which is added at the end if it is missing.
fn open_section<'a>(document: &'a mut DocumentMut, name: &str) -> Option<&'a mut dyn TableLike> {
    if !document.contains_key(name) {
        // The last comments, such as `#uses = 3`, must stay in the section that they belong to.
        let mut section = Table::new();
        section.decor_mut().set_prefix(format!("{}\n", document.trailing().as_str()?));
        document.set_trailing("");
        document.insert(name, Item::Table(section));
    }
    document.get_mut(name)?.as_table_like_mut()
}

/// Returns `text` with the line of `key` as a comment. Returns `None` if `key` has no line of its own.
#[must_use]
pub fn without_setting(text: &str, key: &str) -> Option<String> {
    // `remove` would drop the old value and its comments, which the administrator may want back.
    let document = Document::parse(text).ok()?;
    let value = key.split('.').try_fold(document.as_item(), Item::get)?.span()?;
    let start = text.get(..value.start)?.rfind('\n').map_or(0, |end| end + 1);
    let name = text.get(start..value.start)?.trim().strip_suffix('=')?.trim_end();
    let edited = [text.get(..start)?, "#", text.get(start..)?].concat();
    (key.ends_with(name) && Document::parse(&edited).is_ok()).then_some(edited)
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
            ("s = { k = 'x' }", "s.k", "s = { k = \"v\" }\n"),
            ("s.l = 1\n", "s.k", "s.l = 1\ns.k = \"v\"\n"),
            ("[s]\n# a\nl = 1\n\n# b\n[t]\n", "s.k", "[s]\n# a\nl = 1\nk = \"v\"\n\n# b\n[t]\n"),
            ("[s] # c\n#k = 'x'\n[t]\n", "s.k", "[s] # c\nk = \"v\"\n#k = 'x'\n[t]\n"),
            ("[s]", "s.k", "[s]\nk = \"v\"\n"),
            ("[t]\n#k = 1\n", "s.k", "[t]\n#k = 1\n\n[s]\nk = \"v\"\n"),
            ("#[s]\n[t]\n", "s.k", "#[s]\n[t]\n\n[s]\nk = \"v\"\n"),
        ] {
            assert_eq!(with_setting(text, key, "v").as_deref(), Some(expected), "{text}");
        }
    }

    #[test]
    fn writes_any_text_as_one_value() {
        let value = "\"A\\B\"\n[admin]\n\u{fc}";
        let edited = with_setting("", "share.name", value).unwrap();
        assert_eq!(edited.parse::<DocumentMut>().unwrap()["share"]["name"].as_str(), Some(value));
    }

    #[test]
    fn returns_no_text_that_lacks_the_setting() {
        for text in ["[oops", "s = 1", "[[s]]"] {
            assert_eq!(with_setting(text, "s.k", "v"), None, "{text}");
        }
    }
}
