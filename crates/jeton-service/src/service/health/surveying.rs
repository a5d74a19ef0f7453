//! Finds out what takes long: it needs the view of all users, or a look at files.
//!
//! An administrator who asks gets a survey of their own. The metrics and `jeton healthcheck` ask
//! often, and get the last one that the service has made in the background.

use std::sync::Arc;
use std::time::Duration;

use jeton_core::problem::Problem;
use jeton_core::token::UserName;
use tokio::task::spawn_blocking;
use tokio::time::{Instant, sleep};

use super::disks;
use super::survey::Survey;
use crate::people::findings::check_people;
use crate::people::{People, ViewOf, ViewScope};
use crate::service::{Service, ServiceError};

/// The bounds of the pause between two surveys in the background.
const PAUSE_MIN: Duration = Duration::from_secs(5);
const PAUSE_MAX: Duration = Duration::from_secs(600);

/// Within these bounds, a pause is this many times as long as a survey, because downloads come first.
const PAUSE_FACTOR: u32 = 200;

impl Service {
    /// Returns a survey for an administrator, for whom the sign-in provider was asked, too.
    pub(crate) async fn full_survey(
        &self,
        people: &People,
        provider_error: Option<String>,
    ) -> Survey {
        let people_findings =
            Some(check_people(people, &self.people_sources.settings.load().ignore));
        let faults = self.access_faults(people).await;
        Survey { people_findings, provider_error, ..self.survey(people, faults).await }
    }

    /// Repeats the survey in the background. Never returns.
    pub(crate) async fn keep_surveying(&self) {
        let mut took_before = Duration::ZERO;
        loop {
            sleep(PAUSE_MIN).await;
            let begun = Instant::now();
            // A survey closes the tunnels of blocked users, and a stale node may be wrong about them.
            if self.ledger.status().staleness.is_stale() {
                self.surveys.latest.store(Arc::default());
            } else if let Ok(people) = self.people_to_survey().await {
                let faults = self.unasked_access_faults(&people).await;
                self.surveys.latest.store(Arc::new(self.survey(&people, faults).await));
            }

            // A single slow survey causes no long pause.
            let took = begun.elapsed();
            let pause = (took.min(took_before) * PAUSE_FACTOR).min(PAUSE_MAX);
            sleep(pause.saturating_sub(PAUSE_MIN)).await;
            took_before = took;
        }
    }

    /// Returns a new view of the users who may have faults, by the node's last look at all users.
    async fn people_to_survey(&self) -> Result<People, ServiceError> {
        let of = ViewOf::users(&self.people_sources.summary.load().may_have_faults);
        self.people_of(ViewScope::Devices, of).await
    }

    async fn survey(&self, people: &People, faults: Vec<(Option<UserName>, Problem)>) -> Survey {
        self.note_device_connections(people).await;

        let mut user_problems: Vec<_> = faults.into_iter().map(|(_, fault)| fault).collect();
        let remedy = "check `pki` in [openvpn], and run `jeton config grant` as root";
        for doubt in &people.pki_doubts {
            user_problems.push(Problem::warning(doubt).named("pki-unreadable").with_remedy(remedy));
        }

        let dirs = self.surveys.written_dirs.load_full();
        let full_disks = spawn_blocking(move || disks::full_disks(&dirs)).await.unwrap_or_default();
        Survey { user_problems, full_disks, ..Survey::default() }
    }
}
