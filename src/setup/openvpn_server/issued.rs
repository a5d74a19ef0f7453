//! Whether a server can take the certificates that jeton issues. Pure.

use super::pki::is_without_authority;
use crate::failure::Failure;
use crate::vpn::server::{ConfigLine, VpnServer};

/// The key usage of those certificates, as `remote-cert-ku` spells it: `digitalSignature`.
const KEY_USAGE: u32 = 0x80;

/// Their extended key usage, in the spellings that `remote-cert-eku` takes.
const CLIENT_AUTH: [&str; 2] = ["TLS Web Client Authentication", "1.3.6.1.5.5.7.3.2"];

/// The fields of theirs that `x509-username-field` can name.
const FIELDS: [&str; 4] = ["CN", "cn", "commonName", "serialNumber"];

/// Rejects a server that refuses each of them, before a node is made for it.
pub(super) fn check_taken_by(server: &VpnServer) -> Result<(), Failure> {
    if is_without_authority(server) {
        let what = "this OpenVPN server has no authority: it lists the fingerprints of its clients";
        return Err(Failure::say(what, "leave out --issue"));
    }
    let Some((option, place)) = obstacle(server) else { return Ok(()) };
    Err(Failure::say(
        format!("{place}: with `{option}`, the server takes no certificate that jeton issues"),
        "leave out --issue, so that profiles get the certificates of the PKI; or remove that line",
    ))
}

fn obstacle(server: &VpnServer) -> Option<(&'static str, &ConfigLine)> {
    let peer = &server.peer;
    let fields = peer.username_fields.as_ref();
    let fields = fields.filter(|all| !all.value.iter().all(|one| FIELDS.contains(&one.as_str())));
    let usage = peer.key_usage.as_ref().filter(|all| !all.value.is_empty());
    let usage = usage.filter(|all| !all.value.contains(&KEY_USAGE));
    let extended = peer.extended_key_usage.as_ref();
    let extended = extended.filter(|usage| !CLIENT_AUTH.contains(&usage.value.as_str()));
    let all = [
        ("peer-fingerprint", peer.fingerprints.as_ref().map(|one| &one.place)),
        ("verify-hash", peer.issuer_fingerprints.as_ref().map(|one| &one.place)),
        ("x509-username-field", fields.map(|one| &one.place)),
        ("remote-cert-ku", usage.map(|one| &one.place)),
        ("remote-cert-eku", extended.map(|one| &one.place)),
    ];
    let first = all.into_iter().find_map(|(option, place)| Some((option, place?)));
    first.filter(|_| !server.login.ignores_certificates)
}
