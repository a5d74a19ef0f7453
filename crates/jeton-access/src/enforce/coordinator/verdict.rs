//! Decides what a server's report says of a revocation. Pure.
//!
//! A handshake outweighs what the times of files suggest. Without one, these times still count.

use jeton_api::json::enforcement::ServerFacts;
use jeton_ledger::RevocationPosition;
use jeton_openvpn::probe::ProbeOutcome;
use jeton_openvpn::server::{ServerFault, ServerFaultKind};

const NOT_TRIED: &str = "jeton tests this server at the next revocation";

/// What is known of a server that has reported a revocation.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(super) enum ServerVerdict {
    /// The server refused a revoked test device.
    Confirmed,
    /// The files are written, but no probe was possible.
    Written {
        reason: String,
        remedy: Option<&'static str>,
    },
    /// The files are written, and a probe is under way.
    Probing,
    NotInEffect {
        fault: ServerFault,
        is_settled: bool,
    },
}

/// Returns what `facts` say of the revocations up to `position`.
pub(super) fn verdict(facts: &ServerFacts, position: RevocationPosition) -> ServerVerdict {
    if let Some(fault) = &facts.fault
        && !facts.are_files_written()
    {
        let is_settled = fault.kind != ServerFaultKind::Passing;
        return ServerVerdict::NotInEffect { fault: fault.clone(), is_settled };
    }

    let probe = facts.probe.clone().unwrap_or_default();
    let is_pending = probe.pending_from.is_some_and(|first| first <= position);
    let (reason, remedy) = match probe.outcome {
        Some(ProbeOutcome::Accepted(address)) => {
            let fault = acceptance_fault(facts, &address);
            return ServerVerdict::NotInEffect { fault, is_settled: !is_pending };
        }
        _ if is_pending => return ServerVerdict::Probing,
        Some(ProbeOutcome::Refused) => return ServerVerdict::Confirmed,
        Some(ProbeOutcome::Inconclusive(reason) | ProbeOutcome::ControlFailed(reason, _)) => {
            (reason, None)
        }
        Some(ProbeOutcome::Impossible(obstacle)) => {
            (obstacle.cause().to_owned(), obstacle.remedy())
        }
        Some(ProbeOutcome::Reached) | None => (NOT_TRIED.to_owned(), None),
    };

    match &facts.fault {
        Some(fault) => ServerVerdict::NotInEffect { fault: fault.clone(), is_settled: true },
        None => ServerVerdict::Written { reason, remedy },
    }
}

/// Explains why the server at `address` may have accepted a revoked device.
fn acceptance_fault(facts: &ServerFacts, address: &str) -> ServerFault {
    let has_no_process = facts.identity.as_ref().is_some_and(|identity| identity.process.is_none());
    let (why, remedy) = match &facts.fault {
        Some(fault) => (fault.cause.as_str(), fault.remedy.as_str()),
        None if has_no_process => (
            "no process runs with this configuration file, so the file may be a copy",
            "run `jeton enforce` on the server's machine, with the configuration that it really uses",
        ),
        None => (
            "it does not use the CRL or the gate's rules that jeton wrote",
            "restart the OpenVPN server; if that does not help, check which configuration and files \
             it uses, and look for `CRL` or `jeton` in its log",
        ),
    };
    let cause = format!("the server at {address} accepted a revoked test device: {why}");
    ServerFault::new(ServerFaultKind::Restart, &cause, remedy)
}

#[cfg(test)]
mod tests {
    use jeton_api::json::probe::{ProbeStatus, ServerIdentity};
    use jeton_openvpn::probe::ProbeObstacle;
    use jeton_openvpn::server::ServerFaultKind::{Finding, Passing, Restart};

    use super::*;

    #[test]
    fn a_handshake_outweighs_only_the_times_of_files() {
        let accepted = || ProbeOutcome::Accepted("here".to_owned());
        let off = || ProbeOutcome::Impossible(ProbeObstacle::SwitchedOff);
        for (fault, outcome, pending_from, expected) in [
            (None, ProbeOutcome::Refused, None, "confirmed"),
            (None, ProbeOutcome::Refused, Some(9), "confirmed"),
            (None, ProbeOutcome::Refused, Some(8), "probing"),
            (None, accepted(), None, "failed"),
            (None, accepted(), Some(8), "failed so far"),
            (None, off(), None, "written"),
            (None, ProbeOutcome::Inconclusive(String::new()), None, "written"),
            (Some(Restart), ProbeOutcome::Refused, None, "confirmed"),
            (Some(Restart), off(), None, "failed"),
            (Some(Finding), ProbeOutcome::Refused, None, "failed"),
            (Some(Passing), ProbeOutcome::Refused, None, "failed so far"),
        ] {
            let pending_from = pending_from.map(RevocationPosition);
            let facts = ServerFacts {
                fault: fault.map(|kind| ServerFault::new(kind, "cause", "remedy")),
                identity: Some(ServerIdentity::default()),
                probe: Some(ProbeStatus {
                    outcome: Some(outcome),
                    pending_from,
                    ..ProbeStatus::default()
                }),
                ..ServerFacts::default()
            };
            let found = match verdict(&facts, RevocationPosition(8)) {
                ServerVerdict::Confirmed => "confirmed",
                ServerVerdict::Written { .. } => "written",
                ServerVerdict::Probing => "probing",
                ServerVerdict::NotInEffect { is_settled: true, .. } => "failed",
                ServerVerdict::NotInEffect { is_settled: false, .. } => "failed so far",
            };
            assert_eq!(found, expected, "{facts:?}");
        }
    }
}
