//! The checks that both sides make of their peer's certificates. Pure.

use jeton_core::x509::{CLIENT_AUTH, Certificate, ObjectIdentifier, SERVER_AUTH};

/// Returns the CA certificates that a side sends. If it has no `extra` certificates, OpenSSL takes
/// them from the CAs that this side trusts.
pub(super) fn sent_cas<'a>(
    extra: &'a [Certificate],
    trusted: Option<&'a [Certificate]>,
) -> &'a [Certificate] {
    if extra.is_empty() { trusted.unwrap_or_default() } else { extra }
}

/// Returns why OpenSSL refuses a chain for `purpose`. Without a leaf, the chain begins with the CA
/// that will issue the leaf.
pub(super) fn chain_refusal(
    chain: &[&Certificate],
    purpose: ObjectIdentifier,
    has_leaf: bool,
) -> Option<String> {
    let role = if purpose == SERVER_AUTH { "servers" } else { "clients" };
    for (depth, certificate) in chain.iter().enumerate() {
        if certificate.has_purpose(purpose) == Some(false) {
            return Some(format!("the certificate {} is not for {role}", certificate.label()));
        }

        let cas_below = depth.saturating_sub(usize::from(has_leaf));
        if certificate.path_length().is_some_and(|limit| cas_below > limit) {
            return Some(format!("the CA {} allows no further CA below it", certificate.label()));
        }
    }
    None
}

/// Returns the purpose that `remote-cert-eku` names, if jeton knows it.
pub(super) fn parse_purpose(name: &str) -> Option<ObjectIdentifier> {
    match name {
        "TLS Web Server Authentication" | "serverAuth" => Some(SERVER_AUTH),
        "TLS Web Client Authentication" | "clientAuth" => Some(CLIENT_AUTH),
        _ => name.parse().ok(),
    }
}

/// Returns `true` if `certificate` certainly fails `verify-x509-name NAME KIND`.
pub(super) fn fails_name(certificate: &Certificate, name: &str, kind: &str) -> bool {
    match kind {
        "name" => certificate.common_name().is_some_and(|own| own != name),
        "name-prefix" => certificate.common_name().is_some_and(|own| !own.starts_with(name)),
        _ => certificate.openvpn_subject().is_some_and(|own| own != name),
    }
}
