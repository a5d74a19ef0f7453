//! Judges a server that does not accept the valid test device.
//!
//! That handshake is the evidence that new profiles connect. A server may refuse only the test
//! device, though. So a real device that has connected since the server changed outweighs it.

use std::path::Path;

use jeton_access::enforce::coordinator::FailingServer;
use jeton_access::people::{Device, People, Person};
use jeton_api::json::connections::Tunnel;
use jeton_core::problem::{Level, Problem, ProblemName};
use jeton_core::text::shell;
use jeton_core::token::{UnixSeconds, UserName};
use jeton_openvpn::probe::{ControlFailure, FailureStage};
use jeton_openvpn::server::TunnelNames;

use super::survey::DeviceConnections;
use crate::service::Service;

/// How many of `max-clients` may be held by handshakes, which no list of connections counts.
const HANDSHAKE_SLOTS: usize = 16;

const SEE_DOCTOR: &str = "`jeton doctor` and the log of the VPN server say why";

/// What the real clients of a server show.
#[derive(Clone, Copy, Debug, Default)]
struct RealClients {
    latest: DeviceConnections,
    /// The number of connections, if it is known.
    count: Option<usize>,
}

impl Service {
    pub(super) fn test_device_problems(&self) -> Vec<Problem> {
        let counts = self.people_sources.connections.counts();
        let mut problems = Vec::new();
        for FailingServer { label, failure } in self.coordinator.failing_servers() {
            let latest = self.surveys.device_connections.lock().get(&label).copied();
            let count = counts.get(&label).copied().flatten();
            let clients = RealClients { latest: latest.unwrap_or_default(), count };
            problems.extend(judge(&label, &failure, clients));
        }
        let stopped =
            problems.iter().filter(|it| it.is_named(ProblemName::ServerNotRunning)).count();
        if stopped > 0 && stopped >= self.coordinator.standings().len() {
            return problems.into_iter().map(raise_outage).collect();
        }
        problems
    }

    /// Returns a problem for each program that has to run, and has stopped.
    pub(crate) fn outages(&self) -> Vec<Problem> {
        let mut outages = self.test_device_problems();
        outages.retain(|problem| problem.is_named(ProblemName::ServerNotRunning));
        // A service that runs as root writes the server's files itself, so no error may show this.
        if self.access.machine.misses_enforcer()
            && self.coordinator.standings().iter().all(|server| server.not_in_effect.is_none())
        {
            let cause =
                "`jeton enforce` is not running, so no certificate of your PKI gets revoked";
            let remedy = "start it as root: `systemctl start jeton-enforce`, or `jeton enforce` if \
                          jeton is not installed from a package";
            outages.push(Problem::warning(cause).with_remedy(remedy));
        }
        self.raised(outages)
    }

    /// Remembers when a device from jeton last began a connection at each server.
    pub(super) async fn note_device_connections(&self, people: &People) {
        let lists = self.people_sources.connections.tunnels(None);
        let people = &*self.access.tunnel_owners(people, &lists).await;
        for list in lists {
            let found = device_connections(people, list.tunnels.as_deref().unwrap_or_default());
            let mut known = self.surveys.device_connections.lock();
            let latest = known.entry(list.server).or_default();
            latest.possible = latest.possible.max(found.possible);
            latest.certain = latest.certain.max(found.certain);
        }
    }
}

/// Returns when the latest of the `tunnels` began that a device from jeton has, or may have.
fn device_connections(people: &People, tunnels: &[Tunnel]) -> DeviceConnections {
    let mut found = DeviceConnections::default();
    for tunnel in tunnels {
        let devices = devices_named(people, tunnel.name.as_deref().unwrap_or_default());
        // A status file of version 1 has no start, so a listed device counts as new.
        let started_at = Some(tunnel.since.map_or(people.now, UnixSeconds::new));
        if devices.iter().any(|device| device.is_from_jeton()) {
            found.possible = found.possible.max(started_at);
            if devices.iter().all(|device| device.is_from_jeton()) {
                found.certain = found.certain.max(started_at);
            }
        }
    }
    found
}

/// Returns the working devices that a server may list under this `name`.
fn devices_named<'a>(people: &'a People, name: &str) -> Vec<&'a Device> {
    let user = |name: &str| people.user(&UserName::new(name).ok()?);
    if let Some(person) = user(name) {
        return person.working_devices().collect();
    }
    let owner = TunnelNames::user_and_suffix(name).and_then(|(owner, _)| user(owner));
    let devices = owner.into_iter().flat_map(Person::working_devices);
    devices.filter(|device| device.name() == name).collect()
}

/// Returns the warning about a VPN server that has stopped or fails to start. `server` ends in the name
/// of its file.
#[must_use]
pub fn server_not_running(server: &str, is_certain: bool) -> Problem {
    let cause = if is_certain {
        format!("the VPN server {server} is not running, so nobody can connect to it")
    } else {
        format!("the VPN server {server} seems to have stopped: it has no process, and is silent")
    };
    let name = Path::new(server).file_stem().unwrap_or_default().to_string_lossy();
    let remedy = format!(
        "start it with `systemctl start {}`, or `{}` if its file is directly in /etc/openvpn. If \
         you no longer use it, remove it from `openvpn.config`",
        shell::word(&format!("openvpn-server@{name}")),
        shell::word(&format!("openvpn@{name}")),
    );
    Problem::warning(cause).named(ProblemName::ServerNotRunning).with_remedy(remedy)
}

/// Makes an error of a warning that a server is down. Call this if no other VPN server runs.
#[must_use]
pub fn raise_outage(problem: Problem) -> Problem {
    let is_down = problem.is_named(ProblemName::ServerNotRunning)
        || problem.is_named(ProblemName::ServerCannotStart);
    if is_down { problem.becoming_error_at(UnixSeconds::default()) } else { problem }
}

fn judge(server: &str, failure: &ControlFailure, clients: RealClients) -> Option<Problem> {
    let address = &failure.address;
    let may_be_full = failure.max_clients.is_some_and(|max| {
        // A probe holds up to a quarter of the slots, and a client that reconnects holds two.
        clients.count.is_none_or(|count| max as usize <= 2 * count + HANDSHAKE_SLOTS)
    });
    let (level, how) = match failure.stage {
        FailureStage::Absent => return Some(server_not_running(server, failure.proves_absence())),
        FailureStage::Silent | FailureStage::Dropped if may_be_full => {
            (Level::Warning, "it may have reached `max-clients`")
        }
        FailureStage::MaybeRefusedName => {
            (Level::Warning, "a check of names may refuse only the test user")
        }
        FailureStage::Silent => (Level::Fault, "it does not answer"),
        FailureStage::Dropped => (Level::Fault, "it stops before it shows its certificate"),
        FailureStage::Distrusted => (Level::Fault, "the client refuses the server's certificate"),
        FailureStage::Refused => (Level::Fault, "it refuses the device's certificate"),
    };

    // A user who has the installer's profile, too, may have connected with that.
    let DeviceConnections { certain, possible } = clients.latest;
    let connected_at = if level == Level::Fault { certain } else { possible };
    // A connection in the second of the change may have begun before it.
    if failure.since < connected_at {
        return None;
    }
    let cause = format!(
        "the VPN server {server} refuses a valid test device at {address}, and no device from jeton \
         has connected since the server changed: {how}"
    );
    Some(Problem::new(level, cause).named(ProblemName::TestDeviceRefused).with_remedy(SEE_DOCTOR))
}

#[cfg(test)]
mod tests {
    use FailureStage::{Absent, Dropped, MaybeRefusedName, Refused, Silent};
    use Level::{Fault, Warning};
    use jeton_access::people::test_support::{Office, day, user};

    use super::*;

    #[test]
    fn a_tunnel_shows_a_device_from_jeton_unless_the_pki_has_its_name_too() {
        let mut office = Office::new();
        let own = office.issue("mira", 100).common_name(&user("mira"));
        office.pki("mira", 100, None);
        office.issue("noor", 100);
        office.pki("olga", 100, None);
        let (people, at) = (office.view(), Some(UnixSeconds::new(7)));
        // When a certain and a possible device has connected.
        for (name, since, expected) in [
            (own.as_str(), Some(7), [at, at]),
            (&own, None, [Some(day(0)); 2]),
            ("noor", Some(7), [at, at]),
            ("mira", Some(7), [None, at]),
            ("mira.4f3c2a10", Some(7), [None, None]),
            ("olga", Some(7), [None, None]),
        ] {
            let tunnel = |since| Tunnel { name: Some(name.to_owned()), since, ..Tunnel::default() };
            let found = device_connections(&people, &[tunnel(since), tunnel(Some(3))]);
            assert_eq!([found.certain, found.possible], expected, "{name}");
        }
    }

    #[test]
    fn a_refusal_is_a_fault_unless_a_real_device_or_a_limit_speaks_against_it() {
        // The server changed at 100.
        for (stage, max_clients, connected_at, count, expected) in [
            (Refused, None, None, None, Some(Fault)),
            (Refused, None, Some(99), Some(1), Some(Fault)),
            (Refused, None, Some(100), Some(1), Some(Fault)),
            (Refused, None, Some(101), Some(0), None),
            (Refused, Some(10), None, Some(10), Some(Fault)),
            (MaybeRefusedName, None, None, Some(0), Some(Warning)),
            (MaybeRefusedName, None, Some(101), Some(1), None),
            (Dropped, None, None, None, Some(Fault)),
            (Dropped, Some(100), None, Some(3), Some(Fault)),
            (Dropped, Some(100), None, Some(90), Some(Warning)),
            (Dropped, Some(100), None, Some(41), Some(Fault)),
            (Dropped, Some(100), None, Some(42), Some(Warning)),
            (Silent, Some(100), None, None, Some(Warning)),
            (Silent, None, None, None, Some(Fault)),
            (FailureStage::Distrusted, Some(10), None, None, Some(Fault)),
            (Absent, None, Some(101), None, Some(Warning)),
        ] {
            let since = Some(UnixSeconds::new(100));
            let failure = ControlFailure {
                address: String::new(),
                stage,
                has_timed_out: false,
                max_clients,
                since,
            };
            let at = connected_at.map(UnixSeconds::new);
            let latest = DeviceConnections { certain: at, possible: at };
            let clients = RealClients { latest, count };
            let level = judge("server.conf", &failure, clients).map(|problem| problem.level);
            assert_eq!(level, expected, "{failure:?} {clients:?}");
        }
    }

    #[test]
    fn a_user_with_both_kinds_of_profile_ends_only_a_warning() {
        let since = Some(UnixSeconds::new(100));
        let latest = DeviceConnections { certain: None, possible: Some(UnixSeconds::new(101)) };
        for (stage, expected) in [(Refused, Some(Fault)), (MaybeRefusedName, None)] {
            let failure = ControlFailure {
                address: String::new(),
                stage,
                has_timed_out: false,
                max_clients: None,
                since,
            };
            let problem = judge("server.conf", &failure, RealClients { latest, count: Some(1) });
            assert_eq!(problem.map(|problem| problem.level), expected, "{stage:?}");
        }
    }
}
