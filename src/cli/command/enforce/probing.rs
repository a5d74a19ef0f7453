//! Runs the prober of `jeton enforce`, and prints what it sees.

use std::thread;

use jeton_access::enforce::{Prober, StateSource as _};
use jeton_api::json::probe::ProbeJob;
use jeton_core::problem::Problem;
use jeton_openvpn::probe::{ProbeObstacle, ProbeOutcome};
use jeton_service::node::journal::{Priority, Remark};
use tokio_util::sync::CancellationToken;

use crate::cli::terminal::output;
use crate::client::enforcement::EnforcementClient;
use crate::client::work_feed::WorkFeed;

/// Probes the servers that report to `node` until `wait` returns.
pub(super) fn probe_until<T>(
    node: &EnforcementClient,
    feed: &WorkFeed,
    is_allowed: bool,
    wait: impl FnOnce() -> T,
) -> T {
    let obstacle = (!is_allowed).then_some(ProbeObstacle::SwitchedOff);
    let prober = Prober { source: node, servers: &node.settings().servers, obstacle };
    if let Some(obstacle) = prober.current_obstacle()
        && let Some(remedy) = obstacle.remedy()
    {
        let cause = format!("revocations cannot be confirmed: {}", obstacle.cause());
        output::report(&Problem::warning(cause).with_remedy(remedy));
    }

    let stop = CancellationToken::new();
    thread::scope(|scope| {
        scope.spawn(|| prober.run(feed.waiter(&stop), &print));
        let next = wait();
        stop.cancel();
        next
    })
}

fn print(job: &ProbeJob, outcome: &ProbeOutcome) {
    let name = job.location.file.as_deref().unwrap_or_else(|| job.server.as_str());
    output::log(&match outcome {
        ProbeOutcome::Refused => Remark::info(format!("confirmed: {name} refuses revoked devices")),
        ProbeOutcome::Accepted(address) => Remark::new(
            Priority::Error,
            format!(
                "NOT in effect at {name}: the server at {address} accepted a revoked test device"
            ),
        ),
        ProbeOutcome::Inconclusive(reason) | ProbeOutcome::ControlFailed(reason, _) => {
            Remark::new(Priority::Warning, format!("written, not confirmed: {name}: {reason}"))
        }
        ProbeOutcome::Reached | ProbeOutcome::Impossible(_) => return,
    });
}
