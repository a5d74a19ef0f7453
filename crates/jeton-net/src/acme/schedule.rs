//! When a new order may begin. Pure.
//!
//! Let's Encrypt allows five failed validations an hour and five certificates a week for one host.
//! An order counts as failed before it begins, and a certificate counts before it is signed. So even
//! a node that crashes in a loop keeps to both limits.
//! Source: <https://letsencrypt.org/docs/rate-limits/>

use std::ops::Range;

use jeton_core::text::counted;
use jeton_core::token::UnixSeconds;
use serde::{Deserialize, Serialize};

pub(super) const MINUTE: u64 = 60;
pub(super) const HOUR: u64 = 60 * MINUTE;
pub(super) const DAY: u64 = 24 * HOUR;
pub(super) const WEEK: u64 = 7 * DAY;

/// The seconds after the first, second and further failures in a row. The last pause repeats.
const PAUSES: [u64; 7] = [MINUTE, 5 * MINUTE, 15 * MINUTE, 30 * MINUTE, HOUR, 2 * HOUR, 4 * HOUR];

/// The most failures in an hour, and the most certificates in a week.
const LIMIT: usize = 5;

/// A certificate that lasts at most so many seconds is renewed at half of its life.
const SHORT_LIFE: u64 = 10 * DAY;

/// A certificate that lasts fewer seconds counts only for its lifetime. A private ACME server may
/// issue certificates for a day, and five of them would not cover a week.
const COUNTED_LIFE_MIN: u64 = 5 * DAY;

/// The recent orders and their results. Nodes exchange these fields, so a change is a new format.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub(super) struct Schedule {
    /// When the last attempt began.
    attempted_at: UnixSeconds,
    /// The failures in a row.
    failures: usize,
    /// The end of the pause after the last failure.
    paused_until: UnixSeconds,
    /// The end of the pause that the ACME server has asked for.
    refused_until: UnixSeconds,
    /// When each of the latest failures stops counting, the oldest first.
    failed: Vec<UnixSeconds>,
    /// When each of the latest certificates stops counting, the earliest first.
    issued: Vec<UnixSeconds>,
    /// When a new certificate is due.
    pub(super) due_at: UnixSeconds,
    last_error: Option<String>,
}

/// The progress of getting or renewing the certificate.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct AcmeStatus {
    /// Whether the listener has a certificate of the ACME server for its host.
    pub has_certificate: bool,
    /// When the next order begins, or the open order continues. A time in the past stands for now.
    pub next_attempt: UnixSeconds,
    /// Why and when the last order failed or is delayed; `None` after a success.
    pub last_error: Option<String>,
    pub reload: ReloadEffect,
}

/// What a reload would do about a failed order.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum ReloadEffect {
    /// It starts an order at once. The hourly limit allows `left` more failures.
    Orders { left: usize },
    /// It is not needed, because an attempt has just begun.
    JustBegun,
    /// It starts no order, because the ACME server still has an open one.
    UnderWay,
    /// It starts no order before `until`, because of the limit that `reason` describes.
    Limited { until: UnixSeconds, reason: &'static str },
}

impl Schedule {
    /// Returns when the next order may begin.
    pub(super) fn next_attempt(&self) -> UnixSeconds {
        self.due_at.max(self.paused_until).max(self.strictest_limit().0)
    }

    /// Returns the end and a description of the limit that lasts longest. No reload lifts it.
    fn strictest_limit(&self) -> (UnixSeconds, &'static str) {
        let failures = (below(LIMIT, &self.failed), "five orders have failed within an hour");
        let issued = (below(LIMIT, &self.issued), "five certificates were issued within a week");
        failures.max(issued).max((self.refused_until, "the ACME server has asked jeton to wait"))
    }

    /// Returns `true` if no order had failed between the last success and the latest order.
    pub(super) const fn is_first_attempt(&self) -> bool {
        self.failures <= 1
    }

    /// Returns `true` if the ACME server is to be left alone.
    pub(super) fn is_pausing(&self, now: UnixSeconds) -> bool {
        now < self.paused_until.max(self.refused_until)
    }

    /// Counts an attempt as failed.
    pub(super) fn begin(&mut self, now: UnixSeconds) {
        let pause = PAUSES.get(self.failures).or_else(|| PAUSES.last());
        self.paused_until = now.plus(pause.copied().unwrap_or_default());
        self.attempted_at = now;
        self.failures = self.failures.saturating_add(1);
        count(&mut self.failed, now.plus(HOUR));
        // Keep the last order of the hour for the reload that follows the administrator's fix.
        self.paused_until = self.paused_until.max(below(LIMIT - 1, &self.failed));
    }

    /// Notes why the order has failed, and how many seconds the ACME server has asked to wait.
    pub(super) fn fail(&mut self, error: &str, retry_after: Option<u64>, now: UnixSeconds) {
        // The ACME server counts a failure from now, however long the order took.
        self.failed.pop();
        count(&mut self.failed, now.plus(HOUR));
        self.refused_until = now.plus(retry_after.unwrap_or_default());
        self.report(error, now);
    }

    /// Notes what the operator should know about the latest order.
    pub(super) fn report(&mut self, error: &str, now: UnixSeconds) {
        self.last_error = Some(format!("{error} (at {now})"));
    }

    /// Counts a certificate that the ACME server is about to sign.
    pub(super) fn count_certificate(&mut self, now: UnixSeconds) {
        count(&mut self.issued, now.plus(WEEK));
    }

    /// Takes back the count of the latest certificate.
    pub(super) fn uncount_certificate(&mut self) {
        self.issued.pop();
    }

    /// Notes that the counted certificate has arrived, and is `valid` for this time.
    pub(super) fn succeed(&mut self, valid: &Range<UnixSeconds>, now: UnixSeconds) {
        // A certificate arrives again if it could not be stored.
        if self.failures > 0 {
            self.failed.pop();
            let life = length(valid);
            self.uncount_certificate();
            count(&mut self.issued, now.plus(if life < COUNTED_LIFE_MIN { life } else { WEEK }));
        }
        self.failures = 0;
        self.paused_until = now;
        self.last_error = None;
        self.due_at = renewal(valid, None, 0);
    }

    /// Ends the pause after a failure, as the operator has fixed its cause. The limits still hold.
    pub(super) fn hurry(&mut self) {
        self.paused_until = UnixSeconds::default();
    }

    /// Moves the pauses and limits back if the last attempt was made by a clock that was ahead.
    pub(super) fn follow_clock(&mut self, now: UnixSeconds) {
        let step = clock_step_back(self.attempted_at, now);
        let Self { attempted_at, paused_until, refused_until, failed, issued, .. } = self;
        let pauses = [attempted_at, paused_until, refused_until];
        for time in pauses.into_iter().chain(failed).chain(issued) {
            *time = time.minus(step);
        }
    }

    pub(super) fn status(&self, has_certificate: bool, now: UnixSeconds) -> AcmeStatus {
        // Each failure sets `refused_until`. An attempt without one is running, or has crashed.
        let has_no_result = self.failures > 0 && self.refused_until < self.attempted_at;
        let (until, reason) = self.strictest_limit();
        let next_attempt = self.next_attempt();
        let reload = if has_no_result && now < self.attempted_at.plus(MINUTE) {
            ReloadEffect::JustBegun
        } else if now < until {
            ReloadEffect::Limited { until, reason }
        } else {
            let counting = self.failed.iter().filter(|end| now < **end).count();
            ReloadEffect::Orders { left: LIMIT.saturating_sub(counting) }
        };
        AcmeStatus { has_certificate, next_attempt, last_error: self.last_error.clone(), reload }
    }
}

impl AcmeStatus {
    /// Returns what an operator should know, unless all is well. The error comes first, because it may
    /// begin with what to do.
    #[must_use]
    pub fn trouble(&self) -> Option<String> {
        let failed = if self.has_certificate { "was not renewed" } else { "was not issued" };
        match &self.last_error {
            Some(error) => Some(format!(
                "{error}. The HTTPS certificate {failed}, and the next attempt is at {}",
                self.next_attempt
            )),
            None if self.has_certificate => None,
            None => Some("the HTTPS certificate has not been issued yet".to_owned()),
        }
    }

    /// Returns `true` if there is no certificate, and an attempt to get one is due or running.
    #[must_use]
    pub fn is_pending(&self, now: UnixSeconds) -> bool {
        let is_trying = self.next_attempt <= now || self.reload == ReloadEffect::JustBegun;
        !self.has_certificate && (self.last_error.is_none() || is_trying)
    }

    /// Returns `true` if an order has failed, and no limit delays the next one.
    #[must_use]
    pub const fn can_retry_now(&self) -> bool {
        self.last_error.is_some() && !matches!(self.reload, ReloadEffect::Limited { .. })
    }

    /// Returns what to do about the [`trouble`](Self::trouble).
    #[must_use]
    pub fn remedy(&self) -> String {
        match self.reload {
            ReloadEffect::Orders { left } if self.last_error.is_some() => format!(
                "fix the cause first, because this hour's limit leaves only {}. Then `systemctl \
                 reload jeton` tries again",
                counted(left, "order")
            ),
            ReloadEffect::Orders { .. } | ReloadEffect::JustBegun | ReloadEffect::UnderWay => {
                "an order is under way, and `jeton status` will show its result".to_owned()
            }
            ReloadEffect::Limited { until, reason } => {
                format!("fix the cause, and wait: {reason}, so jeton cannot order before {until}")
            }
        }
    }
}

/// Returns when to renew a certificate that is `valid` for this time: in the `window` that the
/// ACME server suggests, at `share` 256ths of it, or else by its lifetime.
/// Source: RFC 9773, section 4.2.
pub(super) fn renewal(
    valid: &Range<UnixSeconds>,
    window: Option<Range<UnixSeconds>>,
    share: u8,
) -> UnixSeconds {
    let life = length(valid);
    match window.filter(|window| window.start < window.end) {
        Some(window) => {
            let chosen = window.start.plus(length(&window) / 256 * u64::from(share));
            // The last quarter is for failures and outages.
            chosen.min(valid.end.minus(life / 4))
        }
        None => valid.end.minus(if life <= SHORT_LIFE { life / 2 } else { life / 3 }),
    }
}

/// Returns by how many seconds the clock was set back since it showed `earlier`.
pub(super) const fn clock_step_back(earlier: UnixSeconds, now: UnixSeconds) -> u64 {
    let step = earlier.get().saturating_sub(now.get());
    // The clocks of two nodes differ a little.
    if step > MINUTE { step } else { 0 }
}

const fn length(time: &Range<UnixSeconds>) -> u64 {
    time.end.get().saturating_sub(time.start.get())
}

/// Returns the time from which fewer than `limit` of the events with these `ends` count.
fn below(limit: usize, ends: &[UnixSeconds]) -> UnixSeconds {
    ends.iter().rev().nth(limit - 1).copied().unwrap_or_default()
}

/// Adds an event that counts until `end`, and keeps the events that count longest.
fn count(ends: &mut Vec<UnixSeconds>, end: UnixSeconds) {
    ends.push(end);
    ends.sort_unstable();
    ends.drain(..ends.len().saturating_sub(LIMIT));
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::prelude::*;

    use super::*;

    const START: UnixSeconds = UnixSeconds::new(1_800_000_000);

    fn most_within(times: &[UnixSeconds], seconds: u64) -> usize {
        let after = |first: &UnixSeconds| {
            times.iter().filter(|time| (*first..first.plus(seconds)).contains(time)).count()
        };
        times.iter().map(after).max().unwrap_or(0)
    }

    proptest! {
        /// Each attempt is as early as it may be, and each certificate is lost at once.
        #[test]
        fn keeps_to_the_limits_of_lets_encrypt(steps in vec((0_u8..6, any::<bool>()), 0..80)) {
            let mut schedule = Schedule::default();
            let mut now = START;
            let mut failed = Vec::new();
            let mut issued = Vec::new();
            for (outcome, is_reloaded) in steps {
                schedule.due_at = now;
                if is_reloaded {
                    schedule.hurry();
                }
                now = schedule.next_attempt();
                schedule.begin(now);
                if outcome <= 3 {
                    schedule.count_certificate(now);
                }
                match outcome {
                    0 => schedule.succeed(&(now..now.plus(90 * DAY)), now),
                    1 => schedule.succeed(&(now..now.plus(160 * HOUR)), now),
                    3 => schedule.uncount_certificate(),
                    4 => schedule.fail("refused", None, now),
                    // The node crashes, after the signature (2) or before it (5).
                    _ => {}
                }
                if outcome <= 2 { issued.push(now) } else { failed.push(now) }
            }
            prop_assert!(most_within(&failed, HOUR) <= 5);
            prop_assert!(most_within(&issued, WEEK) <= 5);
        }
    }

    #[test]
    fn pauses_grow_to_four_hours() {
        let mut schedule = Schedule { due_at: START, ..Schedule::default() };
        let minutes = (0..9).map(|_| {
            let now = schedule.next_attempt();
            schedule.begin(now);
            (schedule.next_attempt().get() - now.get()) / MINUTE
        });
        assert_eq!(minutes.collect::<Vec<_>>(), [1, 5, 15, 39, 60, 120, 240, 240, 240]);
    }

    #[test]
    fn a_reload_ends_our_pause_but_not_that_of_the_acme_server() {
        let mut schedule = Schedule::default();
        schedule.begin(START);
        schedule.fail("too many", Some(30), START);
        assert_eq!(schedule.next_attempt(), START.plus(MINUTE));
        schedule.hurry();
        assert_eq!(schedule.next_attempt(), START.plus(30));
    }

    #[test]
    fn automatic_retries_always_leave_one_order_for_a_reload() {
        for early_reloads in 0..4 {
            let mut schedule = Schedule { due_at: START, ..Schedule::default() };
            for attempt in 0..12 {
                let now = schedule.next_attempt();
                schedule.begin(now);
                schedule.fail("closed", None, now.plus(10));

                let mut reloaded = schedule.clone();
                reloaded.hurry();
                assert_eq!(reloaded.next_attempt(), now.plus(10), "{early_reloads} {attempt}");
                if attempt < early_reloads {
                    schedule = reloaded;
                }
            }
        }
    }

    #[test]
    fn dates_an_error_and_promises_only_an_order_that_the_limit_allows() {
        let mut schedule = Schedule::default();
        let remedies =
            ["4 orders.", "3 orders.", "2 orders.", "1 order.", "five orders have failed"];
        for (second, remedy) in (0..).zip(remedies) {
            let now = START.plus(second);
            schedule.begin(now);
            assert!(schedule.status(false, now).is_pending(now), "the old error is no result");

            schedule.fail("closed", None, now);
            let status = schedule.status(false, now);
            let trouble = status.trouble().unwrap();
            assert!(trouble.starts_with(&format!("closed (at {now}).")), "{trouble}");
            assert!(
                trouble.ends_with(&format!("attempt is at {}", status.next_attempt)),
                "{trouble}"
            );
            assert!(!status.is_pending(now));
            assert_eq!(status.can_retry_now(), second < 4);
            assert!(status.remedy().contains(remedy), "{status:?}");
            assert_eq!(status.remedy().contains("reload"), second < 4);
        }
    }

    #[test]
    fn a_clock_that_was_a_year_ahead_delays_nothing() {
        let mut schedule = Schedule::default();
        schedule.begin(START.plus(365 * DAY));
        schedule.follow_clock(START);
        assert_eq!(schedule.next_attempt(), START.plus(MINUTE));
    }

    #[test]
    fn renews_in_the_suggested_window_or_by_lifetime() {
        let days = |days: Range<u64>| START.plus(days.start * DAY)..START.plus(days.end * DAY);
        let day =
            |valid, window, share| (renewal(&days(valid), window, share).get() - START.get()) / DAY;
        assert_eq!(day(0..90, None, 0), 60);
        assert_eq!(day(0..6, None, 0), 3);
        assert_eq!(day(0..90, Some(days(10..14)), 0), 10);
        assert_eq!(day(0..90, Some(days(10..14)), 255), 13);
        assert_eq!(day(0..90, Some(days(89..95)), 0), 67);
        assert_eq!(day(0..90, Some(days(14..14)), 0), 60);
    }

    #[test]
    fn certificates_for_a_day_are_renewed_twice_a_day() {
        let mut schedule = Schedule::default();
        let mut now = START;
        for _ in 0..20 {
            schedule.begin(now);
            schedule.count_certificate(now);
            schedule.succeed(&(now..now.plus(DAY)), now);
            assert_eq!(schedule.next_attempt(), now.plus(DAY / 2));
            now = schedule.next_attempt();
        }
    }
}
