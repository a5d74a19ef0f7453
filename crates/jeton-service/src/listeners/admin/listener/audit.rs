//! Carries out each change and records who made it.

use std::fmt::Debug;
use std::future::Future;
use std::sync::Arc;

use jeton_access::activity::{Event, EventFilter, EventKind, OperatorAction};
use jeton_core::token::AdminRole;
use jeton_ledger::{Ledger, LedgerError, Membership, OutcomeUnknown};

use super::{AdminListener, Inviter, Operator};
use crate::listeners::admin::error::AdminError;

/// What an operator can change.
#[derive(Debug)]
pub(in crate::listeners::admin) struct Changeable {
    pub(in crate::listeners::admin) ledger: Arc<dyn Ledger>,
    pub(in crate::listeners::admin) cluster: Arc<dyn Membership>,
    pub(in crate::listeners::admin) inviter: Option<Arc<dyn Inviter>>,
}

impl AdminListener {
    /// Carries out a change and records who made it. Every change at this listener goes through here.
    /// [`Operator::about`] files it under a user.
    ///
    /// It runs as a task of its own: a handler is dropped when its client disconnects, and the
    /// change would then be in no log.
    ///
    /// # Errors
    ///
    /// Returns the error of `change`. If the change may have been made, that is recorded.
    pub(in crate::listeners::admin) async fn change<T, Changed, Failed>(
        &self,
        operator: Operator,
        what: impl Into<OperatorAction>,
        change: impl FnOnce(Changeable) -> Changed,
    ) -> Result<T, AdminError>
    where
        T: Send + 'static,
        Changed: Future<Output = Result<T, Failed>> + Send + 'static,
        Failed: Into<AdminError>,
    {
        self.change_all(vec![(operator, what.into())], change, |_, _| true).await
    }

    /// Does what [`Self::change`] does for one `change` that consists of several `actions`.
    /// `took_effect` says whether the result includes the action with some index.
    pub(in crate::listeners::admin) async fn change_all<T, Changed, Failed>(
        &self,
        actions: Vec<(Operator, impl Into<OperatorAction> + Send + 'static)>,
        change: impl FnOnce(Changeable) -> Changed,
        took_effect: fn(&T, usize) -> bool,
    ) -> Result<T, AdminError>
    where
        T: Send + 'static,
        Changed: Future<Output = Result<T, Failed>> + Send + 'static,
        Failed: Into<AdminError>,
    {
        let changed = change(Changeable {
            ledger: Arc::clone(&self.service.ledger),
            cluster: Arc::clone(&self.service.cluster),
            inviter: self.inviter.clone(),
        });
        let task = tokio::spawn(async move {
            let changed = changed.await.map_err(Into::into);
            for (index, (operator, what)) in actions.into_iter().enumerate() {
                match &changed {
                    Ok(result) if took_effect(result, index) => operator.did(what),
                    Err(error) if error.is_outcome_unknown() => {
                        operator.did(OperatorAction { is_uncertain: true, ..what.into() });
                    }
                    Ok(_) | Err(_) => {}
                }
            }
            changed
        });
        let aborted = |_| LedgerError::OutcomeUnknown(OutcomeUnknown::Aborted);
        task.await.unwrap_or_else(|error| Err(aborted(error).into()))
    }

    /// Returns at most `max` recent events that a `viewer` may see, newest first. Only admins see
    /// the ids of admin tokens, because an id is what a revocation needs. Viewers see no addresses.
    pub(in crate::listeners::admin) fn recent_events(
        &self,
        viewer: AdminRole,
        max: usize,
        filter: &EventFilter,
    ) -> Vec<Event> {
        let may_see = |event: &Event| viewer == AdminRole::Admin || !event.kind.names_admin_token();
        // The tests of `jeton doctor` are listed only under their reserved name.
        let is_listed = |event: &Event| {
            filter.user.is_some() || event.kind.user().is_none_or(|user| !user.is_doctor())
        };

        let mut events = self
            .service
            .activity
            .recent(max, |event| may_see(event) && is_listed(event) && filter.accepts(event));
        if viewer == AdminRole::Viewer {
            for event in &mut events {
                if let EventKind::Operation { did, .. } = &mut event.kind {
                    did.hide_address();
                }
            }
        }
        events
    }
}
