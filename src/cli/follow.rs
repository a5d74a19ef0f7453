//! Keeps something current at a VPN server, as a service that always runs.

use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::Duration;

use super::terminal::output;
use crate::failure::Failure;
use crate::vpn::enforce::CHECK_EVERY;

/// Calls `update`, which writes `file`, after each `interval`, and `guard` meanwhile. Fails if the
/// first update does: what is wrong from the start is reported at once. Otherwise never returns.
pub(super) fn follow(
    file: &Path,
    interval: Duration,
    mut update: impl FnMut() -> Result<(), Failure>,
    guard: impl Fn() + Sync,
) -> Result<(), Failure> {
    guard();
    update()?;
    let file = file.display();
    output::remark(&format!("{file} is current, and stays so"));
    let update = || update().map(|()| format!("{file} is current again"));
    let said = format!("{file} is current again");
    repeat(interval, &AtomicBool::new(false), said, update, guard);
    Ok(())
}

/// Calls `update` after each `interval` until `is_stopped`, and remarks what it returns unless that
/// was `said` last. Calls `guard` meanwhile, because a node may take long to answer.
pub(super) fn repeat(
    interval: Duration,
    is_stopped: &AtomicBool,
    mut said: String,
    mut update: impl FnMut() -> Result<String, Failure>,
    guard: impl Fn() + Sync,
) {
    thread::scope(|scope| {
        scope.spawn(|| {
            while !is_stopped.load(Ordering::Relaxed) {
                guard();
                thread::sleep(CHECK_EVERY);
            }
        });
        while !is_stopped.load(Ordering::Relaxed) {
            let next = update().unwrap_or_else(|failure| failure.to_string());
            if next != said {
                output::remark(&next);
            }
            said = next;
            thread::sleep(interval);
        }
    });
}
