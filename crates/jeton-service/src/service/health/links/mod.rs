//! Checks that links work, by requesting the public URL.
//!
//! `observe` makes the requests, `decide` draws the conclusion, and `checks` keeps it. Only the
//! background task makes requests, so at most one check runs at a time.

pub(in crate::service) mod checks;
mod decide;
mod observe;
#[cfg(test)]
mod tests;

use std::time::Duration;

use jeton_core::problem::Problem;
use jeton_ledger::StateVersion;
use tokio::time::{Instant, timeout};

pub(crate) use self::checks::LinkInquiry;
use self::checks::{LinkOutcome, LinkTarget};
use self::decide::Deployment;
pub(crate) use self::decide::UNREACHABLE;
pub(crate) use self::observe::{CHECK_PATH, LEDGER_HEADER, NO_CLIENT_HEADER};
use crate::api::links::{LinkHealth, LinkOverview};
use crate::net::https_client::on_own_thread;
use crate::service::Service;

const LOG_TARGET: &str = "jeton::node";

const CHECKED_EVERY: Duration = Duration::from_secs(3_600);

/// The pause while links are dead. After a boot, a proxy may simply start later than jeton.
const RETRIED_EVERY: Duration = Duration::from_secs(30);

impl Service {
    /// Checks the links now, and then hourly and on request.
    pub(crate) async fn keep_checking_links(&self) {
        let Some(target) = self.links.target.get() else { return };
        loop {
            let began_at = Instant::now();
            let outcome = self.check_links(target).await;
            let is_dead = outcome.health == LinkHealth::Dead;
            let was_dead = self.links.health() == Some(LinkHealth::Dead);
            if is_dead && !was_dead {
                tracing::warn!(target: LOG_TARGET, cause = outcome.detail, "links do not work");
            } else if was_dead && outcome.health == LinkHealth::Working {
                tracing::info!(target: LOG_TARGET, "links work again");
            }
            self.links.latest.send_replace(Some((began_at, outcome)));

            let pause = if is_dead { RETRIED_EVERY } else { CHECKED_EVERY };
            let _ = timeout(pause, self.links.wanted.notified()).await;
        }
    }

    async fn check_links(&self, target: &LinkTarget) -> LinkOutcome {
        if self.people_sources.settings.load().ignore.iter().any(|name| name == UNREACHABLE) {
            return LinkOutcome::unchecked("`openvpn.ignore` turns the check off");
        }
        let has_other_nodes = self.cluster.members_known_here().members.len() > 1;
        let deployment = Deployment {
            url: target.url.clone(),
            listen: target.listen,
            has_tls: self.certificate.is_some(),
            is_container: std::process::id() == 1,
            hostname: observe::hostname(),
            has_other_nodes,
            may_have_old_nodes: has_other_nodes
                && self.ledger.copy().state.version() < StateVersion::NODES,
        };
        let (mark, now) = (target.ledger_mark.clone(), self.now());
        let checked = on_own_thread(move || {
            decide::decide(&deployment, &observe::observe(&deployment, &mark, now))
        });
        checked.await.unwrap_or_else(|error| LinkOutcome::unchecked(error.to_string()))
    }

    /// Returns the problem that the last check has found, unless another problem explains it.
    pub(super) fn link_problem(&self) -> Option<Problem> {
        let problem = self.links.outcome().problem?;
        let is_explained = if problem.name == Some(UNREACHABLE) {
            // A load balancer sends no requests to nodes that are not ready.
            self.ledger.status().ready.is_err()
        } else {
            self.certificate.as_ref().is_some_and(|served| served.fault().is_some())
        };
        (!is_explained).then_some(problem)
    }

    /// Returns whether links work, by the last check and by the certificate that this node serves.
    pub(crate) fn link_overview(&self) -> Option<LinkOverview> {
        let url = self.links.url()?.to_string();
        let LinkOutcome { health, detail, .. } = self.links.outcome();
        Some(match self.certificate_state().problems().into_iter().find(Problem::is_fault) {
            Some(fault) => LinkOverview { url, state: LinkHealth::Dead, detail: Some(fault.cause) },
            None => LinkOverview { url, state: health, detail },
        })
    }
}
