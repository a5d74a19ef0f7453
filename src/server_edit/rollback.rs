//! Brings back a VPN server that does not start after `jeton setup` has changed its file.

use jeton_core::failure::Failure;
use jeton_openvpn::server::VpnServer;

use super::server_file::ServerFile;
use crate::host::systemd::ServerStart;

/// A server's file before and after this run has changed it.
pub(super) struct FileEdit<'a> {
    pub(super) before: &'a ServerFile,
    pub(super) after: ServerFile,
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
