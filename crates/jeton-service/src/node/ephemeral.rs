//! What only a running ephemeral node does: it checks that it can deliver, and leaves when it stops.

use std::time::Duration;

use jeton_core::token::{ProfileKind, UserName};
use jeton_ledger::Ledger as _;
use jeton_redeem::issuing::IssuingError;
use tokio::time::{sleep, timeout};

use super::Runner;

/// How often to check that some node can sign certificates.
const SIGNER_CHECKED_EVERY: Duration = Duration::from_secs(1);

/// The time limit for leaving. If it is not enough, the leader removes the node after a minute.
const LEAVING_TIME: Duration = Duration::from_secs(5);

impl Runner {
    /// Fetches the HTTPS certificate and finds a signer. Call this before the public port opens.
    pub(super) async fn prepare_ephemeral(&self) {
        if let Some(acme) = &self.acme {
            acme.fetch().await;
        }
        // `keep_checking_signer` logs a failure that lasts.
        let _ = self.check_signer().await;
    }

    /// Keeps the node unready while no certificate can be signed. Never returns.
    pub(super) async fn keep_checking_signer(&self) {
        let mut is_reported = false;
        loop {
            sleep(SIGNER_CHECKED_EVERY).await;
            // A node that no leader reaches finds no signer either, and the ledger logs that cause.
            let is_reached = self.ledger.status().leader.is_some();
            match self.check_signer().await {
                Ok(()) => is_reported = false,
                Err(error) if is_reached && !is_reported => {
                    is_reported = true;
                    tracing::warn!(%error, "not ready: no node can sign certificates");
                }
                Err(_) => {}
            }
        }
    }

    async fn check_signer(&self) -> Result<(), IssuingError> {
        let redeemer = &self.service.redeemer;
        let mut kinds = ProfileKind::ALL.into_iter();
        let authority = kinds
            .find_map(|kind| redeemer.profiles.load(&UserName::doctor(), kind).ok()?.authority());
        redeemer.issuing.check_signer(authority).await
    }

    /// Has the leader remove this node. The cluster listener must still be open.
    pub(super) async fn leave(&self) {
        if self.ledger.is_removed() || self.ledger.status().leader.is_none() {
            return;
        }
        if timeout(LEAVING_TIME, self.ledger.leave()).await == Ok(Ok(())) {
            tracing::info!("left the cluster");
        } else {
            tracing::warn!("cannot leave; the leader will remove this node");
        }
    }
}
