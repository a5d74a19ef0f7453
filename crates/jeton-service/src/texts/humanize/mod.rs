//! Times and profile kinds in words, for pages and command output.

mod kinds;
pub mod local_time;
mod moment;

pub(crate) use kinds::KindWords;
pub(crate) use kinds::Titled;
pub use moment::Moment;

/// A clock offset below this many seconds is not shown.
const CLOCK_OFFSET_MIN_S: u64 = 2;

/// Formats a clock offset, such as `+3 s`. Returns `None` below two seconds, which count as right.
pub fn clock_offset(seconds: i64) -> Option<String> {
    (seconds.unsigned_abs() >= CLOCK_OFFSET_MIN_S).then(|| format!("{seconds:+} s"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shows_clock_offsets_from_two_seconds() {
        for (seconds, text) in
            [(0, None), (1, None), (-1, None), (2, Some("+2 s")), (-61, Some("-61 s"))]
        {
            assert_eq!(clock_offset(seconds).as_deref(), text);
        }
    }
}
