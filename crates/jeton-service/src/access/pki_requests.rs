//! Completes a block or a last day that another node has recorded.
//!
//! That node cannot name the user's certificates in a PKI that it does not see. So each node follows
//! the revocations in the ledger, and records the requests for the PKIs on its own machine. Root then
//! treats them as it treats all requests of the service, within its daily limit.

use std::time::Duration;

use jeton_core::token::{UnixSeconds, UserName};
use jeton_ledger::{AccessChange, PkiDevice, RegistryChange, RevocationCause, State, StateVersion};
use tokio::time::sleep;

use super::sources::BlockCursor;
use crate::people::{Device, People, ViewOf, ViewScope, must_be_out};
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
            let of = ViewOf::users(users.iter().map(|(user, _)| user));
            let people = self.people_of(ViewScope::Devices, of).await?;
            let certificates = unrequested(&people, &users, &cursor);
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

/// Returns the users who must be out and whose last revocation is after `cursor`, each with its time.
fn shut_out_since(state: &State, cursor: &BlockCursor) -> Vec<(UserName, UnixSeconds)> {
    let revoked = state.access().users_since(cursor.position);
    let due = revoked.filter(|(user, at)| cursor.not_before <= *at && must_be_out(state, user));
    due.map(|(user, at)| (user.clone(), at)).collect()
}

/// Returns the unexpired certificates of `users` that an index of this machine lists, and for which
/// the ledger has no request.
fn unrequested(
    people: &People,
    users: &[(UserName, UnixSeconds)],
    cursor: &BlockCursor,
) -> Vec<PkiDevice> {
    // A restart must not revoke what the installer has issued since a block was finished.
    let has_request = |device: &Device| {
        device.revocation_request.is_some_and(|request| request.cause != RevocationCause::Device)
    };
    let unfinished = users.iter().filter_map(|(user, at)| {
        let person = people.user(user)?;
        (cursor.started_at <= *at || !person.devices.iter().any(has_request)).then_some(person)
    });
    let devices = unfinished.flat_map(|person| &person.devices).filter(|device| {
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

#[cfg(test)]
mod tests {
    use jeton_ledger::{Command, RequestId};

    use super::*;
    use crate::people::tests::{Office, day, user};

    fn change(office: &mut Office, id: u8, change: AccessChange) {
        office.apply(Command::ChangeAccess { request_id: RequestId([id; 16]), change });
    }

    fn block(office: &mut Office, id: u8, name: &str) {
        let at = office.now;
        change(office, id, AccessChange::Block { user: user(name), at });
    }

    /// Records what a node with `cursor` requests, and returns the certificates.
    fn follow(office: &mut Office, cursor: &mut BlockCursor) -> Vec<PkiDevice> {
        let users = shut_out_since(&office.state, cursor);
        cursor.position = office.state.access().position();
        let certificates = unrequested(&office.view(), &users, cursor);
        for certificate in &certificates {
            let request = request(&office.state, certificate.clone()).unwrap();
            office.register(request);
        }
        certificates
    }

    #[test]
    fn requests_once_what_a_user_holds_at_a_block() {
        let mut office = Office::new();
        let mut cursor = BlockCursor::at_start(&office.state, day(0));
        office.now = day(1);
        let valid = [office.pki("mira", 100, None)];
        let _expired = office.pki("mira", 0, None);
        let _colleague = office.pki("noor", 100, None);

        block(&mut office, 1, "mira");
        assert_eq!(follow(&mut office, &mut cursor), valid);
        assert_eq!(follow(&mut office, &mut cursor), []);

        // Only another block revokes a later certificate; a restart does not.
        let later = [office.pki("mira", 200, None)];
        assert_eq!(follow(&mut office, &mut cursor), []);
        office.now = day(2);
        cursor = BlockCursor::at_start(&office.state, office.now);
        assert_eq!(follow(&mut office, &mut cursor), []);
        block(&mut office, 2, "mira");
        assert_eq!(follow(&mut office, &mut cursor), later);
    }

    #[test]
    fn a_node_that_was_down_finishes_only_the_blocks_that_still_apply() {
        let mut office = Office::new();
        let before = office.state.clone();
        let (mira, noor) = (office.pki("mira", 100, None), office.pki("noor", 100, None));
        office.now = day(1);
        block(&mut office, 1, "mira");
        block(&mut office, 2, "noor");
        change(&mut office, 3, AccessChange::Unblock(user("noor")));

        office.now = day(30);
        assert!(request(&office.state, noor).is_none());
        let mut cursor = BlockCursor::at_start(&before, office.now);
        assert_eq!(follow(&mut office, &mut cursor), [mira]);
    }

    #[test]
    fn leaves_a_block_alone_that_is_much_older_than_the_last_stop() {
        let mut office = Office::new();
        block(&mut office, 1, "mira");
        office.now = day(2);
        change(&mut office, 2, AccessChange::Barrier);
        office.pki("mira", 100, None);
        let mut cursor = BlockCursor::at_start(&office.state, office.now);
        assert_eq!(follow(&mut office, &mut cursor), []);
    }
}
