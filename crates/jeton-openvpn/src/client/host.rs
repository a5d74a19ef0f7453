//! Tells the host in a `remote` line from what samples and tutorials have in its place. Pure.

use std::net::IpAddr;

/// The words of which tutorials make phrases such as `your-server-ip`.
const PHRASE_WORDS: [&str; 18] = [
    "your", "my", "the", "server", "vpn", "public", "external", "remote", "ip", "host", "hostname",
    "address", "domain", "name", "here", "changeme", "1", "2",
];

/// What the first argument of a `remote` line is.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum HostKind {
    /// An ordinary name or address.
    Plausible,
    /// It looks like an example, but may be a name in a local network: `vpn-server`.
    Doubtful,
    /// A name from a sample, which could resolve: `my-server-1`.
    Sample,
    /// It stands for a host that was never filled in: `YOUR_SERVER_IP`, `x.x.x.x`, `${HOST}`.
    Placeholder,
    /// A mistyped host that no client can resolve: `vpn.example.com:1194`.
    Malformed,
}

impl HostKind {
    /// Returns the kind of `host`.
    pub fn classify(host: &str) -> Self {
        let address = host.split_once('%').map_or(host, |(address, _zone)| address);
        if let Ok(address) = address.parse::<IpAddr>() {
            return if address.is_unspecified() { Self::Doubtful } else { Self::Plausible };
        }

        let name = host.strip_suffix('.').unwrap_or(host).to_ascii_lowercase();
        if name.contains(['<', '{', '$']) || is_masked_address(&name) {
            return Self::Placeholder;
        }
        if !name.split('.').all(is_label) {
            return Self::Malformed;
        }

        let has_underscore = name.contains('_');
        let is_variable = has_underscore && !host.contains(char::is_lowercase);
        if name.contains('.') {
            return if is_variable { Self::Sample } else { Self::Plausible };
        }

        // A name of one label may resolve in a local network, but hardly with an underscore.
        if is_variable || (has_underscore && is_phrase(&name)) {
            Self::Placeholder
        } else if name.starts_with("my-server-") {
            Self::Sample
        } else if has_underscore || is_phrase(&name) {
            Self::Doubtful
        } else {
            Self::Plausible
        }
    }

    /// Returns `true` if no client can resolve the host.
    pub(crate) const fn is_unresolvable(self) -> bool {
        matches!(self, Self::Placeholder | Self::Malformed)
    }

    /// Returns `true` if the author of the template meant the host to be replaced.
    pub const fn is_to_be_replaced(self) -> bool {
        matches!(self, Self::Sample | Self::Placeholder)
    }
}

/// Returns `true` for an address that a router may translate to or from another address.
pub const fn is_private(address: IpAddr) -> bool {
    match address {
        // With the shared space of RFC 6598.
        IpAddr::V4(v4) => v4.is_private() || matches!(v4.octets(), [100, 64..=127, ..]),
        IpAddr::V6(v6) => v6.is_unique_local(),
    }
}

fn is_label(label: &str) -> bool {
    !label.is_empty() && label.chars().all(|c| c.is_alphanumeric() || matches!(c, '-' | '_'))
}

/// Returns `true` for `x.x.x.x` and `1.2.3.xxx`.
fn is_masked_address(name: &str) -> bool {
    let labels: Vec<_> = name.split('.').collect();
    matches!(labels.as_slice(), [_, _, _, last] if last.bytes().all(|byte| byte == b'x'))
}

fn is_phrase(name: &str) -> bool {
    let has_several_words = name.contains(['-', '_']);
    let has_only_phrase_words = name.split(['-', '_']).all(|word| PHRASE_WORDS.contains(&word));
    name == "changeme" || (has_several_words && has_only_phrase_words)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tells_placeholders_from_hosts() {
        for (kind, hosts) in [
            (HostKind::Placeholder, "YOUR_SERVER_IP your_server_ip <server> {{host}} $HOST"),
            (HostKind::Placeholder, "x.x.x.x 1.2.3.xxx"),
            (HostKind::Malformed, "h:1194 a..b https://h"),
            (HostKind::Sample, "my-server-1 YOUR_DOMAIN.COM"),
            (HostKind::Doubtful, "0.0.0.0 your-server-ip office_gw changeme"),
            (HostKind::Plausible, "vpn vpn.example.com. my-vpn.host my-server-1.example.org"),
            (HostKind::Plausible, "a_b.example.org fe80::1%eth0 10.0.0.1"),
        ] {
            for host in hosts.split(' ') {
                assert_eq!(HostKind::classify(host), kind, "{host}");
            }
        }
    }
}
