//! Fits a template to a server, apart from its `remote` lines.
//!
//! The rules in `jeton_openvpn::client` decide what a profile must have. This file applies their fixes, adds
//! lines that are only advisable, and removes what belongs to a single client.

use std::collections::BTreeSet;

use jeton_core::profile::server::syntax::ConfigOption;
use jeton_core::profile::{ClientOptions, Rule, Subject, groups, lint, with_blank_tls_auth};
use jeton_openvpn::client::data_channel::{COMPRESSION_OPTIONS, server_digest};
use jeton_openvpn::client::routes::GENERATED_LINES;
use jeton_openvpn::client::{ProfileFix, RULES, handshake};
use jeton_openvpn::server::{
    ControlChannelKey, ControlChannelKind, DEFAULT_MTU, DeviceType, VpnProtocol, VpnServer,
    key_digest,
};
use zeroize::Zeroizing;

use super::remotes;
use super::template::ClientTemplate;

/// The TLS groups that a client offers by itself, if it can use them at all.
const USUAL_GROUPS: [&str; 4] = ["x25519", "secp256r1", "secp384r1", "x25519mlkem768"];

const SERVER_HAS_IT: &str = "the server has this setting";

/// Returns a template for `server`, to which [`fit`] adds the rest.
pub(super) fn new_template(server: &VpnServer, link_host: &str) -> String {
    let options = &server.negotiation;
    let mut lines = vec!["client".to_owned()];
    if let Some(listener) = remotes::udp_listener(server).or_else(|| server.listeners.first()) {
        let host = remotes::host(listener, link_host);
        let role = if listener.protocol == VpnProtocol::Tcp { "-client" } else { "" };
        lines.push(format!(
            "remote {host} {}\nproto {}{role}",
            listener.public_port(),
            listener.protocol
        ));
    }
    lines.push(format!("dev {}", server.device.as_ref().map_or(DeviceType::Tun, |dev| dev.value)));

    if options.auth.is_some() {
        lines.push(format!("auth {}", server_digest(server)));
    }
    lines.extend(options.cipher.as_ref().map(|cipher| format!("cipher {}", cipher.value)));
    if options.data_ciphers.is_some() {
        lines.push(format!("data-ciphers {}", server.data_ciphers().join(":")));
    }
    lines.extend(options.compression_line());
    lines.extend(options.tun_mtu.as_ref().map(|mtu| format!("tun-mtu {}", mtu.value)));
    lines.extend(server.reneg_line());

    lines.push(GENERATED_LINES.to_owned());
    lines.push("remote-cert-tls server\nverb 3\n".to_owned());
    lines.join("\n")
}

/// Returns `true` if one profile can connect to both servers.
pub(super) fn are_alike(left: &VpnServer, right: &VpnServer) -> bool {
    let device = |server: &VpnServer| server.device.as_ref().map(|device| device.value);
    let have_same_key = match (left.control_keys.first(), right.control_keys.first()) {
        (Some(left), Some(right)) => is_same_key(left, right),
        (left, right) => left.is_none() && right.is_none(),
    };

    have_same_key
        && device(left) == device(right)
        && server_digest(left) == server_digest(right)
        && left.negotiation.fragment.is_some() == right.negotiation.fragment.is_some()
        && left.negotiation.compression_line() == right.negotiation.compression_line()
        && left.passwords() == right.passwords()
}

fn is_same_key(left: &ControlChannelKey, right: &ControlChannelKey) -> bool {
    left.kind == right.kind
        && left.direction == right.direction
        && left.inline_digest == right.inline_digest
        && (left.inline_digest.is_some() || left.file == right.file)
}

/// Changes what would keep the profiles of `template` from connecting to `server`, or from
/// exchanging packets with it. Call [`fit_key`] first.
pub(super) fn fit(template: &mut ClientTemplate, server: &VpnServer) {
    template.remove(|option| option.name() == "dh", "only a server uses DH parameters");
    for rule in RULES {
        if let Some(mismatch) = rule(&profile_options(template, server), server) {
            template.apply(&mismatch.fix, &mismatch.cause);
        }
    }
    add_advisable_lines(template, server);
}

/// Returns the options of the profiles that jeton will render from `template`.
fn profile_options(template: &ClientTemplate, server: &VpnServer) -> ClientOptions {
    if server.control_keys.first().is_some_and(|key| key.kind == ControlChannelKind::Auth) {
        ClientOptions::parse(&with_blank_tls_auth(&template.text()))
    } else {
        template.options()
    }
}

/// Adds the lines that only some clients or some packets need. Their absence is not a finding.
fn add_advisable_lines(template: &mut ClientTemplate, server: &VpnServer) {
    let options = &server.negotiation;
    if let Some(device) = &server.device
        && template.options().value(&["dev"]).is_none_or(|own| own == "null")
    {
        let fix = ProfileFix::write(&["dev", "dev-type"], format!("dev {}", device.value));
        template.apply(&fix, SERVER_HAS_IT);
    }

    let mut add_unless_set = |names: &[&str], line: &str| {
        if !names.iter().any(|name| template.has(name)) {
            template.add(line, SERVER_HAS_IT);
        }
    };
    if let Some(mtu) = &options.tun_mtu
        && mtu.value != DEFAULT_MTU
    {
        add_unless_set(&["tun-mtu", "link-mtu"], &format!("tun-mtu {}", mtu.value));
    }

    // This algorithm changes only the packets that the server does compress.
    if let Some(line @ "compress lz4-v2") = options.compression_line().as_deref()
        && options.pushed_compression.is_none()
    {
        add_unless_set(COMPRESSION_OPTIONS, line);
    }

    if let Some(allowed) = handshake::server_groups(server)
        && !allowed.is_empty()
        && !allowed.iter().any(|group| USUAL_GROUPS.contains(&group.as_str()))
    {
        add_unless_set(&["tls-groups"], &format!("tls-groups {}", groups::portable(&allowed)));
    }
}

/// Makes clients recognize the server by its common `name`, because its certificate is not marked
/// as a server certificate.
pub(super) fn check_by_name(template: &mut ClientTemplate, name: &str) {
    let needs_escapes = name.contains(|c: char| c.is_control() || "\"\\".contains(c));
    if needs_escapes || !template.has("remote-cert-tls") {
        return;
    }

    let fix = if template.has("verify-x509-name") {
        ProfileFix::remove(&["remote-cert-tls"], "remote-cert-tls")
    } else {
        ProfileFix::write(&["remote-cert-tls"], format!("verify-x509-name \"{name}\" name"))
    };
    template.apply(&fix, "the server's certificate is not marked as a server certificate");
}

/// Removes the files and credentials of one client, as OpenVPN's sample or a finished profile has
/// them.
pub(super) fn remove_identity(template: &mut ClientTemplate) {
    template.remove(
        |option| option.name() == "ca" && option.public_blocks().is_empty(),
        "profiles get the CA certificate of the PKI",
    );
    template.remove(
        |option| matches!(option.name(), "cert" | "key" | "pkcs12"),
        "each profile gets its own certificate and key",
    );
    remove_lines_that_break(
        template,
        Rule::FileReference,
        |name| name == "auth-user-pass",
        "users do not have that file, and type their own passwords",
    );
}

/// Removes the lines that start a program, such as `up /etc/openvpn/update-resolv-conf`.
/// `tls-verify` stays, so that the template is refused: clients would check less without it.
pub(super) fn remove_scripts(template: &mut ClientTemplate) {
    remove_lines_that_break(
        template,
        Rule::Script,
        |name| name != "tls-verify",
        "jeton delivers no profile that starts a program on the user's device",
    );
}

fn remove_lines_that_break(
    template: &mut ClientTemplate,
    rule: Rule,
    is_dispensable: impl Fn(&str) -> bool,
    why: &str,
) {
    let findings = lint(&template.text(), Subject::Template).0.into_iter();
    let lines: BTreeSet<_> = findings
        .filter(|finding| finding.rule == rule)
        .filter_map(|finding| finding.line)
        .collect();
    template.remove(|line| lines.contains(&line.place.line) && is_dispensable(line.name()), why);
}

/// Makes profiles use the server's control channel `key`. `digest` identifies that key if it could
/// be read, and `inline` is the key itself if the template must contain it.
pub(super) fn fit_key(
    template: &mut ClientTemplate,
    key: Option<&ControlChannelKey>,
    digest: Option<&str>,
    inline: Option<&str>,
) {
    let is_key = |option: &ConfigOption| {
        ControlChannelKind::ALL.iter().any(|kind| kind.option() == option.name())
    };
    let Some(key) = key else {
        template.remove(is_key, "the server has no such key");
        return;
    };

    // A tls-crypt-v2 client has another key than its server.
    let may_differ = digest.is_none() || key.kind == ControlChannelKind::CryptV2;
    let is_right = |option: &ConfigOption| {
        let Some(own) = key_digest(option.value()) else { return false };
        option.name() == key.kind.option() && (may_differ || Some(own.as_str()) == digest)
    };
    template.remove(|option| is_key(option) && !is_right(option), "profiles get the server's key");

    if let Some(inline) = inline
        && !template.has("tls-auth")
    {
        let block = Zeroizing::new(["<tls-auth>\n", inline, "</tls-auth>"].concat());
        template.add(&block, "the server uses its key without a direction");
    }
}
