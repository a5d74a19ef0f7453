//! The date in the TLS key of a download. Pure.

use jeton_core::token::UnixSeconds;
use jeton_ledger::RequestId;

/// How far a healthy node lags behind the ledger at most, in seconds.
const LAG_USUAL: u64 = 5;

/// What decides the date in the TLS key of a download.
#[derive(Clone, Copy)]
pub(super) struct KeyDates {
    /// Of the token. An earlier key would be ended by revocations that spare the token.
    pub(super) issued_at: UnixSeconds,
    pub(super) now: UnixSeconds,
    /// Of this node, in seconds.
    pub(super) lag: u64,
}

impl KeyDates {
    /// Returns a time at which this node knew all revocations. If it has missed one of the user, that
    /// one is later and ends this download, too.
    ///
    /// A download that can be repeated gets the same date each time, on each node whose lag is at most
    /// [`LAG_USUAL`].
    pub(super) fn date(self, begun_at: Option<UnixSeconds>) -> UnixSeconds {
        let here = self.now.minus(self.lag);
        // A random id may look like a repeatable one of any time.
        let begun_at = begun_at.filter(|at| self.now <= at.plus(2 * RequestId::REPEATABLE));
        let anywhere = begun_at.map_or(here, |at| at.minus(LAG_USUAL));
        here.min(anywhere).max(self.issued_at.min(self.now))
    }
}
