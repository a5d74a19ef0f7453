//! Where a client connects: the connection list that OpenVPN 2 builds from a profile.
//!
//! * A `remote` line gets the `port` and `proto` of the whole profile, wherever they stand.
//! * A `<connection>` block inherits only the lines above it, and its own lines apply in order.
//! * If there is a block, all `remote` lines outside of blocks are ignored.
//!
//! OpenVPN 3 also tries the outer `remote` lines, so a profile that relies on them works only there.
//!
//! Source: `add_option`, `options_postprocess_mutate` and `connection_entry_load_re` in `options.c`.

use jeton_core::profile::server::syntax::{ConfigOption, readable_options};

use super::mismatch::ProfileFix;
use crate::server::{
    DEFAULT_MTU, DEFAULT_PORT, IpFamily, VpnListener, VpnProtocol, VpnServer, port_number,
};

/// The most entries of the connection list that are returned. It bounds the work for one profile.
const REMOTES_MAX: usize = 1_024;

/// One entry of a client's connection list, with the defaults that apply to it.
#[derive(Clone)]
pub struct ClientRemote {
    pub host: String,
    /// `None` for a service name that this machine does not know.
    pub port: Option<u16>,
    pub protocol: VpnProtocol,
    pub family: Option<IpFamily>,
    /// Whether the client connects through an HTTP or SOCKS proxy.
    pub(crate) has_proxy: bool,
    pub(crate) has_fragment: bool,
    /// `None` if the value is not a number.
    pub tun_mtu: Option<u32>,
    /// The number of its `remote` line in the profile.
    pub line: usize,
    connection: Option<ConnectionBlock>,
}

/// A `<connection>` block.
#[derive(Clone)]
struct ConnectionBlock {
    /// Its position among the blocks of the profile, counted from 0.
    index: usize,
    options: Vec<ConfigOption>,
}

/// How much of a `remote` matches a server. The best is last.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub enum Fit {
    None,
    /// Only the protocol matches. A router may forward the port.
    Protocol,
    /// The protocol matches, and the port is not known to differ.
    Port,
}

/// Returns the addresses that a client with these `options` tries, in their order.
pub fn remotes(options: &[ConfigOption]) -> Vec<ClientRemote> {
    let mut defaults = ClientRemote::with_defaults();
    let mut remotes = Vec::new();
    for option in options {
        match option.name() {
            "remote" => {}
            "connection" if option.is_inline && remotes.len() < REMOTES_MAX => {
                remotes.push(defaults.with_block(option, remotes.len()));
            }
            _ => defaults.apply(option),
        }
    }

    if remotes.is_empty() {
        for line in options.iter().filter(|option| option.name() == "remote").take(REMOTES_MAX) {
            let mut remote = defaults.clone();
            remote.apply(line);
            remotes.push(remote);
        }
    }

    remotes.retain(|remote| !remote.host.is_empty());
    let forced = options.iter().rfind(|option| option.name() == "proto-force");
    if let Some((protocol, _)) = forced.and_then(|option| VpnProtocol::parse(option.value())) {
        remotes.retain(|remote| remote.protocol == protocol);
    }
    remotes
}

/// Returns the options inside a `<connection>` block, with their line numbers in the profile.
pub fn connection_options(block: &ConfigOption) -> Vec<ConfigOption> {
    let mut options = readable_options(block.value());
    for option in &mut options {
        option.place.line += block.place.line;
    }
    options
}

impl ClientRemote {
    const fn with_defaults() -> Self {
        Self {
            host: String::new(),
            port: Some(DEFAULT_PORT),
            protocol: VpnProtocol::Udp,
            family: None,
            has_proxy: false,
            has_fragment: false,
            tun_mtu: Some(DEFAULT_MTU),
            line: 0,
            connection: None,
        }
    }

    fn with_block(&self, block: &ConfigOption, index: usize) -> Self {
        let options = connection_options(block);
        let mut remote = self.clone();
        for option in &options {
            remote.apply(option);
        }
        remote.connection = Some(ConnectionBlock { index, options });
        remote
    }

    fn apply(&mut self, option: &ConfigOption) {
        match option.name() {
            "remote" => self.apply_remote(option),
            "port" | "rport" => self.port = port_number(option.value()),
            "proto" => {
                if let Some((protocol, family)) = VpnProtocol::parse(option.value()) {
                    self.protocol = protocol;
                    self.family = family;
                }
            }
            "http-proxy" | "socks-proxy" => self.has_proxy = true,
            "fragment" => self.has_fragment = option.value() != "0",
            "tun-mtu" => self.tun_mtu = option.value().parse().ok(),
            _ => {}
        }
    }

    fn apply_remote(&mut self, option: &ConfigOption) {
        option.value().clone_into(&mut self.host);
        self.line = option.place.line;
        if let Some(port) = option.arg(1) {
            self.port = port_number(port);
        }
        if let Some((protocol, family)) = option.arg(2).and_then(VpnProtocol::parse) {
            self.protocol = protocol;
            // Unlike `proto udp`, `remote HOST PORT udp` keeps the family of an earlier line.
            self.family = family.or(self.family);
        }
    }

    /// Returns the position of its `<connection>` among the blocks, counted from 0.
    pub fn block_index(&self) -> Option<usize> {
        self.connection.as_ref().map(|block| block.index)
    }

    /// Returns the options of its `<connection>` block. A plain `remote` line has none.
    pub(crate) fn block_options(&self) -> &[ConfigOption] {
        self.connection.as_ref().map_or(&[], |block| &block.options)
    }

    /// Returns `true` if its `<connection>` block has the option `name`.
    pub(crate) fn block_has(&self, name: &str) -> bool {
        self.block_options().iter().any(|option| option.name() == name)
    }

    /// Returns the fix that leads this remote to another address. Inside a block, `port` and `proto`
    /// could override the new line, so the fix replaces them too.
    pub fn redirect(&self, host: &str, port: u16, protocol: VpnProtocol) -> ProfileFix {
        let options: &[&str] = match self.connection {
            Some(_) => &["remote", "port", "rport", "proto"],
            None => &["remote"],
        };
        let line = format!("remote {host} {port} {protocol}");
        ProfileFix::write(options, line).in_connection(self.block_index())
    }

    /// Returns how much of this remote matches `listener`.
    pub fn fit(&self, listener: &VpnListener) -> Fit {
        if self.protocol != listener.protocol {
            Fit::None
        } else if self.port.is_none_or(|port| port == listener.public_port()) {
            Fit::Port
        } else {
            Fit::Protocol
        }
    }

    /// Returns the best fit of this remote with a listener of `server`.
    pub fn best_fit(&self, server: &VpnServer) -> Fit {
        server.listeners.iter().map(|listener| self.fit(listener)).max().unwrap_or(Fit::None)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Resolves a profile in which `; ` separates lines, and braces stand for `<connection>`.
    fn resolve(profile: &str) -> Vec<ClientRemote> {
        let text = profile.replace("; ", "\n");
        let text = text.replace('{', "<connection>\n").replace('}', "\n</connection>");
        remotes(&readable_options(&text))
    }

    #[test]
    fn builds_the_connection_list_as_openvpn_does() {
        for (profile, expected) in [
            ("client", ""),
            ("remote a", "a 1194 udp"),
            ("remote a; remote b 2; proto tcp-client; rport 9", "a 9 tcp, b 2 tcp"),
            ("proto tcp; remote a 3 udp6", "a 3 udp"),
            ("port 1; rport 2; lport 3; remote a", "a 2 udp"),
            ("remote a no-such-service", "a ? udp"),
            ("remote a 1 tcp; {remote b}; remote c", "b 1194 udp"),
            ("port 5; {remote a}; port 6; proto tcp; {remote b}; port 7", "a 5 udp, b 6 tcp"),
            ("{remote a 1 udp; port 2; proto tcp}", "a 2 tcp"),
            ("{port 2; proto tcp; remote a 1 udp}", "a 1 udp"),
            ("{remote a 1; remote b}", "b 1 udp"),
            ("{remote a 1 tcp}; {remote b}", "a 1 tcp, b 1194 udp"),
            ("remote a; {port 1}", ""),
            ("remote a 1 tcp; remote b 2; proto-force udp", "b 2 udp"),
            ("--remote a; setenv opt remote b", "a 1194 udp, b 1194 udp"),
        ] {
            let shown = |remote: &ClientRemote| {
                let port = remote.port.map_or_else(|| "?".to_owned(), |port| port.to_string());
                format!("{} {port} {}", remote.host, remote.protocol)
            };
            let found: Vec<_> = resolve(profile).iter().map(shown).collect();
            assert_eq!(found.join(", "), expected, "{profile}");
        }
    }

    #[test]
    fn only_proto_resets_the_address_family() {
        for (profile, expected) in [
            ("proto udp6; remote a 1 tcp", Some(IpFamily::V6)),
            ("proto udp6; remote a 1 tcp4", Some(IpFamily::V4)),
            ("proto udp6; {remote a; proto udp}", None),
        ] {
            assert_eq!(resolve(profile)[0].family, expected, "{profile}");
        }
    }

    #[test]
    fn a_block_inherits_only_the_lines_above_it() {
        let found = resolve("{remote a}; fragment 1300; tun-mtu 1400; socks-proxy p; {remote b}");
        let facts = |to: &ClientRemote| (to.line, to.has_fragment, to.tun_mtu, to.has_proxy);
        assert_eq!(facts(&found[0]), (2, false, Some(1_500), false));
        assert_eq!(facts(&found[1]), (8, true, Some(1_400), true));
    }
}
