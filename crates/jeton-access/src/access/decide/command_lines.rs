//! The commands that remedies name. Pure.

use std::path::PathBuf;

use jeton_core::text::shell;
use jeton_core::token::UserName;

/// Writes command lines of jeton that work on this machine as printed.
#[derive(Clone, Debug, Default)]
pub(crate) struct CommandLines {
    pub(crate) config_file: Option<PathBuf>,
    /// Whether the reader has a button for each step of a verdict, and so needs no command.
    pub(crate) has_buttons: bool,
}

impl CommandLines {
    /// Tells the reader to run `command`, or to `act` if there is a button for that.
    pub(super) fn run(&self, command: &str, act: &str) -> String {
        if self.has_buttons { act.to_owned() } else { format!("run `{command}`") }
    }

    pub(super) fn line(&self, subcommand: &str, operands: &str) -> String {
        match &self.config_file {
            Some(file) => format!("jeton {subcommand} --config {} {operands}", shell::path(file)),
            None => format!("jeton {subcommand} {operands}"),
        }
    }

    pub(super) fn for_users<'a>(
        &self,
        subcommand: &str,
        users: impl IntoIterator<Item = &'a UserName>,
    ) -> String {
        let names: Vec<_> = users.into_iter().map(UserName::as_str).collect();
        let end_of_options =
            names.iter().any(|name| name.starts_with('-')).then(|| "--".to_owned());
        let words: Vec<_> =
            end_of_options.into_iter().chain(names.into_iter().map(shell::word)).collect();
        self.line(subcommand, &words.join(" "))
    }

    /// Returns the remedy for the passwords of `users`.
    pub(super) fn password_remedy(&self, users: &[UserName]) -> String {
        let which = if users.len() == 1 { "the" } else { "each" };
        let command = self.for_users("user set --closed-elsewhere", users);
        let mark = self.run(&command, "mark it as disabled");
        format!("disable {which} account where its password is checked, and then {mark}")
    }

    /// Returns the remedy for a blocked name that another person may have now.
    pub(super) fn unblock_remedy(&self, user: &UserName) -> String {
        let unblock = self.run(&self.for_users("user unblock", [user]), "unblock it");
        format!("if the name {user} belongs to a new person, {unblock}")
    }
}
