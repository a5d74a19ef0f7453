//! Whether client and server can agree: ciphers, digest, TLS, groups, and the key of the control
//! channel. `client` has the rules that need only the options of both sides.
//!
//! Source: OpenVPN 2.6, `ssl_openssl.c` and `tls_crypt.c`.

use jeton_core::os::input;
use jeton_core::x509::KeyCurve;

use crate::client::data_channel;
use crate::client::handshake::{self, TLS_1_3};
use crate::findings::finding::{FindingName, VpnFinding};
use crate::findings::pair::{ClientSide, Pairing, ServerSide};
use crate::server::{ControlChannelKey, ControlChannelKind, key_digest};

/// The curves on which jeton can make an ECDSA key, each with its group. The preferred is first.
const CURVES: [(KeyCurve, &str); 3] =
    [(KeyCurve::P256, "secp256r1"), (KeyCurve::P384, "secp384r1"), (KeyCurve::P521, "secp521r1")];

pub(in crate::findings) fn findings(pair: &Pairing<'_>) -> impl Iterator<Item = VpnFinding> {
    let mut found = vec![
        control_key(pair),
        pair.check(data_channel::cipher, FindingName::CipherDiffers),
        pair.check(data_channel::digest, FindingName::DigestDiffers),
        pair.check(handshake::tls_version, FindingName::TlsDiffers),
    ];
    if let Some(version) = handshake::agreed_tls_version(&pair.client.options, pair.server) {
        let suites = pair.check(handshake::suites, FindingName::TlsDiffers);
        found.push(suites.or_else(|| suites_for_another_key(pair, version)));
        found.push(groups(pair, version));
    }
    found.into_iter().flatten()
}

/// Reports suites that are all for another kind of key than the server has. Up to TLS 1.2, each
/// suite names a kind of key.
fn suites_for_another_key(pair: &Pairing<'_>, version: u8) -> Option<VpnFinding> {
    if version >= TLS_1_3 {
        return None;
    }

    let certificate = pair.side.own_certificate()?;
    let (kind, other) = if certificate.curve().is_some() {
        ("ECDSA", "RSA")
    } else if certificate.has_rsa_key() {
        ("RSA", "ECDSA")
    } else {
        return None;
    };

    let is_unusable = |suite: &str| suite.contains(&format!("-{other}-"));
    let remedy = if let Some(suites) = &pair.server.negotiation.tls_ciphers
        && suites.value.iter().all(|suite| is_unusable(suite))
    {
        format!("remove `tls-cipher` at {}, and restart the server", suites.place)
    } else if pair.client.options.value(&["tls-cipher"])?.split(':').all(is_unusable) {
        pair.client.remove("tls-cipher")
    } else {
        return None;
    };
    let cause = format!("`tls-cipher` has only suites for {other}, but the server's key is {kind}");
    Some(VpnFinding::refusal(FindingName::TlsDiffers, cause, remedy))
}

/// Returns the curve for the keys of devices. Up to TLS 1.2, a server refuses an ECDSA key whose
/// curve is not among its groups.
pub(in crate::findings) fn curve_for(servers: &[ServerSide<'_>]) -> KeyCurve {
    let without_tls_1_3 = servers.iter().filter(|side| !handshake::allows_tls_1_3(side.server));
    common_curve(servers.iter())
        .or_else(|| common_curve(without_tls_1_3))
        .unwrap_or(KeyCurve::Ed25519)
}

/// Returns the first curve that is among the groups of all `servers`.
fn common_curve<'a>(servers: impl Iterator<Item = &'a ServerSide<'a>>) -> Option<KeyCurve> {
    let limits: Vec<_> = servers.filter_map(|side| handshake::server_groups(side.server)).collect();
    let is_common = |group: &str| limits.iter().all(|groups| has_group(groups, group));
    CURVES.into_iter().find(|(_, group)| is_common(group)).map(|(curve, _)| curve)
}

fn has_group(groups: &[String], name: &str) -> bool {
    groups.iter().any(|group| group == name)
}

fn groups(pair: &Pairing<'_>, version: u8) -> Option<VpnFinding> {
    let no_common_group = pair.check(handshake::groups, FindingName::GroupsDiffer);
    if version >= TLS_1_3 {
        return no_common_group;
    }

    let Some(finding) = no_common_group else {
        return server_curve(pair).or_else(|| client_curve(pair, version));
    };
    // TLS 1.2 can do without a group, if the server has an RSA key and `dh`.
    let has_ecdsa_key = pair.side.own_certificate().is_some_and(|own| own.curve().is_some());
    Some(if has_ecdsa_key { finding } else { finding.into_warning() })
}

/// Reports a server key on a curve that the client refuses up to TLS 1.2.
fn server_curve(pair: &Pairing<'_>) -> Option<VpnFinding> {
    let curve = pair.side.own_certificate()?.curve()?;
    if has_group(&handshake::client_groups(&pair.client.options)?, curve) {
        return None;
    }

    let cause = format!(
        "the server's key is on the curve {curve}, which is not in the profiles' `tls-groups`"
    );
    Some(VpnFinding::refusal(FindingName::GroupsDiffer, cause, pair.client.remove("tls-groups")))
}

/// Reports a client key on a curve that the server refuses up to TLS 1.2.
fn client_curve(pair: &Pairing<'_>, version: u8) -> Option<VpnFinding> {
    let curve = pair.client.leaf.as_ref()?.curve()?;
    if has_group(&handshake::server_groups(pair.server)?, curve) {
        return None;
    }

    let place = &pair.server.negotiation.groups.as_ref()?.place;
    let cause = format!(
        "the profile's key is on the curve {curve}, which the server refuses with TLS 1.{version}"
    );
    let remedy = format!("add `:{curve}` to `tls-groups` at {place}, and restart the server");
    Some(VpnFinding::refusal(FindingName::GroupsDiffer, cause, remedy).about_own_certificate())
}

/// Returns the kind of the control channel key that a device gets.
fn client_key_kind(client: &ClientSide<'_>) -> Option<ControlChannelKind> {
    let own = ControlChannelKind::ALL.into_iter().find(|kind| client.options.has(kind.option()));
    if own.is_none() && client.wrapping_key.is_some() {
        return Some(ControlChannelKind::CryptV2);
    }
    own
}

fn control_key(pair: &Pairing<'_>) -> Option<VpnFinding> {
    let client = pair.client;
    // A key inside `<connection>` replaces the key of the profile, and is not compared.
    for kind in ControlChannelKind::ALL {
        if client.remotes.iter().any(|remote| remote.block_has(kind.option())) {
            return None;
        }
    }

    let own = client_key_kind(client);
    let Some(first) = pair.server.control_keys.first() else {
        let cause = format!("profiles have a key for {}, but the server has none", own?);
        let remedy = format!("remove the key from `[profiles]` or from {}", client.origin);
        return Some(VpnFinding::refusal(FindingName::ControlKeyDiffers, cause, remedy));
    };

    let mut keys = pair.server.control_keys.iter().zip(&pair.side.inspection.key_digests);
    let Some((key, digest)) = keys.find(|(key, _)| Some(key.kind) == own) else {
        let own = own.map_or("no such key", ControlChannelKind::option);
        let cause = format!("the server uses {}, but profiles have {own}", first.kind);
        return Some(wrong_key(client, first, cause));
    };

    if has_key(client, key, digest.as_deref()) == Some(false) {
        let cause = format!("the {} key of the profiles does not match the server's", key.kind);
        return Some(wrong_key(client, key, cause));
    }
    key_direction(pair, key)
}

/// Returns whether the client's key matches the server's `key`, which has `digest`; `None` if
/// either key cannot be read.
fn has_key(client: &ClientSide<'_>, key: &ControlChannelKey, digest: Option<&str>) -> Option<bool> {
    match (key.kind, client.wrapping_key) {
        (ControlChannelKind::CryptV2, Some(own)) => Some(own == digest?),
        (ControlChannelKind::CryptV2, None) => {
            let server_pem = input::secret(&key.file, input::KEY_MAX).ok()?;
            client.options.has_key_made_from(&server_pem)
        }
        (ControlChannelKind::Auth | ControlChannelKind::Crypt, _) => {
            let own = key_digest(client.options.block(key.kind.option())?)?;
            Some(own == digest?)
        }
    }
}

/// Returns the finding whose remedy gives profiles the server's `key`.
fn wrong_key(client: &ClientSide<'_>, key: &ControlChannelKey, cause: String) -> VpnFinding {
    let file = match key.inline_digest {
        Some(_) => format!("a file with the key at {}", key.place),
        None => format!("\"{}\"", key.file.display()),
    };
    let remedy = format!(
        "set `profiles.{}` to {file} and reload jeton, or correct the key in {}",
        key.kind.setting(),
        client.origin
    );
    VpnFinding::refusal(FindingName::ControlKeyDiffers, cause, remedy)
}

fn key_direction(pair: &Pairing<'_>, key: &ControlChannelKey) -> Option<VpnFinding> {
    let mismatch = handshake::key_direction(&pair.client.options, pair.server)?;
    let mut remedy = pair.client.remedy(&mismatch.fix);
    // The setting `tls_auth` gives profiles a direction, and a block in the template does not.
    if key.direction.is_none() {
        let file = key.file.display();
        remedy = format!("{remedy}, and put the key of {file} there as a block `<tls-auth>`");
    }
    Some(VpnFinding::refusal(FindingName::KeyDirectionDiffers, mismatch.cause, remedy))
}
