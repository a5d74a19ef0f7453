//! Why a client refuses the server's certificate.

use jeton_core::x509::{CLIENT_AUTH, Certificate, SERVER_AUTH};

use super::{dates, rules};
use crate::client::handshake;
use crate::findings::finding::{FindingName, VpnFinding};
use crate::findings::pair::{ClientSide, Pairing};
use crate::findings::profile_checks::next_roots;

pub(super) fn findings(pair: &Pairing<'_>) -> Vec<VpnFinding> {
    let Some([leaf, extra @ ..]) = pair.side.certificates.as_deref() else { return Vec::new() };

    let mut found = Vec::new();
    found.extend(check_fingerprint(pair.client, leaf));
    found.extend(check_usage(pair, leaf));
    found.extend(check_chain(pair, leaf, extra));
    found.extend(check_name(pair.client, leaf));
    found
}

fn not_trusted(cause: impl Into<String>, remedy: impl Into<String>) -> VpnFinding {
    VpnFinding::refusal(FindingName::ServerNotTrusted, cause, remedy)
}

fn check_fingerprint(client: &ClientSide<'_>, leaf: &Certificate) -> Option<VpnFinding> {
    let listed = client.options.peer_fingerprints();
    if listed.is_empty() || leaf.is_among(&listed) {
        return None;
    }
    Some(not_trusted(
        "`peer-fingerprint` of the profiles does not match the server's certificate",
        format!("correct it in {}", client.origin),
    ))
}

fn check_usage(pair: &Pairing<'_>, leaf: &Certificate) -> Option<VpnFinding> {
    let options = &pair.client.options;
    let role = options.value(&["remote-cert-tls"]);
    let purpose = match role {
        Some("client") => CLIENT_AUTH,
        Some(_) => SERVER_AUTH,
        None => rules::parse_purpose(options.value(&["remote-cert-eku"])?)?,
    };

    // `remote-cert-tls` also requires a key usage, whatever its bits.
    let lacks_key_usage = role.is_some() && leaf.key_usage().is_none();
    if leaf.has_purpose(purpose) == Some(true) && !lacks_key_usage {
        return None;
    }

    Some(not_trusted(
        "the server's certificate is missing the key usage that `remote-cert-tls` or `remote-cert-eku` \
         of the profiles asks for",
        pair.side.server_certificate_remedy(),
    ))
}

fn check_chain(pair: &Pairing<'_>, leaf: &Certificate, extra: &[Certificate]) -> Vec<VpnFinding> {
    let Some(trusted) = &pair.client.trusted_cas else { return Vec::new() };
    let sent = rules::sent_cas(extra, pair.side.trusted_cas.as_deref());
    let chain = match leaf.chain(sent, trusted, pair.calendar.now) {
        Ok(chain) => chain,
        Err(last) => return vec![unknown_ca(pair.client, last)],
    };

    let mut found = Vec::new();
    if let Some(cause) = rules::chain_refusal(&chain, SERVER_AUTH, true) {
        found.push(not_trusted(cause, "give the server a certificate for servers from the PKI"));
    }

    // Clients with an older TLS library still connect.
    if chain.iter().any(|certificate| !certificate.is_root() && certificate.is_weakly_signed())
        && let Some(mismatch) = handshake::weak_signatures(&pair.client.options)
    {
        found.push(not_trusted(mismatch.cause, pair.client.remedy(&mismatch.fix)).into_warning());
    }

    let remedy = pair.side.renewal_remedy(leaf);
    found.extend(dates::check("the server's certificate", leaf, &remedy, pair.calendar));
    found.extend(dates::check_cas_above(&chain, pair.calendar));
    let place = match pair.client.issued {
        Some(issued) => issued.file.display().to_string(),
        None => format!("`ca.crt` of the profiles' PKI, or to `<ca>` in {}", pair.client.origin),
    };
    found.extend(next_roots::findings(pair.side, trusted, &place, pair.calendar.now));
    found
}

/// Returns the finding that the client has no trusted CA above `last`.
fn unknown_ca(client: &ClientSide<'_>, last: &Certificate) -> VpnFinding {
    let cause = format!(
        "profiles do not trust the CA {}, which the server's certificate leads to",
        last.issuer_label()
    );
    let remedy = format!(
        "add its certificate to `profiles.ca_cert`, to `ca.crt` of the PKI, or to `<ca>` in {}",
        client.origin
    );
    not_trusted(cause, remedy)
}

fn check_name(client: &ClientSide<'_>, leaf: &Certificate) -> Option<VpnFinding> {
    let args = client.options.last(&["verify-x509-name"])?;
    let name = args.first()?;
    let kind = args.get(1).copied().unwrap_or("subject");
    if client.options.has("x509-username-field") || !rules::fails_name(leaf, name, kind) {
        return None;
    }

    let actual = leaf.label();
    let cause =
        format!("profiles expect a server named {name:?}, but its certificate has {actual}");
    let remedy = client.write(&format!("verify-x509-name {actual} name"));
    Some(VpnFinding::refusal(FindingName::ServerNameDiffers, cause, remedy))
}
