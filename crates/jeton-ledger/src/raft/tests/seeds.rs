//! Simulation runs of many seeds, on all cores.
//!
//! `JETON_SEED=n` repeats the run of one seed. `JETON_SEEDS=n` runs n seeds, beginning with
//! `JETON_FIRST_SEED`, which is 0 by default. Of the faults of a run that fails, those that it does
//! not need are left out, one after the other. `JETON_FAULTS=3,7` has only these.

use std::any::Any;
use std::collections::BTreeSet;
use std::io::{Write as _, stderr};
use std::num::NonZero;
use std::ops::Range;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::Mutex;
use std::thread;

use super::story::quietly;

/// The numbers of faults in a run.
pub(super) type Faults = BTreeSet<usize>;

/// How many runs lie between two lines of progress.
const PROGRESS_EVERY: u64 = 1_000;

/// The seeds to run and the results so far, shared by all threads.
struct SeedQueue<T> {
    left: Range<u64>,
    results: Vec<T>,
    /// The first seed that failed, and its panic.
    failed: Option<(u64, Box<dyn Any + Send>)>,
}

/// Runs `simulation` for each seed that the environment asks for, or for the first `default` seeds,
/// with up to `faults` faults; returns the results. If one panics, runs it again with as few faults
/// as possible, prints how to repeat that, and panics.
pub(super) fn run_seeds<T: Send>(
    default: u64,
    faults: usize,
    simulation: impl Fn(u64, &Faults) -> T + Sync,
) -> Vec<T> {
    let left = requested_seeds(default);
    let faults = requested_faults().unwrap_or_else(|| (0..faults).collect());
    let queue = Mutex::new(SeedQueue { left, results: Vec::new(), failed: None });
    thread::scope(|scope| {
        for _ in 0..thread::available_parallelism().map_or(1, NonZero::get) {
            scope.spawn(|| while run_next(&queue, |seed| simulation(seed, &faults)) {});
        }
    });
    let queue = queue.into_inner().unwrap();
    if let Some((seed, panic)) = queue.failed {
        print_line(&format!("seed {seed} fails; looking for the faults that it needs"));
        let run = |faults: &Faults| catch_unwind(AssertUnwindSafe(|| simulation(seed, faults)));
        let needed = quietly(|| shrink(faults, |faults| run(faults).is_err()));
        let list: Vec<_> = needed.iter().map(usize::to_string).collect();
        let panic = run(&needed).err().unwrap_or(panic);
        // Captured, so that it follows the story of the run.
        eprintln!(
            "repeat it with: JETON_SEED={seed} JETON_FAULTS={} cargo test --locked -p jeton-ledger --lib \
             simulated_faults_never",
            list.join(",")
        );
        resume_unwind(panic);
    }
    queue.results
}

/// Leaves out each fault without which the run still `fails`.
fn shrink(mut faults: Faults, fails: impl Fn(&Faults) -> bool) -> Faults {
    loop {
        let before = faults.clone();
        for fault in &before {
            faults.remove(fault);
            if !fails(&faults) {
                faults.insert(*fault);
            }
        }
        if faults == before {
            return faults;
        }
    }
}

fn requested_faults() -> Option<Faults> {
    let list = std::env::var("JETON_FAULTS").ok()?;
    let number = |text: &str| text.parse().unwrap_or_else(|_| panic!("{text} is not a number"));
    Some(list.split(',').filter(|text| !text.is_empty()).map(number).collect())
}

fn requested_seeds(default: u64) -> Range<u64> {
    let number = |name| {
        let text = std::env::var(name).ok()?;
        Some(text.parse::<u64>().unwrap_or_else(|_| panic!("{name} is not a number: {text}")))
    };
    let (first, count) = match number("JETON_SEED") {
        Some(seed) => (seed, 1),
        None => {
            let first = number("JETON_FIRST_SEED").unwrap_or(0);
            (first, number("JETON_SEEDS").unwrap_or(default))
        }
    };
    first..first + count
}

/// Runs the next seed. Returns `false` if none is left or one has failed.
fn run_next<T>(queue: &Mutex<SeedQueue<T>>, simulation: impl Fn(u64) -> T) -> bool {
    let Some(seed) = queue.lock().unwrap().left.next() else { return false };
    let result = catch_unwind(AssertUnwindSafe(|| simulation(seed)));
    let mut queue = queue.lock().unwrap();
    match result {
        Ok(result) => queue.results.push(result),
        Err(panic) => {
            queue.left = 0..0;
            queue.failed.get_or_insert((seed, panic));
        }
    }
    let count = queue.results.len() as u64;
    if count.is_multiple_of(PROGRESS_EVERY) && queue.failed.is_none() {
        print_line(&format!("{count} runs passed, the last with seed {seed}"));
    }
    true
}

/// Prints to stderr at once; `eprintln!` would be captured by the test harness.
pub(super) fn print_line(line: &str) {
    let _ = writeln!(stderr(), "{line}");
}

#[test]
fn each_seed_runs_once_and_a_failed_seed_is_reported() {
    let queue = |left| Mutex::new(SeedQueue { left, results: Vec::new(), failed: None });
    let passing = queue(7..11);
    while run_next(&passing, |seed| seed) {}
    assert_eq!(passing.into_inner().unwrap().results, [7, 8, 9, 10]);

    let failing = queue(7..11);
    while run_next(&failing, |seed| if seed == 9 { panic!("expected") } else { seed }) {}
    let failing = failing.into_inner().unwrap();
    assert_eq!(failing.failed.map(|(seed, _)| seed), Some(9));
    assert_eq!(failing.results.len(), 2, "no seed runs after a failed one");
}

#[test]
fn a_run_is_left_with_the_faults_that_make_it_fail() {
    // Fault 5 is needed only as long as fault 1 is there.
    let fails = |faults: &Faults| {
        let has = |fault| faults.contains(&fault);
        has(3) && has(7) && (has(5) || !has(1))
    };
    assert_eq!(shrink((0..12).collect(), fails), Faults::from([3, 7]));
}
