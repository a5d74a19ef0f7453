//! openraft's network: sends its requests through [`Peers`].

use std::future::Future;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use futures_util::Stream;
use futures_util::future::{Either, select};
use openraft::OptionalSend;
use openraft::base::{BoxFuture, BoxStream};
use openraft::errors::{NetworkError, RPCError, ReplicationClosed, StreamingError, Unreachable};
use openraft::network::{RPCOption, RaftNetworkFactory, RaftNetworkV2, stream_append_sequential};
use openraft::raft::{
    AppendResult, TransferLeaderRequest, TransferLeaderResponse, VoteRequest, VoteResponse,
};

use super::append_stream::{merge_commits, pace};
use super::exchange::{CallError, Peers};
use super::message::{Request, Response};
use super::raft_messages::AppendRequest;
use super::snapshot_transfer::{SnapshotPiece, SnapshotProgress};
use super::transport::PeerAddress;
use crate::NodeId;
use crate::raft::runtime::{off_thread, sleep};
use crate::raft::store::{Snapshot, SnapshotSource};
use crate::raft::types::{
    AppendEntriesRequest, Member, RaftEntry, SnapshotResponse, TypeConfig, Vote,
};

/// How long to wait for a response before the same request is sent again, on another connection.
/// TCP waits longer before it retransmits a lost packet.
const RESEND_AFTER: Duration = Duration::from_millis(150);

/// How many bytes of entries a message may have that is sent again. A longer one may be late because
/// of its length, and a copy would only slow it down.
const RESEND_LEN_MAX: usize = 16 * 1024;

/// The lowest rate at which a node is expected to install a snapshot.
const INSTALLED_BYTES_PER_MS: u64 = 100;

/// How many syncs an installation waits for: of the file, of its name, and of the log.
const SNAPSHOT_SYNCS: u32 = 3;

/// A response, or why there is none, in openraft's types.
type RpcResult<T> = Result<T, RPCError<TypeConfig>>;

/// The responses to a stream of entries, in openraft's types.
type AppendResponses<'s> =
    BoxFuture<'s, RpcResult<BoxStream<'s, RpcResult<AppendResult<TypeConfig>>>>>;

/// Makes connections for openraft.
#[derive(Clone)]
pub(crate) struct RaftConnections(pub(crate) Arc<Peers>);

/// openraft's connection to one node.
pub(crate) struct RaftConnection {
    peers: Arc<Peers>,
    target: PeerAddress,
}

impl RaftNetworkFactory<TypeConfig> for RaftConnections {
    type Network = RaftConnection;

    async fn new_client(&mut self, target: NodeId, node: &Member) -> Self::Network {
        let target = PeerAddress { node_id: target, address: node.address.clone() };
        RaftConnection { peers: Arc::clone(&self.0), target }
    }
}

impl RaftConnection {
    /// Returns the time limit for entries, to which [`Peers::ask`] adds by their length. A heartbeat
    /// has less time: openraft's own limit.
    fn append_within(&self) -> Duration {
        self.peers.election_timeout.append()
    }

    async fn ask(&self, request: &Request, within: Duration) -> RpcResult<Response> {
        // Pieces of a snapshot are still sent: an interrupted transfer would start over.
        if matches!(request, Request::Append(_)) && self.peers.is_pause() {
            return Err(Unreachable::from_string("this leader pauses").into());
        }
        // A member may have moved since openraft made this connection.
        let moved = self.peers.address(self.target.node_id);
        let target = moved.as_ref().unwrap_or(&self.target);
        self.peers.ask(target, request, within).await.map_err(|error| match error {
            CallError::NotDone(error) => RPCError::Unreachable(Unreachable::from_string(error)),
            CallError::Unknown(error) => RPCError::Network(NetworkError::from_string(error)),
        })
    }

    /// Sends a request, and once more if the response is late; returns the first response. Only for
    /// requests that may arrive twice, as all of openraft's may.
    async fn ask_twice(&self, request: &Request, within: Duration) -> RpcResult<Response> {
        let first = pin!(self.ask(request, within));
        let first = match select(first, pin!(sleep(RESEND_AFTER))).await {
            Either::Left((answer, _)) => return answer,
            Either::Right(((), first)) => first,
        };
        let second = pin!(self.ask(request, within.saturating_sub(RESEND_AFTER)));
        match select(first, second).await {
            Either::Left((Ok(answer), _)) | Either::Right((Ok(answer), _)) => Ok(answer),
            Either::Left((Err(_), second)) => second.await,
            Either::Right((Err(_), first)) => first.await,
        }
    }

    async fn ask_for_vote(
        &self,
        request: &Request,
        within: Duration,
    ) -> RpcResult<VoteResponse<TypeConfig>> {
        let answer = self.ask_twice(request, within).await?;
        let Response::Vote(response) = answer else { return Err(unexpected(answer)) };
        Ok(response.into())
    }

    /// Sends the pieces of a snapshot that the other node does not have yet.
    async fn send_snapshot(
        &self,
        vote: Vote,
        Snapshot { meta, snapshot }: Snapshot,
        within_max: Duration,
    ) -> RpcResult<Vote> {
        // openraft tries five times a second, and a snapshot may be large. A node that is down answers
        // no heartbeat, nor does one that waits for space to install another snapshot.
        let heartbeat =
            AppendRequest { vote, prev_log_id: None, entries: Vec::new(), leader_commit: None };
        let answer = self.ask(&Request::Append(heartbeat), self.append_within()).await?;
        let Response::Append(_) = answer else { return Err(unexpected(answer)) };
        let read = move || snapshot.read(meta).map(|read| (crc32fast::hash(&read.1), read));
        let (crc, snapshot) = off_thread(read).await.map_err(Unreachable::from_string)?;
        // By the whole length, because the response to the last piece waits for the installation.
        let installation = Duration::from_millis(snapshot.1.len() as u64 / INSTALLED_BYTES_PER_MS);
        let within = within_max.min(SNAPSHOT_SYNCS * self.append_within() + installation);
        let mut offset = 0;
        loop {
            let piece = SnapshotPiece::of(vote, &snapshot, crc, offset);
            let answer = self.ask(&Request::Snapshot(piece), within).await?;
            let Response::Snapshot(progress) = answer else { return Err(unexpected(answer)) };
            match progress {
                SnapshotProgress::Next(next) => {
                    if offset < next {
                        self.peers.stalls.note_piece(self.target.node_id);
                    }
                    offset = next;
                }
                SnapshotProgress::Installed(vote) => return Ok(vote),
            }
        }
    }
}

impl RaftNetworkV2<TypeConfig> for RaftConnection {
    type SnapshotData = SnapshotSource;

    async fn append_entries(
        &mut self,
        rpc: AppendEntriesRequest,
        option: RPCOption,
    ) -> RpcResult<AppendResult<TypeConfig>> {
        let within = if rpc.entries.is_empty() { option.hard_ttl() } else { self.append_within() };
        let is_short = encoded_len(&rpc.entries) <= RESEND_LEN_MAX;
        let (previous, last) = (rpc.prev_log_id, rpc.last_log_id());
        let request = Request::Append(rpc.into());
        let answer = if is_short {
            self.ask_twice(&request, within).await?
        } else {
            self.ask(&request, within).await?
        };
        let Response::Append(response) = answer else { return Err(unexpected(answer)) };
        response.into_result(previous, last).ok_or_else(|| unexpected(answer))
    }

    fn stream_append<'s, S>(&'s mut self, input: S, option: RPCOption) -> AppendResponses<'s>
    where
        S: Stream<Item = AppendEntriesRequest> + OptionalSend + Unpin + 'static,
    {
        let mut requests: BoxStream<'static, _> = Box::pin(merge_commits(input));
        if self.peers.applied.traits(self.target.node_id).is_ephemeral {
            requests = Box::pin(pace(requests));
        }
        stream_append_sequential(self, requests, option)
    }

    async fn vote(
        &mut self,
        rpc: VoteRequest<TypeConfig>,
        option: RPCOption,
    ) -> RpcResult<VoteResponse<TypeConfig>> {
        self.ask_for_vote(&Request::Vote(rpc.into()), option.hard_ttl()).await
    }

    async fn pre_vote(
        &mut self,
        rpc: VoteRequest<TypeConfig>,
        option: RPCOption,
    ) -> RpcResult<VoteResponse<TypeConfig>> {
        self.ask_for_vote(&Request::PreVote(rpc.into()), option.hard_ttl()).await
    }

    async fn full_snapshot(
        &mut self,
        vote: Vote,
        snapshot: Snapshot,
        cancel: impl Future<Output = ReplicationClosed> + Send + 'static,
        option: RPCOption,
    ) -> Result<SnapshotResponse, StreamingError<TypeConfig>> {
        let sending = pin!(self.send_snapshot(vote, snapshot, option.soft_ttl()));
        match select(sending, pin!(cancel)).await {
            Either::Left((sent, _)) => Ok(SnapshotResponse::new(sent?)),
            Either::Right((closed, _)) => Err(closed.into()),
        }
    }

    async fn transfer_leader(
        &mut self,
        rpc: TransferLeaderRequest<TypeConfig>,
        option: RPCOption,
    ) -> RpcResult<TransferLeaderResponse<TypeConfig>> {
        let answer = self.ask(&Request::TransferLeader(rpc.into()), option.soft_ttl()).await?;
        let Response::TransferLeader(answer) = answer else { return Err(unexpected(answer)) };
        Ok(answer.map_err(Into::into))
    }
}

/// Returns how many bytes `entries` have in a message.
fn encoded_len(entries: &[RaftEntry]) -> usize {
    postcard::serialized_size(entries).unwrap_or(usize::MAX)
}

fn unexpected(answer: Response) -> RPCError<TypeConfig> {
    RPCError::Unreachable(Unreachable::from_string(if let Response::Failed(why) = answer {
        why
    } else {
        "the response does not belong to the request".to_owned()
    }))
}
