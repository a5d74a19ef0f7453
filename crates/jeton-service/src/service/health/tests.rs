//! The list of problems of a service whose ledger is in memory.

use std::future::ready;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::BoxFuture;
use jeton_access::access::test_support::{FixedMembers, Site};
use jeton_access::people::sources::PeopleSettings;
use jeton_access::people::test_support::{day, user};
use jeton_api::json::connections::{ConnectionReport, Tunnel};
use jeton_api::json::enforcement::{EnforcementReport, ReportWriter, ServerFacts};
use jeton_api::json::probe::ServerIdentity;
use jeton_core::os::file_version::FileWatch;
use jeton_core::problem::{Problem, ProblemName};
use jeton_core::token::{KeyId, UnixSeconds};
use jeton_ledger::raft::PeerAddress;
use jeton_ledger::{
    AccessChange, DownloadRule, IndexGap, Ledger as _, MemberList, MemberRole, MemberStatus,
    MemberTraits, NodeId, RegistryChange, StalledMember,
};
use jeton_net::peers::calls::{AnswerBytes, NodeCallError, NodeCalls, NodeTopic};
use jeton_net::tls::CertificateFault;
use jeton_openvpn::findings::{FindingName, VpnFinding};
use jeton_openvpn::probe::{ControlFailure, FailureStage};
use tokio::time::{Instant, sleep, timeout};

use super::survey::Survey;
use crate::service::{ServedCertificate, Service, SurveyFor};

/// A certificate that is about to expire.
#[derive(Debug)]
struct Overdue;

impl ServedCertificate for Overdue {
    fn not_after(&self) -> UnixSeconds {
        day(1)
    }

    fn fault(&self) -> Option<CertificateFault> {
        Some(CertificateFault::ExpiresSoon(day(1), UnixSeconds::default()))
    }
}

pub(crate) fn service(site: &Site, certificate: Option<Arc<dyn ServedCertificate>>) -> Service {
    let (ledger, cluster) = (site.ledger.clone(), Arc::new(FixedMembers::default()));
    Service::new(site.redeemer(), ledger, cluster, Arc::default(), Arc::default(), certificate)
}

fn names(service: &Service, survey: &Survey) -> Vec<&'static str> {
    let problems = service.problems(&service.cluster.members_known_here(), survey);
    assert!(problems.iter().all(|problem| problem.remedy.is_some()), "{problems:?}");
    problems.iter().map(|problem| problem.name.unwrap().as_str()).collect()
}

async fn surveyed(service: &Service) -> Vec<&'static str> {
    names(
        service,
        &service
            .full_survey(&service.people().await.unwrap(), None, SurveyFor::Administrator)
            .await,
    )
}

#[test]
fn lists_the_problems_of_each_source_with_the_errors_first() {
    let service = service(&Site::new(), Some(Arc::new(Overdue)));
    let problem = |problem: Problem, name| vec![problem.named(name).with_remedy("remedy")];
    let survey = Survey {
        user_problems: problem(Problem::warning(""), ProblemName::BlockUnchecked),
        full_disks: problem(Problem::fault(""), ProblemName::DiskFault),
        provider_error: Some("no answer".to_owned()),
        people_findings: None,
        job_problems: problem(Problem::fault(""), ProblemName::JobOverdue),
    };
    let expected = [
        "disk-fault",
        "sign-in-unavailable",
        "job-overdue",
        "block-unchecked",
        "links-certificate-overdue",
    ];
    assert_eq!(names(&service, &survey), expected);
}

#[test]
fn a_survey_replaces_only_the_findings_about_users() {
    let service = service(&Site::new(), None);
    let finding = |name| VpnFinding::warning(name, "cause", "remedy");
    let findings = [FindingName::CrlExpires, FindingName::DevicesExpire].map(finding);
    service.findings.store(Arc::new(findings.into()));
    for (people_findings, expected) in [
        (None, ["crl-expires", "devices-expire"]),
        (Some(vec![finding(FindingName::DevicesOutdated)]), ["crl-expires", "devices-outdated"]),
    ] {
        assert_eq!(names(&service, &Survey { people_findings, ..Survey::default() }), expected);
    }
}

#[test]
fn the_alarms_are_the_errors_and_an_overdue_certificate() {
    let site = Site::new();
    let service = service(&site, Some(Arc::new(Overdue)));
    service.findings.store(Arc::new(vec![
        VpnFinding::warning(FindingName::CrlExpires, "soon", "renew"),
        VpnFinding::fault(FindingName::CrlVerifyMissing, "no line", "add it"),
    ]));
    *site.ledger.cut_off.lock().unwrap() = Duration::from_secs(60);

    let alarms = service.alarms(&service.cluster.members_known_here());
    let has = |words: &str| alarms.iter().any(|alarm| alarm.contains(words));
    assert_eq!(alarms.len(), 3, "{alarms:?}");
    assert!(
        has("crl-verify-missing") && has("has not been renewed") && !has("no-majority"),
        "{alarms:?}"
    );
}

#[tokio::test]
async fn a_device_that_has_connected_outweighs_a_refused_test_device() {
    let site = Site::new();
    let service = service(&site, None);
    let device = site.issue("mira").await.common_name(&user("mira"));
    let (stage, since) = (FailureStage::Refused, Some(day(0)));
    let failure = ControlFailure {
        address: String::new(),
        stage,
        has_timed_out: false,
        max_clients: None,
        since,
    };
    let refuse =
        |facts: &mut ServerFacts| facts.probe.as_mut().unwrap().control_failure = Some(failure);
    site.report(NodeId(1), refuse).await;

    // The last row shows that the service remembers the connection.
    for (name, later, is_problem) in
        [("olga", 1, true), (&device, 0, true), (&device, 1, false), ("olga", 1, false)]
    {
        let since = Some(day(0).get() + later);
        let tunnels =
            Some(vec![Tunnel { name: Some(name.to_owned()), since, ..Tunnel::default() }]);
        let report =
            ConnectionReport { server: "server.conf".into(), tunnels, ..Default::default() };
        service.people_sources.connections.store(report, day(0));
        assert_eq!(surveyed(&service).await.contains(&"test-device-refused"), is_problem, "{name}");
    }
}

#[tokio::test(start_paused = true)]
async fn an_error_is_not_repeated_once_a_changed_file_has_fixed_it() {
    const COMPARING: Duration = Duration::from_millis(300);
    for (has_changed, is_compared, is_reported, waits_ms) in
        [(false, false, true, 0), (true, true, false, 300), (true, false, true, 500)]
    {
        let (site, dir) = (Site::new(), tempfile::tempdir().unwrap());
        let (service, crl) = (service(&site, None), dir.path().join("crl.pem"));
        let publish = |findings| {
            service.findings.store(Arc::new(findings));
            service.compared_files.send_replace(Some(FileWatch::new([&crl])));
        };
        publish(vec![VpnFinding::fault(FindingName::CrlExpired, "cause", "remedy")]);
        if has_changed {
            std::fs::write(&crl, "renewed").unwrap();
        }
        let comparison = async {
            if is_compared {
                sleep(COMPARING).await;
                publish(Vec::new());
            }
        };

        let begun = Instant::now();
        let (notice, names, ()) = tokio::join!(service.notice(), surveyed(&service), comparison);

        assert_eq!(notice.problem.is_some(), is_reported);
        assert_eq!(names.contains(&"crl-expired"), is_reported);
        assert_eq!(begun.elapsed(), Duration::from_millis(waits_ms));
    }
}

#[tokio::test(start_paused = true)]
async fn the_background_survey_follows_the_ledger_unless_the_node_is_cut_off() {
    let site = Site::new();
    let service = service(&site, None);
    let is_held =
        || service.recent_problems().iter().any(|it| it.is_named(ProblemName::LastDayHeld));
    let steps = async {
        sleep(Duration::from_secs(10)).await;
        let change = RegistryChange::SetLastDay { user: user("mira"), until: Some(day(0).plus(9)) };
        site.ledger.register(vec![change]).await.unwrap();
        site.clock.set(day(0).plus(100));
        assert!(!is_held());
        sleep(Duration::from_secs(11)).await;
        assert!(is_held());
        assert_eq!(surveyed(&service).await, ["last-day-held"]);

        *site.ledger.cut_off.lock().unwrap() = Duration::from_secs(60);
        sleep(Duration::from_secs(120)).await;
        assert!(!is_held());
    };
    tokio::select! {
        () = service.keep_surveying() => panic!("the survey has ended"),
        () = steps => {}
    }
}

#[tokio::test]
async fn a_survey_reports_the_provider_and_an_unreadable_pki_unless_that_is_ignored() {
    let service = service(&Site::new(), None);
    let outdated = VpnFinding::warning(FindingName::DevicesExpire, "cause", "remedy");
    service.findings.store(Arc::new(vec![outdated]));
    let mut people = service.people().await.unwrap();
    people.pki_doubts.push("why".to_owned());
    for (ignored, provider_error, expected) in [
        ("other-ca-trusted", None, "pki-unreadable"),
        ("pki-unreadable", Some("no answer".to_owned()), "sign-in-unavailable"),
    ] {
        let settings = PeopleSettings { ignore: vec![ignored.to_owned()], ..Default::default() };
        service.people_sources.settings.store(Arc::new(settings));
        assert_eq!(
            names(
                &service,
                &service.full_survey(&people, provider_error, SurveyFor::Administrator).await
            ),
            [expected]
        );
    }
}

#[tokio::test]
async fn a_restore_loses_no_bindings_where_nobody_signs_in() {
    let site = Site::new();
    let gap = IndexGap { from: day(0), until: day(0), expires_at: day(9) };
    site.ledger.change_access(AccessChange::Gap(gap)).await.unwrap();
    assert!(!surveyed(&service(&site, None)).await.contains(&"bindings-lost"));
}

/// Returns a list with node 2 as a learner that is behind.
fn lagging_member() -> MemberList {
    let member = MemberStatus {
        node_id: NodeId(2),
        address: "far:7443".to_owned(),
        role: MemberRole::Learner,
        is_leader: false,
        lag: Some(9),
        last_contact: Some(Duration::ZERO),
        clock_offset: None,
        version: None,
        traits: MemberTraits::UNKNOWN,
    };
    MemberList { members: vec![member], is_by_leader: true, is_half_changed: false }
}

fn has_problem(service: &Service, name: &str) -> bool {
    let name = ProblemName::parse(name).unwrap();
    service.problems(&lagging_member(), &Survey::default()).iter().any(|it| it.is_named(name))
}

/// Two other nodes, of which only node 1 knows that node 2 is stalled.
#[derive(Debug)]
struct StallReports;

impl NodeCalls for StallReports {
    fn knows_members(&self) -> bool {
        true
    }

    fn members(&self) -> Vec<PeerAddress> {
        [2, 1].map(|id| PeerAddress { node_id: NodeId(id), address: String::new() }).into()
    }

    fn call<'a>(
        &'a self,
        to: &'a PeerAddress,
        _: NodeTopic,
        _: Vec<u8>,
        _: Duration,
    ) -> BoxFuture<'a, Result<AnswerBytes, NodeCallError>> {
        let stalled =
            (to.node_id == NodeId(1)).then_some(StalledMember { node_id: NodeId(2), seconds: 25 });
        Box::pin(ready(Ok(AnswerBytes::new(serde_json::to_vec(stalled.as_slice()).unwrap()))))
    }
}

#[tokio::test(start_paused = true)]
async fn a_node_that_does_not_lead_shows_the_stalls_from_the_leaders_last_answer() {
    let site = Site::new();
    let service = service(&site, None);
    service.nodes.reach(Arc::new(StallReports));
    let one_round = || timeout(Duration::from_secs(6), service.follow_stalls());
    one_round().await.unwrap_err();
    assert!(!has_problem(&service, "node-stalled"));

    // The ledger in memory leads until it is cut off, and then knows no leader.
    *site.ledger.cut_off.lock().unwrap() = Duration::from_secs(60);
    assert!(has_problem(&service, "node-stalled"));
    one_round().await.unwrap_err();
    assert!(!has_problem(&service, "node-stalled"));
}

#[test]
fn the_list_includes_the_comparison_with_other_nodes() {
    let service = service(&Site::new(), None);
    service.comparisons.known.lock().insert(NodeId(2), Err(NodeCallError::TooOld));
    assert!(has_problem(&service, "node-not-compared"));
}

#[tokio::test]
async fn the_list_includes_a_ledger_that_was_set_back_and_a_server_that_lags() {
    let site = Site::new();
    let service = service(&site, None);
    site.report(NodeId(1), |_| {}).await;
    let rules = vec![DownloadRule::Key(KeyId([1; 4]))];
    let adoption = AccessChange::Adopt { rules, serials: Vec::new(), were_lost: true };
    site.ledger.change_access(adoption).await.unwrap();
    site.clock.set(day(1));
    assert!(has_problem(&service, "ledger-set-back"));
    assert!(service.recent_problems().contains(&service.coordinator.problems()[0]));
}

#[tokio::test]
async fn the_list_includes_devices_that_may_be_lost_until_they_have_expired() {
    let site = Site::new();
    let service = service(&site, None);
    assert!(!has_problem(&service, "devices-unlisted"));
    let gap = IndexGap { from: day(0), until: day(0), expires_at: day(9) };
    site.ledger.change_access(AccessChange::Gap(gap)).await.unwrap();
    assert!(has_problem(&service, "devices-unlisted"));
    assert!(!service.recent_problems().iter().any(Problem::is_fault));
    site.clock.set(day(9));
    assert!(!has_problem(&service, "devices-unlisted"));
}

#[tokio::test]
async fn the_list_leaves_out_a_guess_once_a_probe_has_refuted_it() {
    let site = Site::new();
    let service = service(&site, None);
    let mut guess = VpnFinding::warning(FindingName::ServerNotRestarted, "cause", "remedy");
    (guess.server, guess.yields_to_probe) = (Some("/etc/openvpn/server.conf".into()), true);
    service.findings.store(Arc::new(vec![guess]));
    assert!(has_problem(&service, "server-not-restarted"));
    site.report(NodeId(1), |_| {}).await;
    assert!(!has_problem(&service, "server-not-restarted"));
}

#[tokio::test]
async fn a_device_that_has_connected_also_ends_a_warning_about_the_test_device() {
    let site = Site::new();
    let service = service(&site, None);
    let name = Some(site.issue("mira").await.common_name(&user("mira")));
    let (stage, since) = (FailureStage::MaybeRefusedName, Some(day(0)));
    let failure = ControlFailure {
        address: String::new(),
        stage,
        has_timed_out: false,
        max_clients: None,
        since,
    };
    site.report(NodeId(1), |it| it.probe.as_mut().unwrap().control_failure = Some(failure)).await;
    assert!(surveyed(&service).await.contains(&"test-device-refused"));

    let tunnels = Some(vec![Tunnel { name, since: Some(day(0).get() + 1), ..Tunnel::default() }]);
    let report = ConnectionReport { server: "server.conf".into(), tunnels, ..Default::default() };
    service.people_sources.connections.store(report, day(0));
    assert!(!surveyed(&service).await.contains(&"test-device-refused"));
}

#[tokio::test]
async fn a_first_report_replaces_a_former_entry_only_if_no_other_server_can_own_it() {
    const DOWNLOADS: MemberTraits = MemberTraits::EPHEMERAL;
    const WITHOUT_SERVER: MemberTraits = MemberTraits { is_ephemeral: false, hosts_vpn: false };
    for (former_nodes, other_members, entries) in [
        (&[7][..], &[][..], 1),
        (&[7, 8], &[], 3),
        (&[7], &[DOWNLOADS, DOWNLOADS], 1),
        (&[7, 8], &[DOWNLOADS], 3),
        (&[7], &[MemberTraits::UNKNOWN], 2),
        (&[7], &[DOWNLOADS, WITHOUT_SERVER], 2),
    ] {
        let site = Site::new();
        for node in former_nodes {
            site.report(NodeId(*node), |_| {}).await;
        }
        let others = (20..).map(NodeId).zip(other_members.iter().copied());
        let members = others.chain([(site.ledger.status().node_id, MemberTraits::UNKNOWN)]);
        let members = members.map(|(node_id, traits)| MemberStatus {
            node_id,
            address: String::new(),
            role: MemberRole::Learner,
            is_leader: false,
            lag: None,
            last_contact: None,
            clock_offset: None,
            version: None,
            traits,
        });
        let (ledger, cluster) = (site.ledger.clone(), Arc::new(FixedMembers(members.collect())));
        let service =
            Service::new(site.redeemer(), ledger, cluster, Arc::default(), Arc::default(), None);

        let (server, facts) = ("server.conf".into(), ServerFacts::default());
        let report = EnforcementReport { server, position: Default::default(), facts };
        service.coordinator.store_report(ReportWriter::Enforce, None, &report).await.unwrap();
        let found = service.ledger.copy().state.servers().len();
        assert_eq!(found, entries, "{former_nodes:?} {other_members:?}");
    }
}

#[tokio::test]
async fn a_restarted_service_knows_who_wrote_the_last_report() {
    for (writer, waits) in [(ReportWriter::Enforce, true), (ReportWriter::Service, false)] {
        let site = Site::new();
        // The sender cannot choose the writer.
        let facts = ServerFacts { writer: Some(ReportWriter::Enforce), ..ServerFacts::default() };
        let report =
            EnforcementReport { server: "server.conf".into(), position: Default::default(), facts };
        service(&site, None).coordinator.store_report(writer, None, &report).await.unwrap();

        let restarted = service(&site, None);
        assert_eq!(restarted.coordinator.awaits_enforcer("server.conf", false), waits);
        assert!(!restarted.coordinator.awaits_enforcer("other.conf", false));
    }
}

#[tokio::test]
async fn a_server_that_ran_before_the_service_started_is_probed_without_a_process() {
    for (process, is_probed) in [(Some("a".to_owned()), true), (None, false)] {
        let site = Site::new();
        let identity = Some(ServerIdentity { process, ..Default::default() });
        site.report(NodeId(1), |facts| (facts.identity, facts.probe) = (identity, None)).await;

        // The second start finds only what the first one has stored.
        for _start in 0..2 {
            let report = EnforcementReport {
                server: "server.conf".into(),
                position: Default::default(),
                facts: ServerFacts::default(),
            };
            service(&site, None)
                .coordinator
                .store_report(ReportWriter::Service, None, &report)
                .await
                .unwrap();
            let state = site.ledger.copy().state;
            let stored: ServerFacts =
                serde_json::from_str(&state.servers().values().next().unwrap().facts).unwrap();
            assert_eq!(stored.probe.unwrap().pending_from.is_some(), is_probed);
        }
    }
}

#[tokio::test]
async fn only_the_overview_and_the_metrics_make_an_error_of_a_near_expiry() {
    let service = service(&Site::new(), Some(Arc::new(Overdue)));
    let people = service.people().await.unwrap();
    let [mut shown] =
        service.overview(&people, SurveyFor::Alerts).await.problems.try_into().unwrap();
    assert!(shown.is_fault() && shown.raised);
    assert!(service.readings().faults.contains(&("links-certificate-overdue", 1)));

    shown.lower();
    assert!(!shown.is_fault());
    assert!(!service.urgent_problem().unwrap().is_fault());
    assert!(service.status().problems.iter().all(|problem| !problem.is_fault()));
}
