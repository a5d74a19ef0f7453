//! Proves that a link gives a profile that connects, by doing what a user does.
//!
//! [`run`] examines a machine, and [`diagnose_profile`] one file. Both return a `check` for
//! each step. `links` reaches the service, and `supply` gets profiles. `connecting` judges their
//! handshakes with the servers, and `revocation` shows that a revoked device is refused.
//! `real_names` helps where a server refuses the reserved name. `provider` asks the sign-in provider.
//! `host` checks forwarding and scripts, `disconnection` the management interface, and `collected` adds
//! the problems that `status` shows.

mod check;
mod collected;
mod connecting;
mod disconnection;
mod host;
mod links;
mod provider;
mod real_names;
mod revocation;
mod supply;
#[cfg(test)]
mod tests;

use std::fs::{File, TryLockError};
use std::path::Path;
use std::time::Duration;

use jeton_openvpn::probe::{Probe, routes};
use zeroize::Zeroizing;

use check::CheckResult::{Fault, NotTested, Warning};
pub(crate) use check::{CheckResult, DoctorCheck};
use connecting::{Connecting, ProfileOwner};
pub(crate) use links::is_reached;
use supply::Supply;
pub(crate) use supply::{download_here, link_for_new_node};

use jeton_core::failure::Failure;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::os::input;
use jeton_core::profile::{self, Clients, Rule, Subject};
use jeton_core::text::encoding::{self, EncodingError};
use jeton_core::token::SigningKey;
use jeton_mint::keys::passphrase::PassphraseArgs;
use jeton_openvpn::findings::{self, ServerInspection};
use jeton_openvpn::server::{VpnServer, openvpn_program};
use jeton_service::node::config::{Config, ProfilesConfig, source};

use super::problems::{self, Asker, Diagnosis, ProblemSource};
use crate::client::AdminClient;
use crate::client::link_client::LinkClient;

/// How long to wait for another run, whose revocation would cover the devices of this run.
const OTHER_RUN: Duration = Duration::from_secs(20);

/// Checks the configuration, downloads a profile, and tries it with each VPN server.
///
/// It disconnects no user, and leaves no link or device that works. `passphrase` opens the
/// signing keys.
pub(crate) fn run(config: &Config, passphrase: &PassphraseArgs) -> Vec<DoctorCheck> {
    examine(config, Asker::Doctor, Some(passphrase))
}

/// Does the same for `jeton setup`, to which an error that it leaves to the administrator, such as a
/// missing proxy, is a warning. Without `passphrase`, it downloads and revokes nothing.
pub(crate) fn diagnose(config: &Config, passphrase: Option<&PassphraseArgs>) -> Vec<DoctorCheck> {
    examine(config, Asker::Setup, passphrase)
}

/// Signs no token without `passphrase`.
fn examine(
    config: &Config,
    asker: Asker<'_>,
    passphrase: Option<&PassphraseArgs>,
) -> Vec<DoctorCheck> {
    let lock = config.file.as_ref().and_then(|file| File::open(file).ok());
    let is_held = |file: &File| matches!(file.try_lock(), Err(TryLockError::WouldBlock));
    routes::wait(OTHER_RUN, || !lock.as_ref().is_some_and(is_held));

    let is_setup = matches!(asker, Asker::Setup);
    let diagnosis = problems::collect(config, asker);
    let mut checks = configuration(config, &diagnosis, is_setup);
    checks.extend(missing_program().filter(|_| !config.has_appliance()));
    let Some(profiles) = &config.profiles else {
        let detail =
            format!("{} has no [profiles], so jeton serves no profiles here", config.name());
        let hint = "run this where jeton serves, or try a profile: jeton doctor FILE.ovpn";
        checks.push(DoctorCheck::new(NotTested, "handshake", detail).hint(hint));
        return checks;
    };

    let readiness = links::node(config);
    let is_ready = !readiness.is_fault();
    let damage = if is_ready { None } else { crate::recovery::damaged_ledger::diagnose(config) };
    checks.extend(damage.map(|failure| DoctorCheck::from_failure(Fault, "ledger", &failure)));
    checks.push(readiness);
    let order = links::certificate(config, SystemClock.now());
    checks.extend(order.clone());
    let mut client = None;
    if is_ready && let Some(url) = &config.public_url {
        let (check, public) = links::public_url(config, url, &diagnosis, order.as_ref(), is_setup);
        checks.push(check);
        client = Some(public.unwrap_or_else(|| LinkClient::local(config)));
    }

    let down = || Failure::say("jeton is not ready", "fix the error above first");
    let signing = || match passphrase {
        Some(passphrase) if is_ready => Ok(passphrase),
        Some(_) => Err(down()),
        None => Err(Failure::say("this run changes no file", "run `jeton doctor`")),
    };
    let node = signing().and_then(|passphrase| AdminClient::open(config, None, passphrase));
    checks.extend(provider::check(config, node.as_ref().ok()));
    if config.has_appliance() {
        let detail = "jeton does not contact the VPN server of exported profiles";
        let hint = "try a profile where OpenVPN is installed: jeton doctor FILE.ovpn";
        checks.push(DoctorCheck::new(NotTested, "handshake", detail).hint(hint));
        return checks;
    }
    let servers: Vec<_> =
        inspections(config).into_iter().map(|inspection| inspection.server).collect();
    let mut run = DoctorRun { profiles, servers, node, checks };

    let key = if matches!(profiles, ProfilesConfig::Issue { .. }) {
        client
            .ok_or_else(down)
            .and_then(|client| Ok((supply::profile_key(config, signing()?)?, client)))
    } else {
        let why = "jeton can make a test profile only if each device gets its own certificate \
                   (`source = \"issue\"`)";
        Err(Failure::say(why, "`jeton mint` checks the link of a real user"))
    };
    match key {
        Ok((key, client)) => run.with_links(config, &key, &client),
        Err(failure) => {
            run.checks.push(DoctorCheck::from_failure(NotTested, "download", &failure));
            run.with_rendered();
        }
    }

    // What is never tested comes last, and a closed firewall replaces its placeholder.
    run.checks
        .sort_by_key(|check| ["login", "firewall"].iter().position(|last| *last == check.name));
    run.checks.dedup_by(|later, first| later.name == "firewall" && first.name == "firewall");
    run.checks
}

/// Says why the profile in `path` does not connect. `config` knows the servers of this machine.
///
/// # Errors
///
/// [`Failure`] if the file cannot be read.
pub(crate) fn diagnose_profile(path: &Path, config: &Config) -> Result<Vec<DoctorCheck>, Failure> {
    let unreadable = Failure::cannot("read", path, "name a profile, such as alice.ovpn");
    let bytes = input::bytes(path, input::SETTINGS_MAX).map_err(unreadable)?;
    // OpenVPN accepts other bytes than UTF-8, for example in a comment.
    if let Err(error @ (EncodingError::Utf16 | EncodingError::RichText)) = encoding::decode(&bytes)
    {
        let detail = format!("OpenVPN cannot read {}: {error}", path.display());
        return Ok(vec![DoctorCheck::new(Fault, "profile", detail).hint(error.remedy())]);
    }
    let probe = match Probe::from_file(&bytes, path) {
        Ok(probe) => probe,
        Err(failure) => return Ok(vec![DoctorCheck::from_failure(Fault, "profile", &failure)]),
    };

    let text = Zeroizing::new(String::from_utf8_lossy(&bytes).replace("\r\n", "\n"));
    let text = text.trim_start_matches('\u{feff}');
    let mut checks = lint(text);
    if probe.remotes.is_empty() {
        let detail = format!("{} has no `remote`", path.display());
        return Ok(vec![
            DoctorCheck::new(Fault, "profile", detail).hint("name a client's profile"),
        ]);
    }

    let inspections = inspections(config);
    let dir = path.parent().unwrap_or(path);
    let mut found = findings::check_profile(text, dir, &inspections, SystemClock.now());
    found.retain(|finding| !config.openvpn.ignore.iter().any(|name| name == finding.name.as_str()));
    checks.extend(found.iter().map(|finding| finding.to_problem().into()));
    checks.extend(unknown_servers(config));

    if probe.lacks_trust() {
        let detail = "the profile has no `ca`; `pkcs12` and `capath` are not opened";
        checks.push(DoctorCheck::new(NotTested, "handshake", detail));
        return Ok(checks);
    }
    let servers: Vec<_> = inspections.into_iter().map(|inspection| inspection.server).collect();
    checks.extend(Connecting::run(&probe, ProfileOwner::File, &servers).checks());
    Ok(checks)
}

/// Returns the lines of a profile that clients refuse.
fn lint(text: &str) -> Vec<DoctorCheck> {
    let mut checks = Vec::new();
    for finding in profile::lint(text, Subject::Template).0 {
        // These rules keep a profile from being delivered, and not from connecting.
        let is_refused = matches!(
            finding.rule,
            Rule::UnknownDirective
                | Rule::Arguments
                | Rule::Value
                | Rule::Contradiction
                | Rule::Removed
                | Rule::ServerOnly
                | Rule::NoClient
                | Rule::Unsupported
        );
        if is_refused && finding.refused_by != Clients::NONE {
            let is_fault = finding.refused_by.contain(Clients::V2);
            let result = if is_fault { Fault } else { Warning };
            checks.push(DoctorCheck::new(result, "profile", finding.to_string()));
        }
    }
    checks
}

/// Returns the collected problems, and what the VPN servers need from their host.
fn configuration(config: &Config, diagnosis: &Diagnosis, is_setup: bool) -> Vec<DoctorCheck> {
    let has_none_in = |source| diagnosis.problems.iter().all(|known| known.source != source);
    let mut checks = Vec::new();
    if has_none_in(ProblemSource::Settings) {
        checks.push(DoctorCheck::new(
            CheckResult::Ok,
            "configuration",
            format!("{}: no problems", config.name()),
        ));
    }

    for known in &diagnosis.problems {
        checks.extend(collected::to_check(known, config.acme.is_some(), is_setup));
    }
    let inspections = inspections(config);
    checks.extend(unknown_servers(config));
    checks.extend(inspections.iter().flat_map(|inspection| host::check(&inspection.server)));
    // `setup` adds the socket, or says in its own words that a block disconnects nobody.
    if !is_setup {
        checks.extend(inspections.iter().filter_map(|it| disconnection::check(config, &it.server)));
    }
    if has_none_in(ProblemSource::Findings) && !inspections.is_empty() {
        let names: Vec<_> = inspections.iter().map(|inspection| inspection.server.name()).collect();
        let detail = format!("profiles fit {}", names.join(" and "));
        checks.push(DoctorCheck::new(CheckResult::Ok, "findings", detail));
    }
    checks
}

fn missing_program() -> Option<DoctorCheck> {
    if openvpn_program().is_some() {
        return None;
    }
    let detail =
        "`openvpn` is not installed, so jeton can test no profile and confirm no revocation";
    Some(DoctorCheck::new(Warning, "handshake", detail).hint("install OpenVPN"))
}

fn unknown_servers(config: &Config) -> Option<DoctorCheck> {
    if !config.openvpn.config.is_empty() || config.has_appliance() {
        return None;
    }
    let detail = "no server's configuration is known, so profiles are not compared with it";
    let hint = "name it with --openvpn FILE, or in `config` of [openvpn]";
    Some(DoctorCheck::new(NotTested, "findings", detail).hint(hint))
}

/// Returns the servers that this user can read. The `remote` lines of a profile lead to the others.
fn inspections(config: &Config) -> Vec<ServerInspection> {
    let servers = config.openvpn.config.iter().filter_map(|path| VpnServer::read(path).ok());
    let named_pkis = config.pki_places().dirs;
    servers.map(|server| ServerInspection::read_with_pkis(server, &named_pkis)).collect()
}

/// The steps from a profile on, and the checks so far.
struct DoctorRun<'a> {
    profiles: &'a ProfilesConfig,
    servers: Vec<VpnServer>,
    /// The node, or why it cannot be asked.
    node: Result<AdminClient, Failure>,
    checks: Vec<DoctorCheck>,
}

impl DoctorRun<'_> {
    /// Tries what a link for the reserved name gives.
    fn with_links(&mut self, config: &Config, key: &SigningKey, client: &LinkClient) {
        let supply = Supply::Links { key, client, node: self.node.as_ref().ok() };
        match supply.next(SystemClock.now()) {
            Ok(first) => {
                let origin = &client.origin;
                self.checks.push(if client.local.is_none() {
                    DoctorCheck::new(
                        CheckResult::Ok,
                        "download",
                        format!("a link at {origin} gives a profile"),
                    )
                } else {
                    let detail =
                        format!("a link gives a profile at {origin}; `public_url` was not tried");
                    DoctorCheck::new(NotTested, "download", detail)
                });
                let mut connecting = Connecting::run(&first, ProfileOwner::Doctor, &self.servers);
                connecting
                    .retry_with_real_names(|| real_names::probes(config, self.node.as_ref().ok()?));
                let checks = self.conclude(&connecting, &supply, &first);
                self.checks.extend(checks);
            }
            Err(failed) => {
                self.checks.push(failed);
                self.with_rendered();
            }
        }

        let is_proof =
            |check: &DoctorCheck| check.name == revocation::NAME && check.result == CheckResult::Ok;
        let follow = self.checks.iter().any(is_proof);
        if let Ok(Err(failure)) = self.node.as_ref().map(|node| revocation::clean_up(node, follow))
        {
            let detail =
                format!("the test devices stay valid until they expire: {}", failure.reason());
            self.checks
                .push(DoctorCheck::new(Warning, revocation::NAME, detail).hint(failure.hint()));
        }
    }

    /// Tries a profile that is rendered here. If a server refuses it, tries another user's.
    fn with_rendered(&mut self) {
        let source = source::open(self.profiles);
        let now = SystemClock.now();
        let all = source.map(|source| supply::rendered(source.as_ref(), now)).unwrap_or_default();
        let mut refused = None;
        for (at, (user, kind, profile)) in all.iter().take(2).enumerate() {
            let supply = Supply::Rendered(profile, *kind);
            let name = user.to_string();
            let first = match supply.next(now) {
                Ok(first) => first,
                Err(failed) => return self.checks.push(failed),
            };

            let owner =
                if user.is_doctor() { ProfileOwner::Doctor } else { ProfileOwner::User(&name) };
            let connecting = Connecting::run(&first, owner, &self.servers);
            if at == 0 && all.len() > 1 && connecting.is_refused() {
                refused = Some(user);
                continue;
            }
            if let Some(user) = refused
                && !connecting.passed().is_empty()
            {
                let detail =
                    format!("the keys of {user} are refused, but the keys of {name} are accepted");
                let hint = connecting::SEE_LOG;
                self.checks.push(DoctorCheck::new(Warning, "handshake", detail).hint(hint));
            }

            let checks = if profile.has_download_keys() {
                self.conclude(&connecting, &supply, &first)
            } else {
                let detail = "all devices of a user share one key, so only the PKI can revoke it";
                [connecting.checks(), vec![DoctorCheck::new(NotTested, revocation::NAME, detail)]]
                    .concat()
            };
            return self.checks.extend(checks);
        }
        let check = DoctorCheck::new(NotTested, "handshake", "no user has a profile to try");
        self.checks.push(
            check.hint("create a user, for example with your install script, and run this again"),
        );
    }

    /// Returns the checks of the handshakes, and the checks of revoking `first`.
    fn conclude(
        &self,
        connecting: &Connecting<'_>,
        supply: &Supply<'_>,
        first: &Probe,
    ) -> Vec<DoctorCheck> {
        let mut checks = connecting.checks();
        match &self.node {
            _ if connecting.passed().is_empty() => {
                checks.push(DoctorCheck::new(
                    NotTested,
                    revocation::NAME,
                    "no handshake has passed",
                ));
            }
            Ok(node) => checks.extend(revocation::prove(node, supply, first, connecting)),
            Err(failure) => {
                checks.push(DoctorCheck::from_failure(NotTested, revocation::NAME, failure));
            }
        }
        checks
    }
}
