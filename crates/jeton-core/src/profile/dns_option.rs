//! The values of the options `dns` and `dhcp-option` that OpenVPN 2 accepts.
//!
//! Source: openvpn 2.6 and 2.7, `options.c`, `dns.c` and `domain_helper.h` in `src/openvpn`.

use std::collections::{HashMap, HashSet};
use std::net::Ipv6Addr;
use std::num::NonZeroU16;

use super::clients::Clients;
use super::document::{Directive, OvpnDocument};

/// Maximum number of addresses of one DNS server.
const ADDRESSES_MAX: usize = 8;

/// The clients that read the addresses and count the lines of `dhcp-option`. On other systems than
/// Windows, OpenVPN 2.6 only passes them to a script.
pub(super) const DHCP_READERS: Clients = Clients::V2.without(Clients::V2_6.except_on_windows());

/// Returns the clients that refuse the arguments of a `dns` line.
pub(super) fn refusal(directive: &Directive) -> Clients {
    if !is_valid(directive) {
        return Clients::V2;
    }
    match directive.args().collect::<Vec<_>>().as_slice() {
        ["search-domains", domains @ ..]
        | ["server", _, "resolve-domains" | "sni", domains @ ..]
            if !domains.iter().copied().all(is_domain) =>
        {
            Clients::V2_7
        }
        _ => Clients::NONE,
    }
}

/// Returns the clients that refuse the value of a `dhcp-option` line.
pub(super) fn dhcp_refusal(directive: &Directive) -> Clients {
    match directive.args().collect::<Vec<_>>()[..] {
        ["ADAPTER_DOMAIN_SUFFIX" | "DOMAIN" | "DOMAIN-SEARCH", domain] if !is_domain(domain) => {
            Clients::V2_7
        }
        ["DNS" | "DNS6", address] if !address.contains(':') && !is_dotted_quad(address) => {
            DHCP_READERS
        }
        // OpenVPN takes this for an unknown kind of option, which is an error only on Windows.
        ["DNS" | "DNS6", address] if address.contains(':') && !is_ipv6(address) => {
            Clients::V2.without(Clients::V2.except_on_windows())
        }
        _ => Clients::NONE,
    }
}

/// Returns the first `dhcp-option` line for which the [`DHCP_READERS`] have no room.
pub(super) fn surplus_dhcp_line(document: &OvpnDocument<'_>) -> Option<usize> {
    let mut counts = HashMap::new();
    for (line, directive) in document.directives().filter(|(_, it)| it.name() == "dhcp-option") {
        let (list, len_max) = match directive.args().collect::<Vec<_>>()[..] {
            ["DNS" | "DNS6", address] if is_dotted_quad(address) => ("IPv4", 4),
            ["DNS" | "DNS6", address] if is_ipv6(address) => ("IPv6", 4),
            ["DOMAIN-SEARCH", _] => ("domains", 10),
            _ => continue,
        };
        let count = counts.entry(list).or_insert(0);
        *count += 1;
        if *count > len_max {
            return Some(line);
        }
    }
    None
}

/// Returns `true` if OpenVPN 2.6 accepts the arguments of a `dns` line.
fn is_valid(directive: &Directive) -> bool {
    match directive.args().collect::<Vec<_>>().as_slice() {
        ["search-domains", _, ..] => true,
        ["server", _, setting @ ..] => priority(directive).is_some() && is_setting(setting),
        _ => false,
    }
}

fn is_setting(words: &[&str]) -> bool {
    match words {
        ["address", all @ ..] => {
            (1..=ADDRESSES_MAX).contains(&all.len()) && all.iter().copied().all(may_be_server)
        }
        ["dnssec", "no" | "optional" | "yes"]
        | ["resolve-domains", _, ..]
        | ["sni", _]
        | ["transport", "DoH" | "DoT" | "plain"] => true,
        _ => false,
    }
}

/// Returns `true` if `word` has only the characters that OpenVPN 2.7 allows in a domain.
fn is_domain(word: &str) -> bool {
    word.chars().all(|c| c.is_ascii_alphanumeric() || "-._".contains(c) || !c.is_ascii())
}

/// Returns `true` for an IPv4 address. Unlike Rust, OpenVPN accepts leading zeros.
fn is_dotted_quad(word: &str) -> bool {
    let is_octet = |part: &str| part.len() <= 3 && part.parse::<u8>().is_ok();
    word.split('.').count() == 4 && word.split('.').all(is_octet) && !word.contains('+')
}

fn is_ipv6(word: &str) -> bool {
    word.parse::<Ipv6Addr>().is_ok()
}

/// Returns `false` unless `word` may be an IP address, with an optional port.
fn may_be_server(word: &str) -> bool {
    let is_scoped_ipv6 = |text: &str| is_ipv6(text.split_once('%').map_or(text, |(it, _)| it));
    let Some((host, port)) = word.rsplit_once(':') else { return may_be_ipv4(word) };
    let is_port = port.parse::<NonZeroU16>().is_ok();
    match host.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')) {
        Some(address) => is_scoped_ipv6(address) && is_port,
        None if host.contains(':') => is_scoped_ipv6(word),
        None => may_be_ipv4(host) && is_port,
    }
}

/// Returns `false` for a host name, a list with commas or a number that is too large. The C library
/// accepts more spellings of an address than Rust does, such as `10.1` and `0x0a.0.0.1`.
fn may_be_ipv4(word: &str) -> bool {
    let parts: Vec<_> = word.split('.').collect();
    let may_be_number = |part: &&str| match part.strip_prefix('0') {
        Some(digits) => digits.chars().all(|c| c.is_ascii_hexdigit() || "xX".contains(c)),
        None => part.parse::<u32>().is_ok_and(|number| parts.len() < 4 || number <= 255),
    };
    parts.len() <= 4 && parts.iter().all(may_be_number)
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
