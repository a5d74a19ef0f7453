//! The connections of a user, for people to read. Pure.

use jeton_api::json::people::DeviceSource;
use jeton_api::json::users::UserConnection;
use jeton_core::token::UnixSeconds;

use super::connections::ServerTunnels;
use super::device::Device;
use super::person::Person;

impl Person {
    /// Returns the user's connections in `lists`, the oldest first.
    pub fn connections(&self, lists: &[ServerTunnels]) -> Vec<UserConnection> {
        let mut connections = Vec::new();
        if !self.is_connected {
            return connections;
        }
        let devices: Vec<_> = self.devices.iter().map(Device::name).collect();
        for list in lists {
            let tunnels = list.tunnels.as_deref().unwrap_or_default();
            for tunnel in tunnels.iter().filter(|tunnel| !tunnel.is_closed) {
                let Some(name) = &tunnel.name else { continue };
                let device = devices.contains(name).then(|| name.clone());
                if device.is_some() || self.connected_as.contains(name) {
                    connections.push(UserConnection {
                        server: list.server.clone(),
                        device: device.or_else(|| self.older_device_as(name).map(Device::name)),
                        source_address: tunnel.details.source,
                        vpn_address: tunnel.details.vpn_address,
                        connected_at: tunnel.since.map(UnixSeconds::new),
                        bytes_received: tunnel.details.bytes_received,
                        bytes_sent: tunnel.details.bytes_sent,
                    });
                }
            }
        }
        connections.sort_by_key(|connection| connection.connected_at);
        connections
    }

    /// Returns the connected older certificate that a server lists under `name`, which may be a login.
    fn older_device_as(&self, name: &str) -> Option<&Device> {
        let connected = self.devices.iter().filter(|device| device.is_connected);
        let older = connected.filter(|device| device.source() == DeviceSource::Pki);
        older.max_by_key(|it| (it.older_tunnel_name() == Some(name), !it.has_other_name()))
    }
}

#[cfg(test)]
mod tests {
    use jeton_api::json::connections::Tunnel;
    use jeton_ledger::DeviceId;
    use jeton_openvpn::server::ClientDetails;

    use super::*;
    use crate::people::test_support::{Office, user};

    #[test]
    fn a_user_has_the_open_tunnels_of_each_device_and_login() {
        let mut office = Office::new();
        let phone = DeviceId::Jeton(office.issue("ann", 100)).name(&user("ann"));
        office.issue("bob", 100);
        let older = DeviceId::Pki(office.pki("bob", 100, None).serial).name(&user("bob"));
        office.issue("cem", 100);
        office.connect(&[&phone, "CORP\\Ann", "bob"]);

        let details = ClientDetails {
            source: "192.0.2.7".parse().ok(),
            vpn_address: "10.8.0.2".parse().ok(),
            bytes_received: Some(1),
            bytes_sent: Some(2),
        };
        let tunnel = |name: &str, since, is_closed| Tunnel {
            name: Some(name.to_owned()),
            since: Some(since),
            is_closed,
            details,
            ..Tunnel::default()
        };
        let tunnels = [
            tunnel(&phone, 3, false),
            tunnel("CORP\\Ann", 2, false),
            tunnel(&phone, 1, true),
            tunnel("bob", 4, false),
        ];
        let lists = [ServerTunnels { tunnels: Some(tunnels.into()), ..ServerTunnels::default() }];
        let people = office.view();
        let of = |name| people.user(&user(name)).unwrap().connections(&lists);

        let ann: Vec<_> = of("ann").into_iter().map(|it| (it.device, it.connected_at)).collect();
        let at = |seconds| Some(UnixSeconds::new(seconds));
        assert_eq!(ann, [(None, at(2)), (Some(phone), at(3))]);
        let bob = of("bob").remove(0);
        assert_eq!(bob.device, Some(older));
        assert_eq!((bob.source_address, bob.vpn_address), (details.source, details.vpn_address));
        assert_eq!((bob.bytes_received, bob.bytes_sent), (Some(1), Some(2)));
        assert!(of("cem").is_empty());
    }
}
