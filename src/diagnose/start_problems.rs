//! Notices a VPN server that does not run, cannot start, or would not after a system upgrade.

use jeton_core::failure::Failure;
use jeton_core::os::input;
use jeton_core::problem::{Problem, ProblemName};
use jeton_openvpn::server::process::ServerProcess;
use jeton_openvpn::server::{VpnServer, openvpn_program};
use jeton_service::node::config::Config;
use jeton_service::service::{raise_outage, server_not_running};
use rustix::process::geteuid;

use super::check::is_needed_by;
use crate::server_edit::confinement::Confinement;
use crate::server_edit::named_file::NamedFile;
use crate::server_edit::own_lines;

pub(super) fn servers(config: &Config) -> impl Iterator<Item = VpnServer> {
    config.openvpn.config.iter().flat_map(|file| VpnServer::read(file))
}

/// Returns the problems of the servers whose files this user can read. If this machine `has_all_servers`
/// of the site and none of them runs, its warnings about that can be raised to errors.
pub(crate) fn find(config: &Config, has_all_servers: bool) -> Vec<Problem> {
    let (mut problems, mut stopped) = (Vec::new(), 0);
    for server in servers(config) {
        let mut found = of_server(&server, config, &Confinement::detect(&server));
        found.extend(missing_address(&server));
        if config.openvpn.probe && is_down(&server) {
            stopped += 1;
            if !found.iter().any(prevents_start) {
                found.push(server_not_running(&server.name(), true));
            }
        }
        problems.extend(found);
    }
    if has_all_servers && stopped == config.openvpn.config.len() {
        return problems.into_iter().map(raise_outage).collect();
    }
    problems
}

/// Returns `true` if this result of [`find`] explains why a server does not run.
pub(super) fn prevents_start(problem: &Problem) -> bool {
    problem.is_fault() || problem.is_named(ProblemName::ServerCannotStart)
}

pub(crate) fn missing_address(server: &VpnServer) -> Option<Problem> {
    let (name, address) = (server.name(), server.missing_local_address()?);
    let cause = format!(
        "the VPN server {name} cannot listen at `local {address}`, because this machine does \
         not have that address"
    );
    let remedy = "if the machine has a new address, run `jeton setup`";
    Some(Problem::warning(cause).named(ProblemName::ServerCannotStart).with_remedy(remedy))
}

/// Returns `true` if `server` is installed on this machine, and has neither a process nor a port.
/// Only root sees all processes, and a file elsewhere may belong to a container or another machine.
fn is_down(server: &VpnServer) -> bool {
    let mut tables = server.listeners.iter().flat_map(|listener| {
        ["", "6"].map(|family| (format!("/proc/net/{}{family}", listener.protocol), listener.port))
    });
    geteuid().is_root()
        && server.file.starts_with("/etc/openvpn")
        && openvpn_program().is_some()
        && ServerProcess::find(server).is_none()
        && !tables.any(|(file, port)| {
            input::text(file.as_ref(), input::LIST_MAX)
                .is_ok_and(|table| has_listener(&table, port))
        })
}

/// Returns `true` if a table of sockets in `/proc/net` has an unconnected socket on `port`.
fn has_listener(table: &str, port: u16) -> bool {
    let port = format!(":{port:04X}");
    table.lines().any(|line| {
        let mut addresses = line.split_whitespace().skip(1);
        addresses.next().is_some_and(|own| own.ends_with(&port))
            && addresses.next().is_some_and(|peer| peer.ends_with(":0000"))
    })
}

pub(crate) fn of_server(
    server: &VpnServer,
    config: &Config,
    confinement: &Confinement,
) -> Vec<Problem> {
    let (name, lines) = (server.name(), own_lines::read(server));
    let mut causes = Vec::new();
    if is_needed_by(server, config.public.listen) {
        causes.push(format!("jeton listens on its TCP port {}", config.public.listen.port()));
    }
    for line in &lines {
        causes.extend(own_lines::obstacle(line, server, confinement).map(str::to_owned));
        if let Some(NamedFile::SocketDir { dir, .. }) =
            own_lines::missing_file(line, server, confinement)
        {
            causes.push(format!("{}, the directory of jeton's socket, is missing", dir.display()));
        }
    }

    let mut problems = Vec::new();
    for cause in causes {
        let problem =
            Problem::fault(format!("the VPN server {name} cannot start, because {cause}"));
        problems.push(
            problem
                .named(ProblemName::ServerCannotStart)
                .with_remedy("run `jeton setup`, which repairs that"),
        );
    }
    if let Some(file) = &confinement.apparmor_rules
        && !own_lines::missing_apparmor_rules(&lines, server, confinement).is_empty()
    {
        let path = &file.file;
        let cause =
            format!("{} is missing AppArmor rules for jeton's lines in {name}", path.display());
        // A server that runs under the profile may have other rules that allow the same.
        let problem = match (confinement.has_apparmor, ServerProcess::find(server)) {
            (true, None) => Problem::fault(format!("{cause}, and the server is not running")),
            (true, Some(_)) => Problem::warning(format!("{cause}, so its next start may fail")),
            (false, _) => {
                Problem::warning(format!("{cause}, so a system upgrade may stop the VPN"))
            }
        };
        problems.push(
            problem
                .named(ProblemName::ApparmorRulesMissing)
                .with_remedy("run `jeton setup`, which adds them"),
        );
    }
    problems
}

/// Adds the AppArmor rules that jeton's existing lines need. Returns a sentence for each change.
pub(crate) fn add_apparmor_rules(config: &Config) -> Result<Vec<String>, Failure> {
    let mut report = Vec::new();
    for server in servers(config) {
        let confinement = Confinement::detect(&server);
        let rules =
            own_lines::missing_apparmor_rules(&own_lines::read(&server), &server, &confinement);
        if let Some(file) = confinement.apparmor_rules.filter(|_| !rules.is_empty()) {
            file.install(&rules)?;
            let (name, path) = (server.name(), &file.file);
            report.push(format!(
                "Added the rules for jeton's lines in {name} to {}.",
                path.display()
            ));
        }
    }
    Ok(report)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_closing_connection_is_no_listener() {
        let table = " 0: 00000000:04AA 00000000:0000 07\n 1: 0100007F:01BB 0100007F:D431 06\n";
        assert_eq!([1194, 443, 0].map(|port| has_listener(table, port)), [true, false, false]);
    }
}
