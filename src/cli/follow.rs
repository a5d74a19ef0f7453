//! The output of the commands that run the enforcement loop.

use jeton_access::enforce::{EnforcementLoop, EnforcementTarget, StateSource};
use jeton_api::json::enforcement::EnforcementReport;
use jeton_core::failure::Failure;
use jeton_core::problem::Problem;
use jeton_net::wake::Waiter;
use jeton_service::node::journal::Remark;

use super::terminal::output;

/// Prints the state of a service whenever it changes.
#[derive(Default)]
pub(super) struct StateLine {
    last: Option<Remark>,
}

impl StateLine {
    pub(super) fn update(&mut self, state: Remark) {
        if self.last.as_ref() != Some(&state) {
            output::log(&state);
            self.last = Some(state);
        }
    }
}

/// Keeps one `file` current. Fails if the first round does, so that a mistake on the command line
/// shows at once. Otherwise never returns.
pub(super) fn follow(
    source: &impl StateSource,
    file: impl EnforcementTarget,
    waiter: Waiter,
) -> Result<(), Failure> {
    let name = file.name();
    let mut enforcement = EnforcementLoop::new(source, file);
    enforcement.round().and_then(alarm_or_fault)?;
    output::remark(&format!("{name} is current, and this command keeps it current"));

    let current = Remark::info(format!("{name} is current again"));
    let mut line = StateLine { last: Some(current.clone()) };
    enforcement.run(waiter, |result| {
        line.update(match result.and_then(alarm_or_fault) {
            Ok(None) => current.clone(),
            Ok(Some(alarm)) => Remark::new(alarm.level.into(), alarm),
            Err(failure) => Remark::from(&failure),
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
