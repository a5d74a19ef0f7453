//! Why the server refuses a client's certificate.
//!
//! A profile has no leaf certificate yet if each device gets its own. The checks then use what jeton
//! puts into all certificates that it issues.

use jeton_core::x509::{CLIENT_AUTH, Certificate};

use super::{dates, rules};
use crate::client::handshake;
use crate::findings::finding::{FindingName, VpnFinding};
use crate::findings::pair::Pairing;
use crate::findings::profile_checks::crls;
use crate::findings::server_checks::permissions;
use crate::server::PemSource;

/// `digitalSignature`, the key usage of the certificates that jeton issues.
const ISSUED_USAGE: u32 = 0x80;

/// The values of `x509-username-field` that the certificates of jeton satisfy.
const ISSUED_FIELDS: [&str; 2] = ["CN", "serialNumber"];

pub(super) fn findings(pair: &Pairing<'_>) -> Vec<VpnFinding> {
    let Some(start) = dates::chain_start(pair.client) else { return Vec::new() };

    let mut found = Vec::new();
    found.extend(check_purpose(pair).or_else(|| check_key_usage(pair)));
    found.extend(check_username_fields(pair));
    found.extend(check_name(pair));
    found.extend(check_fingerprint(pair));

    let has_ca = pair.server.ca.is_some() || pair.server.ca_directory.is_some();
    if has_ca || pair.server.peer.fingerprints.is_none() {
        found.extend(check_chain(pair, start));
    }
    found
}

fn not_trusted(cause: impl Into<String>, remedy: impl Into<String>) -> VpnFinding {
    VpnFinding::refusal(FindingName::ClientNotTrusted, cause, remedy)
}

/// Checks `remote-cert-eku`.
fn check_purpose(pair: &Pairing<'_>) -> Option<VpnFinding> {
    let line = pair.server.peer.extended_key_usage.as_ref()?;
    let wanted = rules::parse_purpose(&line.value)?;
    let is_met = match &pair.client.leaf {
        Some(leaf) => leaf.has_purpose(wanted) == Some(true),
        None => wanted == CLIENT_AUTH,
    };
    if is_met { None } else { Some(missing_usage(&line.place.to_string())) }
}

/// Checks `remote-cert-ku`: the certificate needs all bits of one value. Without values, any key
/// usage is enough.
fn check_key_usage(pair: &Pairing<'_>) -> Option<VpnFinding> {
    let line = pair.server.peer.key_usage.as_ref()?;
    let usage = match &pair.client.leaf {
        Some(leaf) => leaf.key_usage_bits(),
        None => Some(ISSUED_USAGE),
    };
    let is_met = usage.is_some_and(|usage| {
        line.value.is_empty() || line.value.iter().any(|bits| bits & !usage == 0)
    });
    if is_met { None } else { Some(missing_usage(&line.place.to_string())) }
}

fn missing_usage(place: &str) -> VpnFinding {
    not_trusted(
        format!("the profiles' certificates are missing the key usage that {place} asks for"),
        "remove that line, and restart the server",
    )
}

fn check_username_fields(pair: &Pairing<'_>) -> Option<VpnFinding> {
    let line = pair.server.peer.username_fields.as_ref()?;
    let missing = line.value.iter().find(|field| match &pair.client.leaf {
        Some(leaf) => leaf.lacks(field),
        None => !ISSUED_FIELDS.contains(&field.as_str()),
    })?;

    let cause = format!(
        "the server takes the name from {missing} ({}), which is not in the profiles' certificates",
        line.place
    );
    let remedy = "hand out certificates of the PKI that have that field; or remove \
                  `x509-username-field`, which locks out existing users if a rule expects those names";
    Some(VpnFinding::refusal(FindingName::ClientNameRefused, cause, remedy))
}

/// Checks `verify-x509-name`. The module `login` checks the names that jeton has yet to issue.
fn check_name(pair: &Pairing<'_>) -> Option<VpnFinding> {
    let leaf = pair.client.leaf.as_ref()?;
    let line = pair.server.peer.x509_name.as_ref()?;
    let (name, kind) = &line.value;
    if pair.server.peer.username_fields.is_some() || !rules::fails_name(leaf, name, kind) {
        return None;
    }

    let cause = format!("the server accepts only certificates named {name:?} ({})", line.place);
    let remedy = "issue a certificate with that name; or change `verify-x509-name` there, which locks \
                  out existing profiles that no longer match";
    Some(VpnFinding::refusal(FindingName::ClientNameRefused, cause, remedy))
}

fn check_fingerprint(pair: &Pairing<'_>) -> Option<VpnFinding> {
    let listed = pair.server.peer.fingerprints.as_ref()?;
    if pair.client.leaf.as_ref().is_some_and(|leaf| leaf.is_among(&listed.value)) {
        return None;
    }
    Some(not_trusted(
        format!(
            "the server accepts only the certificates of `peer-fingerprint` at {}",
            listed.place
        ),
        "add the fingerprint there; or give the server `ca` in its place, which locks out existing \
         profiles whose certificates that CA has not signed",
    ))
}

fn check_chain(pair: &Pairing<'_>, start: &Certificate) -> Vec<VpnFinding> {
    let client = pair.client;
    let Some(trusted) = &pair.side.trusted_cas else { return Vec::new() };
    let sent = rules::sent_cas(&client.sent, client.trusted_cas.as_deref());
    let chain = match start.chain(sent, trusted, pair.calendar.now) {
        Ok(chain) => chain,
        Err(last) => return vec![unknown_ca(pair, last)],
    };

    let mut found = Vec::new();
    if let Some(cause) = rules::chain_refusal(&chain, CLIENT_AUTH, client.leaf.is_some()) {
        found.push(not_trusted(cause, "issue client certificates from a CA that may sign them"));
    }
    found.extend(check_issuer_fingerprint(pair, &chain));
    found.extend(check_signature_strength(pair, &chain));
    found.extend(dates::check_chain_start(client, pair.calendar));
    found.extend(dates::check_cas_above(&chain, pair.calendar));
    found.extend(crls::missing(pair));
    found.extend(crls::check_chain(pair, &chain));
    found
}

/// Returns why the server finds no trusted CA above `last`.
fn unknown_ca(pair: &Pairing<'_>, last: &Certificate) -> VpnFinding {
    if let Some(closed) = &pair.side.inspection.closed_ca_file {
        let cause = format!("the server's user cannot open {}", closed.display());
        return not_trusted(cause, permissions::open_up(pair.server, closed));
    }

    let file = match pair.server.ca.as_ref().map(|ca| &ca.value) {
        Some(PemSource::File(file)) => file.display().to_string(),
        Some(PemSource::Inline(_)) | None => "the server's `ca`".to_owned(),
    };
    let cause = format!(
        "the server does not trust the CA {}, which is in the certificate chain of the profiles",
        last.issuer_label()
    );
    let remedy = format!(
        "if you have replaced the server's PKI, run `jeton setup`; otherwise add that CA's \
         certificate to {file} with `jeton ca trust FILE`"
    );
    not_trusted(cause, remedy)
}

/// Checks `verify-hash`, which names the CA directly above the client.
fn check_issuer_fingerprint(pair: &Pairing<'_>, chain: &[&Certificate]) -> Option<VpnFinding> {
    let listed = pair.server.peer.issuer_fingerprints.as_ref()?;
    let issuer = chain.get(usize::from(pair.client.leaf.is_some()))?;
    if issuer.is_among(&listed.value) {
        return None;
    }
    Some(not_trusted(
        format!("`verify-hash` at {} does not list the CA {}", listed.place, issuer.label()),
        "add its fingerprint there, and restart the server",
    ))
}

/// Returns only a warning, because the server may have an older OpenSSL.
fn check_signature_strength(pair: &Pairing<'_>, chain: &[&Certificate]) -> Option<VpnFinding> {
    let allows_weak = handshake::accepts_weak_signatures(pair.server);
    let is_weak =
        chain.iter().any(|certificate| !certificate.is_root() && certificate.is_weakly_signed());
    if allows_weak || !is_weak {
        return None;
    }

    let cause = "a certificate of the profile is signed with SHA-1 or MD5, which OpenSSL 3 refuses";
    let remedy = "renew it in the PKI, and then run `jeton device renew --all --user NAME`";
    Some(VpnFinding::warning(FindingName::ClientNotTrusted, cause, remedy))
}
