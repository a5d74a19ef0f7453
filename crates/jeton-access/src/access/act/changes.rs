//! Blocks, the revocation of one device, and the confirmation of a last day.
//!
//! Each has three steps. The service prepares the change, the listener records it under the name of
//! its operator, and the service adds the verdict.

use jeton_api::json::revocations::NewRevocation;
use jeton_api::json::users::BlockInfo;
use jeton_api::json::ways_in::{DeviceRevocation, LastDayConfirmation, UserAccess};
use jeton_api::names::ResolvedName;
use jeton_core::token::UserName;
use jeton_ledger::{
    AccessChange, DeviceRef, DownloadRule, LastDay, LastDayState, Ledger, LedgerError,
    RegistryChange, RevocationCause,
};
use tokio::time::Instant;

use crate::access::decide::cases::Judged;
use crate::access::decide::files::{OtherNames, pki_certificates, requests_of_block};
use crate::access::decide::verdict::JudgedUser;
use crate::access::state::Access;
use crate::error::ServiceError;
use crate::people::{Device, People, ViewOf};

/// A block that is not recorded yet.
pub struct PreparedBlock {
    info: BlockInfo,
    /// The revocations of the user's certificates in the PKI.
    requests: Vec<RegistryChange>,
}

impl PreparedBlock {
    pub const fn user(&self) -> &UserName {
        &self.info.user
    }

    pub async fn record(self, ledger: &dyn Ledger) -> Result<BlockInfo, LedgerError> {
        let Self { info, requests } = self;
        let at = ledger.now();
        let block = |at| AccessChange::Block { user: info.user.clone(), at };
        ledger.change_access(block(at)).await?;
        // The links worked until the commit. If that was in a later second, so may a download be.
        let committed = ledger.time().latest.max(at);
        if committed > at {
            ledger.change_access(block(committed)).await?;
        }
        if !requests.is_empty() {
            ledger.register(requests).await?;
        }
        Ok(BlockInfo { issued_until: Some(committed), ..info })
    }
}

/// Records the revocation of `device`.
pub async fn revoke_device(ledger: &dyn Ledger, device: DeviceRef) -> Result<(), LedgerError> {
    match device {
        DeviceRef::Pki(certificate) => {
            let cause = RevocationCause::Device;
            ledger.register(vec![RegistryChange::RevokeInPki { certificate, cause }]).await
        }
        DeviceRef::Jeton(id) => {
            let rule = DownloadRule::Download { token: id.token.nonce, number: id.number };
            ledger.end_downloads(rule).await
        }
    }
}

impl Access {
    /// Prepares the blocks of `users`. It does so even if the profiles cannot be read.
    pub async fn prepare_blocks(&self, users: &[UserName]) -> Vec<PreparedBlock> {
        let people = self.view_near(users, ViewOf::users(users)).await.ok();
        let state = self.state();
        let at = self.ledger.now();
        let names = people.as_ref().map(OtherNames::new);

        let mut blocks = Vec::new();
        for user in users {
            let own = state.downloads().of_user(user);
            let revocation = NewRevocation::user(user.clone()).with_downloads();
            let resolved = names.as_ref().map(|names| names.resolve(user));
            let mut near = resolved.as_ref().map(ResolvedName::users_left).unwrap_or_default();
            near.retain(|other| !users.contains(other));
            let info = BlockInfo {
                blocked: true,
                ends_downloads: self.profiles.has_download_keys(),
                certificates: own
                    .filter(|one| one.ended_at.is_none() && at < one.not_after)
                    .count(),
                since: self.coordinator.next_position(),
                known: Some(people.as_ref().is_none_or(|people| people.user(user).is_some())),
                did_you_mean: near.first().cloned(),
                near,
                unendable: self.unendable(&revocation).await,
                ..BlockInfo::unblocked(user.clone(), state.access().blocked().contains(user))
            };

            let requests = people.iter().flat_map(|people| requests_of_block(people, user));
            blocks.push(PreparedBlock { info, requests: requests.collect() });
        }
        blocks
    }

    /// Adds the verdicts to `blocks` that are recorded.
    pub async fn judge_blocks(
        &self,
        blocks: &mut [BlockInfo],
        deadline: Instant,
    ) -> Result<(), ServiceError> {
        let position = self.recorded_position();
        let users: Vec<_> = blocks.iter().map(|info| Judged::User(info.user.clone())).collect();
        let since = blocks.first().and_then(|info| info.since);
        let judgment = self.settle(&users, since, deadline).await?;

        let judged = judgment.cases.iter().zip(judgment.verdicts());
        for (info, (case, judged)) in blocks.iter_mut().zip(judged) {
            if let Some(user) = case.subject.user() {
                add_other_nodes(info, user);
            }
            (info.verdict, info.summary) = (Some(judged.verdict), Some(judged.summary));
            (info.open_ways, info.doubts) = (judged.open_ways, judged.doubts);
            (info.pki_certificate, info.position) = (judged.pki_certificate, position);
        }
        Ok(())
    }

    /// Returns the verdict about `device`, whose revocation was recorded at or after `since`.
    pub async fn judge_revoked_device(
        &self,
        device: &Device,
        since: Option<u64>,
        deadline: Instant,
    ) -> Result<DeviceRevocation, ServiceError> {
        let position = self.recorded_position();
        let judged = [Judged::Device(device.user.clone(), device.id)];
        let mut done = DeviceRevocation {
            device: device.name(),
            user: device.user.clone(),
            since,
            position,
            links: Vec::new(),
            replaced_by: device.replaced_by(),
            open_ways: Vec::new(),
            doubts: Vec::new(),
            verdict: None,
            summary: None,
        };
        if let Some(judged) = self.verdicts(&judged, since, deadline).await?.verdicts.pop() {
            (done.verdict, done.summary) = (Some(judged.verdict), Some(judged.summary));
            (done.open_ways, done.doubts) = (judged.open_ways, judged.doubts);
        }
        Ok(done)
    }

    fn last_day(&self, user: &UserName) -> Option<LastDay> {
        self.state().registry().user(user)?.last_day
    }

    /// Returns the change that confirms the last day of `user`, if that waits for a confirmation.
    pub fn prepare_last_day(&self, people: &People, user: &UserName) -> Option<RegistryChange> {
        let LastDay { until, .. } =
            self.last_day(user).filter(|day| day.state == LastDayState::Held)?;
        let certificates = pki_certificates(people, user);
        Some(RegistryChange::EnforceLastDay {
            user: user.clone(),
            until,
            is_confirmed: true,
            certificates,
        })
    }

    /// Returns the verdicts about those `users` whose last day has taken effect.
    pub async fn judge_last_days(
        &self,
        mut users: Vec<UserName>,
        since: Option<u64>,
        deadline: Instant,
    ) -> Result<LastDayConfirmation, ServiceError> {
        users.retain(|user| {
            self.last_day(user).is_some_and(|day| day.state == LastDayState::Enforced)
        });
        let position = self.recorded_position();
        let judged: Vec<_> = users.iter().cloned().map(Judged::User).collect();
        let verdicts = self.verdicts(&judged, since, deadline).await?.verdicts;
        let users = users.into_iter().zip(verdicts).map(|(user, it)| UserAccess::judged(user, it));
        Ok(LastDayConfirmation { users: users.collect(), position, since })
    }

    fn recorded_position(&self) -> Option<u64> {
        self.coordinator.revoked_position().map(|position| position.0)
    }
}

/// Adds to `info` that another node knows the name, or the user who was meant.
fn add_other_nodes(info: &mut BlockInfo, user: &JudgedUser) {
    if user.is_known {
        info.known = Some(true);
        // A node lists near users in a verdict only if it does not know the name.
        if !user.near.is_empty() {
            info.near.clear();
        }
    } else if let Some(meant) = user.related.first().or(user.mistyped.as_ref())
        && !info.near.contains(meant)
    {
        info.near.push(meant.clone());
    }
    info.did_you_mean = info.near.first().cloned();
}
