//! The node's own enforcement loops. They keep the files in `[gate]` current, and the servers in
//! `[openvpn]` while no `jeton enforce` does. A node without the permissions reports what it lacks.

use std::future::pending;
use std::path::PathBuf;
use std::sync::Arc;

use jeton_access::enforce::coordinator::{Coordinator, EnforcementError, ProberKind, StateScope};
use jeton_access::enforce::{
    CrlWriter, EnforcementLoop, EnforcementSettings, EnforcementTarget, Enforcer, ProbeSource,
    Prober, ReportDelivery, RulesWriter, StateSource, instance_names,
};
use jeton_api::json::enforcement::{
    AdoptionRequest, DesiredState, DesiredStateQuery, EnforcementReport, ReportWriter,
};
use jeton_api::json::probe::{ProbeJob, ProbeQuery, ProbeResult};
use jeton_core::failure::Failure;
use jeton_net::wake::Waiter;
use jeton_openvpn::probe::ProbeObstacle;
use jeton_openvpn::server::{ManagementSettings, ServerFault};
use parking_lot::Mutex;
use rustix::process::geteuid;
use tokio::runtime::Handle;
use tokio::task::spawn_blocking;
use tokio_util::sync::CancellationToken;

use super::Runner;

impl Runner {
    /// Makes revocations wait for the configured servers and files from now on.
    pub(super) fn expect_enforcement(&self) {
        let servers = instance_names(&self.config.openvpn.config);
        let files = self.config.gate_crl.iter().chain(&self.config.gate_rules);
        let files = files.map(|path| path.display().to_string()).collect();
        self.service.coordinator.expect_reports(servers, files);
        self.service.coordinator.allow_probes(self.config.openvpn.probe);
    }

    /// Examines the checkpoints at the servers on this machine. A loop would send them only after
    /// the first link may have been served.
    pub(super) fn examine_checkpoints(&self) {
        let files = &self.config.openvpn.config;
        let settings = EnforcementSettings {
            ca_cert: self.ca_cert.lock().clone(),
            node_rules: self.config.gate_rules.clone(),
            ..EnforcementSettings::default()
        };
        for (name, file) in instance_names(files).into_iter().zip(files) {
            let mut enforcer = Enforcer::new(name, file.clone());
            enforcer.configure(&settings);
            if let Some(checkpoint) = enforcer.checkpoint() {
                self.ledger.rollback_guard().examine(checkpoint, &enforcer.name());
            }
        }
    }

    /// Runs a loop for each configured server and file, until the future is dropped.
    pub(super) async fn enforce(&self) {
        let stop = CancellationToken::new();
        let _stop_on_drop = stop.clone().drop_guard();

        let files = &self.config.openvpn.config;
        for (name, file) in instance_names(files).into_iter().zip(files) {
            self.spawn_loop(Enforcer::new(name, file.clone()), StateScope::Server, &stop);
        }
        if let Some(path) = &self.config.gate_crl {
            self.spawn_loop(CrlWriter::new(path.clone()), StateScope::Crl, &stop);
        }
        if let Some(path) = &self.config.gate_rules {
            self.spawn_loop(RulesWriter::new(path.clone()), StateScope::Rules, &stop);
        }
        self.spawn_prober(&stop);
        pending::<()>().await;
    }

    /// Returns what a thread waits for until `stop` is canceled.
    pub(super) fn waiter(&self, stop: &CancellationToken) -> Waiter {
        Waiter::new(self.service.coordinator.work.watch(), stop)
    }

    fn spawn_prober(&self, stop: &CancellationToken) {
        let source = self.coordinator_handle(stop);
        let servers = self.config.openvpn.config.clone();
        // Only root can start the test client as a user who cannot read the CA's key.
        let obstacle = (!geteuid().is_root()).then_some(ProbeObstacle::NoProber);
        let waiter = self.waiter(stop);
        spawn_blocking(move || {
            Prober { source: &source, servers: &servers, obstacle }.run(waiter, &|_, _| ());
        });
    }

    fn coordinator_handle(&self, stop: &CancellationToken) -> CoordinatorHandle {
        CoordinatorHandle {
            coordinator: Arc::clone(&self.service.coordinator),
            runtime: Handle::current(),
            stop: stop.clone(),
        }
    }

    fn spawn_loop(
        &self,
        target: impl EnforcementTarget + 'static,
        scope: StateScope,
        stop: &CancellationToken,
    ) {
        let source = NodeSource {
            node: self.coordinator_handle(stop),
            target_name: target.name(),
            scope,
            ca_cert: Arc::clone(&self.ca_cert),
            servers: self.config.openvpn.config.clone(),
            named_pkis: self.config.pki_places().dirs,
            node_rules: self.config.gate_rules.clone(),
            management: self.config.openvpn.management.clone(),
            last_fault: Mutex::default(),
        };
        let waiter = self.waiter(stop);
        // A round fails only if the ledger does, and the ledger logs its own failures.
        spawn_blocking(move || {
            EnforcementLoop::new(&source, target).run(waiter, drop);
        });
    }
}

/// Lets a blocking thread call the coordinator of this node.
struct CoordinatorHandle {
    coordinator: Arc<Coordinator>,
    runtime: Handle,
    stop: CancellationToken,
}

impl CoordinatorHandle {
    /// Blocks until `work` is done, or until the node stops.
    fn wait_for<T>(
        &self,
        work: impl Future<Output = Result<T, EnforcementError>>,
    ) -> Result<T, Failure> {
        match self.runtime.block_on(self.stop.run_until_cancelled(work)) {
            Some(result) => Ok(result?),
            None => Err(Failure::say("jeton is stopping", "start it again")),
        }
    }
}

impl ProbeSource for CoordinatorHandle {
    fn probe_jobs(&self, query: ProbeQuery) -> Result<Vec<ProbeJob>, Failure> {
        self.wait_for(self.coordinator.probe_jobs(ProberKind::Node, query))
    }

    fn finish_probe(&self, result: ProbeResult) -> Result<(), Failure> {
        self.wait_for(self.coordinator.finish_probe(result))
    }
}

/// Connects one loop to the coordinator of this node.
struct NodeSource {
    node: CoordinatorHandle,
    target_name: String,
    scope: StateScope,
    /// A reload may change this path.
    ca_cert: Arc<Mutex<Option<PathBuf>>>,
    servers: Vec<PathBuf>,
    named_pkis: Vec<PathBuf>,
    node_rules: Option<PathBuf>,
    management: ManagementSettings,
    last_fault: Mutex<Option<ServerFault>>,
}

impl StateSource for NodeSource {
    fn settings(&self) -> EnforcementSettings {
        EnforcementSettings {
            ca_cert: self.ca_cert.lock().clone(),
            servers: self.servers.clone(),
            named_pkis: self.named_pkis.clone(),
            node_rules: self.node_rules.clone(),
            is_remote: false,
            management: self.management.clone(),
        }
    }

    fn desired_state(&self, query: &DesiredStateQuery) -> Result<Option<DesiredState>, Failure> {
        self.node.wait_for(self.node.coordinator.desired_state(query, self.scope))
    }

    fn adopt(&self, request: &AdoptionRequest) -> Result<(), Failure> {
        self.node.wait_for(self.node.coordinator.adopt(None, request)).inspect_err(|failure| {
            tracing::debug!(
                error = failure.reason(),
                "cannot import the revocations that a VPN server already has"
            );
        })
    }

    fn report(&self, report: &EnforcementReport) -> Result<ReportDelivery, Failure> {
        if self.scope != StateScope::Server {
            self.log_new_fault(report);
            self.node.coordinator.note_file(report);
            return Ok(ReportDelivery::Done);
        }

        if self.node.coordinator.revoked_position().is_none() {
            // No server has anything to confirm.
            return Ok(ReportDelivery::Done);
        }
        let coordinator = &self.node.coordinator;
        let is_premature_fault = report.facts.fault.is_some()
            && coordinator.awaits_enforcer(&self.target_name, geteuid().is_root());
        if is_premature_fault || self.is_paused() {
            return Ok(ReportDelivery::Postponed);
        }
        self.log_new_fault(report);
        let stored = coordinator.store_report(ReportWriter::Service, None, report);
        self.node.wait_for(stored).map(ReportDelivery::from)
    }

    fn is_paused(&self) -> bool {
        let coordinator = &self.node.coordinator;
        // Even if jeton can revoke no device, root keeps the server's CRL readable.
        let has_work = || geteuid().is_root() || coordinator.revoked_position().is_some();
        self.scope == StateScope::Server
            && (coordinator.has_external_enforcer(&self.target_name) || !has_work())
    }
}

impl NodeSource {
    fn log_new_fault(&self, report: &EnforcementReport) {
        let mut last_fault = self.last_fault.lock();
        if *last_fault == report.facts.fault {
            return;
        }
        last_fault.clone_from(&report.facts.fault);
        let Some(ServerFault { cause, remedy, .. }) = &report.facts.fault else { return };

        let name = &report.server;
        if self.scope == StateScope::Server {
            tracing::warn!(server = name, cause, remedy, "a VPN server may admit revoked devices");
        } else {
            tracing::error!(
                path = %name,
                error = cause,
                "cannot write which devices are revoked"
            );
        }
    }
}
