//! The lines that a VPN server lacks, and the files that they name.
//!
//! These files are beside the server's own, or in a directory of its package. So the server still
//! starts when jeton is gone.

use std::collections::BTreeMap;
use std::fs::{self, Permissions};
use std::io;
use std::net::SocketAddr;
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _, chown};
use std::path::{Path, PathBuf};

use rustix::process::geteuid;

use super::server_file::WRITABLE;
use super::systemd;
use crate::config::Config;
use crate::failure::Failure;
use crate::node::opening;
use crate::os::account::Account;
use crate::os::acl::ENTER;
use crate::os::clock::{Clock as _, SystemClock};
use crate::os::{durable, input};
use crate::text::shell;
use crate::vpn::findings::Survey;
use crate::vpn::server::{ControlChannelKind, VpnServer};

const CRL: &str = "jeton-crl.pem";
const PEERS: &str = "jeton-peers";
const GATE: &str = "jeton-gate.sh";

/// OpenVPN's packages create it at each boot.
const RUN: &str = "/run/openvpn-server";

/// The most bytes in the path of a Unix socket.
const SOCKET_LEN_MAX: usize = 107;

/// The first list is dated so many seconds back, so that the node's own lists are later.
const BACKDATED: u64 = 3_600;

/// What the node needs of each server.
pub(super) struct NodeNeeds {
    /// Whether each download has a certificate.
    pub(super) issues: bool,
    /// The port of the links.
    pub(super) port: u16,
    /// Where the node listens.
    pub(super) listen: SocketAddr,
    /// Whether it looks for its clients' addresses in [`peers_dir`].
    pub(super) reads_peers: bool,
}

/// A line for a server.
pub(super) struct Addition {
    pub(super) line: String,
    /// What it is for, in a few words.
    pub(super) purpose: &'static str,
    file: NamedFile,
}

/// What has to exist before the server starts with a line.
enum NamedFile {
    None,
    Crl(PathBuf),
    Gate(PathBuf),
    SocketDir(PathBuf),
    Peers(PathBuf),
}

/// Returns the directory in which the running server finds a relative path.
fn home(server: &VpnServer) -> &Path {
    server.chroot.as_ref().map_or(&server.directory, |jail| &jail.value)
}

/// Returns where `port-share` of `server` writes, or is to write, the addresses of its clients.
pub(super) fn peers_dir(server: &VpnServer) -> PathBuf {
    server.port_share_dir.clone().unwrap_or_else(|| home(server).join(PEERS))
}

/// Returns what `server` lacks. Adds to `notes` what it lacks and cannot be given.
pub(super) fn of(server: &VpnServer, needs: &NodeNeeds, notes: &mut Vec<String>) -> Vec<Addition> {
    let name = server.name();
    if server.mounted_at.is_some() {
        notes.push(format!("{name} is for a container, so it is not changed."));
        return Vec::new();
    }
    let add = |line: String, purpose, file| Addition { line, purpose, file };
    let mut all = Vec::new();
    if needs.issues && server.crl.is_none() {
        let file = NamedFile::Crl(home(server).join(CRL));
        all.push(add(format!("crl-verify {CRL}"), "refuses ended downloads", file));
    }
    let has_own_keys = server.control_key(ControlChannelKind::CryptV2).is_some();
    if !needs.issues && has_own_keys && server.gate.command.is_none() {
        match gate_script(server) {
            Ok(script) => {
                if server.gate.script_security.as_ref().is_none_or(|level| level.value < 2) {
                    all.push(add(
                        "script-security 2".to_owned(),
                        "for the next line",
                        NamedFile::None,
                    ));
                }
                let line = format!("tls-crypt-v2-verify {}", script.display());
                all.push(add(line, "refuses ended downloads", NamedFile::Gate(script)));
            }
            Err(why) => {
                notes.push(format!("{name} gets no gate: {why}. See \"The gate\" in the guide."));
            }
        }
    }
    if (needs.issues || has_own_keys) && server.management.is_none() {
        match socket(server) {
            Ok((dir, socket)) => {
                let line = format!("management {} unix", socket.display());
                all.push(add(line, "cuts tunnels", NamedFile::SocketDir(dir)));
            }
            Err(why) => {
                notes.push(format!("{name} gets no management socket to cut tunnels: {why}."));
            }
        }
    }
    if needs.reads_peers && server.has_tcp_port(needs.port) && server.port_share_dir.is_none() {
        let line = format!("port-share {} {} {PEERS}", needs.listen.ip(), needs.listen.port());
        all.push(add(line, "passes the links on", NamedFile::Peers(peers_dir(server))));
    }
    all
}

/// Returns `true` if `path` is one word for OpenVPN without quotes.
fn is_plain(path: &Path) -> bool {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "/._-@+".contains(c);
    path.to_str().is_some_and(|path| path.chars().all(is_plain))
}

/// Returns where the script of the gate goes. A server that cannot run it would refuse everyone.
fn gate_script(server: &VpnServer) -> Result<PathBuf, &'static str> {
    let profiles =
        input::text(Path::new("/sys/kernel/security/apparmor/profiles"), input::LIST_MAX);
    let is_confined = |line: &str| line.contains("openvpn") && line.ends_with("(enforce)");
    let script = server.directory.join(GATE);
    let is_closed =
        |user: Account| user.obstacle(&server.directory, Path::new("/"), ENTER).is_some();
    if server.chroot.is_some() {
        Err("it has `chroot`")
    } else if profiles.is_ok_and(|all| all.lines().any(is_confined)) {
        Err("AppArmor confines it")
    } else if Survey::account(server).is_some_and(is_closed) {
        Err("its user cannot enter its directory")
    } else if is_plain(&script) {
        Ok(script)
    } else {
        Err("its directory has an unusual name")
    }
}

/// Returns a directory that only root can enter, and the socket in it.
fn socket(server: &VpnServer) -> Result<(PathBuf, PathBuf), &'static str> {
    let unit = systemd::unit_of(server);
    if unit.as_deref().is_some_and(systemd::has_user) {
        return Err("it does not start as root");
    }
    let is_roots = |dir: fs::Metadata| {
        dir.uid() == 0 && dir.mode() & 0o007 == 0 && (dir.gid() == 0 || dir.mode() & 0o070 == 0)
    };
    let is_packaged = unit.is_some_and(|unit| unit.starts_with("openvpn-server@"));
    let dir = if is_packaged && fs::metadata(RUN).is_ok_and(is_roots) {
        PathBuf::from(RUN)
    } else {
        server.directory.join("jeton-sockets")
    };
    let socket =
        dir.join(format!("jeton-{}.sock", server.file.file_stem().unwrap_or_default().display()));
    let is_usable = is_plain(&socket) && socket.as_os_str().len() <= SOCKET_LEN_MAX;
    is_usable.then_some((dir, socket)).ok_or("its path is too long or unusual for a socket")
}

impl Addition {
    /// Creates what the line names.
    pub(super) fn prepare(&self, server: &VpnServer, config: &Config) -> Result<(), Failure> {
        let (path, made) = match &self.file {
            NamedFile::None => return Ok(()),
            // Its revocations stay.
            NamedFile::Crl(file) if file.exists() => return Ok(()),
            NamedFile::Crl(file) => {
                (file, durable::replace(file, 0o644, first_list(config)?.as_bytes()))
            }
            NamedFile::Gate(file) => (file, write_gate(file, config)),
            NamedFile::SocketDir(dir) => (dir, durable::create_dirs(dir, 0o700)),
            NamedFile::Peers(dir) => (dir, create_peers_dir(dir, server, config)),
        };
        made.map_err(Failure::cannot("create", path, WRITABLE))
    }
}

/// Returns an empty list of jeton's authority. OpenVPN refuses everyone if its file has none.
fn first_list(config: &Config) -> Result<String, Failure> {
    let issuer = opening::issuer(config)?.ok_or_else(|| config.missing("profiles.ca_key"))?;
    Ok(issuer.authority.crl(&BTreeMap::new(), SystemClock.now().minus(BACKDATED))?)
}

fn write_gate(file: &Path, config: &Config) -> io::Result<()> {
    let program = shell::path(&std::env::current_exe()?);
    let rules = config.gate_rules.as_deref().map(std::path::absolute).transpose()?;
    let rules = rules.map(|rules| format!(" --rules {}", shell::path(&rules))).unwrap_or_default();
    let script = format!(
        "#!/bin/sh\n# OpenVPN refuses everyone if this fails, so it admits clients when jeton is gone.\n\
         [ -x {program} ] || exit 0\nexec {program} gate{rules}\n"
    );
    durable::replace(file, 0o755, script.as_bytes())
}

/// The server's user writes files that only their group can read, so that is the node's.
fn create_peers_dir(dir: &Path, server: &VpnServer, config: &Config) -> io::Result<()> {
    durable::create_dirs(dir, 0o700)?;
    if geteuid().is_root() {
        let group = fs::metadata(&config.ledger.dir)?.gid();
        chown(dir, Survey::account(server).map(|account| account.user), Some(group))?;
    }
    fs::set_permissions(dir, Permissions::from_mode(0o2750))
}
