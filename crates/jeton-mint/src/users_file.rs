//! The file with the permissions for a machine that mints offline. `jeton user list --format toml`
//! writes it, `--users` reads it.
//!
//! ```toml
//! [[user]]
//! name = "alice"
//! autologin = true
//! ```

use std::collections::BTreeSet;
use std::path::Path;

use jeton_core::failure::Failure;
use jeton_core::os::input;
use jeton_core::token::UserName;
use serde::Deserialize;

/// The most bytes of the file: more than 100,000 users.
const LEN_MAX: usize = 8 << 20;

const HEAD: &str = "\
# Users who may have autologin profiles, for `jeton mint --users FILE` on an offline
# machine. The service checks again when a link is used.
";

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct File {
    #[serde(default)]
    user: Vec<UserEntry>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct UserEntry {
    name: UserName,
    autologin: bool,
}

/// Reads the users who may have autologin profiles.
pub fn read(path: &Path) -> Result<BTreeSet<UserName>, Failure> {
    let hint = "`jeton user list --format toml` writes such a file";
    let text =
        input::text(path, LEN_MAX).map_err(Failure::cannot("read the users file", path, hint))?;
    parse(&text).map_err(|error| {
        // The error's own text repeats the line, which may be a secret or very long.
        let before = error.span().and_then(|span| text.get(..span.start)).unwrap_or_default();
        let line = before.split('\n').count();
        let path = path.display();
        Failure::say(
            format!("{path} is not a users file: line {line}: {:.200}", error.message()),
            hint,
        )
    })
}

/// Formats users, each with whether autologin is allowed.
pub fn write<'a>(users: impl IntoIterator<Item = (&'a UserName, bool)>) -> String {
    let mut text = HEAD.to_owned();
    for (user, autologin) in users {
        text += &format!("\n[[user]]\nname = {}\nautologin = {autologin}\n", quoted(user.as_str()));
    }
    text
}

fn parse(text: &str) -> Result<BTreeSet<UserName>, toml::de::Error> {
    let file: File = toml::from_str(text)?;
    // A user who is listed more than once is allowed only if no entry denies it.
    let denied: BTreeSet<_> = names(&file, false).collect();
    Ok(names(&file, true).filter(|name| !denied.contains(name)).collect())
}

fn names(file: &File, autologin: bool) -> impl Iterator<Item = UserName> {
    let entries = file.user.iter().filter(move |user| user.autologin == autologin);
    entries.map(|user| user.name.clone())
}

/// Formats a basic string of TOML. A user name has no control characters.
fn quoted(name: &str) -> String {
    format!("\"{}\"", name.replace('\\', "\\\\").replace('"', "\\\""))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn user(name: &str) -> UserName {
        UserName::new(name).unwrap()
    }

    #[test]
    fn reads_what_it_writes() {
        let [alice, odd, bob] = ["alice@example.com", "o\"dd #[x]", "bob"].map(user);
        let text = write([(&alice, true), (&odd, true), (&bob, false)]);
        assert_eq!(parse(&text).unwrap(), BTreeSet::from([alice, odd]));
        assert_eq!(parse(&write([])).unwrap(), BTreeSet::new());
    }

    #[test]
    fn contradictory_and_bad_entries_allow_nothing() {
        let alice = user("alice");
        let allowed = "[[user]]\nname = \"alice\"\nautologin = true\n";
        assert!(parse(allowed).unwrap().contains(&alice));
        let both = format!("{allowed}{}", allowed.replace("true", "false"));
        assert!(!parse(&both).unwrap().contains(&alice));
        for bad in ["alice = true", "[[user]]\nname = \"a/b\"\nautologin = true", "[[user]]\n"] {
            assert!(parse(bad).is_err(), "{bad}");
        }
    }
}
