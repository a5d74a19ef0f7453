//! The state of the service, its VPN servers and its users, on one screen.

use jeton_core::problem::{Level, Problem};
use jeton_openvpn::findings::VpnFinding;

use super::Service;
use crate::base::api::cluster::Members;
use crate::base::api::people::{Overview, ProblemInfo, ServerOverview};
use crate::people::findings::check_people;
use crate::people::{People, binding};

impl Service {
    pub(crate) async fn overview(&self, people: &People) -> Overview {
        let members = self.membership_with_own_alarms().await;
        let mut problems = self.problems(people);
        problems.extend(self.access_faults(people).await.into_iter().map(|(_, fault)| fault));
        problems.extend(members.alarms.iter().map(Problem::fault));
        let sign_in = self.sign_in.overview().await;
        if let Some(problem) = sign_in.as_ref().and_then(|sign_in| sign_in.problem.as_ref()) {
            let remedy = "links and `jeton admin-link` still work; `jeton sign-in test` shows more";
            problems.push(Problem::fault(problem).with_remedy(remedy));
        }
        problems.sort_by_key(|problem| problem.level);

        Overview {
            version: env!("CARGO_PKG_VERSION").to_owned(),
            ready: self.ledger.status().ready.is_ok(),
            nodes: members.members.len(),
            certificate_expires_at: self.certificate_expires_at(),
            servers: self.server_overviews(members),
            users: people.users().count(),
            blocked: people.users().filter(|person| person.is_blocked).count(),
            invited: people.users().filter(|person| person.is_invited()).count(),
            devices: people.devices().filter(|device| device.is_working()).count(),
            due: people.devices().filter(|device| device.is_due).count(),
            connections: self.people_sources.connections.total(),
            sign_in,
            problems: problems.into_iter().map(ProblemInfo::from).collect(),
        }
    }

    /// Returns the problems of the VPN servers, the users and the certificate of the links.
    fn problems(&self, people: &People) -> Vec<Problem> {
        // The stored findings about users are older than `people`.
        let mut findings = self.findings.load().to_vec();
        findings.retain(|finding| !finding.name.is_about_people());
        findings.extend(check_people(people, &self.people_sources.settings.load().ignore));
        let mut problems: Vec<_> = findings.iter().map(VpnFinding::to_problem).collect();

        let remedy = "check `pki` in [openvpn], and run `jeton config grant` as root";
        problems.extend(
            people.pki_doubts.iter().map(|doubt| Problem::warning(doubt).with_remedy(remedy)),
        );

        if self.sign_in.settings().is_some() && self.ledger.copy().state.holds_bindings() {
            problems.push(binding::hold_warning());
        }

        let is_refused = self.certificate.as_ref().is_some_and(|served| served.is_refused());
        let level = if is_refused { Level::Fault } else { Level::Warning };
        for alarm in self.certificate_alarms() {
            problems.push(Problem::new(level, alarm).with_remedy("see docs/guide/certificate.md"));
        }
        problems
    }

    /// Returns the servers that confirm revocations or report connections.
    fn server_overviews(&self, members: Members) -> Vec<ServerOverview> {
        let mut counts = self.people_sources.connections.counts();
        let mut servers = Vec::new();
        for server in members.servers {
            servers.push(ServerOverview {
                revocations: Some(server.state),
                connections: counts.remove(&server.label).flatten(),
                name: server.label,
            });
        }
        for (name, connections) in counts {
            servers.push(ServerOverview { name, revocations: None, connections });
        }
        servers
    }
}
