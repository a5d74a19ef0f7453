//! The directory of a process in `/proc`. Source: proc(5).

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::Read as _;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use jeton_core::os::input;
use jeton_core::text::hex;
use rustix::param::clock_ticks_per_second;
use rustix::time::{ClockId, clock_gettime};
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};
use zeroize::Zeroizing;

/// By how many milliseconds the start of a process may seem earlier than it was: it is counted in
/// ticks of 10.
const SLACK_MS: i64 = 20;

/// The flag of a kernel thread in the file `stat`. Source: `PF_KTHREAD` in Linux's `sched.h`.
const KERNEL_THREAD: u32 = 0x0020_0000;

/// The directory of the calling thread.
pub(super) const OWN_ENTRY: &str = "/proc/thread-self";

/// Identifies a process, even if its number is used again. A later process is greater.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Ord, PartialEq, PartialOrd, Serialize)]
pub struct ProcessId {
    start_ticks: i64,
    pub pid: u32,
}

impl ProcessId {
    /// Returns 16 hexadecimal digits that stand for the process in reports.
    pub fn digest(self) -> String {
        let mut digest = hex::lower(&Sha256::digest(format!("{self:?}")));
        digest.truncate(16);
        digest
    }

    /// Returns the process, unless it has exited.
    pub fn running(self) -> Option<ServerProcess> {
        ServerProcess::open(self.pid).filter(|process| process.id == self)
    }
}

/// A running process.
pub struct ServerProcess {
    id: ProcessId,
    parent: u32,
    /// Its directory in `/proc`.
    pub entry: PathBuf,
    /// When it started, in milliseconds since 1970.
    pub started_ms: i64,
}

impl ServerProcess {
    /// Returns the visible processes whose name begins with `program`, the newest first. Leaves out
    /// their forks: OpenVPN forks for each script, and for some plugins.
    pub(super) fn all(program: &str) -> Vec<Self> {
        let of_kernel = kernel_threads(Path::new("/proc"));
        let others = all_pids().into_iter().filter(|pid| !of_kernel.contains(pid));
        let named = others.filter(|pid| is_named(*pid, program));
        let mut found: Vec<_> =
            named.filter_map(Self::open).filter(|process| process.executes(program)).collect();

        let commands: Vec<_> = found.iter().map(|one| (one.id.pid, one.arguments())).collect();
        found.retain(|process| !commands.contains(&(process.parent, process.arguments())));
        found.sort_by_key(|process| std::cmp::Reverse(process.id));
        found
    }

    pub(super) fn open(pid: u32) -> Option<Self> {
        let entry = PathBuf::from(format!("/proc/{pid}"));
        let stat = read(&entry, "stat");
        let field = |number| stat_field(&stat, number);
        if field(3)? == "Z" {
            return None;
        }

        let start_ticks = field(22)?.parse().ok()?;
        Some(Self {
            id: ProcessId { start_ticks, pid },
            parent: field(4)?.parse().ok()?,
            started_ms: unix_ms(start_ticks)?,
            entry,
        })
    }

    /// Returns this process, as if it had started at `started_ms`.
    #[cfg(test)]
    pub(crate) fn own_as_started_at(started_ms: i64) -> Self {
        Self { started_ms, ..Self::open(std::process::id()).unwrap() }
    }

    /// Returns `false` for another program that was started through a link with this name, as any
    /// user can do with a setuid program.
    pub(super) fn executes(&self, program: &str) -> bool {
        let Ok(file) = fs::read_link(self.entry.join("exe")) else { return true };
        file.file_name().is_some_and(|name| name.to_string_lossy().starts_with(program))
    }

    pub const fn id(&self) -> ProcessId {
        self.id
    }

    /// Returns the words of the command line, without the program.
    pub(crate) fn arguments(&self) -> Vec<String> {
        read(&self.entry, "cmdline").split_terminator('\0').skip(1).map(str::to_owned).collect()
    }

    /// Returns the names of the options on the command line.
    pub fn option_names(&self) -> Vec<String> {
        let arguments = self.arguments();
        arguments.iter().filter_map(|word| word.strip_prefix("--")).map(str::to_owned).collect()
    }

    /// Returns a variable of the environment with which the process was started.
    pub fn variable(&self, name: &str) -> Option<String> {
        let environment = Zeroizing::new(read(&self.entry, "environ"));
        let mut variables = environment.split('\0').filter_map(|entry| entry.split_once('='));
        variables.find(|(key, _)| *key == name).map(|(_, value)| value.to_owned())
    }

    /// Returns the real user id, as this machine numbers its users.
    pub fn user(&self) -> Option<u32> {
        let status = read(&self.entry, "status");
        let ids = status.lines().find_map(|line| line.strip_prefix("Uid:"))?;
        ids.split_whitespace().next()?.parse().ok()
    }

    /// Returns the soft `RLIMIT_NPROC`; `None` if there is no limit.
    pub(crate) fn task_limit(&self) -> Option<usize> {
        let limits = read(&self.entry, "limits");
        let values = limits.lines().find_map(|line| line.strip_prefix("Max processes"))?;
        values.split_whitespace().next()?.parse().ok()
    }

    /// Returns `true` if the process is known to be in another namespace of this `kind` than the
    /// calling thread.
    pub fn has_own_namespace(&self, kind: &str) -> bool {
        let namespace = |entry: &Path| fs::read_link(entry.join("ns").join(kind)).ok();
        namespace(&self.entry).is_some_and(|its| Some(its) != namespace(Path::new(OWN_ENTRY)))
    }

    /// Returns `true` if the process or one of its ancestors is in the network of this process. That
    /// holds for all processes, unless jeton was started in a network of its own, as if on another
    /// machine. The sandbox of a service is no such network.
    pub(super) fn is_on_this_machine(&self) -> bool {
        let mut ancestors =
            std::iter::successors(Self::open(self.id.pid), |one| Self::open(one.parent));
        // systemd gives this variable to each service. Source: systemd.exec(5).
        let is_service =
            std::os::unix::process::parent_id() == 1 && std::env::var_os("INVOCATION_ID").is_some();
        // Each network has its own inode for this file. Unlike `ns/net`, any user may look at it.
        let network = |entry: &Path| entry.join("net/dev").metadata().ok().map(|file| file.ino());
        let own = network(Path::new(OWN_ENTRY));
        is_service || own.is_none() || ancestors.any(|process| network(&process.entry) == own)
    }

    /// Returns a path that leads to what the process sees at the absolute `path`. A symbolic link
    /// in `path` may lead out of the process's root, so use the result only for metadata.
    pub fn resolve(&self, path: &Path) -> PathBuf {
        self.entry.join("root").join(path.strip_prefix("/").unwrap_or(path))
    }

    /// Returns `true` if `file` was written after the process started.
    pub(crate) fn is_older_than(&self, file: &Path) -> bool {
        let written = |data: fs::Metadata| data.mtime() * 1_000 + data.mtime_nsec() / 1_000_000;
        file.metadata().is_ok_and(|data| written(data) > self.started_ms + SLACK_MS)
    }

    /// Returns `true` if `file` may have been put in place after the process started. `mv` and `cp -p`
    /// keep the date of a file, but not its `ctime`, which other permissions change as well.
    pub(crate) fn may_predate(&self, file: &Path) -> bool {
        let changed = |data: fs::Metadata| data.ctime() * 1_000 + data.ctime_nsec() / 1_000_000;
        let link_and_target = [file.symlink_metadata(), file.metadata()].into_iter().flatten();
        link_and_target.map(changed).any(|at| at > self.started_ms + SLACK_MS)
    }
}

/// Returns the file `name` of a process. It is empty if the process is gone or out of reach.
pub(super) fn read(entry: &Path, name: &str) -> String {
    let bytes = input::bytes(&entry.join(name), input::LIST_MAX).unwrap_or_default();
    String::from_utf8_lossy(&bytes).into_owned()
}

/// Returns a field after the name in the file `stat`, numbered as in proc(5).
fn stat_field(stat: &str, number: usize) -> Option<&str> {
    // The name in parentheses may contain spaces. Field 3 follows it.
    stat.rsplit_once(')')?.1.split_whitespace().nth(number.checked_sub(3)?)
}

/// Returns the kernel's own threads, as far as they are known. They are most of the processes of a
/// small server, and children of process 2. In a container, that is an ordinary process.
fn kernel_threads(proc: &Path) -> BTreeSet<u32> {
    let flags = stat_field(&read(proc, "2/stat"), 9).and_then(|flags| flags.parse::<u32>().ok());
    if flags.is_none_or(|flags| flags & KERNEL_THREAD == 0) {
        return BTreeSet::new();
    }
    read(proc, "2/task/2/children").split_whitespace().filter_map(|pid| pid.parse().ok()).collect()
}

/// Returns the ids of all visible processes.
pub(super) fn all_pids() -> Vec<u32> {
    let entries = fs::read_dir("/proc").into_iter().flatten().flatten();
    entries.filter_map(|entry| entry.file_name().to_str()?.parse().ok()).collect()
}

/// Returns `true` if the name of a process begins with `program`. A search asks that of every
/// process, so this is a single read.
pub(super) fn is_named(pid: u32, program: &str) -> bool {
    let mut name = [0; 16];
    let len = File::open(format!("/proc/{pid}/comm")).and_then(|mut file| file.read(&mut name));
    name.get(..len.unwrap_or(0)).is_some_and(|name| name.starts_with(program.as_bytes()))
}

/// Converts ticks since the boot to milliseconds since 1970.
fn unix_ms(ticks: i64) -> Option<i64> {
    let since_boot = ticks.checked_mul(1_000)? / i64::try_from(clock_ticks_per_second()).ok()?;
    let ms = |clock| {
        let time = clock_gettime(clock);
        time.tv_sec * 1_000 + time.tv_nsec / 1_000_000
    };
    // The times of files are by this clock, whatever the node thinks of it.
    Some(ms(ClockId::Realtime) - ms(ClockId::Boottime) + since_boot)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The digest covers `Debug` output, and the ledger and the progress file store it.
    #[test]
    fn a_process_has_the_same_digest_in_every_release() {
        assert_eq!(ProcessId { start_ticks: 1_234, pid: 56 }.digest(), "333363a99c40c558");
    }

    #[test]
    fn only_the_children_of_a_kernel_thread_are_left_out_of_a_search() {
        let proc = tempfile::tempdir().unwrap();
        fs::create_dir_all(proc.path().join("2/task/2")).unwrap();
        fs::write(proc.path().join("2/task/2/children"), "3 14 ").unwrap();
        for (stat, expected) in [
            ("2 (kthreadd) S 0 0 0 0 -1 2129984 0", vec![3, 14]),
            ("2 (kthreadd) S 1 2 2 0 -1 4194560 0", vec![]),
            ("2 (a) S 0 0 0 0 -1 2129984 ) S 1 2 2 0 -1 4194560 0", vec![]),
            ("", vec![]),
        ] {
            fs::write(proc.path().join("2/stat"), stat).unwrap();
            assert_eq!(Vec::from_iter(kernel_threads(proc.path())), expected, "{stat}");
        }
    }
}
