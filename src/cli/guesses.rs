//! Names the right command for a command line that was guessed, such as `jeton block tom`. Pure.

use std::ffi::OsString;

use clap::Command;
use clap::error::{ContextKind, ContextValue, ErrorKind};
use jeton_core::text::shell;
use jeton_core::token::{NewUserName, Nonce};
use jeton_mint::terminal::pasted;

/// Stands for the user in a tip.
const USER: &str = "NAME";

/// A longer word may be a token, which no tip repeats.
const NAME_LEN_MAX: usize = 64;

const MINT: &str = "`jeton mint --user NAME` creates a link; a new user needs nothing else";
const BLOCK: &str = "`jeton user block NAME` revokes the user's links and devices";
const UNBLOCK: &str = "`jeton user unblock NAME` lets a blocked user have links again";
const USERS: &str = "`jeton user list` lists the users";
const DEVICES: &str = "`jeton device list` lists the devices";
const LINKS: &str = "`jeton list` lists the links, and `jeton mint --user NAME` creates one";
const REVOKE: &str = "`jeton revoke ID` revokes a link of `jeton list`";

const LINK_WORDS: &[&str] = &["link", "links", "token", "tokens"];
const ADDING: &[&str] = &["add", "create", "new", "invite", "issue", "generate", "mint"];
const REMOVING: &[&str] =
    &["block", "remove", "rm", "delete", "del", "disable", "ban", "kick", "disconnect", "revoke"];
const ALLOWING: &[&str] = &["unblock", "enable", "unban"];

/// The commands that were typed, the words that may follow them, and the tip for those.
const GUESSES: &[(&str, &[&str], &str)] = &[
    ("", ADDING, MINT),
    ("user", ADDING, MINT),
    (
        "device",
        ADDING,
        "`jeton mint --user NAME` creates a link, with which the user adds a device",
    ),
    ("", REMOVING, BLOCK),
    ("user", REMOVING, BLOCK),
    ("device", REMOVING, "`jeton device revoke DEVICE` revokes a device of `jeton device list`"),
    ("", ALLOWING, UNBLOCK),
    ("user", ALLOWING, UNBLOCK),
    ("", &["users", "clients"], USERS),
    ("list", &["users", "user", "clients"], USERS),
    ("user", &["ls"], USERS),
    ("", &["devices"], DEVICES),
    ("list", &["devices", "device"], DEVICES),
    ("device", &["ls"], DEVICES),
    ("", LINK_WORDS, LINKS),
    ("", &["ls"], LINKS),
    ("list", &["links", "tokens"], LINKS),
    ("", &["show", "info"], "`jeton user show NAME` shows a user, and `jeton status` the service"),
    (
        "",
        &["check", "test", "health"],
        "`jeton status` shows problems; `jeton doctor` tests a link",
    ),
    ("", &["admin", "login", "web", "ui"], "`jeton admin-link` signs you in to the admin pages"),
    ("", &["start", "stop", "restart", "reload"], "use systemd, as in `systemctl start jeton`"),
    ("", &["install"], "`jeton setup` sets jeton up"),
    ("", &["uninstall"], "`jeton setup --undo` takes jeton out of the VPN server"),
    ("", &["renew"], "`jeton device renew` sends links for the profiles that expire soon"),
    ("", &["version"], "`jeton --version` prints the version"),
];

/// Gives `error` a tip with the command that `arguments`, which begin with the program, may mean.
pub(super) fn explain(
    mut error: clap::Error,
    root: &Command,
    arguments: &[OsString],
) -> clap::Error {
    let is_unknown =
        matches!(error.kind(), ErrorKind::InvalidSubcommand | ErrorKind::UnknownArgument);
    let word =
        error.get(ContextKind::InvalidSubcommand).or_else(|| error.get(ContextKind::InvalidArg));
    let Some(ContextValue::String(word)) = word.filter(|_| is_unknown) else { return error };

    let words: Vec<_> = arguments.iter().skip(1).filter_map(|word| word.to_str()).collect();
    let is_typo = error.get(ContextKind::SuggestedSubcommand).is_some();
    if let Some(tip) = TypedLine::read(root, &words).tip(word, is_typo) {
        error.remove(ContextKind::SuggestedSubcommand);
        error.remove(ContextKind::SuggestedArg);
        error.insert(ContextKind::Suggested, ContextValue::StyledStrs(vec![tip.into()]));
    }
    error
}

/// Returns `true` if `word` ends like the name of a file with a table.
pub(super) fn is_table_name(word: &str) -> bool {
    let word = word.to_ascii_lowercase();
    [".csv", ".tsv", ".txt", ".xlsx"].iter().any(|end| word.ends_with(end))
}

/// A command line without its options.
struct TypedLine<'a> {
    /// The names of the commands that exist, such as `user` and `block`.
    path: Vec<&'a str>,
    /// The last of those commands.
    command: &'a Command,
    /// The other words, and the value of `--user`.
    operands: Vec<&'a str>,
    /// The first option whose value begins with a dash, and that value.
    dashed: Option<(&'a str, &'a str)>,
}

impl<'a> TypedLine<'a> {
    fn read(root: &'a Command, words: &[&'a str]) -> Self {
        let mut line = Self { path: Vec::new(), command: root, operands: Vec::new(), dashed: None };
        let mut options: Vec<_> = root.get_arguments().collect();
        let mut words = words.iter().copied();
        while let Some(word) = words.next() {
            if let Some(name) = word.strip_prefix('-') {
                let name = name.trim_start_matches('-');
                let option = options.iter().find(|option| option.get_long() == Some(name));
                if option.is_some_and(|option| option.get_action().takes_values()) {
                    let value = words.next();
                    line.operands.extend(value.filter(|_| name == "user"));
                    // A word with two dashes is more likely to be a mistyped option.
                    let dashed = value.filter(|it| it.starts_with('-') && !it.starts_with("--"));
                    if let Some(value) = dashed.filter(|it| *it != "-") {
                        line.dashed.get_or_insert((word, value));
                    }
                }
            } else if line.operands.is_empty()
                && let Some(below) = line.command.find_subcommand(word)
            {
                line.path.push(word);
                line.command = below;
                options.extend(below.get_arguments());
            } else {
                line.operands.push(word);
            }
        }
        line
    }

    /// Returns the tip for the unknown `word`. It `is_typo` if a command has a similar name.
    fn tip(&self, word: &str, is_typo: bool) -> Option<String> {
        let path = self.path.join(" ");
        let has_option =
            |id: &str| self.command.get_arguments().any(|one| one.get_long() == Some(id));
        let takes_name = self.command.get_positionals().any(|one| one.get_id() == "user");
        if let Some((option, _)) = self.dashed.filter(|(_, value)| value.starts_with(word)) {
            return Some(format!(
                "a value that begins with a dash needs the form `{option}=VALUE`"
            ));
        }
        let has_any = |words: &[&str]| self.operands.iter().any(|word| words.contains(word));
        let has_id = self.operands.iter().any(|word| is_link_id(word));
        if path.is_empty() && has_any(REMOVING) && (has_any(LINK_WORDS) || has_id) {
            return Some(REVOKE.to_owned());
        }
        let guess =
            GUESSES.iter().find(|(after, words, _)| *after == path && words.contains(&word));

        let tip = match guess {
            Some((.., tip)) => (*tip).to_owned(),
            None if word == "--user" && takes_name => format!("write `jeton {path} {USER}`"),
            None if word.starts_with('-') || is_typo => return None,
            None if is_table_name(word) && has_option("csv") => {
                return Some(format!("write `jeton {path} {}`", shell::option("--csv", word)));
            }
            None if has_option("user") && self.operands.len() > 1 => {
                return Some(format!("each value needs its option, as in `--user {USER}`"));
            }
            None if has_option("user") => format!("write `jeton {path} --user {USER}`"),
            None if ["user", "status"].contains(&path.as_str()) => {
                format!("`jeton user show {USER}` shows a user")
            }
            None => return None,
        };
        Some(match self.name() {
            Some(name) => tip.replace(USER, &shell::word(name)),
            None => tip,
        })
    }

    /// Returns the last operand, if it may be the name of a user.
    fn name(&self) -> Option<&'a str> {
        let is_command = |word: &str| {
            self.command.find_subcommand(word).is_some()
                || GUESSES.iter().any(|(_, words, _)| words.contains(&word))
        };
        self.operands.last().copied().filter(|word| {
            word.len() <= NAME_LEN_MAX
                && !is_command(word)
                && !is_link_id(word)
                && NewUserName::new(*word).is_ok()
        })
    }
}

fn is_link_id(word: &str) -> bool {
    pasted::unmarked(word).parse::<Nonce>().is_ok()
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory as _;

    use super::*;
    use crate::cli::Root;

    fn message(line: &str) -> String {
        let arguments: Vec<_> = format!("jeton {line}").split(' ').map(OsString::from).collect();
        let error = Root::command().try_get_matches_from(&arguments).unwrap_err();
        explain(error, &Root::command(), &arguments).to_string()
    }

    #[test]
    fn names_the_command_that_a_guess_means() {
        for (line, command) in [
            ("mint bob", "`jeton mint --user bob`"),
            ("mint --expires 7d bob --qr", "`jeton mint --user bob`"),
            ("mint --user bob 7d", "`--user NAME`"),
            ("mint staff.CSV", "`jeton mint --csv staff.CSV`"),
            ("user add bob", "`jeton mint --user bob`"),
            ("user add", "`jeton mint --user NAME`"),
            ("add user bob", "`jeton mint --user bob`"),
            ("block tom", "`jeton user block tom`"),
            ("block --user tom", "`jeton user block tom`"),
            ("--config a.toml block o'brien", "`jeton user block \"o'brien\"`"),
            ("user remove tom --config a.toml", "`jeton user block tom`"),
            ("user revoke tom", "`jeton user block tom`"),
            ("user block --user tom", "`jeton user block tom`"),
            ("unblock tom", "`jeton user unblock tom`"),
            ("user mira", "`jeton user show mira`"),
            ("device list tom", "`jeton device list --user tom`"),
            ("device remove a.1", "`jeton device revoke DEVICE`"),
            ("list users", "`jeton user list`"),
            ("token list", "`jeton mint --user NAME`"),
            ("list https://vpn.example.com/t/AT8", "`jeton list --user NAME`"),
            ("link revoke AQEBAQICAgICAgICAgICAg", "`jeton revoke ID`"),
            ("delete token", "`jeton revoke ID`"),
            ("remove AQEBAQICAgICAgICAgICAg", "`jeton revoke ID`"),
            ("link show AQEBAQICAgICAgICAgICAg", "`jeton mint --user NAME`"),
            ("mint --user bob --note -new", "`--note=VALUE`"),
            ("start", "`systemctl start jeton`"),
        ] {
            let message = message(line);
            assert!(message.contains(command), "{line}: {message}");
            assert_eq!(message.matches("tip:").count(), 1, "{line}: {message}");
        }
    }

    #[test]
    fn leaves_other_mistakes_to_clap() {
        for line in ["mitn", "user blokc tom", "mint --usr bob", "mint", "nonsense", "key add"] {
            assert!(!message(line).contains("`jeton"), "{line}");
        }
    }

    #[test]
    fn each_command_in_a_tip_exists() {
        for (.., tip) in GUESSES {
            for command in tip.split('`').filter(|part| part.starts_with("jeton ")) {
                let error = Root::command().try_get_matches_from(command.split(' ')).err();
                let kind = error.map(|error| error.kind());
                let is_unknown =
                    matches!(kind, Some(ErrorKind::InvalidSubcommand | ErrorKind::UnknownArgument));
                assert!(!is_unknown, "{command}");
            }
        }
    }
}
