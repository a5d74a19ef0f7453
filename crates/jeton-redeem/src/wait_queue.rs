//! The order in which a busy node serves the clients that wait.
//!
//! The queue is first in, first out while everyone gets a turn. While many go without one, it is
//! *overloaded*. The newest then goes first, or each turn would go to the client that is closest to
//! giving up, and waits are shorter, or the backlog would outlast the overload. This is known as
//! adaptive LIFO with controlled delay.

use std::collections::VecDeque;
use std::time::Duration;

use tokio::sync::oneshot;
use tokio::time::{Instant, Timeout, timeout_at};

/// How long a handshake or a request may wait for a busy node. This outlasts an election, and leaves
/// a client that gives up after ten seconds enough time for its download.
pub const QUEUE_TIME_MAX: Duration = Duration::from_secs(4);

/// How long it may wait in an overloaded queue.
const OVERLOADED_TIME_MAX: Duration = Duration::from_secs(1);

/// How long a queue stays overloaded after the last client that got no turn, at most.
const OVERLOADED_FOR: Duration = Duration::from_secs(2);

/// For how many turns each such client keeps the queue overloaded. Without this limit, the few
/// waiters that the reversed order itself starves would keep it reversed.
const TURNS_PER_LOSS: usize = 4;

/// The maximum sum of those turns, so that a long overload ends as quickly as a short one.
const OVERLOADED_TURNS_MAX: usize = 256;

/// The maximum length of a queue that suggests a slow machine rather than an overload.
const SHORT_LEN_MAX: usize = 64;

/// How many waiters an overloaded queue needs to use every turn.
const FULL_LEN: usize = 16;

/// Tasks that wait for a `T`. The limit on connections bounds their number.
#[derive(Debug)]
pub struct WaitQueue<T> {
    /// With the time at which each arrived.
    waiters: VecDeque<(Instant, oneshot::Sender<T>)>,
    /// When a client last got no turn.
    lost_at: Instant,
    /// For how many more turns the queue is overloaded.
    overloaded_turns: usize,
}

impl<T> Default for WaitQueue<T> {
    fn default() -> Self {
        Self { waiters: VecDeque::new(), lost_at: Instant::now(), overloaded_turns: 0 }
    }
}

impl<T> WaitQueue<T> {
    /// Adds a waiter, which leaves by `deadline`, or when the result is dropped.
    pub fn push(&mut self, mut deadline: Instant) -> Timeout<oneshot::Receiver<T>> {
        self.prune();
        if self.is_overloaded() {
            deadline = deadline.min(Instant::now() + OVERLOADED_TIME_MAX);
        }
        let (sender, receiver) = oneshot::channel();
        self.waiters.push_back((Instant::now(), sender));
        timeout_at(deadline, receiver)
    }

    /// Removes the waiter whose turn it is.
    pub fn pop(&mut self) -> Option<oneshot::Sender<T>> {
        self.prune();
        if !self.is_overloaded() {
            return self.waiters.pop_front().map(|(_, oldest)| oldest);
        }
        let (_, newest) =
            std::iter::from_fn(|| self.waiters.pop_back()).find(|(_, one)| !one.is_closed())?;
        self.overloaded_turns -= 1;
        Some(newest)
    }

    /// Returns `true` if another waiter would only add to the losses, and counts it as one.
    pub fn turns_away(&mut self) -> bool {
        self.prune();
        // A few impatient clients are no reason, and neither are waiters from before the overload.
        let is_full = self.is_overloaded()
            && self.overloaded_turns >= FULL_LEN * TURNS_PER_LOSS
            && self
                .waiters
                .iter()
                .nth_back(FULL_LEN - 1)
                .is_some_and(|(since, _)| since.elapsed() < OVERLOADED_TIME_MAX);
        if is_full {
            self.count_loss();
        }
        is_full
    }

    /// Returns `true` if few wait, and each of them gets its turn in order.
    pub fn is_short(&self) -> bool {
        self.waiters.len() <= SHORT_LEN_MAX && !self.is_overloaded()
    }

    /// Returns `true` if the queue has no waiter.
    pub fn is_empty(&self) -> bool {
        self.waiters.is_empty()
    }

    fn is_overloaded(&self) -> bool {
        self.overloaded_turns > 0 && self.lost_at.elapsed() < OVERLOADED_FOR
    }

    fn count_loss(&mut self) {
        let earlier = if self.is_overloaded() { self.overloaded_turns } else { 0 };
        self.overloaded_turns = (earlier + TURNS_PER_LOSS).min(OVERLOADED_TURNS_MAX);
        self.lost_at = Instant::now();
    }

    /// Removes the oldest waiters as far as they have left.
    fn prune(&mut self) {
        while self.waiters.front().is_some_and(|(_, oldest)| oldest.is_closed()) {
            self.waiters.pop_front();
            self.count_loss();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn push(queue: &mut WaitQueue<u8>) -> Timeout<oneshot::Receiver<u8>> {
        queue.push(Instant::now() + QUEUE_TIME_MAX)
    }

    #[tokio::test(start_paused = true)]
    async fn serves_the_newest_first_for_four_turns_after_a_waiter_has_left() {
        let mut queue = WaitQueue::default();
        let [a, left, b, c, d, e, f, g, left_too] = [(); 9].map(|()| push(&mut queue).into_inner());
        drop((left, left_too));
        for turn in 1..=7 {
            queue.pop().unwrap().send(turn).unwrap();
        }
        let turns = [a, b, c, d, e, f, g].map(|mut one| one.try_recv().unwrap());
        assert_eq!(turns, [1, 6, 7, 5, 4, 3, 2]);
        assert!(queue.is_empty() && queue.pop().is_none());
    }

    #[tokio::test(start_paused = true)]
    async fn waits_are_short_only_during_an_overload() {
        let mut queue = WaitQueue::default();
        for (calm_s, waited_s) in [(0, 4), (0, 1), (1, 1), (2, 4)] {
            assert!(queue.pop().is_none());
            tokio::time::advance(Duration::from_secs(calm_s)).await;
            let began = Instant::now();
            assert!(push(&mut queue).await.is_err());
            assert_eq!(began.elapsed().as_secs(), waited_s);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn turns_clients_away_only_after_many_losses_and_with_enough_recent_waiters() {
        for (lost, waiting, age_ms, is_full) in
            [(16, 16, 999, true), (15, 99, 0, false), (99, 15, 0, false), (99, 99, 1_000, false)]
        {
            let mut queue = WaitQueue::default();
            (0..lost).for_each(|_| drop(push(&mut queue)));
            let _waiters: Vec<_> = (0..waiting).map(|_| push(&mut queue)).collect();
            tokio::time::advance(Duration::from_millis(age_ms)).await;
            assert_eq!(queue.turns_away(), is_full, "{lost} lost, {waiting} waiting");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn forgets_waiters_that_have_left_even_if_nobody_gets_a_turn() {
        let mut queue = WaitQueue::default();
        (0..100).for_each(|_| drop(push(&mut queue)));
        assert_eq!(queue.waiters.len(), 1);
    }
}
