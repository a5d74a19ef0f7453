//! Gives the prober of this machine its jobs, and adds their results to the servers' reports.
//!
//! A node probes the servers that report to it. It revokes a test device, waits until a server has
//! reported that revocation as written, and only then hands the device out.

use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use jeton_api::json::enforcement::ServerFacts;
use jeton_api::json::probe::{ProbeJob, ProbeQuery, ProbeResult};
use jeton_core::os::random;
use jeton_ledger::{RevocationPosition, ServerName, State};
use jeton_openvpn::probe::{ProbeObstacle, ProbeOutcome, ServerLocation, remotes};
use jeton_openvpn::server::ServerFault;
use tokio::time::timeout;

use super::confirmation::{SILENT_AFTER_S, parse_facts};
use super::error::EnforcementError;
use super::probe_records::{PreparedProbe, ProbeRecords, ProbedServer, WAIT_FOR_OTHERS};
use super::probe_schedule::DueProbe;
use super::state::Coordinator;

/// How long a prepared probe stays usable. An expired certificate would seem to be refused.
const PREPARED_FOR: Duration = Duration::from_secs(30);

/// How long an administrator waits for a new probe of the other addresses.
const RECHECKED_WITHIN: Duration = Duration::from_secs(9);

const NO_ROOM: &str = "a test now would take more than a quarter of the server's `max-clients`";

/// The process that asks for probes.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum ProberKind {
    Node,
    /// `jeton enforce`, which takes precedence.
    External,
}

impl Coordinator {
    /// Follows the setting `openvpn.probe`.
    pub fn allow_probes(&self, is_allowed: bool) {
        self.allows_probes.store(is_allowed, Ordering::Relaxed);
    }

    /// Returns `true` if the ledger has the credential of another machine.
    pub fn knows_other_machines(&self) -> bool {
        !self.ledger.copy().state.credentials().is_empty()
    }

    /// Returns the probes to try now. They have private keys, so only this machine may get them.
    pub async fn probe_jobs(
        &self,
        prober: ProberKind,
        query: ProbeQuery,
    ) -> Result<Vec<ProbeJob>, EnforcementError> {
        let mut records = self.probes.lock().await;
        match prober {
            ProberKind::External => records.external_query_at = Some(Instant::now()),
            ProberKind::Node if records.has_external_prober() => return Ok(Vec::new()),
            ProberKind::Node => {}
        }
        records.looked_at = Some(Instant::now());
        let is_allowed = self.allows_probes.load(Ordering::Relaxed);
        records.obstacle =
            if is_allowed { query.obstacle } else { Some(ProbeObstacle::SwitchedOff) };
        let knock = self.knocks.lock().take_job(records.obstacle.is_none());
        let mut jobs = Vec::from_iter(knock);
        if records.servers.is_empty() || !self.profiles.has_download_keys() {
            return Ok(jobs);
        }

        let state = self.ledger.copy().state;
        records.servers.retain(|name, _| state.servers().contains_key(name));
        if records.obstacle.is_none() {
            self.prepare_probes(&mut records, state.access().last_real_position()).await;
            jobs.extend(self.start_probes(&mut records, &state));
            jobs.extend(remotes_job(&mut records, &jobs));
        }
        self.publish_probes(&mut records).await?;
        Ok(jobs)
    }

    /// Prepares the probes for a new revocation before a prober asks for them.
    pub(super) async fn prepare_early(&self) {
        let mut records = self.probes.lock().await;
        if records.obstacle.is_none() && self.profiles.has_download_keys() {
            let follows = self.ledger.copy().state.access().last_real_position();
            self.prepare_probes(&mut records, follows).await;
        }
    }

    /// Takes the result of a job.
    pub async fn finish_probe(&self, result: ProbeResult) -> Result<(), EnforcementError> {
        if self.knocks.lock().finish(result.id, result.knocked) {
            return Ok(());
        }
        let mut records = self.probes.lock().await;
        if records.remotes.finish(result.id, result.accepting, Instant::now()) {
            let published = self.publish_probes(&mut records).await;
            self.remotes_probed.notify_waiters();
            return published;
        }
        let Some(server) = records.servers.get_mut(&result.server) else { return Ok(()) };

        if let ProbeOutcome::Accepted(address) = &result.outcome {
            let server = self.label(&result.server);
            tracing::warn!(server, address, "a VPN server accepted a revoked test device");
        }
        // The next probe may have been waiting for this one.
        self.work.announce();
        let finished = server.schedule.finish(result.id, result.outcome.clone(), Instant::now());
        if let Some(subject) = finished {
            server.is_absent = result.is_absent;
            server.controls.note(subject.identity, &result.outcome, self.ledger.now());
        }
        self.publish_probes(&mut records).await
    }

    /// Forgets that servers have failed the control, and tries them again: the cause may be mended.
    pub async fn retry_failed_controls(&self) -> Result<(), EnforcementError> {
        let mut records = self.probes.lock().await;
        for server in records.servers.values_mut() {
            if server.controls.forget_failures() {
                server.schedule.repeat(Instant::now());
            }
        }
        self.publish_probes(&mut records).await
    }

    /// Probes the other addresses again if a server there has accepted a revoked device, and waits for
    /// the result. The administrator who asks may just have stopped that server.
    pub async fn recheck_remotes(&self) {
        let probed = self.remotes_probed.notified();
        {
            let (mut records, now) = (self.probes.lock().await, Instant::now());
            let status = records.remotes.status(now);
            if status.accepting.is_empty()
                || records.obstacle.is_some()
                || records.servers.is_empty()
            {
                return;
            }
            // Such a probe starts together with that of a server. Callers share one that is running.
            if !status.is_pending {
                records.servers.values_mut().for_each(|server| server.schedule.repeat(now));
                self.work.announce();
            }
        }
        // After that time, the last result is the best answer.
        let _ = timeout(RECHECKED_WITHIN, probed).await;
    }

    /// Has the other addresses in the profiles probed if they have changed, or if that is due. If such
    /// servers `are_ignored`, jeton does not contact them.
    pub(crate) async fn follow_remotes(&self, are_ignored: bool) -> Result<(), EnforcementError> {
        let mut records = self.probes.lock().await;
        let lines = if self.profiles.has_download_keys() { self.remote_lines() } else { None };
        let (Some(lines), now) = (lines, Instant::now()) else { return Ok(()) };
        if records.remotes.follow(&lines, are_ignored, now) {
            records.servers.values_mut().for_each(|server| server.schedule.repeat(now));
        }
        self.publish_probes(&mut records).await
    }

    /// Prepares the probes that are due. All servers share one revoked device, which `follows` the
    /// last real revocation.
    async fn prepare_probes(&self, records: &mut ProbeRecords, follows: RevocationPosition) {
        let now = Instant::now();
        let mut waiting = Vec::new();
        for server in records.servers.values_mut() {
            server.prepared.take_if(|probe| now - probe.made_at > PREPARED_FOR);
            if server.prepared.is_none()
                && can_be_probed(server)
                && let Some(due) = server.schedule.due(&server.subject(follows), now)
            {
                waiting.push((server, due));
            }
        }

        let follows_revocation =
            waiting.iter().any(|(_, due)| *due == DueProbe::Whole { follows_revocation: true });
        let mut shared = None;
        for (server, due) in waiting {
            let profiles = match (due, &shared) {
                (DueProbe::NoRoom, _) => Err(NO_ROOM.to_owned()),
                (DueProbe::Control, _) => self.control_profile(),
                (DueProbe::Whole { .. }, Some(profiles)) => Result::clone(profiles),
                (DueProbe::Whole { .. }, None) => {
                    shared.insert(self.revoked_probe(follows_revocation).await).clone()
                }
            };
            match profiles {
                Ok(profiles) => {
                    let written_at = self.ledger.copy().state.access().position();
                    server.prepared =
                        Some(PreparedProbe { profiles, follows, written_at, made_at: now });
                }
                Err(why) => {
                    let outcome = ProbeOutcome::Inconclusive(ServerFault::shortened(&why));
                    server.schedule.record(server.subject(follows), outcome, now);
                }
            }
        }
    }

    /// Returns a job for each prepared probe whose revocation the server has written.
    fn start_probes(&self, records: &mut ProbeRecords, state: &State) -> Vec<ProbeJob> {
        let reports = state.servers();
        let mut jobs = Vec::new();
        for (name, server) in &mut records.servers {
            let Some(report) = reports.get(name) else { continue };
            let is_written = |probe: &mut PreparedProbe| {
                let is_everywhere = reports.values().all(|any| any.position >= probe.written_at);
                report.position >= probe.written_at
                    && (is_everywhere || probe.made_at.elapsed() > WAIT_FOR_OTHERS)
            };

            // With a random id, a result from before a restart of the node fits no job.
            if can_be_probed(server)
                && let Some(probe) = server.prepared.take_if(is_written)
                && let Ok(id) = random::bytes().map(u64::from_be_bytes)
            {
                server.schedule.start(id, server.subject(probe.follows), Instant::now());
                let location = self.location(name, server, state);
                jobs.push(ProbeJob {
                    server: name.clone(),
                    id,
                    location,
                    profiles: probe.profiles,
                    remotes: None,
                    knock_at: Vec::new(),
                });
            }
        }
        jobs
    }

    fn location(&self, name: &ServerName, server: &ProbedServer, state: &State) -> ServerLocation {
        let others = state.servers().iter().filter(|(other, _)| *other != name);
        let other_ports: Option<Vec<_>> =
            others.map(|(_, report)| Some(parse_facts(report)?.identity?.ports)).collect();
        let identity = server.facts.identity.clone().unwrap_or_default();
        ServerLocation {
            file: self.local_file(name).map(str::to_owned),
            is_running: identity.process.is_some(),
            is_only_server: state.servers().len() == 1,
            address: server.address,
            ports: identity.ports,
            other_ports: other_ports.map(|ports| ports.concat()),
        }
    }

    /// Stores each server's report again if its probes have a new status.
    async fn publish_probes(&self, records: &mut ProbeRecords) -> Result<(), EnforcementError> {
        self.work.set_probe_due(records.next_due());
        let state = self.ledger.copy().state;
        let remotes = records.remotes.status(Instant::now());
        for (name, server) in &mut records.servers {
            let probe = Some(server.status(records.obstacle, remotes.clone(), &state));
            // Another status in the ledger means that the server has reported to another node since.
            if probe != server.facts.probe
                && let Some(report) = state.servers().get(name)
                && let Some(stored) = parse_facts(report)
                && stored.probe == server.facts.probe
            {
                let facts = ServerFacts { probe, ..stored };
                self.write_report(name.clone(), report.position, report.at, &facts).await?;
                server.facts.probe = facts.probe;
            }
        }
        Ok(())
    }
}

/// Returns the probe of the other addresses in the profiles, if it is due. It has the test devices of
/// one of the `jobs`.
fn remotes_job(records: &mut ProbeRecords, jobs: &[ProbeJob]) -> Option<ProbeJob> {
    let job = jobs.iter().find(|job| job.profiles.revoked.is_some())?;
    let id = u64::from_be_bytes(random::bytes().ok()?);
    let lines = remotes::summary(&job.profiles.control);
    records.remotes.has_one_host = remotes::has_one_host(&job.profiles.control);
    let have_accepted = records.remotes.start(id, lines, Instant::now())?;
    Some(ProbeJob { id, remotes: Some(have_accepted), ..job.clone() })
}

fn can_be_probed(server: &ProbedServer) -> bool {
    server.reported_at.is_some_and(|at| at.elapsed().as_secs() <= SILENT_AFTER_S)
        && server.facts.are_files_written()
}

#[cfg(test)]
mod tests {
    use jeton_openvpn::server::ServerFaultKind;

    use super::*;

    #[test]
    fn probes_only_a_server_that_reports_and_has_its_files() {
        let fault = ServerFault::new(ServerFaultKind::Finding, "cause", "remedy");
        let now = Instant::now();
        let long_ago = now.checked_sub(Duration::from_secs(SILENT_AFTER_S + 1));
        for (reported_at, fault, expected) in
            [(Some(now), None, true), (long_ago, None, false), (Some(now), Some(fault), false)]
        {
            let facts = ServerFacts { fault, ..ServerFacts::default() };
            let server = ProbedServer { reported_at, facts, ..ProbedServer::default() };
            assert_eq!(can_be_probed(&server), expected, "{server:?}");
        }
    }
}
