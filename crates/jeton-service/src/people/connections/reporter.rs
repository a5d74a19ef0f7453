//! Reads the clients of one server, and reports them.
//!
//! The status file costs the server nothing, so it is read whenever it changes. The server logs each
//! use of its management socket. So the socket is asked when an administrator looks at a list, and
//! otherwise once a minute, if there is no status file.

use std::path::{Path, PathBuf};
use std::thread;
use std::time::{Duration, Instant};

use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::os::file_version::{FileStamp, FileWatch};
use jeton_core::os::input;
use jeton_openvpn::management::{Management, ManagementError};
use jeton_openvpn::server::{ManagementSettings, TunnelNames, VpnServer};
use tokio_util::sync::CancellationToken;

use super::table::CURRENT_FOR;
use crate::base::activity::client_names;
use crate::base::api::enforcement::ConnectionReport;

/// How often to ask the node whether it wants a fresh list.
const POLL_EVERY: Duration = Duration::from_millis(250);

/// How long to wait after the node has not taken a report. Nodes of 0.2.0 take none.
const RETRY_AFTER: Duration = Duration::from_secs(2);

/// How often to ask the management socket, and to read the server's configuration again.
const ASK_EVERY: Duration = Duration::from_secs(60);

/// How often to look for the process of a server that is not seen running.
const SEARCH_EVERY: Duration = Duration::from_secs(5);

/// Reports the connections of one server.
#[derive(Debug)]
pub struct ConnectionReporter {
    name: String,
    config: Option<PathBuf>,
    management: ManagementSettings,
    config_watch: FileWatch,
    server: Option<VpnServer>,
    status_file: Option<PathBuf>,
    /// The version of the status file that was last read.
    status_stamp: Option<FileStamp>,
    /// When to ask the management socket next, unless the status file changes before.
    ask_at: Instant,
    has_socket_worked: bool,
}

impl ConnectionReporter {
    /// Creates the reporter of the server with the configuration file `config`.
    pub fn for_server(name: String, config: PathBuf, management: ManagementSettings) -> Self {
        Self { config: Some(config), management, ..Self::new(name) }
    }

    /// Creates the reporter of a server of which only the status file is known.
    pub(crate) fn for_status_file(name: String, file: PathBuf) -> Self {
        Self { status_file: Some(file), ..Self::new(name) }
    }

    fn new(name: String) -> Self {
        Self {
            name,
            config: None,
            management: ManagementSettings::default(),
            config_watch: FileWatch::default(),
            server: None,
            status_file: None,
            status_stamp: None,
            ask_at: Instant::now() + ASK_EVERY,
            has_socket_worked: false,
        }
    }

    /// Reports until `stop` is canceled. `deliver` returns whether the node wants a fresh list, or
    /// `None` if the node has not taken the report.
    pub fn run(
        mut self,
        stop: &CancellationToken,
        deliver: impl Fn(ConnectionReport) -> Option<bool>,
    ) {
        let mut next_report = Instant::now();
        let mut is_heard = false;
        while !stop.is_cancelled() {
            if next_report <= Instant::now() {
                let mut answer = deliver(self.report(false));
                // A node that has just begun to answer has no list yet.
                if answer.is_some_and(|is_wanted| is_wanted || !is_heard) {
                    answer = deliver(self.report(true));
                }
                is_heard = answer.is_some();
                if !is_heard {
                    self.status_stamp = None;
                    self.ask_at = Instant::now() + ASK_EVERY;
                    next_report = Instant::now() + RETRY_AFTER;
                }
            }
            thread::sleep(POLL_EVERY);
        }
    }

    fn report(&mut self, is_answer: bool) -> ConnectionReport {
        self.follow_configuration();
        let mut clients = self.read_changed_status();
        if clients.is_some() {
            self.ask_at = Instant::now() + 2 * ASK_EVERY;
        }
        if is_answer || self.ask_at <= Instant::now() {
            self.ask_at = self.ask_at.max(Instant::now() + ASK_EVERY);
            clients = self.ask_socket().or(clients);
        }

        let naming = self.server.as_ref().map(TunnelNames::new).unwrap_or_default();
        for name in clients.iter_mut().flatten() {
            let without_serial = naming.split(name).text.to_owned();
            if !without_serial.is_empty() {
                *name = without_serial;
            }
        }
        ConnectionReport { server: self.name.clone(), clients, is_answer }
    }

    fn follow_configuration(&mut self) {
        let Some(config) = &self.config else { return };
        // The next process of a container has its private files at other paths.
        let is_running =
            self.server.as_ref().and_then(|server| server.process?.running()).is_some();
        if !self.config_watch.is_due(if is_running { ASK_EVERY } else { SEARCH_EVERY }) {
            return;
        }
        self.config_watch = FileWatch::new([config]);
        // The running server keeps its socket and its file if its configuration is damaged.
        if let Ok(server) = VpnServer::read(config) {
            self.status_file = server.status.as_ref().map(|status| status.file.clone());
            self.server = Some(self.management.apply_to(server));
        }
    }

    /// Returns the clients in the status file, if the server has written it since the last call.
    fn read_changed_status(&mut self) -> Option<Vec<String>> {
        let file = self.status_file.as_ref()?;
        let previous = self.status_stamp.as_ref().filter(|stamp| stamp.path == *file);
        if previous.is_some_and(FileStamp::is_current) {
            return None;
        }

        // A server that has stopped leaves its last list behind.
        let stamp = FileStamp::new(file);
        let oldest = SystemClock.now().minus(CURRENT_FOR.as_secs());
        let is_live = previous.is_some() || stamp.changed_at().is_some_and(|at| oldest <= at);
        self.status_stamp = Some(stamp);
        if is_live { read_status(file) } else { None }
    }

    fn ask_socket(&mut self) -> Option<Vec<String>> {
        match Management::open(self.server.as_ref()?).and_then(|mut socket| socket.clients()) {
            Ok(clients) => {
                self.has_socket_worked = true;
                Some(clients.into_iter().filter_map(|client| client.name).collect())
            }
            // A socket that has never worked may only be waiting for the server's restart.
            Err(ManagementError::NotRunning) if self.has_socket_worked => Some(Vec::new()),
            Err(_) => None,
        }
    }
}

fn read_status(file: &Path) -> Option<Vec<String>> {
    let bytes = input::regular_or_linked(file, input::LIST_MAX).ok()?;
    client_names(&String::from_utf8_lossy(&bytes))
}
