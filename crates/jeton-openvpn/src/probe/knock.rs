//! Finds out whether a VPN server answers at the addresses in the profiles.
//!
//! A knock is the first packet of a handshake. A server with a TLS key answers only clients that have
//! that key, and it receives no certificate or login.

use serde::{Deserialize, Serialize};

use super::configuration::{HandshakeStage, Probe};
use super::handshake::Handshake;
use super::remotes::SILENCE;
use super::routes::{self, VpnRoute};
use crate::client::VpnAddress;
use crate::server::VpnServer;

/// The lowest `max-clients` at which jeton knocks. Before OpenVPN 2.6, a knock holds a client's slot
/// for a minute, and frequent checks can hold 24.
const CLIENTS_MIN: u32 = 100;

/// The result of a knock at one address.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct KnockResult {
    pub address: VpnAddress,
    pub has_answered: bool,
}

/// Knocks at those `addresses` that `profile` lists, and leaves out any that cannot be tried. Returns
/// nothing unless one of this machine's `servers` answers directly, because the address would
/// otherwise get the blame for a stopped server.
pub fn run(profile: &str, addresses: &[VpnAddress], servers: &[VpnServer]) -> Vec<KnockResult> {
    let Ok(mut probe) = Probe::from_download(profile.as_bytes()) else { return Vec::new() };
    probe.goal = HandshakeStage::Answered;
    run_with(&probe, addresses, servers, |route| {
        route.attempt(&probe, |_| SILENCE, || true).handshake
    })
}

fn run_with(
    probe: &Probe,
    addresses: &[VpnAddress],
    servers: &[VpnServer],
    knock: impl Fn(&VpnRoute<'_>) -> Handshake + Sync,
) -> Vec<KnockResult> {
    if servers.iter().flat_map(|server| &server.max_clients).any(|max| max.value < CLIENTS_MIN) {
        return Vec::new();
    }
    let mut direct = routes::all(servers, probe).into_iter().filter(|route| route.server.is_some());
    if !direct.any(|route| knock(&route).has_passed()) {
        return Vec::new();
    }

    let results = routes::at_once(&routes::all(&[], probe), |route| {
        let remote = &route.remote;
        let address =
            VpnAddress { host: remote.host.clone(), port: remote.port, protocol: remote.protocol };
        if !addresses.contains(&address) {
            return None;
        }
        let handshake = knock(route);
        let was_tried = !matches!(handshake, Handshake::NotRun(_) | Handshake::Invalid(_));
        was_tried.then_some(KnockResult { address, has_answered: handshake.has_passed() })
    });
    results.into_iter().flatten().collect()
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::Handshake::{NotRun, Silent, Unresolved};
    use super::*;

    const PASSED: Handshake = Handshake::Passed(Duration::ZERO);

    #[test]
    fn silence_counts_only_while_the_server_answers_directly_and_has_room() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("server.conf");
        let probe = Probe::from_download(b"remote wanted.test\nremote other.test\n").unwrap();
        let wanted = VpnAddress::all_in("remote wanted.test\nremote unlisted.test\n");
        for (line, direct, outside, expected) in [
            ("", PASSED, PASSED, &[true][..]),
            ("", PASSED, Silent, &[false]),
            ("", PASSED, Unresolved, &[false]),
            ("", PASSED, NotRun(String::new()), &[]),
            ("", Silent, Silent, &[]),
            ("", Silent, PASSED, &[]),
            ("max-clients 100", PASSED, PASSED, &[true]),
            ("max-clients 99", PASSED, PASSED, &[]),
        ] {
            std::fs::write(&file, format!("server 10.8.0.0 255.255.255.0\n{line}\n")).unwrap();
            let results = run_with(&probe, &wanted, &[VpnServer::read(&file).unwrap()], |route| {
                if route.server.is_some() { direct.clone() } else { outside.clone() }
            });
            let answers: Vec<_> = results.iter().map(|result| result.has_answered).collect();
            assert_eq!(answers, expected, "{line} {direct:?} {outside:?}");
        }
    }
}
