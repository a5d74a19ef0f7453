//! Simulated processors: the tasks and the monotonic clock of each node. All of them share one
//! thread. A processor can lose its power, which drops its tasks at once, or stand still for a
//! while.
//!
//! Code that runs on no processor, such as the clients of a simulation and tests of a single file,
//! gets tokio's tasks and time.

use std::cell::{Cell, RefCell};
use std::future::{Future, poll_fn};
use std::io;
use std::ops::{Add, AddAssign, Sub, SubAssign};
use std::pin::{Pin, pin};
use std::sync::{Arc, Mutex, MutexGuard};
use std::task::{Context, Poll, Waker, ready};
use std::time::Duration;

use tokio::sync::Notify;
use tokio::task::{AbortHandle, JoinHandle};
use tokio::time::Instant as WorldInstant;

/// How often tasks may be polled while virtual time stands still. A run needs some thousand.
const POLLS_MAX: u32 = 200_000;

/// Longer times are cut to this one, about 30 years, as tokio does.
const FAR_FUTURE: Duration = Duration::from_secs(30 * 365 * 86_400);

thread_local! {
    /// The processor whose code this thread runs.
    static HERE: RefCell<Option<Processor>> = const { RefCell::new(None) };
    /// The number of polls since the time last advanced.
    static POLLS: Cell<u32> = const { Cell::new(0) };
}

/// Runs the tasks of one start of a node. Clones are the same processor.
#[derive(Clone, Debug, Default)]
pub(crate) struct Processor(Arc<Shared>);

#[derive(Debug, Default)]
struct Shared {
    node: u64,
    inner: Mutex<Inner>,
    power_failed: Notify,
    disks_changed: Notify,
}

#[derive(Debug, Default)]
struct Inner {
    is_off: bool,
    /// Since when it stands still, and whether its monotonic clock does, too.
    suspended: Option<(WorldInstant, bool)>,
    /// How long its monotonic clock has stood still in all.
    lag: Duration,
    /// The futures that were woken meanwhile.
    woken: Vec<Waker>,
    tasks: Vec<AbortHandle>,
    /// How many tasks may be listed before those that have ended are removed.
    tasks_max: usize,
    disk_delays: DiskDelays,
}

/// How much longer than usual a node waits for its disks.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub(super) struct DiskDelays {
    /// For each write to the log, at most: the sync of an earlier write may include it.
    pub(super) log: Duration,
    /// For work on other threads: snapshots and small files.
    pub(super) files: Duration,
}

/// Makes a processor the current one until it is dropped.
struct Entered(Option<Processor>);

impl Drop for Entered {
    fn drop(&mut self) {
        HERE.replace(self.0.take());
    }
}

impl Processor {
    /// Returns a processor for a node.
    pub(super) fn new(node: u64) -> Self {
        Self(Arc::new(Shared { node, ..Shared::default() }))
    }

    fn inner(&self) -> MutexGuard<'_, Inner> {
        self.0.inner.lock().unwrap()
    }

    fn enter(&self) -> Entered {
        Entered(HERE.replace(Some(self.clone())))
    }

    /// Runs `work` as code of this node, so that it reads this node's monotonic clock.
    pub(crate) fn run<T>(&self, work: impl FnOnce() -> T) -> T {
        let _entered = self.enter();
        work()
    }

    /// Runs a future as code of this node. Returns `None` if the power fails first.
    pub(crate) async fn call<F: Future>(&self, future: F) -> Option<F::Output> {
        let power_failed = self.0.power_failed.notified();
        if self.inner().is_off {
            return None;
        }
        let (mut power_failed, mut future) = (pin!(power_failed), pin!(future));
        poll_fn(|context| {
            if power_failed.as_mut().poll(context).is_ready() {
                return Poll::Ready(None);
            }
            self.poll(future.as_mut(), context).map(Some)
        })
        .await
    }

    fn poll<F: Future>(&self, future: Pin<&mut F>, context: &mut Context<'_>) -> Poll<F::Output> {
        count_poll();
        let mut inner = self.inner();
        if inner.is_off {
            return Poll::Pending;
        }
        if inner.suspended.is_some() {
            inner.woken.push(context.waker().clone());
            return Poll::Pending;
        }
        drop(inner);
        self.run(|| future.poll(context))
    }

    fn spawn<F>(&self, future: F) -> JoinHandle<F::Output>
    where
        F: Future + Send + 'static,
        F::Output: Send + 'static,
    {
        let (processor, mut future) = (self.clone(), Box::pin(future));
        let task = tokio::spawn(poll_fn(move |context| processor.poll(future.as_mut(), context)));
        let mut inner = self.inner();
        if inner.tasks.len() >= inner.tasks_max {
            inner.tasks.retain(|task| !task.is_finished());
            inner.tasks_max = 64 + 2 * inner.tasks.len();
        }
        inner.tasks.push(task.abort_handle());
        task
    }

    /// Ends all tasks where they are.
    pub(crate) fn power_off(&self) {
        let mut inner = self.inner();
        inner.is_off = true;
        let tasks = std::mem::take(&mut inner.tasks);
        drop(inner);
        tasks.iter().for_each(AbortHandle::abort);
        self.0.power_failed.notify_waiters();
    }

    /// Stops all tasks until [`Processor::resume`]. The monotonic clock stands still meanwhile, as
    /// in a machine that is suspended, or goes on, as for a process that is stopped.
    pub(crate) fn suspend(&self, stops_clock: bool) {
        self.inner().suspended.get_or_insert_with(|| (WorldInstant::now(), stops_clock));
    }

    /// Lets the tasks go on. Returns `false` if they did.
    pub(crate) fn resume(&self) -> bool {
        let mut inner = self.inner();
        let Some((since, stops_clock)) = inner.suspended.take() else { return false };
        if stops_clock {
            inner.lag += since.elapsed();
        }
        let woken = std::mem::take(&mut inner.woken);
        drop(inner);
        woken.into_iter().for_each(Waker::wake);
        true
    }

    /// Returns `true` if the delays have changed. Writes under way then end at once.
    pub(super) fn set_disk_delays(&self, delays: DiskDelays) -> bool {
        let has_changed = std::mem::replace(&mut self.inner().disk_delays, delays) != delays;
        if has_changed {
            self.0.disks_changed.notify_waiters();
        }
        has_changed
    }

    /// Returns `true` if its tasks run.
    pub(super) fn runs(&self) -> bool {
        let inner = self.inner();
        !inner.is_off && inner.suspended.is_none()
    }

    fn now(&self) -> WorldInstant {
        let inner = self.inner();
        let stopped = inner.suspended.filter(|(_, stops_clock)| *stops_clock);
        stopped.map_or_else(WorldInstant::now, |(since, _)| since) - inner.lag
    }
}

/// Fails if tasks run without end while no time passes.
fn count_poll() {
    let polls = POLLS.get() + 1;
    POLLS.set(polls);
    assert!(polls <= POLLS_MAX, "a node spins: {polls} polls, and no time has passed");
}

/// Notes that no task can run before time advances.
pub(super) fn note_idle() {
    POLLS.set(0);
}

fn here() -> Option<Processor> {
    HERE.with_borrow(Clone::clone)
}

/// Returns the node whose code runs.
pub(super) fn node() -> Option<u64> {
    here().map(|processor| processor.0.node)
}

/// Spawns a task on the current processor.
pub(crate) fn spawn<F>(future: F) -> JoinHandle<F::Output>
where
    F: Future + Send + 'static,
    F::Output: Send + 'static,
{
    match here() {
        Some(processor) => processor.spawn(future),
        None => tokio::spawn(future),
    }
}

/// Waits for one of the delays of the node whose code runs.
pub(super) async fn wait_for_disk(delay: fn(DiskDelays) -> Duration) {
    let Some(processor) = here() else { return };
    let delay = delay(processor.inner().disk_delays);
    if !delay.is_zero() {
        let _ = timeout(delay, processor.0.disks_changed.notified()).await;
    }
}

/// Does slow work on this thread, so that a seed decides all order.
pub(crate) async fn off_thread<T>(work: impl FnOnce() -> io::Result<T>) -> io::Result<T> {
    wait_for_disk(|delays| delays.files).await;
    work()
}

/// A time of the current processor's monotonic clock.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub(crate) struct Instant(WorldInstant);

impl Instant {
    pub(crate) fn now() -> Self {
        Self(HERE.with_borrow(|here| here.as_ref().map_or_else(WorldInstant::now, Processor::now)))
    }

    pub(crate) fn elapsed(self) -> Duration {
        Self::now().saturating_duration_since(self)
    }

    pub(crate) fn saturating_duration_since(self, earlier: Self) -> Duration {
        self.0.saturating_duration_since(earlier.0)
    }
}

impl openraft::Instant for Instant {
    fn now() -> Self {
        Self::now()
    }

    fn checked_add(&self, duration: Duration) -> Option<Self> {
        self.0.checked_add(duration).map(Self)
    }

    fn checked_sub(&self, duration: Duration) -> Option<Self> {
        self.0.checked_sub(duration).map(Self)
    }
}

impl Add<Duration> for Instant {
    type Output = Self;

    fn add(self, duration: Duration) -> Self {
        Self(self.0 + duration.min(FAR_FUTURE))
    }
}

impl Sub<Duration> for Instant {
    type Output = Self;

    fn sub(self, duration: Duration) -> Self {
        Self(self.0 - duration)
    }
}

impl Sub for Instant {
    type Output = Duration;

    fn sub(self, earlier: Self) -> Duration {
        self.0 - earlier.0
    }
}

impl AddAssign<Duration> for Instant {
    fn add_assign(&mut self, duration: Duration) {
        *self = *self + duration;
    }
}

impl SubAssign<Duration> for Instant {
    fn sub_assign(&mut self, duration: Duration) {
        *self = *self - duration;
    }
}

/// Waits until the current processor's clock has reached a time.
#[derive(Debug)]
pub(crate) struct Sleep {
    until: Instant,
    timer: Pin<Box<tokio::time::Sleep>>,
}

pub(crate) fn sleep(duration: Duration) -> Sleep {
    sleep_until(Instant::now() + duration)
}

fn sleep_until(until: Instant) -> Sleep {
    let left = until.saturating_duration_since(Instant::now());
    Sleep { until, timer: Box::pin(tokio::time::sleep(left)) }
}

impl Future for Sleep {
    type Output = ();

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<()> {
        loop {
            ready!(self.timer.as_mut().poll(context));
            let left = self.until.saturating_duration_since(Instant::now());
            if left.is_zero() {
                return Poll::Ready(());
            }
            // The clock stood still meanwhile.
            self.timer.as_mut().reset(WorldInstant::now() + left);
        }
    }
}

/// The time ran out.
#[derive(Clone, Copy, Debug, Eq, PartialEq, thiserror::Error)]
#[error("the time ran out")]
pub(crate) struct Elapsed;

/// A future with a time limit.
#[derive(Debug)]
pub(crate) struct Timeout<F> {
    future: Pin<Box<F>>,
    sleep: Sleep,
}

pub(crate) fn timeout<F: Future>(within: Duration, future: F) -> Timeout<F> {
    timeout_at(Instant::now() + within, future)
}

pub(crate) fn timeout_at<F: Future>(deadline: Instant, future: F) -> Timeout<F> {
    Timeout { future: Box::pin(future), sleep: sleep_until(deadline) }
}

impl<F: Future> Future for Timeout<F> {
    type Output = Result<F::Output, Elapsed>;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        match self.future.as_mut().poll(context) {
            Poll::Ready(output) => Poll::Ready(Ok(output)),
            Poll::Pending => Pin::new(&mut self.sleep).poll(context).map(|()| Err(Elapsed)),
        }
    }
}
