//! Why `jeton setup` does not add a line to a VPN server.

use std::path::PathBuf;

use jeton_core::os::durable;
use jeton_core::problem::{Problem, ProblemName, Topic};
use jeton_openvpn::findings::FindingName;
use jeton_openvpn::server::{PoolObstacle, VpnServer};
use rustix::fs::{Access, access};

use super::ca_directory::CaPathObstacle;
use crate::init::openvpn_server::copy_warning;

/// OpenVPN's packages create this directory at each boot, and SELinux allows sockets in it.
pub(super) const RUN: &str = "/run/openvpn-server";

/// A directory in memory that exists at each boot. OpenVPN does not start without its `tmp-dir`.
pub(super) const SHARED_MEMORY: &str = "/dev/shm";

/// Why a line is left out.
#[derive(Debug, Eq, PartialEq, thiserror::Error)]
pub(crate) enum LeftOut {
    #[error("AppArmor confines OpenVPN, and jeton cannot add the rule `{0}` to its profile")]
    AppArmorRule(String),
    #[error("AppArmor does not let OpenVPN start programs")]
    AppArmorProgram,
    #[error(
        "SELinux allows the socket only in {RUN}, which is missing, read-only or open to others"
    )]
    SelinuxSocket,
    #[error("the gate needs a `tmp-dir` in memory, and SELinux denies OpenVPN {SHARED_MEMORY}")]
    SelinuxTmpDir,
    #[error("the gate needs a `tmp-dir` in memory with free space, which {} is not", .0.display())]
    TmpDir(PathBuf),
    #[error("the server runs in a container, which cannot reach jeton")]
    Container,
    #[error("the server's container has no volume for {}, so jeton cannot write a file for it", .0.display())]
    NoVolume(PathBuf),
    #[error("the server has `chroot`")]
    Chroot,
    #[error("the server does not start as root, and jeton does not know its user")]
    UnknownUser,
    #[error("the server's user is too close to `LimitNPROC` of its unit to start a program")]
    TaskLimit,
    #[error("the server's user has no access to {}", .0.display())]
    Closed(PathBuf),
    #[error("the server's sandbox or a mount keeps it from writing to {}", .0.display())]
    ReadOnly(PathBuf),
    #[error("the server's sandbox or a mount keeps it from running programs at {}", .0.display())]
    NotExecutable(PathBuf),
    #[error("the path {} is too long, or has unusual characters", .0.display())]
    UnusualPath(PathBuf),
    #[error("{} exists, and has no CRL", .0.display())]
    NotACrl(PathBuf),
    #[error("OpenVPN would forget the CRLs in its `capath` each time it reloads that file")]
    CaPath,
    #[error(transparent)]
    CaDirectory(#[from] CaPathObstacle),
    #[error(transparent)]
    Pool(#[from] PoolObstacle),
    #[error("that command is too long to share a line with jeton's script, or is not UTF-8")]
    OwnCommand,
    #[error("OpenVPN 2.7.0 to 2.7.4 do not start with it unless `proto` is TCP; 2.7.5 does")]
    PortShareVersion,
    #[error("the server's command line has `--{0}`, and jeton does not override it")]
    CommandLine(&'static str),
}

/// A line that jeton adds only if the server can work with it.
#[derive(Clone, Copy)]
pub(super) enum OptionalLine {
    Crl,
    CaDirectory,
    Gate,
    TmpDir,
    Socket,
    PortShare,
}

impl OptionalLine {
    /// Returns the warning that `server` does not get this line, with its consequence.
    pub(super) fn left_out(self, server: &VpnServer, why: &LeftOut) -> Problem {
        let (name, line, loss) = match self {
            Self::Crl => (
                FindingName::CrlVerifyMissing.into(),
                "`crl-verify`",
                "the server does not refuse revoked devices",
            ),
            Self::CaDirectory => (
                ProblemName::CaPathMissing,
                "`capath` for jeton's CA",
                "apps such as Passepartout cannot connect: see \"Clients that send no chain\" in the manual",
            ),
            Self::Gate => (
                FindingName::GateMissing.into(),
                "gate",
                "only revocations in the PKI take effect. See \"The gate\" in the manual",
            ),
            Self::TmpDir => {
                (ProblemName::TmpDirMissing, "`tmp-dir`", "a full /tmp locks everyone out")
            }
            Self::Socket => (
                ProblemName::SocketMissing,
                "management socket",
                "jeton cannot disconnect revoked devices",
            ),
            Self::PortShare => {
                (ProblemName::PortShareMissing, "`port-share`", "the links need another port")
            }
        };
        let cause = format!("{} gets no {line}, because {why}. So {loss}", server.name());
        Problem::warning(cause).named(name).about(Topic::Server(server.file.clone()))
    }
}

/// Returns why jeton adds no line at all to a server in a container.
pub(super) fn unchangeable(server: &VpnServer) -> Option<String> {
    let name = server.name();
    if server.mounted_at.is_none() {
        return copy_warning(server);
    }
    if server.process.is_none() {
        return Some(format!(
            "{name} is for a container, so it is not changed until jeton sees that container \
             running. Start it, and run `jeton setup` again as root."
        ));
    }

    let dir = durable::parent(&server.file);
    let error = access(dir, Access::WRITE_OK).err()?;
    Some(format!(
        "{name} is not changed, because jeton cannot write to the volume {}: {error}. Unless the \
         server reads a CRL elsewhere, REVOKED DEVICES WILL STILL CONNECT.",
        dir.display()
    ))
}
