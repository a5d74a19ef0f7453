//! Passes the service's most urgent problem on, in one line on stderr.

use jeton_api::json::people::ProblemInfo;
use jeton_core::failure::Failure;
use jeton_core::problem::ProblemName;

use crate::cli::terminal::output;
use crate::client::AdminClient;

/// Runs `command`, mentions the most urgent problem, and returns the command's result unchanged.
///
/// A problem must exist both before and after the command, because the command may fix it, and because
/// a revocation looks like a problem until it has reached all files.
pub(crate) fn around(
    node: &AdminClient,
    command: impl FnOnce() -> Result<(), Failure>,
) -> Result<(), Failure> {
    let Some(before) = urgent_problem(node) else { return command() };
    let result = command();
    if let Some(after) = urgent_problem(node) {
        let name = after.name.as_deref().and_then(ProblemName::parse);
        let is_unrelated = !after.is_fault() || name.is_some_and(ProblemName::is_about_links);
        // A command that fails reports the error behind that failure itself.
        if is_unrelated || (result.is_ok() && after.name == before.name) {
            mention(&after);
        }
    }
    result
}

pub(crate) fn urgent_problem(node: &AdminClient) -> Option<ProblemInfo> {
    node.notice()?.problem
}

/// Prints `problem` as a warning, because it does not fail the command.
pub(crate) fn mention(problem: &ProblemInfo) {
    output::warn(format!("{}; see `jeton status`", problem.to_problem().cause));
}
