//! The order in which a busy node serves the clients that wait.
//!
//! The queue is first in, first out while everyone gets a turn. Once a waiter has left without one,
//! the newest goes first: otherwise each turn would go to the client that is closest to giving up,
//! and the backlog would outlast the overload. This is known as adaptive LIFO.

use std::collections::VecDeque;
use std::time::Duration;

use tokio::sync::oneshot;
use tokio::time::Instant;

/// How long a handshake or a request may wait for a busy node. This outlasts an election, and leaves
/// a client that gives up after ten seconds enough time for its download.
pub(crate) const QUEUE_TIME_MAX: Duration = Duration::from_secs(4);

/// How long the newest waiter goes first after one has left without a turn.
const OVERLOADED_FOR: Duration = Duration::from_secs(1);

/// Tasks that wait for a `T`. The limit on connections bounds their number.
#[derive(Debug)]
pub(crate) struct WaitQueue<T> {
    waiters: VecDeque<oneshot::Sender<T>>,
    /// When a waiter was last found to have left.
    abandoned_at: Option<Instant>,
}

impl<T> Default for WaitQueue<T> {
    fn default() -> Self {
        Self { waiters: VecDeque::new(), abandoned_at: None }
    }
}

impl<T> WaitQueue<T> {
    /// Adds a waiter, which leaves by dropping the receiver.
    pub(crate) fn push(&mut self) -> oneshot::Receiver<T> {
        self.prune();
        let (sender, receiver) = oneshot::channel();
        self.waiters.push_back(sender);
        receiver
    }

    /// Removes the waiter whose turn it is.
    pub(crate) fn pop(&mut self) -> Option<oneshot::Sender<T>> {
        self.prune();
        if self.abandoned_at.is_none_or(|at| at.elapsed() >= OVERLOADED_FOR) {
            return self.waiters.pop_front();
        }
        std::iter::from_fn(|| self.waiters.pop_back()).find(|waiter| !waiter.is_closed())
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.waiters.is_empty()
    }

    /// Removes the oldest waiters as far as they have left.
    fn prune(&mut self) {
        while self.waiters.front().is_some_and(oneshot::Sender::is_closed) {
            self.waiters.pop_front();
            self.abandoned_at = Some(Instant::now());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn serves_the_newest_first_only_for_a_while_after_a_waiter_has_left() {
        let mut queue = WaitQueue::default();
        let [a, left, b, c, d, e, left_too] = [(); 7].map(|()| queue.push());
        drop((left, left_too));
        for turn in 1..=5 {
            if turn == 4 {
                tokio::time::advance(OVERLOADED_FOR).await;
            }
            queue.pop().unwrap().send(turn).unwrap();
        }
        assert_eq!([a, b, c, d, e].map(|mut one| one.try_recv().unwrap()), [1, 4, 5, 3, 2]);
        assert!(queue.is_empty() && queue.pop().is_none());
    }

    #[test]
    fn forgets_waiters_that_have_left_even_if_nobody_gets_a_turn() {
        let mut queue = WaitQueue::<()>::default();
        (0..100).for_each(|_| drop(queue.push()));
        assert_eq!(queue.waiters.len(), 1);
    }
}
