//! Runs the tools of the system.

use std::process::{Command, Stdio};

/// Returns what `program` prints, if it is installed and succeeds.
pub(crate) fn output(program: &str, arguments: &[&str]) -> Option<String> {
    #[cfg(test)]
    if let Some(answer) = super::model_programs::answer(program, arguments) {
        return answer.ok();
    }
    let mut command = Command::new(program);
    // The output is parsed, so it must be English. Python's gettext, which ufw uses, prefers
    // `LANGUAGE` even to `LC_ALL=C`.
    command.env("LC_ALL", "C").env_remove("LANGUAGE");
    let done = command.args(arguments).stdin(Stdio::null()).output().ok()?;
    done.status.success().then(|| String::from_utf8_lossy(&done.stdout).into_owned())
}
