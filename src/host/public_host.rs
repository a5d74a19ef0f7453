//! Which hosts a public CA certifies. Pure.

use std::net::IpAddr;

/// What no public CA certifies. Sources: RFC 2606, 6761, 6762 and 8375, and common use.
const PRIVATE_DOMAINS: [&str; 12] = [
    "example",
    "example.com",
    "example.net",
    "example.org",
    "home",
    "home.arpa",
    "internal",
    "invalid",
    "lan",
    "local",
    "localhost",
    "test",
];

/// Returns `false` if no public CA can reach or would certify `host`.
pub(crate) fn is_public(host: &str) -> bool {
    match host.parse() {
        Ok(IpAddr::V4(address)) => {
            let is_shared = matches!(address.octets(), [100, 64..128, ..]);
            let is_local = address.is_private() || address.is_loopback() || address.is_link_local();
            !(is_local || is_shared || address.is_documentation() || address.is_unspecified())
        }
        // Global unicast, without the addresses for documentation.
        Ok(IpAddr::V6(address)) => {
            matches!(address.segments(), [0x2000..0x4000, ..])
                && !matches!(address.segments(), [0x2001, 0xdb8, ..])
        }
        Err(_) => {
            let name = format!(".{}", host.trim_end_matches('.').to_ascii_lowercase());
            host.contains('.')
                && !PRIVATE_DOMAINS.iter().any(|domain| name.ends_with(&format!(".{domain}")))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn knows_which_hosts_a_public_ca_certifies() {
        for host in ["vpn.myexample.com", "8.8.8.8", "2a00::1", "100.128.0.1"] {
            assert!(is_public(host), "{host}");
        }
        let private = [
            "gateway",
            "vpn.Example.com",
            "vpn.lan",
            "10.0.0.1",
            "100.64.0.1",
            "203.0.113.1",
            "fd00::1",
            "::1",
        ];
        for host in private {
            assert!(!is_public(host), "{host}");
        }
    }
}
