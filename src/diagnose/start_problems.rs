//! Notices that jeton keeps a VPN server from starting, or would after a system upgrade.

use jeton_core::failure::Failure;
use jeton_core::problem::Problem;
use jeton_openvpn::server::VpnServer;
use jeton_openvpn::server::process::ServerProcess;
use jeton_service::api::people::ProblemInfo;
use jeton_service::node::config::Config;

use super::check::is_needed_by;
use crate::server_edit::confinement::Confinement;
use crate::server_edit::named_file::NamedFile;
use crate::server_edit::own_lines;

const CANNOT_START: &str = "server-cannot-start";
const RULES_MISSING: &str = "apparmor-rules-missing";

fn servers(config: &Config) -> impl Iterator<Item = VpnServer> {
    config.openvpn.config.iter().flat_map(|file| VpnServer::read(file))
}

/// Returns the problems of the servers whose files this user can read.
pub(crate) fn find(config: &Config) -> Vec<Problem> {
    let mut problems = Vec::new();
    for server in servers(config) {
        problems.extend(of_server(&server, config, &Confinement::detect(&server)));
    }
    problems
}

/// Adds those problems to the service's `problems`, in place of the warning that they explain.
pub(crate) fn add_to(problems: &mut Vec<ProblemInfo>, config: &Config) {
    let found = find(config);
    if found.iter().any(Problem::is_fault) && config.openvpn.config.len() == 1 {
        problems.retain(|problem| problem.name.as_deref() != Some("server-not-running"));
    }
    problems.splice(..0, found.into_iter().map(ProblemInfo::from));
    problems.sort_by_key(|problem| !problem.is_fault());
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
        problems
            .push(problem.named(CANNOT_START).with_remedy("run `jeton setup`, which repairs that"));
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
        problems
            .push(problem.named(RULES_MISSING).with_remedy("run `jeton setup`, which adds them"));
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
