//! Looks at the users and devices after each change: for the findings, for the metrics, and to record
//! who was connected.

use std::mem;
use std::sync::Arc;
use std::time::Duration;

use jeton_ledger::{Ledger, RegistryChange, StateVersion};
use tokio::task::spawn_blocking;
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

use super::Runner;
use crate::api::people::DeviceState;
use crate::enforce::instance_names;
use crate::people::connections::{ConnectionReporter, GATE_STATUS};
use crate::people::findings::check_people;
use crate::people::sources::{PeopleSources, PeopleSummary, ViewWatch};
use crate::people::{ViewOf, ViewScope};

const LOG_TARGET: &str = "jeton::node::people_watch";

/// The bounds of the pause between two looks.
const PAUSE_MIN: Duration = Duration::from_secs(1);
const PAUSE_MAX: Duration = Duration::from_secs(600);

/// Within these bounds, a pause is this many times as long as a look, because downloads come first.
const PAUSE_FACTOR: u32 = 100;

/// A command for many users makes many changes, and a look in between would be outdated at once. So a
/// look waits this many times as long as the last one took, but at most [`SETTLE_MAX`].
const SETTLE_FACTOR: u32 = 10;
const SETTLE_MAX: Duration = Duration::from_secs(2);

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

        let mut took_before = Duration::ZERO;
        let mut watch = ViewWatch::default();
        loop {
            while !self.have_people_changed(&mut watch).await {
                sleep(PAUSE_MIN).await;
            }
            sleep((took_before * SETTLE_FACTOR).min(SETTLE_MAX)).await;
            // The look covers the changes since then, too.
            self.have_people_changed(&mut watch).await;

            let begun = Instant::now();
            let sources = Arc::clone(&self.service.people_sources);
            let ledger = Arc::clone(&self.service.ledger);
            let sightings =
                spawn_blocking(move || look(&sources, &*ledger)).await.unwrap_or_default();
            let took = begun.elapsed();

            if !sightings.is_empty()
                && let Err(error) = self.service.ledger.register(sightings).await
            {
                tracing::debug!(target: LOG_TARGET, %error, "cannot record who was connected");
                watch = ViewWatch::default();
            }

            // A single slow look, such as the first, which builds the index, causes no long pause.
            sleep((took.min(took_before) * PAUSE_FACTOR).clamp(PAUSE_MIN, PAUSE_MAX)).await;
            took_before = took;
        }
    }

    async fn have_people_changed(&self, watch: &mut ViewWatch) -> bool {
        let sources = Arc::clone(&self.service.people_sources);
        let mut seen = mem::take(watch);
        let checked = spawn_blocking(move || (sources.has_changed(&mut seen), seen)).await;
        let (has_changed, seen) = checked.unwrap_or_default();
        *watch = seen;
        has_changed
    }

    fn spawn_reporter(&self, reporter: ConnectionReporter, stop: &CancellationToken) {
        let sources = Arc::clone(&self.service.people_sources);
        let coordinator = Arc::clone(&self.service.coordinator);
        let ledger = Arc::clone(&self.service.ledger);
        let stop = stop.clone();
        spawn_blocking(move || {
            reporter.run(&stop, |report| {
                if coordinator.has_external_enforcer(&report.server) {
                    return None;
                }
                Some(sources.connections.store(report, ledger.now()))
            });
        });
    }
}

/// Updates the summary, and returns the connections that the ledger lacks.
fn look(sources: &PeopleSources, ledger: &dyn Ledger) -> Vec<RegistryChange> {
    let Ok(people) = sources.view(ViewScope::Devices, &ViewOf::All) else { return Vec::new() };
    let count = |state| people.devices().filter(|device| device.state == state).count();
    let with_faults = people.users().filter(|person| person.may_have_faults());
    sources.summary.store(Arc::new(PeopleSummary {
        findings: check_people(&people, &sources.settings.load().ignore),
        devices: DeviceState::ALL.map(|state| (state.as_str(), count(state))).into(),
        devices_due: people.devices().filter(|device| device.is_due).count(),
        may_have_faults: with_faults.map(|person| person.name.clone()).collect(),
    }));

    let state = ledger.copy().state;
    if state.version() < StateVersion::REGISTRY {
        return Vec::new();
    }
    people.unrecorded_sightings(&state)
}
