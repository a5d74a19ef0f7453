//! Notices new OpenVPN processes without reading a file of every process on the machine.
//!
//! No event announces a new process, so root has to look every few seconds. A full search each time
//! would be most of the cost of an idle jeton.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::{Duration, Instant};

use super::entry::{ProcessId, ServerProcess, all_pids, is_named, read};
use super::launch::PROGRAM;

/// How long a new process may take until it executes OpenVPN. Only a full search finds a script that
/// replaces itself later than that.
const STARTING_MAX: Duration = Duration::from_secs(10);

/// Notices that an OpenVPN process of this machine starts or ends.
#[derive(Debug, Default)]
pub struct ProcessWatch {
    /// The result of the last search.
    known: Option<Vec<ProcessId>>,
    new_processes: NewProcesses,
}

impl ProcessWatch {
    /// Returns `true` at the first call, and if the processes differ from those at the last call.
    pub fn has_changed(&mut self) -> bool {
        let all_run = |known: &[ProcessId]| known.iter().all(|id| id.running().is_some());
        if !self.new_processes.include_openvpn() && self.known.as_deref().is_some_and(all_run) {
            return false;
        }
        let found = ServerProcess::configured_by(&[]);
        let before = self.known.replace(found.iter().map(|(process, _)| process.id()).collect());
        before != self.known
    }
}

/// Knows which processes have started recently.
#[derive(Debug, Default)]
pub struct NewProcesses {
    /// The id that the kernel had last assigned when the processes were listed.
    last_pid: Option<u32>,
    first_seen: BTreeMap<u32, Instant>,
}

impl NewProcesses {
    /// Returns `true` if a process that has started recently has OpenVPN's name.
    pub fn include_openvpn(&mut self) -> bool {
        self.update(last_pid(), all_pids, Instant::now())
            .into_iter()
            .any(|pid| is_named(pid, PROGRAM))
    }

    /// Returns the processes that are new at `now`. Calls `list` only if one may have started.
    fn update(
        &mut self,
        last_pid: Option<u32>,
        list: impl FnOnce() -> Vec<u32>,
        now: Instant,
    ) -> Vec<u32> {
        if last_pid.is_none() || last_pid != self.last_pid {
            let dated = |pid| (pid, self.first_seen.get(&pid).copied().unwrap_or(now));
            self.first_seen = list().into_iter().map(dated).collect();
            self.last_pid = last_pid;
        }
        let new = self.first_seen.iter().filter(|(_, seen_at)| now - **seen_at < STARTING_MAX);
        new.map(|(pid, _)| *pid).collect()
    }
}

/// Source: the last field of /proc/loadavg in proc(5).
fn last_pid() -> Option<u32> {
    read(Path::new("/proc"), "loadavg").split_whitespace().last()?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_process_is_new_for_ten_seconds_after_it_was_first_listed() {
        let (mut processes, start) = (NewProcesses::default(), Instant::now());
        for (case, second, last_pid, listed, expected) in [
            ("at first, all are new", 0, Some(7), Some(vec![1, 7]), vec![1, 7]),
            ("one may still execute OpenVPN", 9, Some(7), None, vec![1, 7]),
            ("nothing has started", 10, Some(7), None, vec![]),
            ("one has started, and one has ended", 11, Some(9), Some(vec![1, 9]), vec![9]),
            ("an id is used again", 30, Some(7), Some(vec![1, 7, 9]), vec![7]),
            ("the last id is unknown", 50, None, Some(vec![1, 9]), vec![]),
            ("it stays unknown", 51, None, Some(vec![1, 8, 9]), vec![8]),
        ] {
            let now = start + Duration::from_secs(second);
            assert_eq!(processes.update(last_pid, || listed.unwrap(), now), expected, "{case}");
        }
    }
}
