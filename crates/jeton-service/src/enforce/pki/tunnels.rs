//! Disconnects the users of certificates that the PKI has revoked.
//!
//! The enforcement loop may have disconnected them before the CRL was written, so that they came
//! back. And that loop disconnects no client if jeton cannot revoke devices by itself.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::thread;
use std::time::{Duration, Instant};

use jeton_core::token::UserName;
use jeton_openvpn::management::{Management, ManagementError};
use jeton_openvpn::server::{ManagementSettings, TunnelNames, VpnServer};

/// How long to wait for a busy management socket, and for clients that are in their handshake.
const PATIENCE: Duration = Duration::from_secs(2);
const LOOK_EVERY: Duration = Duration::from_millis(500);

/// Disconnects the clients with the names of `users`. Returns the servers at which that failed.
pub fn disconnect_users(
    server_files: &[PathBuf],
    management: &ManagementSettings,
    users: &BTreeSet<UserName>,
) -> Vec<(String, ManagementError)> {
    if users.is_empty() {
        return Vec::new();
    }
    let names = users.iter().map(UserName::as_str).collect();
    let servers = server_files
        .iter()
        .filter_map(|file| Some(management.apply_to(VpnServer::read(file).ok()?)));
    servers.filter_map(|server| Some((server.name(), disconnect(&server, &names).err()?))).collect()
}

fn disconnect(server: &VpnServer, names: &BTreeSet<&str>) -> Result<(), ManagementError> {
    let deadline = Instant::now() + PATIENCE;
    loop {
        match disconnect_once(server, names) {
            Ok(RemainingClients { unnamed: 1.., .. }) | Err(ManagementError::Busy)
                if Instant::now() < deadline =>
            {
                thread::sleep(LOOK_EVERY);
            }
            Ok(RemainingClients { doubt: Some(doubt), .. }) => {
                return Err(ManagementError::Unattributed(doubt));
            }
            result => return result.map(drop),
        }
    }
}

/// The clients that may be among the users, and were not disconnected.
struct RemainingClients {
    /// How many clients have no name yet. The server may have checked them with the old CRL.
    unnamed: usize,
    /// Why the name of a client does not show its user.
    doubt: Option<&'static str>,
}

fn disconnect_once(
    server: &VpnServer,
    names: &BTreeSet<&str>,
) -> Result<RemainingClients, ManagementError> {
    let mut management = Management::open(server)?;
    let clients = management.clients()?;
    let naming = TunnelNames::new(server);
    let mut doubt = None;
    for client in &clients {
        let Some(listed) = &client.name else { continue };
        if names.iter().any(|user| naming.is_user(listed, user)) {
            management.disconnect(client.id)?;
        } else {
            doubt = doubt.or_else(|| naming.doubt(listed));
        }
    }

    let unnamed = clients.iter().filter(|client| client.name.is_none()).count();
    Ok(RemainingClients { unnamed, doubt })
}
