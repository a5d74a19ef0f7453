//! Ends the unfinished handshakes that a probe leaves at a server.
//!
//! Over UDP, the server keeps each of them for a minute. In that time it counts them toward
//! `max-clients`, and tools such as `pivpn clients` list them as users.

use jeton_core::token::UserName;
use jeton_openvpn::management::{Management, ManagementError, VpnConnection};
use jeton_openvpn::server::{VpnProtocol, VpnServer};

/// Ends the handshakes of test devices at `server`. The server ends each one five seconds later, so
/// a test that is still running can finish.
pub(super) fn clear(server: &VpnServer) -> Result<(), ManagementError> {
    if server.listeners.iter().all(|listener| listener.protocol != VpnProtocol::Udp) {
        return Ok(());
    }
    let mut socket = Management::open(server)?;
    for client in socket.clients()?.into_iter().filter(is_leftover) {
        socket.halt(client.id)?;
    }
    Ok(())
}

fn is_leftover(client: &VpnConnection) -> bool {
    let doctor = UserName::doctor();
    !client.is_admitted && client.name.as_ref().is_some_and(|it| it.starts_with(doctor.as_str()))
}
