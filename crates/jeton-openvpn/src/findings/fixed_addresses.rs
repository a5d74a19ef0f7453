//! Reads the fixed addresses in `client-config-dir`.

use std::fs;

use jeton_core::os::input;

use crate::server::{FixedAddress, VpnServer};

/// The most files of `client-config-dir` that are searched for an address.
const FILES_MAX: usize = 10_000;

/// Returns the fixed addresses of `server`, the lowest first. Returns none if no client can get an
/// address from the pool, or if the directory cannot be read to its end.
pub(super) fn read(server: &VpnServer) -> Vec<FixedAddress> {
    let dir = server.client_config_dir.as_ref().filter(|_| server.pool.is_some());
    let entries = dir.into_iter().flat_map(|dir| fs::read_dir(&dir.value)).flatten().flatten();
    let files: Vec<_> = entries.take(FILES_MAX + 1).collect();
    if files.len() > FILES_MAX {
        return Vec::new();
    }

    let parse = |file: &fs::DirEntry| {
        let bytes = input::regular_or_linked(&file.path(), input::SETTINGS_MAX).ok()?;
        FixedAddress::parse(&file.file_name().to_string_lossy(), &String::from_utf8_lossy(&bytes))
    };
    let mut fixed: Vec<_> = files.iter().filter_map(parse).collect();
    if server.ccd_exclusive.is_some() && fixed.len() == files.len() {
        return Vec::new();
    }
    fixed.sort_by_key(|fixed| (fixed.address, fixed.name.clone()));
    fixed
}
