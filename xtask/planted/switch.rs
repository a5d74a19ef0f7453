// Added to the end of a crate with planted faults: `PLANTED_FAULT` turns on one of them.

/// Returns `true` if the planted fault of this number is turned on.
pub(crate) fn planted(number: usize) -> bool {
    static ON: std::sync::LazyLock<usize> = std::sync::LazyLock::new(|| {
        std::env::var("PLANTED_FAULT").map_or(usize::MAX, |number| number.parse().unwrap())
    });
    *ON == number
}
