//! The command line: arguments and output. What a command does is in the modules below it.
//!
//! `command/` has one file for each command. Beside it are the options that they share, and
//! `terminal/` for output. A command writes its result to stdout and remarks for people to stderr.
//! It fails with a [`Failure`](jeton_core::failure::Failure).

mod choice;
mod command;
mod confirmation;
mod ending;
mod error;
mod follow;
mod global;
mod guesses;
mod help;
#[cfg(test)]
mod hint_tests;
mod join_line;
mod key_choice;
mod link_formats;
mod mail_run;
mod minting;
mod node_choice;
mod notice;
mod option_groups;
mod server_choice;
mod shutout;
mod table_args;
pub(crate) mod terminal;

use std::any::TypeId;
use std::ffi::OsString;

use clap::{CommandFactory as _, FromArgMatches as _, Parser};
use jeton_core::token::{Batch, KeyId};
use jeton_mint::keys::core_dump;
use jeton_mint::terminal::pasted;

use command::{CliCommand, sacli};
use global::{Global, VERSION};

pub use error::CliError;

/// Deliver and revoke OpenVPN profiles with signed links that you can mint offline
#[derive(Parser)]
#[command(name = "jeton", version = VERSION, max_term_width = 100)]
// For the manual page. The help has these lines at its top.
#[command(after_help = format!("Examples:\n{}", help::EVERYDAY))]
struct Root {
    #[command(flatten)]
    global: Global,
    #[command(subcommand)]
    command: CliCommand,
}

/// Returns all commands with their options, for tests that must cover each of them.
#[must_use]
pub fn command_line() -> clap::Command {
    Root::command()
}

/// Runs a command line. The first argument is the name of the program.
///
/// # Errors
///
/// [`CliError`] if the command failed, or if there is none to run.
pub fn run(arguments: impl IntoIterator<Item = OsString>) -> Result<(), CliError> {
    core_dump::forbid();
    let arguments = pasted::mark_ids(arguments.into_iter().collect());
    if sacli::is_called(&arguments) {
        return sacli::run_called(&arguments);
    }
    let command_line = help::attach(Root::command(), &arguments);
    let matches = in_any_case(command_line).try_get_matches_from(&arguments);
    let root = matches.and_then(|mut matches| Root::from_arg_matches_mut(&mut matches));
    let Root { global, command } = root.map_err(|error| {
        let error = guesses::explain(error, &Root::command(), &arguments);
        CliError::Usage(sacli::explain_usage(error, &arguments))
    })?;
    Ok(command.run(&global, Root::command())?)
}

/// Lets each option take its words and hex digits in any letter case, as in `--format JSON`.
fn in_any_case(command: clap::Command) -> clap::Command {
    let relax = |option: clap::Arg| {
        let has_value = option.get_action().takes_values();
        let kind = option.get_value_parser().type_id();
        if kind == TypeId::of::<Batch>() {
            option.value_parser(|text: &str| text.trim().to_ascii_lowercase().parse::<Batch>())
        } else if kind == TypeId::of::<KeyId>() {
            option.value_parser(|text: &str| text.trim().to_ascii_lowercase().parse::<KeyId>())
        } else {
            option.ignore_case(has_value)
        }
    };
    command.mut_args(relax).mut_subcommands(in_any_case)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// [`pasted::mark_ids`] would mistake such an option for an id.
    #[test]
    fn no_option_looks_like_an_id() {
        fn check(command: &clap::Command) {
            for option in command.get_arguments().filter_map(clap::Arg::get_long) {
                let typed = vec!["jeton".into(), format!("--{option}").into()];
                assert_eq!(pasted::mark_ids(typed.clone()), typed);
            }
            command.get_subcommands().for_each(check);
        }
        check(&Root::command());
    }

    fn help_of(command: &str, flag: &str) -> String {
        let arguments = ["jeton", command, flag].map(OsString::from);
        let root = help::attach(Root::command(), &arguments).term_width(80);
        root.try_get_matches_from(arguments).unwrap_err().to_string()
    }

    #[test]
    fn the_short_help_of_the_everyday_commands_fits_one_screen() {
        for command in ["mint", "setup", "revoke"] {
            let short = help_of(command, "-h");
            assert!(short.lines().count() <= 24, "{short}");

            // Each other option is in the long help, below a heading of its own.
            let long = help_of(command, "--help");
            let (_, options) = long.split_once("\nOptions:\n").unwrap();
            let first = options.lines().take_while(|line| line.is_empty() || line.starts_with(' '));
            let names = first.filter(|line| line.starts_with("      --"));
            for name in names.filter_map(|line| line.split_whitespace().next()) {
                assert!(short.contains(name), "{command} {name}");
            }
        }
    }

    #[test]
    fn the_command_line_is_consistent() {
        Root::command().debug_assert();
    }
}
