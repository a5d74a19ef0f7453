//! Where connections and requests wait for a busy worker, and when they are turned away.
//!
//! A handshake costs about half as much as a whole download. A node that shook hands with everyone,
//! only to answer 503, would deliver nothing at twice its capacity. So a connection that gets no turn
//! is closed before its handshake.

use std::collections::VecDeque;
use std::io;
use std::net::IpAddr;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use jeton_redeem::presence::Presence;
use jeton_redeem::wait_queue::QUEUE_TIME_MAX;
use parking_lot::Mutex;
use tokio::net::TcpStream;
use tokio::time::{Instant, sleep};

use super::pacer::{Lane, Pacer};

/// How many addresses of health checkers are remembered.
const HEALTH_CHECKERS_MAX: usize = 64;

/// The addresses that have asked for the node's health, the most recent last. Before a handshake,
/// only its address tells a health check from a download.
#[derive(Default)]
pub(super) struct HealthCheckers(Mutex<VecDeque<IpAddr>>);

impl HealthCheckers {
    pub(super) fn remember(&self, address: IpAddr) {
        let mut addresses = self.0.lock();
        addresses.retain(|known| *known != address);
        if addresses.len() == HEALTH_CHECKERS_MAX {
            addresses.pop_front();
        }
        addresses.push_back(address);
    }

    /// Returns the lane for a handshake of `client` with the address `local`. Checks from this machine
    /// need not have asked before.
    pub(super) fn lane(&self, client: IpAddr, local: Option<IpAddr>) -> Lane {
        if Some(client) == local || self.0.lock().contains(&client) {
            Lane::HealthCheck
        } else {
            Lane::Handshake
        }
    }
}

/// What the connections of one worker thread share.
#[derive(Clone, Default)]
pub(super) struct Shedder {
    pub(super) pacer: Rc<Pacer>,
    /// Of all workers.
    pub(super) health_checkers: Arc<HealthCheckers>,
}

impl Shedder {
    /// Returns `true` if a new connection is better closed at once, which costs less than its wait.
    pub(super) fn turns_away(&self, stream: &TcpStream, client: IpAddr) -> bool {
        self.pacer.turns_away(Lane::Handshake) && self.lane(stream, client) == Lane::Handshake
    }

    fn lane(&self, stream: &TcpStream, client: IpAddr) -> Lane {
        self.health_checkers.lane(client, stream.local_addr().ok().map(|local| local.ip()))
    }

    /// Waits until the worker has time for a handshake whose first bytes have arrived. Fails if that
    /// takes too long for us or for the client. On a slow machine, a long
    /// `handshake_time` extends the wait.
    pub(super) async fn handshake_turn(
        &self,
        stream: &TcpStream,
        client: IpAddr,
        handshake_time: Duration,
    ) -> io::Result<()> {
        let lane = self.lane(stream, client);
        let deadline = Instant::now() + handshake_time.max(QUEUE_TIME_MAX);
        tokio::select! {
            biased;
            has_turn = self.pacer.turn(lane, deadline) => {
                if has_turn { Ok(()) } else { Err(io::ErrorKind::TimedOut.into()) }
            }
            () = self.overloaded(lane) => Err(io::ErrorKind::TimedOut.into()),
            () = input_ended(stream) => Err(io::ErrorKind::ConnectionAborted.into()),
        }
    }

    /// Waits for [`QUEUE_TIME_MAX`], and again for as long as the queue of `lane` is short.
    async fn overloaded(&self, lane: Lane) {
        sleep(QUEUE_TIME_MAX).await;
        while self.pacer.has_short_queue(lane) {
            sleep(QUEUE_TIME_MAX).await;
        }
    }

    /// Waits until the worker has time for the request of `client`. Returns `false` if that takes too
    /// long for us or for the client.
    pub(super) async fn request_turn(&self, client: &Presence) -> bool {
        tokio::select! {
            biased;
            has_turn = self.pacer.turn(Lane::Request, client.queue_deadline()) => has_turn,
            () = client.left() => false,
        }
    }
}

/// Waits until the peer has closed its side, even if some input is unread.
#[cfg(target_os = "linux")]
async fn input_ended(stream: &TcpStream) {
    // This interest includes the end of the input, and the socket is not registered for urgent data.
    let _ = stream.ready(tokio::io::Interest::PRIORITY).await;
}

#[cfg(not(target_os = "linux"))]
async fn input_ended(_stream: &TcpStream) {
    std::future::pending().await
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt as _;
    use tokio::io::AsyncWriteExt as _;
    use tokio::net::TcpListener;

    use super::*;

    #[test]
    fn prefers_this_machine_and_the_most_recent_health_checkers() {
        let checkers = HealthCheckers::default();
        for host in (0..64).chain([0, 0, 64]) {
            checkers.remember([192, 0, 2, host].into());
        }
        for (host, lane) in [
            (0, Lane::HealthCheck),
            (1, Lane::Handshake),
            (2, Lane::HealthCheck),
            (64, Lane::HealthCheck),
            (65, Lane::Handshake),
            (99, Lane::HealthCheck),
        ] {
            let local = Some([192, 0, 2, 99].into());
            assert_eq!(checkers.lane([192, 0, 2, host].into(), local), lane, "{host}");
        }
    }

    #[tokio::test(flavor = "local")]
    async fn a_long_handshake_time_extends_the_wait_only_in_a_short_queue() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let _client = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
        let (stream, peer) = listener.accept().await.unwrap();
        tokio::time::pause();
        for (waiters, handshake_s, waited_s) in [(1, 3, 4), (64, 30, 30), (65, 30, 4)] {
            let (shedder, began) = (Shedder::default(), Instant::now());
            shedder.pacer.saturate().await;
            let time = Duration::from_secs(handshake_s);
            let turns = (0..waiters).map(|_| shedder.handshake_turn(&stream, peer.ip(), time));
            assert!(futures_util::future::join_all(turns).await.iter().all(Result::is_err));
            assert_eq!(began.elapsed().as_secs(), waited_s);
        }
    }

    #[tokio::test(flavor = "local")]
    async fn a_full_queue_turns_away_everyone_but_health_checkers() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let stream = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
        tokio::time::pause();
        let (shedder, client) = (Shedder::default(), [192, 0, 2, 1].into());
        shedder.pacer.saturate().await;
        let mut turns = VecDeque::new();
        for _ in 0..40 {
            let mut turn = Box::pin(shedder.handshake_turn(&stream, client, Duration::ZERO));
            assert!(turn.as_mut().now_or_never().is_none());
            turns.push_back(turn);
        }
        assert!(!shedder.turns_away(&stream, client));
        turns.drain(..20);
        assert!(shedder.turns_away(&stream, client));
        shedder.health_checkers.remember(client);
        assert!(!shedder.turns_away(&stream, client));
    }

    #[cfg(target_os = "linux")]
    #[tokio::test(flavor = "local")]
    async fn a_handshake_stops_waiting_when_its_client_leaves() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let mut client = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
        let (stream, peer) = listener.accept().await.unwrap();
        let shedder = Shedder::default();
        shedder.pacer.saturate().await;
        client.write_all(b"hello").await.unwrap();
        stream.readable().await.unwrap();
        let mut turn = std::pin::pin!(shedder.handshake_turn(&stream, peer.ip(), Duration::ZERO));
        assert!(turn.as_mut().now_or_never().is_none());
        drop(client);
        assert_eq!(turn.await.unwrap_err().kind(), io::ErrorKind::ConnectionAborted);
    }
}
