//! Revokes the devices of a user when the last day of access has passed.

use std::time::Duration;

use jeton_core::token::{UnixSeconds, UserName};
use jeton_ledger::{LastDay, LastDayState, RegistryChange, WatchTopic};
use jeton_net::wake;
use tokio::time::sleep;

use crate::access::decide::due::{due_last_days, pending_last_days};
use crate::access::decide::files::pki_certificates;
use crate::access::state::Access;
use crate::error::ServiceError;
use crate::people::{ViewOf, ViewScope};

/// How long to pause if the ledger has not followed. Its time may be behind this node's clock.
const RETRY_AFTER: Duration = Duration::from_secs(3);

impl Access {
    /// Acts on each last day of access when it comes. Never returns.
    pub async fn enforce_last_days(&self) {
        let mut changes = self.ledger.watch(WatchTopic::Access);
        loop {
            let (state, time) = (self.state(), self.ledger.time());
            let due = due_last_days(&state, time.earliest);
            if due.is_empty() {
                let pause = match pending_last_days(&state).map(|(_, until)| until).min() {
                    // No event says when the ledger begins to trust the clock by itself.
                    Some(until) if until <= time.latest => RETRY_AFTER,
                    Some(until) => wake::pause_until(until, time.latest),
                    None => Duration::MAX,
                };
                drop(state);
                wake::changed(&mut changes, pause).await;
                continue;
            }

            drop(state);
            if !self.ledger.status().can_revoke() {
                sleep(wake::POLL).await;
                continue;
            }
            if let Err(error) = self.enforce_due(&due).await {
                tracing::warn!(
                    %error, "cannot act on a last day of access yet"
                );
            }
            if due_last_days(&self.state(), self.ledger.time().earliest) == due {
                sleep(RETRY_AFTER).await;
            }
        }
    }

    async fn enforce_due(&self, due: &[(UserName, UnixSeconds)]) -> Result<(), ServiceError> {
        // Profiles that cannot be read must not keep jeton's own devices working.
        let of = ViewOf::users(due.iter().map(|(user, _)| user));
        let people = self.view(ViewScope::Everything, of).await.ok();
        let changes = due.iter().map(|(user, until)| RegistryChange::EnforceLastDay {
            user: user.clone(),
            until: *until,
            is_confirmed: false,
            certificates: people.iter().flat_map(|people| pki_certificates(people, user)).collect(),
        });
        self.ledger.register(changes.collect()).await?;

        let state = self.state();
        for (user, until) in due {
            let day = state.registry().user(user).and_then(|settings| settings.last_day);
            if day == Some(LastDay { until: *until, state: LastDayState::Enforced }) {
                self.record_own_action(
                    Some(user),
                    if self.has_appliance() {
                        format!("stopped the links of {user}: the last day ended at {until}")
                    } else {
                        format!("revoked the devices of {user}: access ended at {until}")
                    },
                );
            }
        }
        Ok(())
    }
}
