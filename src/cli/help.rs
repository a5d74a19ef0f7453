//! The help of `jeton` itself: a summary that fits one screen, and the full list of commands. Both
//! group the commands by task, which clap cannot do.

use std::ffi::OsString;
use std::fmt::Write as _;

use anstyle::Style;
use clap::Command;

use super::option_groups;

/// The commands with which each form of the help begins.
pub(super) const EVERYDAY: &str = concat!(
    "  jeton setup                   # run this once, as root on the VPN server\n",
    "  jeton mint --user alice --qr  # create a link that imports her profile\n",
    "  jeton user block alice        # revoke her links and devices, disconnect her\n",
    "  jeton device revoke DEVICE    # revoke a lost device from `jeton device list`\n",
    "  jeton status                  # see the users, the VPN servers, and problems\n",
    "  jeton doctor                  # test that a link gives a working profile",
);

/// A heading, and the names of the commands under it.
type CommandGroup = (&'static str, &'static [&'static str]);

/// The groups of both the summary and the full list.
const COMMON: &[CommandGroup] = &[
    ("Set up", &["setup", "demo", "config", "mail", "sign-in", "init"]),
    ("Manage links", &["mint", "list", "inspect", "revoke", "sacli"]),
    ("Manage users and devices", &["user", "device", "staff"]),
    ("Open the admin pages", &["admin-link"]),
    ("Find problems", &["status", "doctor"]),
    ("Maintain keys and backups", &["backup", "restore", "key", "ca", "ledger"]),
    ("Run on several machines", &["cluster"]),
    ("Download your own profile", &["fetch"]),
];

/// The groups that only the full list has.
const RARE: &[CommandGroup] = &[
    ("Run by services", &["serve", "enforce", "gate", "crl", "healthcheck"]),
    ("Older or rarely needed", &["downloads", "completions", "man"]),
];

/// The options that overlap with the usual way to do a job, each after its command. They keep
/// working, and only `-h` leaves them out.
const OVERLAPPING_OPTIONS: &[(&str, &str)] = &[("init", "demo"), ("cluster status", "check")];

/// The subcommands that overlap with `setup` or `status`. Their lists show them last.
const OVERLAPPING_COMMANDS: &[&str] = &["cluster join", "config check"];

/// A position after all other subcommands, but before the `help` that clap adds at 999.
const LAST: usize = 998;

const HEADING: Style = Style::new().bold().underline();
const NAME: Style = Style::new().bold();

/// Gives `root` the form of the help that `arguments`, which begin with the program, call for. Only
/// `jeton help` prints the full list.
pub(super) fn attach(root: Command, arguments: &[OsString]) -> Command {
    let is_full = arguments.iter().skip(1).any(|word| word == "help");
    let body = if is_full { full_list(&root) } else { summary() };
    let root = root.mut_subcommands(|command| play_down_overlaps(command, ""));
    let root = option_groups::arrange(root, arguments);
    root.help_template(format!(
        "{{about}}\n\n{EVERYDAY}\n\n{{usage-heading}} {{usage}}\n\n\
         {HEADING}Commands:{HEADING:#}\n{body}\n\
         `jeton COMMAND --help` explains a command, with examples."
    ))
}

/// Makes the overlapping options and subcommands of `command` less prominent. `parent` is the name
/// of the command above it, or empty.
fn play_down_overlaps(command: Command, parent: &str) -> Command {
    let name = format!("{parent} {}", command.get_name());
    let name = name.trim_start();
    let command =
        command.mut_subcommands(|below| play_down_overlaps(below, name)).mut_args(|one| {
            let overlaps =
                OVERLAPPING_OPTIONS.contains(&(name, one.get_long().unwrap_or_default()));
            if overlaps { one.hide_short_help(true) } else { one }
        });
    if OVERLAPPING_COMMANDS.contains(&name) { command.display_order(LAST) } else { command }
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

    fn help(words: &str) -> String {
        let arguments: Vec<_> = format!("jeton {words}").split(' ').map(OsString::from).collect();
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
    fn only_the_short_help_leaves_out_an_overlapping_option() {
        for (command, option) in OVERLAPPING_OPTIONS {
            let line = format!("\n      --{option}");
            assert!(!help(&format!("{command} -h")).contains(&line), "{command} {option}");
            assert!(help(&format!("help {command}")).contains(&line), "{command} {option}");
        }
    }

    #[test]
    fn an_overlapping_command_is_listed_last() {
        for name in OVERLAPPING_COMMANDS {
            let (parent, command) = name.split_once(' ').unwrap();
            let text = help(&format!("{parent} -h"));
            let listed = text.lines().take_while(|line| !line.starts_with("  help ")).last();
            assert!(listed.unwrap().starts_with(&format!("  {command} ")), "{text}");
        }
    }

    #[test]
    fn only_the_command_help_lists_the_rare_commands() {
        assert!(help("help").contains("\n  healthcheck "));
        assert!(!help("--help").contains("healthcheck"));
    }
}
