//! The connections of a VPN server, as `jeton enforce` reports them and a node has them closed.
//! `contributing/node-protocol.md` specifies it; it is no part of the admin API.

use jeton_core::text::plain_fields::plain;
use jeton_openvpn::management::{PresentedCertificate, VpnConnection};
use jeton_openvpn::server::{ClientDetails, TunnelNames};
use serde::{Deserialize, Serialize};

/// Who is connected to one server.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
pub struct ConnectionReport {
    /// The name of the server's configuration file.
    pub server: String,
    /// The common names in `tunnels`. The protocol has this field, but a node reads only `tunnels`.
    pub clients: Option<Vec<String>>,
    /// Whether this report answers the node's request for a fresh list.
    pub is_answer: bool,
    /// The admitted connections; `None` if there is no new list.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tunnels: Option<Vec<Tunnel>>,
    #[serde(default)]
    pub naming: TunnelNames,
    /// `None` if the management socket was not asked.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub socket: Option<SocketState>,
    /// With `socket`: why the server's own socket is gone.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub loss: Option<SocketLoss>,
    /// Whether the server lets several clients use one certificate at a time.
    #[serde(default)]
    pub has_duplicate_cn: bool,
    /// The answers to [`Closing::identifies`].
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub certificates: Vec<PresentedCertificate>,
    /// The latest gaps that the sender has ended in the server's CRL file.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub crl_gaps: Vec<CrlGap>,
}

/// The first and the last second in which a CRL file may have lacked revocations that it had before,
/// in Unix time by the server's clock.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct CrlGap {
    pub from: u64,
    pub until: u64,
}

/// Why the management socket in a server's configuration does not lead to that server.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum SocketLoss {
    /// The socket has worked before, and the server has no process any more.
    ServerStopped,
    /// The server runs, but its socket was removed, or another process has taken the path.
    ServerRuns,
}

/// A connection that the server has admitted.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub struct Tunnel {
    /// The common name, without a serial number.
    pub name: Option<String>,
    pub login: Option<String>,
    /// When it began, in Unix time by the server's clock.
    pub since: Option<u64>,
    /// Its number at the management socket; `None` in a list from a status file.
    pub id: Option<u64>,
    /// Whether jeton has closed it. The server lists it for five more seconds.
    pub is_closed: bool,
    pub details: ClientDetails,
}

impl Tunnel {
    /// Returns a tunnel of which only the common name is known.
    pub fn named(name: &str) -> Self {
        Self { name: Some(name.to_owned()), ..Self::default() }
    }

    pub fn key(&self) -> Option<TunnelKey> {
        Some(TunnelKey { id: self.id?, since: self.since? })
    }
}

/// Identifies a connection of one server, also across its restarts.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Ord, PartialEq, PartialOrd, Serialize)]
pub struct TunnelKey {
    pub id: u64,
    pub since: u64,
}

impl From<&VpnConnection> for TunnelKey {
    fn from(client: &VpnConnection) -> Self {
        Self { id: client.id.number(), since: client.since }
    }
}

/// Whether jeton can list and close the tunnels of a server.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum SocketState {
    /// The list is from the management socket, or the server does not run.
    Answered,
    /// Another program holds the socket.
    Held {
        #[serde(deserialize_with = "plain")]
        cause: String,
        #[serde(deserialize_with = "plain")]
        remedy: String,
    },
    /// Why no tunnel can be closed, and what to do about it.
    Unusable(#[serde(deserialize_with = "plain")] String),
}

/// The answer to a report.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(untagged)]
pub enum ConnectionOrders {
    /// Whether the node wants a fresh list.
    List(bool),
    /// The node wants these tunnels closed, and then a fresh list.
    Close(Vec<Closing>),
}

/// A tunnel to close.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct Closing {
    pub tunnel: TunnelKey,
    /// Whether the client is told to stop. Otherwise it connects again.
    pub is_final: bool,
    /// Whether to wait for the client, and to report its certificate.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub identifies: bool,
}

/// How many seconds a client gets to connect again. OpenVPN 2.5 pauses for five, and 2.6 for one.
pub const RECONNECT_S: u64 = 8;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_request_for_a_list_is_a_bare_boolean() {
        assert_eq!(serde_json::to_string(&ConnectionOrders::List(true)).unwrap(), "true");
        let orders: ConnectionOrders = serde_json::from_str("false").unwrap();
        assert_eq!(orders, ConnectionOrders::List(false));
    }
}
