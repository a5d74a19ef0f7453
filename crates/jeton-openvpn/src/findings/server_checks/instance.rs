//! The findings about a server by itself, whatever the profiles say.

use std::path::Path;

use jeton_core::os::account::Account;
use jeton_core::os::acl::{self, ENTER};

use super::addresses::{fixed_addresses_in_pool, shared_fixed_addresses};
use super::task_limit;
use crate::findings::finding::{FindingName, VpnFinding};
use crate::findings::reading::inspection::ServerInspection;
use crate::server::process::path_in_container;
use crate::server::{ManagementAddress, VpnServer};

/// Checks a server. `service` is the account of jeton's service, if that is not root.
pub(in crate::findings) fn findings(
    inspection: &ServerInspection,
    service: Option<&Account>,
) -> Vec<VpnFinding> {
    let socket = service.and_then(|service| exposed_socket(&inspection.server, service));
    [unknown_option(inspection), not_restarted(inspection), full_tmp_dir(inspection), socket]
        .into_iter()
        .flatten()
        .chain(inspection.too_old())
        .chain(inspection.low_task_limit.map(task_limit::too_low))
        .chain(fixed_addresses_in_pool(inspection))
        .chain(shared_fixed_addresses(inspection))
        .collect()
}

impl ServerInspection {
    /// Returns a fault if the server's OpenVPN is too old for jeton.
    pub fn too_old(&self) -> Option<VpnFinding> {
        let version = self.old_version.as_ref()?;
        let cause = format!(
            "OpenVPN {version} reads only the first CRL of a file, so it can miss revocations"
        );
        let remedy = "install OpenVPN 2.4.9 or newer, and restart the server";
        Some(VpnFinding::fault(FindingName::OpenVpnTooOld, cause, remedy).at(&self.server.file))
    }
}

fn unknown_option(inspection: &ServerInspection) -> Option<VpnFinding> {
    let line = inspection.server.unknown_options.first()?;
    Some(VpnFinding::warning(
        FindingName::ServerUnreadable,
        format!("OpenVPN 2.6 and 2.7 do not start with the option at {line}"),
        "correct or remove that line",
    ))
}

fn not_restarted(inspection: &ServerInspection) -> Option<VpnFinding> {
    let restart = inspection.restart();
    let remedy = "restart it: until then, it runs with the old files";
    let finding = VpnFinding::warning(FindingName::ServerNotRestarted, restart.describe()?, remedy);
    Some(VpnFinding { yields_to_probe: !restart.leaves_doubt(true), ..finding })
}

/// Downloads go on with this fault: the profiles are good, and connect as soon as there is room.
fn full_tmp_dir(inspection: &ServerInspection) -> Option<VpnFinding> {
    let dir = inspection.full_tmp_dir.as_ref()?.display();
    let cause = format!(
        "the temporary directory {dir} is full, so the server cannot run `tls-crypt-v2-verify`, \
         and refuses every client with a tls-crypt-v2 key"
    );

    let server = &inspection.server;
    let remedy = if server.tmp_dir.is_none() && server.chroot.is_none() {
        let file = server.file.display();
        format!("free some space, or add `tmp-dir /dev/shm` to {file}, and restart the server")
    } else {
        "free some space, or set `tmp-dir` to another file system and restart the server".to_owned()
    };
    Some(VpnFinding::fault(FindingName::GateTmpDirFull, cause, remedy))
}

/// OpenVPN creates its socket anew at each start, open to everyone who can enter the directory.
fn exposed_socket(server: &VpnServer, service: &Account) -> Option<VpnFinding> {
    let management = &server.management.as_ref()?.value;
    let ManagementAddress::Unix(socket) = &management.address else { return None };
    let checks_clients = management.password.is_some()
        || management.client_user.is_some()
        || management.client_group.is_some();
    if checks_clients || management.connects_out || path_in_container(socket).is_some() {
        return None;
    }

    let dir = socket.parent()?;
    let can_enter = dir.is_dir() && service.obstacle(dir, Path::new("/"), ENTER).is_none();
    if !can_enter || acl::denies_new_entries(dir, service.user) {
        return None;
    }

    let cause = format!(
        "jeton's service can enter {}, so it can reach the management socket there for a moment \
         after each start of the server",
        dir.display()
    );
    let remedy = format!(
        "move the socket to a directory of mode 0700, or add `management-client-user root` to {}, \
         and restart the server",
        server.file.display()
    );
    Some(VpnFinding::warning(FindingName::ManagementSocketExposed, cause, remedy))
}
