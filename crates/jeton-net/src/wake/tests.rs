use std::fs::{self, File, Permissions};
use std::io::Write as _;
use std::os::fd::AsRawFd as _;
use std::os::unix::fs::{PermissionsExt as _, symlink};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};

use jeton_core::os::file_version::FileStamp;
use tempfile::TempDir;

use super::notifier::Notifier;
use super::*;

/// Longer than any event takes on a busy machine.
const PATIENCE: Duration = Duration::from_secs(20);

/// A task that looks at some files, with an inotify instance of its own.
struct Task {
    dir: TempDir,
    paths: Vec<PathBuf>,
    notifier: Arc<Notifier>,
    events: FileEvents,
}

impl Task {
    /// Creates the file `etc/vpn/crl`, and a task that looks at `path`.
    fn new(path: &str) -> Self {
        let dir = tempfile::tempdir().unwrap();
        fs::create_dir_all(dir.path().join("etc/vpn")).unwrap();
        fs::write(dir.path().join("etc/vpn/crl"), "first").unwrap();
        let notifier = Notifier::start().unwrap();
        let events = FileEvents::with_notifier(Some(Arc::clone(&notifier)));
        Self { paths: vec![dir.path().join(path)], dir, notifier, events }
    }

    fn at(&self, path: &str) -> PathBuf {
        self.dir.path().join(path)
    }

    fn look(&mut self) {
        self.events.watch(|| self.paths.iter().for_each(|path| drop(FileStamp::new(path))));
    }

    fn wakes_within(&self, max: Duration) -> bool {
        let began = Instant::now();
        self.events.block(max, pending::<()>());
        began.elapsed() < max
    }

    /// Looks until the task would sleep.
    fn settle(&mut self) {
        let began = Instant::now();
        self.look();
        while self.wakes_within(POLL * 2) {
            assert!(began.elapsed() < PATIENCE, "the task never sleeps");
            self.look();
        }
    }

    #[track_caller]
    fn is_woken_by(&mut self, change: impl FnOnce(&Self) -> std::io::Result<()>) {
        self.settle();
        change(self).unwrap();
        assert!(self.wakes_within(PATIENCE));
    }

    fn write(&self, path: &str) -> std::io::Result<()> {
        fs::write(self.at(path), "changed")
    }

    /// Points the symbolic link `name` at `target` in one step, as certbot and Kubernetes do.
    fn link(&self, name: &str, target: &str) -> std::io::Result<()> {
        symlink(target, self.at("new-link"))?;
        fs::rename(self.at("new-link"), self.at(name))
    }
}

#[test]
fn follows_a_file_that_is_written_replaced_closed_and_removed() {
    let mut task = Task::new("etc/vpn/crl");
    task.is_woken_by(|task| task.write("etc/vpn/crl"));
    for _ in 0..2 {
        task.write("new").unwrap();
        task.is_woken_by(|task| fs::rename(task.at("new"), task.at("etc/vpn/crl")));
        task.is_woken_by(|task| task.write("etc/vpn/crl"));
    }
    task.is_woken_by(|task| fs::set_permissions(&task.paths[0], Permissions::from_mode(0o600)));
    task.is_woken_by(|task| fs::remove_file(&task.paths[0]));
    task.is_woken_by(|task| task.write("etc/vpn/crl"));
}

#[test]
fn follows_a_swapped_link_to_the_file_or_to_a_directory_above_it() {
    let mut task = Task::new("crl");
    fs::create_dir(task.at("etc/next")).unwrap();
    task.write("etc/next/crl").unwrap();
    task.link("data", "etc/vpn").unwrap();
    task.link("crl", "data/crl").unwrap();

    task.is_woken_by(|task| task.write("etc/vpn/crl"));
    task.is_woken_by(|task| task.link("data", "etc/next"));
    task.is_woken_by(|task| task.write("etc/next/crl"));
    task.is_woken_by(|task| task.link("crl", "etc/next/../missing"));
    task.is_woken_by(|task| task.write("etc/missing"));
    task.is_woken_by(|task| task.link("crl", "crl"));
    task.is_woken_by(|task| task.link("crl", "data/crl"));
}

#[test]
fn follows_a_directory_that_is_deleted_or_moved_and_created_again() {
    let mut task = Task::new("etc/vpn/crl");
    task.is_woken_by(|task| fs::remove_dir_all(task.at("etc")));
    task.is_woken_by(|task| fs::create_dir_all(task.at("etc/vpn")));
    task.is_woken_by(|task| task.write("etc/vpn/crl"));
    task.is_woken_by(|task| {
        fs::rename(task.at("etc"), task.at("old"))?;
        fs::create_dir_all(task.at("etc/vpn"))
    });
    task.is_woken_by(|task| task.write("etc/vpn/crl"));
}

/// A write through a single-file bind mount reaches the directory just as little.
#[test]
fn notices_a_write_through_another_name_or_to_an_unlinked_file() {
    let mut task = Task::new("etc/vpn/crl");
    fs::hard_link(task.at("etc/vpn/crl"), task.at("other")).unwrap();
    task.is_woken_by(|task| task.write("other"));

    let mut unlinked = File::create(task.at("unlinked")).unwrap();
    fs::remove_file(task.at("unlinked")).unwrap();
    task.paths = vec![format!("/proc/self/fd/{}", unlinked.as_raw_fd()).into()];
    task.is_woken_by(|_| unlinked.write_all(b"late"));
}

#[test]
fn follows_the_entries_of_a_directory_and_each_of_many_files() {
    let mut task = Task::new("etc/vpn");
    task.is_woken_by(|task| task.write("etc/vpn/new"));

    task.paths = (0..300).map(|number| task.at(&format!("etc/{number}"))).collect();
    task.paths.iter().for_each(|path| fs::write(path, "").unwrap());
    task.is_woken_by(|task| task.write("etc/299"));
}

#[test]
fn sleeps_through_reads_and_through_changes_of_other_files() {
    let mut task = Task::new("etc/vpn/crl");
    task.settle();
    fs::read(task.at("etc/vpn/crl")).unwrap();
    task.write("etc/vpn/status.log").unwrap();
    task.write("etc/other").unwrap();
    assert!(!task.wakes_within(POLL * 3));
}

#[test]
fn looks_again_soon_after_a_new_watch_because_it_has_missed_earlier_changes() {
    let mut task = Task::new("etc/vpn/crl");
    let path = task.paths[0].clone();
    task.events.watch(|| (FileStamp::new(&path), fs::write(&path, "changed")).1).unwrap();
    assert!(task.wakes_within(PATIENCE));
}

#[test]
fn wakes_when_the_kernel_has_dropped_the_event() {
    let limit = fs::read_to_string("/proc/sys/fs/inotify/max_queued_events").unwrap();
    let limit: usize = limit.trim().parse().unwrap();
    let mut task = Task::new("etc/vpn/crl");
    task.write("etc/vpn/a").unwrap();
    task.is_woken_by(|task| {
        // The thread reads one buffer, and then waits for this lock. Each rename is two events.
        let _stalled = task.notifier.inner.lock();
        for _ in 0..(limit + 10_000) / 4 {
            fs::rename(task.at("etc/vpn/a"), task.at("etc/vpn/b"))?;
            fs::rename(task.at("etc/vpn/b"), task.at("etc/vpn/a"))?;
        }
        task.write("etc/vpn/crl")
    });
}

#[test]
fn a_file_that_never_stops_changing_wakes_its_task_regularly_but_not_for_each_event() {
    let mut task = Task::new("etc/vpn/crl");
    task.settle();
    let (path, is_done) = (task.paths[0].clone(), AtomicBool::new(false));
    let (wakes, took) = thread::scope(|scope| {
        scope.spawn(|| {
            while !is_done.load(Ordering::Relaxed) {
                fs::write(&path, "changed").unwrap();
            }
        });
        let began = Instant::now();
        let wakes = (0..6).take_while(|_| task.wakes_within(PATIENCE)).count();
        is_done.store(true, Ordering::Relaxed);
        (wakes, began.elapsed())
    });
    assert_eq!(wakes, 6);
    assert!(took >= POLL, "{took:?}");
}

#[test]
fn polls_without_inotify() {
    let mut task = Task::new("etc/vpn/crl");
    task.events = FileEvents::with_notifier(None);
    for _ in 0..3 {
        task.look();
        assert!(task.wakes_within(PATIENCE));
    }
}

#[test]
fn a_task_that_ends_leaves_the_watches_of_another_one() {
    let mut task = Task::new("etc/vpn/crl");
    let mut other = FileEvents::with_notifier(Some(Arc::clone(&task.notifier)));
    other.watch(|| FileStamp::new(Path::new(&task.paths[0])));
    task.is_woken_by(|task| {
        drop(other);
        task.write("etc/vpn/crl")
    });
}

#[test]
fn a_thread_wakes_for_a_channel_but_not_because_its_sender_is_gone() {
    let (sender, mut changes) = watch::channel(());
    thread::spawn(move || sender.send_replace(()));
    assert!(block(PATIENCE, next(&mut changes)));
    assert!(!block(POLL, next(&mut changes)));
}

#[test]
fn sleeps_until_the_last_second_before_a_deadline_but_at_most_a_minute() {
    for (deadline, millis) in [(50, 200), (101, 200), (102, 1_000), (131, 30_000), (9_999, 60_000)]
    {
        let pause = pause_until(UnixSeconds::new(deadline), UnixSeconds::new(100));
        assert_eq!(pause, Duration::from_millis(millis), "{deadline}");
    }
}
