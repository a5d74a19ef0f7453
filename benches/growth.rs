//! `make bench`: a ledger that grows to ten million links, each used once by one of 1,024 clients.
//!
//! It prints the slowest spend of each million, snapshots included, and the memory of the process. Then
//! it starts three times, and prints the time until the first grant; and again without the verdicts of
//! the last half minute. In the end it syncs without a ledger for as long as the spends took, and prints
//! the slowest sync. Another number of links is an argument:
//! `cargo bench --bench growth -- 1000000`.
#![allow(clippy::disallowed_methods, reason = "it reads its own files, which need no limit")]
#![allow(
    clippy::unwrap_used,
    clippy::print_stdout,
    clippy::cast_precision_loss,
    reason = "a benchmark prints its results and panics on errors"
)]

mod support;

use std::env;
use std::fs::{self, File};
use std::iter;
use std::os::unix::fs::FileExt as _;
use std::path::Path;
use std::process::Command;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_ledger::raft::{Identity, LedgerCopy, Options, RaftLedger, create_from};
use jeton_ledger::{Entry, Ledger as _, State, StateVersion, snapshot};

use self::support::figures::{is_filtered, report, size};
use self::support::{LEDGER, lone_ledger, peak_bytes, resident_bytes, spend};

const CLIENTS: u64 = 1_024;
const MILLION: u64 = 1_000_000;

/// The bytes of a page, and the number of pages that are written in turn.
const PAGE: usize = 4_096;
const PAGES: usize = 4_096;

/// The pause after each MiB of the growing file. It limits the file to 20 MiB/s, less than snapshots write.
const PART_PAUSE: Duration = Duration::from_millis(50);

/// The argument of the second process.
const RESTART: &str = "restart";

/// The copy with all counters and no verdicts, which a ledger forgets within 40 seconds.
const AT_REST: &str = "at-rest";

fn main() {
    support::runtime().block_on(run());
}

async fn run() {
    let arguments: Vec<String> = env::args().skip(1).collect();
    if let [part, dir] = arguments.as_slice()
        && part == RESTART
    {
        return restart(Path::new(dir)).await;
    }
    let links = arguments.iter().find_map(|argument| argument.parse().ok());
    if links.is_none() && is_filtered() {
        return;
    }
    let links: u64 = links.unwrap_or_else(|| size(10 * MILLION, 1_000));
    let directory = tempfile::tempdir_in(".").unwrap();
    let (ledger, started) = (lone_ledger(directory.path()).await, Instant::now());
    grow(&ledger, links).await;
    let time = started.elapsed();
    ledger.close_shared().await;
    let dir = directory.path().join(LEDGER);
    print_lengths();
    restart_thrice(&dir);
    let at_rest = directory.path().join(AT_REST);
    let (copy, identity) = (LedgerCopy::read(&dir).unwrap(), Identity::read(&dir).unwrap());
    create_from(&at_rest, identity, Arc::new(SystemClock), &copy).await.unwrap();
    drop(copy);
    restart_thrice(&at_rest);
    print_limit(directory.path(), time);
}

/// The disk is still busy with the links during the first start.
fn restart_thrice(dir: &Path) {
    for _ in 0..3 {
        let restarted = Command::new(env::current_exe().unwrap()).arg(RESTART).arg(dir).status();
        assert!(restarted.unwrap().success());
    }
}

/// Prints the bytes of one use among many: in the log, and in a snapshot once its verdict is
/// forgotten.
fn print_lengths() {
    let now = SystemClock.now();
    let mut state = State::new(now);
    let spends = (0..CLIENTS).map(|_| jeton_ledger::Command::Spend(spend()));
    let commands = iter::once(jeton_ledger::Command::Upgrade(StateVersion::NEWEST)).chain(spends);
    let entry = Entry { timestamp: now, commands: commands.collect() };
    state.apply(&entry);
    state.apply(&Entry { timestamp: now.plus(60), commands: Vec::new() });
    let logged = postcard::to_vec(&entry).unwrap();
    for (name, bytes) in
        [("bytes in the log", logged), ("bytes in a snapshot", snapshot::encode(&state))]
    {
        let each = bytes.len() as f64 / CLIENTS as f64;
        println!("{name}, for each use: {each:.0}");
        report(name, [each]);
    }
}

/// Syncs single pages of one file, as the log does, while another file grows.
fn print_limit(dir: &Path, time: Duration) {
    let end = Instant::now() + time;
    let log = File::create(dir.join("pages")).unwrap();
    log.write_all_at(&vec![0; PAGES * PAGE], 0).unwrap();
    log.sync_all().unwrap();
    thread::scope(|scope| {
        scope.spawn(|| {
            let growing = File::create(dir.join("growing")).unwrap();
            let part = vec![1; 1024 * 1024];
            for at in (0..).step_by(part.len()).take_while(|_| Instant::now() < end) {
                growing.write_all_at(&part, at).unwrap();
                growing.sync_data().unwrap();
                thread::sleep(PART_PAUSE);
            }
        });
        let (mut slowest, mut syncs) = (Duration::ZERO, 0_u64);
        for page in (0..PAGES).cycle().take_while(|_| Instant::now() < end) {
            let started = Instant::now();
            log.write_all_at(&[1; PAGE], (page * PAGE) as u64).unwrap();
            log.sync_data().unwrap();
            (slowest, syncs) = (slowest.max(started.elapsed()), syncs + 1);
        }
        println!("slowest of {syncs} syncs beside a file that grows: {slowest:.1?}");
        report("slowest sync", [slowest.as_secs_f64() * 1e3]);
    });
    fs::remove_file(dir.join("growing")).unwrap();
}

async fn grow(ledger: &Arc<RaftLedger>, links: u64) {
    let empty = resident_bytes();
    println!("{:>12} {:>12} {:>14} {:>12}", "links", "spends/s", "slowest spend", "memory");
    let (step, mut total) = (links.min(MILLION), 0);
    while total < links {
        let (slowest, left) = (Arc::<AtomicU64>::default(), Arc::new(AtomicU64::new(step)));
        let started = Instant::now();
        let clients = (0..CLIENTS).map(|_| {
            let (ledger, slowest, left) =
                (Arc::clone(ledger), Arc::clone(&slowest), Arc::clone(&left));
            tokio::spawn(async move {
                while left
                    .try_update(Ordering::Relaxed, Ordering::Relaxed, |n| n.checked_sub(1))
                    .is_ok()
                {
                    let started = Instant::now();
                    let _grant = ledger.spend(spend()).await.unwrap().unwrap();
                    let time = u64::try_from(started.elapsed().as_micros()).unwrap();
                    slowest.fetch_max(time, Ordering::Relaxed);
                }
            })
        });
        for client in clients.collect::<Vec<_>>() {
            client.await.unwrap();
        }
        total += step;
        let rate = step as f64 / started.elapsed().as_secs_f64();
        let slowest = slowest.load(Ordering::Relaxed) as f64 / 1e3;
        let memory = resident_bytes() as f64 / 1e6;
        println!("{total:>12} {rate:>12.0} {slowest:>11.1} ms {memory:>9.0} MB");
        report("links", [total as f64]);
        report("spends per second", [rate]);
        report("slowest spend", [slowest]);
        report("memory", [memory]);
    }
    let memory = (resident_bytes() - empty) as f64 / total as f64;
    println!("memory of a link, with all of the node: {memory:.0} bytes");
}

/// Opens the ledger in a process of its own, which has no freed memory.
async fn restart(dir: &Path) {
    let (empty, started) = (resident_bytes(), Instant::now());
    let ledger = RaftLedger::open(dir, Arc::new(SystemClock), Options::default()).await.unwrap();
    let _grant = ledger.spend(spend()).await.unwrap().unwrap();
    let (time, memory) = (started.elapsed(), resident_bytes() - empty);
    let when = if dir.ends_with(AT_REST) { "at rest" } else { "after a burst" };
    let (most, then) = ((peak_bytes() - empty) / MILLION, memory / MILLION);
    println!("start {when}, to the first grant: {time:.1?}, with up to {most} MB, then {then} MB");
    report(&format!("start {when}"), [time.as_secs_f64()]);
    report(&format!("memory {when}"), [memory as f64]);
}
