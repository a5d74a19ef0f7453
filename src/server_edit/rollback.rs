//! Brings back a VPN server that does not start after jeton has changed its files.

use jeton_core::failure::Failure;
use jeton_openvpn::server::VpnServer;

use super::server_file::ServerFile;
use crate::host::systemd::{self, ServerStart};

/// A server's file before and after this run has changed it.
pub(super) struct FileEdit<'a> {
    pub(super) before: &'a ServerFile,
    pub(super) after: ServerFile,
}

/// Restarts the `units`, and returns those that do not report that they accept clients. If one does
/// not start, this calls `restore`, and restarts it and each unit that has loaded the new files.
pub(crate) fn restart_all<'a>(
    units: &[&'a str],
    mut restart: impl FnMut(&str) -> ServerStart,
    restore: Option<impl FnOnce() -> Result<(), Failure>>,
) -> Result<Vec<&'a str>, Failure> {
    let mut silent = Vec::new();
    for (position, &unit) in units.iter().enumerate() {
        match restart(unit) {
            ServerStart::Serving => {}
            ServerStart::Silent => silent.push(unit),
            ServerStart::Down => {
                let mut cause = format!("{unit} did not start");
                if let Some(restore) = restore {
                    restore()?;
                    let tried = units.iter().take(position + 1).rev();
                    let states: Vec<_> =
                        tried.map(|unit| format!("{unit} {}", restart(unit).again())).collect();
                    cause = format!("{cause}. The old files are restored: {}", states.join("; "));
                }
                return Err(Failure::say(cause, systemd::see_log(unit)));
            }
        }
    }
    Ok(silent)
}

/// Takes back as much as `unit` needs to start again, and returns a report.
pub(super) fn recover(
    server: &VpnServer,
    unit: &str,
    edit: Option<&FileEdit<'_>>,
    restart: impl Fn() -> ServerStart,
) -> Result<String, Failure> {
    let name = server.file.display();
    if let Some(FileEdit { before, after }) = edit
        && after.check_unchanged().is_ok()
    {
        after.put_back(before)?;
        let state = restart().again();
        return Ok(format!(
            "{unit} did not start with the new lines. {name} is restored, and the server {state}"
        ));
    }

    // The administrator may have edited the file since jeton added its block.
    let current = ServerFile::read(&server.file)?;
    let without = current.take_block_out()?;
    let start = restart();
    if start == ServerStart::Down {
        without.put_back(&current)?;
        return Ok(format!(
            "{unit} IS DOWN: it starts neither with jeton's block nor without. The block stays in {name}"
        ));
    }

    let has_lost_gate =
        server.asks_gate() && !VpnServer::read(&server.file).is_ok_and(|now| now.asks_gate());
    let loss = if has_lost_gate {
        ". Without the gate, REVOKED DEVICES CAN CONNECT AGAIN, unless a CRL lists them"
    } else {
        ""
    };
    Ok(format!(
        "{unit} did not start with jeton's block. jeton took the block out of {name}, except for \
         `crl-verify`, and the server {}{loss}",
        start.again()
    ))
}

#[cfg(test)]
mod tests {
    use std::cell::RefCell;

    use super::*;

    /// Restarts the units `a`, `b` and `c`, of which `b` first ends in `state`. Returns what was done.
    fn steps_if_second_is(state: ServerStart) -> (String, Result<Vec<&'static str>, Failure>) {
        let steps = RefCell::new(Vec::new());
        let restart = |unit: &str| {
            steps.borrow_mut().push(unit.to_owned());
            if steps.borrow().len() == 2 { state } else { ServerStart::Serving }
        };
        let restore = || {
            steps.borrow_mut().push("restore".to_owned());
            Ok(())
        };
        let result = restart_all(&["a", "b", "c"], restart, Some(restore));
        (steps.take().join(" "), result)
    }

    #[test]
    fn after_a_failed_start_no_server_keeps_the_new_files_loaded() {
        let (steps, result) = steps_if_second_is(ServerStart::Down);
        assert_eq!(steps, "a b restore b a");
        let cause = "b did not start. The old files are restored: b runs again; a runs again";
        assert_eq!(result.unwrap_err().reason(), cause);
    }

    #[test]
    fn a_silent_server_keeps_the_new_files() {
        let (steps, result) = steps_if_second_is(ServerStart::Silent);
        assert_eq!((steps.as_str(), result.unwrap()), ("a b c", vec!["b"]));
    }
}
