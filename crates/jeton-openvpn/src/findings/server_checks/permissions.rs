//! Files and programs that are closed to the server's user.

use std::path::Path;

use jeton_core::text::shell;

use crate::findings::finding::{FindingName, VpnFinding};
use crate::findings::reading::inspection::{FileObstacle, ServerInspection};
use crate::server::{ConfigLine, VpnServer};

/// Returns the remedy that lets the server's user read a file, or enter a directory.
pub(in crate::findings) fn open_up(server: &VpnServer, place: &Path) -> String {
    if place.is_dir() {
        let_enter(server, place)
    } else {
        format!("run `chmod 644 {}`", shell::path(place))
    }
}

/// Returns the remedy that lets the server's user enter `dir`.
pub(in crate::findings) fn let_enter(server: &VpnServer, dir: &Path) -> String {
    let user = server.user.as_ref().map_or("", |user| &user.value);
    format!("run `setfacl -m {} {}`", shell::word(&format!("u:{user}:x")), shell::path(dir))
}

/// Returns the finding `name` if the server cannot run the program of the line at `place`.
pub(in crate::findings) fn cannot_run(
    inspection: &ServerInspection,
    place: &ConfigLine,
    name: FindingName,
) -> Option<VpnFinding> {
    let server = &inspection.server;
    let finding = |why: &str, remedy: &str| {
        let cause =
            format!("the server cannot run the command at {place}, so it refuses clients: {why}");
        Some(VpnFinding::refusal(name, cause, remedy))
    };

    if server.gate.script_security.as_ref().is_none_or(|level| level.value < 2) {
        let file = server.file.display();
        let remedy = format!("add `script-security 2` to {file}, and restart the server");
        return finding("`script-security` is below 2", &remedy);
    }

    let (_, program, obstacle) =
        inspection.program_obstacles.iter().find(|(line, ..)| line == place)?;
    match obstacle {
        FileObstacle::Missing => finding(
            &format!("{} does not exist", program.display()),
            "correct the path there, and restart the server",
        ),
        FileObstacle::Closed(closed) => {
            let remedy = if closed.is_dir() {
                open_up(server, closed)
            } else {
                format!("run `chmod 755 {}`", shell::path(closed))
            };
            finding(&format!("its user has no access to {}", closed.display()), &remedy)
        }
    }
}
