//! Finds the servers on other machines that the profiles lead to, and that accept a revoked device.
//!
//! An address that does not answer shows nothing: a cloud server cannot reach its own public address.

use std::fmt;
use std::net::SocketAddr;
use std::thread;
use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};

use super::configuration::Probe;
use super::handshake::Handshake;
use super::leads_here::{LeadsHere, stays_here};
use super::outcome::ProbeProfiles;
use super::routes::{self, VpnRoute};
use crate::server::VpnProtocol;

/// The most addresses in a result, which has to fit into an entry of the ledger.
pub const ACCEPTING_MAX: usize = 4;

/// How long an address may be silent. A client repeats a lost packet after two seconds.
pub(super) const SILENCE: Duration = Duration::from_millis(2_500);

/// How long a server may go on accepting a revoked device. `jeton crl follow` reports nothing, and
/// fetches the CRL every two seconds.
const GRACE: Duration = Duration::from_secs(4);

/// Where a `remote` line leads.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct RemoteAddress {
    pub address: SocketAddr,
    pub protocol: VpnProtocol,
}

impl fmt::Display for RemoteAddress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}/{}", self.address.ip(), self.address.port(), self.protocol)
    }
}

/// An address to try.
struct Candidate {
    remote: RemoteAddress,
    route: VpnRoute<'static>,
    is_in_profile: bool,
    has_accepted: bool,
}

/// Returns the addresses that accept the revoked profile; `None` if there is no such profile. Those
/// that `have_accepted` before are tried even if the profile no longer lists them, because older
/// profiles do.
pub fn accepting(
    profiles: &ProbeProfiles,
    have_accepted: &[RemoteAddress],
) -> Option<Vec<RemoteAddress>> {
    let read = |text: &str| Probe::from_test_device(text, profiles.is_for_gate).ok();
    let (control, revoked) = (read(&profiles.control)?, read(profiles.revoked.as_ref()?)?);
    let accepting = routes::at_once(&candidates(&control, have_accepted), |candidate| {
        candidate.accepts(&revoked, &control).then_some(candidate.remote)
    });
    Some(accepting.into_iter().flatten().take(ACCEPTING_MAX).collect())
}

/// Returns `true` if each `remote` of the profiles certainly leads to this machine alone.
pub fn are_all_here(profiles: &ProbeProfiles) -> bool {
    let Ok(control) = Probe::from_download(profiles.control.as_bytes()) else { return false };
    routes::all(&[], &control).iter().all(|route| {
        let mut addresses = route.addresses().peekable();
        addresses.peek().is_some()
            && addresses.all(|it| LeadsHere::find(&route.remote.host, &[it]) == LeadsHere::Yes)
    })
}

/// Returns a text that changes with the `remote` lines of a profile.
pub fn summary(profile: &str) -> String {
    let remotes = Probe::from_download(profile.as_bytes()).map(|probe| probe.remotes);
    let lines =
        remotes.iter().flatten().map(|it| format!("{} {} {}\n", it.host, it.port, it.protocol));
    lines.collect()
}

/// Returns `true` if all `remote` lines of a profile have the same host.
pub fn has_one_host(profile: &str) -> bool {
    Probe::from_download(profile.as_bytes()).is_ok_and(|probe| probe.has_one_host())
}

impl Probe {
    /// Returns `true` if all `remote` lines have the same host.
    pub fn has_one_host(&self) -> bool {
        self.remotes.chunk_by(|one, next| one.host == next.host).count() == 1
    }
}

fn candidates(control: &Probe, have_accepted: &[RemoteAddress]) -> Vec<Candidate> {
    let named = routes::all(&[], control);
    let resolved = routes::at_once(&named, |route| route.addresses().collect::<Vec<_>>());
    let mut found: Vec<Candidate> = Vec::new();
    let mut add = |route: &VpnRoute<'static>, remote: RemoteAddress, is_in_profile: bool| {
        if found.iter().all(|known| known.remote != remote) {
            let mut route = route.at(remote.address);
            (route.remote.port, route.remote.protocol) = (remote.address.port(), remote.protocol);
            route.remote.family = None;
            let has_accepted = have_accepted.contains(&remote);
            found.push(Candidate { remote, route, is_in_profile, has_accepted });
        }
    };

    for (route, addresses) in named.iter().zip(resolved) {
        // The probe of each server tries the ports of this machine.
        for address in addresses.into_iter().filter(|it| !stays_here(*it)) {
            add(route, RemoteAddress { address, protocol: route.remote.protocol }, true);
        }
    }
    for remote in have_accepted.iter().take(ACCEPTING_MAX) {
        named.iter().take(1).for_each(|route| add(route, *remote, false));
    }
    found
}

impl Candidate {
    fn accepts(&self, revoked: &Probe, control: &Probe) -> bool {
        let began = Instant::now();
        let has_passed = self.route.attempt(revoked, |_| SILENCE, || true).handshake.has_passed();
        if !has_passed && !self.has_accepted {
            return false;
        }
        if has_passed {
            thread::sleep(GRACE.saturating_sub(began.elapsed()));
        }
        let second = self.route.attempt_with_control(revoked, control, SILENCE);
        stands(&second.revoked.handshake, &second.control, has_passed || self.is_in_profile)
    }
}

/// Returns `true` if an acceptance stands after the handshakes of a `revoked` and a valid profile. An
/// answer of the server refutes it. Silence does so only if no server `is_expected` at the address.
fn stands(revoked: &Handshake, control: &Handshake, is_expected: bool) -> bool {
    revoked.has_passed()
        || match control {
            Handshake::Passed(_)
            | Handshake::Dropped
            | Handshake::Refused(_)
            | Handshake::Distrusted(_) => false,
            Handshake::Silent | Handshake::Unreachable(_) | Handshake::Unresolved => is_expected,
            Handshake::Invalid(_) | Handshake::NotRun(_) => true,
        }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_answer_or_the_end_of_the_server_refutes_an_acceptance() {
        let passed = || Handshake::Passed(Duration::ZERO);
        // Whether it stands where a server is expected, and where none is.
        for (revoked, control, expected) in [
            (passed(), passed(), [true, true]),
            (passed(), Handshake::Silent, [true, true]),
            (Handshake::Refused(None), passed(), [false, false]),
            (Handshake::Refused(None), Handshake::Refused(None), [false, false]),
            (Handshake::Silent, Handshake::Silent, [true, false]),
            (Handshake::Silent, Handshake::Unreachable(String::new()), [true, false]),
            (Handshake::Silent, Handshake::NotRun(String::new()), [true, true]),
        ] {
            let found = [true, false].map(|is_expected| stands(&revoked, &control, is_expected));
            assert_eq!(found, expected, "{revoked:?} {control:?}");
        }
    }

    #[test]
    fn tries_each_address_of_another_machine_once_and_those_that_have_accepted() {
        let text = "remote 127.0.0.1 1194\nremote 192.0.2.9 1194\nremote 192.0.2.9 1194\n";
        let control = Probe::from_download(text.as_bytes()).unwrap();
        let remote =
            |address: &str, protocol| RemoteAddress { address: address.parse().unwrap(), protocol };
        let listed = remote("192.0.2.9:1194", VpnProtocol::Udp);
        let former = remote("192.0.2.7:443", VpnProtocol::Tcp);

        let found = candidates(&control, &[former]);
        let found: Vec<_> = found
            .iter()
            .map(|it| (it.route.address(), it.is_in_profile, it.has_accepted))
            .collect();
        assert_eq!(found, [(listed.to_string(), true, false), (former.to_string(), false, true)]);
    }

    #[test]
    fn tells_profiles_that_lead_to_another_machine() {
        for (control, expected) in [
            ("remote 127.0.0.1 1194\n", true),
            // This stands for a name in /etc/hosts: only the resolver knows that it means 127.0.0.1.
            ("remote 127.1 1194\n", false),
            ("remote 127.0.0.1 1194\nremote 192.0.2.9 1194\n", false),
        ] {
            let profiles =
                ProbeProfiles { control: control.to_owned().into(), ..Default::default() };
            assert_eq!(are_all_here(&profiles), expected, "{control}");
        }
        assert_eq!(summary("verb 3\nremote a 1\nremote b 2 tcp\n"), "a 1 udp\nb 2 tcp\n");
    }
}
