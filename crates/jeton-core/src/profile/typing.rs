//! Typing errors that a client accepts when it reads a profile, and with which it cannot connect.

use std::net::{Ipv4Addr, Ipv6Addr};

use super::clients::Clients;
use super::document::{Directive, OvpnDocument};
use super::finding::Rule;
use crate::text::plain_text::is_invisible;

/// The names of ports that every system knows. Only OpenVPN 2 looks them up.
const SERVICES: [&str; 5] = ["domain", "http", "https", "openvpn", "ssh"];

/// The options whose arguments are free text.
const FREE_TEXT: [&str; 4] = ["echo", "setenv", "setenv-safe", "static-challenge"];

/// What word processors put in the place of a quote or a hyphen at the start of a word.
const TYPOGRAPHY: [char; 7] =
    ['\u{201c}', '\u{201d}', '\u{201e}', '\u{2018}', '\u{2019}', '\u{2013}', '\u{2014}'];

/// A line, the name of its directive, the rule that it breaks, and the clients that fail.
type Mistake = (usize, &'static str, Rule, Clients);

/// Returns the typing errors of a profile or template.
pub(super) fn mistakes(document: &OvpnDocument<'_>) -> Vec<Mistake> {
    let connections = document.blocks().filter(|(_, name, _)| *name == "connection");
    let connections: Vec<_> =
        connections.map(|(line, _, body)| OvpnDocument::parse_from(body, line + 1)).collect();
    let all = || document.directives().chain(connections.iter().flat_map(OvpnDocument::directives));

    // A client that cannot reach one server tries the next. OpenVPN 2 ignores the remotes outside
    // of `<connection>` blocks if there is a block.
    let stranded = if connections.iter().any(has_reachable_remote) {
        Clients::NONE
    } else if !has_reachable_remote(document) {
        Clients::ALL
    } else if connections.is_empty() {
        Clients::NONE
    } else {
        Clients::V2
    };
    let has_type = all().any(|(_, directive)| directive.name() == "dev-type");

    let mistake = |(line, directive): (usize, &Directive)| {
        let name = directive.name();
        let first = directive.arg(0).unwrap_or_default();
        let is_typeset = |word: &str| word.starts_with(TYPOGRAPHY) || word.contains(is_invisible);
        if is_typeset(name) || (!FREE_TEXT.contains(&name) && directive.args().any(is_typeset)) {
            return Some((line, "", Rule::Typography, Clients::ALL));
        }
        let is_device = ["tun", "tap", "null"].iter().any(|kind| first.starts_with(kind));
        match name {
            _ if first.is_empty() || directive.args().any(is_placeholder) => None,
            "remote" if !is_reachable(directive) => Some((line, "remote", Rule::Address, stranded)),
            "port" if !is_port(first) && first != "0" => {
                Some((line, "port", Rule::Value, Clients::ALL))
            }
            "rport" if !is_port(first) => Some((line, "rport", Rule::Value, Clients::ALL)),
            "dev" if !is_device && !has_type => Some((line, "dev", Rule::Value, Clients::ALL)),
            "dev-type" if !is_device => Some((line, "dev-type", Rule::Value, Clients::ALL)),
            _ => None,
        }
    };
    all().filter_map(mistake).collect()
}

/// Returns `true` for `${HOST}`, `{{ host }}` and `<%= host %>`.
pub(super) fn is_placeholder(word: &str) -> bool {
    ["{{", "}}", "${", "<%"].iter().any(|mark| word.contains(mark))
}

fn has_reachable_remote(document: &OvpnDocument<'_>) -> bool {
    document.directives().any(|(_, line)| line.name() == "remote" && is_reachable(line))
}

/// Returns `true` if a line `remote` has a host and a port that can exist.
fn is_reachable(remote: &Directive) -> bool {
    remote.arg(0).is_some_and(is_host) && remote.arg(1).is_none_or(is_port)
}

fn is_host(host: &str) -> bool {
    if host.contains(':') {
        return host.split('%').next().is_some_and(|address| address.parse::<Ipv6Addr>().is_ok());
    }
    if host.bytes().all(|byte| byte.is_ascii_digit() || byte == b'.') {
        return host.parse::<Ipv4Addr>().is_ok();
    }
    let is_allowed = |c: char| c.is_alphanumeric() || c == '-' || c == '_';
    let mut labels = host.strip_suffix('.').unwrap_or(host).split('.');
    labels.all(|label| !label.is_empty() && label.chars().all(is_allowed))
}

fn is_port(port: &str) -> bool {
    port.parse::<u16>().is_ok_and(|port| port > 0) || SERVICES.contains(&port)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn rules(text: &str) -> Vec<(usize, Rule, Clients)> {
        let found = mistakes(&OvpnDocument::parse(text)).into_iter();
        found.map(|(line, _, rule, clients)| (line, rule, clients)).collect()
    }

    #[test]
    fn finds_a_server_that_no_client_can_reach() {
        for bad in
            ["h:1194", "https://h", "h, 1194", "h udp", "h 70000", "1194", "1.2.3.456", "[::1]"]
        {
            assert_eq!(
                rules(&format!("remote {bad}")),
                [(1, Rule::Address, Clients::ALL)],
                "{bad}"
            );
        }
        for good in ["h", "vpn.example.com. 443 tcp", "192.0.2.1 openvpn", "fe80::1%eth0 1194"] {
            assert_eq!(rules(&format!("remote {good}")), [], "{good}");
        }
        let second = "remote h\n<connection>\nremote h:1\n</connection>";
        assert_eq!(rules(second), [(3, Rule::Address, Clients::V2)]);
    }

    #[test]
    fn finds_what_a_word_processor_leaves() {
        for line in ["verify-x509-name \u{201c}server\u{201d} name", "dev\u{a0}tun"] {
            assert_eq!(rules(line), [(1, Rule::Typography, Clients::ALL)], "{line}");
        }
        assert_eq!(rules("static-challenge \"\u{201c}PIN\u{201d}\" 1\ndev vpn\ndev-type tun"), []);
        assert_eq!(rules("dev tnu"), [(1, Rule::Value, Clients::ALL)]);
    }

    #[test]
    fn a_remote_beside_a_mistyped_connection_helps_only_openvpn_3() {
        for (outer, inner, expected) in [
            ("good", "bad:1", Clients::V2),
            ("bad:1", "good", Clients::NONE),
            ("bad:1", "bad:2", Clients::ALL),
        ] {
            let text = format!("remote {outer}\n<connection>\nremote {inner}\n</connection>\n");
            assert_eq!(mistakes(&OvpnDocument::parse(&text))[0].3, expected, "{text}");
        }
    }
}
