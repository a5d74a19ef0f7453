//! What a node needs of each VPN server.

use std::net::SocketAddr;

use jeton_openvpn::findings::FindingName;
use jeton_service::node::config::{Config, ControlKey, ProfilesConfig};

use super::ca_directory::DeviceCa;
use super::pool_move::PoolChoice;

/// What the node needs of each server.
pub(super) struct NodeNeeds {
    /// Whether each device has a certificate.
    pub(super) issues: bool,
    /// Whether each device gets a tls-crypt-v2 key that jeton makes.
    pub(super) makes_keys: bool,
    /// Whether the node is still to be created, so that no device depends on it.
    pub(super) is_new: bool,
    pub(super) pool: PoolChoice,
    /// jeton's CA, if that is below another CA.
    pub(super) ca: Option<DeviceCa>,
    /// The port of the links.
    pub(super) port: u16,
    /// Where the node listens.
    pub(super) listen: SocketAddr,
    /// Whether the node looks for its clients' addresses in the directory of `port-share`.
    pub(super) reads_peers: bool,
}

impl NodeNeeds {
    /// Returns the needs of the existing node of `config`, whose links have this `port`.
    /// Unless the administrator `moves_pool`, only a plan that `is_interactive` moves it.
    pub(super) fn new(config: &Config, port: u16, moves_pool: bool, is_interactive: bool) -> Self {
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
            makes_keys: matches!(control_key, Some(ControlKey::TlsCryptV2Server(_))),
            is_new: false,
            pool,
            ca: DeviceCa::configured(config),
            port,
            listen: config.public.listen,
            reads_peers: config.public.port_share_dir.is_some(),
        }
    }
}
