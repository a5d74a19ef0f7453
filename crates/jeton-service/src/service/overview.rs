//! The state of the service, its VPN servers and its users, on one screen.

use jeton_access::enforce::instance_names;
use jeton_access::people::People;
use jeton_api::json::people::{Overview, ProblemInfo, ServerOverview};
use jeton_ledger::raft::DailyBackups;
use jeton_openvpn::findings::FindingName;

use super::Service;
use super::health::causes::without_consequences;
use super::health::survey::SurveyFor;

impl Service {
    pub(crate) async fn overview(&self, people: &People, asker: SurveyFor) -> Overview {
        let members = self.cluster.members().await;
        let sign_in = self.sign_in.overview().await;
        let provider_error = sign_in.as_ref().and_then(|provider| provider.problem.clone());
        let survey = self.full_survey(people, provider_error, asker).await;
        let problems = self.raised(self.problems(&members, &survey));
        let problems = without_consequences(&problems, &self.coordinator.standings());

        Overview {
            version: env!("CARGO_PKG_VERSION").to_owned(),
            ready: self.ledger.status().ready.is_ok(),
            nodes: members.members.len(),
            certificate_expires_at: self.certificate_expires_at(),
            certificate_is_placeholder: self
                .certificate
                .as_ref()
                .is_some_and(|served| served.is_placeholder()),
            links: self.link_overview(),
            profiles: self.profile_overview(),
            servers: self.server_overviews(),
            users: people.users().count(),
            blocked: people.users().filter(|person| person.is_blocked).count(),
            invited: people.users().filter(|person| person.is_invited()).count(),
            devices: people.devices().filter(|device| device.is_working()).count(),
            due: people.devices().filter(|device| device.is_due).count(),
            // This fails only if the node is stopping.
            unassigned: self.access.unassigned_task(people).await.unwrap_or_default(),
            connections: self.people_sources.connections.total(),
            sign_in,
            alerts: self.alert_overview(),
            last_backup: self.backups.get().and_then(DailyBackups::last_archive),
            problems: problems.into_iter().map(ProblemInfo::from).collect(),
        }
    }

    /// Returns the servers that confirm revocations or report connections.
    fn server_overviews(&self) -> Vec<ServerOverview> {
        let lacking = self.servers_lacking_pki_revocations();
        let mut counts = self.people_sources.connections.counts();
        let mut servers = Vec::new();
        for server in self.coordinator.confirmation(None).servers {
            servers.push(ServerOverview {
                revocations: Some(server.state),
                lacks_pki_revocations: lacking.contains(&server.label),
                connections: counts.remove(&server.label).flatten(),
                name: server.label,
            });
        }
        for (name, connections) in counts {
            let lacks_pki_revocations = lacking.contains(&name);
            servers.push(ServerOverview {
                name,
                revocations: None,
                lacks_pki_revocations,
                connections,
            });
        }
        servers
    }

    /// Returns the names of the servers of this machine that admit a revoked certificate of a PKI.
    fn servers_lacking_pki_revocations(&self) -> Vec<String> {
        let (settings, findings) = (self.people_sources.settings.load(), self.findings.load());
        let files = &settings.pki_places.servers;
        let mut names = Vec::new();
        for (name, file) in instance_names(files).into_iter().zip(files) {
            let file = std::path::absolute(file).ok();
            let mut of_server = findings.iter().filter(|finding| finding.server == file);
            if of_server.any(|finding| finding.name == FindingName::PkiRevocationsMissing) {
                names.push(name);
            }
        }
        names
    }
}
