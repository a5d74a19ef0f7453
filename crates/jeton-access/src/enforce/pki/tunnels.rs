//! Disconnects the users of certificates that the PKI has revoked.
//!
//! The enforcement loop may have disconnected them before the CRL was written, so that they came
//! back. And that loop disconnects no client if jeton cannot revoke devices by itself.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::thread;
use std::time::{Duration, Instant};

use jeton_core::token::UserName;
use jeton_openvpn::management::{Management, ManagementError, VpnConnection};
use jeton_openvpn::server::{ManagementSettings, TunnelNames, VpnServer};

use crate::people::connections::{Farewell, TunnelCloser};

/// How long to wait for a busy management socket, and for clients that are in their handshake.
const PATIENCE: Duration = Duration::from_secs(2);
const LOOK_EVERY: Duration = Duration::from_millis(500);

/// Disconnects the clients whose common name is that of one of the `users`. Returns the servers at
/// which that failed. Only the node can tell whose a login is.
pub fn disconnect_users(
    server_files: &[PathBuf],
    management: &ManagementSettings,
    users: &BTreeSet<UserName>,
) -> Vec<(String, ManagementError)> {
    if users.is_empty() {
        return Vec::new();
    }
    let names = users.iter().map(UserName::as_str).collect();
    let failures = server_files.iter().filter_map(|file| {
        let server = management.apply_to(VpnServer::read(file).ok()?);
        let error = disconnect(&server, &TunnelCloser::of_server(file), &names).err()?;
        Some((server.name(), error))
    });
    failures.collect()
}

fn disconnect(
    server: &VpnServer,
    closer: &TunnelCloser,
    names: &BTreeSet<&str>,
) -> Result<(), ManagementError> {
    let deadline = Instant::now() + PATIENCE;
    loop {
        match disconnect_once(server, closer, names) {
            Ok(1..) | Err(ManagementError::Busy) if Instant::now() < deadline => {
                thread::sleep(LOOK_EVERY);
            }
            result => return result.map(drop),
        }
    }
}

/// Returns how many clients are in their handshake. The server may have checked them with the old CRL.
fn disconnect_once(
    server: &VpnServer,
    closer: &TunnelCloser,
    names: &BTreeSet<&str>,
) -> Result<usize, ManagementError> {
    let naming = TunnelNames::new(server);
    let revoked = |client: &VpnConnection| {
        let listed = client.name.as_deref().filter(|listed| naming.is_exact(listed))?;
        names.contains(naming.split(listed).text).then_some(Farewell::Reconnect)
    };
    let clients = closer.close(&mut Management::open(server)?, revoked)?;
    Ok(clients.iter().filter(|(client, _)| client.name.is_none() && !client.is_admitted).count())
}
