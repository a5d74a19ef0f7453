//! Work that all processors share.

use std::num::NonZero;
use std::panic::resume_unwind;
use std::sync::mpsc;
use std::thread::{self, ScopedJoinHandle};

/// Splits `items` into one share for each processor, but none with fewer than `min` items, except
/// for the last. Returns what `work` makes of each share, in their order.
pub fn map_in_parallel<T: Sync, R: Send>(
    items: &[T],
    min: usize,
    work: impl Fn(&[T]) -> R + Sync,
) -> Vec<R> {
    // Counting the processors reads files of the kernel, which takes longer than a little work.
    let processors = || thread::available_parallelism().map_or(1, NonZero::get);
    let len = if items.len() <= min { min } else { items.len().div_ceil(processors()).max(min) };
    if items.len() <= len {
        return vec![work(items)];
    }
    thread::scope(|scope| {
        let work = &work;
        let threads = items.chunks(len).map(|share| scope.spawn(move || work(share)));
        let threads: Vec<ScopedJoinHandle<'_, R>> = threads.collect();
        let results = threads.into_iter().map(ScopedJoinHandle::join);
        results.map(|result| result.unwrap_or_else(|panic| resume_unwind(panic))).collect()
    })
}

/// Passes `items` to `consume`, while another thread makes the next one. That thread stops when
/// `consume` returns.
pub fn prefetch<T: Send, R>(
    mut items: impl Iterator<Item = T> + Send,
    consume: impl FnOnce(mpsc::IntoIter<T>) -> R,
) -> R {
    thread::scope(|scope| {
        let (made, waiting) = mpsc::sync_channel(1);
        scope.spawn(move || items.try_for_each(|item| made.send(item)));
        consume(waiting.into_iter())
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn prefetching_keeps_the_order_and_stops_with_the_consumer() {
        assert_eq!(prefetch(0_u64.., |items| items.take(3).collect::<Vec<_>>()), [0, 1, 2]);
    }

    #[test]
    fn each_item_is_in_one_share_and_none_is_too_small() {
        let items: Vec<u32> = (0..100).collect();
        for min in [1, 7, 60, 100, 200] {
            let shares = map_in_parallel(&items, min, <[u32]>::to_vec);
            assert_eq!(shares.concat(), items);
            assert!(shares.iter().rev().skip(1).all(|share| share.len() >= min));
        }
        assert_eq!(map_in_parallel(&[0; 0], 1, <[u32]>::len), [0]);
    }
}
