//! What is in effect at the VPN servers, for `revoke`, the pages, the problems and the metrics.

use std::collections::BTreeMap;
use std::time::Duration;

use jeton_api::json::enforcement::ServerFacts;
use jeton_api::json::servers::{Proof, ServerConfirmation, ServerInfo, ServerState};
use jeton_core::token::UnixSeconds;
use jeton_ledger::{RevocationPosition, ServerName, ServerReport, State, Unready};
use jeton_net::wake::{self, POLL};
use tokio::time::Instant;

use super::machines::{machine_and_file, servers_on_machine};
use super::state::{Coordinator, GateFile};
use super::verdict::{ServerVerdict, verdict};

/// A server that has not reported for longer than this is silent, in seconds: three reports are
/// missing.
pub(super) const SILENT_AFTER_S: u64 = 30;

const CHECK_ENFORCE: &str = "start `jeton enforce` as root on that machine: `systemctl start \
    jeton-enforce`. If it runs, read its log; if the server is gone, run `jeton enforce remove NAME`";

const UNKNOWN_USERS: &str = "a revoked device whose user jeton no longer knows may still be \
                             connected; `jeton revoke --downloads --user NAME` disconnects it";

/// The revocations that a confirmation is about: the first and the last position.
type RevokedRange = (RevocationPosition, RevocationPosition);

impl Coordinator {
    /// Returns what is in effect of the revocations in `range`, or else of all so far.
    pub fn confirmation(&self, range: Option<RevokedRange>) -> ServerConfirmation {
        let state = self.ledger.copy().state;
        let position = state.access().position();
        let (first, last) = range.unwrap_or((position, position));

        let mut confirmation = ServerConfirmation::default();
        for (name, report) in self.expected_servers(&state) {
            confirmation.servers.push(self.server_info(&name, report, (first, last)));
        }
        for (path, file) in self.files.lock().iter() {
            confirmation.files.extend(judge_file(path.clone(), file, last));
        }

        let is_proven = confirmation.all().all(|server| server.proof == Proof::Handshake);
        if is_proven && !confirmation.servers.is_empty() {
            confirmation.proof = Proof::Handshake;
        }
        confirmation
    }

    /// Returns the confirmation once waiting would not change it, or after `wait`.
    pub async fn confirmation_within(
        &self,
        range: Option<RevokedRange>,
        wait: Duration,
    ) -> ServerConfirmation {
        let deadline = Instant::now() + wait;
        let mut reports = self.work.watch();
        loop {
            let confirmation = self.confirmation(range);
            if confirmation.is_settled() || Instant::now() >= deadline {
                return confirmation;
            }
            let left = deadline.saturating_duration_since(Instant::now());
            wake::changed(&mut reports, left.min(POLL)).await;
        }
    }

    /// Returns the servers that have to confirm, each with its last report.
    pub(super) fn expected_servers<'a>(
        &self,
        state: &'a State,
    ) -> BTreeMap<ServerName, Option<&'a ServerReport>> {
        let mut servers = BTreeMap::new();
        if !self.profiles.has_download_keys() {
            return servers;
        }

        let node_id = self.ledger.status().node_id;
        for file in self.servers.lock().keys() {
            if let Ok(name) = format!("{node_id}/{file}").parse() {
                servers.insert(name, None);
            }
        }

        for (name, report) in state.servers() {
            let (_, file) = machine_and_file(name);
            if file.is_some() {
                servers.insert(name.clone(), Some(report));
            }
        }

        // A credential stands for its machine until a server there reports.
        for machine in state.credentials().into_keys() {
            if servers_on_machine(state, machine.as_str()) == 0 {
                servers.insert(machine, None);
            }
        }
        servers
    }

    pub(super) fn server_info(
        &self,
        name: &ServerName,
        report: Option<&ServerReport>,
        range: RevokedRange,
    ) -> ServerInfo {
        let report = report
            .map(|stored| ServerReport { at: self.reported_at(name, stored), ..stored.clone() });
        let mut info = judge(name.to_string(), report.as_ref(), range, self.ledger.now());
        info.label = self.label(name).to_owned();
        if matches!(info.state, ServerState::Pending | ServerState::Silent)
            && let Err(Unready::Disk(fault)) = self.ledger.status().ready
        {
            let cause = format!("jeton cannot store the server's report, because {fault}");
            info.no_proof = info.no_proof.take().map(|_| cause.clone());
            info.cause = Some(cause);
            info.remedy = Some(fault.remedy().to_owned());
        }
        info
    }
}

fn confirmed(name: String) -> ServerInfo {
    ServerInfo {
        label: name.clone(),
        name,
        state: ServerState::Confirmed,
        proof: Proof::None,
        no_proof: None,
        cause: None,
        remedy: None,
        is_settled: true,
        tunnels_cut: 0,
        tunnels_left: None,
        reported_at: None,
    }
}

fn unconfirmed(name: String, state: ServerState, cause: &str, remedy: &str) -> ServerInfo {
    ServerInfo {
        state,
        cause: Some(cause.to_owned()),
        remedy: Some(remedy.to_owned()),
        is_settled: false,
        ..confirmed(name)
    }
}

pub(super) fn parse_facts(report: &ServerReport) -> Option<ServerFacts> {
    serde_json::from_str(&report.facts).ok()
}

/// Returns what the last report of a server says of the revocations in a range. An old report does
/// not count even for old revocations, because no process restores the server's files any more.
fn judge(
    name: String,
    report: Option<&ServerReport>,
    (first, last): RevokedRange,
    now: UnixSeconds,
) -> ServerInfo {
    let Some((report, facts)) = report.zip(report.and_then(parse_facts)) else {
        return unconfirmed(name, ServerState::Silent, "it has never reported", CHECK_ENFORCE);
    };
    let silence = now.get().saturating_sub(report.at.get());
    let is_current = report.position >= last;

    let mut info = match verdict(&facts, last) {
        _ if silence > SILENT_AFTER_S => {
            let cause = format!(
                "`jeton enforce` has stopped or cannot reach jeton, so no new block or revocation \
                 takes effect there (no report for {silence} s)"
            );
            unconfirmed(name, ServerState::Silent, &cause, CHECK_ENFORCE)
        }
        ServerVerdict::NotInEffect { fault, is_settled } => ServerInfo {
            is_settled: is_current && is_settled,
            ..unconfirmed(name, ServerState::Failed, &fault.cause, &fault.remedy)
        },
        _ if !is_current => {
            let cause = format!("it has not confirmed this yet, and last reported {silence} s ago");
            unconfirmed(name, ServerState::Pending, &cause, CHECK_ENFORCE)
        }
        ServerVerdict::Probing => {
            let cause = "its files are written, but the test handshake has not finished yet";
            ServerInfo {
                no_proof: Some("the test handshake has not finished yet".to_owned()),
                ..unconfirmed(name, ServerState::Pending, cause, "wait a few seconds")
            }
        }
        ServerVerdict::Written { reason, remedy } => ServerInfo {
            no_proof: Some(reason),
            remedy: remedy.map(str::to_owned),
            ..confirmed(name)
        },
        ServerVerdict::Confirmed => ServerInfo { proof: Proof::Handshake, ..confirmed(name) },
    };

    if info.state == ServerState::Confirmed && facts.probe.is_some_and(|it| it.remotes.is_pending) {
        info.is_settled = false;
    }
    info.reported_at = Some(report.at);
    info.tunnels_left = facts.tunnels_left;
    for disconnection in facts.disconnections.iter().filter(|entry| entry.position >= first) {
        info.tunnels_cut = info.tunnels_cut.saturating_add(disconnection.tunnels);
        if disconnection.is_partial {
            info.tunnels_left.get_or_insert_with(|| UNKNOWN_USERS.to_owned());
        }
    }
    info
}

/// Returns the state of a file in `[gate]`, unless it has all revocations up to `last`.
fn judge_file(path: String, file: &GateFile, last: RevocationPosition) -> Option<ServerInfo> {
    if let Some(fault) = &file.facts.fault {
        return Some(unconfirmed(path, ServerState::Failed, &fault.cause, &fault.remedy));
    }
    if file.position < last {
        let cause = "jeton has not written the file yet";
        return Some(unconfirmed(path, ServerState::Pending, cause, "see `jeton status`"));
    }
    None
}

#[cfg(test)]
mod tests {
    use jeton_api::json::enforcement::Disconnection;
    use jeton_openvpn::server::{ServerFault, ServerFaultKind};

    use super::*;

    #[test]
    fn only_a_recent_report_of_the_position_without_a_fault_confirms() {
        let fault = |kind| Some(ServerFault::new(kind, "cause", "remedy"));
        let cut =
            |at| Disconnection { position: RevocationPosition(at), tunnels: 2, is_partial: false };
        for (position, at, fault, state, is_settled) in [
            (8, 70, None, ServerState::Confirmed, true),
            (7, 100, None, ServerState::Pending, false),
            (8, 69, None, ServerState::Silent, false),
            (8, 100, fault(ServerFaultKind::Passing), ServerState::Failed, false),
            (8, 100, fault(ServerFaultKind::Restart), ServerState::Failed, true),
            (7, 100, fault(ServerFaultKind::Restart), ServerState::Failed, false),
        ] {
            let facts = ServerFacts {
                fault,
                disconnections: vec![cut(5), cut(6), cut(7)],
                ..ServerFacts::default()
            };
            let (at, facts) = (UnixSeconds::new(at), serde_json::to_string(&facts).unwrap());
            let report = ServerReport { position: RevocationPosition(position), at, facts };
            let range = (RevocationPosition(6), RevocationPosition(8));
            let info = judge(String::new(), Some(&report), range, UnixSeconds::new(100));
            assert_eq!((info.state, info.is_settled, info.tunnels_cut), (state, is_settled, 4));
        }
    }

    #[test]
    fn a_file_is_done_once_it_has_the_position_without_a_fault() {
        let fault = ServerFault::new(ServerFaultKind::Passing, "cause", "remedy");
        for (position, fault, expected) in [
            (8, None, None),
            (7, None, Some(ServerState::Pending)),
            (8, Some(fault), Some(ServerState::Failed)),
        ] {
            let facts = ServerFacts { fault, ..ServerFacts::default() };
            let file = GateFile { position: RevocationPosition(position), facts };
            let info = judge_file(String::new(), &file, RevocationPosition(8));
            assert_eq!(info.map(|info| info.state), expected);
        }
    }
}
