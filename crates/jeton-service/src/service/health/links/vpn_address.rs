//! Checks that the addresses in the profiles still lead to the VPN server.
//!
//! An address of this machine needs no packet. At any other address, such as a router's, the prober
//! knocks. A name that resolves to a loopback address here stays unchecked.

use std::net::SocketAddr;
use std::path::Path;
use std::pin::pin;
use std::time::Duration;

use jeton_api::json::links::{LinkHealth, ProfileOverview};
use jeton_core::problem::{Problem, ProblemName};
use jeton_core::token::{ProfileKind, UserName};
use jeton_net::https_client::on_own_thread;
use jeton_openvpn::client::VpnAddress;
use jeton_openvpn::probe::{LeadsHere, routes};
use tokio::time::{Instant, timeout};

use super::checks::{CHECKED_EVERY, LinkOutcome, RETRIED_EVERY, VpnTarget};
use super::history::{AddressHistory, Sighting};
use super::observe;
use crate::service::Service;

/// How long commands wait for a knock at an address that has never answered one.
const FIRST_KNOCK_WAIT: Duration = Duration::from_millis(150);

/// The first pause after a knock that was not possible, which then doubles. After a boot, the VPN
/// server or the prober may start later than the service.
const UNTRIED_PAUSE: Duration = Duration::from_secs(2);

/// What a check has found at one address.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum AddressState {
    Seen(Sighting),
    /// The name does not resolve, or a knock got no answer.
    Silent,
    /// The address belongs to another machine, and there was no knock.
    Untried,
    /// This machine cannot tell where the name leads, and a knock would not show it either.
    Unknowable,
}

pub(super) struct CheckedAddress {
    pub(super) address: VpnAddress,
    pub(super) before: Option<Sighting>,
    pub(super) now: AddressState,
}

impl CheckedAddress {
    fn has_stopped(&self) -> bool {
        match self.now {
            AddressState::Seen(_) | AddressState::Unknowable => false,
            AddressState::Silent => self.before.is_some(),
            AddressState::Untried => self.before == Some(Sighting::Own),
        }
    }

    const fn sighting(&self) -> Option<Sighting> {
        if let AddressState::Seen(sighting) = self.now { Some(sighting) } else { None }
    }
}

impl Service {
    /// Checks the addresses now, and then hourly and on request. Keeps their history in `dir`.
    pub(super) async fn keep_checking_vpn_addresses(&self, dir: &Path) {
        let mut history = AddressHistory::open(dir.join("answered-remotes"));
        let mut untried_pause = UNTRIED_PAUSE;
        loop {
            let began_at = Instant::now();
            let target = self.links.vpn_target.lock().clone();
            let mut checked = locate(&target, &history).await;
            if let Some(sample) = &target.sample {
                self.knock_at_untried(sample, &mut checked, began_at).await;
            }
            // Profiles that are unreadable for a moment must not erase the history.
            if !checked.is_empty() {
                history.update(sightings(&checked)).await;
            }

            let outcome = judge(&checked);
            let mut pause = if outcome.problem.is_some() { RETRIED_EVERY } else { CHECKED_EVERY };
            if checked.iter().any(|it| it.now == AddressState::Untried) {
                pause = pause.min(untried_pause);
                untried_pause = 2 * pause;
            } else {
                untried_pause = UNTRIED_PAUSE;
            }
            self.links.vpn_address.publish(began_at, outcome);
            self.links.vpn_address.wait_for_request(pause).await;
        }
    }

    async fn knock_at_untried(
        &self,
        sample: &(UserName, ProfileKind),
        checked: &mut [CheckedAddress],
        began_at: Instant,
    ) {
        let untried: Vec<_> = checked.iter().filter(|it| it.now == AddressState::Untried).collect();
        if untried.is_empty() {
            return;
        }
        let expects_answer = untried.iter().any(|it| it.before == Some(Sighting::Answered));
        let addresses = untried.iter().map(|it| it.address.clone()).collect();
        let mut knocking = pin!(self.coordinator.knock(sample, addresses));
        let results = match timeout(FIRST_KNOCK_WAIT, &mut knocking).await {
            Ok(results) => results,
            Err(_) if expects_answer => knocking.await,
            Err(_) => {
                // Silence would not change the outcome, so commands need not wait for it.
                self.links.vpn_address.publish(began_at, judge(checked));
                knocking.await
            }
        };
        for one in checked.iter_mut().filter(|it| it.now == AddressState::Untried) {
            one.now = match results.iter().find(|result| result.address == one.address) {
                Some(result) if result.has_answered => AddressState::Seen(Sighting::Answered),
                Some(_) => AddressState::Silent,
                None => AddressState::Untried,
            };
        }
    }

    /// Returns where profiles connect; `None` if there is no profile.
    pub(crate) fn profile_overview(&self) -> Option<ProfileOverview> {
        let addresses: Vec<_> =
            self.links.vpn_target.lock().addresses.iter().map(ToString::to_string).collect();
        let is_confirmed = self.links.vpn_address.outcome().health == LinkHealth::Working;
        (!addresses.is_empty()).then_some(ProfileOverview { addresses, is_confirmed })
    }
}

/// Resolves the addresses to check, and finds out which of them belong to this machine.
async fn locate(target: &VpnTarget, history: &AddressHistory) -> Vec<CheckedAddress> {
    if !target.is_checked {
        return Vec::new();
    }
    let addresses = target.addresses.clone();
    let states = on_own_thread(move || {
        routes::at_once(&addresses, |VpnAddress { host, port, .. }| {
            state_without_knock(host, &observe::resolve(host, *port))
        })
    })
    .await;
    let checked = target.addresses.iter().zip(states.unwrap_or_default()).map(|(address, now)| {
        CheckedAddress { before: history.get(&address.to_string()), address: address.clone(), now }
    });
    checked.collect()
}

pub(super) fn state_without_knock(host: &str, resolved: &[SocketAddr]) -> AddressState {
    match LeadsHere::find(host, resolved) {
        LeadsHere::Yes => AddressState::Seen(Sighting::Own),
        LeadsHere::No if resolved.is_empty() => AddressState::Silent,
        LeadsHere::No => AddressState::Untried,
        LeadsHere::CannotTell => AddressState::Unknowable,
    }
}

/// Returns what the history keeps. It forgets a name at a loopback address, which a stored history
/// may list as this machine's own, or correcting `/etc/hosts` behind a router would look like a move.
pub(super) fn sightings(checked: &[CheckedAddress]) -> Vec<(String, Option<Sighting>)> {
    let knowable = checked.iter().filter(|it| it.now != AddressState::Unknowable);
    knowable.map(|it| (it.address.to_string(), it.sighting())).collect()
}

pub(super) fn judge(checked: &[CheckedAddress]) -> LinkOutcome {
    let is_confirmed = !checked.is_empty() && checked.iter().all(|it| it.sighting().is_some());
    let health = if is_confirmed { LinkHealth::Working } else { LinkHealth::Unchecked };
    let stopped: Vec<_> =
        checked.iter().filter(|it| it.has_stopped()).map(|it| it.address.to_string()).collect();
    let problem = (!stopped.is_empty()).then(|| {
        let cause = format!(
            "profiles connect to {}, where jeton no longer finds the VPN server",
            stopped.join(" and to ")
        );
        let name = ProblemName::VpnAddressUnreachable;
        let remedy = format!(
            "if the server has a new address, update DNS or run `jeton setup --vpn-host HOST`; \
             otherwise check your router. If profiles connect from outside, add \
             \"{name}\" to `openvpn.ignore`"
        );
        Problem::warning(cause).named(name).with_remedy(remedy)
    });
    LinkOutcome { health, detail: None, problem }
}
