//! Finds out whether an address leads to a VPN server of this machine.

use std::net::{IpAddr, SocketAddr};
use std::slice;

use jeton_core::os::address::is_own;
use jeton_openvpn::client::VpnAddress;
use jeton_openvpn::client::data_channel::server_digest;
use jeton_openvpn::pki::certificates_at;
use jeton_openvpn::probe::{LeadsHere, knock, routes};
use jeton_openvpn::server::process::ServerProcess;
use jeton_openvpn::server::{ControlChannelKind, VpnListener, VpnServer, openvpn_program};
use zeroize::Zeroizing;

use super::{certificates, remotes, tls_key};
use crate::host::program;

/// What a client on this machine finds at an address.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum ServerAnswer {
    /// The host is this IP address of the machine, and the server is configured for it.
    Own(IpAddr),
    /// A server with the same TLS key answers, for example through a router.
    Forwarded,
    Silent,
    /// The server has this port, but the host is a name at a loopback address, which cannot be tried.
    OwnName,
    /// jeton cannot try the address, usually because the server is not running.
    Unknown,
}

impl ServerAnswer {
    /// Tries `address`. Sends no packet, not even to DNS, unless `server` is running.
    pub(crate) fn at(address: &VpnAddress, server: &VpnServer) -> Self {
        let is_running = ServerProcess::find(server).is_some();
        if !is_running && address.host.parse::<IpAddr>().is_err() {
            return Self::Unknown;
        }
        let resolved = Vec::from_iter(routes::resolve(&address.host, 0).iter().map(SocketAddr::ip));
        if let Some(answer) = Self::without_knock(address, &resolved, server, is_own) {
            return answer;
        }

        let Some(profile) = is_running.then(|| knocking_profile(server, address)).flatten() else {
            return Self::Unknown;
        };
        match knock::run(&profile, slice::from_ref(address), slice::from_ref(server)).first() {
            Some(result) if result.has_answered => Self::Forwarded,
            Some(_) => Self::Silent,
            None => Self::Unknown,
        }
    }

    /// Returns what the `resolved` addresses of the host show; `None` if only a knock can tell.
    pub(crate) fn without_knock(
        address: &VpnAddress,
        resolved: &[IpAddr],
        server: &VpnServer,
        is_own: impl Fn(IpAddr) -> bool,
    ) -> Option<Self> {
        match LeadsHere::decide(&address.host, resolved, &is_own) {
            LeadsHere::Yes => {
                let own =
                    resolved.iter().find(|ip| is_own(**ip) && listens_at(server, **ip, address));
                own.copied().map(Self::Own)
            }
            LeadsHere::No => None,
            LeadsHere::CannotTell => {
                let is_served = server.listeners.iter().any(|listener| has_port(listener, address));
                Some(if is_served { Self::OwnName } else { Self::Unknown })
            }
        }
    }

    pub(crate) const fn is_reached(self) -> bool {
        matches!(self, Self::Own(_) | Self::Forwarded)
    }
}

/// Returns `true` if `server` uses the port of `address` on this machine's `own` address. A `local`
/// address that the machine has lost is no limit, because it has to change anyway.
fn listens_at(server: &VpnServer, own: IpAddr, address: &VpnAddress) -> bool {
    let lost = server.missing_local_address();
    server.listeners.iter().any(|listener| {
        let limit = listener.local_address().filter(|ip| !ip.is_unspecified() && Some(*ip) != lost);
        has_port(listener, address) && limit.is_none_or(|ip| ip == own)
    })
}

fn has_port(listener: &VpnListener, address: &VpnAddress) -> bool {
    (listener.public_port(), listener.protocol) == (address.port, address.protocol)
}

/// Returns the smallest profile for `address` whose first packet `server` answers.
fn knocking_profile(server: &VpnServer, address: &VpnAddress) -> Option<Zeroizing<String>> {
    let remote = remotes::line_for(address);
    let ca = certificates::to_pem(&certificates_at(server.ca.as_ref().or(server.cert.as_ref())));
    let digest = server_digest(server);
    let mut lines = format!("{remote}\nauth {digest}\n<ca>\n{ca}</ca>\n");
    let Some(key) = server.control_keys.first() else { return Some(lines.into()) };

    let secret = if key.kind == ControlChannelKind::CryptV2 {
        let arguments = ["--tls-crypt-v2", key.file.to_str()?, "--genkey", "tls-crypt-v2-client"];
        program::output(openvpn_program()?.to_str()?, &arguments)?.into()
    } else {
        tls_key::read(key, &key.file).ok()?
    };
    if let Some(direction) = key.direction {
        lines += if direction == 0 { "key-direction 1\n" } else { "key-direction 0\n" };
    }
    let tag = key.kind.to_string();
    Some([lines.as_str(), "<", &tag, ">\n", secret.trim_end(), "\n</", &tag, ">\n"].concat().into())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test_machine::{Machine, assert_has};

    #[test]
    fn an_address_of_this_machine_counts_only_where_the_server_listens() {
        let machine = Machine::new();
        for (line, remote, is_own) in [
            ("", "127.0.0.2 1194", true),
            ("", "127.0.0.2 1195", false),
            ("", "127.0.0.2 1194 tcp", false),
            ("", "203.0.113.99 1194", false),
            ("local 0.0.0.0", "127.0.0.2 1194", true),
            ("local 127.0.0.2", "127.0.0.2 1194", true),
            ("local 127.0.0.3", "127.0.0.2 1194", false),
            ("local 203.0.113.99", "127.0.0.2 1194", true),
        ] {
            let file =
                machine.write("server.conf", &format!("server 10.8.0.0 255.255.255.0\n{line}\n"));
            let address = &VpnAddress::all_in(&format!("remote {remote}"))[0];
            let expected = if is_own {
                ServerAnswer::Own([127, 0, 0, 2].into())
            } else {
                ServerAnswer::Unknown
            };
            assert_eq!(
                ServerAnswer::at(address, &VpnServer::read(&file).unwrap()),
                expected,
                "{line} {remote}"
            );
        }
    }

    #[test]
    fn never_knocks_at_a_name_that_has_a_loopback_address() {
        let machine = Machine::new();
        for (line, port, expected) in [
            ("", 1194, ServerAnswer::OwnName),
            ("local 127.0.0.3", 1194, ServerAnswer::OwnName),
            ("", 1195, ServerAnswer::Unknown),
        ] {
            let file =
                machine.write("server.conf", &format!("server 10.8.0.0 255.255.255.0\n{line}\n"));
            let address = &VpnAddress::all_in(&format!("remote vpn.test {port}"))[0];
            let (resolved, server) = ([[127, 0, 1, 1].into()], VpnServer::read(&file).unwrap());
            let answer = ServerAnswer::without_knock(address, &resolved, &server, is_own);
            assert_eq!(answer, Some(expected), "{line} {port}");
        }
    }

    #[test]
    fn knocks_with_the_servers_digest_and_the_opposite_key_direction() {
        let machine = Machine::with_server();
        let text = machine
            .read("vpn/server.conf")
            .replace("tls-crypt tls-crypt.key", "tls-auth tls-crypt.key 0\nauth SHA512");
        let server = VpnServer::read(&machine.write("vpn/server.conf", &text)).unwrap();
        let profile =
            knocking_profile(&server, &VpnAddress::all_in("remote a.test 5 tcp")[0]).unwrap();
        assert_has(&profile, "remote a.test 5 tcp\nauth SHA512\n<ca>\n-----BEGIN CERT");
        assert_has(&profile, "key-direction 1\n<tls-auth>\n-----BEGIN OpenVPN Static key");
    }
}
