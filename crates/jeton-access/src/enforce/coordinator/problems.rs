//! What the reports of the VPN servers add to the list of problems.

use jeton_api::json::enforcement::ServerFacts;
use jeton_api::json::servers::{Proof, ServerInfo, ServerState};
use jeton_core::problem::{Problem, ProblemName};
use jeton_openvpn::probe::{ControlFailure, ProbeObstacle, ProbeOutcome};
use jeton_openvpn::server::ServerFaultKind;

use super::confirmation::parse_facts;
use super::startup;
use super::state::Coordinator;

/// A server that has failed the valid test device.
pub struct FailingServer {
    pub label: String,
    pub failure: ControlFailure,
}

/// What the reports of one server mean for its other problems.
#[derive(Default)]
pub struct ServerStanding {
    pub label: String,
    /// Whether the server was seen to refuse a revoked test device.
    pub is_proven: bool,
    /// Why the server may admit revoked devices.
    pub not_in_effect: Option<Problem>,
    /// Whether it runs without its `crl-verify` or gate line.
    pub lacks_lines: bool,
}

impl Coordinator {
    /// Returns the problems with the revocations at the VPN servers, and in the files of `[gate]`.
    pub fn problems(&self) -> Vec<Problem> {
        let mut problems = Vec::new();
        let mut server_faults = Vec::new();
        for (server, facts) in self.reported_servers() {
            let label = &server.label;
            problems.extend(untried(label, &facts));
            if let Some(problem) = self.not_in_effect(&server, &facts) {
                problems.push(problem);
                server_faults.extend(facts.fault.clone());
            }
            if let Some(alarm) = facts.alarm() {
                let cause = format!("the VPN server {label}: {}", alarm.cause);
                problems.push(Problem { cause, ..alarm.named(ProblemName::ServerFileDisturbed) });
            }
        }

        for file in self.files.lock().values() {
            // A file of `[gate]` can be a server's own file, and then fails for the same reason.
            if let Some(fault) = &file.facts.fault
                && !server_faults.contains(fault)
            {
                let problem = Problem::fault(&fault.cause).with_remedy(&fault.remedy);
                problems.push(problem.named(ProblemName::RevocationsNotInEffect));
            }
            problems.extend(
                file.facts.alarm().map(|alarm| alarm.named(ProblemName::ServerFileDisturbed)),
            );
        }
        problems
    }

    pub fn standings(&self) -> Vec<ServerStanding> {
        let standing = |(server, facts): (ServerInfo, ServerFacts)| ServerStanding {
            is_proven: server.proof == Proof::Handshake,
            not_in_effect: self.not_in_effect(&server, &facts),
            lacks_lines: server.state == ServerState::Failed
                && facts.fault.is_some_and(|fault| fault.kind == ServerFaultKind::Restart),
            label: server.label,
        };
        self.reported_servers().into_iter().map(standing).collect()
    }

    /// Returns the servers that report, and that have failed the valid test device.
    pub fn failing_servers(&self) -> Vec<FailingServer> {
        let mut failing = Vec::new();
        for (server, facts) in self.reported_servers() {
            if server.state != ServerState::Silent
                && let Some(mut failure) = facts.probe.and_then(|probe| probe.control_failure)
            {
                // The prober has not read the configuration of a server on another machine.
                let reported = facts.identity.and_then(|identity| identity.max_clients);
                failure.max_clients = failure.max_clients.or(reported);
                failing.push(FailingServer { label: server.label, failure });
            }
        }
        failing
    }

    /// Returns each server that has to confirm, with its state and the facts of its last report.
    fn reported_servers(&self) -> Vec<(ServerInfo, ServerFacts)> {
        let state = self.ledger.copy().state;
        let position = state.access().position();
        let mut servers = Vec::new();
        for (name, report) in self.expected_servers(&state) {
            let server = self.server_info(&name, report, (position, position));
            servers.push((server, report.and_then(parse_facts).unwrap_or_default()));
        }
        servers
    }

    fn not_in_effect(&self, server: &ServerInfo, facts: &ServerFacts) -> Option<Problem> {
        let cause =
            server.cause.as_ref().filter(|_| self.may_admit_revoked_devices(server, facts))?;
        let cause = format!("the VPN server {} may admit revoked devices: {cause}", server.label);
        Some(
            Problem::fault(cause)
                .named(ProblemName::RevocationsNotInEffect)
                .with_remedy(server.remedy.as_ref()?),
        )
    }

    fn may_admit_revoked_devices(&self, server: &ServerInfo, facts: &ServerFacts) -> bool {
        match server.state {
            ServerState::Confirmed | ServerState::Pending => false,
            ServerState::Silent => !startup::excuses_silence(facts.writer, self.uptime()),
            ServerState::Failed => {
                // The node reports the findings of its own servers, unless `openvpn.ignore` has them.
                let kind = facts.fault.as_ref().map(|fault| fault.kind);
                kind != Some(ServerFaultKind::Finding)
                    || !self.servers.lock().contains_key(&server.label)
            }
        }
    }
}

/// Warns if only a missing program keeps jeton from trying a test device at a server.
fn untried(label: &str, facts: &ServerFacts) -> Option<Problem> {
    let obstacle = ProbeObstacle::NoProgram;
    if facts.probe.as_ref()?.outcome != Some(ProbeOutcome::Impossible(obstacle)) {
        return None;
    }
    let cause = format!("jeton cannot test that profiles connect to {label}: {}", obstacle.cause());
    Some(
        Problem::warning(cause)
            .named(ProblemName::TestDeviceUntried)
            .with_remedy(obstacle.remedy()?),
    )
}
