//! Looks at the users and devices after each change: for the findings, for the metrics, and to record
//! who was connected.

use std::sync::Arc;
use std::time::Duration;

use jeton_ledger::{Ledger, RegistryChange, StateVersion};
use tokio::task::spawn_blocking;
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

use super::Runner;
use crate::base::api::people::DeviceState;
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
            let begun = Instant::now();
            let sources = Arc::clone(&self.service.people_sources);
            let ledger = Arc::clone(&self.service.ledger);
            let look_if_changed = move || {
                let sightings = sources.has_changed(&mut watch).then(|| look(&sources, &*ledger));
                (sightings, watch)
            };
            let (sightings, next_watch) = spawn_blocking(look_if_changed).await.unwrap_or_default();
            watch = next_watch;
            let Some(sightings) = sightings else {
                sleep(PAUSE_MIN).await;
                continue;
            };
            let took = begun.elapsed();

            if !sightings.is_empty()
                && let Err(error) = self.service.ledger.register(sightings).await
            {
                tracing::debug!(target: LOG_TARGET, %error, "cannot record who was connected");
                watch = ViewWatch::default();
            }

            // A single slow look, such as the first reading of the PKI, causes no long pause.
            sleep((took.min(took_before) * PAUSE_FACTOR).clamp(PAUSE_MIN, PAUSE_MAX)).await;
            took_before = took;
        }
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
    sources.summary.store(Arc::new(PeopleSummary {
        findings: check_people(&people, &sources.settings.load().ignore),
        devices: DeviceState::ALL.map(|state| (state.as_str(), count(state))).into(),
        devices_due: people.devices().filter(|device| device.is_due).count(),
    }));

    let state = ledger.copy().state;
    if state.version() < StateVersion::REGISTRY {
        return Vec::new();
    }
    people.unrecorded_sightings(&state)
}
