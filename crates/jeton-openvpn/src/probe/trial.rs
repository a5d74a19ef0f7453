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
use super::control_failure::{ControlFailure, FailureStage};
use super::handshake::Handshake;
use super::leads_here::stays_here;
use super::routes::{
    self, ControlledAttempt, REFUSING_SILENCE, RevocationProof, SILENCE, VpnRoute,
};
use crate::probe::{ProbeOutcome, ProbeProfiles, ServerLocation};
use crate::server::{ServerFault, VpnServer};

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
        let read = |text: &str| Probe::from_test_device(text, profiles.is_for_gate);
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
            let outcome = judge(&attempt, revoked, &route.address(), true);
            (!is_absent).then(|| self.with_control_failure(outcome, &attempt.control, route))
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

        let route = route.at(route.addresses().find(|address| stays_here(*address))?);
        let attempt = route.attempt(revoked, |_| REFUSING_SILENCE, || true);
        attempt.handshake.has_passed().then(|| ProbeOutcome::Accepted(route.address()))
    }

    fn try_remotes(&self, revoked: &Probe) -> ProbeOutcome {
        self.on_each_remote(|TrialRoute { route, is_elsewhere, is_attributed }| {
            let margin = if *is_elsewhere { LOSS_MARGIN } else { Duration::ZERO };
            let attempt = route.attempt_with_control(revoked, &self.control, margin);
            let outcome = judge(&attempt, revoked, &route.address(), *is_attributed);
            if !is_attributed {
                return outcome;
            }
            self.with_control_failure(outcome, &attempt.control, route)
        })
    }

    /// Finds out whether any server accepts the control.
    fn try_control(&self) -> ProbeOutcome {
        let has_passed = AtomicBool::new(false);
        self.on_each_remote(|TrialRoute { route, is_attributed, .. }| {
            let began = Instant::now();
            let may_give_up = || has_passed.load(Ordering::Relaxed) || began.elapsed() > SILENCE;
            let attempt = route.attempt(&self.control, |_| REFUSING_SILENCE, may_give_up);
            if !attempt.handshake.has_passed() {
                let outcome = explain(&attempt.handshake, &route.address());
                if !is_attributed {
                    return outcome;
                }
                return self.with_control_failure(outcome, &attempt.handshake, route);
            }
            has_passed.store(true, Ordering::Relaxed);
            ProbeOutcome::Reached
        })
    }

    /// Adds to an inconclusive `outcome` how the server has failed the `control` on `route`, which
    /// leads to no other server. A server that is named only for its revocations need not take the
    /// profiles.
    fn with_control_failure(
        &self,
        outcome: ProbeOutcome,
        control: &Handshake,
        route: &VpnRoute<'_>,
    ) -> ProbeOutcome {
        let ProbeOutcome::Inconclusive(reason) = &outcome else { return outcome };
        let is_in_profiles = self.control.remotes.iter().any(|remote| {
            remote.protocol == route.remote.protocol && self.location.ports.contains(&remote.port)
        });
        if !is_in_profiles && !self.location.is_only_server {
            return outcome;
        }

        let server = self.servers.first();
        let checks_names = server.is_none_or(|server| server.name_check().is_some());
        let is_own_port = route.server.is_some();
        let Some(stage) =
            failure_stage(control, is_own_port, self.location.is_running, checks_names)
        else {
            return outcome;
        };
        let max_clients = server.and_then(|server| Some(server.max_clients.as_ref()?.value));
        let has_timed_out = *control == Handshake::Silent;
        let failure = ControlFailure {
            address: route.address(),
            stage,
            has_timed_out,
            max_clients,
            since: None,
        };
        ProbeOutcome::ControlFailed(reason.clone(), failure)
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
                        is_elsewhere: !stays_here(address),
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

/// Returns what the handshake of the control says against a server. Silence counts only at the
/// server's own port on this machine, because a firewall or a router may be in any other way.
const fn failure_stage(
    control: &Handshake,
    is_own_port: bool,
    is_running: bool,
    checks_names: bool,
) -> Option<FailureStage> {
    match control {
        Handshake::Refused(_) if checks_names => Some(FailureStage::MaybeRefusedName),
        Handshake::Refused(_) => Some(FailureStage::Refused),
        Handshake::Distrusted(_) => Some(FailureStage::Distrusted),
        Handshake::Dropped => Some(FailureStage::Dropped),
        Handshake::Silent if is_own_port && is_running => Some(FailureStage::Silent),
        Handshake::Silent | Handshake::Unreachable(_) if is_own_port && !is_running => {
            Some(FailureStage::Absent)
        }
        Handshake::Silent
        | Handshake::Unreachable(_)
        | Handshake::Passed(_)
        | Handshake::Unresolved
        | Handshake::Invalid(_)
        | Handshake::NotRun(_) => None,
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
        ProbeOutcome::ControlFailed(_, failure) if !failure.stage.is_silence() => 2,
        ProbeOutcome::ControlFailed(..) => 3,
        ProbeOutcome::Inconclusive(_) | ProbeOutcome::Impossible(_) => 4,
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
            let revoked = routes::RouteAttempt { leads_here: None, handshake };
            let attempt = ControlledAttempt { revoked, control: Handshake::Passed(Duration::ZERO) };
            assert_eq!(judge(&attempt, &probe, "here", true) == ProbeOutcome::Refused, is_refusal);
            assert_ne!(judge(&attempt, &probe, "here", false), ProbeOutcome::Refused);
        }
    }

    #[test]
    fn silence_counts_against_a_server_only_at_its_own_port() {
        use FailureStage::{Absent, Dropped, MaybeRefusedName, Refused, Silent};

        let closed = || Handshake::Unreachable(String::new());
        // Whether the port is the server's own, the server runs, and it checks names.
        for (handshake, [is_own, runs, checks], expected) in [
            (Handshake::Refused(None), [false, true, false], Some(Refused)),
            (Handshake::Refused(None), [true, true, true], Some(MaybeRefusedName)),
            (Handshake::Dropped, [true, true, true], Some(Dropped)),
            (Handshake::Silent, [true, true, false], Some(Silent)),
            (Handshake::Silent, [false, true, false], None),
            (Handshake::Silent, [true, false, false], Some(Absent)),
            (Handshake::Silent, [false, false, false], None),
            (closed(), [true, false, false], Some(Absent)),
            (closed(), [true, true, false], None),
            (closed(), [false, false, false], None),
            (Handshake::NotRun(String::new()), [true, true, false], None),
        ] {
            assert_eq!(failure_stage(&handshake, is_own, runs, checks), expected, "{handshake:?}");
        }
    }

    #[test]
    fn one_acceptance_outweighs_all_refusals() {
        let accepted = ProbeOutcome::Accepted("here".to_owned());
        let outcomes = [inconclusive("why"), ProbeOutcome::Refused, accepted.clone()];
        assert_eq!(strongest(outcomes[..2].to_vec()), Some(ProbeOutcome::Refused));
        assert_eq!(strongest(outcomes), Some(accepted));
    }

    #[test]
    fn only_a_closed_port_proves_that_a_server_is_absent() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("server.conf");
        std::fs::write(&file, "server 10.8.0.0 255.255.255.0\n").unwrap();
        let server = VpnServer::read(&file).unwrap();
        let location = ServerLocation { is_only_server: true, ..Default::default() };
        let trial = Trial::new(&ProbeProfiles::default(), &location, Some(&server)).unwrap();
        let route = routes::all(trial.servers, &trial.control).remove(0);
        for (control, expected) in [
            (Handshake::Unreachable(String::new()), true),
            (Handshake::Silent, false),
            (Handshake::Dropped, false),
        ] {
            let outcome = trial.with_control_failure(inconclusive(""), &control, &route);
            let ProbeOutcome::ControlFailed(_, failure) = outcome else { panic!("{outcome:?}") };
            assert_eq!(failure.proves_absence(), expected, "{control:?}");
        }
    }
}
