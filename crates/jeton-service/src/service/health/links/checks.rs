//! Keeps the last results of the two checks, and lets callers ask for newer ones.

use std::net::SocketAddr;
use std::sync::OnceLock;
use std::time::Duration;

use jeton_api::json::links::LinkHealth;
use jeton_core::problem::{Problem, ProblemName};
use jeton_core::text::hex;
use jeton_core::token::url::PublicUrl;
use jeton_core::token::{ProfileKind, UserName};
use jeton_openvpn::client::VpnAddress;
use parking_lot::Mutex;
use sha2::{Digest as _, Sha256};
use tokio::sync::{Notify, watch};
use tokio::time::{Instant, timeout};

pub(super) const CHECKED_EVERY: Duration = Duration::from_hours(1);

/// The pause while a check fails. After a boot, a proxy may simply start later than jeton.
pub(super) const RETRIED_EVERY: Duration = Duration::from_secs(30);

/// The result of one check.
#[derive(Clone, Debug)]
pub(super) struct LinkOutcome {
    pub(super) health: LinkHealth,
    pub(super) detail: Option<String>,
    pub(super) problem: Option<Problem>,
}

impl LinkOutcome {
    /// Returns `true` if the address is dead, or has stopped answering.
    pub(super) fn is_failing(&self) -> bool {
        self.health != LinkHealth::Working && self.problem.is_some()
    }

    pub(super) fn unchecked(why: impl Into<String>) -> Self {
        Self { health: LinkHealth::Unchecked, detail: Some(why.into()), problem: None }
    }

    pub(super) fn dead(name: ProblemName, why: String, remedy: &str) -> Self {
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
    pub(super) vpn_target: Mutex<VpnTarget>,
    pub(super) public_url: RepeatedCheck,
    pub(super) vpn_address: RepeatedCheck,
}

/// Connects the task that makes a check with those who want its result.
#[derive(Debug, Default)]
pub(super) struct RepeatedCheck {
    wanted: Notify,
    /// The last result, and when its check began.
    latest: watch::Sender<Option<(Instant, LinkOutcome)>>,
}

/// Where the profiles connect, and how to check that.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct VpnTarget {
    pub(crate) addresses: Vec<VpnAddress>,
    /// Whether this machine has a VPN server, and the problem is not ignored.
    pub(crate) is_checked: bool,
    /// The profile with which to knock; `None` to contact no other machine.
    pub(crate) sample: Option<(UserName, ProfileKind)>,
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
        let ledger_mark = ledger_mark(ledger_id);
        self.target.get_or_init(|| LinkTarget { url, listen, ledger_mark });
    }

    /// Returns the public text by which the nodes of this ledger recognize each other's responses.
    pub(crate) fn ledger_mark(&self) -> Option<&str> {
        Some(&self.target.get()?.ledger_mark)
    }

    pub(crate) fn url(&self) -> Option<&PublicUrl> {
        Some(&self.target.get()?.url)
    }

    /// Sets the addresses in the profiles, and checks them if they have changed.
    pub(crate) fn aim_at_vpn(&self, target: VpnTarget) {
        let mut known = self.vpn_target.lock();
        if *known != target {
            *known = target;
            self.vpn_address.wanted.notify_one();
        }
    }

    /// Starts both checks, without waiting for them.
    pub(crate) fn request(&self) {
        self.public_url.wanted.notify_one();
        self.vpn_address.wanted.notify_one();
    }

    /// Repeats each check unless its result is recent enough, and waits as long as `inquiry` allows.
    pub(crate) async fn refresh(&self, inquiry: LinkInquiry) {
        if self.target.get().is_some() {
            tokio::join!(self.public_url.refresh(inquiry), self.vpn_address.refresh(inquiry));
        }
    }

    /// Returns the problems that the last checks have found.
    pub(crate) fn problems(&self) -> Vec<Problem> {
        self.public_url
            .outcome()
            .problem
            .into_iter()
            .chain(self.vpn_address.outcome().problem)
            .collect()
    }
}

impl RepeatedCheck {
    pub(super) async fn refresh(&self, inquiry: LinkInquiry) {
        let asked_at = Instant::now();
        let is_conclusive =
            self.latest.borrow().as_ref().is_none_or(|(_, last)| {
                last.health != LinkHealth::Unchecked || last.problem.is_some()
            });
        let (age_max, wait_max) = inquiry.limits(is_conclusive);
        let is_current = |result: &Option<(Instant, LinkOutcome)>| {
            result.as_ref().is_some_and(|(began_at, _)| asked_at <= *began_at + age_max)
        };
        if is_current(&self.latest.borrow()) {
            return;
        }
        self.wanted.notify_one();
        // After the time limit, the caller uses the previous result.
        let _ = timeout(wait_max, self.latest.subscribe().wait_for(is_current)).await;
    }

    pub(super) fn publish(&self, began_at: Instant, outcome: LinkOutcome) {
        self.latest.send_replace(Some((began_at, outcome)));
    }

    /// Returns when someone wants a new result, or at the latest after `pause`.
    pub(super) async fn wait_for_request(&self, pause: Duration) {
        let _ = timeout(pause, self.wanted.notified()).await;
    }

    pub(super) fn outcome(&self) -> LinkOutcome {
        let latest = self.latest.borrow().as_ref().map(|(_, outcome)| outcome.clone());
        latest.unwrap_or_else(|| LinkOutcome::unchecked("the first check has not finished"))
    }
}

pub(super) fn ledger_mark(ledger_id: [u8; 16]) -> String {
    hex::lower(&Sha256::new_with_prefix("jeton link check\0").chain_update(ledger_id).finalize())
}
