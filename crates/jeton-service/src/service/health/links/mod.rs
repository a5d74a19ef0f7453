//! Checks that links work: the public URL leads to this service, and the profiles to the VPN server.
//!
//! `observe` requests the URL, and `decide` draws the conclusion for the service and all commands.
//! `vpn_address` checks where profiles connect. `checks` keeps both results, and `history` remembers
//! what has answered before. In the service, only the background task makes requests.

pub(in crate::service) mod checks;
mod decide;
mod history;
mod observe;
#[cfg(test)]
mod tests;
mod vpn_address;
#[cfg(test)]
mod vpn_address_tests;

use std::net::SocketAddr;
use std::path::Path;

use jeton_core::problem::{Problem, ProblemName};
use jeton_core::token::UnixSeconds;
use jeton_core::token::url::PublicUrl;
use jeton_openvpn::probe::Hostname;
use tokio::time::Instant;

use self::checks::{CHECKED_EVERY, LinkOutcome, LinkTarget, RETRIED_EVERY};
pub(crate) use self::checks::{LinkInquiry, VpnTarget};
use self::decide::{AddressResult, Deployment};
use self::history::{AddressHistory, Sighting};
pub(crate) use self::observe::{CHECK_PATH, LEDGER_HEADER, NO_CLIENT_HEADER};
use jeton_api::json::links::{LinkHealth, LinkOverview};
use jeton_net::https_client::on_own_thread;

use crate::service::Service;

/// How a node is meant to be reached, for a command that cannot ask the service.
#[derive(Debug)]
pub struct PublicEndpoint {
    pub url: PublicUrl,
    pub listen: SocketAddr,
    pub has_tls: bool,
    pub has_other_nodes: bool,
}

impl PublicEndpoint {
    /// Judges the URL as a service without a history would. Without `ledger_id`, any jeton counts.
    #[must_use]
    pub fn check(
        self,
        ledger_id: Option<[u8; 16]>,
        now: UnixSeconds,
    ) -> (LinkOverview, Option<Problem>) {
        let (url, mark) = (self.url.to_string(), ledger_id.map(checks::ledger_mark));
        let LinkOutcome { health, detail, problem } =
            check_url(&self.into_deployment(), mark.as_deref(), now);
        (LinkOverview { url, state: health, detail }, problem)
    }

    /// Returns `true` if a request for a link at `url` arrives at a jeton, with any certificate.
    #[must_use]
    pub fn is_reached(url: &PublicUrl, now: UnixSeconds) -> bool {
        observe::observe(url, CHECK_PATH, None, now).iter().any(AddressResult::is_from_own_ledger)
    }

    fn into_deployment(self) -> Deployment {
        let Self { url, listen, has_tls, has_other_nodes } = self;
        Deployment {
            url,
            listen,
            has_tls,
            has_other_nodes,
            is_container: observe::is_container(),
            hostname: Hostname::of_this_machine(),
            has_answered: false,
        }
    }
}

fn check_url(deployment: &Deployment, ledger_mark: Option<&str>, now: UnixSeconds) -> LinkOutcome {
    decide::decide(deployment, &observe::observe(&deployment.url, CHECK_PATH, ledger_mark, now))
}

impl Service {
    /// Makes both checks now, and then hourly and on request. Keeps their history in `dir`.
    pub(crate) async fn keep_checking_links(&self, dir: &Path) {
        let Some(target) = self.links.target.get() else { return };
        tokio::join!(self.keep_checking_url(target, dir), self.keep_checking_vpn_addresses(dir));
    }

    async fn keep_checking_url(&self, target: &LinkTarget, dir: &Path) {
        let (url, check) = (target.url.to_string(), &self.links.public_url);
        let mut history = AddressHistory::open(dir.join("answered-url"));
        loop {
            let began_at = Instant::now();
            let outcome = self.check_links(target, history.get(&url).is_some()).await;
            let is_working = outcome.health == LinkHealth::Working;
            let (is_failing, was_failing) = (outcome.is_failing(), check.outcome().is_failing());
            if is_failing && !was_failing {
                tracing::warn!(cause = outcome.detail, "links do not work");
            } else if was_failing && is_working {
                tracing::info!("links work again");
            }
            history.update(vec![(url.clone(), is_working.then_some(Sighting::Answered))]).await;
            check.publish(began_at, outcome);
            check.wait_for_request(if is_failing { RETRIED_EVERY } else { CHECKED_EVERY }).await;
        }
    }

    async fn check_links(&self, target: &LinkTarget, has_answered: bool) -> LinkOutcome {
        if ProblemName::LinksUnreachable.is_among(&self.people_sources.settings.load().ignore) {
            return LinkOutcome::unchecked("`openvpn.ignore` turns the check off");
        }
        let has_other_nodes = self.cluster.members_known_here().members.len() > 1;
        let endpoint = PublicEndpoint {
            url: target.url.clone(),
            listen: target.listen,
            has_tls: self.certificate.is_some(),
            has_other_nodes,
        };
        let deployment = Deployment { has_answered, ..endpoint.into_deployment() };
        let (mark, now) = (target.ledger_mark.clone(), self.now());
        let checked = on_own_thread(move || check_url(&deployment, Some(&mark), now));
        checked.await.unwrap_or_else(|error| LinkOutcome::unchecked(error.to_string()))
    }

    /// Returns the problems that the last checks have found, unless another problem explains them.
    pub(super) fn link_problems(&self) -> Vec<Problem> {
        let mut problems = self.links.problems();
        problems.retain(|problem| match problem.name {
            // A load balancer sends no requests to nodes that are not ready.
            Some(ProblemName::LinksUnreachable) => self.ledger.status().ready.is_ok(),
            Some(ProblemName::LinksCertificateRefused | ProblemName::LinksCertificateOverdue) => {
                self.certificate_state().fault.is_none()
            }
            _ => true,
        });
        problems
    }

    /// Returns whether links work, by the last check and by the certificate that this node serves.
    pub(crate) fn link_overview(&self) -> Option<LinkOverview> {
        let url = self.links.url()?.to_string();
        let LinkOutcome { health, detail, .. } = self.links.public_url.outcome();
        Some(match self.certificate_state().problems().into_iter().find(Problem::is_fault) {
            Some(fault) => LinkOverview { url, state: LinkHealth::Dead, detail: Some(fault.cause) },
            None => LinkOverview { url, state: health, detail },
        })
    }
}
