//! The service's overview with this machine's own problems, for `jeton status` and the alerts.

use jeton_api::json::people::Overview;
use jeton_core::failure::Failure;
use jeton_service::node::config::Config;

use super::problems::{self, Asker, KnownProblem, ServiceProblems};
use crate::client::{AdminClient, ClientError, START_HINT};
use crate::recovery::damaged_ledger;

/// Why there is no overview.
pub(crate) struct NoOverview {
    pub(crate) failure: Failure,
    /// If the service does not run: the machine's problems that may be the cause, such as an expired CA.
    pub(crate) obstacles: Vec<KnownProblem>,
}

impl From<Failure> for NoOverview {
    fn from(failure: Failure) -> Self {
        Self { failure, obstacles: Vec::new() }
    }
}

/// Asks the service of `config` for the overview at `route`, and adds the problems of this machine.
pub(crate) fn of_this_machine(
    config: &Config,
    node: &AdminClient,
    route: &str,
) -> Result<Overview, NoOverview> {
    let mut overview: Overview = match node.get(route) {
        Ok(overview) => overview,
        Err(error @ ClientError::Unreachable { .. }) => {
            return Err(without_service(config, &error));
        }
        Err(error) => return Err(Failure::from(error).into()),
    };
    let answer = ServiceProblems {
        problems: overview.problems,
        links: overview.links,
        server_count: overview.servers.len(),
    };
    let diagnosis = problems::collect(config, Asker::Status(answer));
    overview.problems = diagnosis.problems.iter().map(KnownProblem::to_info).collect();
    overview.links = diagnosis.links;
    Ok(overview)
}

fn without_service(config: &Config, error: &ClientError) -> NoOverview {
    let mut obstacles =
        problems::collect(config, Asker::Status(ServiceProblems::default())).into_obstacles();
    obstacles.retain(|known| known.problem.name.is_some());
    let hint = format!("{START_HINT}. If it does not start, `jeton doctor` finds the cause");
    let failure = damaged_ledger::diagnose(config).unwrap_or_else(|| Failure::new(error, hint));
    NoOverview { failure, obstacles }
}
