//! Notes expired invitations before the ledger forgets their links.

use std::time::Duration;

use jeton_ledger::StateVersion;
use tokio::time::sleep;

use super::{Service, ServiceError};
use crate::people::invitation::{has_unnoted_links, placeholder_removals};

const LOG_TARGET: &str = "jeton::node::people_watch";

/// The ledger keeps an expired link for at least a day, so an hourly pass misses none.
const PASS_EVERY: Duration = Duration::from_secs(3_600);

/// The pause before the first pass. It doubles after each failure, up to [`PASS_EVERY`].
const FIRST_PAUSE: Duration = Duration::from_secs(1);

/// The most invitations that one pass notes, because each is a write to the ledger.
const NOTES_MAX: usize = 10_000;

impl Service {
    /// Notes expired invitations at the start, and then every hour. Never returns.
    pub(crate) async fn keep_invitations(&self) {
        let mut pause = FIRST_PAUSE;
        loop {
            sleep(pause).await;
            pause = match self.note_expired_invitations().await {
                Ok(()) => PASS_EVERY,
                Err(error) => {
                    tracing::debug!(target: LOG_TARGET, %error, "cannot note expired invitations");
                    (pause * 2).min(PASS_EVERY)
                }
            };
        }
    }

    pub(crate) async fn note_expired_invitations(&self) -> Result<(), ServiceError> {
        // A node that has just started may not have applied its log yet.
        if self.ledger.status().ready.is_err() {
            return Err(ServiceError::behind());
        }
        let state = self.ledger.copy().state;
        if state.version() < StateVersion::REGISTRY {
            return Ok(());
        }
        if has_unnoted_links(&state, self.now()) {
            let mut notes = self.people().await?.unnoted_invitations(&state);
            notes.truncate(NOTES_MAX);
            self.ledger.register(notes).await?;
        }
        // This also completes a pass that was interrupted.
        Ok(self.ledger.register(placeholder_removals(&self.ledger.copy().state)).await?)
    }
}
