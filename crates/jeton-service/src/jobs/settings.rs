//! The sections of the jobs. They belong to one machine, so nodes neither copy nor compare them.

use std::num::NonZeroU32;
use std::path::PathBuf;

use jeton_core::text::mail_address::MailAddress;

use super::Job;

/// The settings of each job that is configured.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct JobSettings {
    pub alerts: Option<AlertSettings>,
    pub backup: Option<BackupSettings>,
}

/// `[alerts]`, which has recipients, a heartbeat, or both.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct AlertSettings {
    pub to: Vec<MailAddress>,
    /// The file with the URL that each good run requests. The URL is a secret.
    pub heartbeat_url_file: Option<PathBuf>,
    /// The names of the problems that cause no alert.
    pub ignore: Vec<String>,
}

/// `[backup]`.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct BackupSettings {
    /// The directory. Only the job opens it, because a network file system may hang.
    pub to: PathBuf,
    /// How many complete backups of this machine stay there.
    pub keep: NonZeroU32,
}

impl JobSettings {
    /// Returns the jobs that are configured.
    pub fn jobs(&self) -> impl Iterator<Item = Job> {
        Job::ALL.into_iter().filter(|job| match job {
            Job::Alerts => self.alerts.is_some(),
            Job::Backup => self.backup.is_some(),
        })
    }
}
