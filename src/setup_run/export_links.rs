//! The links of users whose exports change. A link names only a user, so it delivers whichever key
//! that user has at the time.

use std::thread;

use jeton_api::json::revocations::NewRevocation;
use jeton_core::failure::Failure;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::token::UserName;
use jeton_mint::keys::passphrase::PassphraseArgs;
use jeton_service::node::config::Config;

use crate::client::revoked_second::wait_out;
use crate::client::{AdminClient, ClientError, START_HINT};
use crate::recovery::reading::read_ledger;
use crate::setup::ExportPlan;

/// Returns `true` if `user` has downloaded an export that has not expired, or has a link that works.
pub(super) fn is_in_use(
    config: &Config,
    passphrase: &PassphraseArgs,
    user: &UserName,
) -> Result<bool, Failure> {
    let (ledger, now) = (read_ledger(config, passphrase)?, SystemClock.now());
    let state = ledger.state();
    let mut certificates = state.registry().pki_devices().map(|record| &record.certificate);
    let mut links = state.links().filter(|it| it.record.user == *user);
    Ok(certificates.any(|certificate| certificate.user == *user && now < certificate.not_after)
        || links.any(|link| state.answer(&link, now).refusal.is_none()))
}

/// Revokes the links of the users who get another key from `exports`. Call it before they do.
pub(super) fn revoke_earlier(
    exports: &ExportPlan,
    config: &Config,
    passphrase: &PassphraseArgs,
) -> Result<(), Failure> {
    if exports.users_with_new_keys().next().is_none() {
        return Ok(());
    }
    let node = AdminClient::open(config, None, passphrase)?;
    let mut last_second = None;
    for user in exports.users_with_new_keys() {
        match node.revoke(&NewRevocation::user(user.clone())) {
            Ok(info) => last_second = info.issued_until,
            Err(ClientError::Unreachable { .. }) => {
                let what = format!(
                    "the service has to revoke the earlier links of {user}, but does not run; no \
                     profile was copied"
                );
                return Err(Failure::say(what, START_HINT));
            }
            Err(error) => return Err(error.into()),
        }
    }
    if let Some(second) = last_second {
        wait_out(second, &SystemClock, thread::sleep);
    }
    Ok(())
}
