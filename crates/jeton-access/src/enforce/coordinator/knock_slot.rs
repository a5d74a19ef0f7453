//! Holds the knock that waits for the prober, and limits how often there is one.

use std::time::Duration;

use jeton_api::json::probe::ProbeJob;
use jeton_openvpn::probe::knock::KnockResult;
use tokio::sync::oneshot;
use tokio::time::Instant;

/// The average pause between two jobs, and how far a burst of jobs may run ahead of that pace. This
/// allows 12 jobs in any minute.
const PAUSE: Duration = Duration::from_secs(8);
const BURST: Duration = Duration::from_secs(32);

/// The one job that may be under way, and the last results.
#[derive(Debug, Default)]
pub(super) struct KnockSlot {
    waiting: Option<ProbeJob>,
    reply: Option<(u64, oneshot::Sender<Vec<KnockResult>>)>,
    last: Vec<KnockResult>,
    /// When the next job would be due at the average pace.
    due: Option<Instant>,
}

impl KnockSlot {
    /// Returns the last results if another job would exceed the limit.
    pub(super) fn results_to_reuse(&self) -> Option<Vec<KnockResult>> {
        self.due.is_some_and(|due| due > Instant::now() + BURST).then(|| self.last.clone())
    }

    /// Keeps `job` for the prober, and returns the channel for its results.
    pub(super) fn offer(&mut self, job: ProbeJob) -> oneshot::Receiver<Vec<KnockResult>> {
        let (reply, results) = oneshot::channel();
        self.reply = Some((job.id, reply));
        self.waiting = Some(job);
        results
    }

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
