//! Renews the CRL of a PKI, because OpenVPN refuses every client once that CRL has expired. A new
//! CRL also ends a tie between two CRLs of one date, of which a server may use either.
//!
//! Root decides this from its own files, so it also works while the service is down.

use std::path::{Path, PathBuf};

use jeton_core::failure::Failure;
use jeton_core::token::UnixSeconds;
use jeton_core::x509::{CaCrls, Certificate, is_jeton_crl};
use jeton_openvpn::pki::{ca_certificate_file, read_certificates, servers_of};
use jeton_openvpn::server::VpnServer;

use super::crl::{CrlPlaces, read_crls};
use super::revoker::{
    Authorization, check_owner, check_unused, open_authority, read_index, unwritable,
};
use super::saved_requests::PkiRecords;
use crate::enforce::root_files;

/// How many seconds before its expiry a CRL is renewed. `crl-expires` warns 30 days ahead, and so
/// appears only if the renewal keeps failing.
const AHEAD_S: u64 = 45 * 86_400;

/// An attempt to renew the CRL of a PKI.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct CrlRenewal {
    pub pki: PathBuf,
    /// Why the attempt failed.
    pub error: Option<String>,
}

/// Renews the CRL of each PKI whose copy at a server expires soon, has expired, or is in a tie.
pub(super) fn renew_crls(
    pkis: &[PathBuf],
    server_files: &[PathBuf],
    now: UnixSeconds,
) -> Vec<CrlRenewal> {
    let all: Vec<_> = server_files.iter().filter_map(|file| VpnServer::read(file).ok()).collect();
    let mut renewals = Vec::new();
    for pki in pkis.iter().filter_map(|pki| pki.canonicalize().ok()) {
        let Some(ca) = read_certificates(&ca_certificate_file(&pki)).into_iter().next() else {
            continue;
        };
        let servers = servers_of(&pki, &all);
        let mut expiries = servers.iter().filter_map(|server| expiry(server, &ca, now));
        if expiries.any(|at| at <= now.plus(AHEAD_S))
            || CrlPlaces::read(&pki, &ca, &servers, now).is_ok_and(|places| places.has_tie)
        {
            let failure = renew(&pki, &ca, &servers, now).err();
            renewals.push(CrlRenewal { pki, error: failure.map(|it| it.reason().to_owned()) });
        }
    }
    renewals
}

/// Returns when the latest CRL of `ca` at `server` expires, unless jeton signs that as its own CRL.
fn expiry(server: &VpnServer, ca: &Certificate, now: UnixSeconds) -> Option<UnixSeconds> {
    let crls = read_crls(&root_files::resolved(server.crl_file()?), ca).ok()?;
    if crls.iter().any(is_jeton_crl) {
        return None;
    }
    CaCrls::new(&crls, now).latest()?.next_update()
}

fn renew(
    pki: &Path,
    ca: &Certificate,
    servers: &[&VpnServer],
    now: UnixSeconds,
) -> Result<(), Failure> {
    check_owner(pki)?;
    let _lock = PkiRecords::lock(pki).map_err(unwritable(pki))?;
    let authority = open_authority(pki, Authorization::Service, now)?;
    let index = read_index(pki)?;
    let places = CrlPlaces::read(pki, ca, servers, now)?;
    // A clock that is far ahead also makes a CRL seem due. If the new CRL had that date, it would
    // lock everyone out once the clock is corrected.
    let crl = places.sign(&authority, index.revocations(), places.next_date(now), now)?;
    check_unused(pki, &index.to_text())?;
    places.install(&crl, &[])
}
