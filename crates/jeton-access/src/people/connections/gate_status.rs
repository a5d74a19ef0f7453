//! Keeps when each device was last connected, if `gate.status` is set. The ledger has only one time a
//! day, and none for a device that shares its name with its user.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use jeton_core::os::{durable, input};
use jeton_ledger::Ledger;
use jeton_net::wake;
use tokio::task::spawn_blocking;
use tokio::time::{Instant, sleep};

use super::table::ConnectionTable;
use crate::activity::Activity;

/// The shortest time between two looks at the lists, each of which visits all devices.
const PAUSE: Duration = Duration::from_secs(5);

/// How often to save when devices were last connected, besides when the node stops. After a
/// crash, the status file has those that are still connected, so at most this much is lost for
/// others.
const SAVE: Duration = Duration::from_mins(10);

/// Notes in `activity` which devices the `connections` list. Never returns.
pub async fn watch(
    connections: &ConnectionTable,
    has_plain_names: bool,
    activity: &Arc<Activity>,
    ledger: &dyn Ledger,
    dir: &Path,
) {
    if has_plain_names {
        tracing::info!(
            "the status file names users, not devices: a user with several has no last connection"
        );
    }
    // Without the file, the times are unknown until the next connection.
    activity.last_seen.restore(&input::text(&saved_in(dir), input::LIST_MAX).unwrap_or_default());
    let mut lists = connections.watch();
    let mut saved_at = Instant::now();
    loop {
        // Each list that has a name gives it a new time.
        let clients = connections.names();
        let latest = clients.last_listed.values().copied().max().unwrap_or_default();
        let listed =
            clients.last_listed.iter().filter(|(_, at)| latest <= at.plus(PAUSE.as_secs()));
        let names: Vec<_> = listed.map(|(name, _)| name.clone()).collect();
        activity.last_seen.note(&names, latest);
        if has_plain_names && !names.is_empty() {
            let (activity, state) = (Arc::clone(activity), ledger.copy().state);
            let note =
                move || activity.last_seen.note_users(&names, latest, state.downloads().iter());
            // It fails only if the node stops.
            let _ = spawn_blocking(note).await;
        }

        if saved_at.elapsed() >= SAVE {
            save(activity, ledger, dir).await;
            saved_at = Instant::now();
        }
        sleep(PAUSE).await;
        wake::changed(&mut lists, SAVE).await;
    }
}

/// Saves when devices were last connected, without the devices that the ledger has forgotten.
pub async fn save(activity: &Arc<Activity>, ledger: &dyn Ledger, dir: &Path) {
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
    if let Ok(Err(error)) = spawn_blocking(save).await {
        tracing::warn!(%error, "cannot save when devices were last connected");
    }
}

/// Returns where the times are saved: beside the ledger, the one directory that each node can write
/// to and that others cannot read, because the file has the names of users.
fn saved_in(dir: &Path) -> PathBuf {
    dir.join("last-seen")
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::os::unix::fs::PermissionsExt as _;

    use jeton_api::json::connections::{ConnectionReport, Tunnel};
    use jeton_core::os::clock::ManualClock;
    use jeton_core::token::UnixSeconds;
    use jeton_ledger::volatile::VolatileLedger;
    use tokio::time::timeout;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn notes_the_clients_of_the_latest_lists() {
        let (temp, start) = (tempfile::tempdir().unwrap(), UnixSeconds::default());
        let ledger = VolatileLedger::new(start, Arc::new(ManualClock::at(start)));
        let (activity, connections) = (Arc::<Activity>::default(), ConnectionTable::default());
        let mut task = Box::pin(watch(&connections, false, &activity, &ledger, temp.path()));
        for (name, at) in [("alice", 60), ("bob", 120)] {
            let tunnels = Some(vec![Tunnel::named(name)]);
            connections.store(ConnectionReport { tunnels, ..Default::default() }, start.plus(at));
            timeout(2 * PAUSE, &mut task).await.unwrap_err();
        }
        let times = ["alice", "bob"].map(|name| activity.last_seen.of_name(name));
        assert_eq!(times, [Some(start.plus(60)), Some(start.plus(120))]);
    }

    #[tokio::test(start_paused = true)]
    async fn reads_what_was_saved_and_saves_what_the_ledger_knows() {
        let temp = tempfile::tempdir().unwrap();
        let saved = saved_in(temp.path());
        fs::write(&saved, "9 alice.0a1b2c3d\n").unwrap();
        let ledger = VolatileLedger::new(
            UnixSeconds::default(),
            Arc::new(ManualClock::at(UnixSeconds::default())),
        );
        let (activity, connections) = (Arc::default(), ConnectionTable::default());
        for (time, expected) in [(SAVE / 2, "9 alice.0a1b2c3d\n"), (SAVE * 2, "")] {
            timeout(time, watch(&connections, false, &activity, &ledger, temp.path()))
                .await
                .unwrap_err();
            assert_eq!(fs::read_to_string(&saved).unwrap(), expected);
        }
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
