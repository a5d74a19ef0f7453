//! Records links, and lets only one of several runs renew a device.

use jeton_core::token::{IpNetwork, TokenId};
use jeton_ledger::{
    DeviceRef, EmailUpdate, Ledger, LedgerError, Note, RegistryChange, Revocation, SuccessorSource,
    TokenRecord,
};
use moka::policy::EvictionPolicy;
use moka::sync::Cache;
use thiserror::Error;
use tokio::sync::Mutex;

use crate::people::Device;

/// The most links whose network limits are remembered.
const NETWORKS_MAX: u64 = 20_000;

/// Why a link is not recorded.
#[derive(Debug, Error)]
pub(crate) enum RecordError {
    #[error(transparent)]
    Ledger(#[from] LedgerError),
    #[error("the device does not need this exclusive link")]
    Needless,
}

/// The device that a link renews.
pub(crate) struct RenewedDevice {
    device: DeviceRef,
    source: SuccessorSource,
    /// Whether the link is refused unless the device needs it.
    is_exclusive: bool,
}

impl RenewedDevice {
    pub(crate) fn new(device: &Device, is_exclusive: bool) -> Self {
        Self { device: device.to_ref(), source: device.successor_source, is_exclusive }
    }
}

/// Writes the records of links.
#[derive(Debug)]
pub(crate) struct LinkRecords {
    /// Held from the check of an exclusive link until the ledger has it.
    turn: Mutex<()>,
    /// The network limits of the links that this process has recorded. The ledger stores none.
    networks: Cache<TokenId, Option<IpNetwork>>,
}

/// The network from which a recorded link works.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum LinkNetwork {
    Any,
    Only(IpNetwork),
    /// Another node has recorded the link, or this node did before its last start.
    Unknown,
}

impl Default for LinkRecords {
    fn default() -> Self {
        let networks = Cache::builder().max_capacity(NETWORKS_MAX);
        Self {
            turn: Mutex::default(),
            networks: networks.eviction_policy(EvictionPolicy::lru()).build(),
        }
    }
}

impl LinkRecords {
    /// Remembers the network limit of a link, so that a link that replaces it can have the same.
    pub(crate) fn note_network(&self, link: TokenId, network: Option<IpNetwork>) {
        self.networks.insert(link, network);
    }

    pub(crate) fn network(&self, link: TokenId) -> LinkNetwork {
        match self.networks.get(&link) {
            Some(Some(network)) => LinkNetwork::Only(network),
            Some(None) => LinkNetwork::Any,
            None => LinkNetwork::Unknown,
        }
    }

    /// Records a link, and the device that it renews.
    pub(crate) async fn store(
        &self,
        ledger: &dyn Ledger,
        link: TokenRecord,
        note: Note,
        renewed: Option<RenewedDevice>,
    ) -> Result<(), RecordError> {
        let Some(RenewedDevice { device, source, is_exclusive }) = renewed else {
            return Ok(ledger.record(link, note).await?);
        };
        if is_exclusive {
            return self.store_exclusive(ledger, link, note, device, source).await;
        }

        let state = ledger.copy().state;
        if !state.is_device_revoked(device.id(), &link) {
            return Ok(store_renewal(ledger, link, note, device).await?);
        }
        // This link is meant for the successor of a revoked device, and must not share its end.
        let label = state.registry().device(device.id()).map(|details| details.label.clone());
        let note = label.filter(|_| note.is_empty()).unwrap_or(note);
        Ok(ledger.record(link, note).await?)
    }

    async fn store_exclusive(
        &self,
        ledger: &dyn Ledger,
        link: TokenRecord,
        note: Note,
        device: DeviceRef,
        source: SuccessorSource,
    ) -> Result<(), RecordError> {
        let _turn = self.turn.lock().await;
        let is_needed = || {
            ledger.copy().state.needs_renewal_link(&link, device.id(), source, ledger.time().latest)
        };
        if is_needed() {
            store_renewal(ledger, link.clone(), note, device.clone()).await?;
            // This node has now applied each earlier record, also those of other nodes.
            if is_needed() {
                return Ok(());
            }
            let expires_at = Some(link.expires_at);
            ledger.revoke(Revocation::Token { nonce: link.token.nonce, expires_at }).await?;
        }
        Err(RecordError::Needless)
    }
}

async fn store_renewal(
    ledger: &dyn Ledger,
    record: TokenRecord,
    note: Note,
    device: DeviceRef,
) -> Result<(), LedgerError> {
    let change = RegistryChange::RecordLink { record, note, renews: Some(device), limits: None };
    ledger.register(vec![change]).await
}

/// Records an email of a link.
pub(crate) async fn store_email(
    ledger: &dyn Ledger,
    update: EmailUpdate,
) -> Result<(), LedgerError> {
    ledger.register(vec![RegistryChange::RecordEmail(update)]).await
}
