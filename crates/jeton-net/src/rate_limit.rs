//! How often a client may connect or ask: the generic cell rate algorithm (GCRA), with one instant
//! remembered for each client.
//!
//! Time is an argument: the duration since any fixed instant of a monotonic clock.

use std::hash::{BuildHasher as _, Hash, RandomState};
use std::net::{IpAddr, Ipv6Addr};
use std::num::{NonZeroU32, NonZeroUsize};
use std::time::Duration;

use parking_lot::Mutex;

/// At most `burst` requests at once, and `per_second` a second in the long run.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct Rate {
    /// Requests at once.
    pub burst: NonZeroU32,
    /// Requests a second.
    pub per_second: NonZeroU32,
}

/// What counts as one client: an IPv4 address, or an IPv6 /64, which is what one subscriber gets.
#[derive(Clone, Copy, Debug, Eq, Hash, PartialEq)]
pub struct Subnet(IpAddr);

/// The rate limit of all subnets: a count-min sketch with conservative update.
///
/// Each subnet has one cell in each row and may share it with others; the earliest instant in its
/// cells counts. So no number of subnets evades the limit, and the memory is constant. A subnet
/// within its rate is limited only if others have used up all its cells.
#[derive(Debug)]
pub struct SubnetRates {
    gcra: Gcra,
    /// Random, so that no client can choose with whom it shares cells.
    hasher: RandomState,
    /// When the next request is due, in nanoseconds. Zeros take no memory until they are changed.
    rows: Mutex<[Vec<u128>; ROWS]>,
}

/// How many cells each subnet has.
const ROWS: usize = 4;

/// The rate limit of things that have a key: a set-associative table of constant size.
///
/// A new key replaces the one in its set that has the most of its burst left. So a key is never
/// limited for what others did, and this cannot limit clients that have many keys.
#[derive(Debug)]
pub struct RateLimiter {
    gcra: Gcra,
    /// Random, so that no client can choose the set of a key.
    hasher: RandomState,
    /// The hashes of keys, and when their next requests are due.
    sets: Mutex<Vec<[(u64, Duration); WAYS]>>,
}

/// How many keys each set has.
const WAYS: usize = 8;

/// The pure decision.
#[derive(Clone, Copy, Debug)]
struct Gcra {
    /// What one request costs.
    interval: Duration,
    /// How long before it is due a request is admitted.
    tolerance: Duration,
}

impl Subnet {
    /// Returns the subnet of `address`. An IPv4-mapped address counts as IPv4.
    pub fn containing(address: IpAddr) -> Self {
        Self(match address.to_canonical() {
            IpAddr::V6(address) => {
                Ipv6Addr::from_bits(address.to_bits() & !u128::from(u64::MAX)).into()
            }
            v4 @ IpAddr::V4(_) => v4,
        })
    }
}

impl SubnetRates {
    /// Creates a limit with about `cells` cells, of 16 bytes each.
    pub fn new(rate: Rate, cells: NonZeroUsize) -> Self {
        let gcra = Gcra::new(Duration::from_secs(1) / rate.per_second.get(), rate.burst);
        let rows = Mutex::new([(); ROWS].map(|()| vec![0; cells.get().div_ceil(ROWS)]));
        Self { gcra, hasher: RandomState::new(), rows }
    }

    /// Admits one request from `subnet` at `now`, or returns how long to wait before the next one
    /// can be admitted.
    pub fn admit(&self, subnet: Subnet, now: Duration) -> Result<(), Duration> {
        self.with_cells(subnet, |cells, due| {
            let next = self.gcra.admit(due, now)?;
            cells.into_iter().flatten().for_each(|cell| *cell = next.as_nanos().max(*cell));
            Ok(())
        })
    }

    /// Takes back what one request from `subnet` cost.
    pub fn refund(&self, subnet: Subnet) {
        self.with_cells(subnet, |cells, due| {
            // Only other subnets can have set a cell to a later instant.
            let own = cells.into_iter().flatten().filter(|cell| **cell == due.as_nanos());
            own.for_each(|cell| *cell = due.saturating_sub(self.gcra.interval).as_nanos());
        });
    }

    /// Calls `change` with the cells of a subnet and the earliest instant in them.
    fn with_cells<T>(
        &self,
        subnet: Subnet,
        change: impl FnOnce([Option<&mut u128>; ROWS], Duration) -> T,
    ) -> T {
        let mut hash = self.hasher.hash_one(subnet);
        let mut rows = self.rows.lock();
        let cells = rows.each_mut().map(|row| {
            // A step of SplitMix64 gives each row a hash of its own.
            hash = (hash ^ hash >> 30).wrapping_mul(0xbf58_476d_1ce4_e5b9);
            at_hash(row, hash)
        });
        let due = cells.iter().flatten().map(|cell| **cell).min().unwrap_or_default();
        change(cells, from_nanos(due))
    }
}

/// Reverses [`Duration::as_nanos`].
fn from_nanos(nanos: u128) -> Duration {
    const PER_SECOND: u128 = 1_000_000_000;
    let seconds = u64::try_from(nanos / PER_SECOND).unwrap_or(u64::MAX);
    Duration::new(seconds, (nanos % PER_SECOND) as u32)
}

impl RateLimiter {
    /// Creates a limiter that admits `burst` requests at once and one more each `interval`. It
    /// remembers about `keys` keys, in 24 bytes each.
    pub fn every(interval: Duration, burst: NonZeroU32, keys: usize) -> Self {
        let sets = Mutex::new(vec![Default::default(); keys.div_ceil(WAYS)]);
        Self { gcra: Gcra::new(interval, burst), hasher: RandomState::new(), sets }
    }

    /// Admits one request of `key` at `now`, or returns how long to wait before the next one
    /// can be admitted.
    pub fn admit(&self, key: impl Hash, now: Duration) -> Result<(), Duration> {
        let hash = self.hasher.hash_one(key);
        let mut sets = self.sets.lock();
        let set = at_hash(&mut sets, hash).into_iter().flatten();
        if let Some((owner, due)) = set.min_by_key(|(owner, due)| (*owner != hash, *due)) {
            *due = self.gcra.admit(if *owner == hash { *due } else { now }, now)?;
            *owner = hash;
        }
        Ok(())
    }
}

impl Gcra {
    const fn new(interval: Duration, burst: NonZeroU32) -> Self {
        Self { interval, tolerance: interval.saturating_mul(burst.get() - 1) }
    }

    /// Takes the instant at which this request is due. Returns the instant at which the next one
    /// is, or how long to wait.
    fn admit(self, due: Duration, now: Duration) -> Result<Duration, Duration> {
        let due = due.max(now);
        let early = due.saturating_sub(now);
        if early > self.tolerance {
            return Err(early.saturating_sub(self.tolerance));
        }
        Ok(due.saturating_add(self.interval))
    }
}

/// Returns the item that `hash` selects; `None` if there are none.
fn at_hash<T>(items: &mut [T], hash: u64) -> Option<&mut T> {
    let at = hash.checked_rem(items.len() as u64)?;
    items.get_mut(usize::try_from(at).ok()?)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn rate(burst: u32, per_second: u32) -> Rate {
        let number = |n| NonZeroU32::new(n).unwrap();
        Rate { burst: number(burst), per_second: number(per_second) }
    }

    fn rates(rate: Rate, cells: usize) -> SubnetRates {
        SubnetRates::new(rate, NonZeroUsize::new(cells).unwrap())
    }

    fn subnet(address: &str) -> Subnet {
        Subnet::containing(address.parse().unwrap())
    }

    #[test]
    fn a_client_has_its_burst_and_then_its_rate() {
        let limiter = rates(rate(3, 2), 100_000);
        let at = |ms| limiter.admit(subnet("192.0.2.1"), Duration::from_millis(ms));
        for _ in 0..3 {
            assert_eq!(at(10_000), Ok(()));
        }
        assert_eq!(at(10_000), Err(Duration::from_millis(500)));
        assert_eq!(at(10_499), Err(Duration::from_millis(1)));
        assert_eq!(at(10_500), Ok(()));
        assert_eq!(at(10_500), Err(Duration::from_millis(500)));
        limiter.refund(subnet("192.0.2.1"));
        limiter.refund(subnet("192.0.2.2"));
        assert_eq!(at(10_500), Ok(()));
        assert_eq!(at(10_500), Err(Duration::from_millis(500)));
    }

    #[test]
    fn an_ipv4_address_or_an_ipv6_64_is_one_client() {
        let limiter = rates(rate(1, 1), 100_000);
        let admit = |address| limiter.admit(subnet(address), Duration::ZERO).is_ok();
        assert!(admit("2001:db8::1"));
        assert!(!admit("2001:db8::ffff:1"));
        assert!(admit("2001:db8:0:1::1"));
        assert!(admit("192.0.2.1"));
        assert!(!admit("::ffff:192.0.2.1"));
        assert!(admit("192.0.2.2"));
    }

    #[test]
    fn limits_newcomers_while_more_clients_are_busy_than_it_has_cells() {
        let limiter = rates(rate(5, 1), 40);
        let admit = |number: u32| {
            let client = Subnet::containing(number.to_be_bytes().into());
            limiter.admit(client, Duration::from_secs(1)).is_ok()
        };
        let admitted = (0..100).filter(|_| {
            let busy = (1..100).filter(|busy| admit(*busy)).count();
            admit(1_000) && busy < 100
        });
        assert!(admitted.count() <= 5);
    }

    #[test]
    fn requests_of_others_give_a_flooding_client_nothing() {
        let limiter = rates(rate(5, 1), 40);
        let admit = |number: u32| {
            limiter.admit(Subnet::containing(number.to_be_bytes().into()), Duration::ZERO).is_ok()
        };
        while admit(0) {}
        (1..100).for_each(|other| _ = admit(other));
        assert!(!admit(0));
    }

    #[test]
    fn admits_clients_within_their_rate_while_others_exceed_theirs() {
        let limiter = rates(rate(1_000, 200), 100_000);
        let admit = |number: u32| {
            limiter.admit(Subnet::containing(number.to_be_bytes().into()), Duration::ZERO).is_ok()
        };
        (0..10).for_each(|flooding| while admit(flooding) {});
        // It fails if a client shares all its cells with those ten, once in a billion runs.
        assert!((10..10_000).all(admit));
    }

    #[test]
    fn more_keys_than_it_remembers_are_admitted_and_give_a_limited_key_nothing() {
        let limiter = RateLimiter::every(Duration::from_secs(1), NonZeroU32::new(3).unwrap(), 10);
        let admit = |key: u32| limiter.admit(key, Duration::ZERO).is_ok();
        assert_eq!([0; 4].map(admit), [true, true, true, false]);
        assert!((1..1_000).all(admit));
        assert!(!admit(0));
    }

    proptest! {
        /// A client that waits as long as it is asked to is admitted.
        #[test]
        fn no_span_admits_more_than_burst_and_rate(
            burst in 1_u32..20,
            per_second in 1_u32..50,
            steps in prop::collection::vec(0_u64..300, 1..200),
        ) {
            let burst = NonZeroU32::new(burst).unwrap();
            let gcra = Gcra::new(Duration::from_secs(1) / per_second, burst);
            let (mut due, mut now) = (Duration::ZERO, Duration::from_secs(1));
            let mut admitted = Vec::new();
            for step in steps {
                now += Duration::from_millis(step);
                match gcra.admit(due, now) {
                    Ok(next) => {
                        due = next;
                        admitted.push(now);
                    }
                    Err(wait) => prop_assert!(gcra.admit(due, now + wait).is_ok()),
                }
            }
            for (first, from) in admitted.iter().enumerate() {
                for (last, until) in admitted.iter().enumerate().skip(first) {
                    let given = (*until - *from).as_nanos() / gcra.interval.as_nanos();
                    prop_assert!(((last - first) as u128) < given + u128::from(burst.get()));
                }
            }
        }
    }
}
