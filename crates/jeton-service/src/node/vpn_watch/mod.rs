//! Compares the profiles with the VPN servers, again whenever one of the files changes.

mod crl_wait;
#[cfg(test)]
mod tests;

use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwap;
use jeton_access::access::{AccessSettings, Limitation};
use jeton_access::people::sources::PeopleSettings;
use jeton_core::os::account::Account;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::os::durable;
use jeton_core::os::file_version::FileWatch;
use jeton_core::problem::ProblemName;
use jeton_core::profile::{ProfileError, ProfileSource};
use jeton_core::token::UnixSeconds;
use jeton_net::wake::{self, FileEvents};
use jeton_openvpn::findings::{
    Examination, Examiner, FindingName, IssuedTerms, Sampling, VpnFinding, published_path,
};
use jeton_openvpn::server::process::ProcessWatch;
use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::task::spawn_blocking;
use tokio::time::{Instant, sleep, timeout};

use self::crl_wait::CrlWait;
use crate::node::config::{Config, ControlKey, ProfilesConfig, source};
use crate::service::Service;
use crate::service::health::links::VpnTarget;

/// The shortest pause between two comparisons.
const PAUSE_MIN: Duration = Duration::from_millis(250);

/// The bounds of the pause before a comparison that no change has caused. Some causes of findings,
/// such as the permissions of a directory, change the version of no file.
const REFRESH_MIN: Duration = Duration::from_secs(10);
const REFRESH_MAX: Duration = Duration::from_mins(1);

/// Within these bounds, that pause is this many times as long as the last comparison took.
const REFRESH_FACTOR: u32 = 500;

/// Every pause is at least this many times as long as the last comparison took, so that downloads
/// get the processor.
const PAUSE_FACTOR: u32 = 4;

/// How long new findings wait until earlier refusals of the test device are withdrawn.
const RETRY_WITHIN: Duration = Duration::from_secs(1);

/// How long the first comparison may delay the start.
const START_DELAY_MAX: Duration = Duration::from_secs(3);

/// Compares the profiles of `config` with its VPN servers.
pub fn examine(config: &Config, sampling: Sampling<'_>, now: UnixSeconds) -> Examination {
    let Some(profiles) = &config.profiles else { return Examination::default() };
    match source::open(profiles) {
        Ok(source) => examine_source(config, Ok(source.as_ref()), sampling, now),
        Err(error) => examine_source(config, Err(&error), sampling, now),
    }
}

pub fn examine_source(
    config: &Config,
    source: Result<&dyn ProfileSource, &ProfileError>,
    sampling: Sampling<'_>,
    now: UnixSeconds,
) -> Examination {
    let (template, control_key, issued) = match &config.profiles {
        Some(ProfilesConfig::EasyRsa { template, control_key, .. }) => {
            (Some(template), control_key.as_ref(), None)
        }
        Some(profiles @ ProfilesConfig::Issue { template, control_key, ca_cert, .. }) => {
            let terms =
                IssuedTerms { ca_file: ca_cert, has_plain_names: profiles.has_plain_names() };
            (Some(template), control_key.as_ref(), Some(terms))
        }
        Some(ProfilesConfig::Directory { .. }) | None => (None, None, None),
    };
    let examiner = Examiner {
        servers: &config.openvpn.config,
        named_pkis: &config.pki_places().dirs,
        published: config.file.as_deref().map(published_path),
        ignore: &config.openvpn.ignore,
        source,
        template: template.map(AsRef::as_ref),
        control_key: control_key.map(ControlKey::path),
        issued,
        written_crl: config.gate_crl.as_deref(),
        written_rules: config.gate_rules.as_deref(),
        service: granted_service(config),
        sampling,
    };
    examiner.examine(now)
}

/// Returns the service's account if `jeton config grant` has run for it. Before that, the service's
/// access to files is not final.
fn granted_service(config: &Config) -> Option<Account> {
    let user = config.service_user().ok()?;
    let was_granted = published_path(config.file.as_deref()?).exists();
    (user != 0 && was_granted).then(|| Account::with_groups(user))
}

/// Compares the profiles in use with the servers. Tests replace it.
type Examine = Arc<dyn Fn(&Config, &dyn ProfileSource) -> Examination + Send + Sync>;

/// The watch of a running node.
pub(super) struct VpnWatch {
    /// The configuration from which the profiles in use were opened.
    config: ArcSwap<Config>,
    examine: Examine,
    /// The comparison before the first request, until `keep` takes it.
    first: Mutex<Option<Compared>>,
    /// Wakes `keep` for a new configuration, or for new findings about users.
    pub(super) outdated: Notify,
}

/// A comparison, and what it was made for.
struct Compared {
    config: Arc<Config>,
    result: Examination,
    files: FileWatch,
    ended: Instant,
    took: Duration,
    /// Whether there is an error, or an event or a process has hinted at a change that the files'
    /// versions do not show.
    may_change_unseen: bool,
}

/// Returns the pause before a comparison that no changed file has caused.
fn refresh_pause(took: Duration, may_change_unseen: bool) -> Duration {
    if may_change_unseen {
        (took * REFRESH_FACTOR).clamp(REFRESH_MIN, REFRESH_MAX)
    } else {
        REFRESH_MAX
    }
}

impl Compared {
    /// Returns how long to wait before the next call; zero if the next comparison is due.
    fn time_left(&self, config: &Arc<Config>) -> Duration {
        if !Arc::ptr_eq(config, &self.config) {
            return Duration::ZERO;
        }
        let age = self.ended.elapsed();
        let rest = (self.took * PAUSE_FACTOR).max(PAUSE_MIN).saturating_sub(age);
        if !rest.is_zero() {
            return rest;
        }
        let now = SystemClock.now();
        if self.result.due.is_some_and(|due| due <= now) || self.files.has_changed() {
            return Duration::ZERO;
        }

        let left = refresh_pause(self.took, self.may_change_unseen).saturating_sub(age);
        // The remedy may be a copy from root that does not exist yet, and so cannot be watched.
        if self.result.findings.iter().any(|finding| finding.stops_downloads) {
            return left.min(PAUSE_MIN);
        }
        self.result.due.map_or(left, |due| left.min(wake::pause_until(due, now)))
    }
}

impl VpnWatch {
    pub(super) fn new(config: &Config) -> Self {
        Self {
            config: ArcSwap::from_pointee(config.clone()),
            // The VPN server goes by the clock of this machine, whatever the ledger says.
            examine: Arc::new(|config, source| {
                examine_source(config, Ok(source), Sampling::HEALTH, SystemClock.now())
            }),
            first: Mutex::default(),
            outdated: Notify::new(),
        }
    }

    /// Goes by `config` from now on.
    pub(super) fn follow(&self, config: &Config) {
        self.config.store(Arc::new(config.clone()));
        self.outdated.notify_one();
    }

    /// Compares before the first request, unless that takes long, as listing a large PKI does.
    pub(super) async fn begin(&self, service: &Service) {
        configure_people(service, &self.config.load(), &Examination::default());
        if let Ok(first) = timeout(START_DELAY_MAX, self.compare(service, None)).await {
            show(service, first.result.findings.clone());
            *self.first.lock() = Some(first);
        }
    }

    /// Compares once, and lets downloads follow the result. After a panic, the `previous` result
    /// stays in force.
    async fn compare(&self, service: &Service, previous: Option<&Compared>) -> Compared {
        let config = self.config.load_full();
        let begun = Instant::now();
        let examining = spawn_blocking({
            let (config, examine) = (Arc::clone(&config), Arc::clone(&self.examine));
            let profiles = Arc::clone(&service.redeemer.profiles);
            move || profiles.with_source(|source| examine(&config, source))
        });

        let (mut result, may_change_unseen) = match examining.await {
            Ok(mut result) => {
                service.redeemer.profiles.replace_stops(std::mem::take(&mut result.stops));
                service.redeemer.issuing.replace_curve(result.curve);
                service.links.aim_at_vpn(vpn_target(&config, &result));
                let has_error = result.findings.iter().any(VpnFinding::is_fault);
                (result, has_error)
            }
            Err(_) => (after_panic(previous.map(|previous| &previous.result)), true),
        };
        let files = FileWatch::from_stamps(std::mem::take(&mut result.stamps));
        let (ended, took) = (Instant::now(), begun.elapsed());
        Compared { config, result, files, ended, took, may_change_unseen }
    }

    /// Keeps the findings of `service` and its stops current. Never returns.
    pub(super) async fn keep(&self, service: &Service) {
        let first = self.first.lock().take();
        let mut last = match first {
            Some(first) => first,
            None => self.compare(service, None).await,
        };
        publish(service, &last);

        // These lag behind `last` while `crl_wait` holds its result back.
        let mut published_findings = last.result.findings.clone();
        let mut published_config = Arc::clone(&last.config);
        let mut crl_wait = CrlWait::default();
        let mut files = FileEvents::default();
        let mut processes = pin!(next_process_change(ProcessWatch::default()));
        loop {
            let pause = files.watch(|| last.time_left(&self.config.load()));
            let pause = crl_wait.time_left(Instant::now()).map_or(pause, |left| left.min(pause));
            if !pause.is_zero() {
                tokio::select! {
                    has_event = files.changed(pause) => last.may_change_unseen |= has_event,
                    known = &mut processes => {
                        processes.set(next_process_change(known));
                        last.may_change_unseen = true;
                    }
                    () = self.outdated.notified() => {}
                }
                // The findings about users may have changed.
                show(service, all_findings(service, &published_findings));
                continue;
            }

            let has_new_files = last.files.has_changed();
            last = self.compare(service, Some(&last)).await;
            if has_new_files {
                // Other profiles may be revoked in another way.
                service.coordinator.work.announce();
            }
            if crl_wait.holds_back(&published_findings, &last.result.findings, Instant::now()) {
                continue;
            }

            if last.result.findings != published_findings
                || !Arc::ptr_eq(&last.config, &published_config)
            {
                // If the ledger does not take this in time, the next report of a server has it.
                let _ = timeout(RETRY_WITHIN, service.coordinator.retry_failed_controls()).await;
            }
            published_findings.clone_from(&last.result.findings);
            published_config = Arc::clone(&last.config);
            publish(service, &last);
        }
    }
}

/// Returns what stands in for a comparison that has panicked: the `previous` findings, and a warning.
///
/// It watches no file, so the next attempt comes after [`REFRESH_MIN`] at the earliest.
fn after_panic(previous: Option<&Examination>) -> Examination {
    let warning = VpnFinding::warning(
        FindingName::ComparisonFailed,
        "jeton could not compare the profiles with the VPN server because of a bug, so the other \
         problems at the server may be out of date",
        "report this with the panic message in the service's log",
    );
    let mut findings = previous.map(|previous| previous.findings.clone()).unwrap_or_default();
    if !findings.contains(&warning) {
        findings.push(warning);
    }
    let requires_tls_crypt_v2 = previous.is_some_and(|previous| previous.requires_tls_crypt_v2);
    Examination { findings, requires_tls_crypt_v2, ..Examination::default() }
}

/// Returns the findings of a comparison, and the latest ones about users.
fn all_findings(service: &Service, compared: &[VpnFinding]) -> Vec<VpnFinding> {
    let people = service.people_sources.summary.load_full();
    compared.iter().chain(&people.findings).cloned().collect()
}

/// Hands a comparison to `service`, and then wakes those who wait for one.
fn publish(service: &Service, compared: &Compared) {
    configure_people(service, &compared.config, &compared.result);
    show(service, all_findings(service, &compared.result.findings));
    service.compared_files.send_replace(Some(compared.files.clone()));
}

/// Returns `processes` when an OpenVPN process has started or ended. No event tells that.
async fn next_process_change(mut processes: ProcessWatch) -> ProcessWatch {
    let mut has_changed = false;
    while !has_changed {
        sleep(REFRESH_MIN).await;
        let checking = spawn_blocking(move || (processes.has_changed(), processes));
        (has_changed, processes) = checking.await.unwrap_or_default();
    }
    processes
}

/// Returns the addresses in the profiles, and how far `config` allows checking them.
fn vpn_target(config: &Config, result: &Examination) -> VpnTarget {
    let openvpn = &config.openvpn;
    let may_contact_others = !Limitation::ServerNotManaged.is_among(&openvpn.ignore);
    VpnTarget {
        addresses: result.addresses.clone(),
        is_checked: !openvpn.config.is_empty()
            && !openvpn.ignores(ProblemName::VpnAddressUnreachable),
        sample: result.sample.clone().filter(|_| may_contact_others),
    }
}

/// Gives the view of users and the surveys what they need of `config` and of the last comparison.
fn configure_people(service: &Service, config: &Config, result: &Examination) {
    let files = config.log.audit.iter().chain(&config.openvpn.config);
    let dirs = files.map(|file| durable::parent(file).to_owned());
    service.surveys.watch_dirs([config.ledger.dir.clone()].into_iter().chain(dirs).collect());

    let profiles = config.profiles.as_ref();
    service.people_sources.settings.store(Arc::new(PeopleSettings {
        pki_places: config.pki_places(),
        published: config.file.as_deref().map(published_path),
        has_plain_names: profiles.is_some_and(ProfilesConfig::has_plain_names),
        has_profile_files: matches!(profiles, Some(ProfilesConfig::Directory { .. })),
        requires_tls_crypt_v2: result.requires_tls_crypt_v2,
        user_rules: result.user_rules.clone(),
        refused_cas: result.refused_cas.clone(),
        acceptance: result.acceptance.clone(),
        ignore: config.openvpn.ignore.clone(),
    }));

    // This wakes the tasks that read the settings above, so it comes last.
    service.access.machine.configure(AccessSettings {
        config_file: config.file.clone(),
        servers: config.openvpn.config.clone(),
        named_pkis: config.pki_places().dirs,
        ca_cert: config.ca_cert().map(ToOwned::to_owned),
        revokes_in_pki: config.openvpn.revoke_in_pki,
        pki_revocations: Arc::clone(&result.pki_revocations),
        has_plain_names: config.profiles.as_ref().is_some_and(ProfilesConfig::has_plain_names),
        ignore: config.openvpn.ignore.clone(),
    });
}

/// Replaces the findings of `service`, and logs what has changed.
fn show(service: &Service, findings: Vec<VpnFinding>) {
    let old = service.findings.load();
    if **old == findings {
        return;
    }
    for finding in findings.iter().filter(|finding| !old.contains(finding)) {
        let name = finding.name.as_str();
        let stops_downloads = finding.stops_downloads;
        let text = finding.to_string();
        if finding.is_fault() {
            tracing::error!(name, stops_downloads, finding = text, "error at the VPN server");
        } else {
            tracing::warn!(name, finding = text, "warning about the VPN server");
        }
    }
    for finding in old.iter().filter(|old| findings.iter().all(|finding| finding.name != old.name))
    {
        tracing::info!(name = finding.name.as_str(), "a problem at the VPN server is resolved");
    }
    service.findings.store(Arc::new(findings));
}
