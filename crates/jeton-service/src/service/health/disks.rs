//! Finds full file systems before a write fails on them.

use std::os::unix::fs::MetadataExt as _;
use std::path::PathBuf;

use jeton_core::os::disk_fault::DiskFault;
use jeton_core::problem::Problem;
use rustix::fs::{StatVfs, StatVfsMountFlags, statvfs};

/// The name of a problem with a disk.
pub(super) const DISK_FAULT: &str = "disk-fault";

/// A file system with fewer free bytes is full. Some refuse writes before their last block is used.
const FREE_MIN: u64 = 64 << 10;

/// Returns a fault for each full file system that holds one of `dirs`. This blocks.
pub(super) fn full_disks(dirs: &[PathBuf]) -> Vec<Problem> {
    let mut seen_devices = Vec::new();
    let mut problems = Vec::new();
    for dir in dirs {
        let (Ok(metadata), Ok(usage)) = (dir.metadata(), statvfs(dir)) else { continue };
        if let Some(fault) = shortage(&usage)
            && !seen_devices.contains(&metadata.dev())
        {
            seen_devices.push(metadata.dev());
            let problem = Problem::fault(format!("{}: {fault}", dir.display()));
            problems.push(problem.named(DISK_FAULT).with_remedy(fault.remedy()));
        }
    }
    problems
}

/// A total of 0 means that the file system has no limit. A read-only image never has room.
fn shortage(usage: &StatVfs) -> Option<DiskFault> {
    let free = usage.f_bavail.saturating_mul(usage.f_frsize);
    if usage.f_flag.contains(StatVfsMountFlags::RDONLY) && usage.f_bfree == 0 {
        None
    } else if usage.f_blocks > 0 && free < FREE_MIN {
        Some(DiskFault::Full)
    } else if usage.f_files > 0 && usage.f_favail == 0 {
        Some(DiskFault::NoInodes)
    } else {
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_disk_is_full_without_blocks_or_inodes() {
        let (writable, read_only) = (StatVfsMountFlags::empty(), StatVfsMountFlags::RDONLY);
        // Blocks of 4 KiB, and inodes: all, and free.
        for (blocks, inodes, flags, expected) in [
            ([900, 16], [9, 1], writable, None),
            ([900, 15], [9, 1], writable, Some(DiskFault::Full)),
            ([900, 16], [9, 0], writable, Some(DiskFault::NoInodes)),
            ([0, 0], [0, 0], writable, None),
            ([900, 0], [9, 0], read_only, None),
        ] {
            let mut usage = statvfs(".").unwrap();
            [usage.f_blocks, usage.f_bavail] = blocks;
            [usage.f_files, usage.f_favail] = inodes;
            (usage.f_bfree, usage.f_frsize, usage.f_flag) = (usage.f_bavail, 4_096, flags);
            assert_eq!(shortage(&usage), expected, "{blocks:?} {inodes:?}");
        }
    }
}
