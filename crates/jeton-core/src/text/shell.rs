//! Words for the commands that jeton prints. Pasted into a POSIX shell, each is one argument, and
//! nothing in it runs.

use std::path::Path;

use shlex::Quoter;

use super::plain_text::safe_for_terminal;

/// Returns `text` as one word, in quotes if it needs them.
#[must_use]
pub fn word(text: &str) -> String {
    // No NUL is left, which is all that cannot be quoted.
    let quote = |part: &str| Quoter::new().quote(part).unwrap_or_default().into_owned();
    let text = safe_for_terminal(text);
    // A message joins adjacent blanks, so quotes keep them apart.
    if text.contains("  ") { text.split_inclusive(' ').map(quote).collect() } else { quote(&text) }
}

/// Returns a path as one word that no command mistakes for an option.
#[must_use]
pub fn path(path: &Path) -> String {
    let text = path.to_string_lossy();
    if text.starts_with('-') { word(&format!("./{text}")) } else { word(&text) }
}

/// Returns the last argument of a command, after `--` if it begins like an option.
#[must_use]
pub fn operand(text: &str) -> String {
    if text.starts_with('-') { format!("-- {}", word(text)) } else { word(text) }
}

/// Returns an option with its value, joined by `=` if the value begins like an option.
#[must_use]
pub fn option(name: &str, value: &str) -> String {
    format!("{name}{}{}", if value.starts_with('-') { '=' } else { ' ' }, word(value))
}

#[cfg(all(test, unix, feature = "system"))]
mod tests {
    use std::process::Command;

    use super::*;
    use crate::text::plain_text::one_line;

    #[test]
    fn a_shell_reads_each_word_of_a_message_as_it_was() {
        let texts = [
            "",
            "$(echo hi)",
            "o'brien",
            "a   b",
            "`id`",
            "a\"b\\",
            "~",
            "*",
            "a;b",
            "!x",
            "\u{fc}",
        ];
        let words = one_line(&texts.map(word).join(" "));
        let output = Command::new("sh").args(["-c", &format!("printf '%s\\n' {words}")]).output();
        assert_eq!(String::from_utf8(output.unwrap().stdout).unwrap(), texts.join("\n") + "\n");
    }

    #[test]
    fn quotes_only_what_needs_it_and_makes_no_option() {
        assert_eq!(word("alice@example.com"), "alice@example.com");
        assert_eq!(path(Path::new("My VPN/jeton.toml")), "'My VPN/jeton.toml'");
        assert_eq!(path(Path::new("-x")), "./-x");
        assert_eq!((operand("-x"), option("--user", "-x")), ("-- -x".into(), "--user=-x".into()));
    }
}
