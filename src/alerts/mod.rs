//! `jeton status --mail`: tells the administrators of the problems that `jeton status` prints.
//!
//! It runs outside the service, so that it can report the service's death. Start reading at
//! [`AlertMemory::observe`].
//!
//! ```text
//! news     decides what is worth an email
//! wording  writes that email
//! ```

mod news;
#[cfg(test)]
mod tests;
mod wording;

use jeton_api::json::people::ProblemInfo;
use jeton_core::failure::Failure;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::problem::{Level, Problem, ProblemName};
use jeton_core::token::UnixSeconds;
use jeton_service::jobs::{AlertSettings, Job, JobRun};
use jeton_service::node::config::Config;
use serde::{Deserialize, Serialize};

use self::news::{AlertMemory, Observation};
use crate::client::heartbeat::Heartbeat;
use crate::diagnose::overview::NoOverview;
use crate::mailing::notices::{self, AdminMailer};

/// For how many seconds no login is tried after a refused one. 288 a day may lock the mailbox.
const LOGIN_PAUSE_S: u64 = 3_600;

/// What one run leaves for the next.
#[derive(Default, Deserialize, Serialize)]
struct RunMemory {
    problems: AlertMemory,
    /// When the mail server last refused the login, and its answer.
    refused_login: Option<(UnixSeconds, String)>,
}

/// Makes one run with the problems that `find` returns. Returns the subject of its email, if it has sent
/// one.
pub(crate) fn run(
    config: &Config,
    find: impl FnOnce() -> Result<Vec<ProblemInfo>, NoOverview>,
) -> Result<Option<String>, Failure> {
    let settings = config.jobs.alerts.as_ref().ok_or_else(|| config.missing("alerts.to"))?;
    let run = config.job_runs().begin(Job::Alerts)?;
    let observed = observation(find(), &settings.ignore);
    let result = tell(config, settings, &run, &observed);
    run.finish(result, SystemClock.now())
}

fn observation(found: Result<Vec<ProblemInfo>, NoOverview>, ignored: &[String]) -> Observation<'_> {
    match found {
        Ok(problems) => Observation { problems, is_complete: true, ignored },
        Err(NoOverview { failure, obstacles }) => {
            let unknown =
                Problem::from_failure(Level::Fault, &failure).named(ProblemName::StatusUnknown);
            let known = obstacles.iter().map(|known| known.to_info());
            let problems = [unknown.into()].into_iter().chain(known).collect();
            Observation { problems, is_complete: false, ignored }
        }
    }
}

fn tell(
    config: &Config,
    settings: &AlertSettings,
    run: &JobRun,
    observed: &Observation<'_>,
) -> Result<Option<String>, Failure> {
    let subject = if settings.to.is_empty() { None } else { email_news(config, run, observed)? };
    // Without emails, a missing heartbeat is the only way to report an error.
    let is_all_told = !settings.to.is_empty() || !observed.has_error();
    if let Some(file) = settings.heartbeat_url_file.as_deref().filter(|_| is_all_told) {
        Heartbeat::read(file)?.send()?;
    }
    Ok(subject)
}

/// Sends the email that is due, if any, and returns its subject.
fn email_news(
    config: &Config,
    run: &JobRun,
    observed: &Observation<'_>,
) -> Result<Option<String>, Failure> {
    let (mut memory, now): (RunMemory, _) = (run.recall(), SystemClock.now());
    let news = memory.problems.observe(observed, now);
    run.remember(&memory)?;
    if news.is_empty() {
        return Ok(None);
    }
    if let Some((at, answer)) = &memory.refused_login
        && (*at..at.plus(LOGIN_PAUSE_S)).contains(&now)
    {
        let hint = format!(
            "correct the login, and check it with `jeton mail test`. The alerts try it again at {}",
            at.plus(LOGIN_PAUSE_S)
        );
        return Err(Failure::say(format!("an alert is waiting, because {answer}"), hint));
    }

    let notice = wording::email(&notices::machine_name(config), &news);
    let sent = AdminMailer::open(config)?.send(&notice);
    match &sent {
        Ok(_) => memory.problems.mark_sent(&news, now),
        Err(error) if error.is_login_refused => {
            memory.refused_login = Some((now, error.what.clone()));
        }
        Err(_) => {}
    }
    run.remember(&memory)?;
    // The other recipients have the email, so it is not sent again for one that has refused it.
    match sent?.into_iter().next() {
        Some(refusal) => Err(refusal.into()),
        None => Ok(Some(notice.subject)),
    }
}
