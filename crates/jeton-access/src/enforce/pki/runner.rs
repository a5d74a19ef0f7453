//! The thread in `jeton enforce` that revokes in the PKI what the node asks for, and renews its CRL.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use jeton_api::json::ways_in::{PkiObstacle, PkiQuery, PkiRequests};
use jeton_core::failure::Failure;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::os::file_version::{FileStamp, FileWatch};
use jeton_net::wake::{POLL, RECHECK, Waiter};
use jeton_openvpn::management::ManagementError;
use jeton_openvpn::server::{ManagementSettings, VpnServer};

use super::renewal::{CrlRenewal, renew_crls};
use super::revoker::{Authorization, PkiOutcome, PkiRevoker, needs_passphrase};
use super::target::PkiTarget;
use super::tunnels::disconnect_users;

/// How often to check that all requests are still carried out, and how often after an obstacle.
const RECHECK_EVERY: Duration = Duration::from_mins(1);
const RETRY_EVERY: Duration = Duration::from_secs(5);

/// What the thread works with. The paths come from root's configuration, never from the node.
pub struct PkiService<'a> {
    pub server_files: &'a [PathBuf],
    pub management: &'a ManagementSettings,
    pub find_pkis: &'a dyn Fn() -> Vec<PathBuf>,
    pub ask_node: &'a dyn Fn(&PkiQuery) -> Result<Option<PkiRequests>, Failure>,
    /// Gets each outcome, with the obstacles only if they have changed.
    pub observe: &'a dyn Fn(&PkiOutcome),
    /// Gets each renewal of a CRL, and each new reason why one fails.
    pub observe_renewal: &'a dyn Fn(&CrlRenewal),
}

impl PkiService<'_> {
    /// Follows the requests of the node until `waiter` is stopped.
    pub fn run(&self, mut waiter: Waiter) {
        let mut has = None;
        let mut obstacles: Vec<PkiObstacle> = Vec::new();
        let mut checked_at = Instant::now();
        let mut crls: Vec<FileStamp> = Vec::new();
        let mut to_disconnect = BTreeSet::new();
        let (mut renew_at, mut renewals) = (Instant::now(), Vec::new());
        let mut crls_at_renewal = FileWatch::default();
        let mut has_encrypted_key = false;

        while !waiter.is_stopped() {
            if renew_at <= Instant::now() {
                crls_at_renewal = self.watch_crl_files();
                let pkis = (self.find_pkis)();
                has_encrypted_key = pkis.iter().any(|pki| needs_passphrase(pki));
                renewals = self.renew(&pkis, &renewals);
                renew_at = Instant::now() + RECHECK_EVERY;
            } else if crls_at_renewal.has_changed() {
                // The new CRL may be in a tie, which only a CRL of a later second can end.
                renew_at = renew_at.min(Instant::now() + Duration::from_secs(1));
            }

            // Each attempt asks for the requests anew, because `user unblock` withdraws them.
            let pause = if obstacles.is_empty() { RECHECK_EVERY } else { RETRY_EVERY };
            // A new CRL at a server may have lost a revocation. After an obstacle it may be from the
            // failed attempt itself, which must not trigger the next one before the pause.
            let has_new_crl = obstacles.is_empty() && !crls.iter().all(FileStamp::is_current);
            if checked_at.elapsed() > pause || has_new_crl {
                has = None;
            }

            // The enforcement loops report a node that does not answer.
            let query = PkiQuery {
                has,
                obstacles: Some(obstacles.clone()),
                refused: Vec::new(),
                needs_passphrase: has_encrypted_key,
            };
            if let Ok(Some(requests)) = (self.ask_node)(&query) {
                has = Some(requests.position);
                let mut outcome = self.revoke(requests, &mut crls);
                checked_at = Instant::now();
                if outcome.obstacles == obstacles {
                    outcome.obstacles.clear();
                } else {
                    obstacles.clone_from(&outcome.obstacles);
                }
                (self.observe)(&outcome);
                to_disconnect.extend(outcome.revoked.into_iter().map(|target| target.name));
            }

            let failures = disconnect_users(self.server_files, self.management, &to_disconnect);
            if !failures.iter().any(|(_, error)| matches!(error, ManagementError::Busy)) {
                to_disconnect.clear();
            }
            let has_news = query.obstacles.as_ref() != Some(&obstacles);
            waiter.wait(if has_news || !to_disconnect.is_empty() { 2 * POLL } else { RECHECK });
        }
    }

    fn watch_crl_files(&self) -> FileWatch {
        let servers = self.server_files.iter().filter_map(|file| VpnServer::read(file).ok());
        FileWatch::new(servers.filter_map(|server| server.crl_file().cloned()))
    }

    /// Renews the CRLs that are due, and reports the results that differ from the `last` ones.
    fn renew(&self, pkis: &[PathBuf], last: &[CrlRenewal]) -> Vec<CrlRenewal> {
        let renewals = renew_crls(pkis, self.server_files, SystemClock.now());
        renewals.iter().filter(|renewal| !last.contains(renewal)).for_each(self.observe_renewal);
        renewals
    }

    /// Carries out the `requests`. Leaves in `crls` the versions of the CRLs that it has checked.
    fn revoke(&self, requests: PkiRequests, crls: &mut Vec<FileStamp>) -> PkiOutcome {
        let targets: Vec<_> = requests.certificates.into_iter().map(PkiTarget::from).collect();
        if targets.is_empty() {
            crls.clear();
            return PkiOutcome::default();
        }
        let revoker = PkiRevoker::lock(&(self.find_pkis)(), self.server_files);
        *crls = revoker.crl_stamps();
        revoker.revoke(&targets, Authorization::Service, &SystemClock)
    }
}
