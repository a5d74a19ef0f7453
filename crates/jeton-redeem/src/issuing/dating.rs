//! The date of the next CRL. Pure.
//!
//! OpenVPN 2.6 keeps an old CRL when it reloads a file with two (`backend_tls_ctx_reload_crl`), and
//! OpenSSL prefers the new one only if it is later (`get_crl_sk`). A CRL from the future locks out
//! all clients. So each CRL is dated after the last one, unless that one is in the future.

use jeton_core::token::UnixSeconds;
use jeton_ledger::{ClockFault, CrlDate, TimeRange};

/// How long before its signature a CRL is dated, in seconds, for servers whose clock is behind.
pub(super) const BACKDATED: u64 = 60;

/// How many seconds of that a burst of revocations may use up. Dates are whole seconds.
const BURST: u64 = 10;

/// What an issuer knows of the time.
#[derive(Clone, Copy, Debug)]
pub(super) struct IssuerTime {
    /// The time is not earlier than this. After a boot, that may be long ago.
    pub(super) earliest: UnixSeconds,
    /// What its clock shows.
    pub(super) clock: UnixSeconds,
}

impl IssuerTime {
    pub(super) fn new(time: TimeRange, fault: Option<ClockFault>) -> Self {
        let is_behind = fault.is_some_and(|fault| fault.offset() < 0);
        Self { earliest: time.earliest, clock: if is_behind { time.earliest } else { time.latest } }
    }

    /// Returns the date of the CRL after `last`.
    pub(super) fn next_date(self, last: CrlDate) -> UnixSeconds {
        let backdated = self.earliest.minus(BACKDATED);
        let after_last = last.date.plus(1);
        if after_last > self.reached(last) {
            return backdated;
        }
        after_last.max(backdated)
    }

    /// Returns `true` if the CRL after `last` has to wait for a second, so that the dates do not
    /// overtake the clock.
    pub(super) fn must_wait(self, last: CrlDate) -> bool {
        (self.reached(last).minus(BACKDATED - BURST)..=self.reached(last)).contains(&last.date)
    }

    /// Returns the latest time that is not in the future. The clock of a VPN server counts, too:
    /// that of the issuer may be behind.
    fn reached(self, last: CrlDate) -> UnixSeconds {
        self.clock.max(last.server_now)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: UnixSeconds = UnixSeconds::new(1_790_000_000);

    #[test]
    fn a_list_is_dated_after_the_last_one_unless_that_is_in_the_future() {
        let after_boot = IssuerTime { earliest: NOW.minus(500), clock: NOW };
        for (last, server_now, next) in [
            (NOW.minus(900), NOW, NOW.minus(560)),
            (NOW.minus(100), NOW, NOW.minus(99)),
            (NOW.minus(1), NOW, NOW),
            (NOW, NOW, NOW.minus(560)),
            (NOW.plus(900), NOW, NOW.minus(560)),
            (NOW.plus(900), NOW.plus(960), NOW.plus(901)),
        ] {
            let last = CrlDate { date: last, by: None, server_now };
            assert_eq!(after_boot.next_date(last), next, "{last:?}");
        }
    }
}
