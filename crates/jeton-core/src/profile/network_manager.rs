//! What NetworkManager's importer refuses. The share page recommends it on Linux.
//!
//! The importer has a parser of its own. It skips unknown options, but refuses the whole file if a
//! known option has an unknown form.
//!
//! Source: NetworkManager-openvpn, `properties/import-export.c`, `do_import`.

use std::net::Ipv4Addr;

use super::document::{Directive, ItemKind, OvpnDocument};

const BLOCKS: [&str; 10] = [
    "ca",
    "cert",
    "crl-verify",
    "extra-certs",
    "key",
    "pkcs12",
    "secret",
    "tls-auth",
    "tls-crypt",
    "tls-crypt-v2",
];

const PROTOCOLS: &[&str] =
    &["udp", "udp4", "udp6", "tcp", "tcp4", "tcp6", "tcp-client", "tcp4-client", "tcp6-client"];

/// What the importer takes as an argument.
#[derive(Clone, Copy)]
enum ImportedValue {
    Text,
    /// A number in this range.
    Number(u32, u32),
    /// No name, and none of OpenVPN's words for an address.
    Address,
    OneOf(&'static [&'static str]),
}

impl ImportedValue {
    fn takes(self, word: &str) -> bool {
        match self {
            Self::Text => !word.is_empty(),
            Self::Number(min, max) => word.parse().is_ok_and(|it: u32| (min..=max).contains(&it)),
            Self::Address => word.parse::<Ipv4Addr>().is_ok(),
            Self::OneOf(words) => words.contains(&word),
        }
    }
}

/// Returns the line and the name of each option or block for which the importer refuses a profile.
pub(super) fn refusals<'a>(document: &'a OvpnDocument<'_>) -> Vec<(usize, &'a str)> {
    let mut refused = Vec::new();
    for item in &document.items {
        if let ItemKind::Block { name, .. } = item.kind
            && !BLOCKS.contains(&name)
        {
            refused.push((item.line, name));
        } else if let ItemKind::Directive(directive) = &item.kind
            && !is_imported(directive)
        {
            refused.push((item.line, directive.name()));
        }
    }

    // The importer needs a CA.
    if document.block("ca").is_none() {
        let pinned = document.directives().find(|(_, line)| line.name() == "peer-fingerprint");
        refused.extend(pinned.map(|(number, line)| (number, line.name())));
    }
    refused
}

fn is_imported(directive: &Directive) -> bool {
    // The importer skips `setenv opt` and what follows.
    if directive.optional {
        return true;
    }

    let Some((needed, values)) = form(directive.name()) else { return true };
    (needed..=values.len()).contains(&directive.args().count())
        && values.iter().zip(directive.args()).all(|(value, word)| value.takes(word))
}

/// Returns how many arguments an option needs, and all that it may have; `None` if the importer
/// skips it, or takes all that OpenVPN does.
fn form(name: &str) -> Option<(usize, &'static [ImportedValue])> {
    use ImportedValue::{Address, Number, OneOf, Text};
    const COUNT: ImportedValue = Number(0, i32::MAX.unsigned_abs());
    const PORT: ImportedValue = Number(1, 65_535);
    let form: (usize, &'static [ImportedValue]) = match name {
        "compress" => (0, &[OneOf(&["lzo", "lz4", "lz4-v2"])]),
        "connect-timeout"
        | "server-poll-timeout"
        | "ping"
        | "ping-exit"
        | "ping-restart"
        | "reneg-sec" => (1, &[COUNT]),
        "fragment" | "tun-mtu" => (1, &[Number(0, 65_535)]),
        // A third argument is taken for a file with the password.
        "http-proxy" => (2, &[Text, PORT, OneOf(&["auto", "stdin"]), Text]),
        "socks-proxy" => (1, &[Text, PORT, OneOf(&["auto", "stdin"])]),
        "keepalive" => (2, &[COUNT, COUNT]),
        "key-direction" => (1, &[OneOf(&["0", "1"])]),
        "mssfix" => (0, &[COUNT]),
        "port" | "rport" => (1, &[PORT]),
        "proto" => (1, &[OneOf(PROTOCOLS)]),
        "remote" => (1, &[Text, PORT, OneOf(PROTOCOLS)]),
        "route" => (1, &[Address, Address, Address, Number(0, u32::MAX)]),
        "tls-version-max" => (1, &[Text]),
        _ => return None,
    };
    Some(form)
}
