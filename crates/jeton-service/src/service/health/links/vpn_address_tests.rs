//! The check of the addresses in the profiles, with a prober that sends no packet.

use std::cell::Cell;
use std::time::Duration;

use jeton_access::access::test_support::Site;
use jeton_access::enforce::coordinator::ProberKind;
use jeton_access::people::test_support::user;
use jeton_api::json::probe::{ProbeJob, ProbeQuery, ProbeResult};
use jeton_core::problem::ProblemName;
use jeton_core::token::ProfileKind;
use jeton_openvpn::client::VpnAddress;
use jeton_openvpn::probe::knock::KnockResult;
use jeton_openvpn::probe::{ProbeObstacle, ProbeOutcome};

use super::history::Sighting::{Answered, Own};
use super::vpn_address::AddressState::{Seen, Silent, Unknowable, Untried};
use super::vpn_address::{CheckedAddress, judge, sightings, state_without_knock};
use super::*;
use crate::service::health::tests::service;

fn router() -> Vec<VpnAddress> {
    VpnAddress::all_in("remote 203.0.113.9")
}

#[test]
fn only_an_address_that_has_led_here_can_be_a_warning() {
    for (situation, addresses, is_confirmed, warns) in [
        ("a public server", vec![(None, Seen(Own))], true, false),
        ("a router without loopback", vec![(None, Silent)], false, false),
        ("no prober", vec![(None, Untried)], false, false),
        ("a stopped server behind NAT", vec![(Some(Answered), Untried)], false, false),
        ("a floating address", vec![(Some(Own), Seen(Answered))], true, false),
        ("a new address", vec![(Some(Own), Untried)], false, true),
        ("a lapsed name", vec![(Some(Own), Silent)], false, true),
        ("a lost forwarding rule", vec![(Some(Answered), Silent)], false, true),
        ("one of two", vec![(Some(Own), Seen(Own)), (Some(Own), Silent)], false, true),
        ("the machine's own name", vec![(Some(Own), Unknowable)], false, false),
        ("no profile", vec![], false, false),
    ] {
        let checked = addresses.into_iter().map(|(before, now)| CheckedAddress {
            address: router().remove(0),
            before,
            now,
        });
        let LinkOutcome { health, problem, .. } = judge(&Vec::from_iter(checked));
        assert_eq!(health == LinkHealth::Working, is_confirmed, "{situation}");
        assert_eq!(problem.map(|it| it.is_fault()), warns.then_some(false), "{situation}");
    }
}

#[test]
fn a_name_at_a_loopback_address_is_neither_confirmed_nor_remembered() {
    for (host, resolved, expected, is_remembered) in [
        ("vpn.test", Some("127.0.1.1:1194"), Unknowable, false),
        ("vpn.test", Some("[::1]:1194"), Unknowable, false),
        ("vpn.test", Some("203.0.113.9:1194"), Untried, true),
        ("vpn.test", None, Silent, true),
        ("localhost", Some("127.0.0.1:1194"), Seen(Own), true),
    ] {
        let resolved = Vec::from_iter(resolved.map(|text| text.parse().unwrap()));
        let now = state_without_knock(host, &resolved);
        assert_eq!(now, expected, "{resolved:?}");
        let checked = CheckedAddress { address: router().remove(0), before: Some(Own), now };
        assert_eq!(!sightings(&[checked]).is_empty(), is_remembered, "{resolved:?}");
    }
}

/// Takes the knocks of `service`, and says that each address `answers` or not. Never returns.
async fn prober(service: &Service, obstacle: Option<ProbeObstacle>, answers: impl Fn() -> bool) {
    let mut work = service.coordinator.work.watch();
    loop {
        let query = ProbeQuery { obstacle };
        let jobs = service.coordinator.probe_jobs(ProberKind::External, query).await.unwrap();
        for ProbeJob { server, id, knock_at, profiles, .. } in jobs {
            assert!(!profiles.control.contains("<key>"));
            let knocked = knock_at
                .into_iter()
                .map(|address| KnockResult { address, has_answered: answers() })
                .collect();
            let result = ProbeResult {
                server,
                id,
                outcome: ProbeOutcome::Reached,
                accepting: None,
                is_absent: false,
                knocked,
            };
            service.coordinator.finish_probe(result).await.unwrap();
        }
        work.changed().await.unwrap();
    }
}

fn probing_service() -> Service {
    let service = service(&Site::new(), None);
    service.coordinator.allow_probes(true);
    service
}

#[tokio::test]
async fn an_address_behind_nat_that_stops_answering_is_mentioned_across_restarts() {
    let dir = tempfile::tempdir().unwrap();
    // Each row is a new start of the service.
    for (is_checked, answers, warns) in [
        (true, false, false),
        (true, true, false),
        (true, false, true),
        (false, false, false),
        (true, false, true),
        (true, true, false),
    ] {
        let service = probing_service();
        let sample = Some((user("mira"), ProfileKind::UserLocked));
        service.links.aim_at_vpn(VpnTarget { addresses: router(), is_checked, sample });
        tokio::select! {
            biased;
            () = service.links.vpn_address.refresh(LinkInquiry::Status) => {}
            () = prober(&service, None, || answers) => {}
            () = service.keep_checking_vpn_addresses(dir.path()) => {}
        }
        let mentioned = service.urgent_problem().and_then(|problem| problem.name);
        assert_eq!(mentioned, warns.then_some(ProblemName::VpnAddressUnreachable));
        assert_eq!(service.profile_overview().unwrap().is_confirmed, answers);
    }
}

#[tokio::test]
async fn a_name_at_a_loopback_address_stays_unconfirmed_although_the_server_answers_there() {
    let (dir, service) = (tempfile::tempdir().unwrap(), probing_service());
    // `127.1` stands for a name in /etc/hosts: only the resolver knows that it means 127.0.0.1.
    let addresses = VpnAddress::all_in("remote 127.1");
    let sample = Some((user("mira"), ProfileKind::UserLocked));
    service.links.aim_at_vpn(VpnTarget { addresses, is_checked: true, sample });
    tokio::select! {
        biased;
        () = service.links.vpn_address.refresh(LinkInquiry::Status) => {}
        () = prober(&service, None, || true) => {}
        () = service.keep_checking_vpn_addresses(dir.path()) => {}
    }
    assert!(!service.profile_overview().unwrap().is_confirmed);
    assert!(service.urgent_problem().is_none());
}

#[tokio::test(start_paused = true)]
async fn knocks_at_most_twelve_times_a_minute_and_not_through_a_prober_with_an_obstacle() {
    for (obstacle, expected) in [(None, 12), (Some(ProbeObstacle::SwitchedOff), 0)] {
        let (service, count) = (probing_service(), Cell::new(0));
        let (sample, began) = ((user("mira"), ProfileKind::UserLocked), Instant::now());
        let asking = async {
            for _ in 0..60 {
                assert_eq!(
                    service.coordinator.knock(&sample, router()).await.len(),
                    usize::from(obstacle.is_none())
                );
                tokio::time::sleep(Duration::from_secs(1)).await;
            }
        };
        tokio::select! {
            () = asking => {}
            () = prober(&service, obstacle, || count.replace(count.get() + 1) > 0) => {}
        }
        assert_eq!((count.get(), began.elapsed().as_secs()), (expected, 60));
    }
}
