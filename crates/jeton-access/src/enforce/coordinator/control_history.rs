//! Remembers how one server has answered the valid test device. Pure.

use jeton_api::json::probe::ServerIdentity;
use jeton_core::token::UnixSeconds;
use jeton_openvpn::probe::{ControlFailure, ProbeOutcome};

/// The answers of one server to the controls of its probes.
#[derive(Debug, Default)]
pub(super) struct ControlHistory {
    passed_at: Option<UnixSeconds>,
    streak: Option<FailureStreak>,
}

/// The failures in a row of one run of the server.
#[derive(Debug)]
struct FailureStreak {
    identity: Option<ServerIdentity>,
    latest: ControlFailure,
    is_repeated: bool,
}

impl ControlHistory {
    /// Notes the outcome of a probe of the server with this `identity`.
    pub(super) fn note(
        &mut self,
        identity: Option<ServerIdentity>,
        outcome: &ProbeOutcome,
        now: UnixSeconds,
    ) {
        let earlier = self.streak.take().filter(|streak| streak.identity == identity);
        match outcome {
            ProbeOutcome::ControlFailed(_, failure) => {
                // If the control has passed since the last known change, an unseen change followed.
                let changed_at = failure.since.filter(|at| self.passed_at <= Some(*at));
                let since = match &earlier {
                    Some(streak) => streak.latest.since,
                    None => changed_at.or(Some(now)),
                };
                let latest = ControlFailure { since, ..failure.clone() };
                self.streak =
                    Some(FailureStreak { identity, latest, is_repeated: earlier.is_some() });
            }
            ProbeOutcome::Refused | ProbeOutcome::Accepted(_) | ProbeOutcome::Reached => {
                self.passed_at = Some(now);
            }
            ProbeOutcome::Inconclusive(_) | ProbeOutcome::Impossible(_) => {}
        }
    }

    /// Forgets the failures, whose cause may be gone. Returns `true` if there were any.
    pub(super) fn forget_failures(&mut self) -> bool {
        self.streak.take().is_some()
    }

    /// Returns how the server fails while it has this `identity`. Silence must have been seen twice.
    pub(super) fn failure(&self, identity: Option<&ServerIdentity>) -> Option<&ControlFailure> {
        let streak = self.streak.as_ref().filter(|streak| streak.identity.as_ref() == identity)?;
        (streak.is_repeated || !streak.latest.stage.is_silence()).then_some(&streak.latest)
    }
}

#[cfg(test)]
mod tests {
    use jeton_openvpn::probe::FailureStage::{self, Absent, Dropped, Silent};

    use super::*;

    fn run(process: &str) -> ServerIdentity {
        ServerIdentity { process: Some(process.to_owned()), ..ServerIdentity::default() }
    }

    fn failed(stage: FailureStage, changed_at: u64) -> ProbeOutcome {
        let since = Some(UnixSeconds::new(changed_at));
        let failure = ControlFailure {
            address: String::new(),
            stage,
            has_timed_out: false,
            max_clients: None,
            since,
        };
        ProbeOutcome::ControlFailed(String::new(), failure)
    }

    #[test]
    fn reports_a_failure_of_the_present_run_with_the_time_of_its_change() {
        let passed = || ProbeOutcome::Refused;
        // The probes end at 10, 20 and 30. The server now runs as "a".
        for (probes, since) in [
            (vec![("a", failed(Dropped, 5))], Some(5)),
            (vec![("b", failed(Dropped, 5))], None),
            (vec![("a", failed(Dropped, 5)), ("a", passed())], None),
            (vec![("b", passed()), ("a", failed(Dropped, 15))], Some(15)),
            (vec![("a", passed()), ("a", failed(Dropped, 5)), ("a", failed(Dropped, 5))], Some(20)),
            (vec![("a", failed(Silent, 5))], None),
            (vec![("a", failed(Absent, 5)), ("a", failed(Absent, 5))], Some(5)),
            (vec![("b", failed(Silent, 5)), ("a", failed(Silent, 15))], None),
        ] {
            let mut history = ControlHistory::default();
            for ((process, outcome), at) in probes.iter().zip([10, 20, 30]) {
                history.note(Some(run(process)), outcome, UnixSeconds::new(at));
            }
            let found = history.failure(Some(&run("a"))).and_then(|failure| failure.since);
            assert_eq!(found, since.map(UnixSeconds::new), "{probes:?}");
        }
    }
}
