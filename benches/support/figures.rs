//! How much a benchmark measures, and how it reports its figures.

#![allow(dead_code, reason = "no benchmark uses all of it")]

use std::env;
use std::fs::File;
use std::io::Write as _;

/// Returns `full` for `cargo bench`. `cargo test` runs each benchmark for a moment only, to see that
/// it works, and gets `small`.
pub(crate) fn size<T>(full: T, small: T) -> T {
    if is_bench() { full } else { small }
}

/// Returns `true` if `cargo test` looks for certain tests, of which a benchmark has none.
pub(crate) fn is_filtered() -> bool {
    !is_bench() && env::args().len() > 1
}

fn is_bench() -> bool {
    env::args().any(|argument| argument == "--bench")
}

/// Passes the rounds of a measurement on to `make bench`, which names a file for them.
pub(crate) fn report(name: &str, rounds: impl IntoIterator<Item = f64>) {
    if let Some(path) = env::var_os("JETON_FIGURES") {
        let mut file = File::options().append(true).open(path).unwrap();
        rounds.into_iter().for_each(|value| writeln!(file, "{name}\t{value}").unwrap());
    }
}

/// Prints the medians of two rates that were measured in turns, and of their ratio.
pub(crate) fn print_rates(name: &str, rounds: &[(f64, f64)]) {
    let ratios = rounds.iter().map(|(ours, other)| ours / other);
    let ours = median(rounds.iter().map(|(ours, _)| *ours));
    let other = median(rounds.iter().map(|(_, other)| *other));
    println!("{name:<50} {ours:>10.0}/s {other:>10.0}/s {:>7.2}x", median(ratios.clone()));
    report(name, ratios);
}

fn median(values: impl Iterator<Item = f64>) -> f64 {
    let mut values: Vec<_> = values.collect();
    values.sort_by(f64::total_cmp);
    values.swap_remove(values.len() / 2)
}
