//! Joins the service's list of problems with what a command sees on the service's machine.

use jeton_core::os::clock::Clock;
use jeton_core::problem::{Problem, Topic};
use jeton_openvpn::findings::FindingName;
use jeton_service::api::people::ProblemInfo;
use jeton_service::node::config::Config;
use jeton_service::service::CertificateState;
use rustix::process::geteuid;

use super::running::ask;
use super::{Use, node_problems, vpn};

/// The settings whose faults the service reports, too, each with the service's name for them.
const ALSO_REPORTED: [(&str, &str); 2] = [
    ("public.tls_cert", CertificateState::REFUSED),
    ("profiles", FindingName::ProfilesUnreadable.as_str()),
];

/// Returns the problems of the node that runs here; `None` if it cannot be asked.
pub(crate) fn problems(config: &Config) -> Option<Vec<ProblemInfo>> {
    let mut problems = ask(config)?.problems?;
    add_missing_access(config, &mut problems);
    Some(problems)
}

/// Returns the problems of the node that are no findings, and so are in no check of the files.
pub(crate) fn other_problems(config: &Config) -> Vec<ProblemInfo> {
    let mut problems = ask(config).and_then(|node| node.problems).unwrap_or_default();
    problems.retain(|problem| problem.name.as_deref().and_then(FindingName::parse).is_none());
    problems
}

/// Adds to the service's `problems` what `jeton config check` finds, and puts the errors first. Any
/// user but root and the service's user would take files that are closed for faults.
pub(crate) fn add_file_problems(
    config: &Config,
    problems: &mut Vec<ProblemInfo>,
    clock: &dyn Clock,
) {
    let user = geteuid();
    let can_judge = user.is_root() || config.service_user().is_ok_and(|own| own == user.as_raw());
    if config.profiles.is_none() || !can_judge {
        return;
    }

    let mut found = node_problems(config, &[], Use::Serve, clock);
    found.retain(|problem| !is_repeat(problem, problems));
    for mut problem in found {
        problem.remedy.get_or_insert_with(|| "correct it, and run `jeton config check`".to_owned());
        problems.push(problem.named("configuration").into());
    }
    add_missing_access(config, problems);
    problems.sort_by_key(|problem| !problem.is_fault());
}

fn is_repeat(problem: &Problem, known: &[ProblemInfo]) -> bool {
    let is_reported = |(setting, name): (&'static str, &str)| {
        problem.subject == Some(Topic::Setting(setting)) && has(known, name)
    };
    problem.is_fault() && ALSO_REPORTED.into_iter().any(is_reported)
}

fn add_missing_access(config: &Config, problems: &mut Vec<ProblemInfo>) {
    if !has(problems, FindingName::ProfilesUnreadable.as_str())
        && let Some(finding) = vpn::missing_access(config)
    {
        problems.push(finding.to_problem().into());
    }
}

fn has(problems: &[ProblemInfo], name: &str) -> bool {
    problems.iter().any(|problem| problem.name.as_deref() == Some(name))
}
