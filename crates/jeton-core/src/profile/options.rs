//! What clients do with the options of a profile.
//!
//! `client_options.txt` has one line for each option. A script writes it from the sources of the
//! clients, and a test compares it with the real ones (`xtask/client_options.py`,
//! `tests/e2e/system/test_clients.py`).

use std::collections::HashMap;
use std::sync::LazyLock;

use super::clients::Clients;
use super::document::Directive;
use super::finding::Rule;

static OPTIONS: LazyLock<HashMap<&str, KnownOption>> = LazyLock::new(|| {
    let lines = include_str!("client_options.txt").lines();
    let rows = lines.filter(|line| !line.starts_with('#')).skip(1);
    rows.filter_map(|row| KnownOption::parse(row.split_whitespace())).collect()
});

/// What clients do with one option.
struct KnownOption {
    v2_6: Version2,
    v2_7: Version2,
    /// Why OpenVPN Connect refuses it.
    connect: Option<Rule>,
}

/// What a version of OpenVPN 2 does with an option.
#[derive(Clone, Copy)]
enum Version2 {
    /// Does not know it.
    Unknown,
    /// Refuses it in the configuration of a client.
    ServerOnly,
    /// Takes it, with so many arguments.
    Takes { least: usize, most: usize, flags: &'static str },
}

impl KnownOption {
    fn parse<'a>(mut words: impl Iterator<Item = &'static str>) -> Option<(&'a str, Self)> {
        let (name, v2_6, v2_7, connect) =
            (words.next()?, words.next()?, words.next()?, words.next()?);
        let connect = match connect {
            "yes" => None,
            "command" => Some(Rule::Standalone),
            "push" => Some(Rule::PushOnly),
            "removed" => Some(Rule::Removed),
            "server" => Some(Rule::ServerOnly),
            _ => Some(Rule::Unsupported),
        };
        Some((name, Self { v2_6: Version2::parse(v2_6), v2_7: Version2::parse(v2_7), connect }))
    }

    fn has(&self, flag: char) -> bool {
        [self.v2_6, self.v2_7].iter().any(|version| match version {
            Version2::Takes { flags, .. } => flags.contains(flag),
            Version2::Unknown | Version2::ServerOnly => false,
        })
    }
}

impl Version2 {
    fn parse(column: &'static str) -> Self {
        let flags = column.trim_start_matches(|c: char| !c.is_ascii_alphabetic());
        let counts = column.strip_suffix(flags).unwrap_or(column);
        let (least, most) = counts.split_once('-').unwrap_or((counts, counts));
        match (column, least.trim_end_matches('+').parse()) {
            ("server", _) => Self::ServerOnly,
            (_, Ok(least)) => {
                Self::Takes { least, most: most.parse().unwrap_or(usize::MAX), flags }
            }
            (_, Err(_)) => Self::Unknown,
        }
    }

    /// Returns which of its `clients` refuse the option with `count` arguments, and why.
    fn refusal(
        self,
        clients: Clients,
        count: usize,
        is_ignorable: bool,
    ) -> Option<(Rule, Clients)> {
        let refusal = match self {
            Self::ServerOnly => return Some((Rule::ServerOnly, clients)),
            Self::Unknown => (Rule::Unsupported, clients),
            Self::Takes { least, most, .. } if !(least..=most).contains(&count) => {
                (Rule::Arguments, clients)
            }
            Self::Takes { flags, .. } if flags.contains('w') => {
                (Rule::Windows, clients.except_on_windows())
            }
            Self::Takes { .. } => return None,
        };
        (!is_ignorable).then_some(refusal)
    }
}

/// Returns which clients refuse a directive because of its name or the number of its arguments, and
/// why. `setenv opt` and `ignore-unknown-option` make it ignorable. OpenVPN 2 also skips a line with
/// a wrong number of arguments if the profile `is_forward_compatible`.
pub(super) fn refusal(
    directive: &Directive,
    is_ignorable: bool,
    is_forward_compatible: bool,
) -> Option<(Rule, Clients)> {
    let name = directive.name();
    if is_meta_key(name) {
        return Some((Rule::MetaAsDirective, Clients::ALL));
    }
    let Some(option) = OPTIONS.get(name) else {
        return (!is_ignorable).then_some((Rule::UnknownDirective, Clients::ALL));
    };
    // `dns-updown disable` starts none.
    if option.has('x') && directive.arg(0) != Some("disable") {
        return Some((Rule::Script, Clients::ALL));
    }
    if matches!(option.connect, Some(Rule::Standalone | Rule::ServerOnly)) {
        return option.connect.map(|rule| (rule, Clients::ALL));
    }
    let count = directive.args().count();
    // Names that it does not know are ignorable.
    let connect = option.connect.filter(|rule| !(is_ignorable && *rule == Rule::Unsupported));
    // On other systems, OpenVPN 2.7 loads such a line, and ignores its last words.
    let has_extra_word = name == "dhcp-option" && count > 2 && !is_ignorable;
    let on_windows = Clients::V2_7.without(Clients::V2_7.except_on_windows());
    let refusals = [
        connect.map(|rule| (rule, Clients::CONNECT)),
        option.v2_6.refusal(Clients::V2_6, count, is_ignorable),
        option.v2_7.refusal(Clients::V2_7, count, is_ignorable),
        has_extra_word.then_some((Rule::Arguments, on_windows)),
    ];
    let all = refusals.into_iter().flatten();
    let all = all.filter(|(rule, _)| !(is_forward_compatible && *rule == Rule::Arguments));
    // `Unsupported` says the least.
    all.reduce(|(rule, clients), (other, others)| {
        (if rule == Rule::Unsupported { other } else { rule }, clients.and(others))
    })
}

/// Returns `true` if a client knows the option.
pub(super) fn is_known(name: &str) -> bool {
    OPTIONS.contains_key(name) || is_meta_key(name)
}

/// Returns `true` if OpenVPN 2 accepts the option inside `<connection>`.
pub(super) fn is_for_connection(name: &str) -> bool {
    OPTIONS.get(name).is_some_and(|option| option.has('c'))
}

/// Returns which argument of the directive `name` is a file name, counted from 0. A user has only
/// the profile and no other file.
pub(super) fn file_argument(name: &str) -> Option<usize> {
    match name {
        "auth-user-pass"
        | "ca"
        | "cert"
        | "config"
        | "crl-verify"
        | "extra-certs"
        | "http-proxy-user-pass"
        | "key"
        | "pkcs12"
        | "replay-persist"
        | "tls-auth"
        | "tls-crypt"
        | "tls-crypt-v2" => Some(0),
        // `http-proxy HOST PORT FILE`, where FILE may be the keyword `auto`.
        "http-proxy" => Some(2),
        _ => None,
    }
}

/// Returns `true` if clients accept a block of this name.
pub(super) fn is_block(name: &str) -> bool {
    is_connection(name)
        || matches!(
            name,
            "auth-user-pass"
                | "ca"
                | "cert"
                | "crl-verify"
                | "extra-certs"
                | "http-proxy-user-pass"
                | "key"
                | "peer-fingerprint"
                | "tls-auth"
                | "tls-crypt"
                | "tls-crypt-v2"
        )
}

/// Returns `true` if the block contains directives for one `remote`. Only such a block may be
/// repeated.
pub(super) fn is_connection(name: &str) -> bool {
    name == "connection"
}

/// Returns `true` for the keys of metadata. As a directive, OpenVPN 3 would obey such a name and
/// OpenVPN 2 would stop.
///
/// Source: openvpn3, `openvpn/client/cliopthelper.hpp`.
pub(super) fn is_meta_key(name: &str) -> bool {
    matches!(
        name,
        "AUTOLOGIN" | "EXTERNAL_PKI" | "FRIENDLY_NAME" | "HOST_LIST" | "PROFILE" | "USERNAME"
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::profile::document::OvpnDocument;

    fn refused(line: &str) -> Option<(Rule, Clients)> {
        let document = OvpnDocument::parse(line);
        let (_, directive) = document.directives().next().unwrap();
        refusal(directive, directive.optional, false)
    }

    #[test]
    fn the_whole_table_is_read() {
        let rows = include_str!("client_options.txt").lines().filter(|row| !row.starts_with('#'));
        assert_eq!(OPTIONS.len(), rows.count() - 1);
        assert!(OPTIONS.len() > 250);
    }

    #[test]
    fn says_which_clients_refuse_an_option() {
        let others = Clients::V2.except_on_windows();
        let all_but_one = Clients::V2.without(Clients::V2_7.except_on_windows());
        for (line, refusal) in [
            ("verb 3", None),
            ("ping 10", None),
            ("nobind yes", Some((Rule::Arguments, Clients::V2))),
            ("verb", Some((Rule::Arguments, Clients::V2))),
            ("static-challenge x 1 concat", Some((Rule::Arguments, Clients::V2_6))),
            ("dhcp-option DNS 10.0.0.1", None),
            ("dhcp-option DISABLE-NBT", None),
            ("dhcp-option DNS 10.0.0.1 10.0.0.2", Some((Rule::Arguments, all_but_one))),
            ("setenv opt dhcp-option PROXY_HTTP proxy 8080", None),
            ("setenv UV_NAME \"a b\"", None),
            ("setenv UV_NAME a b", Some((Rule::Arguments, Clients::V2))),
            ("setenv opt route 10.0.0.0 255.0.0.0 net_gateway 5", None),
            ("block-outside-dns", Some((Rule::Windows, others))),
            ("register-dns", Some((Rule::Windows, others.and(Clients::CONNECT)))),
            ("allow-password-save 0", Some((Rule::Unsupported, Clients::V2))),
            ("opt-verify", Some((Rule::ServerOnly, Clients::V2_6))),
            ("topology subnet", Some((Rule::PushOnly, Clients::CONNECT))),
            ("setenv opt topology subnet", Some((Rule::PushOnly, Clients::CONNECT))),
            ("socks-proxy h 1", Some((Rule::Unsupported, Clients::CONNECT))),
            ("setenv opt socks-proxy h 1", None),
            ("no-iv", Some((Rule::Removed, Clients::ALL))),
            ("ifconfig-pool a b", Some((Rule::ServerOnly, Clients::ALL))),
            ("genkey", Some((Rule::Standalone, Clients::ALL))),
            ("up x", Some((Rule::Script, Clients::ALL))),
            ("setenv opt dns-updown disable", None),
            ("setenv opt dns-updown x", Some((Rule::Script, Clients::ALL))),
            ("nobnid", Some((Rule::UnknownDirective, Clients::ALL))),
            ("setenv opt nobnid", None),
            ("setenv opt AUTOLOGIN 1", Some((Rule::MetaAsDirective, Clients::ALL))),
        ] {
            assert_eq!(refused(line), refusal, "{line}");
        }
    }

    #[test]
    fn knows_what_belongs_in_a_connection_block() {
        assert!(is_for_connection("remote") && is_for_connection("proto"));
        assert!(!is_for_connection("verb") && !is_for_connection("nobnid"));
    }
}
