//! Who was admitted. Only this directory can create an [`Operator`].

use std::fmt::Debug;
use std::net::IpAddr;
use std::sync::Arc;

use jeton_access::activity::{AccessEvent, Activity, Event, EventKind, OperatorAction};
use jeton_core::token::{AdminRole, KeyId, TrustedKeys as _, UnixSeconds, UserName, VerifiedToken};
use jeton_ledger::Ledger;
use jeton_redeem::KeyStore;

/// An admitted operator. Only `AdminListener::enter` creates one, after it has checked the admin
/// token or the session.
#[derive(Clone, Debug)]
pub struct Operator {
    /// `None` for an operator who has signed in with a company account.
    pub(super) token: Option<Arc<VerifiedToken>>,
    pub(super) ledger: Arc<dyn Ledger>,
    pub(super) holder: Holder,
    pub(super) client: IpAddr,
    pub(super) keys: Arc<KeyStore>,
    pub(super) activity: Arc<Activity>,
    /// The user whom the operator's actions are about.
    pub(super) user: Option<UserName>,
    /// The change of access that the operator is making.
    pub(super) access: Option<Box<AccessEvent>>,
}

/// The holder of an admin token, or of a company account.
#[derive(Clone, Debug)]
pub(in crate::listeners::admin) struct Holder {
    pub(in crate::listeners::admin) name: UserName,
    pub(in crate::listeners::admin) role: AdminRole,
    /// The first moment at which the token or the session is no longer valid.
    pub(in crate::listeners::admin) expires_at: UnixSeconds,
}

/// An operator who may see the state of the nodes and nothing else, because this node may not know
/// the latest revocations. Only `enter_to_look` and `sign_in` create one.
#[derive(Debug)]
pub(in crate::listeners::admin) struct StaleViewer(pub(super) Operator);

impl StaleViewer {
    pub(in crate::listeners::admin) const fn holder(&self) -> &Holder {
        self.0.holder()
    }

    /// Records an action of the holder.
    pub(in crate::listeners::admin) fn did(&self, what: &str) {
        self.0.did(what);
    }
}

impl From<Operator> for StaleViewer {
    fn from(operator: Operator) -> Self {
        Self(operator)
    }
}

impl Operator {
    pub(in crate::listeners::admin) const fn holder(&self) -> &Holder {
        &self.holder
    }

    /// Returns the key that has signed the admin token; `None` for a company account.
    pub(in crate::listeners::admin) fn key_id(&self) -> Option<KeyId> {
        Some(self.token.as_ref()?.id().key_id)
    }

    /// Returns `true` while the key of the token is trusted, and this node knows of no revocation.
    /// The token may have expired: one of the command line lives for a minute.
    pub(crate) fn is_trusted(&self) -> bool {
        let Some(token) = &self.token else { return false };
        self.keys.keyring().find(token.id().key_id).is_some()
            && self.ledger.last_known_standing(token).is_ok_and(|standing| !standing.revoked)
    }

    /// Returns the operator for an action that belongs to the activity of `user`.
    pub(in crate::listeners::admin) fn about(self, user: &UserName) -> Self {
        Self { user: Some(user.clone()), ..self }
    }

    /// Returns the operator for an action that a restore has to repeat.
    pub(in crate::listeners::admin) fn changing(self, access: AccessEvent) -> Self {
        Self { access: Some(Box::new(access)), ..self }
    }

    /// Records an action of the operator.
    pub(crate) fn did(&self, did: impl Into<OperatorAction>) {
        let did = did.into();
        let Holder { name, role, .. } = &self.holder;
        // As a debug value, the name cannot be mistaken for other fields.
        tracing::info!(target: "jeton::audit", operator = ?name.as_str(), %role, did = did.to_string());
        let operator = name.clone();
        let role = *role;
        let kind = EventKind::Operation { operator, role, user: self.user.clone(), did };
        let event = Event::new(self.ledger.now(), Some(self.client), kind);
        self.activity.record(Event { access: self.access.clone(), ..event });
    }
}
