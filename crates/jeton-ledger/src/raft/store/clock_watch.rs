//! Watches the machine's clock.
//!
//! A clock can be set at any time, but the time since the machine booted cannot. Their difference,
//! the time of the boot, changes only when the clock is set. So a node notices a wrong clock by
//! itself, also if the clock was set between two starts of the node. After a boot it has no such
//! reference, until its clock has run unchanged for an hour, or agrees with a ledger that other
//! nodes keep up to date.
//!
//! ```text
//! DIR/clock = "jeton clock 1\n", then a BootTime as in checksummed.rs
//! ```

use std::io;
use std::sync::Arc;
use std::time::Duration;

use jeton_core::os::clock::Clock;
use jeton_core::token::UnixSeconds;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

use super::checksummed;
use super::error::OpenError;
use crate::log::Disk;
use crate::{CLOCK_OFFSET_MAX, ClockFault, TimeRange};

const FILE: &str = "clock";
const UNFINISHED: &str = "clock.tmp";
const FIRST_LINE: &[u8] = b"jeton clock 1\n";

/// A clock that was not set for so long is believed, whatever contradicts it. NTP corrects a wrong
/// clock within minutes after a boot.
const BELIEVED_AFTER: Duration = Duration::from_hours(1);

/// A step ahead by up to so many seconds is no fault: the uptime of a virtual machine stands still
/// while it is paused. The time is then a range, as after a boot. Time zones differ by more.
const PAUSE_MAX: i64 = 25 * 60;

/// By how many seconds the time of the boot may change before it is written again. A clock that
/// runs too fast or too slow changes it slowly.
const WRITTEN_AGAIN: u64 = 10;

/// The machine's clock, and what is known about it.
#[derive(Debug)]
pub(crate) struct ClockWatch {
    clock: Arc<dyn Clock>,
    /// Names the boot of the machine; empty if that is unknown.
    boot_id: String,
    disk: Mutex<Box<dyn Disk>>,
    inner: Mutex<Inner>,
}

/// Each time is that of the boot, in Unix seconds. A clock that was never set puts it before 1970.
#[derive(Clone, Copy, Debug, Default)]
struct Inner {
    /// By the clock when it was last believed.
    believed: Option<i64>,
    /// What the file says.
    written: Option<i64>,
    /// By the clock as it is now.
    current: i64,
    /// The uptime since which the clock was not set.
    unchanged_since: Duration,
    /// By the clocks of most other nodes, if they contradict this one.
    by_others: Option<i64>,
}

/// The content of the file.
#[derive(Debug, Deserialize, Serialize)]
struct BootTime {
    boot_id: String,
    /// Unix seconds.
    at: i64,
}

impl ClockWatch {
    /// Rejects a file that a newer jeton wrote. Changes nothing.
    pub(crate) fn check_format(disk: &dyn Disk) -> Result<(), OpenError> {
        checksummed::check_format(disk, FILE, FIRST_LINE)
    }

    /// Reads the file.
    ///
    /// # Errors
    ///
    /// Any of the disk but a missing file. A damaged file counts as missing.
    pub(crate) fn open(
        clock: Arc<dyn Clock>,
        boot_id: String,
        disk: Box<dyn Disk>,
    ) -> io::Result<Self> {
        let known: Option<BootTime> = match disk.read(FILE, usize::MAX) {
            Ok(bytes) => checksummed::decode(FIRST_LINE, &bytes),
            Err(error) if error.kind() == io::ErrorKind::NotFound => None,
            Err(error) => return Err(error),
        };
        let known = known.filter(|known| known.boot_id == boot_id && !boot_id.is_empty());
        let believed = known.map(|known| known.at);
        let unchanged_since = clock.uptime();
        let inner = Inner { believed, written: believed, unchanged_since, ..Inner::default() };
        let watch = Self { clock, boot_id, disk: Mutex::new(disk), inner: Mutex::new(inner) };
        watch.inner.lock().current = watch.boot_time();
        Ok(watch)
    }

    /// Returns what the clock shows.
    pub(crate) fn now(&self) -> UnixSeconds {
        self.clock.now()
    }

    /// Notes how the clock has run since the last call. Called at least every five seconds.
    ///
    /// `others_ahead` is how far the clocks of most other nodes are ahead, if they contradict this
    /// one. `shared` is the time of the ledger, if other nodes keep it up to date.
    pub(crate) fn observe(&self, others_ahead: Option<i64>, shared: Option<UnixSeconds>) {
        let (current, uptime) = (self.boot_time(), self.clock.uptime());
        let now = self.clock.now().get();
        let agrees = shared.is_some_and(|time| time.get().abs_diff(now) <= CLOCK_OFFSET_MAX);
        let mut inner = self.inner.lock();
        if is_far(current, inner.current) {
            inner.unchanged_since = uptime;
        }
        inner.current = current;
        inner.by_others = others_ahead.map(|ahead| current.saturating_add(ahead));
        let is_unchanged = uptime.saturating_sub(inner.unchanged_since) >= BELIEVED_AFTER;
        let is_as_before = inner.believed.is_some_and(|believed| !is_far(current, believed));
        if others_ahead.is_none() && (is_unchanged || is_as_before || agrees) {
            inner.believed = Some(current);
        }
    }

    /// Believes the clock as it is now.
    pub(crate) fn believe(&self) {
        self.inner.lock().believed = Some(self.boot_time());
    }

    /// Writes what is believed, if that has changed. Blocks.
    pub(crate) fn persist(&self) -> io::Result<()> {
        // A panic leaves the file whole.
        let disk = self.disk.lock();
        let Inner { believed, written, .. } = *self.inner.lock();
        let Some(at) = believed.filter(|at| {
            !self.boot_id.is_empty() && written.is_none_or(|w| at.abs_diff(w) > WRITTEN_AGAIN)
        }) else {
            return Ok(());
        };
        let boot_time = BootTime { boot_id: self.boot_id.clone(), at };
        let bytes = checksummed::encode(FIRST_LINE, &boot_time).map_err(io::Error::other)?;
        disk.replace(FILE, UNFINISHED, &bytes)?;
        self.inner.lock().written = Some(at);
        Ok(())
    }

    /// Returns `true` if the clock is believed and nothing on this machine contradicts it.
    pub(crate) fn is_believed(&self) -> bool {
        let current = self.boot_time();
        self.inner.lock().believed.is_some_and(|believed| !is_far(current, believed))
    }

    /// Returns the times between which the current time lies. `ledger` is the time that the ledger
    /// has reached.
    pub(crate) fn time(&self, ledger: UnixSeconds) -> TimeRange {
        let now = self.clock.now();
        let Inner { believed, by_others, .. } = *self.inner.lock();
        let by_uptime = match believed {
            Some(booted) => self.since_boot(booted),
            // After a boot, the machine may have been off for long, or its clock may be ahead.
            None => ledger.min(now),
        };
        let by_others = by_others.map_or(now, |booted| self.since_boot(booted));
        // Whole seconds of uptime would expire a token a second early.
        let far = |time: UnixSeconds| {
            if time.get().abs_diff(now.get()) > CLOCK_OFFSET_MAX { time } else { now }
        };
        TimeRange::of(now, [far(by_uptime), far(by_others), ledger.max(now)])
    }

    /// Returns what contradicts the clock, if anything does. `ledger` is the time that the ledger
    /// has reached.
    pub(crate) fn fault(&self, ledger: UnixSeconds) -> Option<ClockFault> {
        let now = self.clock.now();
        let Inner { believed, by_others, .. } = *self.inner.lock();
        let ahead_of = |other: UnixSeconds| {
            let ahead = now.get().cast_signed().saturating_sub(other.get().cast_signed());
            Some(ahead).filter(|ahead| ahead.unsigned_abs() > CLOCK_OFFSET_MAX)
        };
        let since_boot = |booted: Option<i64>| ahead_of(self.since_boot(booted?));
        let is_no_pause = |ahead: &i64| !(0..=PAUSE_MAX).contains(ahead);
        since_boot(by_others)
            .map(ClockFault::OtherClocks)
            .or_else(|| ahead_of(ledger.max(now)).map(ClockFault::Ledger))
            .or_else(|| since_boot(believed).filter(is_no_pause).map(ClockFault::Uptime))
    }

    /// Returns when the machine booted, by its clock.
    fn boot_time(&self) -> i64 {
        let uptime = self.clock.uptime().as_secs().cast_signed();
        self.clock.now().get().cast_signed().saturating_sub(uptime)
    }

    /// Returns the time now if the machine booted at `booted`.
    fn since_boot(&self, booted: i64) -> UnixSeconds {
        UnixSeconds::new(self.clock.uptime().as_secs().saturating_add_signed(booted))
    }
}

fn is_far(one: i64, other: i64) -> bool {
    one.abs_diff(other) > CLOCK_OFFSET_MAX
}

#[cfg(test)]
mod tests {
    use std::path::Path;
    use std::sync::atomic::{AtomicU64, Ordering};

    use super::*;
    use crate::log::FileDisk;

    const BOOTED: u64 = 1_790_000_000;
    const HOUR: u64 = 3_600;

    /// A machine that booted at [`BOOTED`].
    #[derive(Debug, Default)]
    struct Machine {
        uptime: AtomicU64,
        /// By how many seconds its clock is ahead, in two's complement.
        ahead: AtomicU64,
    }

    impl Clock for Machine {
        fn now(&self) -> UnixSeconds {
            let ahead = self.ahead.load(Ordering::SeqCst).cast_signed();
            UnixSeconds::new(self.right().get().saturating_add_signed(ahead))
        }

        fn uptime(&self) -> Duration {
            Duration::from_secs(self.uptime.load(Ordering::SeqCst))
        }
    }

    impl Machine {
        fn right(&self) -> UnixSeconds {
            UnixSeconds::new(BOOTED + self.uptime().as_secs())
        }

        fn set_clock(&self, ahead: i64) {
            self.ahead.store(ahead.cast_unsigned(), Ordering::SeqCst);
        }

        /// Starts a node, during the boot `boot_id`.
        fn start(self: &Arc<Self>, dir: &Path, boot_id: &str) -> ClockWatch {
            let disk = Box::new(FileDisk::new(dir));
            ClockWatch::open(Arc::clone(self) as _, boot_id.to_owned(), disk).unwrap()
        }

        /// Lets time pass, and the node observe its clock.
        fn wait(&self, watch: &ClockWatch, seconds: u64) {
            for _ in 0..seconds / 10 {
                self.uptime.fetch_add(10, Ordering::SeqCst);
                watch.observe(None, None);
            }
        }
    }

    #[test]
    fn a_step_is_noticed_at_once_also_after_a_restart_and_believed_after_an_hour() {
        let (dir, machine) = (tempfile::tempdir().unwrap(), Arc::new(Machine::default()));
        let mut watch = machine.start(dir.path(), "boot 1");
        watch.believe();
        watch.persist().unwrap();
        for ahead in [7_200, -7_200, 34_560_000, -1_790_000_000] {
            machine.set_clock(ahead);
            for restarts in [false, true] {
                if restarts {
                    watch = machine.start(dir.path(), "boot 1");
                }
                assert_eq!(watch.fault(machine.right().minus(900)).map(ClockFault::offset), {
                    // A clock behind the ledger is compared with that.
                    Some(if ahead < -900 { ahead + 900 } else { ahead })
                });
                let now = machine.now();
                let range = TimeRange {
                    earliest: now.min(machine.right()),
                    latest: now.max(machine.right()),
                };
                assert_eq!(watch.time(UnixSeconds::default()), range);
                assert!(!watch.is_believed());
            }
            machine.set_clock(0);
            assert_eq!((watch.fault(machine.right()), watch.is_believed()), (None, true));
        }
        machine.set_clock(7_200);
        machine.wait(&watch, HOUR);
        assert!(!watch.is_believed());
        machine.wait(&watch, 10);
        assert!(watch.is_believed());
    }

    #[test]
    fn a_clock_may_be_a_minute_off_and_a_machine_may_be_paused() {
        let (dir, machine) = (tempfile::tempdir().unwrap(), Arc::new(Machine::default()));
        let watch = machine.start(dir.path(), "boot 1");
        watch.believe();
        let paused = [(61, None), (1_500, None), (1_501, Some(1_501))];
        for (ahead, fault) in [(60, None), (-60, None), (-61, Some(-61))].into_iter().chain(paused)
        {
            machine.set_clock(ahead);
            let is_near = ahead.abs() <= 60;
            let ledger = UnixSeconds::new(BOOTED - 600);
            assert_eq!(watch.fault(ledger).map(ClockFault::offset), fault, "{ahead}");
            let other = if is_near { machine.now() } else { machine.right() };
            assert_eq!(watch.time(ledger), TimeRange::of(machine.now(), [other]), "{ahead}");
            assert_eq!(watch.is_believed(), is_near, "{ahead}");
        }
    }

    #[test]
    fn after_a_boot_a_clock_is_believed_when_it_has_run_for_an_hour() {
        let (dir, machine) = (tempfile::tempdir().unwrap(), Arc::new(Machine::default()));
        let watch = machine.start(dir.path(), "boot 1");
        watch.believe();
        watch.persist().unwrap();
        let watch = machine.start(dir.path(), "boot 2");
        let ledger = UnixSeconds::new(BOOTED - 172_800);
        // Two days may have passed, or the clock may be two days ahead.
        machine.wait(&watch, 600);
        let range = TimeRange { earliest: ledger, latest: machine.right() };
        assert_eq!((watch.time(ledger), watch.is_believed()), (range, false));
        assert_eq!(watch.fault(ledger), None);
        // NTP corrects the clock.
        machine.set_clock(-7_200);
        machine.wait(&watch, HOUR);
        assert_eq!((watch.fault(ledger), watch.is_believed()), (None, false));
        machine.wait(&watch, 20);
        assert!(watch.is_believed());
        assert_eq!(watch.time(ledger), TimeRange::of(machine.now(), []));
    }

    #[test]
    fn a_clock_that_agrees_with_a_shared_ledger_is_believed() {
        let (dir, machine) = (tempfile::tempdir().unwrap(), Arc::new(Machine::default()));
        let watch = machine.start(dir.path(), "");
        watch.observe(None, Some(machine.right().minus(61)));
        assert!(!watch.is_believed());
        watch.observe(None, Some(machine.right().minus(60)));
        assert!(watch.is_believed());
        // Most other nodes contradict it.
        machine.set_clock(100);
        watch.observe(Some(-100), Some(machine.right()));
        assert_eq!(watch.fault(machine.right()), Some(ClockFault::OtherClocks(100)));
        machine.set_clock(0);
        watch.observe(None, Some(machine.right()));
        assert_eq!(watch.fault(machine.right()), None);
    }

    #[test]
    fn the_file_is_written_again_only_after_a_change_of_more_than_ten_seconds() {
        let (dir, machine) = (tempfile::tempdir().unwrap(), Arc::new(Machine::default()));
        let watch = machine.start(dir.path(), "boot 1");
        for (ahead, is_written) in [(0, true), (10, false), (11, true)] {
            machine.set_clock(ahead);
            watch.believe();
            watch.persist().unwrap();
            assert_eq!(std::fs::remove_file(dir.path().join(FILE)).is_ok(), is_written, "{ahead}");
        }
    }
}
