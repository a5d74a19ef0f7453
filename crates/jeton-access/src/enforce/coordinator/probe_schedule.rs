//! Decides when one server is probed, and what its last probe still shows.

use std::time::{Duration, Instant};

use jeton_api::json::probe::{ProbeStatus, ServerIdentity};
use jeton_ledger::RevocationPosition;
use jeton_openvpn::probe::{FailureStage, ProbeOutcome};

/// How often a server is probed although nothing has changed.
const REPEAT_EVERY: Duration = Duration::from_hours(24);

/// The pause after the first probe that confirms nothing. It doubles with each further one.
const RETRY_FIRST: Duration = Duration::from_secs(5);

/// The longest of these pauses.
const RETRY_MAX: Duration = Duration::from_hours(1);

/// The longest pause while the server fails the control, which `jeton status` reports. A check of
/// names refuses the control for good, so it gets the usual pauses.
const RETRY_FAILED_CONTROL_MAX: Duration = Duration::from_mins(2);

/// After how long a probe without a result counts as lost.
const LOST_AFTER: Duration = Duration::from_secs(20);

/// How many probes of one server run at a time, so that a revocation need not wait for an older one.
const RUNNING_MAX: usize = 2;

/// How long a server over UDP counts a handshake toward `max-clients`: the default `hand-window`.
const SLOT_HELD: Duration = Duration::from_mins(1);

/// One probe is allowed in that time for this many of `max-clients`. A probe is two handshakes, so
/// probes take at most a quarter of the slots.
const SLOTS_PER_PROBE: usize = 8;

/// What a probe is about.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub(super) struct ProbeSubject {
    /// The position of the last revocation of a real device.
    pub(super) position: RevocationPosition,
    /// From the server's last report.
    pub(super) identity: Option<ServerIdentity>,
}

impl ProbeSubject {
    pub(super) fn process(&self) -> Option<&str> {
        self.identity.as_ref()?.process.as_deref()
    }
}

/// The probe that a server needs.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum DueProbe {
    /// Only the control. Nothing is revoked for a server that may not exist.
    Control,
    Whole {
        follows_revocation: bool,
    },
    /// A probe is due, but could make the server refuse a user.
    NoRoom,
}

#[derive(Debug)]
struct RunningProbe {
    id: u64,
    subject: ProbeSubject,
    started_at: Instant,
}

#[derive(Debug)]
struct FinishedProbe {
    subject: ProbeSubject,
    outcome: ProbeOutcome,
    repeat_at: Instant,
}

/// The probes of one server.
#[derive(Debug, Default)]
pub(super) struct ProbeSchedule {
    /// The oldest first.
    running: Vec<RunningProbe>,
    recent_starts: Vec<Instant>,
    last: Option<FinishedProbe>,
    retry_pause: Duration,
    /// Whether a probe was due or done before this node started.
    pub(super) was_probed: bool,
    /// Whether the last probe got an answer.
    is_reachable: bool,
    /// The position of the last probe that the server refused.
    confirmed_until: RevocationPosition,
    /// Devices that were revoked after this position may have reconnected while the server accepted
    /// them, and have to be disconnected again.
    pub(super) disconnect_since: Option<RevocationPosition>,
}

impl ProbeSchedule {
    /// Returns the probe to start now, if any.
    pub(super) fn due(&mut self, subject: &ProbeSubject, now: Instant) -> Option<DueProbe> {
        self.running.retain(|probe| now - probe.started_at < LOST_AFTER);
        self.recent_starts.retain(|at| now - *at < SLOT_HELD);

        let is_repeat_due = self.last.as_ref().is_some_and(|last| last.repeat_at <= now);
        let is_wanted = is_repeat_due || self.pending_from(subject).is_some();
        let is_under_way = self.running.iter().any(|probe| probe.subject == *subject);
        if !is_wanted || is_under_way || self.running.len() >= RUNNING_MAX {
            return None;
        }

        let max_clients = subject.identity.as_ref().and_then(|identity| identity.max_clients);
        if max_clients.is_some_and(|max| self.recent_starts.len() >= max as usize / SLOTS_PER_PROBE)
        {
            return Some(DueProbe::NoRoom);
        }
        if subject.process().is_none() && !self.is_reachable {
            return Some(DueProbe::Control);
        }
        Some(DueProbe::Whole { follows_revocation: subject.position != self.confirmed_until })
    }

    /// Returns the moments at which [`due`](Self::due) can change its answer for the same subject.
    pub(super) fn deadlines(&self) -> impl Iterator<Item = Instant> {
        let lost = self.running.iter().map(|probe| probe.started_at + LOST_AFTER);
        lost.chain(self.last.as_ref().map(|last| last.repeat_at))
    }

    pub(super) fn start(&mut self, id: u64, subject: ProbeSubject, now: Instant) {
        self.running.push(RunningProbe { id, subject, started_at: now });
        self.recent_starts.push(now);
    }

    /// Takes the outcome of the probe `id`, and returns what the probe was about. Returns `None` if a
    /// later probe has finished first.
    pub(super) fn finish(
        &mut self,
        id: u64,
        outcome: ProbeOutcome,
        now: Instant,
    ) -> Option<ProbeSubject> {
        let at = self.running.iter().position(|probe| probe.id == id)?;
        let probe = self.running.drain(..=at).next_back()?;
        self.record(probe.subject.clone(), outcome, now);
        Some(probe.subject)
    }

    /// Makes the next probe due at `now`.
    pub(super) const fn repeat(&mut self, now: Instant) {
        if let Some(last) = &mut self.last {
            last.repeat_at = now;
        }
    }

    /// Takes an outcome, also that of a probe which could not be started.
    pub(super) fn record(
        &mut self,
        subject: ProbeSubject,
        mut outcome: ProbeOutcome,
        now: Instant,
    ) {
        let mut retry_max = RETRY_MAX;
        if let ProbeOutcome::ControlFailed(reason, failure) = outcome {
            if failure.stage != FailureStage::MaybeRefusedName {
                retry_max = RETRY_FAILED_CONTROL_MAX;
            }
            // The stored outcome has only the reason. `ControlHistory` keeps the failure.
            outcome = ProbeOutcome::Inconclusive(reason);
        }
        self.is_reachable = !matches!(outcome, ProbeOutcome::Inconclusive(_));
        if outcome == ProbeOutcome::Reached {
            return;
        }

        // A process that has accepted a revoked device is at fault until it refuses one.
        if let Some(last) = &self.last
            && matches!(last.outcome, ProbeOutcome::Accepted(_))
            && last.subject.process() == subject.process()
        {
            if outcome == ProbeOutcome::Refused {
                self.disconnect_since = Some(self.confirmed_until);
            } else if !self.is_reachable {
                outcome = last.outcome.clone();
            }
        }

        let is_repeat = self.last.as_ref().is_some_and(|last| last.subject == subject);
        if !is_repeat || outcome == ProbeOutcome::Refused {
            self.retry_pause = Duration::ZERO;
        }
        let pause = if outcome == ProbeOutcome::Refused {
            self.confirmed_until = subject.position;
            REPEAT_EVERY
        } else {
            self.retry_pause = (2 * self.retry_pause).clamp(RETRY_FIRST, retry_max);
            self.retry_pause
        };
        self.last = Some(FinishedProbe { subject, outcome, repeat_at: now + pause });
    }

    pub(super) fn status(&self, subject: &ProbeSubject) -> ProbeStatus {
        ProbeStatus {
            outcome: self.last.as_ref().map(|last| last.outcome.clone()),
            pending_from: self.pending_from(subject),
            ..ProbeStatus::default()
        }
    }

    /// Returns the first position about which the last probe says nothing.
    fn pending_from(&self, subject: &ProbeSubject) -> Option<RevocationPosition> {
        let Some(last) = &self.last else {
            // A server that has never run, and has nothing to refuse, need not be contacted.
            let is_needed =
                self.was_probed || subject.process().is_some() || subject.position.0 > 0;
            return is_needed.then_some(RevocationPosition(0));
        };
        if last.subject.identity != subject.identity {
            return Some(RevocationPosition(0));
        }
        let next = RevocationPosition(last.subject.position.0.saturating_add(1));
        (next <= subject.position).then_some(next)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const AFTER_REVOCATION: Option<DueProbe> = Some(DueProbe::Whole { follows_revocation: true });
    const ROUTINE: Option<DueProbe> = Some(DueProbe::Whole { follows_revocation: false });

    fn subject(position: u64, process: Option<&str>) -> ProbeSubject {
        let identity =
            ServerIdentity { process: process.map(str::to_owned), ..ServerIdentity::default() };
        ProbeSubject { position: RevocationPosition(position), identity: Some(identity) }
    }

    fn accepted() -> ProbeOutcome {
        ProbeOutcome::Accepted("here".to_owned())
    }

    fn inconclusive() -> ProbeOutcome {
        ProbeOutcome::Inconclusive("why".to_owned())
    }

    #[test]
    fn a_refusal_holds_until_a_revocation_a_restart_or_the_next_day() {
        let now = Instant::now();
        let mut schedule = ProbeSchedule::default();
        schedule.record(subject(7, Some("a")), ProbeOutcome::Refused, now);

        for (subject, later, due, pending_from) in [
            (subject(7, Some("a")), RETRY_MAX, None, None),
            (subject(7, Some("a")), REPEAT_EVERY, ROUTINE, None),
            (subject(9, Some("a")), Duration::ZERO, AFTER_REVOCATION, Some(8)),
            (subject(7, Some("b")), Duration::ZERO, ROUTINE, Some(0)),
        ] {
            assert_eq!(schedule.due(&subject, now + later), due, "{subject:?}");
            assert_eq!(
                schedule.status(&subject).pending_from,
                pending_from.map(RevocationPosition)
            );
        }
    }

    #[test]
    fn revokes_nothing_for_a_server_without_a_process_until_it_has_answered() {
        let now = Instant::now();
        let mut schedule = ProbeSchedule::default();
        assert_eq!(schedule.due(&subject(0, None), now), None);
        assert_eq!(schedule.due(&subject(7, None), now), Some(DueProbe::Control));
        schedule.record(subject(7, None), ProbeOutcome::Reached, now);
        assert_eq!(schedule.due(&subject(7, None), now), AFTER_REVOCATION);
    }

    #[test]
    fn only_a_refusal_or_a_restart_ends_the_fault() {
        for (process, next, expected, disconnect_since) in [
            ("a", inconclusive(), accepted(), None),
            ("b", inconclusive(), inconclusive(), None),
            ("a", ProbeOutcome::Refused, ProbeOutcome::Refused, Some(RevocationPosition(5))),
            ("b", ProbeOutcome::Refused, ProbeOutcome::Refused, None),
        ] {
            let now = Instant::now();
            let mut schedule = ProbeSchedule::default();
            schedule.record(subject(5, Some("a")), ProbeOutcome::Refused, now);
            schedule.record(subject(7, Some("a")), accepted(), now);
            schedule.record(subject(7, Some(process)), next, now);
            assert_eq!(schedule.status(&subject(7, Some(process))).outcome, Some(expected));
            assert_eq!(schedule.disconnect_since, disconnect_since);
        }
    }

    #[test]
    fn retries_after_pauses_that_double() {
        let now = Instant::now();
        let subject = subject(7, Some("a"));
        let mut schedule = ProbeSchedule::default();
        for pause in [5, 10, 20] {
            schedule.record(subject.clone(), accepted(), now);
            assert_eq!(schedule.due(&subject, now + Duration::from_secs(pause - 1)), None);
            assert_eq!(schedule.due(&subject, now + Duration::from_secs(pause)), AFTER_REVOCATION);
        }
    }

    #[test]
    fn a_late_result_does_not_replace_a_newer_result() {
        let now = Instant::now();
        let mut schedule = ProbeSchedule::default();
        schedule.start(1, subject(7, Some("a")), now);
        assert_eq!(schedule.due(&subject(7, Some("a")), now), None);
        schedule.start(2, subject(8, Some("a")), now);
        assert_eq!(schedule.due(&subject(9, Some("a")), now), None);

        schedule.finish(2, accepted(), now);
        schedule.finish(1, ProbeOutcome::Refused, now);
        let expected = ProbeStatus { outcome: Some(accepted()), ..ProbeStatus::default() };
        assert_eq!(schedule.status(&subject(8, Some("a"))), expected);
    }

    #[test]
    fn takes_at_most_a_quarter_of_max_clients() {
        let now = Instant::now();
        let mut limited = subject(8, Some("a"));
        limited.identity.as_mut().unwrap().max_clients = Some(15);
        let mut schedule = ProbeSchedule::default();
        schedule.start(1, subject(7, Some("a")), now);
        assert_eq!(schedule.due(&limited, now), Some(DueProbe::NoRoom));
        assert_eq!(schedule.due(&limited, now + SLOT_HELD), AFTER_REVOCATION);
    }

    #[test]
    fn repeats_a_probe_whose_result_is_lost() {
        let now = Instant::now();
        let subject = subject(7, Some("a"));
        let mut schedule = ProbeSchedule::default();
        schedule.start(1, subject.clone(), now);
        assert_eq!(schedule.due(&subject, now + LOST_AFTER - Duration::from_millis(1)), None);
        assert_eq!(schedule.due(&subject, now + LOST_AFTER), AFTER_REVOCATION);
    }

    #[test]
    fn says_nothing_of_the_very_next_revocation() {
        let mut schedule = ProbeSchedule::default();
        assert_eq!(schedule.pending_from(&subject(0, Some("a"))), Some(RevocationPosition(0)));
        schedule.record(subject(7, Some("a")), ProbeOutcome::Refused, Instant::now());
        assert_eq!(schedule.pending_from(&subject(8, Some("a"))), Some(RevocationPosition(8)));
    }

    #[test]
    fn begins_with_the_shortest_pause_for_each_new_subject() {
        let now = Instant::now();
        let mut schedule = ProbeSchedule::default();
        for position in [7, 7, 8] {
            schedule.record(subject(position, Some("a")), inconclusive(), now);
        }
        assert_eq!(schedule.due(&subject(8, Some("a")), now + RETRY_FIRST), AFTER_REVOCATION);
    }
}
