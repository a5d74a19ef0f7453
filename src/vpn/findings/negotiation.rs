//! Whether client and server can agree: ciphers, digest, TLS, groups, and the key of the control
//! channel.
//!
//! Source: OpenVPN 2.6, `ssl_ncp.c`, `ssl_openssl.c` and `tls_crypt.c`.

use super::finding::{FindingName, VpnFinding};
use super::pair::{Pairing, ServerSide};
use super::x509::Cert;
use crate::ca::KeyCurve;
use crate::os::input;
use crate::profile::ClientOptions;
use crate::vpn::server::{ControlChannelKey, ControlChannelKind, VpnServer, key_digest};

const CIPHERS: &str = "AES-256-GCM:AES-128-GCM:CHACHA20-POLY1305";
const SUITES: &str = "TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256:TLS_AES_128_GCM_SHA256";

/// The minor version of TLS 1.3.
const TLS_1_3: u8 = 3;

pub(super) fn findings(pair: &Pairing<'_>) -> impl Iterator<Item = VpnFinding> {
    let tls = match tls_version(pair) {
        Ok(version) => {
            [suites(pair, version).or_else(|| suites_of_key(pair, version)), groups(pair, version)]
        }
        Err(finding) => [Some(finding), None],
    };
    [control_key(pair), ciphers(pair)].into_iter().chain(tls).flatten()
}

/// Returns the ciphers that a client offers. `cipher` is none of them since 2.6.
fn offered(options: &ClientOptions) -> Vec<String> {
    let listed = options
        .value(&["data-ciphers", "ncp-ciphers"])
        .unwrap_or(CIPHERS)
        .replace("DEFAULT", CIPHERS);
    let is_old = options.value(&["compat-mode"]).is_some_and(|version| version < "2.5");
    let all = listed.split(':').chain(options.value(&["cipher"]).filter(|_| is_old));
    all.map(|name| name.trim_start_matches('?').to_ascii_uppercase()).collect()
}

/// Returns one spelling for `sha256`, `SHA2-256` and `RSA-SHA256`.
fn digest_name(name: &str) -> String {
    name.to_ascii_uppercase().replace("RSA-", "").replace("SHA2-", "SHA").replace('-', "")
}

fn ciphers(pair: &Pairing<'_>) -> Option<VpnFinding> {
    let (client, wanted) = (pair.client, pair.server.data_ciphers());
    let own = offered(&client.options);
    let Some(cipher) = wanted.iter().find(|cipher| own.contains(cipher)) else {
        let (wanted, own) = (wanted.join(":"), own.join(":"));
        let cause = format!("the server takes the ciphers {wanted}, but profiles offer {own}");
        let remedy = client.write(&format!("data-ciphers {wanted}"));
        return Some(VpnFinding::stop(FindingName::CipherDiffers, cause, remedy));
    };
    let is_aead = cipher.ends_with("GCM") || cipher.ends_with("POLY1305");
    let user = match (client.options.has("tls-auth"), is_aead) {
        (true, _) => "tls-auth",
        (false, false) => cipher.as_str(),
        (false, true) => return None,
    };
    let wanted = pair.server.negotiation.auth.as_ref().map_or("SHA1", |auth| &auth.value);
    let own = client.options.value(&["auth"]).unwrap_or("SHA1");
    (digest_name(wanted) != digest_name(own)).then(|| {
        let cause = format!("the server uses {wanted} for {user}, but profiles use {own}");
        VpnFinding::stop(FindingName::DigestDiffers, cause, client.write(&format!("auth {wanted}")))
    })
}

fn highest_tls(server: &VpnServer) -> u8 {
    server.negotiation.tls_max.as_ref().map_or(TLS_1_3, |max| max.value)
}

/// Returns the minor version of TLS that both agree on.
fn tls_version(pair: &Pairing<'_>) -> Result<u8, VpnFinding> {
    let own = |name| pair.client.options.value(&[name])?.strip_prefix("1.")?.parse::<u8>().ok();
    let (own_min, own_max) =
        (own("tls-version-min").unwrap_or(2), own("tls-version-max").unwrap_or(TLS_1_3));
    let min = pair.server.negotiation.tls_min.as_ref().map_or(2, |min| min.value);
    let max = highest_tls(pair.server);
    let (cause, line) = if own_max < min {
        (
            format!("the server needs TLS 1.{min}, but profiles allow at most 1.{own_max}"),
            format!("tls-version-max 1.{min}"),
        )
    } else if max < own_min {
        (
            format!("the server allows at most TLS 1.{max}, but profiles need 1.{own_min}"),
            format!("tls-version-min 1.{max}"),
        )
    } else {
        return Ok(max.min(own_max));
    };
    Err(VpnFinding::stop(FindingName::TlsDiffers, cause, pair.client.write(&line)))
}

fn suites(pair: &Pairing<'_>, version: u8) -> Option<VpnFinding> {
    let (client, negotiation) = (pair.client, &pair.server.negotiation);
    let (option, wanted, default) = if version == TLS_1_3 {
        ("tls-ciphersuites", &negotiation.tls_suites, Some(SUITES))
    } else {
        ("tls-cipher", &negotiation.tls_ciphers, None)
    };
    let wanted =
        wanted.as_ref().map(|list| list.value.join(":")).or_else(|| default.map(str::to_owned))?;
    let own = client.options.value(&[option]).or(default)?;
    // Other spellings are those of OpenSSL, in which one word may stand for many suites.
    let names = |list: &str| -> Option<Vec<String>> {
        list.split(':')
            .map(|name| name.starts_with("TLS").then(|| name.replace('_', "-")))
            .collect()
    };
    let (of_server, of_client) = (names(&wanted)?, names(own)?);
    (!of_server.iter().any(|name| of_client.contains(name))).then(|| {
        let cause = format!("the server takes the suites {wanted}, but profiles offer {own}");
        VpnFinding::stop(
            FindingName::TlsDiffers,
            cause,
            client.write(&format!("{option} {wanted}")),
        )
    })
}

/// Returns the finding of suites that are all for another kind of key than the server has. Up to
/// TLS 1.2, a suite names that kind.
fn suites_of_key(pair: &Pairing<'_>, version: u8) -> Option<VpnFinding> {
    let own = pair.side.certificates.as_ref()?.first().filter(|_| version < TLS_1_3)?;
    let (kind, other) = match (own.curve(), own.has_rsa_key()) {
        (Some(_), _) => ("ECDSA", "RSA"),
        (None, true) => ("RSA", "ECDSA"),
        (None, false) => return None,
    };
    let is_unfit = |list: &str| list.split(':').all(|suite| suite.contains(&format!("-{other}-")));
    let of_server = pair.server.negotiation.tls_ciphers.as_ref();
    let remedy = match of_server.filter(|list| is_unfit(&list.value.join(":"))) {
        Some(list) => format!("remove `tls-cipher` at {}, and restart the server", list.place),
        None if is_unfit(pair.client.options.value(&["tls-cipher"])?) => {
            pair.client.remove("tls-cipher")
        }
        None => return None,
    };
    let cause = format!("`tls-cipher` has only suites for {other}, but the server's key is {kind}");
    Some(VpnFinding::stop(FindingName::TlsDiffers, cause, remedy))
}

/// Returns one spelling for the names of a group.
fn group_name(name: &str) -> String {
    match name.trim_start_matches(['?', '*']).to_ascii_lowercase().as_str() {
        "prime256v1" | "p-256" => "secp256r1",
        "p-384" => "secp384r1",
        "p-521" => "secp521r1",
        other => other,
    }
    .to_owned()
}

fn groups_of(server: &VpnServer) -> Option<Vec<String>> {
    let listed = &server.negotiation.groups.as_ref()?.value;
    let names: Vec<_> = listed.iter().flat_map(|name| name.split('/')).map(group_name).collect();
    (!names.iter().any(|name| name == "default")).then_some(names)
}

/// Returns the curve for the keys of downloads. Up to TLS 1.2, a server refuses an ECDSA key whose
/// curve is not among its groups.
pub(super) fn curve_for(servers: &[ServerSide<'_>]) -> KeyCurve {
    let curves = [
        (KeyCurve::P256, "secp256r1"),
        (KeyCurve::P384, "secp384r1"),
        (KeyCurve::P521, "secp521r1"),
    ];
    let takes = |side: &ServerSide<'_>, name: &str| {
        groups_of(side.server).is_none_or(|groups| groups.iter().any(|group| group == name))
    };
    let find = |only_old: bool| {
        let counted =
            || servers.iter().filter(|side| !only_old || highest_tls(side.server) < TLS_1_3);
        curves
            .iter()
            .find(|(_, name)| counted().all(|side| takes(side, name)))
            .map(|(curve, _)| *curve)
    };
    find(false).or_else(|| find(true)).unwrap_or(KeyCurve::Ed25519)
}

fn groups(pair: &Pairing<'_>, version: u8) -> Option<VpnFinding> {
    let client = pair.client;
    let wanted = groups_of(pair.server);
    let own: Option<Vec<_>> =
        client.options.value(&["tls-groups"]).map(|list| list.split(':').map(group_name).collect());
    let stop = |cause: String, remedy| VpnFinding::stop(FindingName::GroupsDiffer, cause, remedy);
    if let (Some(wanted), Some(own)) = (&wanted, &own)
        && !wanted.iter().any(|group| own.contains(group))
    {
        let cause = format!(
            "the server takes the groups {}, but profiles offer {}",
            wanted.join(":"),
            own.join(":")
        );
        let finding = stop(cause, client.remove("tls-groups"));
        // TLS 1.2 can do without a group, if the server has an RSA key and `dh`.
        let is_ec = pair.side.certificates.iter().flatten().next().and_then(Cert::curve).is_some();
        return Some(if version == TLS_1_3 || is_ec { finding } else { finding.into_warning() });
    }
    if version == TLS_1_3 {
        return None;
    }
    let outside = |certificate: Option<&Cert>, groups: Option<&Vec<String>>| {
        certificate?
            .curve()
            .filter(|curve| groups.is_some_and(|all| all.iter().all(|group| group != curve)))
    };
    if let Some(curve) = outside(pair.side.certificates.iter().flatten().next(), own.as_ref()) {
        let cause = format!(
            "the server's key is on the curve {curve}, which `tls-groups` of the profiles lacks"
        );
        return Some(stop(cause, client.remove("tls-groups")));
    }
    let curve = outside(client.leaf.as_ref(), wanted.as_ref())?;
    let cause = format!(
        "the profile's key is on the curve {curve}, which the server refuses with TLS 1.{version}"
    );
    let place = &pair.server.negotiation.groups.as_ref()?.place;
    Some(stop(cause, format!("add `:{curve}` to `tls-groups` at {place}, and restart the server")))
}

/// Returns how to give profiles the server's key.
fn key_remedy(pair: &Pairing<'_>, key: &ControlChannelKey) -> String {
    let setting = match key.kind {
        ControlChannelKind::Auth => "tls_auth",
        ControlChannelKind::Crypt => "tls_crypt",
        ControlChannelKind::CryptV2 => "tls_crypt_v2_server",
    };
    let origin = &pair.client.origin;
    let file = match key.inline_digest {
        Some(_) => format!("a file with the key at {}", key.place),
        None => format!("\"{}\"", key.file.display()),
    };
    format!(
        "set `profiles.{setting}` to {file} and reload the node, or correct the key in {origin}"
    )
}

fn control_key(pair: &Pairing<'_>) -> Option<VpnFinding> {
    let (client, server) = (pair.client, pair.server);
    if client.options.varies(&["tls-auth", "tls-crypt", "tls-crypt-v2"]) {
        return None;
    }
    let stop = |cause: String, remedy| {
        Some(VpnFinding::stop(FindingName::ControlKeyDiffers, cause, remedy))
    };
    let kinds = [ControlChannelKind::CryptV2, ControlChannelKind::Crypt, ControlChannelKind::Auth];
    let own = kinds.into_iter().find(|kind| client.options.has(&kind.to_string()));
    let own = own.or_else(|| client.wrapping_key.map(|_| ControlChannelKind::CryptV2));
    let Some(first) = server.control_keys.first() else {
        let cause = format!("profiles have a key for {}, but the server has none", own?);
        return stop(cause, format!("remove it from `[profiles]` or from {}", client.origin));
    };
    let mut keys = server.control_keys.iter().zip(&pair.side.survey.key_digests);
    let Some((key, digest)) = keys.find(|(key, _)| Some(key.kind) == own) else {
        let own = own.map_or_else(|| "no such key".to_owned(), |kind| kind.to_string());
        return stop(
            format!("the server uses {}, but profiles have {own}", first.kind),
            key_remedy(pair, first),
        );
    };
    let is_same = match (key.kind, client.wrapping_key) {
        (ControlChannelKind::CryptV2, Some(own)) => digest.as_ref().map(|digest| digest == own),
        (ControlChannelKind::CryptV2, None) => input::secret(&key.file, input::KEY_MAX)
            .ok()
            .and_then(|text| client.options.has_key_of(&text)),
        (ControlChannelKind::Auth | ControlChannelKind::Crypt, _) => {
            let own = client.options.block(&key.kind.to_string()).and_then(key_digest);
            own.zip(digest.as_ref()).map(|(own, digest)| own == *digest)
        }
    };
    if is_same == Some(false) {
        return stop(
            format!("profiles have another key for {} than the server", key.kind),
            key_remedy(pair, key),
        );
    }
    direction(pair, key)
}

fn direction(pair: &Pairing<'_>, key: &ControlChannelKey) -> Option<VpnFinding> {
    let client = pair.client;
    if key.kind != ControlChannelKind::Auth || client.options.varies(&["key-direction"]) {
        return None;
    }
    let lines = client.options.all(&["key-direction", "tls-auth"]);
    let own =
        lines.iter().rev().find_map(|(name, args)| args.get(usize::from(*name == "tls-auth")));
    let own = own.and_then(|word| word.parse::<u8>().ok());
    let wanted = key.direction.map(|direction| u8::from(direction == 0));
    let word = |direction: Option<u8>| {
        direction.map_or_else(|| "bidirectional".to_owned(), |one| one.to_string())
    };
    (own != wanted).then(|| {
        let (of_server, own) = (word(key.direction), word(own));
        let cause =
            format!("the direction of tls-auth is {of_server} at the server, {own} in profiles");
        let remedy = match wanted {
            Some(wanted) => client.write(&format!("key-direction {wanted}")),
            // The setting `tls_auth` gives profiles a direction, and a block does not.
            None => format!(
                "{}, and put the key of {} there as a block `<tls-auth>`",
                client.remove("key-direction"),
                key.file.display()
            ),
        };
        VpnFinding::stop(FindingName::KeyDirectionDiffers, cause, remedy)
    })
}
