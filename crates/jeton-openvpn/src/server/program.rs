//! What the program `openvpn` of a server can do.
//!
//! This searches the program for its version text, because root must not run a container's program.

use std::collections::BTreeMap;
use std::env;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use jeton_core::os::input;
use memchr::{memmem, memrchr};

use super::process::ServerProcess;
use super::value::VpnServer;

/// Where `openvpn` is, although only root's `PATH` may have it.
const PLACES: [&str; 3] = ["/usr/local/sbin", "/usr/sbin", "/sbin"];

/// Older versions read only the first CRL of a file.
const VERSION_MIN: [u32; 3] = [2, 4, 9];

/// The most bytes of the program that are searched. A static build has a few million.
const PROGRAM_LEN_MAX: usize = 64 << 20;

/// The versions that do not start with `port-share` unless `proto` is TCP, whatever `local` says.
const NEED_TCP_PROTO: [&str; 5] = ["2.7.0", "2.7.1", "2.7.2", "2.7.3", "2.7.4"];

/// The device, the inode and the `ctime` of a file.
type ProgramId = (u64, u64, i64, i64);

/// Returns the path of `openvpn`, if it is installed.
pub fn openvpn_program() -> Option<PathBuf> {
    let path = env::var_os("PATH").unwrap_or_default();
    let places = env::split_paths(&path).chain(PLACES.map(PathBuf::from));
    places
        .filter(|dir| dir.is_absolute())
        .map(|dir| dir.join("openvpn"))
        .find(|file| file.is_file())
}

/// The first line of `openvpn --version`.
#[derive(Clone)]
pub struct ProgramTitle(String);

impl ProgramTitle {
    /// Reads the program of the running `server`, or else the installed program.
    pub fn read(server: &VpnServer) -> Option<Self> {
        let running = ServerProcess::find(server).map(|process| process.entry.join("exe"));
        Self::of_program(&running.or_else(openvpn_program)?)
    }

    /// Searches each program only once, because every verdict asks.
    pub(crate) fn of_program(path: &Path) -> Option<Self> {
        static KNOWN: Mutex<BTreeMap<ProgramId, Option<ProgramTitle>>> =
            Mutex::new(BTreeMap::new());
        let file = path.metadata().ok()?;
        let id = (file.dev(), file.ino(), file.ctime(), file.ctime_nsec());
        let read = || Self::find(&input::regular_or_linked(path, PROGRAM_LEN_MAX).ok()?);
        let mut known = KNOWN.lock().unwrap_or_else(PoisonError::into_inner);
        known.entry(id).or_insert_with(read).clone()
    }

    fn find(program: &[u8]) -> Option<Self> {
        let library = memmem::find(program, b"[SSL (")?;
        let start = memrchr(0, program.get(..library)?).map_or(0, |end| end + 1);
        let text = program.get(start..)?.split(|byte| *byte == 0).next()?;
        Some(Self(String::from_utf8_lossy(text).into_owned()))
    }

    /// Returns `false` for mbed TLS, with which `capath` is a fatal error.
    pub fn has_openssl(&self) -> bool {
        self.0.contains("[SSL (OpenSSL)]")
    }

    /// Returns `true` if `port-share` may stand beside a TCP socket that only `local` names.
    pub fn shares_port_of_any_socket(&self) -> bool {
        self.version().is_some_and(|it| !NEED_TCP_PROTO.contains(&it) && !it.starts_with("2.7_"))
    }

    /// Returns the version, if it is too old for jeton.
    pub(crate) fn old_version(&self) -> Option<String> {
        // A suffix such as `_rc1` or `_git` may follow the numbers.
        let parts = self.version()?.split(['_', '-']).next()?.split('.');
        let mut numbers = [0; 3];
        for (number, part) in numbers.iter_mut().zip(parts) {
            *number = part.parse().ok()?;
        }
        (numbers < VERSION_MIN).then(|| numbers.map(|number| number.to_string()).join("."))
    }

    fn version(&self) -> Option<&str> {
        self.0.rsplit_once("OpenVPN ")?.1.split(' ').next()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_version_before_2_4_9_is_too_old() {
        let dir = tempfile::tempdir().unwrap();
        for (version, expected) in [
            ("2.4.8", Some("2.4.8")),
            ("2.3.18", Some("2.3.18")),
            ("2.4_rc1", Some("2.4.0")),
            ("2.4.9", None),
            ("2.4.12", None),
            ("2.7_git", None),
            ("next", None),
        ] {
            let file = dir.path().join(version);
            let program = format!("since OpenVPN 2.1\0OpenVPN {version} arm [SSL (OpenSSL)]\0");
            std::fs::write(&file, program).unwrap();
            let title = ProgramTitle::of_program(&file).unwrap();
            assert_eq!(title.old_version().as_deref(), expected, "{version}");
        }
    }

    #[test]
    fn knows_the_versions_that_share_a_port_only_with_proto_tcp() {
        for (version, expected) in [
            ("2.7_rc2", false),
            ("2.7.0", false),
            ("2.7.4", false),
            ("2.7.5", true),
            ("2.7.10", true),
        ] {
            let program = format!("OpenVPN 9\0OpenVPN {version} x86_64-linux [SSL (OpenSSL)]\0x");
            let title = ProgramTitle::find(program.as_bytes()).unwrap();
            assert_eq!(title.shares_port_of_any_socket(), expected, "{version}");
            assert!(title.has_openssl());
        }
        assert!(!ProgramTitle::find(b"OpenVPN 2.7.5 [SSL (mbed TLS)]").unwrap().has_openssl());
        assert!(ProgramTitle::find(b"#!/bin/sh").is_none());
    }
}
