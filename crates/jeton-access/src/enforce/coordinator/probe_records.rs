//! What a node remembers of the probes of the servers that report to it.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::time::{Duration, Instant};

use jeton_api::json::enforcement::ServerFacts;
use jeton_api::json::probe::{ProbeStatus, RemoteStatus};
use jeton_ledger::{RevocationPosition, ServerName, State};
use jeton_net::wake::HELPER_RECHECK;
use jeton_openvpn::probe::{ProbeObstacle, ProbeOutcome, ProbeProfiles};

use super::control_history::ControlHistory;
use super::probe_schedule::{ProbeSchedule, ProbeSubject};
use super::remote_schedule::RemoteSchedule;

/// After how long without a query the prober of `jeton enforce` counts as stopped.
const PROBER_GONE_AFTER: Duration = HELPER_RECHECK.saturating_add(Duration::from_secs(3));

/// How long a probe waits for the files of the other servers, to which a `remote` may lead.
pub(super) const WAIT_FOR_OTHERS: Duration = Duration::from_secs(2);

/// The probes of all servers that report to this node.
#[derive(Debug, Default)]
pub(super) struct ProbeRecords {
    pub(super) servers: BTreeMap<ServerName, ProbedServer>,
    pub(super) remotes: RemoteSchedule,
    /// Why no server is probed.
    pub(super) obstacle: Option<ProbeObstacle>,
    /// When `jeton enforce` last asked for probes.
    pub(super) external_query_at: Option<Instant>,
    /// When it was last decided which probes are due.
    pub(super) looked_at: Option<Instant>,
}

impl ProbeRecords {
    /// Returns the next moment at which time alone can make a probe due.
    pub(super) fn next_due(&self) -> Option<Instant> {
        let deadlines = self.servers.values().flat_map(|server| {
            let prepared = server.prepared.as_ref().map(|probe| probe.made_at + WAIT_FOR_OTHERS);
            server.schedule.deadlines().chain(prepared)
        });
        deadlines.filter(|at| Some(*at) > self.looked_at).min()
    }

    pub(super) fn has_external_prober(&self) -> bool {
        self.external_query_at.is_some_and(|at| at.elapsed() < PROBER_GONE_AFTER)
    }
}

/// One server, as of its last report to this node.
#[derive(Debug, Default)]
pub(super) struct ProbedServer {
    pub(super) reported_at: Option<Instant>,
    /// The address of the server's machine, unless that is the node's machine.
    pub(super) address: Option<IpAddr>,
    pub(super) facts: ServerFacts,
    pub(super) schedule: ProbeSchedule,
    pub(super) controls: ControlHistory,
    /// Whether the last probe has found that the server does not run.
    pub(super) is_absent: bool,
    pub(super) prepared: Option<PreparedProbe>,
}

/// A probe that waits until the server's files have its revocation.
#[derive(Clone, Debug)]
pub(super) struct PreparedProbe {
    pub(super) profiles: ProbeProfiles,
    /// The last revocation of a real device before the probe's.
    pub(super) follows: RevocationPosition,
    /// The position that the server has to report first.
    pub(super) written_at: RevocationPosition,
    pub(super) made_at: Instant,
}

impl ProbedServer {
    pub(super) fn subject(&self, position: RevocationPosition) -> ProbeSubject {
        ProbeSubject { position, identity: self.facts.identity.clone() }
    }

    /// Returns what to add to the server's report.
    pub(super) fn status(
        &self,
        obstacle: Option<ProbeObstacle>,
        remotes: RemoteStatus,
        state: &State,
    ) -> ProbeStatus {
        match obstacle {
            Some(obstacle) => ProbeStatus {
                outcome: Some(ProbeOutcome::Impossible(obstacle)),
                remotes,
                ..ProbeStatus::default()
            },
            None => ProbeStatus {
                control_failure: self.controls.failure(self.facts.identity.as_ref()).cloned(),
                is_absent: self.is_absent,
                remotes,
                ..self.schedule.status(&self.subject(state.access().last_real_position()))
            },
        }
    }
}
