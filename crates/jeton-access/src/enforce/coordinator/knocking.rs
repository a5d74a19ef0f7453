//! Has the prober knock at the addresses in the profiles, because only root may start the test client.

use std::sync::atomic::Ordering;
use std::time::Duration;

use jeton_api::json::probe::ProbeJob;
use jeton_core::os::random;
use jeton_core::token::{ProfileKind, UserName};
use jeton_openvpn::client::VpnAddress;
use jeton_openvpn::probe::ServerLocation;
use jeton_openvpn::probe::knock::KnockResult;
use tokio::time::timeout;

use super::state::Coordinator;

/// After how long a job without a result counts as lost.
const LOST_AFTER: Duration = Duration::from_secs(15);

impl Coordinator {
    /// Returns which of the `addresses` answer a client with the profile of `sample`, or nothing if
    /// this machine cannot try. Repeats the last results if it is asked too often.
    pub async fn knock(
        &self,
        sample: &(UserName, ProfileKind),
        addresses: Vec<VpnAddress>,
    ) -> Vec<KnockResult> {
        let Some(job) = self.knock_job(sample, addresses) else { return Vec::new() };
        if let Some(results) = self.knocks.lock().results_to_reuse() {
            return results;
        }
        let results = self.knocks.lock().offer(job);
        self.work.announce();
        timeout(LOST_AFTER, results).await.ok().and_then(Result::ok).unwrap_or_default()
    }

    fn knock_job(
        &self,
        (user, kind): &(UserName, ProfileKind),
        knock_at: Vec<VpnAddress>,
    ) -> Option<ProbeJob> {
        if !self.allows_probes.load(Ordering::Relaxed) {
            return None;
        }
        Some(ProbeJob {
            server: "profiles".parse().ok()?,
            id: u64::from_be_bytes(random::bytes().ok()?),
            location: ServerLocation::default(),
            profiles: self.keyless_profile(user, *kind)?,
            remotes: None,
            knock_at,
        })
    }
}
