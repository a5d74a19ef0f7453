//! The help of `jeton` itself: a summary that fits one screen, and the full list of commands. Both
//! group the commands by task, which clap cannot do.

use std::ffi::OsString;
use std::fmt::Write as _;

use anstyle::Style;
use clap::Command;

/// The commands with which each form of the help begins.
pub(super) const EVERYDAY: &str = concat!(
    "  jeton setup                    run this once, as root on the VPN server\n",
    "  jeton mint --user alice --qr   create a link that imports her profile\n",
    "  jeton user block alice         revoke her links and devices, disconnect her\n",
    "  jeton status                   see the users, the VPN servers, and problems\n",
    "  jeton doctor                   test that a link gives a profile that connects",
);

/// A heading, and the names of the commands under it.
type CommandGroup = (&'static str, &'static [&'static str]);

/// The groups of both the summary and the full list.
const COMMON: &[CommandGroup] = &[
    ("Set up", &["setup", "demo", "config", "mail", "sign-in"]),
    ("Manage links", &["mint", "list", "inspect", "revoke"]),
    ("Manage users and devices", &["user", "device"]),
    ("Open the admin pages", &["admin-link"]),
    ("Find problems", &["status", "doctor"]),
    ("Maintain keys and backups", &["key", "ca", "ledger"]),
    ("Run on several machines", &["cluster"]),
    ("Download your own profile", &["fetch"]),
];

/// The groups that only the full list has.
const RARE: &[CommandGroup] = &[
    ("Run by services", &["serve", "enforce", "gate", "crl", "healthcheck"]),
    ("Rarely needed", &["init", "downloads", "sacli", "completions", "man"]),
];

const HEADING: Style = Style::new().bold().underline();
const NAME: Style = Style::new().bold();

/// Gives `root` the form of the help that `arguments`, which begin with the program, call for. Only
/// `jeton help` prints the full list.
pub(super) fn attach(root: Command, arguments: &[OsString]) -> Command {
    let is_full = arguments.iter().skip(1).any(|word| word == "help");
    let body = if is_full { full_list(&root) } else { summary() };
    root.help_template(format!(
        "{{about}}\n\n{EVERYDAY}\n\n{{usage-heading}} {{usage}}\n\n\
         {HEADING}Commands:{HEADING:#}\n{body}\n\
         `jeton COMMAND --help` explains a command, with examples."
    ))
}

fn summary() -> String {
    let width = COMMON.iter().map(|(heading, _)| heading.len()).max().unwrap_or_default();
    let mut text = String::new();
    for (heading, names) in COMMON {
        // Writing to a string cannot fail.
        let _ = writeln!(text, "  {heading:width$}   {NAME}{}{NAME:#}", names.join(", "));
    }
    text + "\n`jeton help` describes all commands and options, including the rare ones."
}

/// Keeps the layout of clap, which `xtask/reference.py` parses: the list has no empty line, and each line that
/// begins with two spaces and a lowercase letter names a command.
fn full_list(root: &Command) -> String {
    let width = root.get_subcommands().map(|one| one.get_name().len()).max().unwrap_or_default();
    let mut text = String::new();
    for (heading, names) in COMMON.iter().chain(RARE) {
        // Writing to a string cannot fail.
        let _ = writeln!(text, "  -- {heading} --");
        for command in names.iter().filter_map(|name| root.find_subcommand(name)) {
            let name = command.get_name();
            let about = command.get_about().unwrap_or_default();
            let _ = writeln!(text, "  {NAME}{name:width$}{NAME:#}  {about}");
        }
    }
    format!("{text}\n{HEADING}Options:{HEADING:#}\n{{options}}\n")
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory as _;

    use super::*;
    use crate::cli::Root;

    fn help(flag: &str) -> String {
        let arguments = ["jeton".into(), flag.into()];
        let root = attach(Root::command().term_width(80), &arguments);
        root.try_get_matches_from(arguments).unwrap_err().to_string()
    }

    #[test]
    fn each_command_is_in_exactly_one_group() {
        let root = Root::command();
        let mut commands: Vec<_> = root.get_subcommands().map(Command::get_name).collect();
        let groups = COMMON.iter().chain(RARE);
        let mut grouped: Vec<_> = groups.flat_map(|(_, names)| *names).copied().collect();
        commands.sort_unstable();
        grouped.sort_unstable();
        assert_eq!(grouped, commands);
    }

    #[test]
    fn the_summary_fits_a_screen_together_with_the_prompt() {
        let summary = help("--help");
        assert!(summary.lines().count() < 24, "{summary}");
        assert_eq!(summary, help("-h"));
    }

    #[test]
    fn no_line_is_wider_than_80_columns() {
        for line in help("-h").lines().chain(help("help").lines()) {
            assert!(line.len() <= 80, "{line}");
        }
    }

    #[test]
    fn only_the_command_help_lists_the_rare_commands() {
        assert!(help("help").contains("\n  healthcheck "));
        assert!(!help("--help").contains("healthcheck"));
    }
}
