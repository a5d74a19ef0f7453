//! Metrics in the OpenMetrics text format.
//!
//! [`Metrics`] counts most of them as events happen. The caller supplies the rest as [`Readings`]
//! at each scrape, and `resource_usage` what the system knows. No metric names a user, a token or an
//! address; those of members carry node ids. `docs/reference/metrics.md` describes each.

mod cluster;
mod resource_usage;
mod timed_ledger;

use std::fmt;
use std::time::Duration;

use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::os::disk_fault::DiskFault;
use jeton_core::token::{KeyPurpose, ProfileKind, UnixSeconds};
use prometheus_client::encoding::text::{encode_eof, encode_registry};
use prometheus_client::metrics::counter::{ConstCounter, Counter};
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::{ConstGauge, Gauge};
use prometheus_client::metrics::histogram::Histogram;
use prometheus_client::metrics::info::Info;
use prometheus_client::registry::{Registry, Unit};

use cluster::gauges;
pub use cluster::{ClusterReadings, MemberReading};
use jeton_redeem::Reason;
pub use timed_ledger::TimedLedger;

/// The `Content-Type` of the text.
pub const CONTENT_TYPE: &str = "application/openmetrics-text; version=1.0.0; charset=utf-8";

/// The histogram buckets of commit times, in seconds: from a fast disk on a lone node to an
/// election in between.
const COMMIT_SECONDS: [f64; 15] = [
    0.000_25, 0.000_5, 0.001, 0.002_5, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 5.0,
    10.0,
];

/// The one label of a series: its name and value.
type Label = [(&'static str, &'static str); 1];

/// Metrics that are counted as events happen.
#[derive(Debug)]
pub struct Metrics {
    registry: Registry,
    /// For each of [`ProfileKind::ALL`]. A lookup in their family would take a lock.
    redemptions: [Counter; 3],
    refusals: Family<Label, Counter>,
    commits: Histogram,
    failed_commits: Counter,
    handshakes: Family<Label, Counter>,
    shed_connections: Counter,
    expiring_users: Gauge,
    started_at: UnixSeconds,
}

/// The version of TLS that a handshake agreed on.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum TlsVersion {
    /// TLS 1.2.
    V12,
    /// TLS 1.3.
    V13,
}

/// Metrics that are read at each scrape.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct Readings {
    /// How often a token was in the cache of verified tokens.
    pub verify_cache_hits: u64,
    /// How often a signature had to be checked.
    pub verify_cache_misses: u64,
    /// When the public listener's certificate expires; `None` without TLS.
    pub certificate_expires_at: Option<UnixSeconds>,
    /// Whether clients refuse that certificate; `None` without TLS.
    pub certificate_refused: Option<bool>,
    /// Each result of the link check, with 1 for the current one and 0 for the others.
    pub link_check: Vec<(&'static str, usize)>,
    /// When the next certificate is ordered; `None` without `[acme]`.
    pub acme_next_attempt: Option<UnixSeconds>,
    /// Whether the last order has failed; `None` without `[acme]`.
    pub acme_failed: Option<bool>,
    /// The number of trusted keys for each purpose.
    pub trusted_keys: Vec<(KeyPurpose, usize)>,
    /// Whether the ledger could grant a use now.
    pub ledger_ready: bool,
    /// What is wrong with the ledger's disk, if anything is.
    pub ledger_disk_fault: Option<DiskFault>,
    /// Whether the ledger has adopted revocations, and no operator has acknowledged that.
    pub ledger_set_back: bool,
    /// How many revocations the ledger has adopted from VPN servers.
    pub revocations_adopted: u64,
    /// The index of the last entry that this node applied.
    pub ledger_applied_index: u64,
    /// The number of downloads whose certificates are valid.
    pub download_certificates: u64,
    /// How many of these expire soon.
    pub download_certificates_expiring: u64,
    /// How many devices are in each state, including those of the PKI.
    pub devices: Vec<(&'static str, usize)>,
    /// How many devices are due for renewal.
    pub devices_due: u64,
    /// The number of connections, if a VPN server reports them to this node.
    pub vpn_connections: Option<u64>,
    /// How many lines of the audit log were lost.
    pub audit_lines_lost: u64,
    /// The number of faults of each name that has one.
    pub faults: Vec<(&'static str, usize)>,
    /// The number of warnings, in the same way.
    pub warnings: Vec<(&'static str, usize)>,
    /// The number of faults at the VPN servers, for each name of a finding.
    pub vpn_faults: Vec<(&'static str, usize)>,
    /// The number of warnings about them, in the same way.
    pub vpn_warnings: Vec<(&'static str, usize)>,
    /// How many VPN servers are in each state.
    pub vpn_servers: Vec<(&'static str, usize)>,
    /// How many VPN servers have each proof.
    pub vpn_server_proofs: Vec<(&'static str, usize)>,
    /// How many files in `[gate]` cannot be written.
    pub gate_file_faults: u64,
    /// The cluster as this node sees it.
    pub cluster: ClusterReadings,
}

impl Default for Metrics {
    fn default() -> Self {
        let (refusals, handshakes) =
            (Family::<Label, Counter>::default(), Family::<Label, Counter>::default());
        // Every series begins at zero. Alerts on increase miss a series that first appears at 1.
        for reason in Reason::ALL {
            drop(refusals.get_or_create(&[("reason", reason.as_str())]));
        }
        for version in [TlsVersion::V12, TlsVersion::V13] {
            drop(handshakes.get_or_create(&[("version", version.as_str())]));
        }
        let family = Family::<Label, Counter>::default();
        let redemptions = ProfileKind::ALL
            .map(|kind| family.get_or_create_owned(&[("profile_type", kind.as_str())]));
        let commits = Histogram::new(COMMIT_SECONDS);
        let failed_commits = Counter::default();
        let expiring_users = Gauge::default();
        let mut registry = Registry::with_prefix("jeton");
        registry.register("redemptions", "Profiles delivered", family);
        registry.register("refusals", "Requests that got no profile", refusals.clone());
        let help = "Time until a change of the ledger was durable";
        registry.register_with_unit("ledger_commit", help, Unit::Seconds, commits.clone());
        let help = "Changes of the ledger that failed or may have failed";
        registry.register("ledger_commit_failures", help, failed_commits.clone());
        let help = "TLS handshakes completed at the public listener";
        registry.register("tls_handshakes", help, handshakes.clone());
        let shed_connections = Counter::default();
        let help = "Connections closed before their handshake because the node was overloaded";
        registry.register("connections_shed", help, shed_connections.clone());
        let help = "Users whose certificate has expired or expires within 21 days";
        registry.register("user_certificates_expiring", help, expiring_users.clone());
        let build = Info::new([("version", env!("CARGO_PKG_VERSION"))]);
        registry.register("build", "The version of jeton", build);
        Self {
            registry,
            redemptions,
            refusals,
            commits,
            failed_commits,
            handshakes,
            shed_connections,
            expiring_users,
            started_at: SystemClock.now(),
        }
    }
}

impl Metrics {
    /// Counts a delivered profile.
    pub fn redeemed(&self, kind: ProfileKind) {
        self.redemptions.get(kind as usize).map(Counter::inc);
    }

    /// Counts a request that got no profile.
    pub fn refused(&self, reason: Reason) {
        self.refusals.get_or_create(&[("reason", reason.as_str())]).inc();
    }

    /// Counts a completed handshake.
    pub fn handshake_completed(&self, version: TlsVersion) {
        self.handshakes.get_or_create(&[("version", version.as_str())]).inc();
    }

    /// Counts a connection for whose handshake there was no time.
    pub fn connection_shed(&self) {
        self.shed_connections.inc();
    }

    /// Sets the number of users whose certificate expires soon.
    pub fn set_expiring_users(&self, users: i64) {
        self.expiring_users.set(users);
    }

    /// Counts a change of the ledger: its duration, or `None` if it failed.
    fn committed(&self, took: Option<Duration>) {
        match took {
            Some(took) => self.commits.observe(took.as_secs_f64()),
            None => {
                self.failed_commits.inc();
            }
        }
    }

    /// Encodes all metrics as OpenMetrics text.
    ///
    /// # Errors
    ///
    /// Only if the formatter fails, which `String` never does.
    pub fn show(&self, readings: &Readings) -> Result<String, fmt::Error> {
        let mut text = String::new();
        encode_registry(&mut text, &self.registry)?;
        encode_registry(&mut text, &readings.registry())?;
        encode_registry(&mut text, &resource_usage::registry(self.started_at))?;
        encode_eof(&mut text)?;
        Ok(text)
    }
}

impl TlsVersion {
    const fn as_str(self) -> &'static str {
        match self {
            Self::V12 => "1.2",
            Self::V13 => "1.3",
        }
    }
}

impl Readings {
    fn registry(&self) -> Registry {
        let mut registry = Registry::with_prefix("jeton");
        let mut count = |name, help, number| {
            registry.register(name, help, ConstCounter::new(number));
        };
        let help = "Tokens found in the cache of verified tokens";
        count("verify_cache_hits", help, self.verify_cache_hits);
        let help = "Tokens whose signature had to be checked";
        count("verify_cache_misses", help, self.verify_cache_misses);
        let help = "Audit log lines lost to a full or slow disk";
        count("audit_lines_lost", help, self.audit_lines_lost);
        let help = "Revocations that the ledger had lost and took from VPN servers";
        count("revocations_adopted", help, self.revocations_adopted);
        let mut show = |name, help, number: u64| {
            registry.register(name, help, ConstGauge::new(number));
        };
        let help = "Whether the ledger can count a use of a link: 1 or 0";
        show("ledger_ready", help, self.ledger_ready.into());
        let help = "Whether the ledger has lost revocations, until that is acknowledged: 1 or 0";
        show("ledger_set_back", help, self.ledger_set_back.into());
        let help = "The index of the last ledger entry that was applied here";
        show("ledger_applied_index", help, self.ledger_applied_index);
        let help = "Valid certificates of devices";
        show("download_certificates", help, self.download_certificates);
        let help = "Valid certificates of devices that expire within 21 days";
        show("download_certificates_expiring", help, self.download_certificates_expiring);
        show("gate_file_faults", "Files in [gate] that cannot be written", self.gate_file_faults);
        if let Some(is_refused) = self.certificate_refused {
            let help = "Whether clients refuse the public listener's certificate: 1 or 0";
            show("certificate_refused", help, is_refused.into());
        }
        if let Some(has_failed) = self.acme_failed {
            let help = "Whether the last order of a certificate has failed: 1 or 0";
            show("acme_failed", help, has_failed.into());
        }
        if let Some(at) = self.acme_next_attempt {
            let help = "When the next certificate is ordered, in Unix time";
            let at = ConstGauge::new(at.get());
            registry.register_with_unit("acme_next_attempt_timestamp", help, Unit::Seconds, at);
        }
        if let Some(expires_at) = self.certificate_expires_at {
            let help = "When the public listener's certificate expires, in Unix time";
            let expires_at = ConstGauge::new(expires_at.get());
            let name = "certificate_expiry_timestamp";
            registry.register_with_unit(name, help, Unit::Seconds, expires_at);
        }
        self.cluster.register(&mut registry);
        self.register_problems(&mut registry);
        let help = "VPN servers by whether they confirm that they refuse revoked devices";
        registry.register("vpn_servers", help, gauges("state", self.vpn_servers.iter().copied()));
        let help = "VPN servers by whether a handshake has shown that they refuse revoked devices";
        let proofs = gauges("proof", self.vpn_server_proofs.iter().copied());
        registry.register("vpn_server_proofs", help, proofs);
        self.register_devices(&mut registry);
        let keys = self.trusted_keys.iter().map(|(purpose, count)| (purpose.as_str(), *count));
        let help = "Public keys whose tokens are accepted";
        registry.register("trusted_keys", help, gauges("purpose", keys));
        let faults =
            DiskFault::ALL.map(|fault| (fault.as_str(), self.ledger_disk_fault == Some(fault)));
        let help = "Whether the ledger's disk has this fault: 1 or 0";
        registry.register("ledger_disk_fault", help, gauges("fault", faults));
        registry
    }

    fn register_problems(&self, registry: &mut Registry) {
        let help = "Whether the check of the public URL has this result: 1 or 0";
        registry.register("link_check", help, gauges("state", self.link_check.iter().copied()));
        let help = "Problems because of which something does not work, or is unsafe";
        registry.register("faults", help, gauges("name", self.faults.iter().copied()));
        let help = "Problems because of which something probably fails, or soon will";
        registry.register("warnings", help, gauges("name", self.warnings.iter().copied()));
        let help = "Findings because of which no profile connects, or a revoked device does";
        registry.register("vpn_faults", help, gauges("finding", self.vpn_faults.iter().copied()));
        let help = "Findings because of which profiles probably fail, or soon will";
        let warnings = gauges("finding", self.vpn_warnings.iter().copied());
        registry.register("vpn_warnings", help, warnings);
    }

    fn register_devices(&self, registry: &mut Registry) {
        let by_state = gauges("state", self.devices.iter().copied());
        registry.register("devices", "Devices by state", by_state);
        let help = "Devices that are due for renewal";
        registry.register("devices_due", help, ConstGauge::new(self.devices_due));
        if let Some(count) = self.vpn_connections {
            let help = "Clients of the VPN servers that report to jeton";
            registry.register("vpn_connections", help, ConstGauge::new(count));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shows_counts_and_starts_the_rest_at_zero() {
        let metrics = Metrics::default();
        (0..3).for_each(|_| metrics.redeemed(ProfileKind::Autologin));
        metrics.refused(Reason::UsedUp);
        metrics.handshake_completed(TlsVersion::V13);
        metrics.committed(Some(Duration::from_micros(600)));
        metrics.committed(None);
        let readings = Readings {
            certificate_expires_at: Some(UnixSeconds::new(1_790_000_000)),
            trusted_keys: vec![(KeyPurpose::Profile, 2), (KeyPurpose::Admin, 1)],
            ledger_ready: true,
            ledger_disk_fault: Some(DiskFault::NoInodes),
            ledger_applied_index: 7,
            verify_cache_hits: 5,
            vpn_servers: vec![("confirmed", 1)],
            vpn_server_proofs: vec![("handshake", 1)],
            gate_file_faults: 0,
            cluster: ClusterReadings {
                voters: 3,
                knows_leader: true,
                is_leader: true,
                staleness: Some(Duration::from_millis(1_500)),
                term: 4,
                members: vec![MemberReading {
                    node: "3f2a".to_owned(),
                    is_reachable: true,
                    lag: None,
                    clock_offset_s: Some(-3),
                }],
                ..ClusterReadings::default()
            },
            ..Readings::default()
        };
        let text = metrics.show(&readings).unwrap();
        for line in [
            "jeton_redemptions_total{profile_type=\"autologin\"} 3",
            "jeton_redemptions_total{profile_type=\"user-locked\"} 0",
            "jeton_refusals_total{reason=\"used-up\"} 1",
            "jeton_refusals_total{reason=\"revoked\"} 0",
            "jeton_tls_handshakes_total{version=\"1.2\"} 0",
            "jeton_tls_handshakes_total{version=\"1.3\"} 1",
            "jeton_ledger_commit_seconds_bucket{le=\"0.0005\"} 0",
            "jeton_ledger_commit_seconds_bucket{le=\"0.001\"} 1",
            "jeton_ledger_commit_seconds_count 1",
            "jeton_ledger_commit_failures_total 1",
            "jeton_verify_cache_hits_total 5",
            "jeton_verify_cache_misses_total 0",
            "jeton_audit_lines_lost_total 0",
            "jeton_ledger_ready 1",
            "jeton_ledger_disk_fault{fault=\"full\"} 0",
            "jeton_ledger_disk_fault{fault=\"inodes\"} 1",
            "jeton_ledger_applied_index 7",
            "jeton_certificate_expiry_timestamp_seconds 1790000000",
            "jeton_trusted_keys{purpose=\"profile\"} 2",
            "jeton_cluster_members{role=\"voter\"} 3",
            "jeton_cluster_members{role=\"learner\"} 0",
            "jeton_cluster_is_leader 1",
            "jeton_cluster_leader_known 1",
            "jeton_cluster_stale 0",
            "jeton_cluster_staleness_seconds 1.5",
            "jeton_cluster_term 4",
            "jeton_cluster_clock_off 0",
            "jeton_cluster_spends_forwarded_total 0",
            "jeton_cluster_member_reachable{node=\"3f2a\"} 1",
            "jeton_cluster_member_clock_offset_seconds{node=\"3f2a\"} -3",
            "jeton_trusted_keys{purpose=\"admin\"} 1",
            concat!("jeton_build_info{version=\"", env!("CARGO_PKG_VERSION"), "\"} 1"),
        ] {
            assert!(text.lines().any(|shown| shown == line), "{line}\n{text}");
        }
        assert!(text.ends_with("# EOF\n"), "{text}");
        for name in [
            "process_cpu_seconds_total",
            "process_start_time_seconds",
            "process_resident_memory_bytes",
            "process_virtual_memory_bytes",
            "process_open_fds",
            "process_max_fds",
        ] {
            let line = text.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(' '));
            assert!(line.unwrap().parse::<f64>().unwrap() > 0.0, "{name}\n{text}");
        }
        // Unknown values have no series.
        assert!(!text.contains("cluster_member_lag{"), "{text}");
    }

    #[test]
    fn omits_certificate_expiry_without_tls() {
        let text = Metrics::default().show(&Readings::default()).unwrap();
        assert!(!text.contains("jeton_certificate"), "{text}");
    }
}
