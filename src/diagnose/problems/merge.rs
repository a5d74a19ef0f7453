//! Makes one list from what the service and the command have found, with each cause once. Pure.

use jeton_api::json::people::ProblemInfo;
use jeton_core::problem::{Problem, ProblemName, Topic};
use jeton_core::token::UnixSeconds;
use jeton_openvpn::findings::FindingName;

use super::known::{KnownProblem, ProblemSource};
use crate::diagnose::start_problems::prevents_start;

const PROFILES_UNREADABLE: ProblemName = ProblemName::Finding(FindingName::ProfilesUnreadable);

/// The settings whose errors are also reported under a name.
const NAMED_SETTINGS: [(&str, ProblemName); 2] =
    [("public.tls_cert", ProblemName::LinksCertificateRefused), ("profiles", PROFILES_UNREADABLE)];

#[derive(Default)]
pub(super) struct ProblemLists {
    pub(super) service: Vec<ProblemInfo>,
    pub(super) settings: Vec<Problem>,
    /// The result of the command's own comparison, which replaces the service's.
    pub(super) findings: Option<Vec<Problem>>,
    /// A file that the service's user cannot read.
    pub(super) missing_access: Option<Problem>,
    pub(super) machine: Vec<Problem>,
    pub(super) has_one_server: bool,
}

impl ProblemLists {
    /// Gives this machine's own problems the levels that they have at `now` for `jeton status`.
    pub(super) fn raise(&mut self, now: UnixSeconds) {
        for list in [&mut self.settings, &mut self.machine] {
            *list =
                std::mem::take(list).into_iter().map(|problem| problem.raised_at(now)).collect();
        }
    }
}

/// Returns all problems, the errors first.
pub(super) fn merge(lists: ProblemLists) -> Vec<KnownProblem> {
    let ProblemLists { service, mut settings, findings, missing_access, machine, has_one_server } =
        lists;
    let prefers_files = findings.is_some();
    let mut all: Vec<_> = service.into_iter().map(KnownProblem::from).collect();
    // The files may have changed since the service compared them, so the command's result wins.
    if let Some(findings) = findings {
        let mut own: Vec<_> =
            findings.into_iter().map(|it| KnownProblem::new(ProblemSource::Findings, it)).collect();
        all.retain(|known| needs_service(&known.name) && !has(&own, &known.name));
        own.append(&mut all);
        all = own;
    }
    add_new(&mut all, ProblemSource::Findings, Vec::from_iter(missing_access));

    // A broken file shows up twice: as an error of its setting, and under a name. `status` keeps the
    // name, for which monitoring looks. A command that has read the files keeps its own, newer error.
    for (setting, name) in NAMED_SETTINGS {
        let is_twin = |it: &Problem| it.is_fault() && it.subject == Some(Topic::Setting(setting));
        if !prefers_files && all.iter().any(|known| known.name == name && known.problem.is_fault())
        {
            settings.retain(|problem| !is_twin(problem));
        } else if settings.iter().any(is_twin) {
            all.retain(|known| known.name != name);
        }
    }
    add_new(&mut all, ProblemSource::Settings, settings);

    // A reason why the server cannot start replaces the problem that it does not run. That problem has
    // no subject, so with several servers it may be about another one, unless none of them runs.
    let is_outage = |it: &Problem| it.is_named(ProblemName::ServerNotRunning) && it.is_fault();
    let replacing =
        machine.iter().filter(|it| (has_one_server && prevents_start(it)) || is_outage(it));
    if let Some(level) = replacing.map(|it| it.level).min() {
        all.retain(|known| {
            known.name != ProblemName::ServerNotRunning || known.problem.level < level
        });
    }
    add_new(&mut all, ProblemSource::Machine, machine);
    all.sort_by_key(|known| known.problem.level);
    all
}

/// Returns `true` if a command cannot find the problem with this name by comparing the files.
fn needs_service(name: &str) -> bool {
    name == PROFILES_UNREADABLE.as_str()
        || name == FindingName::ComparisonFailed.as_str()
        // Once the files are right, this problem stays with the devices in the ledger.
        || name == FindingName::NameRulesBypassed.as_str()
        || FindingName::parse(name).is_none_or(FindingName::is_about_people)
}

/// Puts `problems` in front of `all`, except those that it already has by name and at least as severe.
fn add_new(all: &mut Vec<KnownProblem>, source: ProblemSource, mut problems: Vec<Problem>) {
    problems.retain(|new| {
        !all.iter().any(|known| {
            new.name.is_some_and(|name| known.name == name) && known.problem.level <= new.level
        })
    });
    all.splice(..0, problems.into_iter().map(|problem| KnownProblem::new(source, problem)));
}

fn has(problems: &[KnownProblem], name: &str) -> bool {
    problems.iter().any(|known| known.name == name)
}
