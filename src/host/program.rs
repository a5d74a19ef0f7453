//! Runs the tools of the system.

use std::process::{Command, Stdio};

/// Returns what `program` prints, if it is installed and succeeds.
pub(crate) fn output(program: &str, arguments: &[&str]) -> Option<String> {
    #[cfg(test)]
    if let Some(answer) = super::model_programs::answer(program, arguments) {
        return answer.ok();
    }
    let mut command = Command::new(program);
    let done = command.args(arguments).env("LC_ALL", "C").stdin(Stdio::null()).output().ok()?;
    done.status.success().then(|| String::from_utf8_lossy(&done.stdout).into_owned())
}
