//! The sections of the jobs. They belong to one machine, so nodes neither copy nor compare them.

use std::num::NonZeroU32;
use std::path::PathBuf;
use std::time::Duration;

use jeton_core::text::mail_address::MailAddress;
use jeton_core::token::UserName;
use jeton_tables::staff_table::StaffColumns;
use jeton_tables::{OptionStyle, TableOptions};

use super::Job;

/// The settings of each job that is configured.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct JobSettings {
    pub alerts: Option<AlertSettings>,
    pub backup: Option<BackupSettings>,
    pub staff: Option<StaffSettings>,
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

/// `[staff]`.
#[derive(Clone, Debug, Eq, PartialEq)]
#[expect(clippy::struct_excessive_bools, reason = "each is a setting of its own")]
pub struct StaffSettings {
    pub file: PathBuf,
    pub keep: Vec<UserName>,
    pub invite: bool,
    pub block_missing: bool,
    /// `None` for a list that is edited by hand.
    pub max_age: Option<Duration>,
    pub start_date_column: Option<String>,
    pub user_column: Option<String>,
    pub drop_domain: bool,
    pub no_header: bool,
    pub worksheet: Option<String>,
    pub columns: StaffColumns,
}

impl StaffSettings {
    /// Returns how to read the list.
    pub fn table_options(&self) -> TableOptions<'static> {
        TableOptions {
            user_column: self.user_column.clone(),
            has_no_header: self.no_header,
            worksheet: self.worksheet.clone(),
            drops_domain: self.drop_domain,
            staff_columns: self.columns.clone(),
            style: OptionStyle::Settings,
            ..TableOptions::default()
        }
    }
}

impl JobSettings {
    /// Returns the jobs that are configured.
    pub fn jobs(&self) -> impl Iterator<Item = Job> {
        Job::ALL.into_iter().filter(|job| match job {
            Job::Alerts => self.alerts.is_some(),
            Job::Backup => self.backup.is_some(),
            Job::Staff => self.staff.is_some(),
        })
    }
}
