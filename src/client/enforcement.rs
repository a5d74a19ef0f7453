//! The client of `jeton enforce`. It has no admin key and no token.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use jeton_access::enforce::{EnforcementSettings, ProbeSource, ReportDelivery, StateSource};
use jeton_api::json::connections::{ConnectionOrders, ConnectionReport};
use jeton_api::json::enforcement::{
    AdoptionRequest, CREDENTIAL_PREFIX, DesiredState, DesiredStateQuery, ENFORCE_PATH,
    EnforcementReport, LOCAL_CREDENTIAL,
};
use jeton_api::json::probe::{ProbeJob, ProbeQuery, ProbeResult};
use jeton_api::json::ways_in::{PkiQuery, PkiRequests};
use jeton_core::failure::Failure;
use jeton_core::os::input;
use jeton_core::token::AdminRole;
use jeton_ledger::RevocationPosition;
use jeton_service::node::config::Config;
use serde::Serialize;
use serde::de::DeserializeOwned;
use zeroize::Zeroizing;

use super::endpoint::{Endpoint, NodeUrl};
use super::work_feed::WorkFeed;
use super::{AdminClient, Credential, own_node};

/// How long one of several nodes may take to begin its answer before the next one is asked.
const FAILOVER_AFTER: Duration = Duration::from_secs(4);

/// A client of the node on this machine, or of any of several others.
pub(crate) struct EnforcementClient {
    nodes: Vec<AdminClient>,
    /// The index of the node that is asked first.
    current: Arc<AtomicUsize>,
    /// The configuration of the node on this machine.
    local: Option<Config>,
    settings: EnforcementSettings,
}

fn client(endpoint: Endpoint, credential: &str) -> AdminClient {
    let credential = Credential::Token(Zeroizing::new(credential.to_owned()));
    AdminClient::with_credential(endpoint, credential)
}

impl EnforcementClient {
    /// Creates a client of the node on this machine.
    pub(crate) fn local(config: &Config, settings: EnforcementSettings) -> Self {
        let nodes = vec![client(Endpoint::Socket(config.admin.socket.clone()), LOCAL_CREDENTIAL)];
        Self { nodes, current: Arc::default(), local: Some(config.clone()), settings }
    }

    /// Creates a client of the nodes at `urls`, with the credential in `file`.
    pub(crate) fn remote(
        urls: &[NodeUrl],
        file: &Path,
        settings: EnforcementSettings,
    ) -> Result<Self, Failure> {
        let hint = "`jeton enforce add NAME` prints one, on a machine with the admin key";
        let text =
            input::secret(file, input::KEY_MAX).map_err(Failure::cannot("read", file, hint))?;
        let credential = text.trim();
        if !credential.starts_with(CREDENTIAL_PREFIX)
            || !credential.bytes().all(|b| b.is_ascii_graphic())
        {
            let what = format!("{} is not the credential of a VPN server", file.display());
            return Err(Failure::say(
                what,
                format!("an admin token cannot report on a VPN server; {hint}"),
            ));
        }
        let nodes = urls.iter().map(|url| client(Endpoint::Url(url.clone()), credential)).collect();
        Ok(Self { nodes, current: Arc::default(), local: None, settings })
    }

    /// Starts the long poll, on a connection of its own.
    pub(crate) fn work_feed(&self) -> Result<WorkFeed, Failure> {
        WorkFeed::start(&self.nodes, Arc::clone(&self.current), ENFORCE_PATH)
    }

    /// Reports who is connected. Returns what the node wants.
    pub(crate) fn report_connections(
        &self,
        report: &ConnectionReport,
    ) -> Result<ConnectionOrders, Failure> {
        self.post("connections", report)
    }

    /// Returns `true` if the node of this machine says that other machines have VPN servers.
    pub(crate) fn knows_other_machines(&self) -> bool {
        self.post("has-machines", &()).unwrap_or(false)
    }

    /// Returns the revocations that are recorded for the PKI, unless the sender of `query` has them.
    pub(crate) fn pki_requests(&self, query: &PkiQuery) -> Result<Option<PkiRequests>, Failure> {
        self.post("pki", query)
    }

    /// Asks each node in turn until one answers.
    fn post<T: DeserializeOwned>(&self, path: &str, body: &impl Serialize) -> Result<T, Failure> {
        // Root must not take the desired state from another user who listens in place of the node.
        if let Some(config) = &self.local {
            own_node(config)?;
        }

        let mut result = Err(Failure::say("the URL of the service is missing", "--node URL"));
        let first = self.current.load(Ordering::Relaxed);
        let count = self.nodes.len();
        for (at, node) in self.nodes.iter().enumerate().cycle().skip(first).take(count) {
            let request =
                node.agent.post(format!("{}{ENFORCE_PATH}/{path}", node.endpoint.origin()));
            let limit = (count > 1).then_some(FAILOVER_AFTER);
            let request = request.config().timeout_recv_response(limit).build();
            result = node.send(AdminRole::Viewer, request, body).map_err(Failure::from);
            if result.is_ok() {
                self.current.store(at, Ordering::Relaxed);
                break;
            }
        }
        result
    }
}

impl ProbeSource for EnforcementClient {
    fn probe_jobs(&self, query: ProbeQuery) -> Result<Vec<ProbeJob>, Failure> {
        self.post("probes", &query)
    }

    fn finish_probe(&self, result: ProbeResult) -> Result<(), Failure> {
        self.post("probe-result", &result)
    }
}

impl StateSource for EnforcementClient {
    fn settings(&self) -> EnforcementSettings {
        self.settings.clone()
    }

    fn desired_state(&self, query: &DesiredStateQuery) -> Result<Option<DesiredState>, Failure> {
        self.post("orders", query)
    }

    fn adopt(&self, request: &AdoptionRequest) -> Result<(), Failure> {
        self.post("hand-back", request)
    }

    fn report(&self, report: &EnforcementReport) -> Result<ReportDelivery, Failure> {
        self.post::<Option<RevocationPosition>>("report", report).map(ReportDelivery::from)
    }
}
