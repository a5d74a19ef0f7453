//! Reduces the number of messages that a leader sends to replicate its log.
//!
//! openraft announces each commit to each follower in a message without entries, and only one
//! message is under way to a follower at a time. The next entries would wait until the empty
//! message is answered. No client waits for the announcement: the leader answers clients, and
//! followers only apply what they already hold. So an announcement waits briefly for entries, which
//! carry the same commit index.

use std::time::Duration;

use futures_util::stream::{Stream, StreamExt as _, unfold};

use crate::raft::runtime::{Instant, sleep, timeout_at};
use crate::raft::types::AppendEntriesRequest;

/// How long the announcement of a commit waits for entries. It delays revocations on the other nodes by at
/// most this.
const WAIT_MAX: Duration = Duration::from_millis(5);

/// The interval between the messages to an ephemeral node under sustained load.
const PACE: Duration = Duration::from_millis(50);

/// How many messages may follow each other at once before [`PACE`] applies.
const BURST: u32 = 8;

/// Returns `requests` without those that carry no entry and are followed by another one within
/// [`WAIT_MAX`]: no request has a lower commit index than the one before it.
///
/// A request is taken only when it can be sent, because openraft measures the leader's lease from
/// that moment.
pub(crate) fn merge_commits(
    requests: impl Stream<Item = AppendEntriesRequest> + Unpin,
) -> impl Stream<Item = AppendEntriesRequest> {
    unfold(requests.fuse(), async |mut requests| {
        let mut request = requests.next().await?;
        let deadline = Instant::now() + WAIT_MAX;
        while request.entries.is_empty() {
            match timeout_at(deadline, requests.next()).await {
                Ok(Some(later)) => request = later,
                Ok(None) | Err(_) => break,
            }
        }
        Some((request, requests))
    })
}

/// Takes one of `requests` per [`PACE`], after a [`BURST`]. openraft puts all entries that have
/// accumulated in the meantime into the next request.
///
/// No commit waits for an ephemeral node, but a message for each entry and node would take most of the
/// leader's CPU time. A node that is catching up is not slowed down.
pub(crate) fn pace(
    requests: impl Stream<Item = AppendEntriesRequest> + Unpin,
) -> impl Stream<Item = AppendEntriesRequest> {
    // This is a leaky bucket: each message adds `PACE` to the time at which it is empty.
    unfold((requests, Instant::now()), async |(mut requests, mut empty_at)| {
        let wait = empty_at.saturating_duration_since(Instant::now() + PACE * (BURST - 1));
        if !wait.is_zero() {
            sleep(wait).await;
        }
        let request = requests.next().await?;
        let is_catching_up =
            request.entries.last().is_some_and(|last| Some(last.log_id) < request.leader_commit);
        if !is_catching_up {
            empty_at = empty_at.max(Instant::now()) + PACE;
        }
        Some((request, (requests, empty_at)))
    })
}

#[cfg(test)]
mod tests {
    use futures_util::stream;
    use openraft::EntryPayload;
    use openraft::vote::RaftLeaderId as _;

    use super::*;
    use crate::NodeId;
    use crate::raft::types::{LogId, RaftEntry, Vote};

    fn request(committed: u64, entries: &[u64]) -> AppendEntriesRequest {
        let vote = Vote::new_committed(1, NodeId(1));
        let at = |index| LogId::new(vote.leader_id.to_committed(), index);
        let entry = |index: &u64| RaftEntry { log_id: at(*index), payload: EntryPayload::Blank };
        AppendEntriesRequest {
            vote,
            prev_log_id: None,
            entries: entries.iter().map(entry).collect(),
            leader_commit: Some(at(committed)),
        }
    }

    /// Returns the commit, the number of entries and the time in milliseconds of each request that
    /// is sent.
    async fn sent(requests: Vec<(u64, AppendEntriesRequest)>) -> Vec<(u64, usize, u128)> {
        let begun = Instant::now();
        let requests = stream::iter(requests).then(async |(after_ms, request)| {
            sleep(Duration::from_millis(after_ms)).await;
            request
        });
        let sent = merge_commits(Box::pin(requests)).map(|request| {
            let committed = request.leader_commit.unwrap().index();
            (committed, request.entries.len(), begun.elapsed().as_millis())
        });
        sent.collect().await
    }

    #[tokio::test(start_paused = true)]
    async fn merges_a_commit_into_entries_that_follow_in_time() {
        let requests = vec![(0, request(1, &[2])), (0, request(2, &[])), (4, request(2, &[3]))];
        assert_eq!(sent(requests).await, [(1, 1, 0), (2, 1, 4)]);
    }

    #[tokio::test(start_paused = true)]
    async fn sends_a_commit_alone_if_nothing_follows() {
        let requests = vec![(0, request(1, &[])), (50, request(2, &[]))];
        assert_eq!(sent(requests).await, [(1, 0, 5), (2, 0, 50)]);
    }

    #[tokio::test(start_paused = true)]
    async fn a_stream_of_commits_is_not_held_back() {
        let requests = (1..=10).map(|commit| (2, request(commit, &[]))).collect();
        let sent_at: Vec<_> = sent(requests).await.into_iter().map(|(_, _, at)| at).collect();
        assert!(sent_at.len() >= 3, "{sent_at:?}");
        assert!(sent_at.windows(2).all(|pair| pair[1] - pair[0] <= 8), "{sent_at:?}");
    }

    #[tokio::test(start_paused = true)]
    async fn does_not_delay_entries() {
        let requests = vec![(0, request(1, &[2])), (0, request(1, &[3, 4]))];
        assert_eq!(sent(requests).await, [(1, 1, 0), (1, 2, 0)]);
    }

    #[tokio::test(start_paused = true)]
    async fn paces_entries_after_a_burst_unless_the_node_is_catching_up() {
        for (committed, last_three_ms) in [(0, [0, 50, 100]), (99, [0, 0, 0])] {
            let begun = Instant::now();
            let requests = stream::iter(1..=10).map(|index| request(committed, &[index]));
            let sent_at: Vec<_> =
                pace(requests).map(|_| begun.elapsed().as_millis()).collect().await;
            assert_eq!(sent_at[7..], last_three_ms);
        }
    }
}
