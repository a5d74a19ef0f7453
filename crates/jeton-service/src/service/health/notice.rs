//! Chooses the one problem that everyday commands and the admin pages mention.

use jeton_core::problem::Problem;
use jeton_core::token::UnixSeconds;
use jeton_openvpn::findings::VpnFinding;

use super::causes::without_consequences;
use super::certificate::OVERDUE;
use super::links::LinkInquiry;
use crate::api::notice::{ServiceNotice, is_about_links};
use crate::service::Service;

/// An expiry is urgent from this many seconds before it.
const URGENT_WITHIN: u64 = 14 * 86_400;

impl Service {
    /// Returns the worst error or the most urgent expiry, by what the service already knows.
    pub(crate) fn urgent_problem(&self) -> Option<Problem> {
        let problems = without_consequences(&self.recent_problems(), &self.coordinator.standings());
        // The same warning also reports a failed renewal, which jeton repeats by itself for weeks.
        let is_https_ending =
            self.link_problem().is_some() || self.certificate_state().fault.is_some();
        most_urgent(problems, &self.findings.load(), is_https_ending, self.now())
    }

    /// Returns that problem for a command, which may just have fixed it.
    pub(crate) async fn notice(&self) -> ServiceNotice {
        self.links.refresh(LinkInquiry::InPassing).await;
        if self.surveys.latest.load().user_problems.iter().any(Problem::is_fault) {
            self.renew_survey().await;
        }
        ServiceNotice {
            public_url: self.links.url().map(ToString::to_string),
            problem: self.urgent_problem().map(Into::into),
        }
    }
}

/// Prefers dead links, then profiles that cannot connect, then other errors, and then the expiries.
fn most_urgent(
    problems: Vec<Problem>,
    findings: &[VpnFinding],
    is_https_ending: bool,
    now: UnixSeconds,
) -> Option<Problem> {
    let ranked = problems.into_iter().filter_map(|problem| {
        let finding = findings.iter().find(|finding| finding.to_problem() == problem);
        let expiry = finding.and_then(|finding| finding.locks_out_at);
        let rank = match problem.is_fault() {
            true if problem.name.is_some_and(is_about_links) => 0,
            true if finding.is_some_and(|finding| finding.stops_downloads) => 1,
            true => 2,
            false if expiry.is_some_and(|at| at <= now.plus(URGENT_WITHIN)) => 3,
            false if is_https_ending && problem.name == Some(OVERDUE) => 4,
            false => return None,
        };
        Some(((rank, expiry), problem))
    });
    ranked.min_by_key(|(rank, _)| *rank).map(|(_, problem)| problem)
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
            Problem::warning("self-signed").named("links-certificate-self-signed"),
            Problem::warning("overdue").named(OVERDUE),
            Problem::fault("disk").named("disk-fault"),
        ];
        all.extend(findings.iter().map(VpnFinding::to_problem));
        all.push(Problem::fault("dead").named("links-unreachable"));

        for (is_https_ending, expected) in
            [(true, "dead stop disk 5d 14d overdue"), (false, "dead stop disk 5d 14d")]
        {
            let (mut left, mut chosen) = (all.clone(), Vec::new());
            while let Some(next) = most_urgent(left.clone(), &findings, is_https_ending, NOW) {
                left.retain(|problem| *problem != next);
                chosen.push(next.cause);
            }
            assert_eq!(chosen.join(" "), expected);
        }
    }
}
