//! Stores the reports of VPN servers in the ledger.

use std::net::IpAddr;
use std::time::Instant;

use jeton_api::json::enforcement::{EnforcementReport, ReportWriter, ServerFacts};
use jeton_api::json::servers::{MachineName, node_beside};
use jeton_core::token::UnixSeconds;
use jeton_ledger::{
    AccessChange, REPORT_LEN_MAX, RevocationPosition, SERVERS_MAX, ServerName, ServerReport,
};
use jeton_openvpn::probe::ProbeOutcome;

use super::confirmation::{SILENT_AFTER_S, parse_facts};
use super::error::{EnforcementError, INSTANCES_MAX};
use super::machines::{machine_and_file, servers_on_machine};
use super::startup;
use super::state::Coordinator;

impl Coordinator {
    /// Stores the report of a server on another `machine`, which has sent it from that address, or
    /// else beside this node. Returns the position since which revoked devices have to be
    /// disconnected again, if any.
    pub async fn store_report(
        &self,
        writer: ReportWriter,
        machine: Option<(&MachineName, IpAddr)>,
        report: &EnforcementReport,
    ) -> Result<Option<RevocationPosition>, EnforcementError> {
        let owner = match machine {
            Some((machine, _)) => machine.to_string(),
            None => self.ledger.status().node_id.to_string(),
        };
        let server: ServerName = format!("{owner}/{}", report.server).parse()?;

        let mut records = self.probes.lock().await;
        let state = self.ledger.copy().state;
        if !state.servers().contains_key(&server) {
            if servers_on_machine(&state, &owner) >= INSTANCES_MAX
                || state.servers().len() >= SERVERS_MAX
            {
                return Err(EnforcementError::Full);
            }
            if machine.is_none()
                && let Some(former) =
                    former_name(state.servers().keys(), &report.server, self.is_only_host())
            {
                self.ledger.change_access(AccessChange::ForgetServer(former.clone())).await?;
            }
        }

        let mut was_probed = false;
        if let Some(stored) = state.servers().get(&server).and_then(parse_facts) {
            let probe = stored.probe.unwrap_or_default();
            was_probed = stored.identity.is_some_and(|identity| identity.process.is_some())
                || probe.pending_from.is_some()
                || matches!(probe.outcome, Some(ProbeOutcome::Inconclusive(_)));
            records.remotes.restore(probe.remotes);
        }
        let (obstacle, remotes) = (records.obstacle, records.remotes.status(Instant::now()));
        let probed = records.servers.entry(server.clone()).or_default();
        probed.schedule.was_probed |= was_probed;
        let last_report = probed.reported_at.replace(Instant::now());
        let was_reporting = last_report.is_some_and(|at| at.elapsed().as_secs() < SILENT_AFTER_S);
        probed.address = machine.map(|(_, address)| address);
        probed.facts.clone_from(&report.facts);
        probed.facts.writer = Some(writer);
        probed.facts.probe = Some(probed.status(obstacle, remotes, &state));
        let is_repeat = state.servers().get(&server).is_some_and(|stored| {
            stored.position == report.position
                && parse_facts(stored).as_ref() == Some(&probed.facts)
        });
        if is_repeat && was_reporting && self.may_skip_entry() {
            self.repeated.lock().times.insert(server, self.ledger.now());
        } else {
            self.write_report(server.clone(), report.position, self.ledger.now(), &probed.facts)
                .await?;
            self.repeated.lock().times.remove(&server);
        }

        Ok(probed.schedule.disconnect_since.take())
    }

    /// Returns `true` if the service must not report a fault of its own at the local server with this
    /// `file`, because `jeton enforce` may be about to report.
    pub fn awaits_enforcer(&self, file: &str, is_root: bool) -> bool {
        let state = self.ledger.copy().state;
        let stored = state.servers().iter().find(|(name, _)| self.local_file(name) == Some(file));
        let writer = stored.and_then(|(_, report)| parse_facts(report)?.writer);
        startup::awaits_enforcer(writer, is_root, self.uptime())
    }

    /// Returns `true` if a repeated report need not be written.
    fn may_skip_entry(&self) -> bool {
        let status = self.ledger.status();
        let is_recent = self.repeated.lock().is_log_recent(status.applied, Instant::now());
        is_recent && status.ready.is_ok() && self.is_lone()
    }

    /// Returns when `server` last sent the report that the ledger has as `stored`.
    pub(super) fn reported_at(&self, server: &ServerName, stored: &ServerReport) -> UnixSeconds {
        self.repeated.lock().times.get(server).map_or(stored.at, |at| stored.at.max(*at))
    }

    /// Writes the times of the repeated reports, for another node or for the next start.
    pub async fn save_report_times(&self) {
        if self.repeated.lock().times.is_empty() {
            return;
        }
        let _storing = self.probes.lock().await;
        let times = self.repeated.lock().times.clone();
        let state = self.ledger.copy().state;
        for (server, at) in times {
            if let Some(stored) = state.servers().get(&server).filter(|stored| stored.at < at) {
                let report = ServerReport { at, ..stored.clone() };
                // Otherwise the next report of the server has the time.
                let _ = self.ledger.change_access(AccessChange::Report { server, report }).await;
            }
        }
        self.repeated.lock().times.clear();
    }

    pub(super) async fn write_report(
        &self,
        server: ServerName,
        position: RevocationPosition,
        at: UnixSeconds,
        facts: &ServerFacts,
    ) -> Result<(), EnforcementError> {
        let facts = match serde_json::to_string(facts) {
            Ok(facts) if facts.len() <= REPORT_LEN_MAX => facts,
            Ok(_) | Err(_) => return Err(EnforcementError::ReportTooLarge),
        };
        let report = ServerReport { position, at, facts };
        Ok(self.ledger.change_access(AccessChange::Report { server, report }).await?)
    }
}

/// Returns the entry that the server with this `file` had beside this node before a restore gave the
/// node a new id, if no other server can own that entry.
///
/// Nearly every server is called `server.conf`. So unless this node `is_only_host` and just one entry
/// fits, an entry may belong to a server that still runs elsewhere. Only `enforce remove` drops it.
fn former_name<'a>(
    names: impl IntoIterator<Item = &'a ServerName>,
    file: &str,
    is_only_host: bool,
) -> Option<&'a ServerName> {
    let mut fitting = names.into_iter().filter(|name| {
        machine_and_file(name).1 == Some(file) && node_beside(name.as_str()).is_some()
    });
    let first = fitting.next()?;
    (is_only_host && fitting.next().is_none()).then_some(first)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn takes_over_an_entry_only_if_it_can_have_no_other_owner() {
        const OLD: &str = "000000000000000a/server.conf";
        const OTHER: &str = "000000000000000b/server.conf";
        for (case, names, is_only_host, expected) in [
            ("a restored machine", &[OLD][..], true, Some(OLD)),
            ("with a second server", &["000000000000000a/tcp.conf", OLD], true, Some(OLD)),
            ("with a gateway", &["gateway/server.conf", OLD], true, Some(OLD)),
            ("only a gateway", &["gateway/server.conf"], true, None),
            ("the survivor of a cluster", &[OLD, OTHER], true, None),
            ("a new member", &[OLD], false, None),
        ] {
            let names: Vec<ServerName> = names.iter().map(|name| name.parse().unwrap()).collect();
            let found = former_name(&names, "server.conf", is_only_host);
            assert_eq!(found.map(ServerName::as_str), expected, "{case}");
        }
    }
}
