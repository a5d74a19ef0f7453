//! Looks at the users and devices after each change: for the findings, for the metrics, and to record
//! who was connected.

use std::mem;
use std::sync::Arc;
use std::time::Duration;

use jeton_access::enforce::instance_names;
use jeton_access::people::connections::{ConnectionReporter, GATE_STATUS};
use jeton_access::people::findings::check_people;
use jeton_access::people::sources::{PeopleSources, PeopleSummary, ViewWatch};
use jeton_access::people::{ViewOf, ViewScope};
use jeton_api::json::people::DeviceState;
use jeton_core::os::file_version::{ObservedFiles, observe};
use jeton_ledger::{Ledger, RegistryChange, WatchTopic};
use jeton_net::wake::{self, FileEvents};
use tokio::task::spawn_blocking;
use tokio::time::{Instant, sleep, sleep_until};
use tokio_util::sync::CancellationToken;

use super::Runner;

/// The bounds of the pause between two looks.
const PAUSE_MIN: Duration = Duration::from_secs(1);
const PAUSE_MAX: Duration = Duration::from_mins(10);

/// Within these bounds, a pause is this many times as long as a look, because downloads come first.
const PAUSE_FACTOR: u32 = 100;

/// A command for many users makes many changes, and a look in between would be outdated at once. So a
/// look waits this many times as long as the last one took, but at most [`DEBOUNCE_MAX`].
const DEBOUNCE_FACTOR: u32 = 10;
const DEBOUNCE_MAX: Duration = Duration::from_secs(2);

impl Runner {
    /// Watches the users and the servers' connections until the future is dropped.
    pub(super) async fn watch_people(&self) {
        let stop = CancellationToken::new();
        let _stop_on_drop = stop.clone().drop_guard();
        let files = &self.config.openvpn.config;
        for (name, file) in instance_names(files).into_iter().zip(files) {
            let management = self.config.openvpn.management.clone();
            self.spawn_reporter(
                ConnectionReporter::for_server(name, file.clone(), management),
                &stop,
            );
        }
        if let Some(file) = self.config.gate_status.clone() {
            self.spawn_reporter(
                ConnectionReporter::for_status_file(GATE_STATUS.into(), file),
                &stop,
            );
        }

        self.follow_people().await;
    }

    /// Looks again after each change, and at the start of each minute.
    async fn follow_people(&self) {
        let mut entries = self.service.ledger.watch(WatchTopic::All);
        let mut lists = self.service.people_sources.connections.watch();
        // Each comparison may give the view of users other settings.
        let mut settings = self.service.compared_files.subscribe();
        let mut files = FileEvents::default();
        let mut took_before = Duration::ZERO;
        let mut watch = ViewWatch::default();
        loop {
            let mut observed = ObservedFiles::new();
            let mut pause = PAUSE_MIN;
            let mut is_recorded = true;
            if self.have_people_changed(&mut watch, &mut observed).await {
                sleep((took_before * DEBOUNCE_FACTOR).min(DEBOUNCE_MAX)).await;
                // The look covers the changes since then, too.
                self.have_people_changed(&mut watch, &mut observed).await;

                let begun = Instant::now();
                let sightings = self.look_at_people(&mut observed).await;
                let took = begun.elapsed();
                is_recorded = self.record(sightings).await;

                // A single slow look, such as the first, which builds the index, causes no long pause.
                pause = (took.min(took_before) * PAUSE_FACTOR).clamp(PAUSE_MIN, PAUSE_MAX);
                took_before = took;
            }
            files.add(observed);

            let not_before = Instant::now() + pause;
            if is_recorded {
                let next_minute = Duration::from_secs(60 - self.service.now().get() % 60);
                tokio::select! {
                    () = wake::next(&mut entries) => {}
                    () = wake::next(&mut lists) => {}
                    () = wake::next(&mut settings) => {}
                    _ = files.changed(next_minute) => {}
                }
            } else {
                watch = ViewWatch::default();
            }
            sleep_until(not_before).await;
        }
    }

    async fn have_people_changed(
        &self,
        watch: &mut ViewWatch,
        observed: &mut ObservedFiles,
    ) -> bool {
        let sources = Arc::clone(&self.service.people_sources);
        let mut seen = mem::take(watch);
        let checked = spawn_blocking(move || (observe(|| sources.has_changed(&mut seen)), seen));
        let ((has_changed, files), seen) = checked.await.unwrap_or_default();
        observed.extend(files);
        *watch = seen;
        has_changed
    }

    async fn look_at_people(&self, observed: &mut ObservedFiles) -> Vec<RegistryChange> {
        let sources = Arc::clone(&self.service.people_sources);
        let ledger = Arc::clone(&self.service.ledger);
        let looked = spawn_blocking(move || observe(|| look(&sources, &*ledger)));
        let (sightings, files) = looked.await.unwrap_or_default();
        observed.extend(files);
        self.vpn_watch.outdated.notify_one();
        sightings
    }

    /// Records who was connected. Returns `false` if that has to be tried again.
    async fn record(&self, sightings: Vec<RegistryChange>) -> bool {
        let Err(error) = self.service.ledger.register(sightings).await else { return true };
        tracing::debug!(%error, "cannot record who was connected");
        false
    }

    fn spawn_reporter(&self, reporter: ConnectionReporter, stop: &CancellationToken) {
        let sources = Arc::clone(&self.service.people_sources);
        let coordinator = Arc::clone(&self.service.coordinator);
        let ledger = Arc::clone(&self.service.ledger);
        let waiter = self.waiter(stop);
        spawn_blocking(move || {
            reporter.run(waiter, |report| {
                if coordinator.has_external_enforcer(&report.server) {
                    return None;
                }
                Some(sources.connections.store(report, ledger.now()))
            });
        });
    }
}

/// Updates the summary, and returns the connections and finished revocations that the ledger lacks.
fn look(sources: &PeopleSources, ledger: &dyn Ledger) -> Vec<RegistryChange> {
    let Ok(people) = sources.view(ViewScope::Devices, &ViewOf::All) else { return Vec::new() };
    let count = |state| people.devices().filter(|device| device.state == state).count();
    let with_faults = people.holders().filter(|person| person.may_have_faults());
    sources.summary.store(Arc::new(PeopleSummary {
        findings: check_people(&people, &sources.settings.load()),
        devices: DeviceState::ALL.map(|state| (state.as_str(), count(state))).into(),
        devices_due: people.devices().filter(|device| device.is_due).count(),
        may_have_faults: with_faults.map(|person| person.name.clone()).collect(),
    }));

    let state = ledger.copy().state;
    let sightings = people.unrecorded_sightings(&state, sources.settings.load().has_profile_files);
    [sightings, people.finished_revocations()].concat()
}
