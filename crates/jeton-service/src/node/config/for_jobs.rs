//! How the jobs, and the service that watches them, read the configuration.

use std::path::Path;

use super::Config;
use super::document::Environment;
use super::error::ConfigError;
use crate::jobs::{AlertSettings, JobRuns, JobSettings};

impl Config {
    /// Loads as [`Config::load`] does, but accepts wrong settings as long as the alerts can report
    /// them. Each wrong setting has its default value.
    pub fn load_for_alerts(explicit: Option<&Path>) -> Result<Self, ConfigError> {
        let (config, faults) = Self::examine_if_safe(explicit)?;
        let can_tell = |alerts: &AlertSettings| alerts.to.is_empty() || config.mail.is_some();
        if faults.is_empty() || config.jobs.alerts.as_ref().is_some_and(can_tell) {
            return Ok(config);
        }
        Err(ConfigError::Faults { name: config.name(), faults })
    }

    /// Returns the locks and the last runs of the jobs of this configuration.
    pub fn job_runs(&self) -> JobRuns {
        JobRuns::of(self.file.as_deref().unwrap_or(&self.ledger.dir))
    }

    /// Returns a function that reads the present settings of the jobs. A wrong setting in another
    /// section does not keep it from that.
    pub(in crate::node) fn job_reader(&self) -> impl Fn() -> Option<JobSettings> + use<> {
        let (file, at_start) = (self.file.clone(), self.jobs.clone());
        let environment = Environment::from_variables(std::env::vars_os());
        move || match &file {
            Some(file) => Some(Self::examine(Some(file), &environment).ok()?.0.jobs),
            None => Some(at_start.clone()),
        }
    }
}
