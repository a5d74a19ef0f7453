//! The one list of what is wrong now. [`Service::problems`] makes it, and the overview, `jeton
//! status`, the other health commands and the metrics take their problems from it.
//!
//! ```text
//! survey        what takes long to find out: the ways in of users, and the room on the disks
//! surveying     making a survey, on request and in the background
//! causes        leaving out the problems that another one explains
//! node          the ledger, its members, and the audit log
//! stalls        members that answer, but make no progress
//! differences   nodes that have other keys or files than the rest
//! abilities     too few nodes that can sign certificates, or admit other nodes
//! certificate   the certificate of the links
//! links         whether the public URL leads to this service, and the profiles to the VPN server
//! notice        the one problem that everyday commands mention
//! test_device   a server that does not accept the valid test device
//! jobs          timers that have stopped succeeding
//! disks         full file systems
//! ```

mod abilities;
pub(super) mod causes;
mod certificate;
mod differences;
mod disks;
mod integrity;
mod jobs;
pub(crate) mod links;
mod node;
mod notice;
mod stalls;
pub(super) mod survey;
mod surveying;
mod test_device;
#[cfg(test)]
pub(crate) mod tests;

use jeton_core::problem::{Problem, ProblemName, Topic};
use jeton_ledger::MemberList;
use jeton_openvpn::findings::VpnFinding;

pub use self::certificate::CertificateState;
pub(crate) use self::node::caught_up_at;
use self::survey::Survey;
pub use self::test_device::{raise_outage, server_not_running};
use jeton_access::people::binding;

use super::Service;

impl Service {
    /// Returns all problems, the errors first. Each has a name and a remedy.
    pub(crate) fn problems(&self, members: &MemberList, survey: &Survey) -> Vec<Problem> {
        self.problems_with(members, survey, self.link_problems())
    }

    fn problems_with(
        &self,
        members: &MemberList,
        survey: &Survey,
        link_problems: Vec<Problem>,
    ) -> Vec<Problem> {
        let status = self.ledger.status();
        let state = self.ledger.copy().state;
        let mut problems = node::ledger_problems(&status, members, self.cluster.wanted_voters());
        problems.extend(self.stall_problems(members));
        let node = integrity::NodeAfterRollback {
            has_cluster_listener: self.nodes.has_cluster_listener(),
            can_revoke: status.can_revoke(),
        };
        problems.extend(integrity::problems(status.integrity, node, self.now()));
        problems.extend(self.cluster.peer_errors());
        problems.extend(differences::problems(&self.comparisons.known.lock(), members));
        problems.extend(self.ability_problems(members));
        problems.extend(self.coordinator.problems());
        problems.extend(node::audit_loss(self.activity.audit_loss(), self.now()));
        if status.disk.is_none() {
            problems.extend(survey.full_disks.iter().cloned());
        }

        let mut findings = self.findings.load().to_vec();
        if let Some(about_people) = &survey.people_findings {
            findings.retain(|finding| !finding.is_about_people());
            findings.extend(about_people.iter().cloned());
        }
        let standings = self.coordinator.standings();
        findings.retain(|finding| !causes::is_refuted(finding, &standings));
        problems.extend(findings.iter().map(VpnFinding::to_problem));
        // Such a finding already says why a server refuses the test device.
        if !findings.iter().any(VpnFinding::is_refusal) {
            problems.extend(self.test_device_problems());
        }
        problems.extend(survey.user_problems.iter().cloned());

        problems.extend(self.certificate_state().problems());
        problems.extend(link_problems);
        problems.extend(self.provider_problem(survey));
        problems.extend(survey.job_problems.iter().cloned());
        if self.sign_in.settings().is_some() && state.holds_bindings() {
            problems.push(binding::hold_warning().named(ProblemName::BindingsLost));
        }

        problems.sort_by_key(|problem| problem.level);
        problems
    }

    /// Returns `problems` with the levels that they have now for those who watch the site.
    pub(crate) fn raised(&self, problems: Vec<Problem>) -> Vec<Problem> {
        let now = self.now();
        let mut problems = Vec::from_iter(problems.into_iter().map(|it| it.raised_at(now)));
        problems.sort_by_key(|problem| problem.level);
        problems
    }

    /// Returns the problems without a look at a file, the leader or the sign-in provider. What
    /// needs a file is as of the last survey.
    pub(crate) fn recent_problems(&self) -> Vec<Problem> {
        self.problems(&self.cluster.members_known_here(), &self.surveys.latest.load())
    }

    /// Returns the texts of the problems for which `jeton cluster status --check` fails: the faults
    /// that need no survey and no link check, and a certificate that is not renewed.
    pub(crate) fn alarms(&self, members: &MemberList) -> Vec<String> {
        let mut problems = self.problems_with(members, &Survey::default(), Vec::new());
        problems.retain(|problem| {
            problem.is_fault() || problem.is_named(ProblemName::LinksCertificateOverdue)
        });

        let text = |problem: &Problem| {
            if matches!(problem.name, Some(ProblemName::Finding(_))) {
                problem.to_string()
            } else {
                problem.to_unnamed_line()
            }
        };
        problems.iter().map(text).collect()
    }

    fn provider_problem(&self, survey: &Survey) -> Option<Problem> {
        if let Some(cause) = &survey.provider_error {
            let remedy = "links and `jeton admin-link` still work; `jeton sign-in test` shows more";
            return Some(
                Problem::fault(cause).named(ProblemName::SignInUnavailable).with_remedy(remedy),
            );
        }
        if !self.sign_in.is_secret_suspect() {
            return None;
        }

        let cause = "the provider answers each sign-in with the status 401, so it probably refuses \
                     the client secret";
        let remedy = "compare `client_id` and the secret with the provider's, reload jeton, and run \
                      `jeton sign-in test`";
        let problem =
            Problem::warning(cause).named(ProblemName::SignInSecretRefused).with_remedy(remedy);
        Some(problem.about(Topic::Section("sign_in")))
    }
}
