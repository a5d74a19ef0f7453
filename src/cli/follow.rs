//! Keeps a file current for a VPN server, as a service that always runs.

use std::path::Path;
use std::thread;
use std::time::Duration;

use super::terminal::output;
use crate::failure::Failure;

/// Calls `update`, which writes `file`, after each `interval`. Fails if the first call does: what is
/// wrong from the start is reported at once. Otherwise never returns, and remarks when calls start
/// to fail and when they succeed again.
pub(super) fn follow(
    file: &Path,
    interval: Duration,
    mut update: impl FnMut() -> Result<(), Failure>,
) -> Result<(), Failure> {
    update()?;
    output::remark(&format!("{} is current, and stays so", file.display()));
    let mut is_failing = false;
    loop {
        thread::sleep(interval);
        let result = update();
        match &result {
            Err(failure) if !is_failing => output::remark(&failure.to_string()),
            Ok(()) if is_failing => {
                output::remark(&format!("{} is current again", file.display()));
            }
            Ok(()) | Err(_) => {}
        }
        is_failing = result.is_err();
    }
}
