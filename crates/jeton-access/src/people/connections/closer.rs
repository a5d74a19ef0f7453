//! The one place that closes tunnels at a management socket.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use jeton_api::json::connections::TunnelKey;
use jeton_openvpn::management::{Management, ManagementError, VpnConnection};
use parking_lot::Mutex;
use tokio::sync::watch;

/// How long after a closing a new status file may still list the connection: the server's five
/// seconds, and as much again for a busy machine.
const LINGERS_FOR: Duration = Duration::from_secs(10);

/// The closer of each server, by its configuration file. Three threads close tunnels, and nothing in
/// the server's list tells one of them what another has closed.
static CLOSERS: Mutex<BTreeMap<PathBuf, TunnelCloser>> = Mutex::new(BTreeMap::new());

/// What a client is told when its connection is closed.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum Farewell {
    Reconnect,
    /// The client stops, and forgets its session token.
    Stop,
}

/// What has become of a connection that a server lists.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum ConnectionFate {
    Up,
    JustClosed,
    /// It was closed earlier, or its client has left.
    Closed,
}

/// Closes connections of one server, and remembers them. The server lists them for five more seconds.
#[derive(Clone, Debug, Default)]
pub(crate) struct TunnelCloser(Arc<Inner>);

#[derive(Debug, Default)]
struct Inner {
    closed: Mutex<BTreeSet<TunnelKey>>,
    /// When a connection was last closed.
    closed_at: watch::Sender<Option<Instant>>,
}

impl TunnelCloser {
    /// Returns the closer that this process has for the server with the configuration `file`.
    pub(crate) fn of_server(file: &Path) -> Self {
        CLOSERS.lock().entry(file.to_owned()).or_default().clone()
    }

    /// Returns a channel that changes when a connection is closed.
    pub(super) fn watch(&self) -> watch::Receiver<Option<Instant>> {
        self.0.closed_at.subscribe()
    }

    /// Returns `true` if the server's status file may list a closed connection like any other.
    pub(super) fn has_just_closed(&self) -> bool {
        self.0.closed_at.borrow().is_some_and(|at| at.elapsed() < LINGERS_FOR)
    }

    /// Closes each connection for which `choose` returns a farewell. Returns all connections.
    pub(crate) fn close(
        &self,
        socket: &mut Management,
        choose: impl Fn(&VpnConnection) -> Option<Farewell>,
    ) -> Result<Vec<(VpnConnection, ConnectionFate)>, ManagementError> {
        let clients = socket.clients()?;
        let listed: BTreeSet<_> = clients.iter().map(TunnelKey::from).collect();
        let mut closed = self.0.closed.lock();
        closed.retain(|key| listed.contains(key));

        let mut all = Vec::new();
        for client in clients {
            let key = TunnelKey::from(&client);
            let was_up = match choose(&client) {
                Some(Farewell::Reconnect) => Some(socket.disconnect(client.id)?),
                Some(Farewell::Stop) => Some(socket.halt(client.id)?),
                None => None,
            };
            let fate = match was_up.map(|was_up| closed.insert(key) && was_up) {
                Some(true) => ConnectionFate::JustClosed,
                None if !closed.contains(&key) => ConnectionFate::Up,
                Some(false) | None => ConnectionFate::Closed,
            };
            if fate == ConnectionFate::JustClosed {
                self.0.closed_at.send_replace(Some(Instant::now()));
            }
            all.push((client, fate));
        }
        Ok(all)
    }
}

#[cfg(test)]
mod tests {
    use std::io;

    use ConnectionFate::{Closed, JustClosed, Up};
    use jeton_openvpn::management::scripted;

    use super::*;

    const HEADER: &str = "HEADER\tCLIENT_LIST\tCommon Name\tConnected Since (time_t)\tClient ID\n";

    #[test]
    fn closes_the_chosen_connections_and_remembers_them_while_they_are_listed() {
        let rows = ["stop\t9\t0", "again\t9\t1", "left\t9\t2", "stays\t9\t3"];
        let list = rows.map(|row| format!("CLIENT_LIST\t{row}\n")).concat();
        let answers = "SUCCESS: done\nSUCCESS: done\nERROR: client-kill command failed\n";
        let all = format!("{HEADER}{list}END\n");
        let (socket, server) = scripted(&format!(">INFO:\n{all}{answers}{all}{HEADER}END\n{all}"));
        let (mut socket, closer) = (socket.unwrap(), TunnelCloser::default());

        let mut fates = |is_chosen: bool| -> Vec<_> {
            let choose =
                |client: &VpnConnection| match client.name.as_deref().filter(|_| is_chosen)? {
                    "stop" => Some(Farewell::Stop),
                    "stays" => None,
                    _ => Some(Farewell::Reconnect),
                };
            closer.close(&mut socket, choose).unwrap().into_iter().map(|(_, fate)| fate).collect()
        };
        assert_eq!(fates(true), [JustClosed, JustClosed, Closed, Up]);
        assert_eq!(fates(false), [Closed, Closed, Closed, Up]);
        assert_eq!((fates(false), fates(false)), (Vec::new(), vec![Up; 4]));

        drop(socket);
        let sent = io::read_to_string(server).unwrap();
        let kills: Vec<_> =
            sent.lines().filter_map(|line| line.strip_prefix("client-kill ")).collect();
        assert_eq!(kills, ["0 HALT", "1 RESTART,[P]:", "2 RESTART,[P]:"]);
    }
}
