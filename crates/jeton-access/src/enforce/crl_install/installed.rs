//! The result of an installation, and whether each server uses the new CRL.

use std::path::PathBuf;

use jeton_core::failure::Failure;
use jeton_core::token::UnixSeconds;
use jeton_openvpn::findings::{RevocationMethod, ServerInspection, check_revocation};
use jeton_openvpn::server::{CrlVerify, Restart, VpnServer};

/// What an installation has done.
#[derive(Debug, Default)]
pub struct InstalledCrl {
    /// The files and directories that were written.
    pub changed: Vec<PathBuf>,
    /// Those that already had the CRL.
    pub unchanged: Vec<PathBuf>,
    /// When the first of the new CRLs expires in a server's file.
    pub expires_at: Option<UnixSeconds>,
    /// When a replaced CRL would have expired, if that is later than its successor does.
    pub shortened_from: Option<UnixSeconds>,
    /// The copies of damaged files.
    pub saved: Vec<PathBuf>,
    /// The servers that read their `crl-verify` line only at their next start.
    pub awaiting_restart: Vec<PathBuf>,
    /// Why a server that trusts the CA does not refuse the revoked certificates.
    pub failures: Vec<Failure>,
}

impl InstalledCrl {
    /// Records that a CRL which expires at `new` has replaced one that expires at `old`.
    pub(super) fn note_expiry(&mut self, new: Option<UnixSeconds>, old: Option<UnixSeconds>) {
        let Some(new) = new else { return };
        self.expires_at = Some(self.expires_at.map_or(new, |other| other.min(new)));
        self.shortened_from = self.shortened_from.max(old.filter(|old| *old > new));
    }

    /// Records why `server` does not use a CRL that was written to its place, or has no such place.
    pub(super) fn check(&mut self, server: &VpnServer) {
        let inspection = ServerInspection::read(server.clone());
        if matches!(inspection.restart(), Restart::Pending(lines) if lines.contains("crl-verify")) {
            self.awaiting_restart.push(server.file.clone());
        }
        // A directory cannot take jeton's own CRL, which is no obstacle here.
        if server.crl.as_ref().is_some_and(|line| matches!(line.value, CrlVerify::Directory(_))) {
            return;
        }
        for finding in check_revocation(&inspection, RevocationMethod::Certificates) {
            let cause = format!("{}: {}", server.file.display(), finding.cause);
            self.failures.push(Failure::say(cause, finding.remedy));
        }
    }
}
