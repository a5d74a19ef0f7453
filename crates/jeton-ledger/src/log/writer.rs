//! The writer: one thread that owns the log, and one sync for all waiting submissions.

use std::any::Any;
use std::collections::VecDeque;
use std::fmt;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::mpsc::{self, Receiver, Sender};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError, RwLock, RwLockReadGuard, Weak};
use std::thread::{self, JoinHandle};

use super::log::admit;
use super::{Log, LogError, LogState, Record};

/// Appends in the background. Dropping it writes what was submitted, then closes the log.
#[derive(Debug)]
pub struct Writer {
    shared: Arc<Shared>,
    /// `None` only while the writer is dropped.
    queue: Option<Sender<Submission>>,
    thread: Option<JoinHandle<()>>,
    /// What stands in for the thread in simulations.
    simulated: Option<Simulated>,
    /// See [`Writer::keep_until_closed`]. The last field, so that it is dropped last.
    guard: Option<Box<dyn Any + Send + Sync>>,
}

/// What the writer's users and its worker share.
#[derive(Debug)]
struct Shared {
    /// The state with all submissions, ahead of the disk.
    state: RwLock<LogState>,
    /// Why nothing more can be appended.
    failure: OnceLock<Arc<LogError>>,
    /// Why there is no space for another segment.
    shortage: Mutex<Option<Arc<LogError>>>,
    /// Whether the worker is to keep a reserve.
    wants_reserve: AtomicBool,
    bytes_since_purge: AtomicU64,
    last_durable: AtomicU64,
    record_len_max: usize,
}

/// Writes what is in the queue.
struct Worker {
    log: Log,
    queue: Receiver<Submission>,
    /// Submissions that were taken from the queue and are not written yet.
    waiting: VecDeque<Submission>,
    /// The callbacks of the submissions that the log is appending. It has some between two attempts
    /// only while the log waits for space.
    appending: Vec<Done>,
    shared: Arc<Shared>,
}

/// A worker that no thread runs, and what is called after each submission.
#[derive(Debug)]
struct Simulated {
    worker: Arc<Mutex<Worker>>,
    schedule: fn(Turn),
}

/// The right to write what is in the queue of a writer without a thread.
pub(crate) struct Turn(Weak<Mutex<Worker>>);

/// Records, and the callback for the result.
struct Submission {
    records: Vec<Record>,
    done: Done,
}

type Done = Box<dyn FnOnce(Result<(), LogError>) + Send>;

impl Writer {
    /// Starts the thread. `state` is what [`Log::open`] returned with `log`, or the default after
    /// [`Log::create`].
    ///
    /// # Errors
    ///
    /// [`LogError::Io`] if the system cannot start a thread.
    pub fn start(log: Log, state: LogState) -> Result<Self, LogError> {
        let (queue, worker) = Worker::new(log, state);
        let shared = Arc::clone(&worker.shared);
        let thread = thread::Builder::new()
            .name("ledger-log".into())
            .spawn(move || worker.run())
            .map_err(LogError::io("start the thread of", "log".into()))?;
        Ok(Self { shared, queue: Some(queue), thread: Some(thread), simulated: None, guard: None })
    }

    /// Keeps `guard` until this writer is dropped and has closed the log.
    pub fn keep_until_closed(&mut self, guard: impl Any + Send + Sync) {
        self.guard = Some(Box::new(guard));
    }

    /// Starts a writer without a thread, for simulations: after each submission, `schedule` gets
    /// the turn to write, which it takes at once or later.
    #[cfg(all(test, feature = "raft"))]
    pub(crate) fn simulated(log: Log, state: LogState, schedule: fn(Turn)) -> Self {
        let (queue, worker) = Worker::new(log, state);
        let shared = Arc::clone(&worker.shared);
        let simulated = Some(Simulated { worker: Arc::new(Mutex::new(worker)), schedule });
        Self { shared, queue: Some(queue), thread: None, simulated, guard: None }
    }

    /// Queues records. [`Writer::state`] contains them when this returns. `done` is called once
    /// they are durable or have failed. The worker calls it in the order of submissions, so it
    /// should be short. If the records are refused or the log failed earlier, this function may
    /// call it at once.
    ///
    /// The errors are those of [`Log::append`], and [`LogError::Ended`]. After any error but
    /// [`LogError::Rejected`] and [`LogError::TooLong`], every later submission fails.
    pub fn submit(&self, records: Vec<Record>, done: Done) {
        if let Err((error, done)) = self.enqueue(records, done) {
            done(Err(error));
        }
        if let Some(Simulated { worker, schedule }) = &self.simulated {
            schedule(Turn(Arc::downgrade(worker)));
        }
    }

    /// Has the worker keep space back for the next segment, and continue if the log waited for
    /// space. Call this repeatedly: nothing else looks whether there is space again.
    pub fn keep_reserve(&self) {
        self.shared.wants_reserve.store(true, Ordering::Relaxed);
        // Wakes the worker. If it has ended, `failure` says so.
        self.submit(Vec::new(), Box::new(|_| ()));
    }

    /// Checks, applies and queues records under one lock, so that all three happen in one order.
    fn enqueue(&self, records: Vec<Record>, done: Done) -> Result<(), (LogError, Done)> {
        let mut state = self.shared.state.write().unwrap_or_else(PoisonError::into_inner);
        if let Some(failure) = self.failure() {
            return Err((LogError::Poisoned(failure), done));
        }
        let fits = admit(state.head(), &records, self.shared.record_len_max).and_then(|()| {
            records.iter().try_for_each(|record| state.apply(record).map_err(LogError::from))
        });
        let Some(queue) = self.queue.as_ref().filter(|_| fits.is_ok()) else {
            return Err((fits.err().unwrap_or(LogError::Ended), done));
        };
        queue.send(Submission { records, done }).map_err(|unsent| (LogError::Ended, unsent.0.done))
    }

    /// Returns the state with all submissions, durable or not. Submissions wait while the guard is
    /// held.
    pub fn state(&self) -> RwLockReadGuard<'_, LogState> {
        self.shared.state.read().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the error after which nothing more can be appended, if there was one. Parts of
    /// [`Writer::state`] may then not be durable. This call is cheap.
    #[must_use]
    pub fn failure(&self) -> Option<Arc<LogError>> {
        self.shared.failure.get().map(Arc::clone)
    }

    /// Returns why there is no space for another segment, if the last attempt to keep some back
    /// failed. The active segment may still have room for small records.
    #[must_use]
    pub fn shortage(&self) -> Option<Arc<LogError>> {
        self.shared.shortage().clone()
    }

    /// Returns [`Log::bytes_since_purge`], as of the last write.
    #[must_use]
    pub fn bytes_since_purge(&self) -> u64 {
        self.shared.bytes_since_purge.load(Ordering::Relaxed)
    }

    /// Returns the last durable index, 0 if there is none.
    #[must_use]
    pub fn last_durable(&self) -> u64 {
        self.shared.last_durable.load(Ordering::Relaxed)
    }
}

impl Drop for Writer {
    fn drop(&mut self) {
        drop(self.queue.take());
        if let Some(thread) = self.thread.take() {
            // If a callback panicked, its thread has reported that.
            let _ = thread.join();
        }
        if let Some(Simulated { worker, .. }) = &self.simulated {
            Turn(Arc::downgrade(worker)).take();
        }
    }
}

impl Turn {
    /// Writes what is in the queue, unless the writer was dropped.
    pub(crate) fn take(self) {
        if let Some(worker) = self.0.upgrade() {
            worker.lock().unwrap_or_else(PoisonError::into_inner).work();
        }
    }
}

impl Shared {
    fn shortage(&self) -> MutexGuard<'_, Option<Arc<LogError>>> {
        self.shortage.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Worker {
    fn new(log: Log, state: LogState) -> (Sender<Submission>, Self) {
        let (sender, queue) = mpsc::channel();
        let shared = Arc::new(Shared {
            state: RwLock::new(state),
            failure: OnceLock::new(),
            shortage: Mutex::default(),
            wants_reserve: AtomicBool::new(false),
            bytes_since_purge: AtomicU64::new(log.bytes_since_purge()),
            last_durable: AtomicU64::new(log.last_index()),
            record_len_max: log.record_len_max(),
        });
        let (waiting, appending) = (VecDeque::new(), Vec::new());
        (sender, Self { log, queue, waiting, appending, shared })
    }

    /// Writes until the queue is closed and empty. What still waits for space then fails.
    fn run(mut self) {
        let _guard = FailWhenEnded(Arc::clone(&self.shared));
        while let Ok(first) = self.queue.recv() {
            self.waiting.push_back(first);
            self.work();
        }
        let waiting = self.waiting.into_iter().map(|one| one.done);
        self.appending.into_iter().chain(waiting).for_each(|done| done(Err(LogError::Ended)));
    }

    /// Writes until the queue is empty or the log waits for space.
    fn work(&mut self) {
        loop {
            self.waiting.extend(self.queue.try_iter());
            if self.shared.wants_reserve.swap(false, Ordering::Relaxed) {
                *self.shared.shortage() = self.log.keep_reserve().err().map(Arc::new);
            }
            let result = if !self.appending.is_empty() {
                if self.shared.shortage().is_some() {
                    return;
                }
                self.log.resume()
            } else if !self.waiting.is_empty() {
                let records = self.next_records();
                self.log.append(&records)
            } else {
                return;
            };
            if let Err(LogError::NoSpace(why)) = result {
                *self.shared.shortage() = Some(why);
                return;
            }
            self.finish(&result);
        }
    }

    /// Takes the first submission that waits and those after it, up to about one frame: more would
    /// only make the first one wait for another sync.
    fn next_records(&mut self) -> Vec<Record> {
        let (mut records, mut len) = (Vec::new(), 0);
        while len < self.log.record_len_max()
            && let Some(mut next) = self.waiting.pop_front()
        {
            len += next.records.iter().map(Record::encoded_len).sum::<usize>();
            records.append(&mut next.records);
            self.appending.push(next.done);
        }
        records
    }

    /// Reports the result of an append.
    fn finish(&mut self, result: &Result<(), LogError>) {
        let Shared { failure, bytes_since_purge, last_durable, .. } = &*self.shared;
        if let Err(error) = result {
            // Before the callbacks, so that each of them finds it set.
            let _ = failure.set(Arc::new(error.clone()));
        }
        bytes_since_purge.store(self.log.bytes_since_purge(), Ordering::Relaxed);
        last_durable.store(self.log.last_index(), Ordering::Relaxed);
        for done in std::mem::take(&mut self.appending) {
            done(result.clone());
        }
    }
}

impl fmt::Debug for Worker {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Worker").field("log", &self.log).finish_non_exhaustive()
    }
}

/// Sets the failure when the thread ends, also by a panic.
struct FailWhenEnded(Arc<Shared>);

impl Drop for FailWhenEnded {
    fn drop(&mut self) {
        let _ = self.0.failure.set(Arc::new(LogError::Ended));
    }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;
    use std::path::Path;

    use super::super::{FileDisk, LedgerId, ReplayError, SegmentLen};
    use super::*;

    const LEDGER: LedgerId = LedgerId([7; 16]);

    fn create(dir: &Path) -> Writer {
        let disk = Box::new(FileDisk::new(dir));
        let log = Log::create(disk, LEDGER, SegmentLen::new(4096).unwrap()).unwrap();
        Writer::start(log, LogState::default()).unwrap()
    }

    fn reopen(dir: &Path) -> LogState {
        Log::open(Box::new(FileDisk::new(dir)), LEDGER, SegmentLen::default()).unwrap().1
    }

    fn entry(index: u64) -> Record {
        Record::Entry { index, bytes: vec![b'x'; 100].into() }
    }

    #[test]
    fn threads_can_share_a_writer() {
        const fn is_shared<T: Send + Sync>() {}
        is_shared::<Writer>();
    }

    #[test]
    fn a_submission_is_visible_at_once_and_durable_when_done() {
        let dir = tempfile::tempdir().unwrap();
        let writer = create(dir.path());
        let (sender, receiver) = mpsc::channel();
        for index in 0..200 {
            let sender = sender.clone();
            let done = move |result: Result<(), LogError>| sender.send((index, result)).unwrap();
            writer.submit(vec![entry(index)], Box::new(done));
            assert!(writer.state().entries().contains_key(&index));
        }
        for index in 0..200 {
            let (done, result) = receiver.recv().unwrap();
            assert_eq!(done, index);
            result.unwrap();
        }
        assert!(writer.bytes_since_purge() > 20_000);
        assert_eq!(writer.last_durable(), 199);
        let shown = writer.state().clone();
        drop(writer);
        assert_eq!(reopen(dir.path()), shown);
    }

    #[test]
    fn dropping_the_writer_writes_all_submissions() {
        let dir = tempfile::tempdir().unwrap();
        let writer = create(dir.path());
        (0..100).for_each(|index| writer.submit(vec![entry(index)], Box::new(|r| r.unwrap())));
        drop(writer);
        assert_eq!(reopen(dir.path()).entries().len(), 100);
    }

    #[test]
    fn waiting_submissions_share_one_frame() {
        let dir = tempfile::tempdir().unwrap();
        let writer = create(dir.path());
        let (entered, has_entered) = mpsc::channel();
        let (release, is_released) = mpsc::channel::<()>();
        let hold = move |_| {
            entered.send(()).unwrap();
            is_released.recv().unwrap();
        };
        writer.submit(vec![entry(0)], Box::new(hold));
        has_entered.recv().unwrap();
        (1..9).for_each(|index| writer.submit(vec![entry(index)], Box::new(|r| r.unwrap())));
        release.send(()).unwrap();
        drop(writer);
        let disk = Box::new(FileDisk::new(dir.path()));
        let (_, _, recovery) = Log::open(disk, LEDGER, SegmentLen::default()).unwrap();
        assert_eq!(recovery.frames, 2);
    }

    #[test]
    fn a_panic_in_the_thread_is_a_failure() {
        let dir = tempfile::tempdir().unwrap();
        let writer = create(dir.path());
        writer.submit(vec![entry(0)], Box::new(|_| panic!("on purpose")));
        let (sender, receiver) = mpsc::channel();
        for index in 1.. {
            let sender = sender.clone();
            writer.submit(vec![entry(index)], Box::new(move |result| sender.send(result).unwrap()));
            // What was in the queue is dropped with the thread.
            if receiver.recv_timeout(std::time::Duration::from_millis(10)).is_ok_and(|r| r.is_err())
            {
                break;
            }
        }
        assert!(writer.failure().is_some());
    }

    #[test]
    fn a_refused_submission_changes_nothing_and_is_not_a_failure() {
        let dir = tempfile::tempdir().unwrap();
        let writer = create(dir.path());
        let (sender, receiver) = mpsc::channel();
        let done = || -> Done {
            let sender = sender.clone();
            Box::new(move |result| sender.send(result).unwrap())
        };
        writer.submit(vec![entry(4), entry(6)], done());
        let gap = ReplayError::Gap { expected: 5, found: 6 };
        assert_matches!(receiver.recv().unwrap(), Err(LogError::Rejected(e)) if e == gap);
        let long = Record::Entry { index: 4, bytes: vec![0; 1024].into() };
        writer.submit(vec![entry(3), long], done());
        assert_matches!(receiver.recv().unwrap(), Err(LogError::TooLong { len: 1041, .. }));
        assert_eq!(*writer.state(), LogState::default());
        assert!(writer.failure().is_none());
        writer.submit(vec![entry(3)], done());
        receiver.recv().unwrap().unwrap();
    }
}
