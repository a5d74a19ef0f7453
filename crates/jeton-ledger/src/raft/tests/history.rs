//! The workload of a simulation run: clients that redeem and revoke links at any node. Their
//! history, which is every request and its response, is checked as it grows, and in the end against
//! the ledger.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use jeton_core::token::TokenId;
use tokio::time::{sleep, timeout};

use super::super::Options;
use super::link::{Link, on_device, user};
use super::world::World;
use crate::{
    DownloadId, DownloadRule, Ledger as _, LedgerError, PublicKeyHash, Revocation, Spend,
    SpendRefusal, State, VERDICT_MEMORY,
};

/// How far the ledger's time may be ahead of the true time, in seconds.
const AHEAD_MAX: u64 = 62;

/// How long a client waits for a response. Nodes that work answer within 5 s.
pub(super) const PATIENCE: Duration = Duration::from_secs(7);

/// The requests of all clients and their responses. Clones are the same history.
#[derive(Clone, Debug, Default)]
pub(super) struct ClientHistory(Arc<Mutex<Inner>>);

#[derive(Debug, Default)]
struct Inner {
    /// A counter that orders requests and responses.
    step: u64,
    is_over: bool,
    links: BTreeMap<Link, LinkHistory>,
    /// Whether each client may have `autologin`; `None` if the outcome is unknown.
    permissions: BTreeMap<u8, Option<bool>>,
    /// The nodes that were removed from the cluster, and since when.
    removed: BTreeMap<u64, u64>,
    /// The nodes that have reported a link as revoked, with the link.
    reported_revoked: BTreeSet<(u64, Link)>,
}

#[derive(Debug, Default)]
struct LinkHistory {
    /// By request number.
    redemptions: BTreeMap<u32, Redemption>,
    /// When a client first learned that no use is left, or that the link has expired.
    over_since: Option<u64>,
    /// Whether a client has asked to revoke it.
    is_revoked: bool,
    /// Whether a node has confirmed that its downloads are ended.
    is_ended: bool,
    /// When a node first confirmed that: at which step, and at which [`World::elapsed`].
    confirmed: Option<(u64, Duration)>,
}

/// The attempts to use a link once, all with the same request id.
#[derive(Debug)]
struct Redemption {
    began: u64,
    verdict: Option<Result<u32, SpendRefusal>>,
    /// How many uses it may have cost.
    cost_max: u32,
}

/// The number of responses of each kind, to check that the runs cover all kinds.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub(super) struct ResponseCounts {
    pub(super) granted: usize,
    pub(super) revoked: usize,
    pub(super) refused_as_revoked: usize,
    pub(super) refused_as_denied: usize,
    pub(super) refused_as_expired: usize,
    pub(super) autologin_granted: usize,
}

impl ClientHistory {
    /// Runs a client that redeems links until [`ClientHistory::end`], and at times revokes a link,
    /// or allows or denies its own `autologin`.
    pub(super) async fn run_client(&self, world: &World, client: u8) {
        let mut request = u32::from(client) * 1_000_000;
        while !self.is_over() {
            match world.roll(20) {
                0 => self.revoke(world, Link::random(world, client)).await,
                1 => self.permit(world, client).await,
                _ => {}
            }
            self.redeem(world, Link::random(world, client), request).await;
            request += 1;
            sleep(Duration::from_millis(world.roll(400) as u64)).await;
        }
    }

    pub(super) fn is_over(&self) -> bool {
        self.inner().is_over
    }

    /// Ends all clients after their current requests.
    pub(super) fn end(&self) {
        self.inner().is_over = true;
    }

    /// Notes that `node` is certainly no member any more. From now on, it may not grant a use.
    pub(super) fn node_removed(&self, node: u64) {
        let mut inner = self.inner();
        let step = inner.next_step();
        inner.removed.insert(node, step);
    }

    /// Tries up to three times to use a link once, each time at any node and with the same request
    /// id, until the outcome is known.
    async fn redeem(&self, world: &World, link: Link, request: u32) {
        let suspensions = world.suspensions();
        self.begin(link, request);
        let (mut verdict, mut cost_max, mut since) = (None, 0, None);
        for _ in 0..3 {
            let node = random_node(world);
            self.check_standing(world, node, link);
            if world.running(node).is_none() {
                continue;
            }
            let log_time = world.read(node, |ledger| ledger.status().log_time.get());
            since = since.or(log_time);
            // Otherwise an earlier attempt may have been granted in time.
            let is_first = cost_max == 0;
            let is_over = is_first && log_time >= Some(link.expires_at());
            let began = self.inner().next_step();
            let spending = world.call(node, async |ledger| {
                // As during an upgrade, a request may be repeated with the other command.
                if link.has_certificates() && node.is_multiple_of(2) {
                    ledger.spend_on_device(on_device(link.issuance(request))).await
                } else if link.has_certificates() {
                    ledger.issue(link.issuance(request)).await
                } else {
                    ledger.spend(link.spend(request)).await
                }
            });
            match timeout(PATIENCE, spending).await.ok().flatten() {
                Some(Ok(decided)) => {
                    self.check_removed(node, began, decided.is_ok());
                    assert!(!is_over || decided.is_err(), "{link:?} was granted after it expired");
                    // If the ledger has forgotten an earlier attempt, that may have cost a use, too.
                    // Its time leaps after a suspension, but only once a leader believes its clock.
                    let was_behind =
                        since.is_some_and(|at| at + VERDICT_MEMORY <= world.true_time());
                    let may_leap =
                        world.suspensions() > suspensions || suspensions > 0 && was_behind;
                    let earlier = if may_leap { cost_max } else { 0 };
                    cost_max = earlier + u32::from(decided.is_ok());
                    verdict = Some(decided.map(|grant| grant.used()));
                    break;
                }
                Some(Err(LedgerError::Unavailable(_) | LedgerError::Overloaded)) => break,
                Some(Err(LedgerError::OutcomeUnknown(_))) | None => cost_max = 1,
            }
            // The ledger may have forgotten the request meanwhile.
            if world.suspensions() > suspensions {
                break;
            }
        }
        self.inner().finish(world.true_time(), link, request, verdict, cost_max);
    }

    async fn revoke(&self, world: &World, link: Link) {
        let node = random_node(world);
        let Spend { token, expires_at, .. } = link.spend(0);
        let expires_at = (world.roll(2) == 0).then_some(expires_at);
        self.inner().links.entry(link).or_default().is_revoked = true;
        let revocation = Revocation::Token { nonce: token.nonce, expires_at };
        let is_one_command = expires_at.is_none();
        let revoking = world.call(node, async |ledger| {
            if is_one_command {
                ledger.revoke_with_downloads(revocation).await
            } else {
                ledger.revoke(revocation).await
            }
        });
        if let Ok(Some(Ok(()))) = timeout(PATIENCE, revoking).await {
            self.inner().confirm_revocation(link, world.elapsed());
            if is_one_command {
                self.inner().links.entry(link).or_default().is_ended = true;
            } else {
                self.end_downloads(world, link).await;
            }
        }
    }

    async fn end_downloads(&self, world: &World, link: Link) {
        let rule = DownloadRule::Token(link.spend(0).token.nonce);
        let node = random_node(world);
        let ending = world.call(node, async |ledger| ledger.end_downloads(rule).await);
        if let Ok(Some(Ok(()))) = timeout(PATIENCE, ending).await {
            self.inner().links.entry(link).or_default().is_ended = true;
        }
    }

    async fn permit(&self, world: &World, client: u8) {
        let autologin = world.roll(2) == 0;
        let node = random_node(world);
        if world.running(node).is_none() {
            return;
        }
        let permitting =
            world.call(node, async |ledger| ledger.permit(user(client), autologin).await);
        let response = timeout(PATIENCE, permitting).await;
        let mut inner = self.inner();
        let known = inner.permissions.entry(client).or_insert(Some(false));
        match response {
            Ok(Some(Ok(()))) => *known = known.map(|_| autologin),
            Ok(Some(Err(LedgerError::Unavailable(_) | LedgerError::Overloaded))) => {}
            // It may still be applied at any time, so the permission stays unknown.
            Ok(Some(Err(LedgerError::OutcomeUnknown(_))) | None) | Err(_) => *known = None,
        }
    }

    /// Checks the standing of a link at a node. A node that is not fresh returns an error; the
    /// standing at a fresh node may be a little old.
    fn check_standing(&self, world: &World, node: u64, link: Link) {
        let standing = world.read(node, |ledger| ledger.standing(&link.token()));
        // Once it has expired, its revocation is forgotten.
        let is_valid = world.true_time() + AHEAD_MAX < link.expires_at();
        let Some(Ok(standing)) = standing.filter(|_| is_valid) else { return };
        let mut inner = self.inner();
        let known = inner.links.entry(link).or_default();
        let (is_requested, confirmed) = (known.is_revoked, known.confirmed);
        if standing.revoked {
            assert!(is_requested, "no client revoked {link:?}");
            inner.reported_revoked.insert((node, link));
            return;
        }
        let is_forgotten = inner.reported_revoked.contains(&(node, link));
        assert!(!is_forgotten, "node {node} forgot that {link:?} is revoked");
        if let Some((_, at)) = confirmed {
            let age = world.elapsed() - at;
            // After a suspension, the wall clock measures the age, in whole seconds.
            let inexact = Duration::from_secs(if world.suspensions() > 0 { 2 } else { 0 });
            let age_max = Options::default().max_staleness + inexact;
            assert!(age <= age_max, "node {node} vouches for {link:?}, revoked {age:?} ago");
        }
    }

    /// Checks that a node does not grant uses after it was removed from the cluster.
    fn check_removed(&self, node: u64, began: u64, is_granted: bool) {
        let removed = self.inner().removed.get(&node).copied();
        let was_member = removed.is_none_or(|removed| began < removed);
        assert!(was_member || !is_granted, "node {node} granted a use after it was removed");
    }

    fn begin(&self, link: Link, request: u32) {
        let mut inner = self.inner();
        let began = inner.next_step();
        let redemption = Redemption { began, verdict: None, cost_max: 1 };
        inner.links.entry(link).or_default().redemptions.insert(request, redemption);
    }

    fn inner(&self) -> MutexGuard<'_, Inner> {
        self.0.lock().unwrap()
    }

    pub(super) fn counts(&self) -> ResponseCounts {
        let inner = self.inner();
        let count = |is_counted: &dyn Fn(Link, &Redemption) -> bool| {
            let all = inner.links.iter().flat_map(|(link, known)| {
                known.redemptions.values().map(|redemption| (*link, redemption))
            });
            all.filter(|(link, redemption)| is_counted(*link, redemption)).count()
        };
        let refused = |refusal| count(&|_, redemption| redemption.verdict == Some(Err(refusal)));
        let is_granted = |redemption: &Redemption| matches!(redemption.verdict, Some(Ok(_)));
        ResponseCounts {
            granted: count(&|_, redemption| is_granted(redemption)),
            revoked: inner.links.values().filter(|known| known.confirmed.is_some()).count(),
            refused_as_revoked: refused(SpendRefusal::Revoked),
            refused_as_denied: refused(SpendRefusal::AutologinDenied),
            refused_as_expired: refused(SpendRefusal::Expired),
            autologin_granted: count(&|link, redemption| {
                link.client().is_some() && is_granted(redemption)
            }),
        }
    }

    /// Checks the history against the final state of the ledger.
    pub(super) fn check(&self, world: &World, state: &State) {
        let inner = self.inner();
        let ahead = state.log_time().get().saturating_sub(world.true_time());
        assert!(ahead <= AHEAD_MAX, "the ledger's time is {ahead} s ahead");
        for (link, known) in &inner.links {
            known.check(*link, state);
        }
        for (client, known) in &inner.permissions {
            let actual = state.autologin_users().contains(&user(*client));
            assert!(known.is_none_or(|known| known == actual), "client {client}: {known:?}");
        }
    }
}

impl Inner {
    const fn next_step(&mut self) -> u64 {
        self.step += 1;
        self.step
    }

    fn confirm_revocation(&mut self, link: Link, at: Duration) {
        let step = self.next_step();
        self.links.entry(link).or_default().confirmed.get_or_insert((step, at));
    }

    /// Records the verdict of a redemption, and checks it against earlier ones.
    fn finish(
        &mut self,
        now: u64,
        link: Link,
        request: u32,
        verdict: Option<Result<u32, SpendRefusal>>,
        cost_max: u32,
    ) {
        let step = self.next_step();
        let client = link.client();
        let permission = client.map(|client| self.permissions.get(&client).copied());
        let known = self.links.entry(link).or_default();
        let began = known.redemptions[&request].began;
        match verdict {
            None => {}
            Some(Ok(used)) => {
                assert!(used <= link.max(), "use {used} of {link:?} was granted");
                let is_new = known.redemptions.values().all(|one| one.verdict != verdict);
                assert!(is_new, "use {used} of {link:?} was granted twice");
                let is_late = |since: Option<u64>| since.is_some_and(|since| since < began);
                let confirmed = known.confirmed.map(|(step, _)| step);
                assert!(!is_late(confirmed), "{link:?} was granted after its revocation");
                assert!(!is_late(known.over_since), "{link:?} was granted after its end");
                let is_denied =
                    permission.is_some_and(|known| known.unwrap_or(Some(false)) == Some(false));
                assert!(!is_denied, "{link:?} was granted without permission");
            }
            Some(Err(refusal)) => match refusal {
                SpendRefusal::UsedUp => known.over_since = known.over_since.or(Some(step)),
                SpendRefusal::Expired => {
                    let is_over = now + AHEAD_MAX >= link.expires_at();
                    assert!(is_over, "{link:?} was refused as expired before its time");
                    known.over_since = known.over_since.or(Some(step));
                }
                SpendRefusal::Revoked => assert!(known.is_revoked, "no client revoked {link:?}"),
                SpendRefusal::AutologinDenied => {
                    let is_permitted = permission.flatten() == Some(Some(true));
                    assert!(client.is_some() && !is_permitted, "{link:?} was denied");
                }
                SpendRefusal::BeforeLedger
                | SpendRefusal::ClaimsMismatch
                | SpendRefusal::AccessEnded
                | SpendRefusal::DeviceLimit => {
                    panic!("{link:?}: {refusal:?}")
                }
            },
        }
        known.redemptions.insert(request, Redemption { began, verdict, cost_max });
    }
}

impl LinkHistory {
    /// Checks the redemptions of a link against the ledger's count, and whether it is revoked.
    fn check(&self, link: Link, state: &State) {
        let (token, max) = (link.spend(0).token, link.max());
        let verdicts = || self.redemptions.values().filter_map(|one| one.verdict);
        let granted: BTreeSet<u32> = verdicts().filter_map(Result::ok).collect();
        let cost_max = self.redemptions.values().map(|one| one.cost_max).sum::<u32>();
        let is_expired = link.expires_at() <= state.log_time().get();
        let used = match state.token(token) {
            Some(token) => token.used,
            // Forgotten: the ledger does not know any more.
            None if is_expired => return,
            None => 0,
        };
        assert!(used <= max, "{link:?} was used {used} times of {max}");
        assert!(granted.last() <= Some(&used), "{link:?}: a grant was not counted: {granted:?}");
        assert!(
            used <= cost_max,
            "{link:?}: {used} uses counted, {} granted, {cost_max} possible",
            granted.len()
        );
        let is_used_up = verdicts().any(|verdict| verdict == Err(SpendRefusal::UsedUp));
        assert!(!is_used_up || used == max, "{link:?}: refused after {used} of {max} uses");
        if link.has_certificates() {
            self.check_certificates(token, used, state);
        }
        let is_revoked = state.standing(token, link.token().claims()).revoked;
        assert!(!is_revoked || self.is_revoked, "no client revoked {link:?}");
        let is_lost = !is_revoked && !is_expired && self.confirmed.is_some();
        assert!(!is_lost, "the revocation of {link:?} was lost");
    }

    /// Checks that each use that was spent has one certificate, for the key of its request.
    fn check_certificates(&self, token: TokenId, used: u32, state: &State) {
        let of_token = state.downloads().iter().filter(|download| download.id.token == token);
        let numbers: Vec<_> = of_token.map(|download| download.id.number).collect();
        assert_eq!(numbers, (1..=used).collect::<Vec<_>>(), "{token}: uses without certificates");
        for (request, redemption) in &self.redemptions {
            let Some(Ok(number)) = redemption.verdict else { continue };
            let download = state.downloads().get(DownloadId { token, number }).unwrap();
            assert_eq!(download.public_key, PublicKeyHash::of(&request.to_be_bytes()));
            let is_ended = download.ended_at.is_some();
            assert!(is_ended || !self.is_ended, "{token}: the end of download {number} was lost");
        }
    }
}

/// Returns any machine; its node may be down.
pub(super) fn random_node(world: &World) -> u64 {
    let ids = world.ids();
    ids[world.roll(ids.len())]
}
