//! The reports of connections that a node keeps in memory.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::time::{Duration, Instant};

use jeton_api::json::connections::{
    Closing, ConnectionOrders, ConnectionReport, CrlGap, SocketLoss, SocketState, Tunnel, TunnelKey,
};
use jeton_core::token::{UnixSeconds, UserName};
use jeton_ledger::SERVERS_MAX;
use jeton_net::wake;
use jeton_openvpn::management::PresentedCertificate;
use jeton_openvpn::server::TunnelNames;
use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::timeout;

use super::crl_gaps::add_gaps;
use crate::people::ClientNames;

/// The name under which the file in the setting of this name is reported.
pub const GATE_STATUS: &str = "gate.status";

/// For how long a list of clients counts as current. OpenVPN writes its status once a minute.
pub(super) const CURRENT_FOR: Duration = Duration::from_secs(150);

/// How long [`ConnectionTable::refresh`] waits for the reporters.
const ANSWER_WITHIN: Duration = Duration::from_secs(1);

/// After how long without a report no request waits for a reporter any more.
const REPORTER_GONE_AFTER: Duration = wake::HELPER_RECHECK.saturating_add(Duration::from_secs(2));

/// How long a closed tunnel stays listed, so that it is counted. A TCP server drops it at once.
const CLOSED_FOR: Duration = Duration::from_secs(5);

/// The most names that are remembered. The ledger has the times of the names that are dropped.
const NAMES_MAX: usize = 200_000;

/// The most bytes of the name of a server or a client.
const NAME_LEN_MAX: usize = 256;

/// The clients of the servers that report to this node.
#[derive(Debug, Default)]
pub struct ConnectionTable(Mutex<Inner>);

#[derive(Debug, Default)]
struct Inner {
    servers: BTreeMap<String, ReportingServer>,
    last_listed: HashMap<String, UnixSeconds>,
    /// The reported certificates, until they are taken.
    certificates: Vec<PresentedCertificate>,
    /// How many lists have arrived.
    lists: u64,
    /// Changes when a report brings a list, the state of a socket, or an answer.
    arrived: watch::Sender<()>,
    /// Changes when a reporter has something to do.
    requested: watch::Sender<()>,
    /// The last result of [`ConnectionTable::names`], and for how many lists and current lists it is.
    names: (Arc<ClientNames>, (u64, usize)),
}

#[derive(Debug)]
struct ReportingServer {
    heard_at: Instant,
    /// Whether a request waits for a fresh list.
    is_wanted: bool,
    /// The tunnels to close before that list is made.
    orders: Vec<Closing>,
    /// The latest list, and when it arrived.
    tunnels: Option<(Arc<[Tunnel]>, Instant)>,
    /// The tunnels that were closed within [`CLOSED_FOR`], and when each was first reported so.
    closed: BTreeMap<TunnelKey, (Tunnel, Instant)>,
    naming: TunnelNames,
    /// What the management socket last did, and when.
    socket: Option<(SocketState, Instant)>,
    loss: Option<SocketLoss>,
    has_duplicate_cn: bool,
    /// The service and `jeton enforce` both report, and each knows only the gaps that it has ended.
    crl_gaps: Vec<CrlGap>,
}

/// What is known of the tunnels of one server.
#[derive(Clone, Debug, Default)]
pub struct ServerTunnels {
    pub server: String,
    pub(crate) naming: TunnelNames,
    /// `None` without a current list.
    pub tunnels: Option<Arc<[Tunnel]>>,
    pub(crate) socket: Option<SocketState>,
    pub(crate) loss: Option<SocketLoss>,
    pub(crate) has_duplicate_cn: bool,
    pub(crate) crl_gaps: Vec<CrlGap>,
}

impl ReportingServer {
    fn new() -> Self {
        Self {
            heard_at: Instant::now(),
            is_wanted: false,
            orders: Vec::new(),
            tunnels: None,
            closed: BTreeMap::new(),
            naming: TunnelNames::default(),
            socket: None,
            loss: None,
            has_duplicate_cn: false,
            crl_gaps: Vec::new(),
        }
    }

    /// Stores a list, with the recently closed tunnels that it lacks.
    fn set_tunnels(&mut self, mut tunnels: Vec<Tunnel>, now: Instant) {
        self.closed.retain(|_, (_, at)| now.duration_since(*at) < CLOSED_FOR);
        let mut dropped = self.closed.clone();
        for tunnel in &tunnels {
            let Some(key) = tunnel.key() else { continue };
            dropped.remove(&key);
            if tunnel.is_closed {
                self.closed.entry(key).or_insert_with(|| (tunnel.clone(), now));
            }
        }
        tunnels.extend(dropped.into_values().map(|(tunnel, _)| tunnel));
        self.tunnels = Some((tunnels.into(), now));
    }

    fn current_tunnels(&self) -> Option<&Arc<[Tunnel]>> {
        let (tunnels, arrived_at) = self.tunnels.as_ref()?;
        (arrived_at.elapsed() < CURRENT_FOR).then_some(tunnels)
    }

    fn current_clients(&self) -> Option<impl Iterator<Item = &Tunnel>> {
        Some(self.current_tunnels()?.iter().filter(|tunnel| !tunnel.is_closed))
    }
}

impl Inner {
    /// Returns the reporting servers by their names. The file in `gate.status` belongs to one of them
    /// and shows no tunnel as closed, so it counts only while no server has a list of its own.
    fn distinct_servers(&self) -> impl Iterator<Item = (&String, &ReportingServer)> {
        let has_list = |(name, server): (&String, &ReportingServer)| {
            name != GATE_STATUS && server.current_tunnels().is_some()
        };
        let needs_file = !self.servers.iter().any(has_list);
        self.servers.iter().filter(move |(name, _)| *name != GATE_STATUS || needs_file)
    }
}

/// Returns the tunnels in a report, without those of `jeton doctor`.
fn reported_tunnels(report: &mut ConnectionReport) -> Option<Vec<Tunnel>> {
    let mut tunnels = report.tunnels.take()?;
    let doctor = UserName::doctor();
    tunnels.retain(|tunnel| {
        let mut names = tunnel.name.iter().chain(&tunnel.login);
        names.all(|name| name.len() <= NAME_LEN_MAX)
            && !tunnel.name.as_ref().is_some_and(|name| name.starts_with(doctor.as_str()))
    });
    tunnels.truncate(NAMES_MAX);
    Some(tunnels)
}

impl ConnectionTable {
    /// Stores a report, and returns what the node wants of that server.
    pub fn store(&self, mut report: ConnectionReport, now: UnixSeconds) -> ConnectionOrders {
        let tunnels = reported_tunnels(&mut report);
        let Inner { servers, last_listed, lists, arrived, certificates, .. } = &mut *self.0.lock();
        servers.retain(|_, server| server.heard_at.elapsed() < CURRENT_FOR);
        let has_room = servers.len() < SERVERS_MAX || servers.contains_key(&report.server);
        if !has_room || report.server.len() > NAME_LEN_MAX {
            return ConnectionOrders::List(false);
        }

        let heard_at = Instant::now();
        let server = servers.entry(report.server).or_insert_with(ReportingServer::new);
        server.heard_at = heard_at;
        // The lock keeps the woken tasks waiting until the report is stored.
        if report.is_answer || report.socket.is_some() || tunnels.is_some() {
            arrived.send_replace(());
        }
        certificates.extend(report.certificates.into_iter().filter(|it| {
            [&it.listed_as, &it.common_name, &it.issuer]
                .iter()
                .all(|name| name.len() <= NAME_LEN_MAX)
        }));
        certificates.truncate(NAMES_MAX);
        server.naming = report.naming;
        server.has_duplicate_cn = report.has_duplicate_cn;
        add_gaps(&mut server.crl_gaps, &report.crl_gaps);
        server.is_wanted &= !report.is_answer || !server.orders.is_empty();
        if let Some(socket) = report.socket {
            (server.socket, server.loss) = (Some((socket, heard_at)), report.loss);
        }

        if let Some(tunnels) = tunnels {
            if last_listed.len() + tunnels.len() > NAMES_MAX {
                last_listed.clear();
            }
            let names = tunnels.iter().filter_map(|tunnel| tunnel.name.clone());
            last_listed.extend(names.map(|name| (name, now)));
            server.set_tunnels(tunnels, heard_at);
            *lists += 1;
        }
        if server.orders.is_empty() || report.is_answer {
            return ConnectionOrders::List(server.is_wanted);
        }
        ConnectionOrders::Close(std::mem::take(&mut server.orders))
    }

    /// Returns the certificates that were reported since the last call.
    pub(crate) fn take_certificates(&self) -> Vec<PresentedCertificate> {
        std::mem::take(&mut self.0.lock().certificates)
    }

    /// Has the reporter of `server` close a tunnel.
    pub(crate) fn close(&self, server: &str, closing: Closing) {
        let Inner { servers, requested, .. } = &mut *self.0.lock();
        if let Some(server) = servers.get_mut(server)
            && !server.orders.contains(&closing)
        {
            server.orders.push(closing);
            requested.send_replace(());
        }
    }

    /// Returns a channel that changes when a list arrives, or a reporter says why it has none.
    pub fn watch(&self) -> watch::Receiver<()> {
        self.0.lock().arrived.subscribe()
    }

    /// Returns a channel that changes when a reporter has to list or close tunnels.
    pub fn watch_requests(&self) -> watch::Receiver<()> {
        self.0.lock().requested.subscribe()
    }

    /// Returns a number that changes with each list that arrives.
    pub(crate) fn version(&self) -> u64 {
        self.0.lock().lists
    }

    /// Returns the tunnels of each server. What a socket did before `asked_at` does not count.
    pub fn tunnels(&self, asked_at: Option<Instant>) -> Vec<ServerTunnels> {
        let mut all = Vec::new();
        for (name, server) in self.0.lock().distinct_servers() {
            let socket = server.socket.as_ref().filter(|(_, at)| asked_at <= Some(*at));
            if server.heard_at.elapsed() < CURRENT_FOR {
                all.push(ServerTunnels {
                    server: name.clone(),
                    naming: server.naming,
                    tunnels: server.current_tunnels().cloned(),
                    socket: socket.map(|(state, _)| state.clone()),
                    loss: server.loss,
                    has_duplicate_cn: server.has_duplicate_cn,
                    crl_gaps: server.crl_gaps.clone(),
                });
            }
        }
        all
    }

    /// Asks the reporters for fresh lists, and waits at most a second for them.
    pub async fn refresh(&self) {
        self.refresh_within(ANSWER_WITHIN).await;
    }

    /// Asks the reporters for fresh lists, and waits at most `time` for them.
    pub(crate) async fn refresh_within(&self, time: Duration) {
        let mut arrived = self.watch();
        {
            let Inner { servers, requested, .. } = &mut *self.0.lock();
            for server in servers.values_mut() {
                server.is_wanted = server.heard_at.elapsed() < REPORTER_GONE_AFTER;
            }
            requested.send_replace(());
        }
        let is_waiting = || self.0.lock().servers.values().any(|server| server.is_wanted);
        let answered = async {
            while is_waiting() {
                wake::next(&mut arrived).await;
            }
        };
        // A reporter that has not answered in time has no fresh list.
        let _ = timeout(time, answered).await;
    }

    /// Returns the same `Arc` until a list arrives or stops being current.
    pub fn names(&self) -> Arc<ClientNames> {
        let mut inner = self.0.lock();
        let current = inner.servers.values().filter_map(ReportingServer::current_tunnels);
        let version = (inner.lists, current.count());
        if inner.names.1 == version {
            return Arc::clone(&inner.names.0);
        }

        let has_other_names =
            inner.servers.values().any(|server| server.naming != TunnelNames::CommonName);
        let last_listed = inner.last_listed.clone();
        let mut names = ClientNames { connected: None, last_listed, has_other_names };
        for clients in inner.distinct_servers().filter_map(|(_, server)| server.current_clients()) {
            let listed = clients.filter_map(|tunnel| tunnel.name.clone());
            names.connected.get_or_insert_default().extend(listed);
        }
        inner.names = (Arc::new(names), version);
        Arc::clone(&inner.names.0)
    }

    /// Returns the number of connections of each server; `None` where it is unknown.
    pub fn counts(&self) -> BTreeMap<String, Option<usize>> {
        let mut counts = BTreeMap::new();
        for (name, server) in self.0.lock().distinct_servers() {
            counts.insert(name.clone(), server.current_clients().map(Iterator::count));
        }
        counts
    }

    /// Returns the number of all connections; `None` if no server reports them.
    pub fn total(&self) -> Option<usize> {
        self.counts().into_values().flatten().reduce(|sum, count| sum + count)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn store(table: &ConnectionTable, server: &str, clients: Option<&[&str]>, at: u64) {
        let tunnels = clients.map(|names| names.iter().copied().map(Tunnel::named).collect());
        let report =
            ConnectionReport { server: server.to_owned(), tunnels, ..ConnectionReport::default() };
        table.store(report, UnixSeconds::new(at));
    }

    #[test]
    fn tells_no_connections_from_no_report() {
        let table = ConnectionTable::default();
        store(&table, "udp.conf", None, 1);
        assert_eq!((table.total(), table.names().connected.clone()), (None, None));

        store(&table, "udp.conf", Some(&["alice"]), 2);
        store(&table, "udp.conf", None, 3);
        assert_eq!(table.total(), Some(1));

        store(&table, "udp.conf", Some(&[]), 4);
        assert_eq!(table.total(), Some(0));
        assert_eq!(table.names().last_listed["alice"], UnixSeconds::new(2));
    }

    #[test]
    fn hands_an_order_out_once_and_waits_for_the_list_after_it() {
        let table = ConnectionTable::default();
        let report = |is_answer| {
            let server = "udp.conf".to_owned();
            let report = ConnectionReport { server, is_answer, ..ConnectionReport::default() };
            table.store(report, UnixSeconds::new(1))
        };
        assert_eq!(report(false), ConnectionOrders::List(false));

        let tunnel = TunnelKey { id: 1, since: 2 };
        let closing = Closing { tunnel, is_final: true, identifies: false };
        table.close("udp.conf", closing);
        table.close("udp.conf", closing);
        table.0.lock().servers.get_mut("udp.conf").unwrap().is_wanted = true;
        assert_eq!(report(true), ConnectionOrders::List(true));
        assert_eq!(report(false), ConnectionOrders::Close(vec![closing]));
        assert_eq!(report(true), ConnectionOrders::List(false));
    }

    #[test]
    fn keeps_a_closed_tunnel_for_a_while_after_the_server_has_dropped_it() {
        let tunnel =
            |id, is_closed| Tunnel { id: Some(id), since: Some(1), is_closed, ..Tunnel::default() };
        let (mut server, start) = (ReportingServer::new(), Instant::now());
        for (after, listed, expected) in [
            (Duration::ZERO, vec![tunnel(1, true), tunnel(2, false)], 2),
            (CLOSED_FOR / 4, vec![tunnel(1, true)], 1),
            (CLOSED_FOR / 2, vec![], 1),
            (CLOSED_FOR, vec![], 0),
        ] {
            server.set_tunnels(listed, start + after);
            assert_eq!(server.current_tunnels().unwrap().len(), expected, "after {after:?}");
        }
    }

    #[test]
    fn an_older_status_file_does_not_show_a_closed_tunnel_as_connected() {
        let table = ConnectionTable::default();
        let connected = || Vec::from_iter(table.names().connected.clone().unwrap());
        store(&table, GATE_STATUS, Some(&["alice"]), 1);
        assert_eq!(connected(), ["alice"]);

        store(&table, "udp.conf", Some(&[]), 2);
        assert!(connected().is_empty());
    }

    #[test]
    fn counts_neither_the_doctor_nor_a_server_twice() {
        let table = ConnectionTable::default();
        store(&table, GATE_STATUS, Some(&["alice"]), 1);
        assert_eq!(table.total(), Some(1));

        store(&table, "udp.conf", Some(&["alice"]), 1);
        store(&table, "tcp.conf", Some(&["alice", UserName::doctor().as_str()]), 1);
        assert_eq!(table.total(), Some(2));
    }
}
