//! Revokes the devices of a user when the last day of access has passed.

use std::time::Duration;

use jeton_core::token::{AdminRole, UnixSeconds, UserName};
use jeton_ledger::{LastDay, LastDayState, RegistryChange};
use tokio::time::sleep;

use super::access_view::pki_certificates;
use crate::activity::{Event, EventKind};
use crate::service::{Service, ServiceError};

const LOG_TARGET: &str = "jeton::admin::access::last_day";

const LOOK_EVERY: Duration = Duration::from_millis(500);

/// How long to pause if the ledger has not followed. Its time may be behind this node's clock.
const RETRY_AFTER: Duration = Duration::from_secs(3);

impl Service {
    /// Acts on each last day of access when it comes. Never returns.
    pub(crate) async fn enforce_last_days(&self) {
        loop {
            sleep(LOOK_EVERY).await;
            let due = self.due_last_days();
            if due.is_empty() || self.ledger.status().ready.is_err() {
                continue;
            }
            if let Err(error) = self.enforce_due(&due).await {
                tracing::warn!(
                    target: LOG_TARGET,
                    %error, "cannot act on a last day of access yet"
                );
            }
            if self.due_last_days() == due {
                sleep(RETRY_AFTER).await;
            }
        }
    }

    fn due_last_days(&self) -> Vec<(UserName, UnixSeconds)> {
        let now = self.ledger.time().earliest;
        let state = self.ledger.copy().state;
        let days = state.registry().last_days();
        days.filter(|(_, day)| day.state == LastDayState::Pending && day.until <= now)
            .map(|(user, day)| (user.clone(), day.until))
            .collect()
    }

    async fn enforce_due(&self, due: &[(UserName, UnixSeconds)]) -> Result<(), ServiceError> {
        // Profiles that cannot be read must not keep jeton's own devices working.
        let users: Vec<_> = due.iter().map(|(user, _)| user.clone()).collect();
        let people = self.people_around(&users).await.ok();
        let changes = due.iter().map(|(user, until)| RegistryChange::EnforceLastDay {
            user: user.clone(),
            until: *until,
            is_confirmed: false,
            certificates: people.iter().flat_map(|people| pki_certificates(people, user)).collect(),
        });
        self.ledger.register(changes.collect()).await?;

        let state = self.ledger.copy().state;
        for (user, until) in due {
            let day = state.registry().user(user).and_then(|settings| settings.last_day);
            if day == Some(LastDay { until: *until, state: LastDayState::Enforced }) {
                self.record_own_action(
                    user,
                    format!("revoked the devices of {user}: access ended at {until}"),
                );
            }
        }
        Ok(())
    }

    pub(super) fn record_own_action(&self, user: &UserName, did: String) {
        let Ok(operator) = UserName::new("jeton") else { return };
        let role = AdminRole::Admin;
        tracing::info!(target: "jeton::audit", operator = ?operator.as_str(), %role, did);
        let kind = EventKind::Operation { operator, role, user: Some(user.clone()), did };
        self.activity.record(Event::new(self.now(), None, kind));
    }
}
