//! Counts, times and profile kinds in words, for pages and command output.

mod kinds;
pub(crate) mod local_time;
mod moment;

pub(crate) use kinds::KindWords;
pub(crate) use moment::Moment;

/// A clock offset below this many seconds is not shown.
const CLOCK_OFFSET_MIN_S: u64 = 2;

/// Formats a count with its unit: `1 day`, `12,345 days`.
pub(crate) fn counted(number: impl TryInto<u64>, unit: &str) -> String {
    let number = number.try_into().unwrap_or(u64::MAX);
    let digits = number.to_string();
    let mut text = String::new();
    for (index, digit) in digits.chars().enumerate() {
        if index > 0 && (digits.len() - index).is_multiple_of(3) {
            text.push(',');
        }
        text.push(digit);
    }
    let plural = if number == 1 { "" } else { "s" };
    format!("{text} {unit}{plural}")
}

/// Formats a clock offset, such as `+3 s`. Returns `None` below two seconds, which count as right.
pub(crate) fn clock_offset(seconds: i64) -> Option<String> {
    (seconds.unsigned_abs() >= CLOCK_OFFSET_MIN_S).then(|| format!("{seconds:+} s"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn groups_the_digits_of_counts() {
        for (number, text) in
            [(0, "0 users"), (1, "1 user"), (999, "999 users"), (1_234_567, "1,234,567 users")]
        {
            assert_eq!(counted(number, "user"), text);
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
