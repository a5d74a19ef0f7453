//! Completes a block or a last day that another node has recorded.
//!
//! That node cannot name the user's certificates in a PKI that it does not see. So each node follows
//! the revocations in the ledger, and records the requests for the PKIs on its own machine. Root then
//! treats them as it treats all requests of the service, within its daily limit.

use std::time::Duration;

use jeton_core::token::UserName;
use jeton_ledger::{AccessChange, PkiDevice, RegistryChange, RevocationCause, State, StateVersion};
use tokio::time::sleep;

use super::sources::BlockCursor;
use crate::people::{Device, People, ViewScope, must_be_out};
use crate::service::{Service, ServiceError};

const LOG_TARGET: &str = "jeton::admin::access::last_day";

const LOOK_EVERY: Duration = Duration::from_millis(500);

/// How long to pause after the ledger has refused.
const RETRY_AFTER: Duration = Duration::from_secs(3);

impl Service {
    /// Follows the blocks and last days of the other nodes. Never returns.
    pub(crate) async fn follow_blocks(&self) {
        loop {
            sleep(LOOK_EVERY).await;
            if self.other_nodes().is_empty() || self.ledger.status().ready.is_err() {
                continue;
            }
            if let Err(error) = self.request_pki_revocations().await {
                tracing::warn!(
                    target: LOG_TARGET,
                    %error, "cannot record yet which certificates of the PKI are to be revoked"
                );
                sleep(RETRY_AFTER).await;
            }
        }
    }

    /// Records the missing requests for the users who were shut out since the last call.
    pub(super) async fn request_pki_revocations(&self) -> Result<(), ServiceError> {
        let mut cursor = self.block_cursor.lock().await;
        let state = self.ledger.copy().state;
        let position = state.access().position();
        if cursor.position == position || state.version() < StateVersion::REGISTRY {
            return Ok(());
        }

        let users = shut_out_since(&state, &cursor);
        if !users.is_empty() {
            let people = self.people_within(ViewScope::Devices).await?;
            let certificates = unrequested(&people, &users);
            if !certificates.is_empty() {
                // A node that lags must not revoke for a block that was lifted since.
                self.ledger.change_access(AccessChange::Barrier).await?;
                let state = self.ledger.copy().state;
                let requests = certificates.into_iter().filter_map(|one| request(&state, one));
                self.ledger.register(requests.collect()).await?;
            }
        }
        cursor.position = position;
        Ok(())
    }
}

/// Returns the users who must be out, and whose last revocation is after `cursor`.
fn shut_out_since(state: &State, cursor: &BlockCursor) -> Vec<UserName> {
    let revoked = state.access().users_since(cursor.position);
    let due = revoked.filter(|(user, at)| cursor.not_before <= *at && must_be_out(state, user));
    due.map(|(user, _)| user.clone()).collect()
}

/// Returns the unexpired certificates of `users` that an index of this machine lists, and for which
/// the ledger has no request.
fn unrequested(people: &People, users: &[UserName]) -> Vec<PkiDevice> {
    let persons = users.iter().filter_map(|user| people.user(user));
    let devices = persons.flat_map(|person| &person.devices).filter(|device| {
        device.pki_dir.is_some()
            && device.revocation_request.is_none()
            && people.now < device.expires_at
    });
    devices.filter_map(Device::pki_certificate).collect()
}

/// Returns the request to revoke `certificate`, if its user must be out.
fn request(state: &State, certificate: PkiDevice) -> Option<RegistryChange> {
    let is_blocked = state.access().blocked().contains(&certificate.user);
    let cause = if is_blocked { RevocationCause::Block } else { RevocationCause::LastDay };
    must_be_out(state, &certificate.user)
        .then_some(RegistryChange::RevokeInPki { certificate, cause })
}
