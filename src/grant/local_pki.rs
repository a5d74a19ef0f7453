//! What a command does in the PKI by itself, when root runs it on the machine of the VPN server.

use std::collections::BTreeSet;
use std::io::{self, IsTerminal as _};
use std::path::Path;

use jeton_access::enforce::EnforcementSettings;
use jeton_access::enforce::pki::{
    Authorization, PkiOutcome, PkiRevoker, PkiTarget, disconnect_users,
};
use jeton_api::json::ways_in::PkiQuery;
use jeton_core::os::clock::SystemClock;
use jeton_core::problem::Problem;
use jeton_core::token::UserName;
use jeton_mint::keys::passphrase::Passphrase;
use jeton_openvpn::management::ManagementError;
use jeton_service::node::config::Config;
use rustix::process::geteuid;
use zeroize::Zeroizing;

use crate::client::enforcement::EnforcementClient;
use crate::grant;

/// The PKIs of this machine, locked if this command may revoke in them. A command takes the lock
/// before it records revocations, so that `jeton enforce` does not count them toward its daily limit.
pub(crate) struct LocalPki<'a> {
    config: &'a Config,
    revoker: Option<PkiRevoker>,
}

impl<'a> LocalPki<'a> {
    pub(crate) fn lock(config: &'a Config) -> Self {
        Self::lock_as(config, geteuid().is_root())
    }

    /// Like [`Self::lock`], for a command whose plan has already asked whether it `is_root`.
    pub(crate) fn lock_as(config: &'a Config, is_root: bool) -> Self {
        publish(config);
        let lock = || PkiRevoker::lock(&config.pki_places().find_all(), &config.openvpn.config);
        Self { config, revoker: may_revoke(config, is_root).then(lock) }
    }

    /// Returns the `targets` that are still valid, with their common names; `None` if this command may
    /// not revoke.
    pub(crate) fn still_valid(&self, targets: &[PkiTarget]) -> Option<Vec<(PkiTarget, String)>> {
        Some(self.revoker.as_ref()?.still_valid(targets))
    }

    /// Revokes the `targets` without the daily limit, if this command may. If the CA's key needs
    /// another passphrase than the given one, this asks on the terminal.
    pub(crate) fn revoke(self, targets: &[PkiTarget], passphrase: &Passphrase) -> PkiOutcome {
        let Some(revoker) = &self.revoker else { return PkiOutcome::default() };
        let ask = |key: &Path| {
            let passphrase = match passphrase.opening(key) {
                // The given passphrase may be that of the admin key.
                Err(_) if passphrase.as_str().is_some() && io::stderr().is_terminal() => {
                    Passphrase::none().opening(key)?
                }
                opened => opened?,
            };
            Ok(passphrase.as_str().map(|text| Zeroizing::new(text.to_owned())))
        };
        let outcome = revoker.revoke(targets, Authorization::Administrator(&ask), &SystemClock);
        if !outcome.revoked.is_empty() {
            publish(self.config);
        }
        report_refusals(self.config, &outcome);
        outcome
    }
}

/// Returns `true` if a command revokes in the PKI by itself.
pub(crate) const fn may_revoke(config: &Config, is_root: bool) -> bool {
    config.openvpn.revoke_in_pki && is_root
}

/// Lets the service see the files as they are now. Root's own services do that a second later.
fn publish(config: &Config) {
    if let Some(mut publisher) = grant::publisher_for_node(config) {
        // The service reports a publication that is out of date.
        let _ = publisher.refresh();
    }
}

/// Tells the service which certificates this command could not revoke, so that no verdict recommends
/// the command again. A passphrase is no such reason, because the next attempt may have it.
fn report_refusals(config: &Config, outcome: &PkiOutcome) {
    let lasting = outcome.obstacles.iter().filter(|it| !it.needs_passphrase);
    let refused: Vec<_> = lasting.flat_map(|it| &it.serials).copied().collect();
    if !refused.is_empty() {
        let node = EnforcementClient::local(config, EnforcementSettings::default());
        // Only advice depends on this, and the command prints the obstacles anyway.
        let _ = node.pki_requests(&PkiQuery { refused, ..PkiQuery::default() });
    }
}

/// Disconnects `users`. Returns a warning for each server at which a tunnel may stay.
pub(crate) fn disconnect(config: &Config, users: &BTreeSet<UserName>) -> Vec<Problem> {
    let failures =
        disconnect_users(&config.openvpn.config, &config.openvpn.management, users).into_iter();
    failures
        .filter(|(_, error)| !matches!(error, ManagementError::NotRunning))
        .map(|(server, error)| {
            Problem::warning(format!(
                "a client with a revoked certificate of the PKI may stay connected to {server}: {error}"
            ))
            .with_remedy("a restart of the VPN server disconnects it")
        })
        .collect()
}
