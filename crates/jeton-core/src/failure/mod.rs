//! The failure of a command: one `error:` line that says what is wrong, and one `hint:` line that
//! says what to do next.

mod ca_key;
mod hints;

use std::error::Error;
use std::path::Path;
use std::{fmt, io};

use crate::os::disk_fault::DiskFault;
use crate::os::input;
use crate::os::random::NoRandomness;
use crate::text::format_version::NewerFormat;
use crate::text::plain_text::{error_chain, one_line};

/// The hint for data of a newer jeton. The advice for damaged data would revoke links needlessly.
pub const NEWER: &str =
    "install the version of jeton that wrote it, or a later one. Nothing was changed";

/// The hint for a user who has no access to jeton's files.
pub const SUDO: &str = "run this with sudo, or as the user that runs jeton";

/// Why a command failed, in words for the user.
#[derive(Debug)]
pub struct Failure {
    error: String,
    hint: String,
}

impl Failure {
    /// Makes a failure from `error` with all its sources. If a disk, a file's encoding or data of a
    /// newer jeton is to blame, the hint is the remedy for that instead of `hint`.
    pub fn new(error: &(dyn Error + 'static), hint: impl Into<String>) -> Self {
        let hint = known_remedy(error).map_or_else(|| hint.into(), str::to_owned);
        Self::say(error_chain(error), hint)
    }

    /// Makes a failure from texts.
    pub fn say(error: impl Into<String>, hint: impl Into<String>) -> Self {
        Self { error: one_line(&error.into()), hint: one_line(&hint.into()) }
    }

    /// Returns the function that makes `cannot ACTION PATH: ERROR` of an error of the system. The
    /// `hint` is for errors that do not have a remedy of their own, as a full disk does.
    pub fn cannot(action: &str, path: &Path, hint: &str) -> impl Fn(io::Error) -> Self {
        move |error| {
            let of_disk = || DiskFault::behind(&error).map(DiskFault::remedy);
            let hint = input::remedy(&error).or_else(of_disk).unwrap_or(hint);
            Self::say(format!("cannot {action} {}: {error}", path.display()), hint)
        }
    }

    /// Makes a failure from `error`, which should be impossible.
    pub fn bug(error: &(dyn Error + 'static)) -> Self {
        Self::new(error, "this is a bug in jeton; please report it")
    }

    /// Returns the error without the hint, for a log line.
    pub fn reason(&self) -> &str {
        &self.error
    }

    /// Returns the hint, for messages that are not failures.
    pub fn hint(&self) -> &str {
        &self.hint
    }
}

/// Returns the remedy for a cause of `error` that needs the same remedy in every command.
fn known_remedy(error: &(dyn Error + 'static)) -> Option<&'static str> {
    let causes = || std::iter::successors(Some(error), |&error| error.source());
    if causes().any(<dyn Error>::is::<NewerFormat>) {
        return Some(NEWER);
    }
    if let Some(fault) = DiskFault::behind(error) {
        return Some(fault.remedy());
    }
    causes().filter_map(<dyn Error>::downcast_ref).find_map(input::remedy)
}

impl From<NoRandomness> for Failure {
    fn from(error: NoRandomness) -> Self {
        Self::new(&error, "nothing was created; try again when the machine has finished booting")
    }
}

/// Writes the two lines.
impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "error: {}\nhint: {}", self.error, self.hint)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shows_two_lines_without_control_characters() {
        let failure = Failure::say("a\u{1b}[31m\nred\u{9b}2J\u{7f}", "\u{202e}turned\u{7}");
        assert_eq!(
            failure.to_string(),
            "error: a\u{fffd}[31m red\u{fffd}2J\u{fffd}\nhint: \u{fffd}turned\u{fffd}"
        );
    }

    #[test]
    fn keeps_printable_text_in_other_scripts() {
        let failure = Failure::say("j\u{fc}rgen's  file \u{7530}", "ask\u{a0}me");
        assert_eq!(failure.to_string(), "error: j\u{fc}rgen's file \u{7530}\nhint: ask me");
    }
}
