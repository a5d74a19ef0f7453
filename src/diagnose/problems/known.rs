//! A collected problem, with the place where it was found. Pure.

use jeton_api::json::people::ProblemInfo;
use jeton_core::problem::{Problem, ProblemName};
use jeton_openvpn::findings::FindingName;

/// The warnings with which probably nobody can connect.
const OBSTACLES: [ProblemName; 7] = [
    ProblemName::ServiceCannotListen,
    ProblemName::ServerCannotStart,
    ProblemName::Finding(FindingName::AddressDiffers),
    ProblemName::LinksPortClosed,
    ProblemName::LinksUnreachable,
    ProblemName::ServerNotRunning,
    ProblemName::VpnAddressUnreachable,
];

#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum ProblemSource {
    /// `jeton.toml`, and the files that it names.
    Settings,
    /// The comparison of the profiles and devices with the VPN servers.
    Findings,
    /// The machine's addresses, processes, AppArmor and firewall.
    Machine,
    /// Anything else that the service knows.
    Service,
}

#[derive(Clone, Debug)]
pub(crate) struct KnownProblem {
    pub(crate) source: ProblemSource,
    /// The permanent name. A newer service may send a name that this binary does not know.
    pub(crate) name: String,
    pub(crate) problem: Problem,
}

impl KnownProblem {
    pub(crate) fn new(source: ProblemSource, problem: Problem) -> Self {
        Self {
            source,
            name: problem.name.unwrap_or(ProblemName::Configuration).to_string(),
            problem,
        }
    }

    pub(crate) fn is_any_of(&self, names: &[ProblemName]) -> bool {
        names.iter().any(|name| self.name == *name)
    }

    /// Returns `true` for an error other than that of a job, and for a warning with which probably
    /// nobody can connect.
    pub(crate) fn is_obstacle(&self) -> bool {
        let is_about_jobs = ProblemName::parse(&self.name).is_some_and(ProblemName::is_about_jobs);
        (self.problem.is_fault() && !is_about_jobs) || self.is_any_of(&OBSTACLES)
    }

    /// Returns a problem that prints with its name.
    pub(crate) fn to_problem(&self) -> Problem {
        if self.source == ProblemSource::Service {
            self.to_info().to_problem()
        } else {
            self.problem.clone()
        }
    }

    /// Returns the problem as the API has it, always with a name.
    pub(crate) fn to_info(&self) -> ProblemInfo {
        let mut info = ProblemInfo { name: Some(self.name.clone()), ..self.problem.clone().into() };
        if self.source == ProblemSource::Settings {
            info.remedy
                .get_or_insert_with(|| "correct it, and run `jeton config check`".to_owned());
        }
        info
    }
}

impl From<ProblemInfo> for KnownProblem {
    fn from(mut info: ProblemInfo) -> Self {
        let name = info.name.take().unwrap_or_else(|| "service".to_owned());
        let problem = info.to_problem();
        match FindingName::parse(&name) {
            Some(finding) => Self::new(ProblemSource::Findings, problem.named(finding)),
            None => Self { source: ProblemSource::Service, name, problem },
        }
    }
}
