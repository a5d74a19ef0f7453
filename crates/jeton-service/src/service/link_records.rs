//! Records links, and lets only one of several runs renew a device or invite a user.

use jeton_access::people::Device;
use jeton_core::token::IpNetwork;
use jeton_ledger::{
    DeviceRef, EmailUpdate, Ledger, LedgerError, LinkFacts, Note, RegistryChange, Revocation,
    TokenRecord,
};
use thiserror::Error;
use tokio::sync::Mutex;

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
    /// Whether the link is refused unless the device needs it.
    is_exclusive: bool,
}

impl RenewedDevice {
    pub(crate) fn new(device: &Device, is_exclusive: bool) -> Self {
        Self { device: device.to_ref(), is_exclusive }
    }
}

/// A link that is to be recorded.
#[derive(Clone)]
pub(crate) struct UnrecordedLink {
    pub(crate) record: TokenRecord,
    pub(crate) note: Note,
    pub(crate) network: Option<IpNetwork>,
}

impl UnrecordedLink {
    async fn store(
        self,
        ledger: &dyn Ledger,
        renewed: Option<RenewedDevice>,
    ) -> Result<(), LedgerError> {
        let Self { record, note, network } = self;
        let facts =
            LinkFacts { network, is_from_run: renewed.as_ref().is_some_and(|it| it.is_exclusive) };
        let renews = renewed.map(|renewed| renewed.device);
        let change = RegistryChange::RecordLinkWithFacts { record, note, renews, facts };
        ledger.register(vec![change]).await
    }
}

/// Writes the records of links.
#[derive(Debug, Default)]
pub(crate) struct LinkRecords {
    /// Held from the check of an exclusive link until the ledger has it.
    turn: Mutex<()>,
}

impl LinkRecords {
    /// Records a link, and the device that it renews.
    pub(crate) async fn store(
        &self,
        ledger: &dyn Ledger,
        mut link: UnrecordedLink,
        renewed: Option<RenewedDevice>,
    ) -> Result<(), RecordError> {
        let Some(renewed) = renewed else { return Ok(link.store(ledger, None).await?) };
        if renewed.is_exclusive {
            return self.store_exclusive(ledger, link, renewed).await;
        }

        let (state, device) = (ledger.copy().state, renewed.device.id());
        if !state.is_device_revoked(device, &link.record) {
            return Ok(link.store(ledger, Some(renewed)).await?);
        }
        // This link is meant for the successor of a revoked device, and must not share its end.
        if let Some(details) = state.registry().device(device)
            && link.note.is_empty()
        {
            link.note = details.label.clone();
        }
        Ok(link.store(ledger, None).await?)
    }

    /// Records the invitation of the staff job, unless its user has one.
    pub(crate) async fn store_invitation(
        ledger: &dyn Ledger,
        UnrecordedLink { record, note, network }: UnrecordedLink,
    ) -> Result<(), RecordError> {
        let (user, token, expires_at) =
            (record.user.clone(), record.token, Some(record.expires_at));
        let is_needed = || ledger.copy().state.staff().may_invite(&user, token);
        if is_needed() {
            let facts = LinkFacts { network, is_from_run: true };
            let change = RegistryChange::RecordLinkWithFacts { record, note, renews: None, facts };
            ledger.register(vec![change]).await?;
            // The ledger has given the invitation to the first of several such links.
            if is_needed() {
                return Ok(());
            }
            ledger.revoke(Revocation::Token { nonce: token.nonce, expires_at }).await?;
        }
        Err(RecordError::Needless)
    }

    async fn store_exclusive(
        &self,
        ledger: &dyn Ledger,
        link: UnrecordedLink,
        renewed: RenewedDevice,
    ) -> Result<(), RecordError> {
        let _turn = self.turn.lock().await;
        let (record, id) = (link.record.clone(), renewed.device.id());
        let is_needed =
            || ledger.copy().state.needs_renewal_link(&record, id, ledger.time().latest);
        if is_needed() {
            link.store(ledger, Some(renewed)).await?;
            // This node has now applied each earlier record, also those of other nodes.
            if is_needed() {
                return Ok(());
            }
            let expires_at = Some(record.expires_at);
            ledger.revoke(Revocation::Token { nonce: record.token.nonce, expires_at }).await?;
        }
        Err(RecordError::Needless)
    }
}

/// Records an email of a link.
pub(crate) async fn store_email(
    ledger: &dyn Ledger,
    update: EmailUpdate,
) -> Result<(), LedgerError> {
    ledger.register(vec![RegistryChange::RecordEmail(update)]).await
}
