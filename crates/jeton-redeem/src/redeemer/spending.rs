//! The two ways to spend a use: with and without a new certificate.

use std::sync::Arc;

use jeton_core::profile::UseNumber;
use jeton_ledger::{
    DeviceSpend, DownloadId, DownloadSpend, Grant, Issuance, LedgerError, RequestId,
    Requester as _, SPEND_TIME_MAX, Spend, SpendRefusal, TokenRecord,
};
use tokio::task::yield_now;
use tokio::time::Instant;

use super::stages::{CheckedAttempt, PlannedCertificate, PreparedProfile, Spent};
use super::{Redeemer, Refusal};
use crate::issuing::CountedDownload;

impl Redeemer {
    /// Has the ledger count a use, unless the client has gone.
    async fn count(
        &self,
        checked: &CheckedAttempt<'_>,
        spend: DownloadSpend,
    ) -> Result<Result<Grant, SpendRefusal>, Refusal> {
        let presence = checked.presence;
        // Let the connection see what has arrived while the profile was prepared.
        yield_now().await;
        if !presence.is_waiting().await {
            return Err(Refusal::ClientGone);
        }
        presence.set_spending(true);
        match self.ledger.spend_for(spend, Arc::clone(presence) as _).await {
            Err(LedgerError::Unavailable(_)) if presence.has_left() => Err(Refusal::ClientGone),
            outcome => Ok(outcome?),
        }
    }

    /// Spends a use on a profile that needs no new certificate. Only here is an unlimited token not
    /// counted.
    pub(super) async fn spend_without_issuing(
        &self,
        checked: &CheckedAttempt<'_>,
        prepared: &PreparedProfile,
        request_id: RequestId,
    ) -> Result<Spent, Refusal> {
        let token = checked.token;
        // Bind the ID to the profile's text, or a retry could fetch a renewed key for the same use.
        let request_id = request_id.for_content(prepared.rendered.profile.text());
        let begun_at = request_id.made_at();
        let Some(spend) = Spend::of(token.id(), token.claims(), request_id) else {
            // Name the download after the end of the ID, because its start may be a timestamp.
            let [.., a, b, c, d] = request_id.0;
            let number = UseNumber::Random(u32::from_be_bytes([a, b, c, d]));
            return Ok(Spent { uses_left: None, number, begun_at, issued: None });
        };

        let spend = match prepared.facts.certificate {
            Some((serial, not_after)) => {
                let origin = prepared.origin(checked);
                DownloadSpend::OnDevice(DeviceSpend::Pki { spend, serial, not_after, origin })
            }
            None => DownloadSpend::Plain(spend),
        };
        let outcome = self.count(checked, spend).await?;
        let grant = outcome.map_err(|refusal| Refusal::from_spend(refusal, token.claims()))?;
        let number = UseNumber::Counted(grant.used());
        Ok(Spent { uses_left: grant.left(), number, begun_at, issued: None })
    }

    /// Spends a use on a new device, and then has the CA sign the device's certificate.
    pub(super) async fn spend_and_issue(
        &self,
        checked: &CheckedAttempt<'_>,
        prepared: &PreparedProfile,
        request_id: RequestId,
        PlannedCertificate { authority, not_after }: PlannedCertificate,
    ) -> Result<Spent, Refusal> {
        let CheckedAttempt { attempt, token, .. } = *checked;
        // Find a signer and create the key first, so that a failure of either wastes no use.
        self.issuing.ready(token.id().key_id, authority).await.map_err(Refusal::NoIssuer)?;
        let key = self
            .issuing
            .key(token.id(), request_id, attempt.public_key)
            .map_err(Refusal::NoIssuer)?;

        let issuance = Issuance {
            token: TokenRecord::of(token.id(), checked.kind, token.claims()),
            request_id,
            public_key: key.hash(),
            made_at: checked.now,
            not_after,
            node: self.ledger.status().node_id,
        };
        let spend = DeviceSpend::Issued { issuance, origin: prepared.origin(checked) };
        let deadline = Instant::now() + SPEND_TIME_MAX;
        let grant = match self.count(checked, DownloadSpend::OnDevice(spend)).await? {
            Ok(grant) => grant,
            Err(refusal) => {
                self.issuing.drop_key(token.id(), request_id);
                return Err(Refusal::from_spend(refusal, token.claims()));
            }
        };

        let download = CountedDownload {
            text: attempt.token,
            token,
            request_id,
            number: grant.used(),
            authority: Some(authority),
        };
        let device = DownloadId { token: token.id(), number: grant.used() };
        let issued = self.issuing.certify(download, key, deadline).await.map_err(|error| {
            // No signer certifies a revoked device, so no retry helps. Ask the ledger, because
            // another node sends its refusal only as text.
            if self.ledger.download(device).is_some_and(|record| record.ended_at.is_some()) {
                return Refusal::not_repeatable(checked.uses_left().min(grant.left()));
            }
            Refusal::from_issuer(error, checked.uses_left())
        })?;
        // A TLS key contains a date. Take it from the ledger, so that a retry gets the same key.
        let begun_at = if attempt.is_repeatable() && prepared.rendered.profile.has_tls_keys() {
            self.issuing.applied(device).await.map(|record| record.made_at)
        } else {
            None
        };
        let number = UseNumber::Counted(grant.used());
        Ok(Spent { uses_left: grant.left(), number, begun_at, issued: Some(issued) })
    }
}
