//! Where jeton's own files at a VPN server are.

use std::path::{Path, PathBuf};

use jeton_core::os::acl::ENTER;
use jeton_core::os::durable;
use jeton_openvpn::findings::{self, GATE_RULES, ROOT_RULES, ServerInspection};
use jeton_openvpn::server::VpnServer;
pub use jeton_openvpn::server::kept_path;
use rustix::fs::{Access, access};
use rustix::process::geteuid;

/// The ending of a progress file. Without it, the name would end as the server's name does, and
/// OpenVPN's units and clients start each `*.conf` or `*.ovpn`.
pub(super) const PROGRESS_ENDING: &str = ".progress";

/// Returns `PATH.jeton-SUFFIX`.
fn beside(path: &Path, suffix: &str) -> PathBuf {
    durable::with_suffix(path, &format!(".jeton-{suffix}"))
}

/// Returns where the content of the file at `path` is saved before jeton repairs it.
pub(super) fn damaged_path(path: &Path) -> PathBuf {
    beside(path, "damaged")
}

/// Returns the progress file of the server `name`, which reads the file at `path`.
pub(super) fn progress_path(path: &Path, name: &str) -> PathBuf {
    beside(path, &(name.replace('/', "-") + PROGRESS_ENDING))
}

/// Returns `true` if `path` is in the service's cache directory, which may be removed at any time.
pub(super) fn is_in_cache(path: &Path) -> bool {
    path.starts_with(durable::parent(Path::new(GATE_RULES)))
}

/// Returns the files to which this process writes the rules for the gate of `server`. A node on
/// this machine writes the file `node_rules`.
pub(super) fn rules_files(server: &VpnServer, node_rules: Option<&Path>) -> Vec<PathBuf> {
    let Some(named) = findings::gate_rules(server) else { return Vec::new() };
    if named != Path::new(GATE_RULES) || !can_use_root_rules(server) {
        return vec![named];
    }

    let root_rules = server.directory.join(ROOT_RULES);
    if node_rules == Some(&named) {
        return vec![root_rules];
    }
    // A gate that runs in another directory finds only the default file, and no node writes that.
    vec![root_rules, named]
}

fn can_use_root_rules(server: &VpnServer) -> bool {
    let dir = &server.directory;
    geteuid().is_root()
        && access(dir, Access::WRITE_OK).is_ok()
        && ServerInspection::account(server)
            .is_none_or(|user| user.obstacle(dir, dir, ENTER).is_none())
}
