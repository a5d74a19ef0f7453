//! The problems of the jobs that timers run on this machine.

use jeton_access::people::staff;
use jeton_api::json::people::AlertOverview;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::problem::Problem;
use jeton_ledger::raft::DailyBackups;

use crate::jobs::{Job, JobState};
use crate::service::state::Service;

impl Service {
    /// Returns the problems of the jobs, except that the job which `is_asking` is overdue.
    pub(super) fn job_problems(&self, is_asking: Option<Job>) -> Vec<Problem> {
        let (settings, ledger) = (self.jobs.settings(), self.ledger.copy().state);
        let mut problems = Vec::new();
        if let Some(settings) = &settings.staff {
            problems.extend(staff::report::problems(&ledger, &settings.keep));
        }
        for job in settings.jobs().filter(|job| Some(*job) != is_asking) {
            let last = self.jobs.last_run(job);
            let succeeded_at = match job {
                Job::Alerts => last.as_ref().and_then(|run| run.succeeded_at),
                Job::Backup => self.backups.get().and_then(DailyBackups::last_scheduled_archive),
                // A refused list is the cause, and is a problem already.
                Job::Staff if ledger.staff().refusal().is_some() => continue,
                Job::Staff => ledger.staff().succeeded_at(),
            };
            let state = JobState { job, succeeded_at, failure: last.and_then(|run| run.failure) };
            problems.extend(state.overdue(self.now(), SystemClock.uptime().as_secs()));
        }
        problems
    }

    pub(in crate::service) fn alert_overview(&self) -> Option<AlertOverview> {
        let settings = self.jobs.settings();
        let alerts = settings.alerts.as_ref()?;
        Some(AlertOverview {
            to: alerts.to.clone(),
            has_heartbeat: alerts.heartbeat_url_file.is_some(),
            last_run: self.jobs.last_run(Job::Alerts).map(|run| run.at),
        })
    }
}
