//! Decides how long a service that has just started waits for `jeton enforce`.
//!
//! After a boot, systemd starts `jeton enforce` after the service, and sometimes much later. Neither
//! the silence in between nor the service's own lack of permissions means that anything is wrong.

use std::time::Duration;

use jeton_api::json::enforcement::ReportWriter;

use super::confirmation::SILENT_AFTER_S;

/// How long to wait if no report shows that `jeton enforce` is in use.
const GRACE: Duration = Duration::from_secs(5);

/// Returns `true` if the service holds back its own fault at a server whose last report is by `writer`.
pub(super) fn awaits_enforcer(
    writer: Option<ReportWriter>,
    is_root: bool,
    uptime: Duration,
) -> bool {
    match writer {
        // Only root can take over. Any other user would replace the silence of `jeton enforce`,
        // which names the real cause, by a lack of permissions.
        Some(ReportWriter::Enforce) => !is_root || uptime < GRACE,
        Some(ReportWriter::Service) => false,
        // This is the first start, or the first after an upgrade.
        None => !is_root && uptime < GRACE,
    }
}

/// Returns `true` if the silence of a server whose last report is by `writer` is no error yet.
pub(super) fn excuses_silence(writer: Option<ReportWriter>, uptime: Duration) -> bool {
    match writer {
        // It could not report while the service was down, so its time begins with the start.
        Some(ReportWriter::Enforce) => uptime.as_secs() <= SILENT_AFTER_S,
        Some(ReportWriter::Service) | None => uptime < GRACE,
    }
}

#[cfg(test)]
mod tests {
    use super::ReportWriter::{Enforce, Service};
    use super::*;

    #[test]
    fn an_unprivileged_service_never_replaces_the_report_of_root_by_a_fault() {
        for (writer, is_root, seconds, waits) in [
            (Some(Enforce), false, 3_600, true),
            (Some(Enforce), true, 4, true),
            (Some(Enforce), true, 5, false),
            (Some(Service), false, 0, false),
            (None, false, 4, true),
            (None, false, 5, false),
            (None, true, 0, false),
        ] {
            let uptime = Duration::from_secs(seconds);
            assert_eq!(awaits_enforcer(writer, is_root, uptime), waits, "{writer:?} {seconds}");
        }
    }

    #[test]
    fn a_late_enforcer_gets_as_long_as_a_running_one() {
        for (writer, seconds, is_excused) in [
            (Some(Enforce), 30, true),
            (Some(Enforce), 31, false),
            (Some(Service), 5, false),
            (None, 4, true),
            (None, 5, false),
        ] {
            let uptime = Duration::from_secs(seconds);
            assert_eq!(excuses_silence(writer, uptime), is_excused, "{writer:?} {seconds}");
        }
    }
}
