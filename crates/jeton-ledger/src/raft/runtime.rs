//! What a node runs on: its tasks, its monotonic clock, and threads for slow work. A panic in any
//! of its tasks is noticed.
//!
//! openraft does not report every panic. A task that has panicked is missing from then on: without
//! the main one nothing is decided, and without a replication task one node receives nothing more.
//!
//! In tests, a node runs on a simulated processor, which can lose its power or be suspended while
//! others go on.

use std::future::Future;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::Duration;

use openraft::OptionalSend;
use openraft::impls::TokioRuntime;
use openraft::type_config::async_runtime::AsyncRuntime;

#[cfg(test)]
pub(crate) use super::tests::{
    ordered_watch::OrderedWatch as Watch,
    processor::{Elapsed, Instant, Instant as EngineInstant, Sleep, Timeout},
    processor::{off_thread, sleep, spawn, timeout, timeout_at},
    seeded::{Rng, rng},
};
#[cfg(not(test))]
pub(crate) use tokio::{
    spawn,
    time::{Instant, Sleep, Timeout, error::Elapsed, sleep, timeout, timeout_at},
};

tokio::task_local! {
    /// The node to which the running task belongs.
    static NODE: Panics;
}

/// Whether a task of a node has panicked. Clones share it.
#[derive(Clone, Debug, Default)]
pub(crate) struct Panics(Arc<AtomicBool>);

impl Panics {
    /// Returns `true` if a watched task has panicked.
    pub(crate) fn happened(&self) -> bool {
        self.0.load(Ordering::Acquire)
    }

    /// Runs `task` and notes if it, or a task that openraft spawns from it, panics.
    pub(crate) fn watch<T: Future>(&self, task: T) -> impl Future<Output = T::Output> + use<T> {
        let guard = PanicGuard(self.clone());
        NODE.scope(self.clone(), async move {
            let _guard = guard;
            task.await
        })
    }
}

/// Lives as long as a task.
struct PanicGuard(Panics);

impl Drop for PanicGuard {
    fn drop(&mut self) {
        if thread::panicking() {
            self.0.0.store(true, Ordering::Release);
        }
    }
}

type Inner = TokioRuntime;

#[cfg(not(test))]
type EngineInstant = <Inner as AsyncRuntime>::Instant;
#[cfg(not(test))]
type Rng = <Inner as AsyncRuntime>::ThreadLocalRng;
#[cfg(not(test))]
type Watch = <Inner as AsyncRuntime>::Watch;
#[cfg(not(test))]
fn rng() -> Rng {
    Inner::thread_rng()
}

/// Does slow work on a thread where it delays no other task.
#[cfg(not(test))]
pub(crate) async fn off_thread<T: Send + 'static>(
    work: impl FnOnce() -> std::io::Result<T> + Send + 'static,
) -> std::io::Result<T> {
    tokio::task::spawn_blocking(work).await.map_err(std::io::Error::other)?
}

fn time_until(deadline: EngineInstant) -> Duration {
    deadline - <EngineInstant as openraft::Instant>::now()
}

/// openraft's async runtime.
#[derive(Debug)]
pub(crate) struct Runtime(Inner);

impl AsyncRuntime for Runtime {
    type JoinError = <Inner as AsyncRuntime>::JoinError;
    type JoinHandle<T: OptionalSend + 'static> = <Inner as AsyncRuntime>::JoinHandle<T>;
    type Sleep = Sleep;
    type Instant = EngineInstant;
    type TimeoutError = Elapsed;
    type Timeout<R, T: Future<Output = R> + OptionalSend> = Timeout<T>;
    type ThreadLocalRng = Rng;
    type Mpsc = <Inner as AsyncRuntime>::Mpsc;
    type Watch = Watch;
    type Oneshot = <Inner as AsyncRuntime>::Oneshot;
    type Mutex<T: OptionalSend + 'static> = <Inner as AsyncRuntime>::Mutex<T>;

    fn spawn<T>(future: T) -> Self::JoinHandle<T::Output>
    where
        T: Future + OptionalSend + 'static,
        T::Output: OptionalSend + 'static,
    {
        match NODE.try_with(Panics::clone) {
            Ok(panics) => spawn(panics.watch(future)),
            Err(_) => spawn(future),
        }
    }

    fn sleep(duration: Duration) -> Self::Sleep {
        sleep(duration)
    }

    fn sleep_until(deadline: Self::Instant) -> Self::Sleep {
        sleep(time_until(deadline))
    }

    fn timeout<R, F: Future<Output = R> + OptionalSend>(
        duration: Duration,
        future: F,
    ) -> Self::Timeout<R, F> {
        timeout(duration, future)
    }

    fn timeout_at<R, F: Future<Output = R> + OptionalSend>(
        deadline: Self::Instant,
        future: F,
    ) -> Self::Timeout<R, F> {
        timeout(time_until(deadline), future)
    }

    fn is_panic(error: &Self::JoinError) -> bool {
        Inner::is_panic(error)
    }

    fn thread_rng() -> Self::ThreadLocalRng {
        rng()
    }

    fn new(threads: usize) -> Self {
        Self(Inner::new(threads))
    }

    fn block_on<F, T>(&mut self, future: F) -> T
    where
        F: Future<Output = T>,
    {
        self.0.block_on(future)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn notices_a_panic_of_a_task_and_of_a_task_that_it_spawned() {
        let panics = Panics::default();
        panics.watch(async { Runtime::spawn(async {}).await.unwrap() }).await;
        assert!(!panics.happened());
        let spawned = panics.watch(async { Runtime::spawn(async { panic!("expected") }).await });
        assert!(Runtime::is_panic(&spawned.await.unwrap_err()));
        let aborted = Runtime::spawn(std::future::pending::<()>());
        aborted.abort();
        assert!(!Runtime::is_panic(&aborted.await.unwrap_err()));
        assert!(panics.happened());
        assert!(!Panics::default().happened());
    }
}
