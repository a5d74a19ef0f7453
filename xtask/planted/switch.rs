// Added to the end of a crate with planted faults: `PLANTED_FAULT` turns on one of them.

/// Returns `true` if the planted fault of this number is turned on. Notes in the file
/// `PLANTED_REACHED` that it was reached.
pub(crate) fn planted(number: usize) -> bool {
    switch::is_on(number)
}

#[allow(dead_code, reason = "only mutants.rs uses most of it")]
mod switch {
    use std::fs::File;
    use std::io::Write as _;
    use std::ops::{Add, Sub};
    use std::sync::LazyLock;
    use std::sync::atomic::{AtomicBool, Ordering};

    static ON: LazyLock<usize> = LazyLock::new(|| {
        std::env::var("PLANTED_FAULT").map_or(usize::MAX, |number| number.parse().unwrap())
    });
    // The programs that a test starts write to it, too.
    static REACHED: LazyLock<Option<File>> =
        LazyLock::new(|| File::options().append(true).open(std::env::var_os("PLANTED_REACHED")?).ok());
    static SEEN: [AtomicBool; 1 << 14] = [const { AtomicBool::new(false) }; 1 << 14];

    pub(crate) fn is_on(number: usize) -> bool {
        if let Some(mut file) = REACHED.as_ref()
            && !SEEN[number].swap(true, Ordering::Relaxed)
        {
            // One write, which other threads cannot divide.
            file.write_all(format!("{number}\n").as_bytes()).unwrap();
        }
        *ON == number
    }

    /// `to` is the wrong operator.
    pub(crate) fn compare<T: PartialOrd + ?Sized>(
        number: usize,
        to: &str,
        left: &T,
        right: &T,
    ) -> bool {
        let operator = match (to, is_on(number)) {
            (_, true) => to,
            ("<=", _) => "<",
            ("<", _) => "<=",
            (">=", _) => ">",
            _ => ">=",
        };
        match operator {
            "<" => left < right,
            "<=" => left <= right,
            ">" => left > right,
            _ => left >= right,
        }
    }

    pub(crate) fn calculate<T: Add<Output = T> + Sub<Output = T>>(
        number: usize,
        to: &str,
        left: T,
        right: T,
    ) -> T {
        if is_on(number) == (to == "+") { left + right } else { left - right }
    }

    pub(crate) fn choose<T: Ord>(number: usize, to: &str, left: T, right: T) -> T {
        if is_on(number) == (to == "min") { left.min(right) } else { left.max(right) }
    }
}
