//! What a node needs of each VPN server.

use std::net::SocketAddr;

use jeton_openvpn::findings::FindingName;
use jeton_openvpn::server::VpnServer;
use jeton_service::node::config::{Config, ControlKey, ProfilesConfig};

use super::ca_directory::DeviceCa;
use super::link_route::{LinkRoute, LinkTarget};
use super::pool_move::PoolChoice;
use crate::init::openvpn_server::shared_port;

/// What the node needs of each server.
pub(crate) struct NodeNeeds {
    /// Whether each device has a certificate.
    pub(crate) issues: bool,
    /// Whether root revokes certificates in the PKI.
    pub(crate) revokes_in_pki: bool,
    /// Whether each device gets a tls-crypt-v2 key that jeton makes.
    pub(crate) makes_keys: bool,
    /// Whether the node is still to be created, so that no device depends on it.
    pub(crate) is_new: bool,
    pub(crate) pool: PoolChoice,
    /// jeton's CA, if that is below another CA.
    pub(crate) ca: Option<DeviceCa>,
    /// The port of the links.
    pub(crate) port: u16,
    /// Where the node listens.
    pub(crate) listen: SocketAddr,
    pub(crate) route: LinkRoute,
}

impl NodeNeeds {
    /// Returns the needs of the node of `config`, which serves these `links`.
    /// Unless the administrator `moves_pool`, only a plan that `is_interactive` moves it.
    pub(crate) fn new(
        config: &Config,
        links: LinkTarget,
        moves_pool: bool,
        is_interactive: bool,
    ) -> Self {
        let control_key = match &config.profiles {
            Some(
                ProfilesConfig::EasyRsa { control_key, .. }
                | ProfilesConfig::Issue { control_key, .. },
            ) => control_key.as_ref(),
            Some(ProfilesConfig::Directory { .. }) | None => None,
        };
        let pool = if moves_pool {
            PoolChoice::Move
        } else if FindingName::FixedAddressInPool.is_among(&config.openvpn.ignore) {
            PoolChoice::Ignore
        } else if is_interactive {
            PoolChoice::Move
        } else {
            PoolChoice::Warn
        };
        Self {
            issues: matches!(config.profiles, Some(ProfilesConfig::Issue { .. })),
            revokes_in_pki: config.openvpn.revoke_in_pki,
            makes_keys: matches!(control_key, Some(ControlKey::TlsCryptV2Server(_))),
            is_new: false,
            pool,
            ca: DeviceCa::configured(config),
            port: links.url_port,
            listen: config.public.listen,
            route: links.route,
        }
    }

    /// Returns `true` if `server` has to pass the links on to jeton.
    pub(crate) fn shares_port_of(&self, server: &VpnServer) -> bool {
        matches!(self.route, LinkRoute::Shared(_)) && server.has_tcp_port(self.port)
    }

    /// Returns `true` if a `port-share` line that jeton has added to `server` is still right.
    pub(crate) fn keeps_port_share(&self, server: &VpnServer) -> bool {
        match self.route {
            LinkRoute::Direct(_) | LinkRoute::Forwarded(_) => false,
            LinkRoute::Shared(port) => {
                self.shares_port_of(server)
                    && shared_port(server).is_some_and(|to| to.port() == port)
            }
            // The administrator may have pointed the line at the proxy.
            LinkRoute::Proxy(_) => server.has_tcp_port(self.port),
            LinkRoute::Custom(_) => true,
        }
    }
}
