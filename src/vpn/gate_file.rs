//! Keeps a file current that tells a VPN server on this machine which downloads are ended.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use tokio::time::{Instant, sleep};

use super::gate_faults::GateFaults;
use crate::ledger::{DownloadRules, Ledger};
use crate::os::file_version::FileVersion;

/// Calls `write`, which writes the file at `path`, when the rules change, when another program has
/// changed the file, and after each `refresh`. Looks for changes after each `check`, and then also
/// tries again what failed, which it notes in `faults`. Never returns.
pub(super) async fn keep(
    path: &Path,
    ledger: &dyn Ledger,
    faults: &GateFaults,
    (check, refresh): (Duration, Duration),
    write: impl AsyncFn(&DownloadRules) -> Result<(), String>,
) {
    let mut written = None;
    loop {
        // In this order, because the node may catch up in between.
        let (staleness, rules) = (ledger.status().staleness, ledger.download_rules());
        let is_current = |(last, at, file): &(_, Instant, _)| {
            Arc::ptr_eq(last, &rules) && at.elapsed() < refresh && *file == FileVersion::of(path)
        };
        if !written.as_ref().is_some_and(is_current) && !staleness.is_stale() {
            let result = write(&rules).await;
            let was_failing = faults.note(path, result.as_ref().err());
            if let Err(error) = result.as_ref()
                && !was_failing
            {
                let path = path.display();
                tracing::error!(target: "jeton::node::gate_file", %path, error, "cannot write which downloads are ended");
            }
            written = result.is_ok().then(|| (rules, Instant::now(), FileVersion::of(path)));
        }
        sleep(check).await;
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;
    use std::fs;

    use tokio::time::timeout;

    use super::*;
    use crate::ledger::volatile::VolatileLedger;
    use crate::os::clock::ManualClock;
    use crate::token::UnixSeconds;

    /// Installers of OpenVPN copy their own list over the server's when they revoke a user.
    #[tokio::test(start_paused = true)]
    async fn a_file_that_another_program_overwrites_is_written_again() {
        let clock = Arc::new(ManualClock::at(UnixSeconds::new(1_790_000_000)));
        let ledger = VolatileLedger::new(UnixSeconds::new(0), clock);
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("crl.pem");
        let writes = Cell::new(0);
        let write = async |_: &DownloadRules| {
            writes.set(writes.get() + 1);
            fs::write(&path, "ours").map_err(|error| error.to_string())
        };
        let second = Duration::from_secs(1);
        let faults = GateFaults::default();
        let mut keeping = Box::pin(keep(&path, &ledger, &faults, (second, 60 * second), write));
        assert!(timeout(5 * second, &mut keeping).await.is_err());
        fs::write(&path, "theirs").unwrap();
        assert!(timeout(5 * second, &mut keeping).await.is_err());
        assert_eq!((writes.get(), fs::read_to_string(&path).unwrap().as_str()), (2, "ours"));
    }

    #[tokio::test(start_paused = true)]
    async fn a_file_that_cannot_be_written_is_an_alarm_until_it_is() {
        let clock = Arc::new(ManualClock::at(UnixSeconds::new(1_790_000_000)));
        let (ledger, faults) =
            (VolatileLedger::new(UnixSeconds::new(0), clock), GateFaults::default());
        let (result, second) = (Cell::new(Ok(())), Duration::from_secs(1));
        let write = async |_: &DownloadRules| result.get().map_err(str::to_owned);
        let mut keeping =
            Box::pin(keep(Path::new("crl"), &ledger, &faults, (second, second), write));
        for (next, alarms) in [(Err("read-only"), 1), (Ok(()), 0)] {
            result.set(next);
            assert!(timeout(5 * second, &mut keeping).await.is_err());
            assert_eq!(faults.alarms().len(), alarms);
        }
    }

    /// Its age then says that rules may be missing.
    #[actix_web::test]
    async fn a_node_that_is_cut_off_leaves_the_file_as_it_is() {
        let clock = Arc::new(ManualClock::at(UnixSeconds::new(1_790_000_000)));
        let ledger = VolatileLedger::new(UnixSeconds::new(0), clock);
        let times = (Duration::from_millis(1), Duration::ZERO);
        for (cut_off, is_written) in [(60, false), (0, true)] {
            *ledger.cut_off.lock().unwrap() = Duration::from_secs(cut_off);
            let written = Cell::new(false);
            let write = async |_: &DownloadRules| {
                written.set(true);
                Ok(())
            };
            let faults = GateFaults::default();
            let keeping = keep(Path::new("rules"), &ledger, &faults, times, write);
            assert!(timeout(Duration::from_millis(50), keeping).await.is_err());
            assert_eq!(written.get(), is_written);
        }
    }
}
