//! The reports of connections that a node keeps in memory.

use std::collections::{BTreeMap, HashMap};
use std::time::{Duration, Instant};

use jeton_core::token::{UnixSeconds, UserName};
use jeton_ledger::SERVERS_MAX;
use parking_lot::Mutex;
use tokio::time::sleep;

use crate::base::api::enforcement::ConnectionReport;
use crate::people::ClientNames;

/// The name under which the file in the setting of this name is reported.
pub(crate) const GATE_STATUS: &str = "gate.status";

/// For how long a list of clients counts as current. OpenVPN writes its status once a minute.
pub(super) const CURRENT_FOR: Duration = Duration::from_secs(150);

/// How long [`ConnectionTable::refresh`] waits for the reporters.
const ANSWER_WITHIN: Duration = Duration::from_secs(1);

/// How often it checks whether they have answered.
const CHECK_EVERY: Duration = Duration::from_millis(20);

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
}

#[derive(Debug)]
struct ReportingServer {
    heard_at: Instant,
    /// Whether a request waits for a fresh list.
    is_wanted: bool,
    /// The latest list, and when it arrived.
    clients: Option<(Vec<String>, Instant)>,
}

impl ReportingServer {
    fn current_clients(&self) -> Option<&Vec<String>> {
        let (clients, arrived_at) = self.clients.as_ref()?;
        (arrived_at.elapsed() < CURRENT_FOR).then_some(clients)
    }
}

impl ConnectionTable {
    /// Stores a report. Returns `true` if a request waits for a fresh list of that server.
    pub fn store(&self, report: ConnectionReport, now: UnixSeconds) -> bool {
        let Inner { servers, last_listed } = &mut *self.0.lock();
        servers.retain(|_, server| server.heard_at.elapsed() < CURRENT_FOR);
        let has_room = servers.len() < SERVERS_MAX || servers.contains_key(&report.server);
        if !has_room || report.server.len() > NAME_LEN_MAX {
            return false;
        }

        let heard_at = Instant::now();
        let new = ReportingServer { heard_at, is_wanted: false, clients: None };
        let server = servers.entry(report.server).or_insert(new);
        server.heard_at = heard_at;
        server.is_wanted &= !report.is_answer;

        if let Some(mut clients) = report.clients {
            let doctor = UserName::doctor();
            clients.retain(|name| name.len() <= NAME_LEN_MAX && !name.starts_with(doctor.as_str()));
            clients.truncate(NAMES_MAX);
            if last_listed.len() + clients.len() > NAMES_MAX {
                last_listed.clear();
            }
            last_listed.extend(clients.iter().map(|name| (name.clone(), now)));
            server.clients = Some((clients, heard_at));
        }
        server.is_wanted
    }

    /// Asks the reporters for fresh lists, and waits at most a second for them.
    pub async fn refresh(&self) {
        for server in self.0.lock().servers.values_mut() {
            server.is_wanted = server.heard_at.elapsed() < 2 * ANSWER_WITHIN;
        }
        let is_waiting = || self.0.lock().servers.values().any(|server| server.is_wanted);
        let deadline = Instant::now() + ANSWER_WITHIN;
        while is_waiting() && Instant::now() < deadline {
            sleep(CHECK_EVERY).await;
        }
    }

    pub fn names(&self) -> ClientNames {
        let inner = self.0.lock();
        let mut names = ClientNames { connected: None, last_listed: inner.last_listed.clone() };
        for clients in inner.servers.values().filter_map(ReportingServer::current_clients) {
            names.connected.get_or_insert_default().extend(clients.iter().cloned());
        }
        names
    }

    /// Returns the number of connections of each server; `None` where it is unknown.
    pub(crate) fn counts(&self) -> BTreeMap<String, Option<usize>> {
        let mut counts = BTreeMap::new();
        for (name, server) in &self.0.lock().servers {
            counts.insert(name.clone(), server.current_clients().map(Vec::len));
        }
        // The file in `gate.status` belongs to one of the servers.
        if counts.iter().any(|(name, count)| name != GATE_STATUS && count.is_some()) {
            counts.remove(GATE_STATUS);
        }
        counts
    }

    /// Returns the number of all connections; `None` if no server reports them.
    pub(crate) fn total(&self) -> Option<usize> {
        self.counts().into_values().flatten().reduce(|sum, count| sum + count)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn store(table: &ConnectionTable, server: &str, clients: Option<&[&str]>, at: u64) {
        let clients = clients.map(|names| names.iter().map(ToString::to_string).collect());
        let report = ConnectionReport { server: server.to_owned(), clients, is_answer: false };
        table.store(report, UnixSeconds::new(at));
    }

    #[test]
    fn tells_no_connections_from_no_report() {
        let table = ConnectionTable::default();
        store(&table, "udp.conf", None, 1);
        assert_eq!((table.total(), table.names().connected), (None, None));

        store(&table, "udp.conf", Some(&["alice"]), 2);
        store(&table, "udp.conf", None, 3);
        assert_eq!(table.total(), Some(1));

        store(&table, "udp.conf", Some(&[]), 4);
        assert_eq!(table.total(), Some(0));
        assert_eq!(table.names().last_listed["alice"], UnixSeconds::new(2));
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
