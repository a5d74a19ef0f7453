//! Says what a VPN server has to refuse, and adopts the revocations that only the server still has.

use std::collections::BTreeSet;
use std::fmt::Display;
use std::sync::Arc;

use jeton_api::json::enforcement::{AdoptionRequest, DesiredState, DesiredStateQuery, RevokedBy};
use jeton_api::json::servers::MachineName;
use jeton_core::text::hex;
use jeton_core::text::plain_text::error_chain;
use jeton_ledger::RevocationPosition;
use jeton_redeem::issuing::{self, IssuingError};
use sha2::{Digest as _, Sha256};

use super::error::EnforcementError;
use super::state::{Coordinator, LastDigest};
use crate::people::must_be_out;

/// What a desired state is needed for.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum StateScope {
    /// A whole VPN server.
    Server,
    /// The file `gate.crl`.
    Crl,
    /// The file `gate.rules`, which must not wait for an issuer.
    Rules,
}

impl Coordinator {
    /// Returns what a server has to refuse, or `None` if the version in `query` is current. Fails
    /// if this node may have missed a revocation.
    pub async fn desired_state(
        &self,
        query: &DesiredStateQuery,
        scope: StateScope,
    ) -> Result<Option<DesiredState>, EnforcementError> {
        if let (Some(guard), Some(checkpoint)) = (self.rollback.get(), query.checkpoint) {
            guard.examine(checkpoint, "a VPN server");
        }

        // The order is freshness, state, CRL: each is then at least as new as the one before.
        if self.ledger.status().staleness.is_stale() {
            return Err(EnforcementError::Issuing(IssuingError::Stale));
        }
        let state = self.ledger.copy().state;
        let revoked_by = self.revoked_by(scope);
        let mut crl = None;
        let mut crl_error = None;
        if revoked_by == RevokedBy::Certificate {
            match self.issuing.crl_for_writer().await {
                Ok(pem) => crl = Some(pem),
                Err(error) => crl_error = Some(error_chain(&error)),
            }
        }

        let revocations = state.access();
        let position = revocations.position();
        let rules_digest = digest(&self.rules_digest, state.download_rules());
        let crl_digest = crl.as_ref().map(|crl| digest(&self.crl_digest, crl)).unwrap_or_default();
        let version = format!("{} {revoked_by:?} {rules_digest}{crl_digest}", position.0);
        if query.has.as_ref() == Some(&version) {
            return Ok(None);
        }

        // A position that is ahead of the ledger dates from before a restore.
        let since = if query.disconnected_until <= position {
            query.disconnected_until
        } else {
            RevocationPosition::default()
        };
        let users: BTreeSet<_> =
            revocations.users_since(since).map(|(user, _)| user.clone()).collect();
        let shut_out = users.iter().filter(|user| must_be_out(&state, user)).cloned().collect();
        Ok(Some(DesiredState {
            version,
            position,
            checkpoint: self.rollback.get().map(|guard| guard.checkpoint()),
            revoked_by,
            crl: crl.as_deref().map(str::to_owned),
            crl_error,
            rules: state.download_rules().to_string(),
            users,
            shut_out,
            has_unknown_users: revocations.has_unknown_since(since),
        }))
    }

    fn revoked_by(&self, scope: StateScope) -> RevokedBy {
        match scope {
            StateScope::Crl => RevokedBy::Certificate,
            StateScope::Rules => RevokedBy::TlsKey,
            StateScope::Server if self.profiles.serves_any_user() => RevokedBy::Certificate,
            StateScope::Server if self.profiles.has_download_keys() => RevokedBy::TlsKey,
            StateScope::Server => RevokedBy::Nothing,
        }
    }

    /// Adds to the ledger what a server refuses already. Of another `machine`, only the CRLs count,
    /// which are signed. With rules, its credential could revoke any device.
    pub async fn adopt(
        &self,
        machine: Option<&MachineName>,
        request: &AdoptionRequest,
    ) -> Result<(), EnforcementError> {
        if machine.is_none()
            && let Some(rules) = &request.rules
            && let Ok(rules) = rules.parse()
        {
            issuing::adopt_rules(&*self.ledger, &rules).await.map_err(EnforcementError::Issuing)?;
        }

        if !request.crls.is_empty() {
            let crls = request.crls.concat();
            let adopted = self.issuing.take_back(&crls, request.now).await;
            adopted.map_err(EnforcementError::Issuing)?;
        }
        Ok(())
    }
}

/// Returns the digest of `value`, which is computed only if `last` is for another value.
fn digest<T: Display + ?Sized>(last: &LastDigest<T>, value: &Arc<T>) -> String {
    let mut last = last.lock();
    if let Some((hashed, digest)) = &*last
        && Arc::ptr_eq(hashed, value)
    {
        return digest.clone();
    }

    let digest = hex::lower(&Sha256::digest(value.to_string()));
    *last = Some((Arc::clone(value), digest.clone()));
    digest
}
