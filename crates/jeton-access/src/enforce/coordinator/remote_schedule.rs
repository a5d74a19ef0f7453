//! Decides when the other addresses in the profiles are probed, and remembers the result.
//!
//! Such a probe uses the test devices of a server's probe, so it starts only together with one.

use std::time::{Duration, Instant};

use jeton_api::json::probe::RemoteStatus;
use jeton_openvpn::probe::{RemoteAddress, remotes};

/// How often the addresses are probed although nothing has changed, and how often while a server
/// accepts revoked devices.
const REPEAT_EVERY: Duration = Duration::from_hours(24);
const REPEAT_ACCEPTED_EVERY: Duration = Duration::from_hours(1);

/// After how long a probe without a result counts as lost.
const LOST_AFTER: Duration = Duration::from_secs(30);

#[derive(Debug, Default)]
pub(super) struct RemoteSchedule {
    /// Whether `openvpn.ignore` accepts such servers.
    is_ignored: bool,
    /// `None` until a result, or a report from before the start of this node, is known.
    accepting: Option<Vec<RemoteAddress>>,
    /// Whether all `remote` lines had the same host at the last probe.
    pub(super) has_one_host: bool,
    running: Option<RunningSearch>,
    last: Option<FinishedSearch>,
}

#[derive(Debug)]
struct RunningSearch {
    id: u64,
    /// The `remote` lines that it tries.
    lines: String,
    started_at: Instant,
    /// Whether verdicts wait for it.
    is_awaited: bool,
}

#[derive(Debug)]
struct FinishedSearch {
    lines: String,
    repeat_at: Instant,
    /// Whether [`RemoteSchedule::follow`] has asked for the next probe.
    has_asked: bool,
}

impl RemoteSchedule {
    /// Takes the result that the ledger has `stored`, unless a newer one is known.
    pub(super) fn restore(&mut self, stored: RemoteStatus) {
        if self.accepting.is_none() {
            self.accepting = Some(stored.accepting);
            self.has_one_host |= stored.is_only_host;
        }
    }

    /// Takes the `remote` `lines` that the profiles have `now`. Returns `true` once when a probe
    /// becomes due.
    pub(super) fn follow(&mut self, lines: &str, is_ignored: bool, now: Instant) -> bool {
        let was_ignored = std::mem::replace(&mut self.is_ignored, is_ignored);
        if is_ignored {
            (self.running, self.last) = (None, None);
            return false;
        }
        let Some(last) = &mut self.last else { return was_ignored };
        let is_due = last.lines != lines || last.repeat_at <= now;
        is_due && !std::mem::replace(&mut last.has_asked, true)
    }

    /// Starts the probe `id` of these `lines` if one is due, and returns the addresses that have
    /// accepted so far. Verdicts wait for the first result about the lines, and for each one that may
    /// refute an acceptance.
    pub(super) fn start(
        &mut self,
        id: u64,
        lines: String,
        now: Instant,
    ) -> Option<Vec<RemoteAddress>> {
        let accepting = self.accepting.clone().unwrap_or_default();
        let last = self.last.as_ref().filter(|last| last.lines == lines);
        let is_awaited = last.is_none() || !accepting.is_empty();
        let is_due = is_awaited || last.is_some_and(|last| last.repeat_at <= now);
        let is_under_way = self.running(now).is_some_and(|running| running.lines == lines);
        if self.is_ignored || !is_due || is_under_way {
            return None;
        }
        self.running = Some(RunningSearch { id, lines, started_at: now, is_awaited });
        Some(accepting)
    }

    /// Takes the result of the probe `id`. Returns `false` if no such probe runs.
    pub(super) fn finish(
        &mut self,
        id: u64,
        accepting: Option<Vec<RemoteAddress>>,
        now: Instant,
    ) -> bool {
        let Some(running) = self.running.take_if(|running| running.id == id) else { return false };
        if let Some(mut accepting) = accepting {
            accepting.truncate(remotes::ACCEPTING_MAX);
            let pause = if accepting.is_empty() { REPEAT_EVERY } else { REPEAT_ACCEPTED_EVERY };
            self.last = Some(FinishedSearch {
                lines: running.lines,
                repeat_at: now + pause,
                has_asked: false,
            });
            self.accepting = Some(accepting);
        }
        true
    }

    pub(super) fn status(&self, now: Instant) -> RemoteStatus {
        if self.is_ignored {
            return RemoteStatus::default();
        }
        let accepting = self.accepting.clone().unwrap_or_default();
        RemoteStatus {
            is_only_host: self.has_one_host && !accepting.is_empty(),
            accepting,
            is_pending: self.running(now).is_some_and(|running| running.is_awaited),
        }
    }

    fn running(&self, now: Instant) -> Option<&RunningSearch> {
        self.running.as_ref().filter(|running| now - running.started_at < LOST_AFTER)
    }
}

#[cfg(test)]
mod tests {
    use jeton_openvpn::server::VpnProtocol;

    use super::*;

    fn standby() -> Vec<RemoteAddress> {
        vec![RemoteAddress {
            address: "192.0.2.9:1194".parse().unwrap(),
            protocol: VpnProtocol::Udp,
        }]
    }

    /// Returns a schedule whose probe of the lines `a` has found `accepting` at `now`.
    fn after(accepting: Vec<RemoteAddress>, now: Instant) -> RemoteSchedule {
        let mut schedule = RemoteSchedule::default();
        assert_eq!(schedule.start(1, "a".into(), now), Some(Vec::new()));
        assert!(schedule.status(now).is_pending);
        assert!(!schedule.finish(2, None, now) && schedule.finish(1, Some(accepting), now));
        schedule
    }

    #[test]
    fn probes_after_a_change_and_daily_but_verdicts_wait_only_for_a_first_result() {
        let now = Instant::now();
        // Whether it asks for a probe, starts one, and lets verdicts wait.
        for (accepting, lines, later, expected) in [
            (Vec::new(), "a", REPEAT_ACCEPTED_EVERY, [false, false, false]),
            (Vec::new(), "a", REPEAT_EVERY, [true, true, false]),
            (Vec::new(), "b", Duration::ZERO, [true, true, true]),
            (standby(), "a", Duration::ZERO, [false, true, true]),
            (standby(), "a", REPEAT_ACCEPTED_EVERY, [true, true, true]),
        ] {
            let (mut schedule, now) = (after(accepting, now), now + later);
            let asks = schedule.follow(lines, false, now);
            let starts = schedule.start(2, lines.into(), now).is_some();
            assert_eq!(
                [asks, starts, schedule.status(now).is_pending],
                expected,
                "{lines} {later:?}"
            );
            assert!(!schedule.follow(lines, false, now));
            assert_eq!(schedule.start(3, lines.into(), now), None);
        }
    }

    #[test]
    fn an_acceptance_outlasts_a_restart_and_a_probe_without_a_result() {
        let now = Instant::now();
        let mut schedule = RemoteSchedule::default();
        schedule.restore(after(standby(), now).status(now));
        assert_eq!(schedule.start(1, "a".into(), now), Some(standby()));
        schedule.finish(1, None, now);
        assert_eq!(
            schedule.status(now),
            RemoteStatus { accepting: standby(), ..RemoteStatus::default() }
        );

        schedule.start(2, "a".into(), now);
        schedule.finish(2, Some(Vec::new()), now);
        schedule.restore(RemoteStatus { accepting: standby(), ..RemoteStatus::default() });
        assert_eq!(schedule.status(now), RemoteStatus::default());
    }

    #[test]
    fn waits_for_no_lost_probe() {
        let now = Instant::now();
        let mut schedule = RemoteSchedule::default();
        schedule.start(1, "a".into(), now);
        assert!(!schedule.status(now + LOST_AFTER).is_pending);
        assert!(schedule.start(2, "a".into(), now + LOST_AFTER).is_some());
    }

    #[test]
    fn probes_nothing_while_such_servers_are_ignored() {
        let now = Instant::now();
        let mut schedule = after(standby(), now);
        assert!(!schedule.follow("a", true, now));
        assert_eq!(
            (schedule.start(2, "a".into(), now), schedule.status(now)),
            (None, RemoteStatus::default())
        );
        assert!(schedule.follow("a", false, now));
        assert_eq!(schedule.status(now).accepting, standby());
    }
}
