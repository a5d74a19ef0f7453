//! Checks that the limit on tasks leaves a server room to start the gate.
//!
//! `RLIMIT_NPROC` counts every thread of the server's user, also those of other services that run as
//! `nobody`. At the limit, OpenVPN cannot start the gate for the next client, and exits.

use crate::findings::finding::{FindingName, VpnFinding};
use crate::server::process::ServerProcess;

/// The lowest limit that is high enough.
pub const TASK_LIMIT_MIN: usize = 256;

/// The line of a systemd unit that raises the limit.
pub const TASK_LIMIT_SETTING: &str = "LimitNPROC=4096";

/// Returns `true` if `limit` is too low for a server that runs as `user`. It does not bind root.
#[must_use]
pub const fn is_task_limit_low(limit: usize, user: u32) -> bool {
    user != 0 && limit < TASK_LIMIT_MIN
}

/// Returns the limit of `process` if it is too low.
pub(in crate::findings) fn find_low(process: &ServerProcess) -> Option<usize> {
    let user = process.user()?;
    process.task_limit().filter(|limit| is_task_limit_low(*limit, user))
}

pub(super) fn too_low(limit: usize) -> VpnFinding {
    let cause = format!(
        "the server's user may run only {limit} threads in all (`LimitNPROC`); at that limit, \
         OpenVPN cannot start the gate, and exits"
    );
    let remedy = format!(
        "run `jeton setup`, or set `{TASK_LIMIT_SETTING}` in the server's unit and restart the server"
    );
    VpnFinding::warning(FindingName::GateTaskLimitLow, cause, remedy)
}
