//! How many events clients can make this node write.
//!
//! Clients repeat themselves: a scanner, a program that retries a dead link, a loop around an
//! unlimited one. Such events differ only in their time, so after some of them the rest is only
//! counted, and the next event that is written says how many were left out. The log, the audit log
//! and the list of recent events share this decision. Events of one kind never use up the budget of
//! another.

use std::num::NonZeroU32;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use jeton_api::json::activity::EventName;
use jeton_core::token::TokenId;
use jeton_net::rate_limit::{RateLimiter, Subnet};
use jeton_redeem::Reason;

use super::event::{Event, EventKind};

/// How many events one client can cause for one topic at once: more than a class room behind one
/// address needs to download from one link.
const CLIENT_BURST: NonZeroU32 = NonZeroU32::MIN.saturating_add(99);

/// How often one more event of one client is written after that.
const CLIENT_INTERVAL: Duration = Duration::from_mins(1);

/// How many events all clients together can cause for one topic at once: more than a company with
/// one link for all its staff.
const TOTAL_BURST: NonZeroU32 = NonZeroU32::MIN.saturating_add(9_999);

/// How often one more event of all clients is written after that.
const TOTAL_INTERVAL: Duration = Duration::from_secs(1);

/// How many refusals of each kind an overload can cause at once. They have a different link and client
/// each, and writing them all would add to the load.
const OVERLOAD_BURST: NonZeroU32 = NonZeroU32::MIN.saturating_add(9);

/// How often one more of those is written after that.
const OVERLOAD_INTERVAL: Duration = Duration::from_secs(6);

/// What clients can repeat.
#[derive(Clone, Copy, Debug, Eq, Hash, PartialEq)]
struct BudgetTopic {
    event: EventName,
    token: Option<TokenId>,
    reason: Option<Reason>,
}

/// Decides which events are written.
#[derive(Debug)]
pub(super) struct Budget {
    by_client: RateLimiter,
    total: RateLimiter,
    overload: RateLimiter,
    left_out: AtomicU64,
    opened: Instant,
}

impl Default for Budget {
    fn default() -> Self {
        Self {
            by_client: RateLimiter::every(CLIENT_INTERVAL, CLIENT_BURST, 10_000),
            total: RateLimiter::every(TOTAL_INTERVAL, TOTAL_BURST, 10_000),
            overload: RateLimiter::every(OVERLOAD_INTERVAL, OVERLOAD_BURST, 1_000),
            left_out: AtomicU64::new(0),
            opened: Instant::now(),
        }
    }
}

impl Budget {
    /// Returns how many events were left out since the last one that was written, or `None` if this
    /// one has to be left out as well. What operators and signed-in users do is always written.
    pub(super) fn admit(&self, event: &Event) -> Option<u64> {
        let now = self.opened.elapsed();
        let is_admitted = BudgetTopic::for_event(&event.kind).is_none_or(|topic| {
            if matches!(topic.reason, Some(Reason::LedgerOverloaded | Reason::ClientGone)) {
                return self.overload.admit(topic.reason, now).is_ok();
            }
            let client = event.client.map(Subnet::containing);
            self.by_client.admit((topic, client), now).is_ok()
                && self.total.admit(topic, now).is_ok()
        });
        if is_admitted {
            return Some(self.left_out.swap(0, Ordering::Relaxed));
        }
        self.left_out.fetch_add(1, Ordering::Relaxed);
        None
    }
}

impl BudgetTopic {
    fn for_event(kind: &EventKind) -> Option<Self> {
        let event = kind.name();
        let token = kind.token().map(|token| token.id);
        let is_limited = !matches!(event, EventName::Operation | EventName::Account);
        is_limited.then(|| Self { event, token, reason: kind.reason() })
    }
}

#[cfg(test)]
mod tests {
    use jeton_core::profile::UseNumber;
    use jeton_core::token::{Batch, KeyId, Nonce, ProfileKind, UnixSeconds, UserName};

    use super::*;
    use crate::activity::TokenSeen;

    fn refused(client: &str, reason: Reason) -> Event {
        let kind = EventKind::Refused { token: None, reason };
        Event::new(UnixSeconds::new(7), Some(client.parse().unwrap()), kind)
    }

    fn delivered(client: &str, number: u8) -> Event {
        let id = TokenId { key_id: KeyId([1; 4]), nonce: Nonce::new(Batch([2; 4]), [number; 12]) };
        let user = UserName::new("alice").unwrap();
        let token = TokenSeen { id, user, kind: Some(ProfileKind::UserLocked) };
        let number = UseNumber::Random(1);
        let kind = EventKind::Delivered { token, uses_left: None, number, device: None };
        Event::new(UnixSeconds::new(7), Some(client.parse().unwrap()), kind)
    }

    #[test]
    fn counts_what_one_client_repeats_and_crowds_out_nothing_else() {
        let budget = Budget::default();
        let written = |event: &Event| (0..20_000).filter(|_| budget.admit(event).is_some()).count();
        assert_eq!(written(&refused("192.0.2.1", Reason::Unverified)), 100);
        assert_eq!(written(&delivered("192.0.2.1", 1)), 100);
        for other in [
            refused("192.0.2.2", Reason::Unverified),
            refused("192.0.2.1", Reason::UnknownClient),
            delivered("192.0.2.1", 2),
            delivered("192.0.2.2", 1),
        ] {
            assert!(budget.admit(&other).is_some(), "{other:?}");
        }
    }

    #[test]
    fn an_overload_writes_few_events_however_many_clients_it_affects() {
        for reason in [Reason::LedgerOverloaded, Reason::ClientGone] {
            let budget = Budget::default();
            let events = (0..200).map(|client| refused(&format!("10.0.{client}.1"), reason));
            assert_eq!(events.filter_map(|event| budget.admit(&event)).count(), 10);
            assert_eq!(budget.admit(&delivered("10.0.0.1", 1)), Some(190));
        }
    }

    #[test]
    fn the_next_event_says_how_many_were_left_out() {
        let budget = Budget::default();
        let garbage = refused("192.0.2.1", Reason::NoToken);
        let counted: u64 = (0..1_000).filter_map(|_| budget.admit(&garbage)).sum();
        assert_eq!(counted, 0);
        let other = refused("192.0.2.1", Reason::UsedUp);
        assert_eq!([(); 2].map(|()| budget.admit(&other)), [Some(900), Some(0)]);
    }

    #[test]
    fn many_clients_together_are_bounded_too() {
        let budget = Budget::default();
        let clients = (0..200_000_u32).map(|client| {
            let address = format!("10.{}.{}.{}", client >> 16, client >> 8 & 255, client & 255);
            refused(&address, Reason::Unverified)
        });
        let written = clients.filter(|event| budget.admit(event).is_some()).count();
        // One more each second.
        assert!((10_000..10_100).contains(&written), "{written}");
    }
}
