//! Finds out what takes long: it needs the view of all users, or a look at files.
//!
//! An administrator who asks gets a survey of their own. The metrics and `jeton healthcheck` ask
//! often, and get the last one that the service has made in the background.

use std::sync::Arc;
use std::time::Duration;

use jeton_access::access::TunnelLists;
use jeton_access::people::People;
use jeton_access::people::findings::check_people;
use jeton_core::os::file_version::FileWatch;
use jeton_core::problem::{Problem, ProblemName};
use jeton_core::token::UserName;
use jeton_ledger::WatchTopic;
use jeton_net::wake;
use jeton_openvpn::findings::VpnFinding;
use tokio::task::spawn_blocking;
use tokio::time::{Instant, sleep, timeout};

use super::disks;
use super::survey::{Survey, SurveyFor};
use crate::jobs::Job;
use crate::service::Service;

/// The bounds of the pause between two surveys in the background.
const PAUSE_MIN: Duration = Duration::from_secs(5);
const PAUSE_MAX: Duration = Duration::from_mins(10);

/// Within these bounds, a pause is this many times as long as a survey, because downloads come first.
const PAUSE_FACTOR: u32 = 200;

/// How long a request waits for changed files to be compared. A command gives up on the notice after
/// one second.
const COMPARED_WITHIN: Duration = Duration::from_millis(500);

impl Service {
    /// Returns a survey for an overview, for which the sign-in provider was asked, too.
    pub(crate) async fn full_survey(
        &self,
        people: &People,
        provider_error: Option<String>,
        asker: SurveyFor,
    ) -> Survey {
        self.wait_for_current_findings().await;
        let people_findings = Some(check_people(people, &self.people_sources.settings.load()));
        let (lists, running_job) = match asker {
            SurveyFor::Administrator => (TunnelLists::Fresh, None),
            SurveyFor::Alerts => (TunnelLists::Recent, Some(Job::Alerts)),
        };
        let faults = self.access.problems(people, lists).await;
        self.jobs.reread_settings();
        let job_problems = self.job_problems(running_job);
        Survey {
            people_findings,
            provider_error,
            job_problems,
            ..self.survey(people, faults).await
        }
    }

    /// Waits for the next comparison if a file has changed since an error was found, because that
    /// change may have fixed it.
    pub(super) async fn wait_for_current_findings(&self) {
        if !self.findings.load().iter().any(VpnFinding::is_fault) {
            return;
        }
        let mut compared = self.compared_files.subscribe();
        let current =
            compared.wait_for(|files| !files.as_ref().is_some_and(FileWatch::has_changed));
        // After that time, the last findings are the best answer.
        let _ = timeout(COMPARED_WITHIN, current).await;
    }

    /// Repeats the survey in the background after each change. Never returns.
    pub(crate) async fn keep_surveying(&self) {
        let mut changes = self.ledger.watch(WatchTopic::Access);
        let mut lists = self.people_sources.connections.watch();
        let mut files = self.access.machine.watch();
        let mut took_before = Duration::ZERO;
        loop {
            // The node's own look at the users, on which a survey builds, comes first.
            sleep(PAUSE_MIN).await;
            changes.mark_unchanged();
            lists.mark_unchanged();
            files.mark_unchanged();

            let begun = Instant::now();
            self.renew_survey().await;

            // A single slow survey causes no long pause.
            let took = begun.elapsed();
            let pause = (took.min(took_before) * PAUSE_FACTOR).min(PAUSE_MAX);
            sleep(pause.saturating_sub(PAUSE_MIN)).await;
            took_before = took;

            tokio::select! {
                _ = wake::changed(&mut changes, wake::SLOW_RECHECK) => {}
                () = wake::next(&mut lists) => {}
                () = wake::next(&mut files) => {}
                () = self.disks_changed() => {}
            }
        }
    }

    /// Replaces the latest survey.
    pub(super) async fn renew_survey(&self) {
        // A node that is cut off may not know that a user was unblocked.
        if self.ledger.status().staleness.is_stale() {
            self.surveys.latest.store(Arc::default());
        } else if let Ok(people) = self.access.people_with_problems().await {
            let faults = self.access.unasked_problems(&people).await;
            let job_problems = self.job_problems(None);
            let survey = Survey { job_problems, ..self.survey(&people, faults).await };
            self.surveys.latest.store(Arc::new(survey));
        }
    }

    /// Completes when a disk has become full, or has room again. No event tells that.
    async fn disks_changed(&self) {
        while self.full_disks().await == self.surveys.latest.load().full_disks {
            sleep(wake::RECHECK).await;
        }
    }

    async fn survey(&self, people: &People, faults: Vec<(Option<UserName>, Problem)>) -> Survey {
        self.note_device_connections(people).await;

        let mut user_problems: Vec<_> = faults.into_iter().map(|(_, fault)| fault).collect();
        let remedy = "check `pki` in [openvpn], and run `jeton config grant` as root";
        let unreadable = ProblemName::PkiUnreadable;
        if !unreadable.is_among(&self.people_sources.settings.load().ignore) {
            let warning = |doubt| Problem::warning(doubt).named(unreadable).with_remedy(remedy);
            user_problems.extend(people.pki_doubts.iter().map(warning));
        }
        Survey { user_problems, full_disks: self.full_disks().await, ..Survey::default() }
    }

    async fn full_disks(&self) -> Vec<Problem> {
        let dirs = self.surveys.written_dirs.load_full();
        spawn_blocking(move || disks::full_disks(&dirs)).await.unwrap_or_default()
    }
}
