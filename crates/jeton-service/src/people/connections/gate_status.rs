//! The status file of the OpenVPN server on this machine, which says which devices are connected.

use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use std::{fs, io};

use jeton_core::os::{durable, input};
use jeton_core::token::UnixSeconds;
use jeton_ledger::Ledger;
use jeton_openvpn::server::admitted_clients;
use tokio::time::{Instant, sleep};

use crate::activity::Activity;

/// How often to read the file. By default, OpenVPN writes it every 60 seconds.
const CHECK: Duration = Duration::from_secs(10);

/// How often to save when devices were last connected, besides when the node stops. After a
/// crash, the status file has those that are still connected, so at most this much is lost for
/// others.
const SAVE: Duration = Duration::from_secs(600);

/// Notes in `activity` which devices are connected, according to the file at `status`. Never
/// returns.
pub(crate) async fn watch(
    status: &Path,
    has_plain_names: bool,
    activity: &Arc<Activity>,
    ledger: &dyn Ledger,
    dir: &Path,
) {
    if has_plain_names {
        tracing::info!(target: "jeton::node::vpn_status", "the status file names users, not devices: a user with several has no last connection");
    }
    // Without the file, the times are unknown until the next connection.
    activity.last_seen.restore(&input::text(&saved_in(dir), input::LIST_MAX).unwrap_or_default());
    let mut noted = None;
    let mut saved_at = Instant::now();
    let mut is_failing = false;
    loop {
        let path = status.to_owned();
        match blocking(move || read(&path)).await {
            // The server may have stopped, so an unchanged file shows no new connection.
            Ok((_, written_at)) if noted == Some(written_at) => is_failing = false,
            Ok((text, written_at)) => {
                let clients = admitted_clients(&text).into_iter().flatten();
                let names: Vec<_> = clients.filter_map(|client| client.name).collect();
                activity.last_seen.note(&names, written_at);
                if has_plain_names {
                    let activity = Arc::clone(activity);
                    let state = ledger.copy().state;
                    let note = move || {
                        activity.last_seen.note_users(&names, written_at, state.downloads().iter());
                    };
                    // It fails only if the node stops.
                    let _ = tokio::task::spawn_blocking(note).await;
                }
                noted = Some(written_at);
                is_failing = false;
            }
            Err(error) if !is_failing => {
                let path = status.display();
                tracing::warn!(target: "jeton::node::vpn_status", %path, %error, "cannot read which devices are connected");
                is_failing = true;
            }
            Err(_) => {}
        }
        if saved_at.elapsed() >= SAVE {
            save(activity, ledger, dir).await;
            saved_at = Instant::now();
        }
        sleep(CHECK).await;
    }
}

/// Saves when devices were last connected, without the devices that the ledger has forgotten.
pub(crate) async fn save(activity: &Arc<Activity>, ledger: &dyn Ledger, dir: &Path) {
    // A node that is cut off may not know the latest devices, and would forget them.
    if ledger.status().staleness.is_stale() {
        return;
    }
    let activity = Arc::clone(activity);
    let state = ledger.copy().state;
    let path = saved_in(dir);
    let save = move || {
        let times = activity.last_seen.save(state.downloads());
        durable::replace(&path, 0o600, times.as_bytes())
    };
    if let Err(error) = blocking(save).await {
        tracing::warn!(target: "jeton::node::vpn_status", %error, "cannot save when devices were last connected");
    }
}

/// Returns the text of a status file, and when it was written. That time is in the file, too, but
/// in version 1 without its time zone.
fn read(path: &Path) -> io::Result<(String, UnixSeconds)> {
    let written_at = fs::metadata(path)?.mtime();
    let text = String::from_utf8_lossy(&input::bytes(path, input::LIST_MAX)?).into_owned();
    Ok((text, UnixSeconds::new(written_at.try_into().unwrap_or_default())))
}

/// Returns where the times are saved: beside the ledger, the one directory that each node can write
/// to and that others cannot read, because the file has the names of users.
fn saved_in(dir: &Path) -> PathBuf {
    dir.join("last-seen")
}

/// Runs `work` on a thread that may wait for a disk.
async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> io::Result<T> + Send + 'static,
) -> io::Result<T> {
    tokio::task::spawn_blocking(work).await.unwrap_or_else(|error| Err(io::Error::other(error)))
}

#[cfg(test)]
mod tests {
    use std::fs::File;
    use std::os::unix::fs::PermissionsExt as _;
    use std::time::UNIX_EPOCH;

    use jeton_core::os::clock::ManualClock;
    use jeton_ledger::volatile::VolatileLedger;
    use tokio::time::timeout;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn reads_what_was_saved_and_saves_what_the_ledger_knows() {
        let temp = tempfile::tempdir().unwrap();
        let saved = saved_in(temp.path());
        fs::write(&saved, "9 alice.0a1b2c3d\n").unwrap();
        let ledger = VolatileLedger::new(
            UnixSeconds::default(),
            Arc::new(ManualClock::at(UnixSeconds::default())),
        );
        let (activity, status) = (Arc::default(), temp.path().join("missing"));
        for (time, expected) in [(SAVE / 2, "9 alice.0a1b2c3d\n"), (SAVE * 2, "")] {
            timeout(time, watch(&status, false, &activity, &ledger, temp.path()))
                .await
                .unwrap_err();
            assert_eq!(fs::read_to_string(&saved).unwrap(), expected);
        }
    }

    #[test]
    fn the_time_is_that_of_the_last_write() {
        let temp = tempfile::tempdir().unwrap();
        let path = temp.path().join("status.log");
        assert!(read(&path).is_err());
        fs::write(&path, b"alice\xff").unwrap();
        let at = UNIX_EPOCH + Duration::from_secs(1_790_000_000);
        File::options().append(true).open(&path).unwrap().set_modified(at).unwrap();
        let (text, written_at) = read(&path).unwrap();
        assert_eq!((&*text, written_at), ("alice\u{fffd}", UnixSeconds::new(1_790_000_000)));
    }

    #[test]
    fn saves_over_an_older_and_over_an_unfinished_file() {
        let temp = tempfile::tempdir().unwrap();
        let path = saved_in(temp.path());
        fs::write(path.with_file_name(".last-seen.jeton-tmp"), "unfinished").unwrap();
        for text in ["1 alice.0a1b2c3d\n", ""] {
            durable::replace(&path, 0o600, text.as_bytes()).unwrap();
            assert_eq!(fs::read_to_string(&path).unwrap(), text);
        }
        assert_eq!(fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o600);
        assert_eq!(fs::read_dir(temp.path()).unwrap().count(), 1);
    }
}
