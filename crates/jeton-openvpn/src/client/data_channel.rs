//! What a profile needs to exchange packets with a server: device, cipher, digest and framing.
//!
//! Source: OpenVPN 2.6, `ssl_ncp.c`, `comp.c` and `compstub.c`.

use jeton_core::profile::ClientOptions;

use super::mismatch::{Mismatch, ProfileFix};
use super::remote::{ClientRemote, remotes};
use crate::server::{
    Compression, DEFAULT_MTU, DeviceType, VpnServer, compresses, offered_ciphers, parse_version,
};

const CIPHER_OPTIONS: &[&str] = &["data-ciphers", "ncp-ciphers"];

/// The options that choose how packets are framed for compression. The last line counts.
pub const COMPRESSION_OPTIONS: &[&str] = &["comp-lzo", "compress"];

/// The default of `auth`.
const DEFAULT_DIGEST: &str = "SHA1";

/// Checks that both sides have a tun device, or both a tap device.
pub(crate) fn device(client: &ClientOptions, server: &VpnServer) -> Option<Mismatch> {
    let wanted = server.device.as_ref()?.value;
    let own = client.value(&["dev-type"]).or_else(|| client.value(&["dev"]))?;
    if wanted == DeviceType::Null || own == "null" || DeviceType::from_name(own) == Some(wanted) {
        return None;
    }

    let fix = if client.has("dev-type") {
        ProfileFix::write(&["dev-type"], format!("dev-type {wanted}"))
    } else {
        ProfileFix::write(&["dev"], format!("dev {wanted}"))
    };
    let cause = format!(
        "the server has a {wanted} device, but profiles have `{own}`, so no packet arrives"
    );
    Some(Mismatch { cause, fix })
}

fn client_ciphers(client: &ClientOptions) -> Vec<String> {
    let compat_mode = client.value(&["compat-mode"]).and_then(parse_version);
    offered_ciphers(client.value(CIPHER_OPTIONS), client.value(&["cipher"]), compat_mode)
}

/// Returns the cipher that the server chooses: the first in its list that the client offers.
fn agreed_cipher(client: &ClientOptions, server: &VpnServer) -> Option<String> {
    let offered = client_ciphers(client);
    server.data_ciphers().into_iter().find(|cipher| offered.contains(cipher))
}

/// Checks that the client offers one of the server's ciphers.
pub(crate) fn cipher(client: &ClientOptions, server: &VpnServer) -> Option<Mismatch> {
    if agreed_cipher(client, server).is_some() {
        return None;
    }

    let wanted = server.data_ciphers().join(":");
    let own = client_ciphers(client).join(":");
    Some(Mismatch {
        cause: format!("the server accepts the ciphers {wanted}, but profiles offer {own}"),
        fix: ProfileFix::write(CIPHER_OPTIONS, format!("data-ciphers {wanted}")),
    })
}

/// Returns one spelling for `sha256`, `SHA-256`, `SHA2-256` and `RSA-SHA256`.
fn digest_name(name: &str) -> String {
    name.to_ascii_uppercase().replace("RSA-", "").replace("SHA2-", "SHA").replace("SHA-", "SHA")
}

/// Returns the digest of `server`, as profiles spell it.
pub fn server_digest(server: &VpnServer) -> String {
    let name = server.negotiation.auth.as_ref().map_or(DEFAULT_DIGEST, |auth| &auth.value);
    // OpenVPN compares this word itself, and only in lower case.
    if name == "none" { name.to_owned() } else { digest_name(name) }
}

/// Checks `auth`, which matters with `tls-auth` and with a cipher that is not AEAD.
pub fn digest(client: &ClientOptions, server: &VpnServer) -> Option<Mismatch> {
    let cipher = agreed_cipher(client, server)?;
    let used_for = if client.has("tls-auth") {
        "tls-auth"
    } else if cipher.ends_with("GCM") || cipher.ends_with("POLY1305") {
        return None;
    } else {
        cipher.as_str()
    };

    let wanted = server_digest(server);
    let own = client.value(&["auth"]).unwrap_or(DEFAULT_DIGEST);
    if digest_name(own).replace('-', "").eq_ignore_ascii_case(&wanted.replace('-', "")) {
        return None;
    }

    Some(Mismatch {
        cause: format!("the server uses {wanted} for {used_for}, but profiles use {own}"),
        fix: ProfileFix::write(&["auth"], format!("auth {wanted}")),
    })
}

/// Returns the first of the remotes that lead to `server`, unless one of them `agrees` with it.
/// Each `<connection>` block can have settings of its own.
fn disagreeing_remote(
    client: &ClientOptions,
    server: &VpnServer,
    agrees: impl Fn(&ClientRemote) -> bool,
) -> Option<ClientRemote> {
    let mut remotes = remotes(client.as_slice());
    let best = remotes.iter().map(|remote| remote.best_fit(server)).max()?;
    remotes.retain(|remote| remote.best_fit(server) == best);
    if remotes.iter().any(agrees) {
        return None;
    }
    remotes.into_iter().next()
}

/// Checks that both sides have `fragment`, or neither.
pub(crate) fn fragment(client: &ClientOptions, server: &VpnServer) -> Option<Mismatch> {
    let wanted = server.negotiation.fragment.as_ref();
    let remote =
        disagreeing_remote(client, server, |remote| remote.has_fragment == wanted.is_some())?;

    let mut fix = match wanted {
        Some(size) => ProfileFix::write(&["fragment"], format!("fragment {}", size.value)),
        None => ProfileFix::remove(&["fragment"], "fragment"),
    };
    if wanted.is_some() || remote.block_has("fragment") {
        fix = fix.in_connection(remote.block_index());
    }

    let side = if wanted.is_some() { "the server" } else { "the profile" };
    Some(Mismatch { cause: format!("only {side} has `fragment`, so no packet arrives"), fix })
}

/// Checks `tun-mtu`, which must be equal if the server has `opt-verify`.
pub(crate) fn mtu(client: &ClientOptions, server: &VpnServer) -> Option<Mismatch> {
    if !server.negotiation.verifies_options {
        return None;
    }

    let wanted = server.negotiation.tun_mtu.as_ref().map_or(DEFAULT_MTU, |mtu| mtu.value);
    let remote = disagreeing_remote(client, server, |remote| remote.tun_mtu == Some(wanted))?;
    let own = remote.tun_mtu?;
    let fix = ProfileFix::write(&["tun-mtu", "link-mtu"], format!("tun-mtu {wanted}"));
    Some(Mismatch {
        cause: format!(
            "the server has `opt-verify` and an MTU of {wanted}, but profiles have {own}"
        ),
        fix: fix.in_connection(remote.block_index()),
    })
}

/// What comes before a packet that is not compressed.
#[derive(Clone, Copy, Eq, PartialEq)]
enum Framing {
    Nothing,
    Byte,
    SwappedByte,
}

/// Returns the framing for a line with this option and argument.
fn framing(line: Option<(&str, Option<&str>)>) -> Framing {
    match line {
        Some(("comp-lzo", _) | (_, Some("lzo"))) => Framing::Byte,
        Some((_, None | Some("stub" | "lz4"))) => Framing::SwappedByte,
        // The algorithms of version 2 leave a packet as it is unless they compress it.
        Some((_, Some(_))) | None => Framing::Nothing,
    }
}

/// Returns the option and the argument of the client's line for compression.
fn client_compression(client: &ClientOptions) -> Option<(&str, Option<&str>)> {
    let (option, arguments) = client.all(COMPRESSION_OPTIONS).pop()?;
    Some((option, arguments.first().copied()))
}

/// Checks that both sides frame packets for compression alike.
pub(crate) fn compression(client: &ClientOptions, server: &VpnServer) -> Option<Mismatch> {
    let negotiation = &server.negotiation;
    if negotiation.pushed_compression.is_some() {
        return pushed_compression(client, negotiation.pushed_algorithm()?);
    }

    let wanted = negotiation.compression.as_ref().map(|line| &line.value);
    let own = client_compression(client);
    if wanted == Some(&Compression::Migrate)
        || framing(wanted.and_then(Compression::words)) == framing(own)
    {
        return None;
    }

    let fix = match negotiation.compression_line() {
        Some(line) => ProfileFix::write(COMPRESSION_OPTIONS, line),
        None => ProfileFix::remove(COMPRESSION_OPTIONS, own?.0),
    };
    let cause = "the server and the profiles have different settings for compression, so no packet \
                 arrives";
    Some(Mismatch { cause: cause.to_owned(), fix })
}

/// Checks that the client accepts the compression that the server pushes with `line`.
fn pushed_compression(client: &ClientOptions, line: &str) -> Option<Mismatch> {
    let own = client_compression(client);
    let is_accepted = own.is_some_and(|(option, argument)| compresses(option, argument))
        || client.value(&["allow-compression"]).is_some_and(|word| word != "no")
        || client.has("compat-mode");
    if is_accepted {
        return None;
    }

    Some(Mismatch {
        cause: format!("the server pushes `{line}`, which these profiles do not allow"),
        fix: ProfileFix::write(&["comp-lzo", "compress", "allow-compression"], line),
    })
}
