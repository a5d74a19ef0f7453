//! How many users have a certificate that expires soon, for the metrics.

use std::sync::Arc;
use std::time::Duration;

use jeton_core::profile::ProfileError;
use jeton_core::token::{ProfileKind, UserName};
use tokio::task::spawn_blocking;
use tokio::time::{Instant, sleep};

use crate::base::metrics::Metrics;
use crate::redeem::Redeemer;
use crate::service::SOON_S;

/// How long to wait between two counts.
const PERIOD: Duration = Duration::from_secs(3_600);

/// How many times as long as reading a profile took to wait before the next one, because downloads
/// come first.
const REST: u32 = 9;

/// Counts them now and then. Never returns.
pub(super) async fn watch(redeemer: &Arc<Redeemer>, metrics: &Metrics) {
    loop {
        let listing = Arc::clone(redeemer);
        let users = spawn_blocking(move || listing.users()).await;
        let mut expiring = 0;
        for user in users.ok().and_then(Result::ok).unwrap_or_default() {
            let begun = Instant::now();
            let loading = Arc::clone(redeemer);
            let is_expiring = spawn_blocking(move || expires_soon(&loading, &user)).await;
            expiring += i64::from(is_expiring.unwrap_or_default());
            sleep(begun.elapsed() * REST).await;
        }
        metrics.set_expiring_users(expiring);
        sleep(PERIOD).await;
    }
}

fn expires_soon(redeemer: &Redeemer, user: &UserName) -> bool {
    match redeemer.load_profile(user, ProfileKind::UserLocked) {
        Ok(profile) => profile.not_after().is_some_and(|end| end <= redeemer.now().plus(SOON_S)),
        Err(error) => matches!(error, ProfileError::CertificateExpired { .. }),
    }
}
