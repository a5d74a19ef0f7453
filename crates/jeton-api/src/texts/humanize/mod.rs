//! Profile kinds, lists of names and sizes in words, for pages and command output.

mod kinds;

pub use kinds::KindWords;
pub use kinds::Titled;

/// A clock offset below this many seconds is not shown.
const CLOCK_OFFSET_MIN_S: u64 = 2;

/// The most names that a message lists.
pub const NAMED_MAX: usize = 10;

/// Returns the first ten of `names`, and the number of the others.
pub fn first_names(names: &[impl ToString]) -> String {
    let first = Vec::from_iter(names.iter().take(NAMED_MAX).map(ToString::to_string)).join(", ");
    match names.len().saturating_sub(NAMED_MAX) {
        0 => first,
        more => format!("{first} and {more} more"),
    }
}

/// Formats a clock offset, such as `+3 s`. Returns `None` below two seconds, which count as right.
pub fn clock_offset(seconds: i64) -> Option<String> {
    (seconds.unsigned_abs() >= CLOCK_OFFSET_MIN_S).then(|| format!("{seconds:+} s"))
}

/// Formats a number of bytes in decimal units, rounded down, such as `1.4 MB` or `230 kB`.
pub fn byte_size(bytes: u64) -> String {
    let units =
        [(1_000_000_000_000, "TB"), (1_000_000_000, "GB"), (1_000_000, "MB"), (1_000, "kB")];
    match units.into_iter().find(|(size, _)| *size <= bytes) {
        None => format!("{bytes} B"),
        Some((size, unit)) if bytes < 10 * size => {
            format!("{}.{} {unit}", bytes / size, bytes % size * 10 / size)
        }
        Some((size, unit)) => format!("{} {unit}", bytes / size),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lists_ten_names_and_counts_the_rest() {
        assert!(first_names(&Vec::from_iter(1..=10)).ends_with("9, 10"));
        assert!(first_names(&Vec::from_iter(1..=12)).ends_with("9, 10 and 2 more"));
    }

    #[test]
    fn shows_bytes_with_at_most_three_digits() {
        for (bytes, text) in [
            (999, "999 B"),
            (1_000, "1.0 kB"),
            (9_999, "9.9 kB"),
            (10_000, "10 kB"),
            (1_499_999, "1.4 MB"),
            (230_000_000_000, "230 GB"),
        ] {
            assert_eq!(byte_size(bytes), text);
        }
    }

    #[test]
    fn shows_clock_offsets_from_two_seconds() {
        for (seconds, text) in
            [(0, None), (1, None), (-1, None), (2, Some("+2 s")), (-61, Some("-61 s"))]
        {
            assert_eq!(clock_offset(seconds).as_deref(), text);
        }
    }
}
