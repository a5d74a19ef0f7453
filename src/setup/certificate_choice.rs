//! Chooses between a certificate of jeton's CA for each device, and the PKI's own certificates.

use jeton_core::failure::Failure;
use jeton_core::x509::Certificate;
use jeton_openvpn::pki::{ca_certificate_file, read_certificates};
use jeton_openvpn::server::{ConfigLine, VpnServer};
use jeton_redeem::ca::CaError;

use crate::host::plan::{NoteKind, PlanStep};
use crate::init::openvpn_server::{FoundServer, SearchError};

/// Where the certificates in profiles come from.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum CertificateChoice {
    /// jeton's CA issues a certificate for each device.
    Device,
    /// All devices of a user get the certificate that the PKI has for the user.
    Pki,
}

/// Returns the servers with the certificates that are `wanted`. By default, each device gets a
/// certificate unless that may cost connections. The argument of `search` is whether jeton issues.
pub(super) fn choose(
    wanted: Option<CertificateChoice>,
    search: impl Fn(bool) -> Result<FoundServer, SearchError>,
) -> Result<FoundServer, SearchError> {
    match wanted {
        Some(CertificateChoice::Pki) => return search(false),
        Some(CertificateChoice::Device) => return check_can_sign(search(true)?),
        None => {}
    }

    let from_pki =
        |reason: &str| {
            let mut found = search(false)?;
            found.remarks.add(PlanStep::new(NoteKind::PkiCertificates, format!(
            "Profiles get the PKI's own certificates, so each user needs one there: {reason}."
        )));
            Ok::<_, SearchError>(found)
        };
    let mut found = match search(true) {
        Ok(found) if found.ca_key.is_none() => return search(false),
        Ok(found) => found,
        Err(SearchError::Other(failure)) => {
            return from_pki(failure.reason()).map_err(|_| failure.into());
        }
        Err(error @ (SearchError::NoServer(_) | SearchError::PortUnknown(_))) => return Err(error),
    };

    if let Some(failure) = path_length_failure(&found) {
        return from_pki(failure.reason()).map_err(|_| failure.into());
    }
    let Some(place) = verifying_script(&found) else { return Ok(found) };

    // Such a script may limit the depth of the chain, or look the serial number up in the PKI.
    let doubt = format!("`tls-verify` at {place} may refuse certificates from jeton's CA");
    from_pki(&format!("{doubt}. If it accepts them, add `--certificates device`")).or_else(|_| {
        found.remarks.add(PlanStep::new(
            NoteKind::VerifyingScript,
            format!("{doubt}. Try a link yourself before you send one."),
        ));
        Ok(found)
    })
}

/// Returns `found`, unless its PKI cannot sign jeton's CA. So the plan promises nothing impossible.
fn check_can_sign(found: FoundServer) -> Result<FoundServer, SearchError> {
    if found.ca_key.is_none() {
        let what = format!("found no private key of the CA in {}", found.pki.display());
        return Err(
            Failure::say(what, "name it with --ca-key FILE, or leave out --certificates").into()
        );
    }
    path_length_failure(&found).map_or(Ok(found), |failure| Err(failure.into()))
}

/// Returns an error if the PKI's CA, or a CA above it, allows no further CA.
fn path_length_failure(found: &FoundServer) -> Option<Failure> {
    if found.is_installed_ca {
        return None;
    }
    let file = ca_certificate_file(&found.pki);
    let mut known = read_certificates(&file);
    known.extend(Certificate::parse_pem(found.trusted.as_bytes()).flatten());

    let mut ca = known.first()?;
    for cas_below in 1..=known.len() {
        if ca.path_length().is_some_and(|limit| limit < cas_below) {
            return Some(CaError::PathLength(file).into());
        }
        if ca.is_self_issued() {
            break;
        }
        ca = known.iter().find(|issuer| ca.names_issuer(issuer))?;
    }
    None
}

/// Returns the first `tls-verify` line of the servers.
fn verifying_script(found: &FoundServer) -> Option<ConfigLine> {
    found.servers.iter().find_map(|file| VpnServer::read(file).ok()?.peer.script)
}
