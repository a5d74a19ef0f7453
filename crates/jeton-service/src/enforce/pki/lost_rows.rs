//! Finds the revocations that a PKI has lost because their rows were deleted from `index.txt`.
//!
//! Administrators delete revoked rows to shorten the lists of their install script, whose next CRL
//! then admits those certificates again. The ledger still has the requests, so root adds the rows back.
//!
//! No row vouches for such a request, and the daily limit does not apply. So root requires evidence
//! that the service cannot forge: the PKI keeps the certificate among its revoked files.

use std::path::Path;

use jeton_core::os::file_access::check_writers;
use jeton_core::token::UnixSeconds;
use jeton_core::x509::Certificate;
use jeton_openvpn::pki::may_be_from;
use jeton_openvpn::server::VpnServer;
use rustix::process::geteuid;

use super::certificate::CertificateFile;
use super::crl::CrlPlaces;
use super::revoker::{PkiTarget, read_ca, servers_of};

/// A revoked certificate that a server admits, and that the index does not list under its name.
pub(super) struct LostRow<'a> {
    pub(super) target: &'a PkiTarget,
    pub(super) not_after: UnixSeconds,
}

/// Returns those of the `unlisted` certificates whose rows root is to put back.
pub(super) fn find<'a>(
    pki: &Path,
    unlisted: &[&'a PkiTarget],
    servers: &[VpnServer],
    now: UnixSeconds,
) -> Vec<LostRow<'a>> {
    if unlisted.is_empty() {
        return Vec::new();
    }
    // If one of these files cannot be read, the verdict still reports the certificate as open.
    let Ok(ca) = read_ca(pki) else { return Vec::new() };
    let Ok(places) = CrlPlaces::read(pki, &ca, &servers_of(pki, servers)) else {
        return Vec::new();
    };

    let mut lost = Vec::new();
    for &target in unlisted {
        // Some install scripts reuse a name only if it has no row, so a row must not return early.
        if places.is_missing_at_a_server(target.serial)
            && let Some(file) = CertificateFile::find_revoked(pki, target.serial)
            && check_writers(&file.path, &[geteuid().as_raw()]).is_ok()
            && file.is_of_client(servers)
            && is_current_for(target, &file.certificate, &ca, now)
        {
            lost.push(LostRow { target, not_after: file.certificate.not_after() });
        }
    }
    lost
}

/// Returns `true` if `ca` has issued `certificate` to the user of `target`, and it has not expired.
fn is_current_for(
    target: &PkiTarget,
    certificate: &Certificate,
    ca: &Certificate,
    now: UnixSeconds,
) -> bool {
    certificate.common_name().as_deref() == Some(target.user.as_str())
        && now < certificate.not_after()
        && may_be_from(certificate, ca)
}
