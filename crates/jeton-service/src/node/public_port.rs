//! Opens and closes the public port so that a planned restart of a cluster's node fails no download.
//!
//! A load balancer that passes TCP on can retry a refused connection on another node, but neither a
//! 503 nor a reset. So the port refuses connections until the node can deliver profiles, and again
//! just before it closes. With a socket unit of systemd, connections wait instead.

use std::io;
use std::net::{SocketAddr, TcpListener};
use std::time::Duration;

use jeton_core::failure::Failure;
use jeton_ledger::{Ledger, Unready};
use jeton_net::listener;
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

use super::opening;
use crate::node::config::Config;

/// How much longer than an election a node waits to hear from a leader.
const LEADER_MARGIN: Duration = Duration::from_secs(3);

/// How long a node that hears from a leader may take to catch up.
const CATCHING_UP: Duration = Duration::from_secs(20);

const LOOK_EVERY: Duration = Duration::from_millis(10);

/// How long the TCP handshakes that are under way may take before the port closes.
const LAST_HANDSHAKES: Duration = Duration::from_millis(100);

/// The socket of the public listener.
pub(super) struct PublicPort {
    socket: TcpListener,
    /// Whether this is a cluster's node with a socket of its own, which does not listen yet.
    is_reserved: bool,
}

impl PublicPort {
    /// Takes the socket that systemd has `given`, or else binds a new one.
    pub(super) fn bind(config: &Config, given: Option<TcpListener>) -> Result<Self, Failure> {
        let is_reserved = given.is_none() && config.cluster.listener.is_some();
        let socket = match given {
            Some(socket) => socket,
            None if is_reserved => opening::reserve("public.listen", config.public.listen)?,
            None => opening::bind("public.listen", config.public.listen)?,
        };
        Ok(Self { socket, is_reserved })
    }

    pub(super) fn local_addr(&self) -> io::Result<SocketAddr> {
        self.socket.local_addr()
    }

    /// Begins to listen. Returns the socket, and a future that completes when its server is to stop.
    pub(super) fn open(
        self,
        stopped: CancellationToken,
    ) -> io::Result<(TcpListener, impl Future<Output = ()> + Send + 'static)> {
        let mut own = None;
        if self.is_reserved {
            listener::listen(&self.socket)?;
            own = Some(self.socket.try_clone()?);
        }
        let stop = async move {
            stopped.cancelled().await;
            // Where that is not possible, a connection in the last milliseconds is reset.
            if own.is_some_and(|socket| listener::refuse_new_clients(&socket).is_ok()) {
                sleep(LAST_HANDSHAKES).await;
            }
        };
        Ok((self.socket, stop))
    }
}

/// Waits until a node that has just started is ready, or until it is clear that waiting does not
/// help. An election takes at most `failover`.
pub(super) async fn wait_for_majority(ledger: &dyn Ledger, failover: Duration) {
    let began = Instant::now();
    loop {
        let status = ledger.status();
        if began.elapsed() >= patience(&status.ready, status.leader.is_some(), failover) {
            return;
        }
        sleep(LOOK_EVERY).await;
    }
}

/// Returns for how long after its start a node in this state keeps the port closed.
fn patience(ready: &Result<(), Unready>, hears_leader: bool, failover: Duration) -> Duration {
    match ready {
        Err(Unready::NoLeader(_) | Unready::Stale(_)) if hears_leader => CATCHING_UP,
        Err(Unready::NoLeader(_) | Unready::Stale(_)) => failover + LEADER_MARGIN,
        Ok(()) | Err(_) => Duration::ZERO,
    }
}

#[cfg(test)]
mod tests {
    use std::net::TcpStream;

    use jeton_ledger::Staleness;

    use super::*;
    use crate::node::config::Environment;

    #[test]
    fn waits_only_for_what_time_can_fix() {
        let unknown = Staleness { age: None, max: Duration::from_secs(10) };
        for (ready, hears_leader, seconds) in [
            (Ok(()), true, 0),
            (Err(Unready::NoLeader(unknown)), false, 5),
            (Err(Unready::Stale(unknown)), false, 5),
            (Err(Unready::Stale(unknown)), true, 20),
            (Err(Unready::Refused("removed".to_owned())), true, 0),
        ] {
            let found = patience(&ready, hears_leader, Duration::from_secs(2));
            assert_eq!(found.as_secs(), seconds, "{ready:?}");
        }
    }

    #[tokio::test]
    async fn only_the_port_of_a_cluster_refuses_clients_before_it_opens_and_before_it_closes() {
        for (cluster, is_alone) in [("", true), ("cluster.listen = '127.0.0.1:7443'", false)] {
            let (mut config, _) = Config::parse(cluster, &Environment::default(), "j".as_ref());
            config.public.listen = "127.0.0.1:0".parse().unwrap();
            let port = PublicPort::bind(&config, None).unwrap();
            let address = port.local_addr().unwrap();
            let connects = || match TcpStream::connect_timeout(&address, Duration::from_secs(5)) {
                Err(error) if error.kind() == io::ErrorKind::ConnectionRefused => false,
                connected => connected.map(|_| true).unwrap(),
            };
            assert_eq!(connects(), is_alone);

            let stopped = CancellationToken::new();
            let (socket, stop) = port.open(stopped.clone()).unwrap();
            assert!(connects());
            stopped.cancel();
            stop.await;
            assert_eq!(connects(), is_alone || !cfg!(target_os = "linux"));
            socket.accept().unwrap();
        }
    }
}
