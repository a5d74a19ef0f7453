//! What the running servers show: whether they refuse revoked devices, and who is connected. Pure.

use std::collections::BTreeSet;

use jeton_api::json::connections::{SocketLoss, SocketState};
use jeton_api::json::servers::{Proof, ServerConfirmation, ServerInfo, ServerState};
use jeton_api::json::ways_in::{WayIn, WayInKind};
use jeton_openvpn::findings::ServerAdmission;
use jeton_openvpn::server::Restart;

use super::doubt::{Doubt, Limitation};
use super::facts::AccessFacts;
use super::owners::TunnelClaim;
use super::reasons::{OpenTunnel, Reasons, UnmanagedServer};
use super::survey::{TunnelScope, TunnelSurvey};
use super::verdict::VerdictSubject;
use crate::enforce::coordinator::ServerRun;
use crate::people::connections::{GATE_STATUS, ServerTunnels};

/// What is known of the servers for which this node speaks.
#[derive(Debug, Default)]
pub(crate) struct ServerEvidence {
    pub(crate) confirmation: ServerConfirmation,
    runs: Vec<ServerRun>,
    /// Without the servers that are stopped, unless their sockets answer.
    pub(crate) lists: Vec<ServerTunnels>,
    /// A stopped server has no tunnels, and reads its files before it admits a client.
    stopped: BTreeSet<String>,
}

impl ServerEvidence {
    /// `local` are the servers of this machine.
    pub(crate) fn new(
        confirmation: ServerConfirmation,
        runs: Vec<ServerRun>,
        mut lists: Vec<ServerTunnels>,
        local: &[ServerAdmission],
    ) -> Self {
        let stopped = stopped_servers(&runs, &lists, local);
        // A copy of a configuration names the status file of the server that runs.
        lists.retain(|list| {
            !stopped.contains(&list.server) || list.socket == Some(SocketState::Answered)
        });
        Self { confirmation, runs, lists, stopped }
    }

    /// Returns the addresses in the profiles at which a server accepts revoked devices.
    pub(super) fn unmanaged(&self, facts: &AccessFacts) -> Vec<UnmanagedServer> {
        if Limitation::ServerNotManaged.is_among(&facts.ignore) {
            return Vec::new();
        }
        let mut all: Vec<UnmanagedServer> = Vec::new();
        for remotes in self.runs.iter().map(|run| &run.remotes) {
            let takes_our_place = remotes.is_only_host && !facts.servers.is_empty();
            for &address in &remotes.accepting {
                if all.iter().all(|known| known.address != address) {
                    all.push(UnmanagedServer { address, takes_our_place });
                }
            }
        }
        all
    }

    /// Returns `true` if a probe refutes `doubt`. Unless the subject `has_only_devices` from jeton,
    /// the process must also be known to run with the present lines.
    pub(super) fn has_refuted(
        &self,
        doubt: &Doubt,
        facts: &AccessFacts,
        has_only_devices: bool,
    ) -> bool {
        let Doubt::NotRestarted { server, is_certain: false, .. } = doubt else { return false };
        let has_lines = facts.server(server).is_some_and(|it| it.restart == Restart::KeysUnknown);
        (has_only_devices || has_lines)
            && self.confirmation.all().any(|it| it.label == *server && it.proof == Proof::Handshake)
    }

    /// Adds whether each server refuses the revoked devices of `subject`.
    pub(super) fn judge_refusal(
        &self,
        subject: &VerdictSubject,
        facts: &AccessFacts,
        reasons: &mut Reasons,
    ) {
        reasons.unmanaged = self.unmanaged(facts);
        if self.runs.iter().any(|run| run.remotes.is_pending)
            && !Limitation::ServerNotManaged.is_among(&facts.ignore)
        {
            reasons.add_doubt(Doubt::RemotesPending);
        }

        for server in self.confirmation.all() {
            // Only the password counts where a server asks for no certificate.
            let takes_only_passwords = server.state == ServerState::Failed
                && facts.server(&server.label).is_some_and(|own| own.ignores_certificates);
            match (subject, server.open_way()) {
                (VerdictSubject::User(_), Some(_)) if takes_only_passwords => {}
                // The server's CRL shows whether it has a revocation of the PKI.
                (VerdictSubject::PkiDevice(_), Some(WayIn { cause, remedy, .. })) => {
                    reasons.add_doubt(Doubt::NotConfirmed { cause, remedy });
                }
                (_, Some(way)) => reasons.open_ways.push(way),
                (_, None) if self.stopped.contains(&server.label) => {}
                (_, None) if self.is_report_enough(server, facts) => {}
                (_, None) => reasons.doubts.extend(missing_proof(server)),
            }
        }
        if !self.confirmation.servers.is_empty() {
            return;
        }

        // Without a test device, the evidence is a process that runs with the file of the CRL.
        for server in &facts.servers {
            if !server.is_running && !self.stopped.contains(&server.name) {
                reasons.add_doubt(Doubt::NoProcess { server: server.name.clone() });
            }
        }
        if facts.servers.is_empty() || subject.is_from_jeton() {
            reasons.add_doubt(Doubt::NoServer);
        }
    }

    /// Returns `true` if the administrator accepts the confirmation of `server` without a probe.
    ///
    /// A pod has neither root nor OpenVPN, so it can never probe. If no node is on the same host as
    /// a server, ignoring `server-elsewhere` therefore means relying on the servers' own reports.
    fn is_report_enough(&self, server: &ServerInfo, facts: &AccessFacts) -> bool {
        server.state == ServerState::Confirmed
            && Limitation::ServerElsewhere.is_among(&facts.ignore)
            && facts.servers.is_empty()
            && self.runs.iter().all(|run| run.node.is_none())
            && self.runs.iter().any(|run| run.label == server.label && run.has_no_prober)
    }

    /// Adds the tunnels in `scopes` that are or may be left. A list outweighs the remark of its
    /// server, which knows no users.
    pub(super) fn judge_tunnels(
        &self,
        subject: &VerdictSubject,
        scopes: &[TunnelScope],
        survey: &TunnelSurvey<'_>,
        reasons: &mut Reasons,
    ) {
        let counts = |list: &&ServerTunnels| {
            !scopes.is_empty() && (!subject.is_from_jeton() || self.can_refute_remark(list))
        };
        let lists: Vec<_> = self.lists.iter().filter(counts).collect();

        for ServerInfo { label, tunnels_left, .. } in self.confirmation.all() {
            if let Some(remark) = tunnels_left
                && !self.stopped.contains(label)
                && lists.iter().all(|list| list.server != *label)
            {
                let (server, remark) = (label.clone(), remark.clone());
                reasons.add_doubt(Doubt::ServerRemark { server, remark });
            }
        }
        for list in lists {
            for scope in scopes {
                add_claims(list, scope, survey, reasons);
            }
            add_socket(list, reasons);
        }
    }

    /// Returns `true` if the server of `list` has a remark, and the list can say more. No list shows
    /// the tunnel of a device whose user the ledger has lost.
    fn can_refute_remark(&self, list: &ServerTunnels) -> bool {
        let has_remark = |it: &ServerInfo| it.label == list.server && it.tunnels_left.is_some();
        list.socket.is_some()
            && self.confirmation.all().any(has_remark)
            && !self.runs.iter().any(|run| run.label == list.server && run.has_unknown_users)
    }
}

/// Returns the `lists` that count after the servers were asked. Each `local` server has one. For
/// another machine that has not answered, its own report counts instead.
pub(crate) fn asked_lists(
    mut lists: Vec<ServerTunnels>,
    local: &[ServerAdmission],
) -> Vec<ServerTunnels> {
    lists.retain(|list| {
        list.socket.is_some() || is_local(list, local) || list.server == GATE_STATUS
    });
    for own in local {
        if lists.iter().all(|list| list.server != own.name) {
            lists.push(ServerTunnels { server: own.name.clone(), ..ServerTunnels::default() });
        }
    }
    lists
}

/// Returns `true` if a `local` server has given no list yet, and may give one if it is asked again.
pub(crate) fn may_still_answer(lists: &[ServerTunnels], local: &[ServerAdmission]) -> bool {
    lists.iter().any(|list| {
        is_local(list, local) && matches!(list.socket, None | Some(SocketState::Held { .. }))
    })
}

fn is_local(list: &ServerTunnels, local: &[ServerAdmission]) -> bool {
    local.iter().any(|own| own.name == list.server)
}

/// Returns the servers that certainly do not run. jeton may be unable to see a process, so it also
/// has to see another server of that machine, or to find that nothing listens.
fn stopped_servers(
    runs: &[ServerRun],
    lists: &[ServerTunnels],
    local: &[ServerAdmission],
) -> BTreeSet<String> {
    let run_of = |label: &str| runs.iter().find(|run| run.label == label);
    // The name of each server, its machine unless that is this one, and whether it has a process.
    let mut servers = Vec::new();
    for server in local {
        let has_process = run_of(&server.name).is_some_and(|run| run.process.is_some());
        servers.push((server.name.as_str(), None, server.has_process || has_process));
    }
    for run in runs.iter().filter(|run| local.iter().all(|server| server.name != run.label)) {
        servers.push((run.label.as_str(), run.machine.as_deref(), run.process.is_some()));
    }

    let mut stopped = BTreeSet::new();
    for (label, machine, _) in servers.iter().filter(|(_, _, has_process)| !has_process) {
        let sees_processes = servers.iter().any(|(_, other, runs)| other == machine && *runs);
        let list = lists.iter().find(|list| list.server == *label);
        let has_stopped = list.is_some_and(|list| list.loss == Some(SocketLoss::ServerStopped));
        let answers = list.is_some_and(|list| list.socket == Some(SocketState::Answered));
        let is_absent = !answers && run_of(label).is_some_and(|run| run.is_absent);
        if sees_processes || has_stopped || is_absent {
            stopped.insert((*label).to_owned());
        }
    }
    stopped
}

/// Returns why a server that has written a revocation was not seen to refuse.
fn missing_proof(server: &ServerInfo) -> Option<Doubt> {
    if server.proof == Proof::Handshake {
        return None;
    }
    let reason = server.no_proof.as_deref().unwrap_or("no handshake was tried");
    let remedy = server.remedy.as_ref().map(|remedy| format!("; {remedy}")).unwrap_or_default();
    Some(Doubt::NotTested {
        server: server.label.clone(),
        reason: format!("{reason}{remedy}"),
        is_unfinished: server.state == ServerState::Pending,
    })
}

/// Adds the tunnels of `list` that are up, and that are or may be in `scope`.
fn add_claims(
    list: &ServerTunnels,
    scope: &TunnelScope,
    survey: &TunnelSurvey<'_>,
    reasons: &mut Reasons,
) {
    let mut names = Vec::new();
    for (found, claim) in survey.claimed(scope) {
        if found.list.server != list.server || found.tunnel.is_closed {
            continue;
        }
        let (server, user) = (list.server.clone(), scope.user.clone());
        match claim {
            TunnelClaim::Own => {
                // Nothing can ask the server of a mere status file for a newer list.
                let socket = list.socket.clone().filter(|_| server != GATE_STATUS);
                let tunnel = OpenTunnel { server, user, socket };
                if !reasons.connected.contains(&tunnel) {
                    reasons.connected.push(tunnel);
                }
            }
            TunnelClaim::AnyDevice => reasons.add_doubt(Doubt::MayBeConnected { server, user }),
            TunnelClaim::Login(holder) => {
                let (holder, device) = (holder.clone(), survey.device_name(found.tunnel));
                reasons.add_doubt(Doubt::BlockedLogin { server, user, holder, device });
            }
            TunnelClaim::Possible => names.push(found.tunnel.name.clone()),
        }
    }
    if !names.is_empty() {
        reasons.add_doubt(Doubt::UnknownTunnels { server: list.server.clone(), names });
    }
}

/// Adds what keeps jeton from listing or closing the tunnels of a server.
fn add_socket(list: &ServerTunnels, reasons: &mut Reasons) {
    // That file is no server: its server has a list of its own, or is a doubt.
    if list.server == GATE_STATUS {
        return;
    }
    let server = list.server.clone();
    match &list.socket {
        Some(SocketState::Answered) => {}
        // The way in of a known tunnel has the same text as its remedy.
        Some(SocketState::Unusable(_))
            if reasons.connected.iter().any(|it| it.server == server) => {}
        Some(SocketState::Unusable(why)) => {
            reasons.add_doubt(Doubt::SocketUnusable { server, why: why.clone() });
        }
        Some(SocketState::Held { cause, remedy }) => {
            let cause = format!("no tunnel of {server} can be closed: {cause}");
            reasons.open_ways.push(WayIn::new(WayInKind::Device, cause, remedy));
        }
        None => reasons.add_doubt(Doubt::NoList { server }),
    }
}
