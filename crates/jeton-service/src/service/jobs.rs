//! What the service knows about the jobs of its machine.

use std::fmt;
use std::sync::{Arc, OnceLock};

use arc_swap::ArcSwap;

use crate::jobs::{Job, JobRuns, JobSettings, LastRun};

/// The jobs that `jeton.toml` configures.
#[derive(Debug, Default)]
pub(crate) struct ConfiguredJobs {
    source: OnceLock<JobSource>,
    settings: ArcSwap<JobSettings>,
}

struct JobSource {
    runs: JobRuns,
    /// Returns `None` if the configuration cannot be read now.
    read_settings: Box<dyn Fn() -> Option<JobSettings> + Send + Sync>,
}

impl fmt::Debug for JobSource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.runs.fmt(f)
    }
}

impl ConfiguredJobs {
    /// Sets where the runs and the settings come from, which only a restart changes.
    pub(crate) fn follow(
        &self,
        runs: JobRuns,
        read_settings: impl Fn() -> Option<JobSettings> + Send + Sync + 'static,
    ) {
        self.source.get_or_init(|| JobSource { runs, read_settings: Box::new(read_settings) });
        self.reread_settings();
    }

    /// Reads the settings again. Each overview does that, because a job runs with a new section at
    /// once, and its problems must not wait for a reload.
    pub(crate) fn reread_settings(&self) {
        if let Some(settings) = self.source.get().and_then(|source| (source.read_settings)()) {
            self.settings.store(Arc::new(settings));
        }
    }

    pub(super) fn settings(&self) -> Arc<JobSettings> {
        self.settings.load_full()
    }

    pub(super) fn last_run(&self, job: Job) -> Option<LastRun> {
        self.source.get()?.runs.last(job)
    }
}
