//! Finds the roots that profiles will need when a server moves to another of its PKIs.
//!
//! jeton never adds such a root by itself, because its CA could then pass for the server.

use std::path::Path;

use jeton_core::token::UnixSeconds;
use jeton_core::x509::Certificate;

use crate::findings::finding::{FindingName, VpnFinding};
use crate::findings::pair::ServerSide;
use crate::findings::reading::inspection::ServerInspection;
use crate::pki::{ca_certificate_file, read_certificates};
use crate::server::VpnServer;

/// Returns the warnings for profiles that are yet to be made from `pki`, whose roots will be in
/// `roots_file`.
pub fn roots_lacking(
    server: VpnServer,
    pki: &Path,
    roots_file: &Path,
    now: UnixSeconds,
) -> Vec<VpnFinding> {
    let inspection = ServerInspection::read(server);
    let in_profiles = read_certificates(&ca_certificate_file(pki));
    let place = roots_file.display().to_string();
    let found = findings(&ServerSide::new(&inspection), &in_profiles, &place, now);
    found.into_iter().map(|finding| finding.at(&inspection.server.file)).collect()
}

/// Warns of each further PKI of the server whose root is not among the CAs `in_profiles`. `place` says
/// where to add it.
pub(super) fn findings(
    side: &ServerSide<'_>,
    in_profiles: &[Certificate],
    place: &str,
    now: UnixSeconds,
) -> Vec<VpnFinding> {
    let mut found = Vec::new();
    for pki in &side.inspection.other_pkis {
        let Some(ca) = pki.ca_certificate() else { continue };
        let Some(root) = root_of(&ca, side, now) else { continue };
        // A root that is older than that of the server's certificate is on its way out.
        let present = side.own_certificate().and_then(|own| root_of(own, side, now));
        let is_no_successor = present.is_some_and(|present| {
            present.has_same_key(root) || root.not_before() < present.not_before()
        });
        if is_no_successor || in_profiles.iter().any(|known| known.has_same_key(root)) {
            continue;
        }

        let cause = format!(
            "the server also trusts the PKI in {}, but profiles lack its root {}, so they stop \
             connecting if the server gets a certificate from that PKI",
            pki.dir.display(),
            root.label()
        );
        let name = FindingName::ProfilesLackCa;
        let remedy = format!(
            "if you are moving to that PKI, first append the certificate of that root to {place}, \
             and send new profiles with `jeton device renew --all`; otherwise add \"{}\" to \
             `openvpn.ignore`",
            name.as_str()
        );
        found.push(VpnFinding::warning(name, cause, remedy));
    }
    found
}

/// Returns the root among the server's CAs to which `certificate` leads.
fn root_of<'a>(
    certificate: &'a Certificate,
    side: &'a ServerSide<'_>,
    now: UnixSeconds,
) -> Option<&'a Certificate> {
    let trusted = side.trusted_cas.as_deref()?;
    // The server may have another certificate of a root than its PKI, from before a renewal.
    let start = trusted.iter().find(|ca| ca.has_same_key(certificate)).unwrap_or(certificate);
    start.chain(side.certificates.as_deref().unwrap_or_default(), trusted, now).ok()?.pop()
}
