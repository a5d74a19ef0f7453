//! Makes a worker thread finish what it has begun before it begins more.
//!
//! tokio has no priorities, and a busy thread only rarely looks at the tasks that other threads have
//! woken. Those are the downloads that the ledger has just counted. So new work starts in *rounds*,
//! and a round ends only when all tasks that were ready have run. Nothing waits while rounds are
//! short. A turn is not held, so a slow or silent client delays nobody.

use std::cell::{Cell, RefCell};
use std::rc::Rc;
use std::time::Duration;

use jeton_redeem::wait_queue::WaitQueue;
use tokio::runtime::Handle;
use tokio::sync::oneshot;
use tokio::task::yield_now;
use tokio::time::Instant;

/// How long a round may take before new work has to wait. Shorter rounds cost CPU time, because
/// fewer uses share an entry of the ledger.
const ROUND_TIME: Duration = Duration::from_millis(50);

/// The maximum number of waiters that start in one round.
const BATCH_MAX: usize = 32;

/// A kind of new work. The most urgent is first.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum Lane {
    /// A request with a link, whose handshake is already paid for.
    Request,
    /// The handshake of a client that probably asks whether the node is healthy.
    HealthCheck,
    /// Any other handshake.
    Handshake,
}

impl Lane {
    const ALL: [Self; 3] = [Self::Request, Self::HealthCheck, Self::Handshake];

    /// Returns the lane that is offered this turn first. Each has a share, so that none starves.
    const fn favored_at(turn: u8) -> Self {
        match turn % 8 {
            3 => Self::HealthCheck,
            7 => Self::Handshake,
            _ => Self::Request,
        }
    }
}

/// Decides when one worker thread starts new work.
#[derive(Default)]
pub(super) struct Pacer {
    /// `None` while the thread is idle.
    round_began: Cell<Option<Instant>>,
    requests: RefCell<WaitQueue<()>>,
    health_checks: RefCell<WaitQueue<()>>,
    handshakes: RefCell<WaitQueue<()>>,
    turns: Cell<u8>,
}

impl Pacer {
    /// Waits until the thread has time for new work. Returns `false` if it has none before `deadline`.
    pub(super) async fn turn(self: &Rc<Self>, lane: Lane, deadline: Instant) -> bool {
        let Some(began) = self.round_began.get() else {
            self.round_began.set(Some(Instant::now()));
            actix_web::rt::spawn(Rc::clone(self).run_rounds());
            return true;
        };
        let is_first = Lane::ALL.iter().all(|lane| self.queue(*lane).borrow().is_empty());
        if is_first && began.elapsed() < ROUND_TIME {
            return true;
        }
        let turn = self.queue(lane).borrow_mut().push(deadline);
        turn.await.is_ok()
    }

    /// Returns `true` if the queue of `lane` shows no sign of an overload.
    pub(super) fn has_short_queue(&self, lane: Lane) -> bool {
        self.queue(lane).borrow().is_short()
    }

    /// Returns `true` if it is pointless to wait in `lane`.
    pub(super) fn turns_away(&self, lane: Lane) -> bool {
        self.queue(lane).borrow_mut().turns_away()
    }

    /// Starts waiters, one batch in each round, until none is left.
    async fn run_rounds(self: Rc<Self>) {
        let mut started = 0;
        loop {
            run_ready_tasks().await;
            let began = self.round_began.replace(Some(Instant::now()));
            let batch = next_batch(started, began.map_or(Duration::ZERO, |at| at.elapsed()));
            let waiters = std::iter::from_fn(|| self.next_waiter()).take(batch);
            started = waiters.filter_map(|waiter| waiter.send(()).ok()).count();
            if started == 0 {
                return self.round_began.set(None);
            }
        }
    }

    fn next_waiter(&self) -> Option<oneshot::Sender<()>> {
        let turn = self.turns.get();
        let mut lanes = [Lane::favored_at(turn)].into_iter().chain(Lane::ALL);
        let waiter = lanes.find_map(|lane| self.queue(lane).borrow_mut().pop())?;
        self.turns.set(turn.wrapping_add(1));
        Some(waiter)
    }

    const fn queue(&self, lane: Lane) -> &RefCell<WaitQueue<()>> {
        match lane {
            Lane::Request => &self.requests,
            Lane::HealthCheck => &self.health_checks,
            Lane::Handshake => &self.handshakes,
        }
    }

    /// Makes an idle pacer behave as if its thread were busy for ever.
    #[cfg(any(test, feature = "test-support"))]
    pub(super) async fn saturate(&self) {
        while self.round_began.get().is_some() {
            yield_now().await;
        }
        self.round_began.set(Some(Instant::now() - ROUND_TIME));
    }
}

/// Returns how many waiters to start after a round that `started` some and `took` this long.
fn next_batch(started: usize, took: Duration) -> usize {
    if took < ROUND_TIME { started + 1 } else { started / 2 }.clamp(1, BATCH_MAX)
}

/// Lets all tasks of this thread run that are ready, or whose sockets are.
async fn run_ready_tasks() {
    // This polls the sockets, and continues behind the tasks that they wake.
    yield_now().await;
    // Tasks that other threads have woken are in a separate queue.
    while Handle::current().metrics().global_queue_depth() > 0 {
        yield_now().await;
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt as _;
    use futures_util::future::join_all;

    use super::*;

    fn far() -> Instant {
        Instant::now() + Duration::from_secs(60)
    }

    #[test]
    fn a_batch_grows_while_rounds_are_short_and_halves_after_a_long_one() {
        for (started, took_ms, batch) in
            [(0, 0, 1), (8, 49, 9), (32, 1, 32), (8, 50, 4), (1, 99, 1)]
        {
            assert_eq!(next_batch(started, Duration::from_millis(took_ms)), batch);
        }
    }

    #[tokio::test(flavor = "local")]
    async fn nothing_waits_in_a_short_round_or_after_a_pause() {
        tokio::time::pause();
        let pacer = Rc::new(Pacer::default());
        for _ in 0..2 {
            for _ in 0..100 {
                assert_eq!(pacer.turn(Lane::Handshake, far()).now_or_never(), Some(true));
            }
            tokio::time::sleep(ROUND_TIME * 2).await;
        }
    }

    #[tokio::test(flavor = "local")]
    async fn requests_go_before_health_checks_and_handshakes_but_starve_neither() {
        let (pacer, order) = (Rc::new(Pacer::default()), Rc::new(RefCell::new(String::new())));
        pacer.saturate().await;
        let lanes =
            [(Lane::Handshake, 's', 2), (Lane::HealthCheck, 'h', 2), (Lane::Request, 'r', 7)];
        let mut waiters = Vec::new();
        for (lane, letter, count) in lanes {
            for _ in 0..count {
                let (pacer, order) = (Rc::clone(&pacer), Rc::clone(&order));
                waiters.push(actix_web::rt::spawn(async move {
                    assert!(pacer.turn(lane, far()).await);
                    order.borrow_mut().push(letter);
                }));
            }
        }
        actix_web::rt::spawn(pacer.run_rounds());
        join_all(waiters).await;
        assert_eq!(*order.borrow(), "rrrhrrrsrhs");
    }

    #[tokio::test]
    async fn a_round_waits_for_the_tasks_that_other_threads_have_woken() {
        let runtime = Handle::current();
        let spawning = std::thread::spawn(move || [(); 500].map(|()| runtime.spawn(async {})));
        let tasks = spawning.join().unwrap();
        run_ready_tasks().await;
        assert!(tasks.iter().all(tokio::task::JoinHandle::is_finished));
    }
}
