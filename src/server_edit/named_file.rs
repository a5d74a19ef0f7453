//! Creates the files that have to exist before a VPN server starts with jeton's lines.

use std::collections::BTreeMap;
use std::fs::{File, Permissions};
use std::io;
use std::os::unix::fs::{PermissionsExt as _, fchown};
use std::path::{Path, PathBuf};

use jeton_core::failure::Failure;
use jeton_core::os::account::Account;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::os::{durable, input};
use jeton_openvpn::findings::ServerInspection;
use jeton_openvpn::server::VpnServer;
use jeton_service::node::config::Config;
use jeton_service::node::opening;
use rustix::fs::{Mode, OFlags, open};
use rustix::process::geteuid;

use super::server_file::{ServerFile, WRITABLE};
use super::{ca_directory, gate_script};

/// The first CRL is dated so many seconds back, so that the node's own CRLs are newer.
const BACKDATED: u64 = 3_600;

/// A file or directory that one of jeton's lines names.
pub(crate) enum NamedFile {
    Crl(PathBuf),
    CaDirectory(PathBuf),
    Gate(PathBuf),
    /// `owner` is the user who starts the server, unless that is root.
    SocketDir {
        dir: PathBuf,
        owner: Option<u32>,
    },
    Peers(PathBuf),
}

impl NamedFile {
    pub(crate) fn path(&self) -> &Path {
        let (Self::Crl(path)
        | Self::CaDirectory(path)
        | Self::Gate(path)
        | Self::SocketDir { dir: path, .. }
        | Self::Peers(path)) = self;
        path
    }

    pub(crate) fn create(&self, server: &VpnServer, config: &Config) -> Result<(), Failure> {
        let failed = Failure::cannot("create", self.path(), WRITABLE);
        match self {
            // The revocations in the file stay.
            Self::Crl(file) if file.exists() => Ok(()),
            Self::Crl(file) => {
                durable::update(file, 0o644, empty_crl(config)?.as_bytes()).map_err(failed)
            }
            Self::CaDirectory(dir) => ca_directory::write(dir, config),
            Self::Gate(file) => {
                write_gate(file, &gate_script::text(server, config).map_err(failed)?)
            }
            Self::SocketDir { dir, owner } => create_socket_dir(dir, *owner).map_err(failed),
            Self::Peers(dir) => {
                create_peers_dir(dir, server, config.service_user()?).map_err(failed)
            }
        }
    }
}

/// Returns an empty CRL of jeton's CA. OpenVPN refuses everyone if its file has no CRL.
fn empty_crl(config: &Config) -> Result<String, Failure> {
    let issuer = opening::issuer(config)?.ok_or_else(|| config.missing("profiles.ca_key"))?;
    Ok(issuer.authority.crl(&BTreeMap::new(), SystemClock.now().minus(BACKDATED))?)
}

/// Writes the script. Keeps a copy of a different script, which the administrator may have edited.
fn write_gate(file: &Path, script: &str) -> Result<(), Failure> {
    if let Ok(old) = input::bytes(file, input::SETTINGS_MAX) {
        let is_executable =
            file.metadata().is_ok_and(|data| data.permissions().mode() & 0o555 == 0o555);
        if *old == script.as_bytes() && is_executable {
            return Ok(());
        }
        ServerFile::read(file)?.keep_copy()?;
    }
    durable::replace(file, 0o755, script.as_bytes())
        .map_err(Failure::cannot("write", file, WRITABLE))
}

/// Creates a directory that only its owner can enter, and opens it. The server's user may own the
/// directory above, so root follows no symbolic link.
fn create_private_dir(dir: &Path) -> io::Result<File> {
    durable::create_dirs(dir, 0o700)?;
    let flags = OFlags::DIRECTORY | OFlags::NOFOLLOW | OFlags::CLOEXEC;
    Ok(File::from(open(dir, flags, Mode::empty())?))
}

fn create_socket_dir(dir: &Path, owner: Option<u32>) -> io::Result<()> {
    match owner {
        Some(_) => fchown(create_private_dir(dir)?, owner, None),
        None => durable::create_dirs(dir, 0o700),
    }
}

/// The server writes files that only their group can read, so the directory gets the service's group.
fn create_peers_dir(dir: &Path, server: &VpnServer, service_user: u32) -> io::Result<()> {
    let dir = create_private_dir(dir)?;
    if geteuid().is_root() {
        let owner = ServerInspection::account(server).map(|account| account.user);
        let group = Account::with_groups(service_user).groups.first().copied();
        fchown(&dir, owner, group)?;
    }
    dir.set_permissions(Permissions::from_mode(0o2750))
}
