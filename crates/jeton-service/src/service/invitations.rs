//! Notes expired invitations before the ledger forgets their links.

use std::time::Duration;

use jeton_access::people::invitation::has_unnoted_links;
use tokio::time::sleep;

use super::{Service, ServiceError};

/// The ledger keeps an expired link for at least a day, so an hourly pass misses none.
const PASS_EVERY: Duration = Duration::from_hours(1);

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
                    tracing::debug!(%error, "cannot note expired invitations");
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
        if has_unnoted_links(&state, self.now()) {
            let mut notes = self.people().await?.unnoted_invitations(&state);
            notes.truncate(NOTES_MAX);
            self.ledger.register(notes).await?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use jeton_access::access::test_support::{FixedMembers, Site};
    use jeton_access::people::test_support::{Office, user};
    use jeton_ledger::{Ledger as _, Note};
    use tokio::time::timeout;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn notes_an_expired_invitation_soon_after_the_node_is_ready() {
        let site = Site::new();
        let (ledger, cluster) = (site.ledger.clone(), Arc::new(FixedMembers::default()));
        let service =
            Service::new(site.redeemer(), ledger, cluster, Arc::default(), Arc::default(), None);
        let link = Office::new().link("carol", None);
        site.ledger.record(link.clone(), Note::default()).await.unwrap();
        site.clock.set(link.expires_at);

        let mut task = Box::pin(service.keep_invitations());
        for (cut_off_s, is_noted) in [(60, false), (0, true)] {
            *site.ledger.cut_off.lock().unwrap() = Duration::from_secs(cut_off_s);
            timeout(Duration::from_secs(10), &mut task).await.unwrap_err();
            let state = site.ledger.copy().state;
            let noted_at = state.registry().user(&user("carol")).and_then(|it| it.invited_at);
            assert_eq!(noted_at.is_some(), is_noted);
        }
    }
}
