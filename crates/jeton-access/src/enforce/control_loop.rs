//! The enforcement loop: fetches the desired state, applies it, and reports what is in effect.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};
use std::{mem, thread};

use jeton_api::json::enforcement::{
    AdoptionRequest, DesiredState, DesiredStateQuery, EnforcementReport, ServerFacts,
};
use jeton_core::failure::Failure;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::token::UnixSeconds;
use jeton_ledger::{Checkpoint, RevocationPosition};
use jeton_net::wake::{POLL, RECHECK, SLOW_RECHECK, Waiter};
use jeton_openvpn::server::{ManagementSettings, ServerFaultKind};
use parking_lot::Mutex;
use tokio::sync::watch;

/// How long to wait before a request to a node or a management socket is repeated.
pub(super) const RETRY_AFTER: Duration = Duration::from_secs(1);

/// After how long a report is repeated although nothing has changed. It goes out with the next
/// re-check, so every ten seconds.
const REPORT_EVERY: Duration = Duration::from_secs(9);

/// The paths that enforcement needs. They come from the command line or from `jeton.toml`, never
/// from the answer of a node.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct EnforcementSettings {
    /// The certificate of jeton's CA, if each device has a certificate.
    pub ca_cert: Option<PathBuf>,
    /// The configuration files of all VPN servers on this machine. They may share a CRL file.
    pub servers: Vec<PathBuf>,
    /// The PKIs that the settings name. Only the remedies for a server's faults refer to them.
    pub named_pkis: Vec<PathBuf>,
    /// The file to which a node on this machine writes the gate's rules: `gate.rules`.
    pub node_rules: Option<PathBuf>,
    /// Whether the node is on another machine. Such a node adopts no rules, which are unsigned.
    pub is_remote: bool,
    /// The management sockets to use in place of the servers' own.
    pub management: ManagementSettings,
}

/// Where the desired state comes from, and where the reports go.
pub trait StateSource: Sync {
    /// Returns the current settings.
    fn settings(&self) -> EnforcementSettings;

    /// Returns the desired state, or `None` if the version in `query` is still current.
    fn desired_state(&self, query: &DesiredStateQuery) -> Result<Option<DesiredState>, Failure>;

    /// Has the ledger adopt revocations that it has lost. A read-only source ignores them.
    fn adopt(&self, _request: &AdoptionRequest) -> Result<(), Failure> {
        Ok(())
    }

    /// Delivers a report. A read-only source ignores it.
    fn report(&self, _report: &EnforcementReport) -> Result<ReportDelivery, Failure> {
        Ok(ReportDelivery::Done)
    }

    /// Returns how often to ask a source that cannot announce its changes.
    fn poll_interval(&self) -> Option<Duration> {
        None
    }

    /// Returns `true` while the loop must leave its target alone.
    fn is_paused(&self) -> bool {
        false
    }
}

/// What a source did with a report.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum ReportDelivery {
    Done,
    /// The loop is to offer the report again in a second.
    Postponed,
    /// The report is stored. The server has accepted revoked devices for a while, so the devices
    /// that were revoked after this position have to be disconnected again.
    DisconnectSince(RevocationPosition),
}

impl From<Option<RevocationPosition>> for ReportDelivery {
    fn from(disconnect_since: Option<RevocationPosition>) -> Self {
        disconnect_since.map_or(Self::Done, Self::DisconnectSince)
    }
}

/// What the loop keeps current: a whole VPN server, or one file.
pub trait EnforcementTarget: Send {
    /// Returns the name in reports.
    fn name(&self) -> String;

    /// Takes the current settings, before each round.
    fn configure(&mut self, _settings: &EnforcementSettings) {}

    /// Returns the position up to which revoked devices were disconnected.
    fn disconnected_until(&self) -> RevocationPosition {
        RevocationPosition::default()
    }

    /// Returns the checkpoint that came with the last revocation.
    fn checkpoint(&self) -> Option<Checkpoint> {
        None
    }

    /// Has the next round disconnect the devices that were revoked after `position`.
    fn disconnect_again(&mut self, _position: RevocationPosition) {}

    /// Has the next round check what no event announces, such as a new process of the server.
    fn recheck(&mut self) {}

    /// Returns `true` while work is left that has to be tried again soon.
    fn has_work_left(&self) -> bool {
        false
    }

    /// Restores what another program has removed from the files. This needs no node.
    fn restore(&mut self, now: UnixSeconds);

    /// Applies `desired`, and returns what is in effect afterwards.
    fn apply(&mut self, desired: &DesiredState, now: UnixSeconds) -> ServerFacts;

    /// Returns the revocations that the files have and the last desired state lacked.
    fn lost_revocations(&self, now: UnixSeconds) -> Option<AdoptionRequest>;
}

/// Keeps one target current.
pub struct EnforcementLoop<'a, S, T> {
    source: &'a S,
    /// Shared with the thread that restores the files.
    target: Arc<Mutex<T>>,
    desired: Option<DesiredState>,
    /// The target's position after the last round.
    disconnected_until: RevocationPosition,
    /// The last report that was sent, and when to send it again.
    last_report: Option<(EnforcementReport, Instant)>,
    /// Whether the source has not taken that report.
    is_report_pending: bool,
    last_adoption: Option<Instant>,
    /// Tells the thread that restores the files that the target may have other files now.
    configured: watch::Sender<u64>,
}

impl<'a, S: StateSource, T: EnforcementTarget> EnforcementLoop<'a, S, T> {
    pub fn new(source: &'a S, target: T) -> Self {
        Self {
            source,
            target: Arc::new(Mutex::new(target)),
            desired: None,
            disconnected_until: RevocationPosition::default(),
            last_report: None,
            is_report_pending: false,
            last_adoption: None,
            configured: watch::Sender::default(),
        }
    }

    /// Runs a round whenever the source or a file may have changed, until `waiter` is stopped, and
    /// passes each result to `observe`. A second thread restores the files, because a node may take
    /// long to answer.
    pub fn run(
        mut self,
        mut waiter: Waiter,
        mut observe: impl FnMut(Result<EnforcementReport, Failure>),
    ) {
        let (source, target) = (self.source, Arc::clone(&self.target));
        let restorer = waiter.sibling(self.configured.subscribe());
        thread::scope(|scope| {
            scope.spawn(|| keep_restored(source, &target, restorer));

            let mut recheck_at = Instant::now() + RECHECK;
            let mut must_recheck = false;
            while !waiter.is_stopped() {
                if recheck_at <= Instant::now() {
                    recheck_at = Instant::now() + RECHECK;
                    must_recheck = true;
                }
                let result = waiter.watch(|| {
                    if source.is_paused() {
                        return None;
                    }
                    if mem::take(&mut must_recheck) {
                        self.target.lock().recheck();
                    }
                    Some(self.round())
                });
                let must_retry = result.as_ref().is_some_and(|result| self.must_retry(result));
                if let Some(result) = result {
                    observe(result);
                }

                match source.poll_interval() {
                    Some(interval) => waiter.sleep(interval),
                    None if must_retry => waiter.wait(POLL),
                    None => waiter.wait(recheck_at.saturating_duration_since(Instant::now())),
                }
            }
        });
    }

    /// Returns `true` if the round with this `result` has left work whose time no event will announce.
    fn must_retry(&self, result: &Result<EnforcementReport, Failure>) -> bool {
        let Ok(report) = result else { return true };
        let target = self.target.lock();
        report.facts.fault.as_ref().is_some_and(|fault| fault.kind == ServerFaultKind::Passing)
            || self.is_report_pending
            || target.has_work_left()
            || target.disconnected_until() != self.disconnected_until
    }

    /// Fetches the desired state, applies it, and returns what is in effect. Fails if the source
    /// does; a fault of the target is part of the report.
    pub fn round(&mut self) -> Result<EnforcementReport, Failure> {
        let desired = self.fetch()?;

        let mut target = self.target.lock();
        let now = SystemClock.now();
        let facts = target.apply(&desired, now);
        let report = EnforcementReport { server: target.name(), position: desired.position, facts };
        let lost = target.lost_revocations(now);
        self.disconnected_until = target.disconnected_until();
        self.desired = Some(desired);
        drop(target);

        // The report is sent even if the adoption fails: it has the fault that explains the loss.
        let adopted = lost.map_or(Ok(()), |request| self.adopt_if_due(&request));
        self.report_if_due(&report)?;
        adopted?;
        Ok(report)
    }

    fn fetch(&mut self) -> Result<DesiredState, Failure> {
        let settings = self.source.settings();
        let mut target = self.target.lock();
        target.configure(&settings);
        let (disconnected_until, checkpoint) = (target.disconnected_until(), target.checkpoint());
        drop(target);
        self.configured.send_replace(0);

        // A desired state names the users since one position, so it is useless for another.
        if disconnected_until != self.disconnected_until {
            self.desired = None;
        }
        let has = self.desired.as_ref().map(|desired| desired.version.clone());

        match self.source.desired_state(&DesiredStateQuery { has, disconnected_until, checkpoint })
        {
            Ok(Some(desired)) => Ok(desired),
            Ok(None) => self.desired.take().ok_or_else(|| {
                Failure::say(
                    "the jeton service did not report what is revoked",
                    "see the log of jeton",
                )
            }),
            Err(failure) => {
                // The next node that answers may have been restored, and then lacks the report.
                self.last_report = None;
                self.target.lock().restore(SystemClock.now());
                Err(failure)
            }
        }
    }

    fn adopt_if_due(&mut self, request: &AdoptionRequest) -> Result<(), Failure> {
        if self.last_adoption.is_some_and(|at| at.elapsed() < RETRY_AFTER) {
            return Ok(());
        }
        self.last_adoption = Some(Instant::now());
        self.source.adopt(request)
    }

    fn report_if_due(&mut self, report: &EnforcementReport) -> Result<(), Failure> {
        if let Some((last, due)) = &self.last_report
            && last == report
            && Instant::now() < *due
        {
            return Ok(());
        }

        let delivery = self.source.report(report);
        let pause = match delivery {
            Ok(ReportDelivery::Done) => REPORT_EVERY,
            Ok(ReportDelivery::DisconnectSince(position)) => {
                self.target.lock().disconnect_again(position);
                REPORT_EVERY
            }
            Ok(ReportDelivery::Postponed) | Err(_) => RETRY_AFTER,
        };
        self.is_report_pending = pause == RETRY_AFTER;
        self.last_report = Some((report.clone(), Instant::now() + pause));
        delivery.map(drop)
    }
}

/// Restores the files of `target` whenever one changes, until `waiter` is stopped.
fn keep_restored(
    source: &impl StateSource,
    target: &Mutex<impl EnforcementTarget>,
    mut waiter: Waiter,
) {
    while !waiter.is_stopped() {
        // Each round wakes this thread, so the longer pauses count only while no round begins.
        let pause = waiter.watch(|| {
            if source.is_paused() {
                return SLOW_RECHECK;
            }
            let mut target = target.lock();
            target.restore(SystemClock.now());
            if target.has_work_left() { POLL } else { RECHECK + POLL }
        });
        waiter.wait(pause);
    }
}

#[cfg(test)]
mod tests {
    use std::mem;

    use super::*;

    /// Is both source and target, and records the calls.
    #[derive(Default)]
    struct Recorder {
        /// The position of the node; `None` while it is down.
        position: Mutex<Option<u64>>,
        disconnected_until: Mutex<RevocationPosition>,
        has_lost: bool,
        disconnect_since: Option<RevocationPosition>,
        calls: Mutex<Vec<&'static str>>,
    }

    impl StateSource for Recorder {
        fn settings(&self) -> EnforcementSettings {
            EnforcementSettings::default()
        }

        fn desired_state(
            &self,
            query: &DesiredStateQuery,
        ) -> Result<Option<DesiredState>, Failure> {
            let position = self.position.lock().ok_or_else(|| Failure::say("down", ""))?;
            let version = position.to_string();
            if query.has.as_ref() == Some(&version) {
                return Ok(None);
            }
            self.calls.lock().push("send");
            Ok(Some(DesiredState {
                version,
                position: RevocationPosition(position),
                ..DesiredState::default()
            }))
        }

        fn adopt(&self, _: &AdoptionRequest) -> Result<(), Failure> {
            self.calls.lock().push("adopt");
            Err(Failure::say("no issuer", ""))
        }

        fn report(&self, _: &EnforcementReport) -> Result<ReportDelivery, Failure> {
            self.calls.lock().push("report");
            Ok(self.disconnect_since.into())
        }
    }

    impl EnforcementTarget for &Recorder {
        fn name(&self) -> String {
            "server.conf".to_owned()
        }

        fn disconnected_until(&self) -> RevocationPosition {
            *self.disconnected_until.lock()
        }

        fn disconnect_again(&mut self, position: RevocationPosition) {
            *self.disconnected_until.lock() = position;
        }

        fn restore(&mut self, _: UnixSeconds) {
            self.calls.lock().push("restore");
        }

        fn apply(&mut self, desired: &DesiredState, _: UnixSeconds) -> ServerFacts {
            self.calls.lock().push("apply");
            *self.disconnected_until.lock() = desired.position;
            ServerFacts::default()
        }

        fn lost_revocations(&self, now: UnixSeconds) -> Option<AdoptionRequest> {
            self.has_lost.then(|| AdoptionRequest { crls: Vec::new(), rules: None, now })
        }
    }

    #[test]
    fn reports_after_each_change_and_each_outage() {
        let recorder = Recorder::default();
        let mut enforcement = EnforcementLoop::new(&recorder, &recorder);
        let mut calls_at = |position: Option<u64>| {
            *recorder.position.lock() = position;
            assert_eq!(enforcement.round().ok().map(|report| report.position.0), position);
            mem::take(&mut *recorder.calls.lock())
        };

        assert_eq!(calls_at(Some(1)), ["send", "apply", "report"]);
        assert_eq!(calls_at(Some(1)), ["apply"]);
        assert_eq!(calls_at(None), ["restore"]);
        assert_eq!(calls_at(Some(1)), ["apply", "report"]);
        assert_eq!(calls_at(Some(2)), ["send", "apply", "report"]);

        // The target has switched to another progress file.
        *recorder.disconnected_until.lock() = RevocationPosition(0);
        assert_eq!(calls_at(Some(2)), ["send", "apply"]);
    }

    #[test]
    fn retries_soon_only_after_an_outage_or_for_another_disconnection() {
        for (position, disconnect_since, must_retry) in [
            (Some(3), None, false),
            (None, None, true),
            (Some(3), Some(RevocationPosition(1)), true),
        ] {
            let recorder =
                Recorder { position: position.into(), disconnect_since, ..Recorder::default() };
            let mut enforcement = EnforcementLoop::new(&recorder, &recorder);
            let result = enforcement.round();
            assert_eq!(enforcement.must_retry(&result), must_retry, "{position:?}");
        }
    }

    #[test]
    fn reports_although_an_adoption_fails() {
        let recorder = Recorder { position: Some(1).into(), has_lost: true, ..Recorder::default() };
        EnforcementLoop::new(&recorder, &recorder).round().unwrap_err();
        assert_eq!(*recorder.calls.lock(), ["send", "apply", "adopt", "report"]);
    }

    #[test]
    fn asks_for_an_adoption_again_only_after_a_pause() {
        let recorder = Recorder { position: Some(1).into(), has_lost: true, ..Recorder::default() };
        let mut enforcement = EnforcementLoop::new(&recorder, &recorder);
        let now = Instant::now();
        for (last, is_asked) in [(now + REPORT_EVERY, false), (now - RETRY_AFTER, true)] {
            enforcement.last_adoption = Some(last);
            assert_eq!(enforcement.round().is_err(), is_asked);
        }
    }

    #[test]
    fn repeats_an_unchanged_report_when_it_is_due() {
        let recorder = Recorder { position: Some(1).into(), ..Recorder::default() };
        let mut enforcement = EnforcementLoop::new(&recorder, &recorder);
        enforcement.round().unwrap();
        enforcement.last_report.as_mut().unwrap().1 = Instant::now();
        enforcement.round().unwrap();
        assert_eq!(*recorder.calls.lock(), ["send", "apply", "report", "apply", "report"]);
    }

    #[test]
    fn fetches_the_users_again_if_the_node_asks_for_another_disconnection() {
        let disconnect_since = Some(RevocationPosition(1));
        let recorder =
            Recorder { position: Some(3).into(), disconnect_since, ..Recorder::default() };
        let mut enforcement = EnforcementLoop::new(&recorder, &recorder);
        enforcement.round().unwrap();
        assert_eq!(*recorder.disconnected_until.lock(), RevocationPosition(1));
        enforcement.round().unwrap();
        assert_eq!(*recorder.calls.lock(), ["send", "apply", "report", "send", "apply"]);
    }
}
