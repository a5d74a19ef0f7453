//! The forms of the option `dns` that OpenVPN 2 accepts.
//!
//! Source: openvpn, `src/openvpn/options.c` and `dns.c`.

use std::collections::HashSet;

use super::document::{Directive, OvpnDocument};

/// Maximum number of addresses of one DNS server.
const ADDRESSES_MAX: usize = 8;

/// Returns `true` if OpenVPN 2 accepts the arguments of a `dns` line.
pub(super) fn is_valid(directive: &Directive) -> bool {
    match directive.args().collect::<Vec<_>>().as_slice() {
        ["search-domains", _, ..] => true,
        ["server", _, setting @ ..] => priority(directive).is_some() && is_setting(setting),
        _ => false,
    }
}

fn is_setting(words: &[&str]) -> bool {
    match words {
        ["address", all @ ..] => {
            (1..=ADDRESSES_MAX).contains(&all.len()) && all.iter().copied().all(may_be_address)
        }
        ["dnssec", "no" | "optional" | "yes"]
        | ["resolve-domains", _, ..]
        | ["sni", _]
        | ["transport", "DoH" | "DoT" | "plain"] => true,
        _ => false,
    }
}

/// Returns `false` for a host name or a list with commas. The C library accepts more spellings of an
/// address than Rust does, such as `10.1`.
fn may_be_address(word: &str) -> bool {
    let (address, _interface) = word.split_once('%').unwrap_or((word, ""));
    address.chars().all(|c| c.is_ascii_hexdigit() || ".:[]xX".contains(c))
}

/// Returns the number by which a `dns server` line names its server.
fn priority(directive: &Directive) -> Option<i8> {
    let is_about_server = directive.name() == "dns" && directive.arg(0) == Some("server");
    directive.arg(1).filter(|_| is_about_server)?.parse().ok()
}

/// Returns the first line about a DNS server to which no line gives an address.
pub(super) fn server_without_address(document: &OvpnDocument<'_>) -> Option<usize> {
    let addresses = document.directives().filter(|(_, it)| it.arg(2) == Some("address"));
    let complete: HashSet<_> = addresses.filter_map(|(_, it)| priority(it)).collect();
    let mut valid = document.directives().filter(|(_, it)| is_valid(it));
    let found = valid.find(|(_, it)| priority(it).is_some_and(|of| !complete.contains(&of)));
    found.map(|(line, _)| line)
}
