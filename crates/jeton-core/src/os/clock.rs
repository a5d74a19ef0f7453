//! The only place that reads the wall clock.

use std::fmt::Debug;
use std::sync::atomic::{AtomicU64, Ordering};
use std::thread;
use std::time::{Duration, SystemTime};

use crate::token::UnixSeconds;

const SECOND: Duration = Duration::from_secs(1);

/// How far `time(2)`, with which OpenSSL checks dates, may lag behind: one tick of the kernel.
const TICK: Duration = Duration::from_millis(10);

/// A source of the current time.
pub trait Clock: Debug + Send + Sync {
    /// Returns the current time.
    fn now(&self) -> UnixSeconds;

    /// Blocks the thread until the next second has begun, for at most one second.
    fn wait_for_next_second(&self) {
        thread::sleep(SECOND);
    }

    /// Returns the time since the machine booted. It cannot be set, and it goes on while the
    /// machine is suspended.
    #[cfg(feature = "system")]
    fn uptime(&self) -> Duration;
}

/// The system clock.
#[derive(Clone, Copy, Debug, Default)]
pub struct SystemClock;

fn since_1970() -> Duration {
    #[expect(clippy::disallowed_methods, reason = "the only place that may")]
    let now = SystemTime::now();
    // A clock set before 1970 reads as 1970, when no token is valid yet.
    now.duration_since(SystemTime::UNIX_EPOCH).unwrap_or(Duration::ZERO)
}

impl Clock for SystemClock {
    fn now(&self) -> UnixSeconds {
        UnixSeconds::new(since_1970().as_secs())
    }

    fn wait_for_next_second(&self) {
        let elapsed = Duration::new(0, since_1970().subsec_nanos());
        thread::sleep((SECOND + TICK).saturating_sub(elapsed).min(SECOND));
    }

    #[cfg(feature = "system")]
    fn uptime(&self) -> Duration {
        use rustix::time::{ClockId, clock_gettime};
        #[cfg(target_os = "linux")]
        const CLOCK: ClockId = ClockId::Boottime;
        // Elsewhere it may stand still while the machine is suspended.
        #[cfg(not(target_os = "linux"))]
        const CLOCK: ClockId = ClockId::Monotonic;
        Duration::try_from(clock_gettime(CLOCK)).unwrap_or_default()
    }
}

/// A clock that shows the time it was set to, for tests. Its machine has just booted.
#[derive(Debug)]
pub struct ManualClock(AtomicU64);

impl ManualClock {
    /// Makes a clock that shows `now`.
    #[must_use]
    pub const fn at(now: UnixSeconds) -> Self {
        Self(AtomicU64::new(now.get()))
    }

    /// Sets the clock, forward or back.
    pub fn set(&self, now: UnixSeconds) {
        self.0.store(now.get(), Ordering::SeqCst);
    }
}

impl Clock for ManualClock {
    fn now(&self) -> UnixSeconds {
        UnixSeconds::new(self.0.load(Ordering::SeqCst))
    }

    /// Sets the clock forward by one second, instead of waiting.
    fn wait_for_next_second(&self) {
        self.set(self.now().plus(1));
    }

    #[cfg(feature = "system")]
    fn uptime(&self) -> Duration {
        Duration::ZERO
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_system_clock_shows_a_later_second_after_the_wait() {
        let before = SystemClock.now();
        SystemClock.wait_for_next_second();
        assert!(SystemClock.now() > before);
    }
}
