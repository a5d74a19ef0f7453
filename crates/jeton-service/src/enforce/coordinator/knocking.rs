//! Has the prober knock at the addresses in the profiles, because only root may start the test client.

use std::sync::atomic::Ordering;
use std::time::Duration;

use jeton_core::os::random;
use jeton_core::token::{ProfileKind, UserName};
use jeton_openvpn::client::VpnAddress;
use jeton_openvpn::probe::ServerLocation;
use jeton_openvpn::probe::knock::KnockResult;
use tokio::sync::oneshot;
use tokio::time::{Instant, timeout};

use super::state::Coordinator;
use crate::api::probe::ProbeJob;

/// After how long a job without a result counts as lost.
const LOST_AFTER: Duration = Duration::from_secs(15);

/// The average pause between two jobs, and how far a burst of jobs may run ahead of that pace. This
/// allows 12 jobs in any minute.
const PAUSE: Duration = Duration::from_secs(8);
const BURST: Duration = Duration::from_secs(32);

/// The one job that may be under way, and the last results.
#[derive(Debug, Default)]
pub(super) struct Knocks {
    waiting: Option<ProbeJob>,
    reply: Option<(u64, oneshot::Sender<Vec<KnockResult>>)>,
    last: Vec<KnockResult>,
    /// When the next job would be due at the average pace.
    due: Option<Instant>,
}

impl Knocks {
    /// Returns the waiting job for a prober that `can_knock`, and otherwise cancels it.
    pub(super) fn take_job(&mut self, can_knock: bool) -> Option<ProbeJob> {
        let job = self.waiting.take()?;
        if !can_knock {
            self.reply = None;
        }
        can_knock.then_some(job)
    }

    /// Passes on the `results` of the job `id`. Returns `false` if no such job is under way.
    pub(super) fn finish(&mut self, id: u64, results: Vec<KnockResult>) -> bool {
        let Some((_, reply)) = self.reply.take_if(|(own, _)| *own == id) else { return false };
        let now = Instant::now();
        self.due = Some(self.due.map_or(now, |due| due.max(now)) + PAUSE);
        self.last.clone_from(&results);
        // The check may have given up.
        let _ = reply.send(results);
        true
    }
}

impl Coordinator {
    /// Returns which of the `addresses` answer a client with the profile of `sample`, or nothing if
    /// this machine cannot try. Repeats the last results if it is asked too often.
    pub(crate) async fn knock(
        &self,
        sample: &(UserName, ProfileKind),
        addresses: Vec<VpnAddress>,
    ) -> Vec<KnockResult> {
        let Some(job) = self.knock_job(sample, addresses) else { return Vec::new() };
        let (reply, results) = oneshot::channel();
        {
            let mut knocks = self.knocks.lock();
            if knocks.due.is_some_and(|due| due > Instant::now() + BURST) {
                return knocks.last.clone();
            }
            knocks.reply = Some((job.id, reply));
            knocks.waiting = Some(job);
        }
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
