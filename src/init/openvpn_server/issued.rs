//! Whether a server accepts the certificates that jeton issues. Pure.

use jeton_core::failure::Failure;
use jeton_openvpn::server::{ConfigLine, VpnServer};

/// The key usage of jeton's certificates, as `remote-cert-ku` spells it: `digitalSignature`.
const KEY_USAGE: u32 = 0x80;

/// The extended key usage of jeton's certificates, in the spellings that `remote-cert-eku` takes.
const CLIENT_AUTH: [&str; 2] = ["TLS Web Client Authentication", "1.3.6.1.5.5.7.3.2"];

/// The fields of jeton's certificates that `x509-username-field` can name.
const FIELDS: [&str; 4] = ["CN", "cn", "commonName", "serialNumber"];

const USE_PKI: &str = "use the certificates of the PKI: `jeton setup --certificates pki` (with \
                       `jeton init`, leave out --issue)";

/// Rejects a server that would refuse each certificate from jeton.
pub(super) fn check_accepted_by(server: &VpnServer) -> Result<(), Failure> {
    if server.trusts_only_fingerprints() {
        let what = "this OpenVPN server has no CA: it lists the fingerprints of its clients";
        return Err(Failure::say(what, USE_PKI));
    }

    let Some((option, place)) = obstacle(server) else { return Ok(()) };
    Err(Failure::say(
        format!("{place}: with `{option}`, the server accepts no certificate that jeton issues"),
        format!(
            "{USE_PKI}; or remove that line, which locks out existing profiles that depend on it"
        ),
    ))
}

/// Returns the first option by which `server` refuses jeton's certificates, with its line.
fn obstacle(server: &VpnServer) -> Option<(&'static str, &ConfigLine)> {
    if server.login.ignores_certificates {
        return None;
    }

    let peer = &server.peer;
    if let Some(fingerprints) = &peer.fingerprints {
        return Some(("peer-fingerprint", &fingerprints.place));
    }
    if let Some(fingerprints) = &peer.issuer_fingerprints {
        return Some(("verify-hash", &fingerprints.place));
    }
    if let Some(fields) = &peer.username_fields
        && !fields.value.iter().all(|field| FIELDS.contains(&field.as_str()))
    {
        return Some(("x509-username-field", &fields.place));
    }
    if let Some(usages) = &peer.key_usage
        && !usages.value.is_empty()
        && !usages.value.contains(&KEY_USAGE)
    {
        return Some(("remote-cert-ku", &usages.place));
    }
    if let Some(usage) = &peer.extended_key_usage
        && !CLIENT_AUTH.contains(&usage.value.as_str())
    {
        return Some(("remote-cert-eku", &usage.place));
    }
    None
}
