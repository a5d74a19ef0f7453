//! The audit log: a queue, and one thread that writes the file.
//!
//! Recording an event never waits. If the disk is full or too slow, lines are lost and counted:
//! delivering a profile takes precedence over logging it.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{self, Receiver, SyncSender, TryRecvError};
use std::thread;
use std::time::Duration;

use jeton_core::os::disk_fault::DiskFault;
use jeton_core::text::plain_text::visible_json;
use jeton_core::token::UnixSeconds;
use jeton_ledger::raft::RollbackGuard;
use parking_lot::Mutex;

use super::audit_file::{AuditError, AuditFile, STDOUT};
use super::event::Event;
use super::line::EventLine;

/// How many lines may wait for the disk, at about 300 bytes each.
const QUEUE_MAX: usize = 10_000;

/// How long the thread pauses when it has written all lines. Those that are queued meanwhile do not
/// have to wake it, which costs more than to write them.
const PAUSE: Duration = Duration::from_millis(5);

/// The most bytes of the lines that share a write. A pipe mixes a longer write with those of other
/// programs. Source: `PIPE_BUF` in pipe(7).
const WRITE_LEN_MAX: usize = 4_096;

/// An audit log that is written in the background.
#[derive(Debug)]
pub(super) struct AuditLog {
    /// `None` once closed.
    queue: Mutex<Option<SyncSender<Queued>>>,
    state: Arc<AuditState>,
    /// Disconnected by the thread after it has written everything.
    done: Mutex<Receiver<()>>,
}

/// What is missing from the audit log.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub struct AuditLoss {
    /// How many lines were lost since the start.
    pub lines: u64,
    /// When the event of the last one happened.
    pub last_at: UnixSeconds,
    /// What is wrong with the disk; `None` if it only did not keep up.
    pub fault: Option<DiskFault>,
}

/// State that the sending end and the thread share.
#[derive(Debug, Default)]
struct AuditState {
    loss: Mutex<AuditLoss>,
    is_full: AtomicBool,
    reopen: AtomicBool,
}

/// An item of the queue.
#[derive(Debug)]
enum Queued {
    Event(Event),
    /// Wakes the thread to check `reopen`.
    Wake,
}

impl AuditLog {
    /// Opens or creates the file at `path`, and starts the thread. Each line gets a checkpoint of
    /// `guard`.
    pub(super) fn open(path: &Path, guard: Option<Arc<RollbackGuard>>) -> Result<Self, AuditError> {
        Self::start(AuditFile::open(path)?, Some(path.to_owned()), guard)
    }

    /// Starts a thread that writes to standard output.
    pub(super) fn on_stdout() -> Result<Self, AuditError> {
        Self::start(AuditFile::stdout()?, None, None)
    }

    fn start(
        file: AuditFile,
        path: Option<PathBuf>,
        guard: Option<Arc<RollbackGuard>>,
    ) -> Result<Self, AuditError> {
        let state = Arc::<AuditState>::default();
        let (queue, queued) = mpsc::sync_channel(QUEUE_MAX);
        let (ending, done) = mpsc::channel();
        let shared = Arc::clone(&state);
        let writer = AuditWriter {
            path,
            file,
            guard,
            state: shared,
            lines: Vec::new(),
            last_at: UnixSeconds::default(),
            failed: 0,
            fault: None,
        };
        let run = move || {
            writer.run(&queued);
            drop(ending);
        };
        thread::Builder::new().name("audit-log".into()).spawn(run).map_err(AuditError::Thread)?;
        Ok(Self { queue: Mutex::new(Some(queue)), state, done: Mutex::new(done) })
    }

    /// Queues an event.
    pub(super) fn record(&self, event: Event) {
        let at = event.at;
        let is_queued = self
            .queue
            .lock()
            .as_ref()
            .is_some_and(|queue| queue.try_send(Queued::Event(event)).is_ok());
        if is_queued {
            return;
        }
        self.state.lose(at, None);
        if !self.state.is_full.swap(true, Ordering::Relaxed) {
            tracing::error!(
                target: "jeton::audit", max = QUEUE_MAX,
                "the disk does not keep up: audit log lines are lost"
            );
        }
    }

    /// Reopens the file after it was moved away.
    pub(super) fn reopen(&self) {
        self.state.reopen.store(true, Ordering::Relaxed);
        if let Some(queue) = &*self.queue.lock() {
            // The thread is awake if the queue is full.
            let _ = queue.try_send(Queued::Wake);
        }
    }

    /// Returns what was lost.
    pub(super) fn loss(&self) -> AuditLoss {
        *self.state.loss.lock()
    }

    /// Closes the queue and waits at most `timeout` until everything is written. Returns `true` if
    /// it was.
    pub(super) fn close(&self, timeout: Duration) -> bool {
        *self.queue.lock() = None;
        let done = self.done.lock();
        done.recv_timeout(timeout) != Err(mpsc::RecvTimeoutError::Timeout)
    }
}

impl AuditState {
    /// Counts a lost line of an event that happened `at` a time.
    fn lose(&self, at: UnixSeconds, fault: Option<DiskFault>) {
        let mut loss = self.loss.lock();
        *loss = AuditLoss { lines: loss.lines + 1, last_at: at, fault };
    }
}

/// The state of the writing thread.
struct AuditWriter {
    /// `None` for standard output.
    path: Option<PathBuf>,
    file: AuditFile,
    guard: Option<Arc<RollbackGuard>>,
    state: Arc<AuditState>,
    /// The lines for the next write, and the time of the last one's event.
    lines: Vec<u8>,
    last_at: UnixSeconds,
    /// How many lines were lost since the last successful write, and what is wrong with the disk.
    failed: u64,
    fault: Option<DiskFault>,
}

impl AuditWriter {
    /// Writes until the queue is closed and empty.
    fn run(mut self, queued: &Receiver<Queued>) {
        while let Some(item) = self.next(queued) {
            if self.state.reopen.swap(false, Ordering::Relaxed) {
                self.reopen();
            }
            if let Queued::Event(event) = item {
                self.add(&event);
            }
        }
        self.write();
        if let Err(error) = self.file.sync() {
            tracing::debug!(target: "jeton::audit", %error, "the audit log could not be synced");
        }
    }

    fn next(&mut self, queued: &Receiver<Queued>) -> Option<Queued> {
        match queued.try_recv() {
            Ok(item) => Some(item),
            Err(TryRecvError::Empty) => {
                self.write();
                if self.state.is_full.swap(false, Ordering::Relaxed) {
                    let lost = self.state.loss.lock().lines;
                    tracing::warn!(target: "jeton::audit", lost, "the disk keeps up again: audit log lines were lost");
                }
                thread::sleep(PAUSE);
                queued.recv().ok()
            }
            Err(TryRecvError::Disconnected) => None,
        }
    }

    /// Adds the line of `event` to the next write.
    fn add(&mut self, event: &Event) {
        let mut line = EventLine::of(event);
        line.checkpoint = self.guard.as_deref().map(RollbackGuard::checkpoint);
        let Ok(line) = serde_json::to_string(&line) else {
            return self.state.lose(event.at, None);
        };
        let line = visible_json(line);
        if self.lines.len() + line.len() >= WRITE_LEN_MAX {
            self.write();
        }
        self.lines.extend(line.bytes().chain(*b"\n"));
        self.last_at = event.at;
    }

    /// Writes the lines that were added.
    fn write(&mut self) {
        if self.lines.is_empty() {
            return;
        }
        let mut left = self.lines.as_slice();
        match self.file.append(&mut left) {
            Ok(()) if self.failed > 0 => {
                let lost = std::mem::take(&mut self.failed);
                tracing::warn!(target: "jeton::audit", lost, "the audit log can be written again");
            }
            Ok(()) => {}
            Err(error) => {
                if self.failed == 0 {
                    self.fault = DiskFault::behind(&error);
                    let path = self.path.as_deref().unwrap_or_else(|| Path::new(STDOUT)).display();
                    tracing::error!(
                        target: "jeton::audit", %path, %error,
                        "audit log lines are lost"
                    );
                }
                for _ in left.iter().filter(|byte| **byte == b'\n') {
                    self.failed += 1;
                    self.state.lose(self.last_at, self.fault);
                }
            }
        }
        self.lines.clear();
    }

    fn reopen(&mut self) {
        self.write();
        let Some(path) = &self.path else { return };
        match AuditFile::open(path) {
            Ok(file) => {
                self.file = file;
                tracing::info!(target: "jeton::audit", path = %path.display(), "reopened the audit log");
            }
            Err(error) => {
                let cause = std::error::Error::source(&error).map(ToString::to_string);
                tracing::error!(
                    target: "jeton::audit", %error, cause,
                    "the audit log cannot be reopened; the old file stays in use"
                );
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use jeton_core::token::{AdminRole, UserName};
    use serde_json::Value;

    use super::*;
    use crate::activity::EventKind;

    /// Longer than any disk takes here.
    const TIMEOUT: Duration = Duration::from_secs(20);

    fn done(did: &str) -> Event {
        let operator = UserName::new("root").unwrap();
        let kind =
            EventKind::Operation { operator, role: AdminRole::Admin, user: None, did: did.into() };
        Event::new(UnixSeconds::new(7), None, kind)
    }

    /// Opens a new audit log in a temporary directory.
    fn open() -> (tempfile::TempDir, PathBuf, AuditLog) {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("audit.jsonl");
        let log = AuditLog::open(&path, None).unwrap();
        (dir, path, log)
    }

    fn lines(path: &Path) -> Vec<Value> {
        let text = fs::read_to_string(path).unwrap();
        text.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
    }

    #[test]
    fn writes_every_recorded_event_before_it_closes() {
        let (_dir, path, log) = open();
        (0..500).for_each(|number| log.record(done(&number.to_string())));
        assert!(log.close(TIMEOUT));
        let did: Vec<_> = lines(&path).iter().map(|line| line["did"].clone()).collect();
        assert_eq!(did, (0..500).map(|number| number.to_string()).collect::<Vec<_>>());
        assert_eq!(log.loss().lines, 0);
        log.record(done("too late"));
        assert_eq!(log.loss().lines, 1);
    }

    #[test]
    fn reopens_a_file_that_was_moved_away() {
        let (dir, path, log) = open();
        let old = dir.path().join("audit.jsonl.1");
        log.record(done("before"));
        let begun = std::time::Instant::now();
        let wait_until = |done: &dyn Fn() -> bool| {
            while !done() {
                assert!(begun.elapsed() < TIMEOUT);
                thread::sleep(Duration::from_millis(1));
            }
        };
        wait_until(&|| !lines(&path).is_empty());
        fs::rename(&path, &old).unwrap();
        log.reopen();
        // No event is needed: after a rotation the old file is soon compressed.
        wait_until(&|| path.exists());
        log.record(done("after"));
        assert!(log.close(TIMEOUT));
        assert_eq!((lines(&old).len(), lines(&path).len()), (1, 1));
    }

    #[test]
    fn counts_the_lines_that_a_full_disk_loses() {
        let log = AuditLog::open(Path::new("/dev/full"), None).unwrap();
        (0..5).for_each(|_| log.record(done("x")));
        assert!(log.close(TIMEOUT));
        let fault = Some(DiskFault::Full);
        assert_eq!(log.loss(), AuditLoss { lines: 5, last_at: UnixSeconds::new(7), fault });
    }

    /// A pipe whose reader never reads stands for a disk that hangs.
    #[test]
    fn recording_does_not_wait_for_a_disk_that_hangs() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("pipe");
        let made = std::process::Command::new("mkfifo").arg(&path).status().unwrap();
        assert!(made.success());
        let reader = fs::OpenOptions::new().read(true).write(true).open(&path).unwrap();
        let log = AuditLog::open(&path, None).unwrap();
        (0..2 * QUEUE_MAX).for_each(|_| log.record(done("x")));
        assert!(log.loss().lines > 0);
        assert!(!log.close(Duration::from_millis(1)));
        drop(reader);
    }
}
