//! What the program `openvpn` of a server can do.
//!
//! This searches the program for its version text, because root must not run a container's program.

use jeton_core::os::input;
use jeton_openvpn::probe::openvpn_program;
use jeton_openvpn::server::VpnServer;
use jeton_openvpn::server::process::ServerProcess;
use memchr::{memmem, memrchr};

/// The most bytes of the program that are searched. A static build has a few million.
const PROGRAM_LEN_MAX: usize = 64 << 20;

/// The versions that do not start with `port-share` unless `proto` is TCP, whatever `local` says.
const NEED_TCP_PROTO: [&str; 5] = ["2.7.0", "2.7.1", "2.7.2", "2.7.3", "2.7.4"];

/// The first line of `openvpn --version`.
pub(crate) struct ProgramTitle(String);

impl ProgramTitle {
    /// Reads the program of the running `server`, or else the installed program.
    pub(crate) fn read(server: &VpnServer) -> Option<Self> {
        let running = ServerProcess::find(server).map(|process| process.entry.join("exe"));
        let program = running.or_else(openvpn_program)?;
        Self::find(&input::regular_or_linked(&program, PROGRAM_LEN_MAX).ok()?)
    }

    fn find(program: &[u8]) -> Option<Self> {
        let library = memmem::find(program, b"[SSL (")?;
        let start = memrchr(0, program.get(..library)?).map_or(0, |end| end + 1);
        let text = program.get(start..)?.split(|byte| *byte == 0).next()?;
        Some(Self(String::from_utf8_lossy(text).into_owned()))
    }

    /// Returns `false` for mbed TLS, with which `capath` is a fatal error.
    pub(crate) fn has_openssl(&self) -> bool {
        self.0.contains("[SSL (OpenSSL)]")
    }

    /// Returns `true` if `port-share` may stand beside a TCP socket that only `local` names.
    pub(super) fn shares_port_of_any_socket(&self) -> bool {
        let after_name = self.0.rsplit_once("OpenVPN ").map(|(_, rest)| rest);
        let version = after_name.and_then(|rest| rest.split(' ').next());
        version.is_some_and(|it| !NEED_TCP_PROTO.contains(&it) && !it.starts_with("2.7_"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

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
