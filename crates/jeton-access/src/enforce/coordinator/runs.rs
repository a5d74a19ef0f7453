//! What the reports say of the servers' processes, and of the other addresses in the profiles.

use jeton_api::json::probe::RemoteStatus;
use jeton_api::json::servers::node_beside;
use jeton_ledger::{NodeId, RevocationPosition};
use jeton_openvpn::probe::{ProbeObstacle, ProbeOutcome};

use super::confirmation::parse_facts;
use super::machines::machine_and_file;
use super::state::Coordinator;

/// One server, as of its last report.
#[derive(Clone, Debug, Default)]
pub(crate) struct ServerRun {
    pub(crate) label: String,
    /// `None` for this machine.
    pub(crate) machine: Option<String>,
    /// The node on the server's machine.
    pub(crate) node: Option<NodeId>,
    /// The digest of the server's process; `None` if none was found.
    pub(crate) process: Option<String>,
    /// Whether nothing listens on the server's port, and the profiles lead to no other machine.
    pub(crate) is_absent: bool,
    /// Whether the node that the server reports to has no process that could probe it.
    pub(crate) has_no_prober: bool,
    /// Whether a revoked device may be connected whose user the ledger does not know.
    pub(crate) has_unknown_users: bool,
    pub(crate) remotes: RemoteStatus,
}

impl Coordinator {
    /// Returns the servers that have reported. Only the revocations from `since` on count.
    pub(crate) fn server_runs(&self, since: Option<RevocationPosition>) -> Vec<ServerRun> {
        let state = self.ledger.copy().state;
        let mut runs = Vec::new();
        for (name, report) in self.expected_servers(&state) {
            let Some(facts) = report.and_then(parse_facts) else { continue };
            let probe = facts.probe.unwrap_or_default();
            let mut partial = facts.disconnections.iter().filter(|entry| entry.is_partial);
            let is_elsewhere = self.local_file(&name).is_none();
            runs.push(ServerRun {
                label: self.label(&name).to_owned(),
                machine: is_elsewhere.then(|| machine_and_file(&name).0.to_owned()),
                node: node_beside(name.as_str()),
                process: facts.identity.and_then(|identity| identity.process),
                is_absent: probe.is_absent,
                has_no_prober: probe.outcome
                    == Some(ProbeOutcome::Impossible(ProbeObstacle::NoProber)),
                has_unknown_users: partial.any(|entry| Some(entry.position) >= since),
                remotes: probe.remotes,
            });
        }
        runs
    }
}
