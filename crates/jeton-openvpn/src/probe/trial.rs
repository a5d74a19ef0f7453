//! Finds out whether one server refuses a revoked device.
//!
//! A server with a process on this machine is tried where it listens, and any other server at the
//! `remote` lines of the profile. An acceptance counts wherever it happens, because a revoked device
//! would connect there. A refusal counts only on a route that leads to this server.

use std::net::SocketAddr;
use std::slice;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use jeton_core::failure::Failure;

use super::configuration::Probe;
use super::handshake::Handshake;
use super::routes::{
    self, ControlledAttempt, Locality, REFUSING_SILENCE, RevocationProof, SILENCE, VpnRoute,
};
use crate::probe::{ProbeOutcome, ProbeProfiles, ServerLocation};
use crate::server::ServerFault;
use crate::server::VpnServer;

/// How much longer another machine must stay silent, so that the client repeats a lost packet.
const LOSS_MARGIN: Duration = Duration::from_millis(1_200);

/// A route, and what is known of its end.
struct TrialRoute<'a> {
    route: VpnRoute<'a>,
    is_elsewhere: bool,
    /// Whether the route leads to no other server that jeton knows.
    is_attributed: bool,
}

struct Trial<'a> {
    control: Probe,
    revoked: Option<Probe>,
    location: &'a ServerLocation,
    /// The server's configuration, if that is on this machine.
    servers: &'a [VpnServer],
}

/// Tries `profiles` with the server at `location`.
pub fn run(
    profiles: &ProbeProfiles,
    location: &ServerLocation,
    server: Option<&VpnServer>,
) -> ProbeOutcome {
    let trial = match Trial::new(profiles, location, server) {
        Ok(trial) => trial,
        Err(failure) => return inconclusive(failure.reason()),
    };
    match &trial.revoked {
        Some(revoked) => trial.try_here(revoked).unwrap_or_else(|| trial.try_remotes(revoked)),
        None => trial.try_control(),
    }
}

impl<'a> Trial<'a> {
    fn new(
        profiles: &ProbeProfiles,
        location: &'a ServerLocation,
        server: Option<&'a VpnServer>,
    ) -> Result<Self, Failure> {
        let read = |text: &str| {
            let mut probe = Probe::from_download(text.as_bytes())?;
            probe.is_for_gate = profiles.is_for_gate;
            Ok::<_, Failure>(probe)
        };
        Ok(Self {
            control: read(&profiles.control)?,
            revoked: profiles.revoked.as_ref().map(|text| read(text)).transpose()?,
            location,
            servers: server.map(slice::from_ref).unwrap_or_default(),
        })
    }

    /// Tries a server that runs on this machine. Returns `None` if nothing listens there.
    fn try_here(&self, revoked: &Probe) -> Option<ProbeOutcome> {
        if !self.location.is_running || self.servers.is_empty() {
            return None;
        }
        let outcomes = routes::at_once(&routes::all(self.servers, &self.control), |route| {
            if route.server.is_none() {
                return self.try_unknown_instance(route, revoked);
            }
            let attempt = route.attempt_with_control(revoked, &self.control, Duration::ZERO);
            let is_absent = matches!(attempt.control, Handshake::Unreachable(_))
                && !attempt.revoked.handshake.has_passed();
            (!is_absent).then(|| judge(&attempt, revoked, &route.address(), true))
        });
        strongest(outcomes.into_iter().flatten())
    }

    /// Returns an acceptance if `route` leads to a port of this machine that no known server has.
    fn try_unknown_instance(&self, route: &VpnRoute<'_>, revoked: &Probe) -> Option<ProbeOutcome> {
        let remote = &route.remote;
        let mut listeners = self.servers.iter().flat_map(|server| &server.listeners);
        if listeners.any(|own| own.public_port() == remote.port && own.protocol == remote.protocol)
            || self.location.other_ports.as_ref().is_some_and(|ports| ports.contains(&remote.port))
        {
            return None;
        }

        let is_here = |address: &SocketAddr| Locality::find(*address) != Locality::Elsewhere;
        let route = route.at(route.addresses().find(is_here)?);
        let attempt = route.attempt(revoked, |_| REFUSING_SILENCE, || true);
        attempt.handshake.has_passed().then(|| ProbeOutcome::Accepted(route.address()))
    }

    fn try_remotes(&self, revoked: &Probe) -> ProbeOutcome {
        self.on_each_remote(|TrialRoute { route, is_elsewhere, is_attributed }| {
            let margin = if *is_elsewhere { LOSS_MARGIN } else { Duration::ZERO };
            let attempt = route.attempt_with_control(revoked, &self.control, margin);
            judge(&attempt, revoked, &route.address(), *is_attributed)
        })
    }

    /// Finds out whether any server accepts the control.
    fn try_control(&self) -> ProbeOutcome {
        let has_passed = AtomicBool::new(false);
        self.on_each_remote(|TrialRoute { route, .. }| {
            let began = Instant::now();
            let may_give_up = || has_passed.load(Ordering::Relaxed) || began.elapsed() > SILENCE;
            let attempt = route.attempt(&self.control, |_| REFUSING_SILENCE, may_give_up);
            if !attempt.handshake.has_passed() {
                return explain(&attempt.handshake, &route.address());
            }
            has_passed.store(true, Ordering::Relaxed);
            ProbeOutcome::Reached
        })
    }

    fn on_each_remote(
        &self,
        work: impl Fn(&TrialRoute<'_>) -> ProbeOutcome + Sync,
    ) -> ProbeOutcome {
        strongest(routes::at_once(&self.remote_routes(), work))
            .unwrap_or_else(|| inconclusive("no `remote` of the profiles resolves on this machine"))
    }

    /// Returns a route to each address where the server may be, the `remote` lines first. Its own
    /// ports are among them, because its process may merely be hidden.
    fn remote_routes(&self) -> Vec<TrialRoute<'a>> {
        let mut named = routes::all(self.servers, &self.control);
        named.sort_by_key(|route| !route.is_in_profile);
        let resolved = routes::at_once(&named, |route| route.addresses().collect::<Vec<_>>());

        let mut found: Vec<TrialRoute<'a>> = Vec::new();
        for (route, addresses) in named.iter().zip(resolved) {
            for address in addresses {
                let route = route.at(address);
                if found.iter().all(|known| known.route.address() != route.address()) {
                    found.push(TrialRoute {
                        route,
                        is_elsewhere: Locality::find(address) == Locality::Elsewhere,
                        is_attributed: is_attributed(self.location, address),
                    });
                }
            }
        }

        if found.iter().any(|known| known.is_attributed && known.route.is_in_profile) {
            found.retain(|known| known.is_attributed);
        }
        found
    }
}

/// Returns `true` if of all known servers only the server at `location` can be at `address`.
fn is_attributed(location: &ServerLocation, address: SocketAddr) -> bool {
    let has_port = location.ports.contains(&address.port());
    let is_port_unique =
        location.other_ports.as_ref().is_some_and(|ports| !ports.contains(&address.port()));
    let has_address = location.address.is_some_and(|own| own.to_canonical() == address.ip());

    location.is_only_server
        || has_port && is_port_unique
        || has_address && (has_port || location.ports.is_empty())
}

fn judge(
    attempt: &ControlledAttempt,
    revoked: &Probe,
    address: &str,
    is_attributed: bool,
) -> ProbeOutcome {
    let was_shown = matches!(attempt.revoked.handshake, Handshake::Refused(_));
    match attempt.proof() {
        RevocationProof::Accepted => ProbeOutcome::Accepted(address.to_owned()),
        // Only a gate refuses before the server has seen the certificate.
        RevocationProof::Refused if !was_shown && !revoked.may_meet_gate() => inconclusive(
            &format!("the server at {address} stopped before it saw the revoked test certificate"),
        ),
        RevocationProof::Refused if is_attributed => ProbeOutcome::Refused,
        RevocationProof::Refused => inconclusive(&format!(
            "a server at {address} refuses a revoked test device, but it may be another server"
        )),
        RevocationProof::ControlFailed => explain(&attempt.control, address),
        RevocationProof::NotReached => explain(&attempt.revoked.handshake, address),
    }
}

/// Says why a handshake at `address` has shown nothing.
fn explain(handshake: &Handshake, address: &str) -> ProbeOutcome {
    inconclusive(&match handshake {
        Handshake::Unresolved => format!("{address} does not resolve on this machine"),
        Handshake::Unreachable(why) => format!("jeton reaches no server at {address}: {why}"),
        Handshake::Silent => format!("no server answers a valid test device at {address}"),
        Handshake::Passed(_) | Handshake::Dropped | Handshake::Refused(_) => {
            format!("the server at {address} refuses even a valid test device; see `jeton doctor`")
        }
        Handshake::Distrusted(line) | Handshake::Invalid(line) => {
            format!("the test client gave up: {line}")
        }
        Handshake::NotRun(why) => format!("the test client did not run: {why}"),
    })
}

fn inconclusive(reason: &str) -> ProbeOutcome {
    ProbeOutcome::Inconclusive(ServerFault::shortened(reason))
}

/// Returns the first of the outcomes that say most.
fn strongest(outcomes: impl IntoIterator<Item = ProbeOutcome>) -> Option<ProbeOutcome> {
    outcomes.into_iter().min_by_key(|outcome| match outcome {
        ProbeOutcome::Accepted(_) => 0,
        ProbeOutcome::Refused | ProbeOutcome::Reached => 1,
        ProbeOutcome::Inconclusive(_) | ProbeOutcome::Impossible(_) => 2,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn attributes_an_address_only_if_no_other_server_can_have_it() {
        let remote = "192.0.2.7:1194".parse().unwrap();
        for (address, ports, other_ports, expected) in [
            ("192.0.2.8", vec![1194], Some(vec![443]), true),
            ("192.0.2.8", vec![1194], Some(vec![1194]), false),
            ("192.0.2.8", vec![1194], None, false),
            ("192.0.2.7", vec![1194], Some(vec![1194]), true),
            ("192.0.2.7", vec![443], Some(vec![1194]), false),
            ("::ffff:192.0.2.7", vec![], None, true),
        ] {
            let address = address.parse().ok();
            let location = ServerLocation { address, ports, other_ports, ..Default::default() };
            assert_eq!(is_attributed(&location, remote), expected, "{location:?}");
            assert!(is_attributed(&ServerLocation { is_only_server: true, ..location }, remote));
        }
    }

    #[test]
    fn early_silence_is_a_refusal_only_by_a_gate() {
        for (profile, handshake, is_refusal) in [
            ("", Handshake::Refused(None), true),
            ("", Handshake::Dropped, false),
            ("", Handshake::Silent, false),
            ("<tls-crypt-v2>\nk\n</tls-crypt-v2>\n", Handshake::Silent, true),
        ] {
            let probe = Probe::from_download(profile.as_bytes()).unwrap();
            let revoked = routes::RouteAttempt { locality: None, handshake };
            let attempt = ControlledAttempt { revoked, control: Handshake::Passed(Duration::ZERO) };
            assert_eq!(judge(&attempt, &probe, "here", true) == ProbeOutcome::Refused, is_refusal);
            assert_ne!(judge(&attempt, &probe, "here", false), ProbeOutcome::Refused);
        }
    }

    #[test]
    fn one_acceptance_outweighs_all_refusals() {
        let accepted = ProbeOutcome::Accepted("here".to_owned());
        let outcomes = [inconclusive("why"), ProbeOutcome::Refused, accepted.clone()];
        assert_eq!(strongest(outcomes[..2].to_vec()), Some(ProbeOutcome::Refused));
        assert_eq!(strongest(outcomes), Some(accepted));
    }
}
