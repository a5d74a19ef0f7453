//! The server side of [`RaftLedger`]: what it does with a message of another node.

use std::io;
use std::sync::Arc;

use jeton_core::os::disk_fault::DiskFault;
use jeton_core::token::UnixSeconds;
use openraft::errors::RaftError;
use openraft::raft;

use super::RaftLedger;
use crate::raft::peers::{
    AppendRequest, AppendResponse, Envelope, MemberChange, PeerRefusal, Request, Response,
    SnapshotPiece, SnapshotProgress, TransferRequest, VoteRequest, decode_body, decode_head,
    encode,
};
use crate::raft::runtime::Instant;
use crate::raft::store::{Snapshot, SnapshotSource};
use crate::raft::types::{AppendEntriesRequest, LogId, SnapshotResponse, TypeConfig, Vote};
use crate::{Command, NodeId};

impl RaftLedger {
    /// Handles a message of another node and returns the answer. The transport has authenticated
    /// `from` as the sender.
    ///
    /// Messages of non-members, of nodes of another ledger, and of nodes whose directory was copied
    /// or put back are refused and change nothing.
    pub async fn receive(&self, from: NodeId, message: &[u8]) -> Vec<u8> {
        let formats = &self.peers.formats;
        let (format, head, body) = match decode_head(message, formats.spoken()) {
            Ok(decoded) => decoded,
            Err(refusal) => {
                let head = self.peers.head(from, None);
                return reply(formats.newest(), head, &Response::Refused(refusal));
            }
        };
        formats.receive(from, format);
        let (answers, recorded) = (Some(head.number), head.known_receiver);
        let answer = match self.check(from, head, body) {
            Ok(request) => self.answer(from, request).await,
            Err(answer) => answer,
        };
        let is_introduction = matches!(answer, Response::Introduce);
        let introduction = is_introduction.then(|| self.peers.incarnations.history(recorded));
        let head = introduction.transpose().and_then(|shown| self.peers.head(from, shown));
        reply(format, head.map(|head| Envelope { answers, ..head }), &answer)
    }

    /// Checks the header of a message, and then whether its sender may make the request.
    fn check(&self, from: NodeId, head: Envelope, body: &[u8]) -> Result<Request, Response> {
        let checked = self.peers.check(from, &head);
        if checked.is_err() {
            // The answer also holds for a copy of this message that arrives later.
            self.peers.is_first(from, head.incarnation, head.number);
        }
        checked?;
        let request = decode_body(body).map_err(Response::Refused)?;
        if matches!(request, Request::Forward(..))
            && !self.peers.is_first(from, head.incarnation, head.number)
        {
            return Err(Response::Failed("the message arrived twice".to_owned()));
        }
        self.check_member(from, &request).map_err(Response::Refused)?;
        let own = self.peers.clock.now();
        self.peers.reports.note(head, own);
        if let Request::Change(MemberChange::SetAddress(id, address)) = &request
            && *id == from
        {
            self.peers.reports.note_move(from, address.clone());
        }
        self.peers.errors.end(from);
        self.peers.pauses.note_request();
        Ok(request)
    }

    /// Rejects member-only requests from non-members.
    ///
    /// A leader need not be a known member: this node may be the one that is behind. Nor need a
    /// candidate whose log reaches at least to this node's membership.
    fn check_member(&self, from: NodeId, request: &Request) -> Result<(), PeerRefusal> {
        let (membership, leader) = self
            .view
            .metrics(|metrics| (Arc::clone(&metrics.membership_config), metrics.current_leader));
        let is_member = membership.get_node(&from).is_some();
        let known: Option<LogId> = *membership.log_id();
        match request {
            Request::Append(rpc) => is_by(&rpc.vote, from),
            Request::Snapshot(piece) => is_by(&piece.vote, from),
            Request::TransferLeader(rpc) => is_by(&rpc.vote, from),
            Request::Vote(rpc) | Request::PreVote(rpc) if !is_member && rpc.last_log_id < known => {
                Err(PeerRefusal::NotMember)
            }
            Request::Vote(rpc) | Request::PreVote(rpc) => is_by(&rpc.vote, from),
            // The leader knows all members. A removed node may not know where the leader is.
            Request::Forward(..) | Request::Change(_) | Request::Members
                if !is_member
                    && (leader == Some(self.identity.node_id) || self.is_outsider(from)) =>
            {
                Err(PeerRefusal::NotMember)
            }
            Request::Forward(..) | Request::Change(_) | Request::Members => Ok(()),
        }
    }

    /// Returns `true` if `node` is not a member, although this node has applied everything that was
    /// committed before the last message of `node`. It is then not merely new.
    fn is_outsider(&self, node: NodeId) -> bool {
        let ages = self.staleness().age.zip(self.peers.reports.of(node));
        ages.is_some_and(|(age, report)| age < report.at.elapsed())
            && self.applied.member(node).is_none()
    }

    async fn answer(&self, from: NodeId, request: Request) -> Response {
        match request {
            Request::Append(_)
            | Request::Vote(_)
            | Request::PreVote(_)
            | Request::TransferLeader(_)
            | Request::Snapshot(_) => self.announcement.done().await,
            Request::Forward(..) | Request::Change(_) | Request::Members => {}
        }
        match request {
            Request::Append(request) => self.append(request).await,
            Request::Vote(request) => self.vote(request).await.unwrap_or_else(failed),
            Request::PreVote(request) => {
                // A leader's successor skips the pre-vote.
                let request = raft::VoteRequest::new(request.vote, request.last_log_id);
                let response = self.raft.pre_vote(request).await;
                response.map_or_else(failed, |response| Response::Vote(response.into()))
            }
            Request::TransferLeader(request) => self.follow_transfer(request).await,
            Request::Snapshot(piece) => self.take_piece(piece).await,
            Request::Forward(since, commands) => self.carry_out(since, commands).await,
            Request::Change(_) | Request::Members if !self.is_leader() => Response::NotLeader,
            Request::Change(change) => {
                let changed = self.change_here(from, change).await;
                Response::Change(changed.map_err(crate::MembershipError::for_other_node))
            }
            Request::Members => self.members_response(),
        }
    }

    async fn append(&self, request: AppendRequest) -> Response {
        let arrived = Instant::now();
        let request = AppendEntriesRequest::from(request);
        let last = request.last_log_id();
        let result = match self.raft.append_entries(request).await {
            Ok(result) => result,
            Err(error) => return failed(error),
        };
        if result.is_ok() {
            self.peers.note_membership();
            self.applied.freshness().leader_heard(arrived);
        }
        // openraft answers a heartbeat without waiting for the disk, but the leader takes an answer
        // as a sign of health. openraft still gets the request, or this node would start elections.
        if self.log.is_hung() {
            return failed(DiskFault::Hung);
        }
        Response::Append(AppendResponse::new(&result, last))
    }

    async fn vote(&self, request: VoteRequest) -> Result<Response, RaftError<TypeConfig>> {
        // The metrics would show a new vote only once it is on the disk.
        let own = self.raft.with_raft_state(|state| *state.vote_ref()).await?;
        Ok(Response::Vote(self.raft.vote(request.for_voter(own)).await?.into()))
    }

    async fn follow_transfer(&self, request: TransferRequest) -> Response {
        if request.successor == self.identity.node_id
            && let Some(why) = self.peers.why_not_lead()
        {
            return Response::Failed(format!("{why}: it cannot lead"));
        }
        let response = self.raft.handle_transfer_leader(request.into()).await;
        response.map_or_else(failed, |result| Response::TransferLeader(result.map_err(Into::into)))
    }

    async fn take_piece(&self, piece: SnapshotPiece) -> Response {
        let (sender, own) = (piece.vote, self.view.metrics(|metrics| metrics.vote));
        if own > sender {
            return Response::Snapshot(SnapshotProgress::Installed(own));
        }
        let snapshot = match self.incoming.take(&piece) {
            Ok((meta, bytes)) => Snapshot { meta, snapshot: SnapshotSource::Received(bytes) },
            Err(next) => return Response::Snapshot(SnapshotProgress::Next(next)),
        };
        let installed = self.raft.install_full_snapshot(sender, snapshot).await;
        installed.map_or_else(failed, |answer: SnapshotResponse| {
            Response::Snapshot(SnapshotProgress::Installed(answer.vote))
        })
    }

    /// Puts another node's commands into this leader's own queue, so that one entry carries the
    /// commands of several nodes.
    async fn carry_out(&self, since: UnixSeconds, commands: Vec<Command>) -> Response {
        if !self.is_leader() || self.vouch().is_err() {
            return Response::NotLeader;
        }
        let outcomes = if commands.iter().any(|command| self.refuses_for_rollback(command)) {
            vec![Err(super::unready(crate::Unready::RolledBack)); commands.len()]
        } else {
            self.batcher.submit_for_peer(commands, since).await
        };
        Response::Forward(outcomes.into_iter().map(|one| one.map_err(Into::into)).collect())
    }
}

/// Encodes an answer. It is empty if there is no header, because the disk has failed.
fn reply(format: u16, head: io::Result<Envelope>, answer: &Response) -> Vec<u8> {
    head.ok().and_then(|head| encode(format, &head, answer).ok()).unwrap_or_default()
}

/// Rejects a request in the name of a leader or candidate other than its sender.
fn is_by(vote: &Vote, from: NodeId) -> Result<(), PeerRefusal> {
    if vote.leader_id.node_id == from { Ok(()) } else { Err(PeerRefusal::OtherSender) }
}

fn failed(error: impl std::fmt::Display) -> Response {
    Response::Failed(error.to_string())
}
