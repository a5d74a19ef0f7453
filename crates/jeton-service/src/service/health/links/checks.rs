//! Keeps the last result of the link check, and lets callers ask for a newer one.

use std::net::SocketAddr;
use std::sync::OnceLock;
use std::time::Duration;

use jeton_core::problem::Problem;
use jeton_core::text::hex;
use jeton_core::token::url::PublicUrl;
use sha2::{Digest as _, Sha256};
use tokio::sync::{Notify, watch};
use tokio::time::{Instant, timeout};

use crate::api::links::LinkHealth;

/// The result of one check.
#[derive(Clone, Debug)]
pub(super) struct LinkOutcome {
    pub(super) health: LinkHealth,
    pub(super) detail: Option<String>,
    pub(super) problem: Option<Problem>,
}

impl LinkOutcome {
    pub(super) fn unchecked(why: impl Into<String>) -> Self {
        Self { health: LinkHealth::Unchecked, detail: Some(why.into()), problem: None }
    }

    pub(super) fn dead(name: &'static str, why: String, remedy: &str) -> Self {
        let problem = Problem::fault(format!("no link works, because {why}"));
        let problem = Some(problem.named(name).with_remedy(remedy));
        Self { health: LinkHealth::Dead, detail: Some(why), problem }
    }
}

/// Who wants a current result.
#[derive(Clone, Copy, Debug)]
pub(crate) enum LinkInquiry {
    /// `jeton status`, whose job is to check.
    Status,
    /// A command or a page that has another job, and must not be delayed noticeably.
    InPassing,
}

impl LinkInquiry {
    /// Returns the age up to which a result is reused, and how long to wait for a new one. If the last
    /// result was not conclusive, a router probably drops the request, so waiting would not help.
    const fn limits(self, is_conclusive: bool) -> (Duration, Duration) {
        match (self, is_conclusive) {
            (Self::Status, true) => (Duration::ZERO, Duration::from_secs(8)),
            (Self::Status, false) => (Duration::ZERO, Duration::from_millis(500)),
            (Self::InPassing, true) => (Duration::from_secs(1), Duration::from_millis(250)),
            (Self::InPassing, false) => (Duration::from_secs(60), Duration::ZERO),
        }
    }
}

/// What the service keeps between two checks.
#[derive(Debug, Default)]
pub(crate) struct LinkChecks {
    /// Unset in a service without a public listener, which checks nothing.
    pub(super) target: OnceLock<LinkTarget>,
    pub(super) wanted: Notify,
    /// The last result, and when its check began.
    pub(super) latest: watch::Sender<Option<(Instant, LinkOutcome)>>,
}

#[derive(Debug)]
pub(super) struct LinkTarget {
    pub(super) url: PublicUrl,
    pub(super) listen: SocketAddr,
    pub(super) ledger_mark: String,
}

impl LinkChecks {
    /// Sets the URL to check, and the listener and the ledger to which it should lead.
    pub(crate) fn aim_at(&self, url: PublicUrl, listen: SocketAddr, ledger_id: [u8; 16]) {
        let digest = Sha256::new_with_prefix("jeton link check\0").chain_update(ledger_id);
        let ledger_mark = hex::lower(&digest.finalize());
        self.target.get_or_init(|| LinkTarget { url, listen, ledger_mark });
    }

    /// Returns the public text by which the nodes of this ledger recognize each other's responses.
    pub(crate) fn ledger_mark(&self) -> Option<&str> {
        Some(&self.target.get()?.ledger_mark)
    }

    pub(crate) fn url(&self) -> Option<&PublicUrl> {
        Some(&self.target.get()?.url)
    }

    /// Starts a check, without waiting for it.
    pub(crate) fn request(&self) {
        self.wanted.notify_one();
    }

    /// Starts a check unless the last one is recent enough, and waits as long as `inquiry` allows.
    pub(crate) async fn refresh(&self, inquiry: LinkInquiry) {
        let asked_at = Instant::now();
        let (age_max, wait_max) = inquiry.limits(self.health() != Some(LinkHealth::Unchecked));
        let is_current = |result: &Option<(Instant, LinkOutcome)>| {
            result.as_ref().is_some_and(|(began_at, _)| asked_at <= *began_at + age_max)
        };
        if self.target.get().is_none() || is_current(&self.latest.borrow()) {
            return;
        }
        self.request();
        // After the time limit, the caller uses the previous result.
        let _ = timeout(wait_max, self.latest.subscribe().wait_for(is_current)).await;
    }

    /// Returns the result of the last check; `None` before the first.
    pub(crate) fn health(&self) -> Option<LinkHealth> {
        self.latest.borrow().as_ref().map(|(_, outcome)| outcome.health)
    }

    pub(super) fn outcome(&self) -> LinkOutcome {
        let latest = self.latest.borrow().as_ref().map(|(_, outcome)| outcome.clone());
        latest.unwrap_or_else(|| LinkOutcome::unchecked("the first check has not finished"))
    }
}
