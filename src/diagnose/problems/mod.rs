//! Collects the problems for `status`, `doctor`, `setup`, `restore`, `config check` and `healthcheck`.
//!
//! `service` asks the running service, `firewall` and the sibling modules examine the machine, and
//! `merge` makes one list. The commands differ only in their [`Asker`], and in what they fail for.

mod firewall;
mod known;
mod merge;
mod service;
#[cfg(test)]
mod tests;

use jeton_api::json::links::LinkOverview;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::problem::Problem;
use jeton_openvpn::findings::{Sampling, VpnFinding};
use jeton_service::node::config::{Config, ConfigFault};
use jeton_service::node::vpn_watch::examine;
use rustix::process::geteuid;

pub(crate) use self::known::{KnownProblem, ProblemSource};
use self::merge::{ProblemLists, merge};
pub(crate) use self::service::ServiceProblems;
use super::check::{Use, collide, is_needed_by, node_problems, unavailable, vpn};
use super::start_problems;
use crate::host::network;

/// The command that asks, with what it already knows.
pub(crate) enum Asker<'a> {
    Status(ServiceProblems),
    Doctor,
    /// `setup`, and `restore`, which ends with it.
    Setup,
    /// With the errors that loading the configuration has shown.
    ConfigCheck(&'a [ConfigFault]),
    Healthcheck {
        is_running: bool,
    },
}

/// What is wrong with a machine.
pub(crate) struct Diagnosis {
    /// The errors come first.
    pub(crate) problems: Vec<KnownProblem>,
    /// The state of the public URL, if it was checked for this command.
    pub(crate) links: Option<LinkOverview>,
}

impl Diagnosis {
    /// Returns the problems that speak against a working installation.
    pub(crate) fn into_obstacles(self) -> Vec<KnownProblem> {
        self.problems.into_iter().filter(KnownProblem::is_obstacle).collect()
    }
}

/// Returns the problems of the service and of the machine. Changes nothing.
pub(crate) fn collect(config: &Config, asker: Asker<'_>) -> Diagnosis {
    let is_status = matches!(asker, Asker::Status(_));
    // A server on another machine keeps the VPN available.
    let has_all_servers =
        matches!(&asker, Asker::Status(it) if it.server_count <= config.openvpn.config.len());
    let mut lists = ProblemLists {
        machine: start_problems::find(config, has_all_servers),
        missing_access: vpn::missing_access(config).map(|finding| finding.to_problem()),
        has_one_server: config.openvpn.config.len() == 1,
        ..ProblemLists::default()
    };
    // `setup` reads the firewall for its plan, and the other two commands must stay quick.
    if matches!(asker, Asker::Status(_) | Asker::Doctor) {
        lists.machine.extend(firewall::closed_port(config));
    }

    let wanted = if config.profiles.is_some() { Use::Serve } else { Use::Mint };
    // A health check is about the service as it runs, and not about its next start.
    if wanted == Use::Serve && !matches!(asker, Asker::Healthcheck { .. }) {
        lists.machine.extend(unavailable_listeners(config));
    }
    let mut compares_files = true;
    let from_service = match asker {
        Asker::Status(answer) => {
            if wanted == Use::Serve && can_read_all_files(config) {
                lists.settings = node_problems(config, &[], wanted, &SystemClock);
            }
            compares_files = false;
            answer.with_configured_url(config)
        }
        Asker::Doctor | Asker::Setup => {
            lists.settings = node_problems(config, &[], wanted, &SystemClock);
            ServiceProblems::fresh(config).unwrap_or_default().with_configured_url(config)
        }
        Asker::ConfigCheck(faults) => {
            lists.settings = node_problems(config, faults, Use::Serve, &SystemClock);
            ServiceProblems::recent(config).unwrap_or_default()
        }
        Asker::Healthcheck { is_running } => {
            let answer = if is_running { ServiceProblems::recent(config) } else { None };
            compares_files = answer.is_none() && config.check_access().is_ok();
            if compares_files {
                ServiceProblems::from_files(config)
            } else {
                answer.unwrap_or_default()
            }
        }
    };
    if compares_files {
        let findings = examine(config, Sampling::HEALTH, SystemClock.now()).findings;
        lists.findings = Some(findings.iter().map(VpnFinding::to_problem).collect());
    }
    lists.service = from_service.problems;
    if is_status {
        lists.raise(SystemClock.now());
    }
    Diagnosis { problems: merge(lists), links: from_service.links }
}

/// Warns of the addresses at which the service could not listen now.
pub(crate) fn unavailable_listeners(config: &Config) -> Vec<Problem> {
    let mut sockets = network::listening_sockets();
    // A VPN server on the port of the links is reported as `server-cannot-start`.
    if start_problems::servers(config).any(|server| is_needed_by(&server, config.public.listen)) {
        sockets.retain(|socket| !collide(socket.address, config.public.listen));
    }
    unavailable(config, &sockets)
}

/// Returns `true` for root and the service's user. To any other user, private files look like errors.
fn can_read_all_files(config: &Config) -> bool {
    let user = geteuid();
    user.is_root() || config.service_user().is_ok_and(|own| own == user.as_raw())
}
