//! The jobs that timers run beside the service: their settings, and what is known of their runs.
//!
//! The commands that do the work are in the binary. The service only reports a job that has stopped
//! succeeding, so that `jeton status`, the pages and the metrics agree on that.
//!
//! ```text
//! settings  [alerts], [backup] and [staff]
//! runs      the lock of each job, and the result of its last run
//! overdue   decides when a job is a problem
//! ```

mod overdue;
mod runs;
mod settings;

use std::time::Duration;

pub use self::overdue::JobState;
pub use self::runs::{JobFailure, JobRun, JobRuns, LastRun};
pub use self::settings::{AlertSettings, BackupSettings, JobSettings, StaffSettings};

/// A job that a section of `jeton.toml` configures.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Job {
    Alerts,
    Backup,
    Staff,
}

impl Job {
    pub const ALL: [Self; 3] = [Self::Alerts, Self::Backup, Self::Staff];

    /// Returns the name of its section, which is also in the names of its units and files.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Alerts => "alerts",
            Self::Backup => "backup",
            Self::Staff => "staff",
        }
    }

    pub const fn command(self) -> &'static str {
        match self {
            Self::Alerts => "jeton status --mail",
            Self::Backup => "jeton backup",
            Self::Staff => "jeton staff --yes",
        }
    }

    /// Returns the package's timer.
    pub const fn timer(self) -> &'static str {
        match self {
            Self::Alerts => "jeton-alerts.timer",
            Self::Backup => "jeton-backup.timer",
            Self::Staff => "jeton-staff.timer",
        }
    }

    /// Returns the time between two runs of that timer.
    pub const fn period(self) -> Duration {
        match self {
            Self::Alerts => Duration::from_mins(5),
            Self::Backup | Self::Staff => Duration::from_hours(24),
        }
    }
}
