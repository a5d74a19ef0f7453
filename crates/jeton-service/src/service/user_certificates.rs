//! How many users have a certificate that expires soon, for the metrics.

use std::sync::Arc;
use std::time::Duration;

use jeton_core::profile::ProfileError;
use jeton_core::token::{ProfileKind, UnixSeconds, UserName};
use jeton_redeem::ProfileStore;
use tokio::task::spawn_blocking;
use tokio::time::{Instant, sleep};

use super::Service;
use super::lists::SOON_S;

/// How long to wait between two counts.
const PERIOD: Duration = Duration::from_hours(1);

/// How many times as long as reading a profile took to wait before the next one, because downloads
/// come first.
const REST: u32 = 9;

impl Service {
    /// Counts these users now and then. Never returns.
    pub(crate) async fn count_expiring_users(&self) {
        loop {
            let profiles = Arc::clone(&self.redeemer.profiles);
            let users = spawn_blocking(move || profiles.users()).await;
            let mut expiring = 0;
            for user in users.ok().and_then(Result::ok).unwrap_or_default() {
                let begun = Instant::now();
                let profiles = Arc::clone(&self.redeemer.profiles);
                let now = self.now();
                let is_expiring = spawn_blocking(move || expires_soon(&profiles, &user, now)).await;
                expiring += i64::from(is_expiring.unwrap_or_default());
                sleep(begun.elapsed() * REST).await;
            }
            self.metrics.set_expiring_users(expiring);
            sleep(PERIOD).await;
        }
    }
}

fn expires_soon(profiles: &ProfileStore, user: &UserName, now: UnixSeconds) -> bool {
    match profiles.load(user, ProfileKind::UserLocked) {
        Ok(profile) => profile.not_after().is_some_and(|end| end <= now.plus(SOON_S)),
        Err(error) => matches!(error, ProfileError::CertificateExpired { .. }),
    }
}
