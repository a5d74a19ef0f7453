//! Finds full file systems before a write fails on them.

use std::os::unix::fs::MetadataExt as _;
use std::path::PathBuf;

use jeton_core::os::disk_fault::DiskFault;
use jeton_core::problem::{Problem, ProblemName};
use rustix::fs::{StatVfs, StatVfsMountFlags, statvfs};

/// A file system with fewer free bytes is full. Some refuse writes before their last block is used.
const FREE_MIN: u64 = 64 << 10;

/// Returns a fault for each full file system that holds one of `dirs`. This blocks.
pub(super) fn full_disks(dirs: &[PathBuf]) -> Vec<Problem> {
    let usage = |dir: &PathBuf| Some((dir.clone(), dir.metadata().ok()?.dev(), statvfs(dir).ok()?));
    problems(dirs.iter().filter_map(usage))
}

/// Returns one fault for each full device. Each directory comes with its device and its usage.
fn problems(dirs: impl IntoIterator<Item = (PathBuf, u64, StatVfs)>) -> Vec<Problem> {
    let mut seen_devices = Vec::new();
    let mut problems = Vec::new();
    for (dir, device, usage) in dirs {
        if let Some(fault) = shortage(&usage)
            && !seen_devices.contains(&device)
        {
            seen_devices.push(device);
            let problem = Problem::fault(format!("{}: {fault}", dir.display()));
            problems.push(problem.named(ProblemName::DiskFault).with_remedy(fault.remedy()));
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
            ([900, 0], [9, 1], writable, Some(DiskFault::Full)),
            ([900, 15], [9, 1], read_only, Some(DiskFault::Full)),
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

    #[test]
    fn each_full_device_is_one_error() {
        let dirs = [("/a", 1, 0), ("/b", 1, 0), ("/c", 2, 900), ("/d", 3, 0)];
        let found = problems(dirs.map(|(dir, device, free)| {
            let mut usage = statvfs(".").unwrap();
            (usage.f_blocks, usage.f_bavail, usage.f_frsize) = (900, free, 4_096);
            (usage.f_files, usage.f_flag) = (0, StatVfsMountFlags::empty());
            (PathBuf::from(dir), device, usage)
        }));
        assert_eq!(found.len(), 2);
        for (problem, dir) in found.iter().zip(["/a", "/d"]) {
            assert!(problem.is_fault() && problem.cause.contains(dir), "{problem:?}");
            assert_eq!(problem.name, Some(ProblemName::DiskFault));
        }
    }
}
