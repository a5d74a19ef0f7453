//! What a template needs to fit a server, besides its address. Pure.

use zeroize::Zeroizing;

use super::template::ClientTemplate;
use crate::profile::server::syntax::ConfigOption;
use crate::vpn::server::{
    Compression, ControlChannelKey, ControlChannelKind, DeviceType, VpnProtocol, VpnServer,
    compresses, key_digest,
};

/// The groups that every client offers, in each of their spellings.
const USUAL_GROUPS: [&str; 6] =
    ["x25519", "prime256v1", "secp256r1", "p-256", "secp384r1", "p-384"];

/// The ciphers that a client offers by default.
const USUAL_CIPHERS: &str = "AES-256-GCM:AES-128-GCM:CHACHA20-POLY1305";

/// The default of `tun-mtu`.
const USUAL_MTU: u32 = 1500;

const OF_SERVER: &str = "the server needs that";

/// Returns a template for `server`, to which [`fit`] adds the rest.
pub(super) fn new_template(server: &VpnServer, host: &str) -> String {
    let options = &server.negotiation;
    let mut lines = vec!["client".to_owned()];
    if let Some(listener) = server.listeners.first() {
        let role = if listener.protocol == VpnProtocol::Tcp { "-client" } else { "" };
        lines.push(format!("remote {host} {}\nproto {}{role}", listener.port, listener.protocol));
    }
    lines.push(format!("dev {}", server.device.as_ref().map_or(DeviceType::Tun, |dev| dev.value)));
    lines.extend(options.auth.as_ref().map(|auth| format!("auth {}", auth.value)));
    lines.extend(options.cipher.as_ref().map(|cipher| format!("cipher {}", cipher.value)));
    let ciphers = options.data_ciphers.as_ref().map(|_| server.data_ciphers().join(":"));
    lines.extend(ciphers.map(|ciphers| format!("data-ciphers {ciphers}")));
    lines.extend(compression(server));
    lines.extend(options.tun_mtu.as_ref().map(|mtu| format!("tun-mtu {}", mtu.value)));
    lines.push("nobind\npersist-tun\nresolv-retry infinite".to_owned());
    lines.push("remote-cert-tls server\nverb 3\n".to_owned());
    lines.join("\n")
}

/// Returns the line that frames packets as the server does.
fn compression(server: &VpnServer) -> Option<String> {
    let (name, argument) = match &server.negotiation.compression.as_ref()?.value {
        Compression::CompLzo(argument) => ("comp-lzo", argument),
        Compression::Compress(argument) => ("compress", argument),
        Compression::Migrate => return None,
    };
    Some(argument.as_ref().map_or_else(|| name.to_owned(), |word| format!("{name} {word}")))
}

/// Returns the framing of packets that a line for compression stands for.
fn framing<'a>(name: &str, argument: Option<&'a str>) -> Option<&'a str> {
    match (name, argument) {
        ("comp-lzo", _) | (_, Some("lzo")) => Some("lzo"),
        (_, None | Some("stub" | "lz4")) => Some("swapped"),
        // Version 2 leaves a packet as it is unless it is compressed.
        (_, Some("stub-v2")) => None,
        (_, other) => other,
    }
}

/// Returns `true` if one profile can connect to both servers.
pub(super) fn are_alike(one: &VpnServer, other: &VpnServer) -> bool {
    let facts = |server: &VpnServer| {
        let (options, key) = (&server.negotiation, server.control_keys.first());
        (
            server.device.as_ref().map(|device| device.value),
            key.map(|key| (key.kind, key.direction)),
            key.map(|key| key.inline_digest.clone().ok_or_else(|| key.file.clone())),
            options.auth.as_ref().map(|auth| auth.value.to_ascii_uppercase()),
            options.fragment.is_some(),
            compression(server),
            server.passwords(),
        )
    };
    facts(one) == facts(other)
}

/// Changes what would keep the profiles of `template` from connecting to `server`, or from
/// exchanging packets with it.
pub(super) fn fit(template: &mut ClientTemplate, server: &VpnServer) {
    let options = &server.negotiation;
    let device = template.last(&["dev-type"]).or_else(|| template.last(&["dev"]));
    let device = device.and_then(|device| DeviceType::of_name(device.value()));
    if let Some(needed) = server.device.as_ref().filter(|needed| Some(needed.value) != device) {
        template.set(&["dev", "dev-type"], Some(format!("dev {}", needed.value)), OF_SERVER);
    }
    let ciphers = server.data_ciphers();
    let offered =
        template.last(&["data-ciphers", "ncp-ciphers"]).map_or("DEFAULT", ConfigOption::value);
    let offered = offered.replace("DEFAULT", USUAL_CIPHERS).replace('?', "").to_ascii_uppercase();
    let chosen = ciphers.iter().find(|cipher| offered.split(':').any(|one| one == cipher.as_str()));
    if chosen.is_none() {
        let line = format!("data-ciphers {}", ciphers.join(":"));
        template.set(&["data-ciphers", "ncp-ciphers"], Some(line), OF_SERVER);
    }
    let is_aead = |cipher: &String| cipher.ends_with("-GCM") || cipher.ends_with("-POLY1305");
    let has_hmac = !chosen.or_else(|| ciphers.first()).is_some_and(is_aead)
        || server.control_keys.first().is_some_and(|key| key.kind == ControlChannelKind::Auth);
    let digest = |name: &str| name.to_ascii_uppercase().replace("SHA2-", "SHA").replace('-', "");
    let needed = options.auth.as_ref().map_or("SHA1", |auth| &auth.value);
    if has_hmac
        && digest(template.last(&["auth"]).map_or("SHA1", ConfigOption::value)) != digest(needed)
    {
        template.set(&["auth"], Some(format!("auth {needed}")), OF_SERVER);
    }
    if template.last(&["fragment"]).is_some() != options.fragment.is_some()
        && template.last(&["connection"]).is_none()
    {
        let line = options.fragment.as_ref().map(|size| format!("fragment {}", size.value));
        template.set(&["fragment"], line, "both sides must have it, or neither");
    }
    if let Some(mtu) = &options.tun_mtu
        && template.last(&["tun-mtu", "link-mtu"]).is_none()
        && mtu.value != USUAL_MTU
    {
        template.add(format!("tun-mtu {}", mtu.value).into(), "the server has that");
    }
    fit_compression(template, server);
    fit_handshake(template, server);
}

fn fit_compression(template: &mut ClientTemplate, server: &VpnServer) {
    let (options, names) = (&server.negotiation, ["comp-lzo", "compress"]);
    let needed = match options.compression.as_ref().map(|line| &line.value) {
        Some(Compression::Migrate) => return,
        Some(Compression::CompLzo(argument)) => Some(("comp-lzo", argument.as_deref())),
        Some(Compression::Compress(argument)) => Some(("compress", argument.as_deref())),
        None => None,
    };
    let own = template.last(&names).map(|own| (own.name(), own.arg(0)));
    let fits = if options.pushed_compression.is_some() {
        options.pushed_algorithm().is_none()
            || own.is_some_and(|(name, argument)| compresses(name, argument))
            || template.last(&["allow-compression"]).is_some()
    } else {
        let [own, needed] = [own, needed].map(|line| framing(line?.0, line?.1));
        own == needed
    };
    if !fits {
        let line = options.pushed_algorithm().map(str::to_owned).or_else(|| compression(server));
        template.set(&names, line, "both sides must frame packets alike");
    }
}

/// Adds what a client does not offer or accept by default.
fn fit_handshake(template: &mut ClientTemplate, server: &VpnServer) {
    let options = &server.negotiation;
    let is_usual = |group: &String| USUAL_GROUPS.contains(&group.to_ascii_lowercase().as_str());
    let groups = options.groups.as_ref().filter(|groups| !groups.value.iter().any(is_usual));
    let old = options.tls_max.as_ref().filter(|max| max.value < 2);
    let weak = options.cert_profile.as_ref().filter(|profile| profile.value == "insecure");
    for (name, value) in [
        ("tls-groups", groups.map(|groups| groups.value.join(":"))),
        ("tls-version-min", old.map(|max| format!("1.{}", max.value))),
        ("tls-cert-profile", weak.map(|profile| profile.value.clone())),
    ] {
        if let Some(value) = value.filter(|_| template.last(&[name]).is_none()) {
            template.add(format!("{name} {value}").into(), OF_SERVER);
        }
    }
}

/// Makes clients recognize the server by its common `name`, because its certificate does not say
/// that it is a server's.
pub(super) fn check_by_name(template: &mut ClientTemplate, name: &str) {
    let is_plain = !name.contains(|c: char| c.is_control() || "\"\\".contains(c));
    if is_plain && template.last(&["remote-cert-tls"]).is_some() {
        let has_name = template.last(&["verify-x509-name"]).is_some();
        let line = (!has_name).then(|| format!("verify-x509-name \"{name}\" name"));
        template.set(&["remote-cert-tls"], line, "the server's certificate names no purpose");
    }
}

/// Takes out what stands for the files of one client, as in OpenVPN's sample or in a profile.
pub(super) fn remove_identity(template: &mut ClientTemplate) {
    let is_missing = |ca: &ConfigOption| !ca.is_inline || ca.public_blocks().is_empty();
    template.remove(&["ca"], is_missing, "profiles get the authority of the PKI");
    template.remove(&["cert", "key", "pkcs12"], |_| true, "each profile gets its own");
}

/// Makes profiles use the control channel key that the server has. `digest` is that of `key`, if
/// it could be read, and `inline` the key itself if the template must have it.
pub(super) fn fit_key(
    template: &mut ClientTemplate,
    key: Option<&ControlChannelKey>,
    digest: Option<&str>,
    inline: Option<&str>,
) {
    let is_right = |option: &ConfigOption| {
        let own = key_digest(option.value());
        key.is_some_and(|key| {
            // The key of a tls-crypt-v2 client is not that of its server.
            let may_differ = digest.is_none() || key.kind == ControlChannelKind::CryptV2;
            option.name() == key.kind.to_string()
                && own.is_some()
                && (may_differ || own.as_deref() == digest)
        })
    };
    let names = ["tls-auth", "tls-crypt", "tls-crypt-v2"];
    let why =
        if key.is_some() { "profiles get the server's key" } else { "the server has no such key" };
    template.remove(&names, |option| !is_right(option), why);
    let Some(key) = key.filter(|key| key.kind == ControlChannelKind::Auth) else { return };
    let has_key = template.last(&names).is_some();
    // With the setting `tls_auth`, profiles get direction 1 unless the template has another.
    let default = (!has_key && inline.is_none()).then_some("1");
    let own = template.last(&["key-direction"]).map(ConfigOption::value).or(default);
    let needed = key.direction.map(|direction| if direction == 0 { "1" } else { "0" });
    if own != needed {
        let line = needed.map(|direction| format!("key-direction {direction}"));
        template.set(
            &["key-direction"],
            line,
            "it must be the opposite of the server's, if that has one",
        );
    }
    if let Some(inline) = inline.filter(|_| !has_key) {
        let block = Zeroizing::new(["<tls-auth>\n", inline, "</tls-auth>"].concat());
        template.add(block, "the server uses its key without a direction");
    }
}
