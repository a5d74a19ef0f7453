//! Checks a client's chain against the server's CRLs. OpenVPN checks each certificate of a chain,
//! and passes over a CA that has no CRL.
//!
//! Source: OpenVPN 2.6, `verify_callback`, `tls_verify_crl_missing` and `tls_ctx_reload_crl`.

use jeton_core::x509::Certificate;

use crate::findings::finding::{FindingName, VpnFinding};
use crate::findings::pair::Pairing;
use crate::findings::reading::inspection::FileObstacle;
use crate::findings::server_checks::{authority, revocation};
use crate::server::CrlVerify;

/// Reports a server that has `crl-verify` but no CRL at all, and so refuses every client.
pub(super) fn missing(pair: &Pairing<'_>) -> Option<VpnFinding> {
    let inspection = pair.side.inspection;
    let line = pair.server.crl.as_ref()?;
    if let Some(FileObstacle::Closed(_)) = &inspection.crl_obstacle {
        // The server keeps its CRLs until it sees that the file has changed.
        if !inspection.is_crl_newer || !inspection.is_crl_file_closed() {
            return None;
        }
        let finding = revocation::unreadable(inspection)?;
        return Some(VpnFinding::refusal(finding.name, finding.cause, finding.remedy));
    }

    if matches!(line.value, CrlVerify::Directory(_)) || !inspection.crls.as_ref()?.is_empty() {
        return None;
    }
    let cause = format!(
        "`crl-verify` at {} finds no CRL in PEM format, so the server refuses every client",
        line.place
    );
    Some(VpnFinding::refusal(FindingName::CrlInvalid, cause, pair.side.new_crl_remedy()))
}

/// Reports the revoked certificates of a client's chain, and the invalid CRLs of its CAs.
pub(super) fn check_chain(pair: &Pairing<'_>, chain: &[&Certificate]) -> Vec<VpnFinding> {
    let mut found = Vec::new();
    for (depth, certificate) in chain.iter().enumerate() {
        let is_leaf = pair.client.leaf.as_ref() == Some(*certificate);
        let issuer = chain.get(depth + 1).unwrap_or(certificate);
        if is_revoked(pair, certificate, issuer) {
            found.push(if is_leaf { client_revoked() } else { ca_revoked(certificate) });
        }
        if !is_leaf {
            found.extend(check_crl(pair, certificate));
        }
    }
    found
}

fn is_revoked(pair: &Pairing<'_>, certificate: &Certificate, issuer: &Certificate) -> bool {
    let crl = pair.side.crl_in_effect(issuer, pair.calendar);
    crl.is_some_and(|crl| crl.has(certificate))
        || pair.side.inspection.has_serial_file(certificate.serial())
}

fn client_revoked() -> VpnFinding {
    VpnFinding::refusal(
        FindingName::ClientRevoked,
        "the server's CRL lists the profile's certificate as revoked",
        "issue a new certificate, and send a new link",
    )
}

fn ca_revoked(ca: &Certificate) -> VpnFinding {
    let cause = format!(
        "the CA {} is revoked in the PKI, so the server refuses every certificate from that CA",
        ca.label()
    );
    VpnFinding::refusal(FindingName::AuthorityRevoked, cause, authority::REPLACE)
}

/// Checks the dates and the signature of the CRL of `ca`.
fn check_crl(pair: &Pairing<'_>, ca: &Certificate) -> Option<VpnFinding> {
    let calendar = pair.calendar;
    let crl = pair.side.crl_in_effect(ca, calendar)?;
    let is_own_ca = pair.client.issued.is_some_and(|issued| issued.ca == *ca);

    let subject = match pair.server.crl_file() {
        Some(file) => format!("the CRL of {} in {}", ca.label(), file.display()),
        None => format!("the CRL of {}", ca.label()),
    };
    let remedy = || {
        if is_own_ca {
            "start `jeton enforce`, which renews that CRL".to_owned()
        } else {
            pair.side.new_crl_remedy_for(ca)
        }
    };
    let refusal = |name, why: &str| {
        let cause = format!("{subject} {why}, so the server refuses every client");
        Some(VpnFinding::refusal(name, cause, remedy()))
    };

    let start = crl.this_update();
    if !calendar.is_past(start) {
        return refusal(FindingName::CrlInvalid, &format!("is not valid before {start}"));
    }
    if !crl.may_be_signed_by(ca) {
        return refusal(FindingName::CrlInvalid, "is signed by another key");
    }
    let end = crl.next_update()?;
    if calendar.is_past(end) {
        return refusal(FindingName::CrlExpired, &format!("expired at {end}"));
    }

    // jeton's CRL lasts as long as its CA, whose expiry is another finding.
    let ends_with_ca = is_own_ca && ca.not_after() <= end;
    if ends_with_ca || !calendar.is_near(end) {
        return None;
    }
    let cause = format!("{subject} expires at {end}, and the server then refuses every client");
    Some(VpnFinding::warning(FindingName::CrlExpires, cause, remedy()).locking_out(start, end))
}
