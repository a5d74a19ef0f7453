//! Decides whether a configured job has stopped succeeding. Pure.

use jeton_core::problem::{Problem, ProblemName, Topic};
use jeton_core::token::UnixSeconds;

use super::Job;
use super::runs::JobFailure;

/// For how many seconds after a boot the timers may still be catching up.
const AFTER_BOOT_S: u64 = 3_600;

/// What is known of one configured job.
#[derive(Clone, Debug)]
pub struct JobState {
    pub job: Job,
    pub succeeded_at: Option<UnixSeconds>,
    /// Why its last run since the boot has failed, if it has.
    pub failure: Option<JobFailure>,
}

impl JobState {
    /// Returns `job-overdue` if the job has never succeeded, or not for two of its periods.
    pub fn overdue(&self, now: UnixSeconds, uptime_s: u64) -> Option<Problem> {
        let Self { job, succeeded_at, failure } = self;
        let is_recent = |at: UnixSeconds| now <= at.plus(2 * job.period().as_secs());
        if uptime_s < AFTER_BOOT_S || succeeded_at.is_some_and(is_recent) {
            return None;
        }

        let (command, timer) = (job.command(), job.timer());
        let mut cause = match (succeeded_at, job) {
            (Some(at), _) => format!("`{command}` has not succeeded since {at}"),
            // Its runs are noted only in memory.
            (None, Job::Alerts) => format!("`{command}` has not succeeded since the boot"),
            (None, _) => format!("`{command}` has never succeeded"),
        };
        let journal = format!("`journalctl --unit jeton-{}`", job.name());
        let remedy = match failure {
            Some(JobFailure { reason, hint }) => {
                cause = format!("{cause}: {reason}");
                format!("{hint}. {journal} shows the runs of {timer}")
            }
            None => format!(
                "run `{command}` once, and `systemctl enable --now {timer}`; {journal} shows its \
                 runs. Without systemd, see \"Run it unattended\" in the manual"
            ),
        };
        let problem = Problem::fault(cause).named(ProblemName::JobOverdue).with_remedy(remedy);
        Some(problem.about(Topic::Section(job.name())))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: UnixSeconds = UnixSeconds::new(1_800_000_000);
    const DAY: u64 = 86_400;

    #[test]
    fn a_job_is_overdue_after_two_periods_but_not_in_the_first_hour_after_a_boot() {
        for (job, age_s, uptime_s, is_overdue) in [
            (Job::Backup, None, 3_600, true),
            (Job::Backup, None, 3_599, false),
            (Job::Backup, Some(2 * DAY), DAY, false),
            (Job::Backup, Some(2 * DAY + 1), DAY, true),
            (Job::Backup, Some(9 * DAY), 60, false),
            (Job::Alerts, Some(600), DAY, false),
            (Job::Alerts, Some(601), DAY, true),
        ] {
            let succeeded_at = age_s.map(|age| NOW.minus(age));
            let problem = JobState { job, succeeded_at, failure: None }.overdue(NOW, uptime_s);
            assert_eq!(problem.is_some(), is_overdue, "{job:?} {age_s:?} {uptime_s}");
        }
    }

    #[test]
    fn the_hint_names_the_timer_and_repeats_the_last_failure() {
        let state = JobState { job: Job::Backup, succeeded_at: None, failure: None };
        let text = state.overdue(NOW, DAY).unwrap().to_string();
        assert!(
            text.contains("enable --now jeton-backup.timer`; `journalctl --unit jeton-backup`")
        );

        let failure = JobFailure { reason: "the key is locked".into(), hint: "unlock it".into() };
        let text =
            JobState { failure: Some(failure), ..state }.overdue(NOW, DAY).unwrap().to_string();
        assert!(
            text.contains("never succeeded: the key is locked: unlock it. `journalctl"),
            "{text}"
        );
    }
}
