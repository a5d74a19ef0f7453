//! Says what has to stay the same for a handshake with a server to remain valid.

use std::path::PathBuf;

use jeton_api::json::probe::ServerIdentity;
use jeton_core::os::file_version::FileStamp;
use jeton_core::text::hex;
use jeton_core::token::UnixSeconds;
use jeton_openvpn::findings::ServerInspection;
use jeton_openvpn::server::process::ServerProcess;
use jeton_openvpn::server::{VpnListener, VpnProtocol, VpnServer};
use sha2::{Digest as _, Sha256};

/// Returns 16 hexadecimal digits that change with `text`.
pub(super) fn short_digest(text: &str) -> String {
    let mut digest = hex::lower(&Sha256::digest(text));
    digest.truncate(16);
    digest
}

fn files_digest(stamps: &[FileStamp]) -> String {
    short_digest(&format!("{stamps:?}"))
}

/// Returns a digest that identifies the process of `server`, if it runs on this machine.
pub(super) fn process(server: &VpnServer) -> Option<String> {
    ServerProcess::find(server).map(|process| process.id().digest())
}

/// Returns the identity of the inspected server, which runs as `process`.
pub(super) fn read(inspection: &ServerInspection, process: Option<String>) -> ServerIdentity {
    let server = &inspection.server;
    // The process stands for the files that it has loaded, so a new comment causes no probe.
    let has_loaded_all = process.is_some() && inspection.restart().is_not_needed();
    let files = if has_loaded_all { scripts(server) } else { deciding_files(server) };
    let stamps: Vec<_> = files.iter().map(|file| FileStamp::new(file)).collect();
    let has_udp = server.listeners.iter().any(|listener| listener.protocol == VpnProtocol::Udp);
    let max_clients = server.max_clients.as_ref().map(|line| line.value);
    ServerIdentity {
        process,
        files: files_digest(&stamps),
        crl_restorations: 0,
        ports: server.listeners.iter().map(VpnListener::public_port).collect(),
        max_clients: if has_udp { max_clients } else { None },
    }
}

/// Returns when the process of `server` started, or when a file that it obeys changed since.
pub(super) fn changed_at(server: &VpnServer) -> Option<UnixSeconds> {
    let started_at = (ServerProcess::find(server)?.started_ms / 1_000).try_into().ok()?;
    let files = deciding_files(server);
    let changes = files.iter().filter_map(|file| FileStamp::new(file).changed_at());
    changes.chain([UnixSeconds::new(started_at)]).max()
}

/// Returns the programs that `server` runs for each client.
fn scripts(server: &VpnServer) -> Vec<PathBuf> {
    let gate = server.gate.command.iter().filter_map(|command| command.value.first());
    let others = server.name_rules.iter().filter_map(|rule| rule.program.as_ref());
    gate.chain(others).map(|program| server.directory.join(program)).collect()
}

/// Returns the files that decide whether `server` accepts a client. The CRL file is left out, even
/// if it is also the CA file: each probe changes it, and would cause the next probe.
fn deciding_files(server: &VpnServer) -> Vec<PathBuf> {
    let mut files = [server.files.clone(), scripts(server)].concat();
    files.extend(server.ca.iter().filter_map(|ca| ca.value.file()).map(PathBuf::from));

    if let Some(crl) = server.crl_file().and_then(|file| file.canonicalize().ok()) {
        files.retain(|file| file.canonicalize().ok().as_ref() != Some(&crl));
    }
    files
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// The digest covers `Debug` output, and the ledger stores it with each probe.
    #[test]
    fn files_have_the_same_digest_in_every_release() {
        let stamps = json!([
            {"path": "/etc/openvpn/server.conf", "version": [1, 2, 3, 4]},
            {"path": "/missing", "version": null},
        ]);
        let stamps: Vec<FileStamp> = serde_json::from_value(stamps).unwrap();
        assert_eq!(files_digest(&stamps), "b088c24a8ac1ba48");
    }
}
