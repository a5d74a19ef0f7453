//! The permanent names of the problems that both the service and the commands act on. The findings
//! have their own type.

/// The public URL does not lead to a working node, or has stopped answering.
pub const LINKS_UNREACHABLE: &str = "links-unreachable";

/// This machine's firewall closes the port of the links.
pub const LINKS_PORT_CLOSED: &str = "links-port-closed";

/// An address in the profiles no longer leads to the VPN server.
pub const VPN_ADDRESS_UNREACHABLE: &str = "vpn-address-unreachable";

/// A VPN server has no process.
pub const SERVER_NOT_RUNNING: &str = "server-not-running";

/// The profiles lead to a server that accepts revoked devices.
pub const SERVER_NOT_MANAGED: &str = "server-not-managed";

/// jeton cannot disconnect the clients of a server.
pub const SOCKET_UNUSABLE: &str = "management-socket-unusable";

/// A blocked user or a revoked device can still connect.
pub const WAY_IN_OPEN: &str = "way-in-open";

/// The names in this module that `openvpn.ignore` accepts.
pub(crate) const IGNORABLE: [&str; 3] =
    [LINKS_UNREACHABLE, LINKS_PORT_CLOSED, VPN_ADDRESS_UNREACHABLE];
