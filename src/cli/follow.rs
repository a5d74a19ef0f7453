//! The output of the commands that run the enforcement loop.

use std::time::Duration;

use jeton_core::failure::Failure;
use jeton_core::problem::Problem;
use jeton_service::api::enforcement::EnforcementReport;
use jeton_service::enforce::{EnforcementLoop, EnforcementTarget, StateSource};
use tokio_util::sync::CancellationToken;

use super::terminal::output;

/// Prints the state of a service whenever it changes.
#[derive(Default)]
pub(super) struct StateLine {
    last: String,
}

impl StateLine {
    pub(super) fn update(&mut self, state: String) {
        if state != self.last {
            output::remark(&state);
            self.last = state;
        }
    }
}

/// Keeps one `file` current, with a round after each `interval`. Fails if the first round does, so
/// that a mistake on the command line shows at once. Otherwise never returns.
pub(super) fn follow(
    source: &impl StateSource,
    file: impl EnforcementTarget,
    interval: Duration,
) -> Result<(), Failure> {
    let name = file.name();
    let mut enforcement = EnforcementLoop::new(source, file);
    enforcement.round().and_then(alarm_or_fault)?;
    output::remark(&format!("{name} is current, and this command keeps it current"));

    let current = format!("{name} is current again");
    let mut line = StateLine { last: current.clone() };
    enforcement.run(interval, &CancellationToken::new(), |result| {
        line.update(match result.and_then(alarm_or_fault) {
            Ok(None) => current.clone(),
            Ok(Some(alarm)) => alarm.to_string(),
            Err(failure) => failure.to_string(),
        });
    });
    Ok(())
}

/// Returns the alarm in a report, or fails with its fault.
fn alarm_or_fault(report: EnforcementReport) -> Result<Option<Problem>, Failure> {
    match report.facts.fault {
        Some(fault) => Err(Failure::say(fault.cause, fault.remedy)),
        None => Ok(report.facts.alarm()),
    }
}
