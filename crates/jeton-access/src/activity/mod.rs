//! Recent events on this node: links viewed, profiles delivered, requests refused, and changes that
//! operators made. Also when downloads last connected (`last_seen`).
//!
//! Memory holds a bounded number of recent events for the admin listener. Every event also goes to the
//! audit log, if one is configured (`audit_log`, `audit_file`), which `audit_reader` reads.
//! `budget` leaves out what clients repeat. `line` is the JSON form of an event, and `filter` selects
//! events. No event holds a token, a key or a profile. [`metrics`] counts the events for Prometheus.

mod access_event;
mod action;
mod audit_file;
mod audit_log;
mod audit_reader;
mod budget;
mod event;
mod filter;
mod last_seen;
mod line;
pub mod metrics;
mod older_lines;

use std::collections::VecDeque;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use jeton_ledger::raft::RollbackGuard;
use parking_lot::Mutex;

use audit_log::AuditLog;
use budget::Budget;

pub use access_event::AccessEvent;
pub use action::{ActionKind, LinkAction, OperatorAction};
pub use action::{EmailFacts, LinkStep};
pub use audit_file::{AuditError, check_audit_log};
pub use audit_log::AuditLoss;
pub use audit_reader::is_audit_log;
pub use audit_reader::{AuditEnd, audit_files, read_audit_events};
pub use event::{Event, EventKind, TokenSeen};
pub use filter::EventFilter;
pub use last_seen::LastSeen;
pub use line::EventLine;

/// How many views are kept.
const VIEWED_MAX: usize = 1_000;

/// How many deliveries are kept.
const DELIVERED_MAX: usize = 5_000;

/// How many operations are kept, and how many events of signed-in users.
const OPERATIONS_MAX: usize = 5_000;

/// How many refusals of verified tokens are kept. A client with a dead link can cause any number of
/// them.
const REFUSED_MAX: usize = 2_000;

/// How many refusals without a verified token are kept. Any client can cause them.
const UNVERIFIED_MAX: usize = 500;

/// Recent events, newest last, and the audit log.
#[derive(Debug, Default)]
pub struct Activity {
    budget: Budget,
    recent: Mutex<Recent>,
    audit: Option<AuditLog>,
    /// When downloads last connected to the VPN server.
    pub last_seen: LastSeen,
}

/// One ring for each sort of event, so that no sort pushes out another.
#[derive(Debug, Default)]
struct Recent {
    viewed: Ring,
    delivered: Ring,
    operations: Ring,
    accounts: Ring,
    refused: Ring,
    unverified: Ring,
    /// The number of events so far. Events are numbered, because many share a second.
    count: u64,
}

/// Numbered events, the newest last.
type Ring = VecDeque<(u64, Event)>;

impl Recent {
    /// Returns the ring of an event, and its capacity.
    fn ring(&mut self, event: &Event) -> (&mut Ring, usize) {
        match &event.kind {
            EventKind::Viewed { token: Some(_), .. } => (&mut self.viewed, VIEWED_MAX),
            EventKind::Delivered { .. } => (&mut self.delivered, DELIVERED_MAX),
            EventKind::Operation { .. } => (&mut self.operations, OPERATIONS_MAX),
            EventKind::Account { .. } => (&mut self.accounts, OPERATIONS_MAX),
            EventKind::Refused { token: Some(_), .. } => (&mut self.refused, REFUSED_MAX),
            EventKind::Viewed { token: None, .. } | EventKind::Refused { token: None, .. } => {
                (&mut self.unverified, UNVERIFIED_MAX)
            }
        }
    }

    fn push(&mut self, event: Event) {
        self.count += 1;
        let number = self.count;
        let (ring, max) = self.ring(&event);
        if ring.len() == max {
            ring.pop_front();
        }
        ring.push_back((number, event));
    }

    fn rings(&self) -> [&Ring; 6] {
        [
            &self.viewed,
            &self.delivered,
            &self.operations,
            &self.accounts,
            &self.refused,
            &self.unverified,
        ]
    }
}

impl Activity {
    /// Writes all events to the file at `path` as well, which is created if it does not exist, and
    /// begins with the last ones in it. The default is to keep events in memory only. `guard` examines
    /// the checkpoints at the end of the log, and makes those of the new lines.
    ///
    /// # Errors
    ///
    /// [`AuditError`] if others can access the file, or if it cannot be written.
    pub fn with_audit_log(
        path: &Path,
        guard: Option<&Arc<RollbackGuard>>,
    ) -> Result<Self, AuditError> {
        let earlier = AuditEnd::read(path);
        let audit = Some(AuditLog::open(path, guard.cloned())?);
        if let Some(guard) = guard {
            let source = earlier.file.display().to_string();
            earlier.checkpoints().for_each(|checkpoint| guard.examine(checkpoint, &source));
        }
        let mut recent = Recent::default();
        earlier.into_events().for_each(|event| recent.push(event));
        Ok(Self { audit, recent: Mutex::new(recent), ..Self::default() })
    }

    /// Writes all events to standard output as well.
    pub fn with_audit_on_stdout() -> Result<Self, AuditError> {
        Ok(Self { audit: Some(AuditLog::on_stdout()?), ..Self::default() })
    }

    /// Records an event, and returns how many were left out since the last one. Returns `None` if
    /// this one is left out as well, because clients can repeat themselves without end; it must not
    /// be logged then. Never waits for the audit log.
    pub fn record(&self, mut event: Event) -> Option<u64> {
        let left_out = self.budget.admit(&event)?;
        event.left_out = left_out;
        if let Some(audit) = &self.audit {
            audit.record(event.clone());
        }
        self.recent.lock().push(event);
        Some(left_out)
    }

    /// Returns at most `max` of the events for which `wanted` is `true`, newest first.
    pub fn recent(&self, max: usize, wanted: impl Fn(&Event) -> bool) -> Vec<Event> {
        // Requests wait for this lock, so only what is shown is copied.
        let recent = self.recent.lock();
        let mut rings = recent.rings().map(|ring| ring.iter().rev().peekable());
        let newest_first = std::iter::from_fn(|| {
            let numbers = rings.each_mut().map(|ring| ring.peek().map(|(number, _)| *number));
            let newest = numbers.iter().enumerate().max_by_key(|(_, number)| **number);
            let (newest, _number) = newest?;
            rings.get_mut(newest)?.next().map(|(_number, event)| event)
        });
        newest_first.filter(|event| wanted(event)).take(max).cloned().collect()
    }

    /// Reopens the audit log's file after it was moved away.
    pub fn reopen_audit_log(&self) {
        if let Some(audit) = &self.audit {
            audit.reopen();
        }
    }

    /// Returns what a full or slow disk has lost of the audit log.
    #[must_use]
    pub fn audit_loss(&self) -> AuditLoss {
        self.audit.as_ref().map(AuditLog::loss).unwrap_or_default()
    }

    /// Closes the audit log and waits at most `timeout` until everything is written. Returns
    /// `false` if lines may be missing.
    #[must_use]
    pub fn close_audit_log(&self, timeout: Duration) -> bool {
        self.audit.as_ref().is_none_or(|audit| audit.close(timeout))
    }
}

#[cfg(test)]
mod tests {
    use jeton_core::token::{AdminRole, UnixSeconds, UserName};
    use jeton_redeem::Reason;

    use super::*;

    fn refused(at: u64) -> Event {
        let kind = EventKind::Refused { token: None, reason: Reason::Unverified };
        Event::new(UnixSeconds::new(at), None, kind)
    }

    fn done(at: u64) -> Event {
        let operator = UserName::new("root").unwrap();
        let kind = EventKind::Operation {
            operator,
            role: AdminRole::Admin,
            user: None,
            did: "revoked user bob".into(),
        };
        Event::new(UnixSeconds::new(at), None, kind)
    }

    #[test]
    fn lists_the_newest_first_and_keeps_other_events_when_refusals_flood() {
        let activity = Activity::default();
        activity.record(done(1));
        for at in 2..=10_000 {
            activity.record(refused(at));
        }
        activity.record(done(10_000));
        let all = activity.recent(usize::MAX, |_| true);
        let at: Vec<_> = all.iter().map(|event| event.at.get()).collect();
        assert_eq!(at.len(), 102);
        assert_eq!((at[0], at[1], at[100], at[101]), (10_000, 101, 2, 1));
        assert_eq!((all[0].left_out, all[1].left_out), (9_899, 0));
        assert_eq!(activity.recent(2, |_| true).len(), 2);
        assert_eq!(activity.recent(9, |event| event.at.get() < 5).len(), 4);
    }

    #[test]
    fn a_restarted_node_remembers_the_events_in_its_audit_log() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("audit.jsonl");
        let before = Activity::with_audit_log(&path, None).unwrap();
        (1..=3).for_each(|at| assert!(before.record(done(at)).is_some()));
        assert!(before.close_audit_log(Duration::from_secs(20)));
        let text = std::fs::read_to_string(&path).unwrap();
        std::fs::write(&path, format!("cut short\n{text}{{\"event\":\"of a later version\"}}\n"))
            .unwrap();
        let after = Activity::with_audit_log(&path, None).unwrap();
        assert!(after.record(done(4)).is_some());
        let at: Vec<_> = after.recent(9, |_| true).iter().map(|event| event.at.get()).collect();
        assert_eq!(at, [4, 3, 2, 1]);
    }

    #[test]
    fn bounds_the_memory() {
        let activity = Activity::default();
        for at in 0..10_000 {
            activity.record(done(at));
        }
        assert_eq!(activity.recent(usize::MAX, |_| true).len(), OPERATIONS_MAX);
    }
}
