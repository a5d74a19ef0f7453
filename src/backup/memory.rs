//! Checks that a file fits in memory. Linux grants more memory than it has, and kills a process,
//! perhaps the VPN server, when that memory is used.

use std::io::{self, ErrorKind};
use std::path::Path;

use jeton_core::os::input;

/// Files below this size in bytes are not checked.
const CHECKED_FROM: u64 = 1 << 20;

/// Fails with [`ErrorKind::OutOfMemory`] if the machine has less than `len` bytes available.
pub(super) fn check(len: u64) -> io::Result<()> {
    if len >= CHECKED_FROM
        && let Ok(meminfo) = input::text(Path::new("/proc/meminfo"), input::SETTINGS_MAX)
        && available(&meminfo).is_some_and(|available| available < len)
    {
        return Err(ErrorKind::OutOfMemory.into());
    }
    Ok(())
}

/// Returns the available bytes of memory and swap space. Source: proc_meminfo(5).
fn available(meminfo: &str) -> Option<u64> {
    let mut kibibytes = 0;
    for name in ["MemAvailable:", "SwapFree:"] {
        let value = meminfo.lines().find_map(|line| line.strip_prefix(name))?;
        kibibytes += value.split_whitespace().next()?.parse::<u64>().ok()?;
    }
    Some(kibibytes << 10)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn refuses_more_than_the_available_memory_and_swap_space() {
        assert_eq!(available("MemFree: 1 kB\nMemAvailable:  2 kB\nSwapFree: 3 kB\n"), Some(5120));
        assert_eq!(available(""), None);
        check(CHECKED_FROM).unwrap();
        assert_eq!(check(u64::MAX).unwrap_err().kind(), ErrorKind::OutOfMemory);
    }
}
