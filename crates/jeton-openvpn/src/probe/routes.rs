//! The routes to the VPN servers: where each listens on this machine, and each `remote` of a profile.

use std::net::{SocketAddr, ToSocketAddrs as _};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{OnceLock, mpsc};
use std::thread;
use std::time::{Duration, Instant};

use super::configuration::{Probe, ProbeRemote};
use super::handshake::{Handshake, shake};
use super::leads_here::LeadsHere;
use crate::server::{IpFamily, VpnListener, VpnServer};

/// How long a server may be silent. A client repeats a lost packet after two seconds, and PAM
/// delays the answer to a wrong password by up to three.
pub const SILENCE: Duration = Duration::from_secs(4);

/// How long a server must ignore a revoked profile after the control has passed. The control starts
/// this much later, too, unless the server is known to have the revoked certificate.
pub(super) const REFUSING_SILENCE: Duration = Duration::from_millis(700);

/// How often to look whether a wait is over.
const POLL: Duration = Duration::from_millis(100);

/// The same before the control, for which an administrator is waiting.
const POLL_BEFORE_CONTROL: Duration = Duration::from_millis(5);

/// How long a name may take to resolve.
const RESOLVING: Duration = Duration::from_secs(2);

/// The most addresses of one name that are tried.
const ADDRESSES_MAX: usize = 4;

/// One route to a server.
#[derive(Clone)]
pub struct VpnRoute<'a> {
    /// The server that listens there, by its configuration.
    pub server: Option<&'a VpnServer>,
    /// Whether the profile has this `remote`.
    pub is_in_profile: bool,
    pub remote: ProbeRemote,
    /// Tried if nothing listens at the host of `remote`.
    other_host: Option<&'static str>,
}

/// A handshake, and where it ended.
pub struct RouteAttempt {
    /// Whether the route leads users to this machine; `None` if its host has no usable address, or
    /// a proxy resolves it.
    pub leads_here: Option<LeadsHere>,
    pub handshake: Handshake,
}

/// Returns each route once: first the listeners of `servers`, then the other `remote` lines.
pub fn all<'a>(servers: &'a [VpnServer], probe: &Probe) -> Vec<VpnRoute<'a>> {
    let mut routes = Vec::new();
    for server in servers {
        routes.extend(server.listeners.iter().map(|listener| direct(server, listener, probe)));
    }

    for remote in &probe.remotes {
        let is_same = |route: &&mut VpnRoute<'_>| {
            route.remote.host == remote.host
                && is_alike(&route.remote, remote)
                && !remote.has_proxy
                && remote.family.is_none_or(|family| family == address_family(&remote.host))
        };
        match routes.iter_mut().find(is_same) {
            Some(route) => {
                route.is_in_profile = true;
                route.other_host = None;
            }
            None => {
                let remote = remote.clone();
                routes.push(VpnRoute {
                    server: None,
                    is_in_profile: true,
                    remote,
                    other_host: None,
                });
            }
        }
    }
    routes
}

fn direct<'a>(server: &'a VpnServer, listener: &VpnListener, probe: &Probe) -> VpnRoute<'a> {
    let (host, mut other_host) = match (listener.local.as_deref(), listener.family) {
        (Some("0.0.0.0"), _) | (None | Some("*"), Some(IpFamily::V4)) => ("127.0.0.1", None),
        (None | Some("::" | "*"), _) if listener.is_ipv6_only => ("::1", None),
        (None | Some("::" | "*"), _) => ("127.0.0.1", Some("::1")),
        (Some(local), _) => (local, None),
    };
    let mut remote = ProbeRemote {
        host: host.to_owned(),
        port: listener.port,
        protocol: listener.protocol,
        family: None,
        has_proxy: false,
        lines: String::new().into(),
    };

    // The `<connection>` block for this listener may have a TLS key of its own.
    let alike = probe.remotes.iter().find(|other| is_alike(other, &remote));
    if let Some(other) = alike.or_else(|| probe.remotes.first()) {
        remote.lines.clone_from(&other.lines);
    }

    // This machine's loopback address does not lead into a container.
    if let Some(addresses) = server.process.and_then(|id| id.running()?.own_network()) {
        let same_protocol =
            || probe.remotes.iter().find(|other| other.protocol == listener.protocol);
        if let Some(address) = addresses.first() {
            let local = listener.local_address().filter(|local| addresses.contains(local));
            remote.host = local.unwrap_or(*address).to_string();
        } else if let Some(other) = alike.or_else(same_protocol) {
            remote = other.clone();
        }
        other_host = None;
    }
    VpnRoute { server: Some(server), is_in_profile: false, remote, other_host }
}

fn is_alike(one: &ProbeRemote, other: &ProbeRemote) -> bool {
    (one.port, one.protocol) == (other.port, other.protocol)
}

fn address_family(address: &str) -> IpFamily {
    if address.contains(':') { IpFamily::V6 } else { IpFamily::V4 }
}

impl VpnRoute<'_> {
    /// Returns the name of the route in reports: `server.conf (udp 127.0.0.1 1194)`.
    pub fn label(&self) -> String {
        let ProbeRemote { host, port, protocol, .. } = &self.remote;
        match self.server {
            Some(server) => format!("{} ({protocol} {host} {port})", server.name()),
            None => format!("remote {host} {port} {protocol}"),
        }
    }

    /// Returns where the route leads, for messages: `127.0.0.1 1194/udp`.
    pub(super) fn address(&self) -> String {
        let ProbeRemote { host, port, protocol, .. } = &self.remote;
        format!("{host} {port}/{protocol}")
    }

    /// Returns the addresses that a client tries.
    pub(super) fn addresses(&self) -> impl Iterator<Item = SocketAddr> {
        self.usable(self.resolve_host())
    }

    fn resolve_host(&self) -> Vec<SocketAddr> {
        let hosts = [self.remote.host.as_str()].into_iter().chain(self.other_host);
        hosts.flat_map(|host| resolve(host, self.remote.port)).collect()
    }

    /// Returns those of the `resolved` addresses that a client tries.
    fn usable(&self, resolved: Vec<SocketAddr>) -> impl Iterator<Item = SocketAddr> {
        let family = self.remote.family;
        let is_wanted = move |address: &SocketAddr| {
            family.is_none_or(|family| address.is_ipv6() == (family == IpFamily::V6))
        };
        resolved.into_iter().filter(is_wanted).take(ADDRESSES_MAX)
    }

    /// Returns the route to one of its addresses.
    pub(super) fn at(&self, address: SocketAddr) -> Self {
        let remote = ProbeRemote { host: address.ip().to_string(), ..self.remote.clone() };
        Self { remote, other_host: None, ..self.clone() }
    }

    /// Shakes hands at the first of its addresses where something listens. `silence` returns how
    /// long to wait at an address, and the wait goes on until `may_give_up`.
    pub fn attempt(
        &self,
        probe: &Probe,
        silence: impl Fn(LeadsHere) -> Duration,
        may_give_up: impl Fn() -> bool,
    ) -> RouteAttempt {
        self.attempt_noting(probe, silence, may_give_up, &AtomicBool::default())
    }

    /// Does the same, and sets `has_sent_all` once only the server's decision is missing.
    fn attempt_noting(
        &self,
        probe: &Probe,
        silence: impl Fn(LeadsHere) -> Duration,
        may_give_up: impl Fn() -> bool,
        has_sent_all: &AtomicBool,
    ) -> RouteAttempt {
        let remote = &self.remote;
        if remote.has_proxy {
            let handshake = Handshake::NotRun("the profile connects through a proxy".to_owned());
            return RouteAttempt { leads_here: None, handshake };
        }

        let resolved = self.resolve_host();
        // One loopback address discredits all addresses of a name, in both families.
        let doubt = Some(LeadsHere::find(&remote.host, &resolved))
            .filter(|answer| *answer == LeadsHere::CannotTell);
        let mut attempt = RouteAttempt { leads_here: doubt, handshake: Handshake::Unresolved };
        for (index, address) in self.usable(resolved).enumerate() {
            let leads_here = doubt.unwrap_or_else(|| LeadsHere::find(&remote.host, &[address]));
            let handshake =
                shake(probe, remote, address, silence(leads_here), &may_give_up, has_sent_all);
            let is_unreachable = matches!(handshake, Handshake::Unreachable(_));
            if index == 0 || !is_unreachable {
                attempt = RouteAttempt { leads_here: Some(leads_here), handshake };
            }
            if !is_unreachable {
                break;
            }
        }
        attempt
    }

    /// Tries `revoked`, and then the valid profile `control`. A refusal must last for `margin` longer
    /// than usual.
    ///
    /// The first client keeps listening during the second handshake, so that a server that only
    /// stalls does not seem to refuse.
    pub fn attempt_with_control(
        &self,
        revoked: &Probe,
        control: &Probe,
        margin: Duration,
    ) -> ControlledAttempt {
        let deadline = OnceLock::<Instant>::new();
        let may_give_up = || deadline.get().is_some_and(|at| Instant::now() > *at);
        let (began, has_sent_all) = (Instant::now(), AtomicBool::default());
        thread::scope(|scope| {
            let first = scope.spawn(|| {
                self.attempt_noting(revoked, |_| REFUSING_SILENCE, may_give_up, &has_sent_all)
            });
            // A server handles packets in order, so it sees the certificate before the control. With a
            // margin, packets may be lost, and the whole time counts toward their repetition.
            let is_decided = || margin.is_zero() && has_sent_all.load(Ordering::Relaxed);
            while !first.is_finished() && !is_decided() && began.elapsed() < REFUSING_SILENCE {
                thread::sleep(POLL_BEFORE_CONTROL);
            }

            let control = self.attempt(control, |_| SILENCE, || true).handshake;
            let mut silence = Duration::ZERO;
            if let Handshake::Passed(took) = control {
                silence = REFUSING_SILENCE + took + margin;
            }
            deadline.get_or_init(|| Instant::now() + silence);
            ControlledAttempt { revoked: joined(first), control }
        })
    }
}

/// The handshakes of a revoked profile and of a valid profile on one route.
pub struct ControlledAttempt {
    pub revoked: RouteAttempt,
    pub control: Handshake,
}

/// What a server does with a revoked profile.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum RevocationProof {
    Accepted,
    /// The server refused the revoked profile, and accepted the control.
    Refused,
    /// The server accepted neither profile, so its refusal proves nothing.
    ControlFailed,
    /// The server did not get to see the revoked profile.
    NotReached,
}

impl ControlledAttempt {
    pub fn proof(&self) -> RevocationProof {
        match self.revoked.handshake {
            Handshake::Passed(_) => RevocationProof::Accepted,
            Handshake::Silent | Handshake::Dropped | Handshake::Refused(_) => {
                if self.control.has_passed() {
                    RevocationProof::Refused
                } else {
                    RevocationProof::ControlFailed
                }
            }
            Handshake::Unresolved
            | Handshake::Unreachable(_)
            | Handshake::Distrusted(_)
            | Handshake::Invalid(_)
            | Handshake::NotRun(_) => RevocationProof::NotReached,
        }
    }
}

/// Waits until `is_done`, for at most `time`.
pub fn wait(time: Duration, is_done: impl Fn() -> bool) {
    let began = Instant::now();
    while !is_done() && began.elapsed() < time {
        thread::sleep(POLL);
    }
}

/// Returns the addresses of `host`; none if that takes too long.
pub fn resolve(host: &str, port: u16) -> Vec<SocketAddr> {
    let (sender, receiver) = mpsc::channel();
    let host = host.to_owned();
    // The system's resolver has no deadline, so the thread may be left behind.
    thread::spawn(move || sender.send((host, port).to_socket_addrs()));
    receiver.recv_timeout(RESOLVING).into_iter().flatten().flatten().collect()
}

/// Calls `work` for all `items` at once, and returns the results in their order.
pub fn at_once<T: Sync, R: Send>(items: &[T], work: impl Fn(&T) -> R + Sync) -> Vec<R> {
    thread::scope(|scope| {
        let threads: Vec<_> = items.iter().map(|item| scope.spawn(|| work(item))).collect();
        threads.into_iter().map(joined).collect()
    })
}

/// Waits for the result of a thread.
fn joined<R>(thread: thread::ScopedJoinHandle<'_, R>) -> R {
    thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))
}
