//! The `jeton-mint` binary. Like `jeton`, it exits with 1 after a failure, and with 2 for an invalid
//! command line.

use std::process::ExitCode;

use jeton_mint::cli::{self, MinterCommand};
use jeton_mint::keys::core_dump;
use jeton_mint::terminal::output;

fn main() -> ExitCode {
    core_dump::forbid();
    let command = MinterCommand::from_matches(&cli::command_line().get_matches());
    match command.unwrap_or_else(|usage| usage.exit()).run() {
        Ok(()) => ExitCode::SUCCESS,
        Err(failure) => {
            output::remark(&failure.to_string());
            ExitCode::FAILURE
        }
    }
}
