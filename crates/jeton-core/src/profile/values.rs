//! Values that clients refuse, and lines that contradict each other.
//!
//! OpenVPN 3 ignores many options, whatever their values are. A test compares all of this with the
//! real clients (`tests/e2e/system/test_clients.py`).

use std::ops::RangeInclusive;

use super::clients::Clients;
use super::document::{Directive, OvpnDocument};
use super::kind::USERNAME_ONLY;
use super::{dns_option, groups};

const PROTOCOLS: &[&str] = &[
    "tcp",
    "tcp-client",
    "tcp-server",
    "tcp4",
    "tcp4-client",
    "tcp4-server",
    "tcp6",
    "tcp6-client",
    "tcp6-server",
    "udp",
    "udp4",
    "udp6",
];

const VERSIONS: &[&str] = &["1.0", "1.1", "1.2", "1.3"];

/// Options with an argument that must be one of a few words: its position, the words, and who
/// refuses others.
const WORDS: &[(&str, usize, &[&str], Clients)] = &[
    ("auth-retry", 0, &["interact", "nointeract", "none"], Clients::V2),
    ("comp-lzo", 0, &["adaptive", "no", "yes"], Clients::V2),
    ("compress", 0, &["lz4", "lz4-v2", "lzo", "migrate", "stub", "stub-v2"], Clients::ALL),
    ("key-derivation", 0, &["tls-ekm"], Clients::V2),
    ("key-direction", 0, &["0", "1"], Clients::ALL),
    ("key-method", 0, &["2"], Clients::CONNECT),
    ("ns-cert-type", 0, &["client", "server"], Clients::ALL),
    ("proto", 0, PROTOCOLS, Clients::ALL),
    ("pull-filter", 0, &["accept", "ignore", "reject"], Clients::ALL),
    ("remap-usr1", 0, &["SIGHUP", "SIGTERM"], Clients::V2),
    ("remote", 2, PROTOCOLS, Clients::ALL),
    ("remote-cert-tls", 0, &["client", "server"], Clients::ALL),
    ("tls-cert-profile", 0, &["insecure", "legacy", "preferred", "suiteb"], Clients::ALL),
    ("tls-version-max", 0, VERSIONS, Clients::V2),
    ("tls-version-min", 0, VERSIONS, Clients::ALL),
    ("topology", 0, &["net30", "p2p", "subnet"], Clients::V2),
    ("verify-x509-name", 1, &["name", "name-prefix", "subject"], Clients::ALL),
];

/// The arguments of `redirect-gateway`.
const REDIRECT_FLAGS: &[&str] =
    &["!ipv4", "autolocal", "block-local", "bypass-dhcp", "bypass-dns", "def1", "ipv6", "local"];

/// Options with any number of arguments, each of which OpenVPN 2 must know.
const FLAGS: &[(&str, &[&str])] = &[
    ("management-external-key", &["digest", "nopadding", "pkcs1", "pss"]),
    ("redirect-gateway", REDIRECT_FLAGS),
    ("redirect-private", REDIRECT_FLAGS),
    ("socket-flags", &["TCP_NODELAY"]),
];

/// Options whose first argument must be a whole number. OpenVPN 2.6 takes the digits at its start.
const NUMBERS: &[&str] = &[
    "hand-window",
    "inactive",
    "mssfix",
    "ping",
    "ping-restart",
    "reneg-sec",
    "server-poll-timeout",
    "tun-mtu",
];

/// The same, of which OpenVPN 3 takes no notice.
const NUMBERS_OF_2_7: &[&str] = &["connect-retry", "rcvbuf", "sndbuf", "verb"];

/// Options with a number that has limits, and who refuses others.
const RANGES: &[(&str, RangeInclusive<u32>, Clients)] =
    &[("shaper", 100..=100_000_000, Clients::V2), ("tun-mtu", 100..=65_536, Clients::V2_7)];

/// The digests for `auth` in OpenSSL.
const DIGESTS: &[&str] = &[
    "BLAKE2B512",
    "BLAKE2S256",
    "MD4",
    "MD5",
    "NONE",
    "RIPEMD160",
    "SHA1",
    "SHA224",
    "SHA256",
    "SHA3-224",
    "SHA3-256",
    "SHA3-384",
    "SHA3-512",
    "SHA384",
    "SHA512",
    "SHA512-224",
    "SHA512-256",
    "SM3",
    "WHIRLPOOL",
];

/// The beginnings of the names of ciphers in OpenSSL 3. It no longer has Blowfish and CAST5.
const CIPHERS: &[&str] = &["AES-", "ARIA-", "CAMELLIA-", "CHACHA20-POLY1305", "DES-EDE3", "SM4-"];

/// Returns the clients that refuse a value of the directive.
pub(super) fn refusal(directive: &Directive) -> Clients {
    let name = directive.name();
    let Some(first) = directive.arg(0) else {
        // OpenVPN knows this form, and then misses the size.
        return if name == "replay-window" { Clients::V2 } else { Clients::NONE };
    };
    if let Ok(number) = first.parse::<u32>()
        && let Some((_, range, clients)) = RANGES.iter().find(|(option, ..)| *option == name)
    {
        return if range.contains(&number) { Clients::NONE } else { *clients };
    }
    if let Some((_, at, words, clients)) = WORDS.iter().find(|(option, ..)| *option == name) {
        let is_known = directive.arg(*at).is_none_or(|word| words.contains(&word));
        return if is_known { Clients::NONE } else { *clients };
    }
    if let Some((_, flags)) = FLAGS.iter().find(|(option, _)| *option == name) {
        let are_known = directive.args().all(|flag| flags.contains(&flag));
        return if are_known { Clients::NONE } else { Clients::V2 };
    }
    let upper = first.to_ascii_uppercase();
    let among = |names: &[&str], word: &str| names.iter().any(|name| word.starts_with(name));
    let (is_known, clients) = match name {
        "auth" => (DIGESTS.contains(&upper.trim_start_matches("RSA-")), Clients::ALL),
        // As the only cipher, it is unused.
        "cipher" => (among(CIPHERS, &upper) || matches!(&*upper, "BF-CBC" | "NONE"), Clients::ALL),
        "data-ciphers-fallback" => (among(CIPHERS, &upper) || upper == "NONE", Clients::V2),
        "data-ciphers" | "ncp-ciphers" => {
            let mut ciphers = upper.split(':').filter(|cipher| !cipher.starts_with('?'));
            let is_new = upper.split(':').any(|cipher| cipher == "DEFAULT");
            let is_known = ciphers.all(|cipher| among(CIPHERS, cipher) || cipher == "DEFAULT");
            (is_known && !is_new, if is_known { Clients::V2_6 } else { Clients::V2 })
        }
        "tls-groups" => return groups::refusal(first),
        "dhcp-option" => return dns_option::dhcp_refusal(directive),
        "dns" => return dns_option::refusal(directive),
        "keying-material-exporter" => {
            let length = directive.arg(1).and_then(|length| length.parse::<u32>().ok());
            let fits = length.is_none_or(|length| (16..=4095).contains(&length));
            (first.starts_with("EXPORTER") && fits, Clients::V2)
        }
        "msg-channel" => (false, Clients::V2.except_on_windows()),
        "protocol-flags" => {
            let flags = ["cc-exit", "dyn-tls-crypt", "tls-ekm"];
            (directive.args().all(|flag| flags.contains(&flag)), Clients::V2_6)
        }
        // It asks for a name, and no password. Others look for a file.
        "auth-user-pass" => (first != USERNAME_ONLY, Clients::V2_6),
        _ if first.parse::<u32>().is_ok() => return Clients::NONE,
        _ if NUMBERS.contains(&name) => (false, Clients::V2_7.and(Clients::CONNECT)),
        _ => (!NUMBERS_OF_2_7.contains(&name), Clients::V2_7),
    };
    if is_known { Clients::NONE } else { clients }
}

/// Returns the lines that contradict others, with their names and the clients that refuse them.
pub(super) fn contradictions(document: &OvpnDocument<'_>) -> Vec<(usize, &'static str, Clients)> {
    let find = |name: &str| document.directives().find(|(_, d)| d.name() == name);
    let line = |name: &str| find(name).map(|(line, _)| line);
    let value = |name: &str, at| find(name).and_then(|(_, directive)| directive.arg(at));
    let mut found = Vec::new();
    // They make it no client.
    if line("client").is_some() {
        let others = ["secret", "tls-server"].into_iter();
        found.extend(others.filter_map(|name| Some((line(name)?, name, Clients::ALL))));
    }
    if line("nobind").is_some() {
        let bound = ["bind", "local", "lport"].into_iter();
        found.extend(bound.filter_map(|name| Some((line(name)?, name, Clients::V2))));
    }
    if let (Some(least), Some(most)) = (value("tls-version-min", 0), value("tls-version-max", 0))
        && least > most
    {
        found.extend(line("tls-version-max").map(|at| (at, "tls-version-max", Clients::V2)));
    }
    let is_tcp = |proto: &str| proto.starts_with("tcp");
    let remotes = document.directives().filter(|(_, d)| d.name() == "remote");
    let uses_tcp = value("proto", 0).is_some_and(is_tcp)
        || remotes.into_iter().any(|(_, remote)| remote.arg(2).is_some_and(is_tcp))
        || document.block("connection").is_some();
    if let Some(at) = line("http-proxy")
        && !uses_tcp
    {
        found.push((at, "http-proxy", Clients::ALL));
    }
    found.extend(dns_option::server_without_address(document).map(|at| (at, "dns", Clients::V2)));
    let surplus = dns_option::surplus_dhcp_line(document);
    found.extend(surplus.map(|at| (at, "dhcp-option", dns_option::DHCP_READERS)));
    let keepalive = |at| value("keepalive", at).and_then(|text| text.parse::<u32>().ok());
    if let (Some(interval), Some(limit)) = (keepalive(0), keepalive(1))
        && limit / 2 < interval
    {
        found.extend(line("keepalive").map(|at| (at, "keepalive", Clients::V2)));
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    const MOST: Clients = Clients::V2_7.and(Clients::CONNECT);

    #[test]
    fn says_which_clients_refuse_a_value() {
        for (line, clients) in [
            ("verb 3", Clients::NONE),
            ("verb loud", Clients::V2_7),
            ("replay-window", Clients::V2),
            ("replay-window 64 15", Clients::NONE),
            ("shaper 5", Clients::V2),
            ("tun-mtu 1400", Clients::NONE),
            ("tun-mtu 90000", Clients::V2_7),
            ("ping soon", MOST),
            ("auth sha256", Clients::NONE),
            ("auth RSA-SHA256", Clients::NONE),
            ("auth nosuch", Clients::ALL),
            ("cipher BF-CBC", Clients::NONE),
            ("cipher AES-256-GCM", Clients::NONE),
            ("cipher nosuch", Clients::ALL),
            ("data-ciphers AES-256-GCM:?BF-CBC", Clients::NONE),
            ("data-ciphers BF-CBC", Clients::V2),
            ("data-ciphers DEFAULT:AES-256-CBC", Clients::V2_6),
            ("tls-groups X25519:secp384r1", Clients::NONE),
            ("tls-groups nosuch", Clients::ALL),
            ("redirect-gateway def1 bypass-dhcp", Clients::NONE),
            ("redirect-gateway def2", Clients::V2),
            ("socket-flags TCP_NODELAY", Clients::NONE),
            ("socket-flags TCP_NODELAY SO_KEEPALIVE", Clients::V2),
            ("keying-material-exporter EXPORTER-vpn 32", Clients::NONE),
            ("keying-material-exporter EXPORTER-vpn 8", Clients::V2),
            ("protocol-flags cc-exit nosuch", Clients::V2_6),
            ("dns search-domains a.test b.test", Clients::NONE),
            ("dns search-domains", Clients::V2),
            ("dns 10.0.0.1", Clients::V2),
            ("dns server -1 address 10.0.0.1:53 [fd00::1]:53 10.1", Clients::NONE),
            ("dns server 128 address 10.0.0.1", Clients::V2),
            ("dns server 1 address 10.0.0.1,10.0.0.2", Clients::V2),
            ("dns server 1 address 1 2 3 4 5 6 7 8 9", Clients::V2),
            ("dns server 1 dnssec yes", Clients::NONE),
            ("dns server 1 dnssec yes please", Clients::V2),
            ("dns server 1 transport DoT DoH", Clients::V2),
            ("dns server 1 address 10.0.0.256", Clients::V2),
            ("dns server 1 address 10.0.0.1:0", Clients::V2),
            ("dns server 1 address [fd00::1]", Clients::V2),
            ("dns server 1 address fd00::1 fe80::1%lo 0x0a.0.0.1", Clients::NONE),
            ("dns search-domains a.test,b.test", Clients::V2_7),
            ("dns server 1 resolve-domains a.test ~b.test", Clients::V2_7),
            ("dns server 1 resolve-domains . _a-1.test b\u{fc}cher.test", Clients::NONE),
            ("dns server 1 sni *.test", Clients::V2_7),
            ("dhcp-option DOMAIN a.test", Clients::NONE),
            ("dhcp-option DOMAIN ~.", Clients::V2_7),
            ("dhcp-option DOMAIN-ROUTE ~.", Clients::NONE),
            ("dhcp-option DOMAIN-SEARCH a.test,b.test", Clients::V2_7),
            ("dhcp-option DNS 10.0.0.01", Clients::NONE),
            ("dhcp-option DNS6 fd00::1", Clients::NONE),
            ("dhcp-option DNS 10.0.0.1,10.0.0.2", dns_option::DHCP_READERS),
            ("setenv opt dhcp-option DNS dns.test", dns_option::DHCP_READERS),
            ("dhcp-option DNS 10.0.0.1:53", Clients::V2.without(Clients::V2.except_on_windows())),
            ("remote h 1194 tcp-client", Clients::NONE),
            ("remote h 1194 //", Clients::ALL),
            ("remote-cert-tls server", Clients::NONE),
            ("auth-user-pass", Clients::NONE),
            ("auth-user-pass username-only", Clients::V2_6),
        ] {
            let document = OvpnDocument::parse(line);
            let (_, directive) = document.directives().next().unwrap();
            assert_eq!(refusal(directive), clients, "{line}");
        }
    }

    #[test]
    fn counts_the_lines_of_each_list_of_dhcp_options() {
        let lists = [("DNS 10.0.0.1", 4), ("DNS fd00::1", 4), ("DOMAIN-SEARCH a.test", 10)];
        let full =
            lists.map(|(line, count)| format!("dhcp-option {line}\n").repeat(count)).concat();
        assert_eq!(contradictions(&OvpnDocument::parse(&full)), []);
        for (line, _) in lists {
            let found = contradictions(&OvpnDocument::parse(&format!("{full}dhcp-option {line}")));
            assert_eq!(found, [(19, "dhcp-option", dns_option::DHCP_READERS)], "{line}");
        }
    }

    #[test]
    fn finds_lines_that_contradict_each_other() {
        for (text, found) in [
            ("nobind\nlport 5", Some((2, "lport", Clients::V2))),
            ("nobind\nport 5", None),
            ("tls-version-max 1.1\ntls-version-min 1.2", Some((1, "tls-version-max", Clients::V2))),
            ("tls-version-max 1.3\ntls-version-min 1.2", None),
            ("http-proxy h 80\nremote h 1", Some((1, "http-proxy", Clients::ALL))),
            ("http-proxy h 80\nremote h 1 tcp", None),
            ("keepalive 10 15", Some((1, "keepalive", Clients::V2))),
            ("keepalive 10 20", None),
            ("dns server 1 sni a\ndns server 2 address ::1", Some((1, "dns", Clients::V2))),
            ("dns server 1 sni a\ndns server 1 address ::1", None),
            ("client\ntls-server", Some((2, "tls-server", Clients::ALL))),
        ] {
            let document = OvpnDocument::parse(text);
            assert_eq!(contradictions(&document), Vec::from_iter(found), "{text}");
        }
    }
}
