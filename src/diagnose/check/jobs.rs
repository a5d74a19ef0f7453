//! The files of the jobs, except `backup.to`, whose file system may hang.

use std::io::ErrorKind;

use jeton_core::os::{file_access, input};
use jeton_core::problem::{Level, Problem};
use jeton_core::text::shell;
use jeton_service::node::config::Config;

use crate::client::heartbeat::Heartbeat;

pub(super) fn heartbeat(config: &Config) -> Option<Problem> {
    let file = config.jobs.alerts.as_ref()?.heartbeat_url_file.as_deref()?;
    // Only root needs the file, and the service's user may run this check.
    if input::open(file).is_err_and(|error| error.kind() == ErrorKind::PermissionDenied) {
        return None;
    }
    if let Err(failure) = Heartbeat::read(file) {
        return Some(Problem::from_failure(Level::Fault, &failure));
    }
    file_access::is_readable_by_others(file, &config.users()).then(|| {
        Problem::warning("other users can read `alerts.heartbeat_url_file`")
            .with_remedy(format!("chmod 600 {}", shell::path(file)))
    })
}
