//! Chooses the one problem that everyday commands and the admin pages mention.

use jeton_api::json::notice::ServiceNotice;
use jeton_core::problem::{Problem, ProblemName};
use jeton_core::token::UnixSeconds;
use jeton_openvpn::findings::VpnFinding;

use super::causes::without_consequences;
use super::links::LinkInquiry;
use crate::service::Service;

/// An expiry is urgent from this many seconds before it.
const URGENT_WITHIN: u64 = 14 * 86_400;

impl Service {
    /// Returns the most urgent problem, by what the service already knows.
    pub(crate) fn urgent_problem(&self) -> Option<Problem> {
        let problems = without_consequences(&self.recent_problems(), &self.coordinator.standings());
        // The same warning also reports a failed renewal, which jeton repeats by itself for weeks.
        let is_https_ending =
            self.link_problems().iter().any(|it| it.is_named(ProblemName::LinksCertificateOverdue))
                || self.certificate_state().fault.is_some();
        most_urgent(problems, &self.findings.load(), is_https_ending, self.now())
    }

    /// Returns that problem for a command, which may just have fixed it.
    pub(crate) async fn notice(&self) -> ServiceNotice {
        tokio::join!(self.links.refresh(LinkInquiry::InPassing), self.wait_for_current_findings());
        if self.surveys.latest.load().user_problems.iter().any(Problem::is_fault) {
            self.renew_survey().await;
        }
        ServiceNotice {
            public_url: self.links.url().map(ToString::to_string),
            problem: self.urgent_problem().map(Into::into),
        }
    }
}

/// Why a problem is worth a mention, the most urgent reason first.
#[derive(Clone, Copy, Eq, Ord, PartialEq, PartialOrd)]
enum Urgency {
    DeadLinks,
    StoppedDownloads,
    OtherError,
    SilentAddress,
    LocksOutAt(UnixSeconds),
    HttpsEnding,
}

/// Returns the most urgent of `problems`. `findings` has the details of those that are findings, and
/// may have further findings, which another problem explains.
fn most_urgent(
    problems: Vec<Problem>,
    findings: &[VpnFinding],
    is_https_ending: bool,
    now: UnixSeconds,
) -> Option<Problem> {
    let mut ranked = Vec::new();
    for finding in findings {
        let urgency = match finding.locks_out_at {
            _ if finding.stops_downloads && finding.is_fault() => Urgency::StoppedDownloads,
            Some(at) if at <= now.plus(URGENT_WITHIN) => Urgency::LocksOutAt(at),
            _ => continue,
        };
        let problem = finding.to_problem();
        if problems
            .iter()
            .any(|shown| shown.name == problem.name && shown.subject == problem.subject)
        {
            ranked.push((urgency, problem));
        }
    }
    for problem in problems {
        let urgency = match (problem.is_fault(), problem.name) {
            (true, Some(name)) if name.is_about_links() => Urgency::DeadLinks,
            (true, _) => Urgency::OtherError,
            (false, Some(ProblemName::LinksUnreachable | ProblemName::VpnAddressUnreachable)) => {
                Urgency::SilentAddress
            }
            (false, Some(ProblemName::LinksCertificateOverdue)) if is_https_ending => {
                Urgency::HttpsEnding
            }
            (false, _) => continue,
        };
        ranked.push((urgency, problem));
    }
    ranked.into_iter().min_by_key(|(urgency, _)| *urgency).map(|(_, problem)| problem)
}

#[cfg(test)]
mod tests {
    use jeton_openvpn::findings::FindingName;

    use super::*;

    const NOW: UnixSeconds = UnixSeconds::new(1_800_000_000);

    fn expiring(days: u64) -> VpnFinding {
        let mut finding = VpnFinding::warning(FindingName::CrlExpires, format!("{days}d"), "");
        finding.locks_out_at = Some(NOW.plus(days * 86_400));
        finding
    }

    #[test]
    fn chooses_the_worst_error_or_else_the_nearest_expiry() {
        let mut stop = VpnFinding::fault(FindingName::CrlExpired, "stop", "");
        stop.stops_downloads = true;
        let findings = [expiring(15), expiring(14), expiring(5), stop];
        let mut all = vec![
            Problem::warning("self-signed").named(ProblemName::LinksCertificateSelfSigned),
            Problem::warning("overdue").named(ProblemName::LinksCertificateOverdue),
            Problem::warning("url").named(ProblemName::LinksUnreachable),
            Problem::warning("remote").named(ProblemName::VpnAddressUnreachable),
            Problem::fault("disk").named(ProblemName::DiskFault),
        ];
        all.extend(findings.iter().map(VpnFinding::to_problem));
        all.push(Problem::fault("dead").named(ProblemName::LinksUnreachable));

        for (is_https_ending, expected) in [
            (true, "dead stop disk url remote 5d 14d overdue"),
            (false, "dead stop disk url remote 5d 14d"),
        ] {
            let (mut left, mut findings, mut chosen) = (all.clone(), findings.to_vec(), Vec::new());
            while let Some(next) = most_urgent(left.clone(), &findings, is_https_ending, NOW) {
                left.retain(|problem| *problem != next);
                findings.retain(|finding| finding.cause != next.cause);
                chosen.push(next.cause);
            }
            assert_eq!(chosen.join(" "), expected);
        }
    }

    #[test]
    fn recognizes_a_listed_finding_by_its_name_and_server_but_not_its_text() {
        let reworded = Problem::warning("other words").named(FindingName::CrlExpires);
        let elsewhere = reworded.clone().about(jeton_core::problem::Topic::Server("b.conf".into()));
        for (listed, is_mentioned) in
            [(reworded, true), (elsewhere, false), (Problem::warning("5d"), false)]
        {
            assert_eq!(
                most_urgent(vec![listed], &[expiring(5)], false, NOW).is_some(),
                is_mentioned
            );
        }
    }
}
