//! Checks for room in the directory where OpenVPN writes a file for each call of the gate.
//!
//! Source: OpenVPN 2.6, `init_options` in `options.c`, for the default.

use std::path::PathBuf;

use rustix::fs::{StatVfs, statvfs};

use crate::server::VpnServer;
use crate::server::process::ServerProcess;

/// Returns the server's temporary directory if the server can write no file there.
pub(super) fn find_full(server: &VpnServer, process: Option<&ServerProcess>) -> Option<PathBuf> {
    let dir = match &server.tmp_dir {
        Some(line) => line.value.clone(),
        None => {
            let variable = process.and_then(|process| process.variable("TMPDIR"));
            server.path_while_running(variable.as_deref().unwrap_or("/tmp"))
        }
    };

    // systemd's `PrivateTmp` and containers give the process mounts of its own.
    let is_located = server.tmp_dir.is_some() && server.process.is_some();
    let in_process = match process {
        Some(_) if is_located => statvfs(&dir).ok(),
        Some(process) if server.chroot.is_none() => statvfs(process.resolve(&dir)).ok(),
        Some(_) | None => None,
    };
    let usage = match in_process {
        Some(usage) => usage,
        None if server.mounted_at.is_some() => return None,
        None => statvfs(&dir).ok()?,
    };
    let is_root = server.user.as_ref().is_none_or(|user| user.value == "root");
    is_full(&usage, is_root).then_some(dir)
}

/// Root may use the reserved blocks, too. A total of 0 means that the file system has no limit.
const fn is_full(usage: &StatVfs, is_root: bool) -> bool {
    let free_blocks = if is_root { usage.f_bfree } else { usage.f_bavail };
    let lacks_blocks = usage.f_blocks > 0 && free_blocks == 0;
    let lacks_inodes = usage.f_files > 0 && usage.f_ffree == 0;
    lacks_blocks || lacks_inodes
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_needs_a_block_and_an_inode() {
        // Blocks: total, free, free for users. Inodes: total, free. Full: for root, for a user.
        for (blocks, inodes, expected) in [
            ([9, 1, 1], [9, 1], [false, false]),
            ([9, 1, 0], [9, 1], [false, true]),
            ([9, 0, 0], [9, 1], [true, true]),
            ([9, 1, 1], [9, 0], [true, true]),
            ([0, 0, 0], [0, 0], [false, false]),
        ] {
            let mut usage = statvfs(".").unwrap();
            [usage.f_blocks, usage.f_bfree, usage.f_bavail] = blocks;
            [usage.f_files, usage.f_ffree] = inodes;
            assert_eq!([is_full(&usage, true), is_full(&usage, false)], expected);
        }
    }
}
