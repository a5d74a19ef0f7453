//! Tries a profile on each route to the servers, and says what that shows.
//!
//! A handshake that fails is a fault only if no other route may work for users.

use std::time::Duration;

use jeton_openvpn::probe::routes::{self, RouteAttempt, SILENCE, VpnRoute};
use jeton_openvpn::probe::{Handshake, LeadsHere, Probe, is_loopback_host};
use jeton_openvpn::server::{ConfigLine, VpnServer};

use super::check::CheckResult::{self, Fault, NotTested, Warning};
use super::check::DoctorCheck;

/// The remedy for a refusal whose reason the client does not learn.
pub(super) const SEE_LOG: &str = "the log of the VPN server has the reason";

/// How long to wait beside a known server at a host that is not known to lead here. Silence there
/// proves nothing: many routers do not send packets back into their own network.
const SILENCE_OUTSIDE: Duration = Duration::from_millis(1_500);

/// Whose profile is tried.
#[derive(Clone, Copy, Eq, PartialEq)]
pub(super) enum ProfileOwner<'a> {
    /// The profile of the reserved name.
    Doctor,
    /// The profile of this user.
    User(&'a str),
    /// A file that the administrator has named.
    File,
}

/// The handshakes of one profile.
pub(super) struct Connecting<'a> {
    pub(super) probe: &'a Probe,
    pub(super) owner: ProfileOwner<'a>,
    pub(super) servers: &'a [VpnServer],
    pub(super) attempts: Vec<(VpnRoute<'a>, RouteAttempt)>,
    /// The labels of the routes on which the names of real users were refused, too.
    pub(super) refusing_all: Vec<String>,
}

impl<'a> Connecting<'a> {
    pub(super) fn run(probe: &'a Probe, owner: ProfileOwner<'a>, servers: &'a [VpnServer]) -> Self {
        let silence = |leads_here| {
            if servers.is_empty() || leads_here == LeadsHere::Yes {
                SILENCE
            } else {
                SILENCE_OUTSIDE
            }
        };
        let routes = routes::all(servers, probe);
        let attempts = routes::at_once(&routes, |route| route.attempt(probe, silence, || true));
        let attempts = routes.into_iter().zip(attempts).collect();
        Self { probe, owner, servers, attempts, refusing_all: Vec::new() }
    }

    /// Tries the devices that `make_probes` returns wherever a script or a plugin may have refused
    /// only the reserved name.
    pub(super) fn retry_with_real_names(
        &mut self,
        make_probes: impl FnOnce() -> Option<Vec<Probe>>,
    ) {
        // The findings compare the users with `verify-x509-name`.
        let has_name_rule = self.servers.iter().any(|server| server.peer.x509_name.is_some());
        let is_in_doubt = |(route, attempt): &&(VpnRoute<'_>, RouteAttempt)| {
            matches!(attempt.handshake, Handshake::Refused(_)) && self.name_check(route).is_some()
        };
        let in_doubt: Vec<_> = self.attempts.iter().filter(is_in_doubt).collect();
        if has_name_rule || in_doubt.is_empty() {
            return;
        }
        let Some(probes) = make_probes() else { return };

        let refusing = routes::at_once(&in_doubt, |(route, _)| {
            let retries =
                routes::at_once(&probes, |probe| route.attempt(probe, |_| SILENCE, || true));
            let is_any_accepted = retries.iter().any(|retry| retry.handshake.has_passed());
            (!is_any_accepted).then(|| route.label())
        });
        self.refusing_all = refusing.into_iter().flatten().collect();
    }

    /// Returns one route to each server that accepted the profile, and how long that took.
    pub(super) fn passed(&self) -> Vec<(&VpnRoute<'a>, Duration)> {
        let mut passed: Vec<(&VpnRoute<'a>, _)> = Vec::new();
        for (route, attempt) in &self.attempts {
            let is_known = |(other, _): &(&VpnRoute<'_>, _)| {
                other.server.is_some() && route.server.is_none_or(|own| Some(own) == other.server)
            };
            if let Handshake::Passed(took) = attempt.handshake
                && !passed.iter().any(is_known)
            {
                passed.push((route, took));
            }
        }
        passed
    }

    /// Returns the routes that accepted the profile and that [`passed`](Self::passed) leaves out.
    /// Such a route usually leads to one of the same servers, but need not.
    pub(super) fn other_passed(&self) -> Vec<&VpnRoute<'a>> {
        let main: Vec<_> = self.passed().iter().map(|(route, _)| route.label()).collect();
        let passed = self.attempts.iter().filter(|(_, attempt)| attempt.handshake.has_passed());
        passed.map(|(route, _)| route).filter(|route| !main.contains(&route.label())).collect()
    }

    /// Returns `true` if no server accepted the profile, and one refused its certificate.
    pub(super) fn is_refused(&self) -> bool {
        let mut handshakes = self.attempts.iter().map(|(_, attempt)| &attempt.handshake);
        self.passed().is_empty()
            && handshakes.any(|handshake| matches!(handshake, Handshake::Refused(_)))
    }

    /// Returns a check for each route, and the checks for what no handshake shows.
    pub(super) fn checks(&self) -> Vec<DoctorCheck> {
        let mut checks: Vec<_> =
            self.attempts.iter().map(|(route, attempt)| self.check(route, attempt)).collect();
        if self.may_work(&checks) {
            for check in checks.iter_mut().filter(|check| check.is_fault()) {
                check.result = Warning;
            }
        }
        checks.extend([self.login(), firewall()]);
        checks
    }

    /// Returns `true` if a `remote` of the profile may work for users. `checks` has the result of
    /// each attempt.
    fn may_work(&self, checks: &[DoctorCheck]) -> bool {
        let results = self.attempts.iter().zip(checks);
        let faultless: Vec<_> =
            results.filter(|(_, check)| !check.is_fault()).map(|(attempt, _)| attempt).collect();

        // A router may forward the port to any server with the same protocol.
        let may_lead_to_server = |route: &VpnRoute<'_>| {
            let mut listeners = faultless.iter().filter(|(other, _)| other.server.is_some());
            self.servers.is_empty()
                || listeners.any(|(other, _)| other.remote.protocol == route.remote.protocol)
        };
        faultless.iter().any(|(route, attempt)| {
            route.is_in_profile && (attempt.handshake.has_passed() || may_lead_to_server(route))
        })
    }

    /// Judges one route as if it were the only one.
    fn check(&self, route: &VpnRoute<'_>, attempt: &RouteAttempt) -> DoctorCheck {
        let name =
            if route.server.is_some() || self.servers.is_empty() { "handshake" } else { "remote" };
        let say = |result, what: &str| DoctorCheck {
            has_tried_remote: route.is_in_profile,
            ..DoctorCheck::new(result, name, format!("{}: {what}", route.label()))
        };
        if self.tells_nothing(route, attempt) {
            let what = "this machine resolves the name to a loopback address, probably in \
                        /etc/hosts, so jeton cannot see where it leads users";
            return say(NotTested, what).hint("connect once from another machine");
        }
        self.judge_handshake(route, attempt, say)
    }

    /// Returns the check for how the handshake on `route` has ended. `say` creates a check of that route.
    fn judge_handshake(
        &self,
        route: &VpnRoute<'_>,
        attempt: &RouteAttempt,
        say: impl Fn(CheckResult, &str) -> DoctorCheck,
    ) -> DoctorCheck {
        let unanswered = self.if_unanswered(route, attempt.leads_here);
        let outside =
            "check that the server runs there, and that a router forwards this port to it";
        let start = if route.server.is_some() {
            "start the VPN server, or restart it if its configuration has changed"
        } else {
            outside
        };

        match &attempt.handshake {
            Handshake::Passed(_) => say(CheckResult::Ok, &format!("accepts {}", self.whose())),
            Handshake::Unresolved => say(unanswered, "the name does not resolve on this machine")
                .hint("correct the name, or its DNS record"),
            Handshake::Unreachable(why) => {
                say(unanswered, &format!("cannot reach a server: {why}")).hint(start)
            }
            Handshake::Silent if unanswered == NotTested => {
                say(unanswered, "no answer, which is normal behind many routers").hint(outside)
            }
            Handshake::Silent
                if route.server.is_some_and(|it| it.missing_local_address().is_some()) =>
            {
                say(
                    unanswered,
                    "no answer, because this machine does not have the address in `local`",
                )
                .hint("run `jeton setup` on a terminal, or correct that line")
            }
            Handshake::Silent => say(unanswered, "no answer").hint(format!(
                "a server ignores a client whose tls-crypt or tls-auth key, key direction or \
                 `auth` is wrong, or whom the gate refuses; {SEE_LOG}"
            )),
            Handshake::Dropped => {
                say(Fault, "stops before it shows its certificate").hint(format!(
                    "the gate refuses the client, `max-clients` is reached, or client and server \
                     share no TLS version, cipher or group; {SEE_LOG}"
                ))
            }
            Handshake::Distrusted(line) => {
                say(Fault, &format!("the client refuses its certificate: {line}"))
                    .hint("renew the server's certificate, or correct `ca` or the name in profiles")
            }
            Handshake::Refused(_) if self.probe.lacks_certificate => say(
                NotTested,
                "its TLS key and certificate fit, but there is no client certificate to show",
            ),
            Handshake::Refused(alert) => {
                if let Some(line) = self.name_check(route) {
                    let (result, what, hint) = self.judge_name_check(route, line);
                    return say(result, &what).hint(hint);
                }
                let alert = alert.as_ref().map(|line| format!(": {line}")).unwrap_or_default();
                say(Fault, &format!("refuses {}{alert}", self.whose())).hint(format!(
                    "the certificate is revoked, expired or of another CA, a CRL has \
                     expired, or the server requires a password; {SEE_LOG}"
                ))
            }
            Handshake::Invalid(line) => {
                say(Fault, &format!("`openvpn` refuses the profile: {line}"))
                    .hint("correct that in the profile or its template")
            }
            Handshake::NotRun(why) => say(NotTested, why),
        }
    }

    /// Returns the result, detail and hint for a server that may refuse the reserved name by `line`.
    fn judge_name_check(
        &self,
        route: &VpnRoute<'_>,
        line: &ConfigLine,
    ) -> (CheckResult, String, &'static str) {
        if self.refusing_all.contains(&route.label()) {
            let what = format!("refuses a new device under each name that was tried; see {line}");
            let hint = "that check must accept jeton's CA between the root and the client (depth \
                        2), and serial numbers that are not in the PKI's index";
            return (Fault, what, hint);
        }
        let what = format!("refuses the doctor's test user, and {line} may admit only real users");
        (NotTested, what, "try a user's profile: jeton doctor FILE.ovpn")
    }

    /// Returns `true` if `attempt` went to a loopback address that users do not get for that name. If no
    /// server is known, an answer there still counts, because it is the only handshake.
    fn tells_nothing(&self, route: &VpnRoute<'_>, attempt: &RouteAttempt) -> bool {
        let is_unanswered = matches!(
            attempt.handshake,
            Handshake::Silent | Handshake::Unreachable(_) | Handshake::Unresolved
        );
        attempt.leads_here == Some(LeadsHere::CannotTell)
            && route.server.is_none()
            && (is_unanswered || !self.servers.is_empty())
    }

    /// Returns the result for a route on which nothing answers. Only a loopback host looks the same from
    /// everywhere: a port may be forwarded, and a name may resolve only outside.
    fn if_unanswered(&self, route: &VpnRoute<'_>, leads_here: Option<LeadsHere>) -> CheckResult {
        if route.server.is_some() || is_loopback_host(&route.remote.host) {
            return Fault;
        }
        if self.servers.is_empty() {
            let is_certain = leads_here == Some(LeadsHere::Yes) || self.owner == ProfileOwner::File;
            return if is_certain { Fault } else { Warning };
        }
        if leads_here == Some(LeadsHere::No) { NotTested } else { Warning }
    }

    /// Returns the line by which the server may refuse the reserved name although it admits all users.
    fn name_check(&self, route: &VpnRoute<'_>) -> Option<&'a ConfigLine> {
        if self.owner != ProfileOwner::Doctor {
            return None;
        }
        let is_meant = |server: &&VpnServer| route.server.is_none_or(|own| own == *server);
        self.servers.iter().filter(is_meant).find_map(VpnServer::name_check)
    }

    fn whose(&self) -> String {
        match self.owner {
            ProfileOwner::Doctor => "the keys of a new device".to_owned(),
            ProfileOwner::User(user) => format!("the keys of {user}"),
            ProfileOwner::File => "the keys of the profile".to_owned(),
        }
    }

    fn login(&self) -> DoctorCheck {
        let rules = self.servers.iter().flat_map(|server| &server.name_rules);
        let later = ["ccd-exclusive", "client-config-dir", "client-connect", "plugin"];
        let later = later.into_iter().filter(|name| rules.clone().any(|rule| rule.option == *name));
        let mut untested: Vec<_> = later.map(|name| format!("`{name}`")).collect();
        untested.extend(self.probe.asks_password.then(|| "passwords".to_owned()));
        untested.push("traffic in the tunnel".to_owned());
        let detail = format!(
            "{}. The doctor stops before the login, because a login could disconnect a user",
            untested.join(", ")
        );
        DoctorCheck::new(NotTested, "login", detail)
    }
}

fn firewall() -> DoctorCheck {
    DoctorCheck::new(NotTested, "firewall", "whether other machines reach the links and the VPN")
}
