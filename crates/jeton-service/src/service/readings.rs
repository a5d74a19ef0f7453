//! The values of the metrics that are read on request.

use std::collections::BTreeMap;

use jeton_access::activity::metrics::{ClusterReadings, MemberReading, Readings};
use jeton_api::json::links::LinkHealth;
use jeton_api::json::servers::{Proof, ServerConfirmation, ServerState};
use jeton_core::problem::{Level, Problem, ProblemName};
use jeton_core::token::KeyPurpose;
use jeton_ledger::{ClockFault, LedgerStatus, MemberRole, MemberStatus};
use jeton_net::tls::CertificateFault;
use jeton_openvpn::findings::FindingName;

use super::Service;
use super::membership::is_reachable;

impl Service {
    pub(crate) fn readings(&self) -> Readings {
        let ledger = self.ledger.status();
        let keys = self.redeemer.keys.keyring();
        let lookups = self.redeemer.keys.cache_lookups();
        let count =
            |purpose| (purpose, keys.iter().filter(|(_path, key)| key.purpose == purpose).count());
        let (certificates, expiring) = self.count_downloads();
        let loss = self.ledger.copy().state.access().loss();
        let ServerConfirmation { servers, files, .. } = self.coordinator.confirmation(None);
        let proofs = Proof::ALL.map(|proof| {
            (proof.as_str(), servers.iter().filter(|server| server.proof == proof).count())
        });
        let servers = |state: ServerState| {
            (state.as_str(), servers.iter().filter(|server| server.state == state).count())
        };
        let links = self.link_overview().map_or(LinkHealth::Unchecked, |links| links.state);
        let renewal = self.renewal();
        let people = self.people_sources.summary.load();
        let problems = self.raised(self.recent_problems());
        Readings {
            verify_cache_hits: lookups.hits,
            verify_cache_misses: lookups.misses,
            certificate_expires_at: self.certificate_expires_at(),
            certificate_refused: self
                .certificate
                .as_ref()
                .map(|served| served.fault().is_some_and(CertificateFault::is_refused)),
            link_check: LinkHealth::ALL.map(|it| (it.as_str(), usize::from(it == links))).into(),
            acme_next_attempt: renewal.as_ref().map(|renewal| renewal.next_attempt.max(self.now())),
            acme_failed: renewal.map(|renewal| renewal.last_error.is_some()),
            trusted_keys: KeyPurpose::ALL.map(count).into(),
            ledger_ready: ledger.ready.is_ok(),
            ledger_disk_fault: ledger.disk,
            ledger_set_back: ledger.integrity.is_set_back(),
            revocations_adopted: loss.adopted,
            ledger_applied_index: ledger.applied,
            download_certificates: certificates as u64,
            download_certificates_expiring: expiring as u64,
            devices: people.devices.clone(),
            devices_due: people.devices_due as u64,
            vpn_connections: self.people_sources.connections.total().map(|count| count as u64),
            audit_lines_lost: self.activity.audit_loss().lines,
            faults: count_names(&problems, Level::Fault),
            warnings: count_names(&problems, Level::Warning),
            vpn_faults: count_findings(&problems, Level::Fault),
            vpn_warnings: count_findings(&problems, Level::Warning),
            vpn_servers: ServerState::ALL.map(servers).into(),
            vpn_server_proofs: proofs.into(),
            gate_file_faults: files.iter().filter(|file| file.state == ServerState::Failed).count()
                as u64,
            cluster: self.cluster_readings(&ledger),
        }
    }

    /// Returns what this node knows by itself, without asking the leader.
    fn cluster_readings(&self, ledger: &LedgerStatus) -> ClusterReadings {
        let list = self.cluster.members_known_here();
        let count = |role| list.members.iter().filter(|member| member.role == role).count();
        let member = |member: &MemberStatus| MemberReading {
            node: member.node_id.to_string(),
            is_reachable: is_reachable(member, &list, ledger.node_id) == Some(true),
            lag: member.lag,
            clock_offset_s: member.clock_offset,
        };
        ClusterReadings {
            voters: count(MemberRole::Voter),
            learners: count(MemberRole::Learner),
            ephemeral: list.members.iter().filter(|one| one.traits.is_ephemeral).count(),
            is_leader: ledger.leader == Some(ledger.node_id),
            knows_leader: ledger.leader.is_some(),
            staleness: ledger.staleness.age,
            is_stale: ledger.staleness.is_stale(),
            term: ledger.term,
            clock_offset_s: ledger.clock_fault.map(ClockFault::offset),
            spends_forwarded: self.cluster.spends_forwarded(),
            members: if list.is_by_leader {
                // Each start of an ephemeral node would add time series, and each stop an alert.
                list.members.iter().filter(|one| !one.traits.is_ephemeral).map(member).collect()
            } else {
                Vec::new()
            },
        }
    }
}

/// Returns how many `problems` of `level` have each name, and their sum under the name `all`.
fn count_names(problems: &[Problem], level: Level) -> Vec<(&'static str, usize)> {
    let mut counts = BTreeMap::from([("all", 0)]);
    for problem in problems.iter().filter(|problem| problem.level == level) {
        for name in problem.name.map(ProblemName::as_str).into_iter().chain(["all"]) {
            *counts.entry(name).or_default() += 1;
        }
    }
    counts.into_iter().collect()
}

/// Returns how many `problems` of `level` have each name of a finding.
fn count_findings(problems: &[Problem], level: Level) -> Vec<(&'static str, usize)> {
    let count =
        |name| problems.iter().filter(|one| one.is_named(name) && one.level == level).count();
    FindingName::ALL.iter().map(|name| (name.as_str(), count(*name))).collect()
}
