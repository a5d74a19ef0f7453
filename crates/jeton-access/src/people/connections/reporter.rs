//! Reports the tunnels of one server, and closes those that the node names.
//!
//! The status file costs the server nothing, so it is read whenever it changes. The server logs each
//! use of its management socket. So the socket is asked when an administrator looks at a list or
//! jeton has just closed a tunnel, and otherwise once a minute, if there is no status file.

use std::path::{Path, PathBuf};
use std::sync::Once;
use std::time::{Duration, Instant};

use jeton_api::json::connections::{
    Closing, ConnectionOrders, ConnectionReport, CrlGap, RECONNECT_S, SocketLoss, SocketState,
    Tunnel, TunnelKey,
};
use jeton_api::json::enforcement::RevokedBy;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::os::file_version::{FileStamp, FileWatch};
use jeton_core::os::input;
use jeton_net::wake::{self, HELPER_RECHECK, Waiter};
use jeton_openvpn::management::{Management, ManagementError, PresentedCertificate, VpnConnection};
use jeton_openvpn::server::process::ServerProcess;
use jeton_openvpn::server::{ManagementSettings, TunnelNames, VpnServer, admitted_clients};

use super::closer::{ConnectionFate, Farewell, TunnelCloser};
use super::crl_gaps::gaps_of;
use super::obstacle::explain;
use super::table::CURRENT_FOR;

/// How long to wait after the node has not taken a report.
const RETRY_AFTER: Duration = Duration::from_secs(2);

/// How often to ask the management socket, and to read the server's configuration again.
const ASK_EVERY: Duration = Duration::from_mins(1);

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
    /// Why the socket did not lead to the server when it was last asked.
    loss: Option<SocketLoss>,
    closer: TunnelCloser,
    /// The certificates for the next report.
    certificates: Vec<PresentedCertificate>,
    /// The gaps in the last report.
    crl_gaps: Vec<CrlGap>,
}

impl ConnectionReporter {
    /// Creates the reporter of the server with the configuration file `config`.
    pub fn for_server(name: String, config: PathBuf, management: ManagementSettings) -> Self {
        let closer = TunnelCloser::of_server(&config);
        Self { config: Some(config), management, closer, ..Self::new(name) }
    }

    /// Creates the reporter of a server of which only the status file is known.
    pub fn for_status_file(name: String, file: PathBuf) -> Self {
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
            loss: None,
            closer: TunnelCloser::default(),
            certificates: Vec::new(),
            crl_gaps: Vec::new(),
        }
    }

    /// Reports until `waiter` is stopped. `deliver` returns what the node wants, or `None` if the node
    /// has not taken the report.
    pub fn run(
        mut self,
        mut waiter: Waiter,
        deliver: impl Fn(ConnectionReport) -> Option<ConnectionOrders>,
    ) {
        let mut is_heard = false;
        let mut closings = self.closer.watch();
        while !waiter.is_stopped() {
            is_heard = waiter.watch(|| match deliver(self.report(None)) {
                Some(ConnectionOrders::Close(tunnels)) => {
                    deliver(self.report(Some(&tunnels))).is_some()
                }
                // A node that has just begun to answer has no list yet.
                Some(ConnectionOrders::List(is_wanted)) if is_wanted || !is_heard => {
                    deliver(self.report(Some(&[]))).is_some()
                }
                Some(ConnectionOrders::List(_)) => true,
                None => false,
            });
            if !is_heard {
                self.status_stamp = None;
                self.ask_at = Instant::now() + ASK_EVERY;
                waiter.sleep(RETRY_AFTER);
            }
            let until_asking = self.ask_at.saturating_duration_since(Instant::now());
            waiter.wait_or(HELPER_RECHECK.min(until_asking), wake::next(&mut closings));
        }
    }

    /// Returns the next report. It answers the node if there are `orders`, even empty ones.
    fn report(&mut self, orders: Option<&[Closing]>) -> ConnectionReport {
        self.follow_configuration();
        let mut tunnels = self.read_changed_status();
        // A socket that was lost is asked again, so that its problem ends with a restart.
        if tunnels.is_some() && self.loss.is_none() {
            self.ask_at = Instant::now() + 2 * ASK_EVERY;
        }
        let crl_file = self.server.as_ref().and_then(VpnServer::crl_file);
        let crl_gaps = crl_file.map(|file| gaps_of(file)).unwrap_or_default();
        if crl_gaps != self.crl_gaps {
            // A revoked device may have connected since the last list.
            self.ask_at = Instant::now();
            self.crl_gaps.clone_from(&crl_gaps);
        }
        let mut socket = None;
        // Only the socket's list has the numbers that tell a closed tunnel from an open one.
        if orders.is_some() || self.ask_at <= Instant::now() || self.closer.has_just_closed() {
            self.ask_at = self.ask_at.max(Instant::now() + ASK_EVERY);
            socket = Some(match self.ask_socket(orders.unwrap_or_default()) {
                Ok(listed) => {
                    tunnels = Some(listed);
                    SocketState::Answered
                }
                Err(obstacle) => obstacle,
            });
        }

        let naming = self.server.as_ref().map(TunnelNames::new).unwrap_or_default();
        let mut certificates = std::mem::take(&mut self.certificates);
        let names = tunnels.iter_mut().flatten().filter_map(|tunnel| tunnel.name.as_mut());
        for name in names.chain(certificates.iter_mut().map(|it| &mut it.listed_as)) {
            let without_serial = naming.split(name).text.to_owned();
            if !without_serial.is_empty() {
                *name = without_serial;
            }
        }
        let clients = tunnels.as_ref().map(|tunnels| {
            let up = tunnels.iter().filter(|tunnel| !tunnel.is_closed);
            up.filter_map(|tunnel| tunnel.name.clone()).collect()
        });
        let (server, is_answer) = (self.name.clone(), orders.is_some());
        let has_duplicate_cn = self.server.as_ref().is_some_and(|it| it.duplicate_cn.is_some());
        let loss = self.loss;
        ConnectionReport {
            server,
            clients,
            is_answer,
            tunnels,
            naming,
            socket,
            loss,
            has_duplicate_cn,
            certificates,
            crl_gaps,
        }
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
    fn read_changed_status(&mut self) -> Option<Vec<Tunnel>> {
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

    /// Carries out the `orders`, and returns the tunnels, or why the socket gives no list.
    fn ask_socket(&mut self, orders: &[Closing]) -> Result<Vec<Tunnel>, SocketState> {
        let Some(server) = &self.server else {
            let why = "a tunnel may remain, because jeton has not read the server's configuration; \
                       run `jeton config check`";
            return Err(SocketState::Unusable(why.to_owned()));
        };
        self.loss = None;
        let error = match list_and_close(server, orders, &self.closer, &mut self.certificates) {
            Ok(tunnels) => {
                self.has_socket_worked = true;
                return Ok(tunnels);
            }
            Err(error) => error,
        };

        // A socket that has never worked may be waiting for the restart of a server that this user
        // cannot see.
        let is_silent = matches!(error, ManagementError::NotRunning);
        let is_running = !is_silent || ServerProcess::find(server).is_some();
        if self.has_socket_worked && !is_running {
            self.loss = Some(SocketLoss::ServerStopped);
            return Ok(Vec::new());
        }
        if is_running && (is_silent || matches!(error, ManagementError::OtherServer)) {
            self.loss = Some(SocketLoss::ServerRuns);
        }
        let checks_certificates = !server.login.ignores_certificates && !server.asks_gate();
        let revoked_by =
            if checks_certificates { RevokedBy::Certificate } else { RevokedBy::TlsKey };
        Err(match explain(&error, server, revoked_by, is_running) {
            Ok(remark) => SocketState::Unusable(remark),
            Err(fault) if matches!(error, ManagementError::Busy) => {
                SocketState::Held { cause: error.to_string(), remedy: fault.remedy }
            }
            Err(fault) => {
                SocketState::Unusable(format!("a tunnel may remain: {error}; {}", fault.remedy))
            }
        })
    }
}

/// Closes the tunnels in `orders`, and returns all tunnels. Adds the requested `certificates`.
fn list_and_close(
    server: &VpnServer,
    orders: &[Closing],
    closer: &TunnelCloser,
    certificates: &mut Vec<PresentedCertificate>,
) -> Result<Vec<Tunnel>, ManagementError> {
    let ordered = |client: &VpnConnection| {
        let order = orders.iter().find(|order| order.tunnel == client.into())?;
        Some(if order.is_final { Farewell::Stop } else { Farewell::Reconnect })
    };
    let mut socket = Management::open(server)?;
    let mut clients = closer.close(&mut socket, ordered)?;
    let awaited: Vec<_> = clients
        .iter()
        .filter(|(client, _)| orders.iter().any(|it| it.identifies && it.tunnel == client.into()))
        .filter_map(|(client, _)| client.name.clone())
        .collect();
    if !awaited.is_empty() {
        certificates.extend(socket.await_clients(awaited, Duration::from_secs(RECONNECT_S)));
        clients = closer.close(&mut Management::open(server)?, |_| None)?;
    }

    let mut tunnels = Vec::new();
    for (client, fate) in clients.into_iter().filter(|(client, _)| client.is_admitted) {
        let key = TunnelKey::from(&client);
        tunnels.push(Tunnel {
            name: client.name,
            login: client.login,
            since: Some(key.since),
            id: Some(key.id),
            is_closed: fate != ConnectionFate::Up,
            details: client.details,
        });
    }
    Ok(tunnels)
}

fn read_status(file: &Path) -> Option<Vec<Tunnel>> {
    let bytes = input::regular_or_linked(file, input::LIST_MAX).inspect_err(|error| {
        // The server rewrites the file every minute, so one warning has to do.
        static WARNED: Once = Once::new();
        if input::remedy(error).is_some() {
            let file = file.display();
            WARNED.call_once(|| tracing::warn!(%file, %error, "the status file is ignored"));
        }
    });
    let bytes = bytes.ok()?;
    let clients = admitted_clients(&String::from_utf8_lossy(&bytes))?.into_iter();
    let tunnels = clients.map(|client| Tunnel {
        name: client.name,
        login: client.login,
        since: client.since,
        details: client.details,
        ..Tunnel::default()
    });
    Some(tunnels.collect())
}
