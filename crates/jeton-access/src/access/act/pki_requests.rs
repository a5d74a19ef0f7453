//! Completes a block or a last day that another node has recorded.
//!
//! That node cannot name the user's certificates in a PKI that it does not see. So each node follows
//! the revocations in the ledger, and records the requests for the PKIs on its own machine. Root then
//! treats them as it treats all requests of the service, within its daily limit.

use std::time::Duration;

use jeton_api::json::ways_in::{PkiQuery, PkiRequests};
use jeton_ledger::{AccessChange, WatchTopic};
use jeton_net::wake;
use tokio::time::sleep;

use crate::access::decide::due::{for_root, request, shut_out_since, unrequested};
use crate::access::state::Access;
use crate::error::ServiceError;
use crate::people::{People, ViewOf, ViewScope};

/// How long to pause after the ledger has refused, and while it is not ready.
const RETRY_AFTER: Duration = Duration::from_secs(3);
const UNREADY_PAUSE: Duration = Duration::from_millis(500);

impl Access {
    /// Follows the blocks and last days of the other nodes. Never returns.
    pub async fn follow_blocks(&self) {
        let mut changes = self.ledger.watch(WatchTopic::Access);
        loop {
            if self.nodes.members().is_empty() {
                wake::next(&mut changes).await;
            } else if !self.ledger.status().can_revoke() {
                sleep(UNREADY_PAUSE).await;
            } else if let Err(error) = self.request_pki_revocations().await {
                tracing::warn!(
                    %error, "cannot record yet which certificates of the PKI are to be revoked"
                );
                sleep(RETRY_AFTER).await;
            } else {
                wake::next(&mut changes).await;
            }
        }
    }

    /// Takes root's report in `query`, and returns what root is to revoke, unless it has that already.
    pub async fn pki_requests(&self, query: PkiQuery) -> Result<Option<PkiRequests>, ServiceError> {
        let Some(mut requests) = self.machine.answer(query, &self.state(), self.ledger.now())
        else {
            return Ok(None);
        };
        if !requests.certificates.is_empty() {
            let people = self.view(ViewScope::Devices, ViewOf::Names(Vec::new())).await?;
            requests.certificates = for_root(&requests.certificates, &people.older);
        }
        Ok(Some(requests))
    }

    /// Records which requests for the users in `people` the PKI has carried out.
    pub(in crate::access) async fn record_finished_revocations(&self, people: &People) {
        // After an error, the node's next look at all users does it.
        let _ = self.ledger.register(people.finished_revocations()).await;
    }

    /// Records the missing requests for the users who were shut out since the last call.
    pub(in crate::access) async fn request_pki_revocations(&self) -> Result<(), ServiceError> {
        let mut cursor = self.block_cursor.lock().await;
        let state = self.state();
        let position = state.access().position();
        if cursor.position == position {
            return Ok(());
        }

        let users = shut_out_since(&state, &cursor);
        if !users.is_empty() {
            let of = ViewOf::users(users.iter().map(|(user, _)| user));
            let people = self.view(ViewScope::Devices, of).await?;
            let certificates = unrequested(&people, &users, &cursor);
            if !certificates.is_empty() {
                // A node that lags must not revoke for a block that was lifted since.
                self.ledger.change_access(AccessChange::Barrier).await?;
                let state = self.state();
                let requests = certificates.into_iter().filter_map(|one| request(&state, one));
                self.ledger.register(requests.collect()).await?;
            }
        }
        cursor.position = position;
        Ok(())
    }
}
