//! What a profile needs for a TLS handshake with a server: version, suites, groups, and the
//! direction of a `tls-auth` key. Pure.
//!
//! Source: OpenVPN 2.6, `options.c` and `ssl_openssl.c`.

use jeton_core::profile::{ClientOptions, groups};

use super::mismatch::{Mismatch, ProfileFix};
use crate::server::{ControlChannelKind, VpnServer};

/// The suites for TLS 1.3 that OpenSSL offers by default.
const DEFAULT_SUITES: &str =
    "TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256:TLS_AES_128_GCM_SHA256";

/// The part of `tls-cipher` with which OpenSSL accepts any signature algorithm.
const LOWEST_LEVEL: &str = "@SECLEVEL=0";

/// The minor version of TLS 1.2.
const TLS_1_2: u8 = 2;

/// The minor version of TLS 1.3.
pub(crate) const TLS_1_3: u8 = 3;

/// The minor versions of TLS that one side allows.
struct TlsVersions {
    min: u8,
    max: u8,
}

impl TlsVersions {
    /// Fills in the defaults, as `options_set_backwards_compatible_options` does.
    fn new(min: Option<u8>, max: Option<u8>) -> Self {
        let max = max.unwrap_or(TLS_1_3);
        Self { min: min.unwrap_or_else(|| max.min(TLS_1_2)), max }
    }

    fn from_client(client: &ClientOptions) -> Self {
        let minor = |option| client.value(&[option])?.strip_prefix("1.")?.parse().ok();
        Self::new(minor("tls-version-min"), minor("tls-version-max"))
    }

    fn from_server(server: &VpnServer) -> Self {
        let min = server.negotiation.tls_min.as_ref().map(|min| min.value);
        let max = server.negotiation.tls_max.as_ref().map(|max| max.value);
        Self::new(min, max)
    }
}

/// Returns `true` if `server` allows TLS 1.3.
pub(crate) fn allows_tls_1_3(server: &VpnServer) -> bool {
    TlsVersions::from_server(server).max >= TLS_1_3
}

/// Returns the minor version of TLS that both sides use; `None` if they have none in common.
pub(crate) fn agreed_tls_version(client: &ClientOptions, server: &VpnServer) -> Option<u8> {
    let own = TlsVersions::from_client(client);
    let wanted = TlsVersions::from_server(server);
    let highest = own.max.min(wanted.max);
    (highest >= own.min.max(wanted.min)).then_some(highest)
}

/// Checks that both sides have a version of TLS in common.
pub(crate) fn tls_version(client: &ClientOptions, server: &VpnServer) -> Option<Mismatch> {
    let own = TlsVersions::from_client(client);
    let TlsVersions { min, max } = TlsVersions::from_server(server);
    if own.max < min {
        return Some(Mismatch {
            cause: format!(
                "the server needs TLS 1.{min}, but profiles allow at most 1.{}",
                own.max
            ),
            fix: ProfileFix::write(&["tls-version-max"], format!("tls-version-max 1.{min}")),
        });
    }
    if max < own.min {
        return Some(Mismatch {
            cause: format!(
                "the server allows at most TLS 1.{max}, but profiles need 1.{}",
                own.min
            ),
            fix: ProfileFix::write(&["tls-version-min"], format!("tls-version-min 1.{max}")),
        });
    }
    None
}

/// Checks that both sides have a suite in common for their version of TLS.
pub(crate) fn suites(client: &ClientOptions, server: &VpnServer) -> Option<Mismatch> {
    let negotiation = &server.negotiation;
    if agreed_tls_version(client, server)? < TLS_1_3 {
        let wanted = negotiation.tls_ciphers.as_ref()?.value.join(":");
        return compare_suites(&["tls-cipher"], client.value(&["tls-cipher"])?, &wanted);
    }

    let wanted = negotiation.tls_suites.as_ref().map(|list| list.value.join(":"));
    let own = client.value(&["tls-ciphersuites"]).unwrap_or(DEFAULT_SUITES);
    compare_suites(&["tls-ciphersuites"], own, wanted.as_deref().unwrap_or(DEFAULT_SUITES))
}

fn compare_suites(option: &'static [&str; 1], own: &str, wanted: &str) -> Option<Mismatch> {
    let own_names = iana_names(own)?;
    if iana_names(wanted)?.iter().any(|name| own_names.contains(name)) {
        return None;
    }

    let [name] = option;
    Some(Mismatch {
        cause: format!("the server accepts the TLS suites {wanted}, but profiles offer {own}"),
        fix: ProfileFix::write(option, format!("{name} {wanted}")),
    })
}

/// Returns the suites in `list`; `None` if it has one of OpenSSL's names, which may stand for many.
fn iana_names(list: &str) -> Option<Vec<String>> {
    list.split(':').map(|name| name.starts_with("TLS").then(|| name.replace('_', "-"))).collect()
}

/// Returns the groups to which `tls-groups` limits `server`.
pub fn server_groups(server: &VpnServer) -> Option<Vec<String>> {
    groups::allowed(&server.negotiation.groups.as_ref()?.value.join(":"))
}

/// Returns the groups to which `tls-groups` limits `client`.
pub(crate) fn client_groups(client: &ClientOptions) -> Option<Vec<String>> {
    groups::allowed(client.value(&["tls-groups"])?)
}

/// Checks that both sides have a group for the key exchange in common.
pub(crate) fn groups(client: &ClientOptions, server: &VpnServer) -> Option<Mismatch> {
    let wanted = server_groups(server)?;
    let own = client_groups(client)?;
    if wanted.iter().any(|group| own.contains(group)) {
        return None;
    }

    let wanted = wanted.join(":");
    let own = own.join(":");
    Some(Mismatch {
        cause: format!("the server accepts the TLS groups {wanted}, but profiles offer {own}"),
        fix: ProfileFix::remove(&["tls-groups"], "tls-groups"),
    })
}

/// Checks that the client uses its `tls-auth` key in the direction opposite to the server's, or
/// that neither side has a direction. A `<connection>` block without a key of its own uses the
/// profile's direction, whatever the block says.
pub(crate) fn key_direction(client: &ClientOptions, server: &VpnServer) -> Option<Mismatch> {
    let key = server.control_key(ControlChannelKind::Auth)?;
    let wanted = key.direction.map(|direction| u8::from(direction == 0));
    let own = client.key_direction();
    if !client.has("tls-auth") || own == wanted {
        return None;
    }

    let describe = |direction: Option<u8>| match direction {
        Some(direction) => format!("in direction {direction}"),
        None => "without a direction".to_owned(),
    };
    let cause = format!(
        "the server uses its tls-auth key {}, so profiles must use the key {}, not {}",
        describe(key.direction),
        describe(wanted),
        describe(own)
    );
    let fix = match wanted {
        Some(wanted) => ProfileFix::write(&["key-direction"], format!("key-direction {wanted}")),
        None => ProfileFix::remove(&["key-direction"], "key-direction"),
    };
    Some(Mismatch { cause, fix })
}

/// Returns `true` if `server` accepts certificates that are signed with SHA-1.
pub fn accepts_weak_signatures(server: &VpnServer) -> bool {
    let options = &server.negotiation;
    let mut ciphers = options.tls_ciphers.iter().flat_map(|list| &list.value);
    options.cert_profile.as_ref().is_some_and(|profile| profile.value == "insecure")
        || ciphers.any(|cipher| cipher.contains(LOWEST_LEVEL))
}

/// Checks that a client with OpenSSL 3 accepts certificates that are signed with SHA-1. This applies
/// only where the PKI has such certificates.
pub fn weak_signatures(client: &ClientOptions) -> Option<Mismatch> {
    if client.value(&["tls-cert-profile"]) == Some("insecure")
        || client.value(&["tls-cipher"]).is_some_and(|list| list.contains(LOWEST_LEVEL))
    {
        return None;
    }
    Some(Mismatch {
        cause: "the PKI signs with SHA-1 or MD5, which current clients refuse by default"
            .to_owned(),
        fix: ProfileFix::write(&["tls-cert-profile"], "tls-cert-profile insecure"),
    })
}
