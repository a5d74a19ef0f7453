//! Certificates that have expired, expire soon, or are not valid yet. Pure.

use jeton_core::x509::Certificate;

use crate::findings::finding::{FindingName, VpnFinding};
use crate::findings::pair::{Calendar, ClientSide};

/// How long before a CA expires to warn, in seconds. Each of its devices may need a new profile.
const CA_AHEAD_S: u64 = 180 * 86_400;

pub(super) const RENEW_ROOT: &str = "follow \"Renew the root CA\" in the manual: renew that CA with \
    its present key, and then give the server and the profiles its new certificate";

pub(super) const RENEW_OWN_CA: &str = "run `jeton ca renew`; if the parent CA expires too, follow \
    \"Renew the root CA\" in the manual instead";

/// Returns the findings of a profile's own certificates, which need no server.
pub(in crate::findings) fn own_dates(
    client: &ClientSide<'_>,
    calendar: &Calendar,
) -> Vec<VpnFinding> {
    let Some(start) = chain_start(client) else { return Vec::new() };
    let trusted = client.trusted_cas.as_deref().unwrap_or_default();
    let chain = start.chain(&client.sent, trusted, calendar.now).unwrap_or_default();

    // The server may have a newer certificate of a CA than the profile has.
    let above = check_cas_above(&chain, calendar).into_iter().map(VpnFinding::into_warning);
    check_chain_start(client, calendar).into_iter().chain(above).collect()
}

/// Returns the client's certificate, or else jeton's CA, which will issue that certificate.
pub(super) fn chain_start<'a>(client: &'a ClientSide<'_>) -> Option<&'a Certificate> {
    client.leaf.as_ref().or_else(|| Some(&client.issued?.ca))
}

/// Checks the certificate that [`chain_start`] returns.
pub(super) fn check_chain_start(
    client: &ClientSide<'_>,
    calendar: &Calendar,
) -> Option<VpnFinding> {
    let Some(leaf) = &client.leaf else {
        return check_ca(&client.issued?.ca, RENEW_OWN_CA, calendar);
    };

    let remedy = "renew it in the PKI, and then run `jeton device renew`";
    let mut finding = check("the profile's certificate", leaf, remedy, calendar)?;
    if finding.name == FindingName::CertificateExpires {
        // Without the date, the findings of several users merge into one.
        "the profile's certificate expires within 30 days".clone_into(&mut finding.cause);
    }
    Some(finding.about_own_certificate())
}

/// Checks each certificate of `chain` but the first.
pub(super) fn check_cas_above(chain: &[&Certificate], calendar: &Calendar) -> Vec<VpnFinding> {
    chain.iter().skip(1).filter_map(|ca| check_ca(ca, RENEW_ROOT, calendar)).collect()
}

fn check_ca(ca: &Certificate, remedy: &str, calendar: &Calendar) -> Option<VpnFinding> {
    check(&format!("the certificate of the CA {}", ca.label()), ca, remedy, calendar)
}

/// Checks the dates of a certificate, which the message calls `what`.
pub(super) fn check(
    what: &str,
    certificate: &Certificate,
    remedy: &str,
    calendar: &Calendar,
) -> Option<VpnFinding> {
    let expiry = certificate.not_after();
    if calendar.is_past(expiry) {
        let cause = format!("{what} expired at {expiry}");
        return Some(VpnFinding::refusal(FindingName::CertificateExpired, cause, remedy));
    }

    if !calendar.is_past(certificate.not_before()) {
        let cause = format!("{what} is not valid before {}", certificate.not_before());
        let remedy = "check the clock of this machine";
        return Some(VpnFinding::refusal(FindingName::CertificateExpired, cause, remedy));
    }

    let is_ca_near = certificate.is_ca() && calendar.is_past(expiry.minus(CA_AHEAD_S));
    if is_ca_near || calendar.is_near(expiry) {
        let cause = format!("{what} expires at {expiry}, and no profile connects after that");
        return Some(
            VpnFinding::warning(FindingName::CertificateExpires, cause, remedy)
                .locking_out(certificate.not_before(), expiry),
        );
    }
    None
}
