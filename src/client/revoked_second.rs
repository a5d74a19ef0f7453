//! A revocation of a user's links covers its whole second, and so a link that is minted right after it.

use std::time::Duration;

use jeton_core::os::clock::Clock;
use jeton_core::token::UnixSeconds;

/// The longest wait in seconds. The node's clock sets the second of a revocation.
const WAIT_MAX_S: u64 = 2;

/// Waits until the second `until` is over. Returns `false` at once if that is too far ahead.
pub(crate) fn wait_out(
    until: UnixSeconds,
    clock: &impl Clock,
    mut sleep: impl FnMut(Duration),
) -> bool {
    if clock.now().plus(WAIT_MAX_S) <= until {
        return false;
    }
    while clock.now() <= until {
        sleep(Duration::from_millis(20));
    }
    true
}

#[cfg(test)]
mod tests {
    use jeton_core::os::clock::ManualClock;

    use super::*;

    #[test]
    fn waits_until_the_second_is_over() {
        let clock = ManualClock::at(UnixSeconds::new(100));
        let mut slept = 0;
        wait_out(UnixSeconds::new(100), &clock, |_| {
            slept += 1;
            if slept == 3 {
                clock.set(UnixSeconds::new(101));
            }
        });
        assert_eq!((slept, clock.now()), (3, UnixSeconds::new(101)));
    }

    #[test]
    fn does_not_wait_for_a_clock_that_is_far_ahead() {
        let clock = ManualClock::at(UnixSeconds::new(100));
        assert!(!wait_out(UnixSeconds::new(102), &clock, |_| panic!("it slept")));
        assert!(wait_out(UnixSeconds::new(99), &clock, |_| panic!("it slept")));
    }
}
