//! The list of problems of a service whose ledger is in memory.

use std::sync::Arc;
use std::time::Duration;

use jeton_core::problem::Problem;
use jeton_core::token::UnixSeconds;
use jeton_ledger::{Ledger as _, NodeId, RegistryChange};
use jeton_openvpn::findings::{FindingName, VpnFinding};
use jeton_openvpn::probe::{ControlFailure, FailureStage};
use tokio::time::sleep;

use super::survey::Survey;
use crate::access::tests::site::{NoMembers, Site};
use crate::api::connections::{ConnectionReport, Tunnel};
use crate::api::enforcement::ServerFacts;
use crate::people::tests::{day, user};
use crate::service::{ServedCertificate, Service};

/// A certificate that is about to expire.
#[derive(Debug)]
struct Overdue;

impl ServedCertificate for Overdue {
    fn not_after(&self) -> UnixSeconds {
        day(1)
    }

    fn fault(&self) -> Option<String> {
        Some("expires tomorrow".to_owned())
    }

    fn is_refused(&self) -> bool {
        false
    }
}

fn service(site: &Site, certificate: Option<Arc<dyn ServedCertificate>>) -> Service {
    let (ledger, cluster) = (site.ledger.clone(), Arc::new(NoMembers));
    Service::new(site.redeemer(), ledger, cluster, Arc::default(), Arc::default(), certificate)
}

fn names(service: &Service, survey: &Survey) -> Vec<&'static str> {
    let problems = service.problems(&service.cluster.members_known_here(), survey);
    assert!(problems.iter().all(|problem| problem.remedy.is_some()), "{problems:?}");
    problems.iter().map(|problem| problem.name.unwrap()).collect()
}

async fn surveyed(service: &Service) -> Vec<&'static str> {
    names(service, &service.full_survey(&service.people().await.unwrap(), None).await)
}

#[test]
fn lists_the_problems_of_each_source_with_the_errors_first() {
    let service = service(&Site::new(), Some(Arc::new(Overdue)));
    let problem = |problem: Problem, name| vec![problem.named(name).with_remedy("remedy")];
    let survey = Survey {
        user_problems: problem(Problem::warning(""), "block-unchecked"),
        full_disks: problem(Problem::fault(""), "disk-fault"),
        provider_error: Some("no answer".to_owned()),
        people_findings: None,
    };
    let expected =
        ["disk-fault", "sign-in-unavailable", "block-unchecked", "links-certificate-overdue"];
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
        has("crl-verify-missing") && has("expires tomorrow") && !has("no-majority"),
        "{alarms:?}"
    );
}

#[tokio::test]
async fn a_device_that_has_connected_outweighs_a_refused_test_device() {
    let site = Site::new();
    let service = service(&site, None);
    let device = site.issue("mira").await.common_name(&user("mira"));
    let (stage, since) = (FailureStage::Refused, Some(day(0)));
    let failure = ControlFailure { address: String::new(), stage, max_clients: None, since };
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
async fn the_background_survey_follows_the_ledger_unless_the_node_is_cut_off() {
    let site = Site::new();
    let service = service(&site, None);
    let is_held = || service.recent_problems().iter().any(|it| it.name == Some("last-day-held"));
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
