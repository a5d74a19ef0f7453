//! Recognizes the revocations that a PKI has lost because their rows were deleted from `index.txt`.
//!
//! Administrators delete revoked rows to shorten the lists of their install script, whose next CRL
//! then admits those certificates again. The ledger still has the requests, so root adds the rows back.
//!
//! No row vouches for such a request, and the daily limit does not apply. So root requires evidence
//! that the service cannot forge: the PKI keeps the certificate among its revoked files.

use std::path::Path;

use jeton_core::os::file_access::check_writers;
use jeton_core::token::{UnixSeconds, UserName};
use jeton_core::x509::Certificate;
use jeton_ledger::PkiSerial;
use jeton_openvpn::pki::may_be_from;
use jeton_openvpn::server::VpnServer;
use rustix::process::geteuid;

use super::certificate::CertificateFile;
use super::crl::CrlPlaces;

/// What root knows of one PKI, to judge the requests that its index does not list.
pub(super) struct LostRowCheck<'a> {
    pub(super) pki: &'a Path,
    pub(super) ca: &'a Certificate,
    pub(super) places: CrlPlaces<'a>,
    /// All servers of this machine, because any of them may use a certificate as its own.
    pub(super) servers: &'a [VpnServer],
    pub(super) now: UnixSeconds,
}

impl LostRowCheck<'_> {
    /// Returns the certificate with this `serial` number and listed `name` if root is to put its row back.
    pub(super) fn admit(&self, serial: PkiSerial, name: &UserName) -> Option<Certificate> {
        // Some install scripts reuse a name only if it has no row, so a row must not return early.
        if !self.places.is_missing_at_a_server(serial) {
            return None;
        }
        let file = CertificateFile::find_revoked(self.pki, serial)?;
        let certificate = &file.certificate;
        let is_proven = check_writers(&file.path, &[geteuid().as_raw()]).is_ok()
            && may_be_from(certificate, self.ca)
            && file.is_of_client(self.servers)
            && serial.listed_name(&certificate.common_name().unwrap_or_default()) == *name
            && self.now < certificate.not_after();
        is_proven.then_some(file.certificate)
    }
}
