//! Fetches the probes that are due from the node of this machine, and tries them.
//!
//! Each probe has a thread of its own, so a silent server delays neither a disconnection nor the
//! confirmation of another server.

use std::path::PathBuf;
use std::thread;
use std::time::Duration;

use jeton_api::json::probe::{ProbeJob, ProbeQuery, ProbeResult};
use jeton_core::failure::Failure;
use jeton_ledger::SERVERS_MAX;
use jeton_net::wake::{HELPER_RECHECK, Waiter};
use jeton_openvpn::probe::{ProbeObstacle, ProbeOutcome, knock, remotes, trial};
use jeton_openvpn::server::{VpnServer, openvpn_program};

use super::enforcer::instance_names;
use super::{probe_leftovers, server_identity};

/// How long an acceptance is held back. If an installer has just overwritten the CRL file, the node
/// learns in this time that jeton has restored the file, and asks for another probe.
const ACCEPTANCE_DELAY: Duration = Duration::from_millis(700);

/// Where the probes come from, and where their results go.
pub trait ProbeSource: Sync {
    fn probe_jobs(&self, query: ProbeQuery) -> Result<Vec<ProbeJob>, Failure>;

    fn finish_probe(&self, result: ProbeResult) -> Result<(), Failure>;
}

/// Probes the servers that report to one node.
pub struct Prober<'a, S> {
    pub source: &'a S,
    /// The configuration files of the servers on this machine. The node cannot name another file.
    pub servers: &'a [PathBuf],
    /// Why this process must not probe.
    pub obstacle: Option<ProbeObstacle>,
}

impl<S: ProbeSource> Prober<'_, S> {
    /// Runs until `waiter` is stopped, and passes each outcome to `observe`.
    pub fn run(&self, mut waiter: Waiter, observe: &(impl Fn(&ProbeJob, &ProbeOutcome) + Sync)) {
        thread::scope(|scope| {
            let mut threads: Vec<thread::ScopedJoinHandle<'_, ()>> = Vec::new();
            while !waiter.is_stopped() {
                // The enforcement loops report a node that does not answer.
                let query = ProbeQuery { obstacle: self.current_obstacle() };
                let jobs = self.source.probe_jobs(query).unwrap_or_default();

                threads.retain(|thread| !thread.is_finished());
                let room = if query.obstacle.is_some() { 0 } else { SERVERS_MAX - threads.len() };
                for job in jobs.into_iter().take(room) {
                    threads.push(scope.spawn(move || observe(&job, &self.carry_out(&job))));
                }
                waiter.wait(HELPER_RECHECK);
            }
        });
    }

    /// Returns why no probe is possible now.
    pub fn current_obstacle(&self) -> Option<ProbeObstacle> {
        self.obstacle.or_else(|| openvpn_program().is_none().then_some(ProbeObstacle::NoProgram))
    }

    fn carry_out(&self, job: &ProbeJob) -> ProbeOutcome {
        let reached = ProbeResult {
            server: job.server.clone(),
            id: job.id,
            outcome: ProbeOutcome::Reached,
            accepting: None,
            is_absent: false,
            knocked: Vec::new(),
        };
        if !job.knock_at.is_empty() {
            let servers: Vec<_> =
                self.servers.iter().flat_map(|file| VpnServer::read(file)).collect();
            let knocked = knock::run(&job.profiles.control, &job.knock_at, &servers);
            self.finish(ProbeResult { knocked, ..reached });
            return ProbeOutcome::Reached;
        }
        if let Some(have_accepted) = &job.remotes {
            let accepting = remotes::accepting(&job.profiles, have_accepted);
            self.finish(ProbeResult { accepting, ..reached });
            return ProbeOutcome::Reached;
        }

        let server = job.location.file.as_deref().and_then(|name| self.read_server(name));
        let mut outcome = trial::run(&job.profiles, &job.location, server.as_ref());
        let mut is_absent = false;
        if let ProbeOutcome::ControlFailed(_, failure) = &mut outcome {
            // The file may be a copy of a configuration on a machine that does not answer.
            is_absent = failure.proves_absence() && remotes::are_all_here(&job.profiles);
            failure.since = server.as_ref().and_then(server_identity::changed_at);
        }
        if matches!(outcome, ProbeOutcome::Accepted(_)) {
            thread::sleep(ACCEPTANCE_DELAY);
        }

        self.finish(ProbeResult { outcome: outcome.clone(), is_absent, ..reached });

        // Any other outcome is retried soon, and the server logs each visit to its socket.
        if let (ProbeOutcome::Refused, Some(server)) = (&outcome, &server) {
            // Without a socket, the handshakes time out.
            let _ = probe_leftovers::clear(server);
        }
        outcome
    }

    fn finish(&self, result: ProbeResult) {
        // The node repeats a probe whose result is lost.
        let _ = self.source.finish_probe(result);
    }

    fn read_server(&self, name: &str) -> Option<VpnServer> {
        let at = instance_names(self.servers).iter().position(|known| known == name)?;
        VpnServer::read(self.servers.get(at)?).ok()
    }
}
