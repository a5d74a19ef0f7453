//! The tunnel of a revoked device whose user still has access.

use std::collections::BTreeSet;

use jeton_api::json::connections::{CrlGap, Tunnel};
use jeton_openvpn::findings::PkiAcceptance;
use jeton_openvpn::server::TunnelNames::Login;

use super::scene::{Change, Scene, tunnel, unusable};
use crate::access::decide::revoked_tunnels::CrlArrivals;
use crate::people::connections::Farewell::{self, Reconnect, Stop};
use crate::people::test_support::{day, user};

/// When the tunnel begins, a day after the revocations.
const BEGAN_AT: u64 = day(1).get();

const DEVICE: Change = |it| drop(it.revoke_olgas_device());
const CERTIFICATE: Change = |it| drop(it.revoke_olgas_certificate());
const PLAIN: Change = |it| it.office.has_plain_names = true;
const LAPTOP: Change = |it| _ = it.office.issue("olga", 100);
const GAP: Change = |it| it.lists[0].crl_gaps.push(CrlGap { from: BEGAN_AT, until: BEGAN_AT });
const OTHER_GAPS: Change = |it| {
    it.lists[0].crl_gaps.push(CrlGap { from: 0, until: BEGAN_AT - 1 });
    it.lists[0].crl_gaps.push(CrlGap { from: BEGAN_AT + 1, until: u64::MAX });
};

fn farewell(scene: &Scene) -> Option<Farewell> {
    farewell_with(scene, &CrlArrivals::default())
}

fn farewell_with(scene: &Scene, arrivals: &CrlArrivals) -> Option<Farewell> {
    scene.with_evidence(|it| it.survey.suspects(None, arrivals).pop()?.farewell(&it.files.facts))
}

/// Returns what the client with this `name` is told. `DEVICE` stands for olga's first device.
fn farewell_after(changes: &[Change], name: &str) -> Option<Farewell> {
    let mut scene = Scene::after_all(changes);
    let name = name.replace("DEVICE", &scene.olgas_device.common_name(&user("olga")));
    scene.office.now = day(1);
    scene.connect(Tunnel { since: Some(BEGAN_AT), ..tunnel(&name) });
    farewell(&scene)
}

#[test]
fn stops_a_client_only_if_no_working_device_can_have_its_name() {
    let table: &[(&[Change], &str, Option<Farewell>)] = &[
        (&[DEVICE, LAPTOP], "DEVICE", Some(Stop)),
        (&[DEVICE, |it| it.facts.knows_pki = false], "DEVICE", Some(Stop)),
        (&[GAP], "DEVICE", None),
        (&[DEVICE, GAP], "olga", None),
        (&[DEVICE, |it| it.lists[0].socket = unusable()], "DEVICE", None),
        (&[DEVICE, PLAIN], "olga", Some(Stop)),
        (&[DEVICE, CERTIFICATE], "olga", Some(Stop)),
        (&[DEVICE, PLAIN, LAPTOP], "olga", None),
        (&[DEVICE, PLAIN, LAPTOP, OTHER_GAPS], "olga", None),
        (&[DEVICE, PLAIN, LAPTOP, GAP], "olga", Some(Reconnect)),
        (&[CERTIFICATE, GAP], "olga", Some(Reconnect)),
        (&[PLAIN, LAPTOP, GAP], "olga", None),
        (&[DEVICE, |it| it.lists[0].naming = Login], "olga", None),
        (&[DEVICE, GAP, |it| it.lists[0].naming = Login], "olga", Some(Reconnect)),
    ];
    for (row, (changes, name, expected)) in table.iter().enumerate() {
        assert_eq!(farewell_after(changes, name), *expected, "row {row}");
    }
}

#[test]
fn stops_no_client_that_may_have_a_certificate_which_jeton_cannot_list() {
    let blind_spots: [Change; 7] = [
        |it| it.facts.knows_pki = false,
        |it| it.facts.index_bypasses.push("ca.srl".into()),
        |it| it.facts.servers[0].trust.add_unlisted("Other"),
        |it| it.facts.servers[0].trust.pki_mut().has_outdated_index = true,
        |it| it.facts.servers[0].password_line = Some("server.conf:9".into()),
        |it| it.facts.servers.clear(),
        Scene::touch,
    ];
    for (row, blind_spot) in blind_spots.into_iter().enumerate() {
        assert_eq!(farewell_after(&[DEVICE, PLAIN, blind_spot], "olga"), None, "row {row}");
        assert_eq!(farewell_after(&[DEVICE, PLAIN, GAP, blind_spot], "olga"), Some(Reconnect));
    }
}

#[test]
fn leaves_an_older_tunnel_to_the_revocation_at_first() {
    for (seconds, expected) in [(29, None), (30, Some(Stop))] {
        let mut scene = Scene::after_all(&[DEVICE, PLAIN]);
        scene.connect(tunnel("olga"));
        scene.office.now = day(0).plus(seconds);
        assert_eq!(farewell(&scene), expected);
    }
}

/// Gives nina a certificate that easy-rsa has revoked on `revoked_on`, or that only a CRL lists.
fn revoke_elsewhere(scene: &mut Scene, revoked_on: Option<u64>, is_in_crl: bool) {
    let serial = scene.office.pki("nina", 100, revoked_on).serial;
    if is_in_crl {
        scene.facts.servers[0].trust.revoke(serial);
    }
    scene.office.acceptance = PkiAcceptance::find(&scene.facts.servers, day(1));
}

#[test]
fn closes_the_tunnel_of_a_certificate_that_another_tool_has_revoked_at_the_server() {
    const DURING: Change = |it| revoke_elsewhere(it, Some(1), true);
    const BEFORE: Change = |it| revoke_elsewhere(it, Some(0), true);
    const ONLY_IN_INDEX: Change = |it| revoke_elsewhere(it, Some(1), false);
    const REISSUED: Change = |it| drop(it.office.pki("nina", 100, None));
    const OTHER_CA: Change = |it| it.facts.servers[0].trust.add_unlisted("Other");
    let table: &[(&[Change], Option<Farewell>)] = &[
        (&[REISSUED], None),
        (&[DURING], Some(Stop)),
        (&[BEFORE], Some(Stop)),
        (&[|it| revoke_elsewhere(it, None, true)], Some(Stop)),
        (&[ONLY_IN_INDEX], None),
        (&[ONLY_IN_INDEX, GAP], None),
        (&[DURING, ONLY_IN_INDEX], Some(Reconnect)),
        (&[DURING, REISSUED], Some(Reconnect)),
        (&[BEFORE, REISSUED], None),
        (&[DURING, OTHER_CA], Some(Reconnect)),
        (&[BEFORE, OTHER_CA], None),
    ];
    for (row, (changes, expected)) in table.iter().enumerate() {
        assert_eq!(farewell_after(changes, "nina"), *expected, "row {row}");
    }
}

#[test]
fn a_name_that_was_issued_again_reconnects_if_its_tunnel_is_older_than_the_servers_crl() {
    let mut scene = Scene::after_all(&[|it| revoke_elsewhere(it, Some(0), true)]);
    scene.office.pki("nina", 100, None);
    scene.office.now = day(2);
    scene.connect(Tunnel { since: Some(BEGAN_AT), ..tunnel("nina") });
    let refused = scene.facts.servers[0].trust.revoked_mut().clone();

    for (is_there_at_start, arrives_at, expected) in
        [(false, day(1), Some(Reconnect)), (false, day(1).minus(1), None), (true, day(2), None)]
    {
        let mut arrivals = CrlArrivals::default();
        if !is_there_at_start {
            arrivals.follow([BTreeSet::new()].into(), day(0));
        }
        assert!(arrivals.follow([refused.clone()].into(), arrives_at));
        assert!(!arrivals.follow([refused.clone()].into(), day(2)));
        assert_eq!(farewell_with(&scene, &arrivals), expected, "{arrives_at}");
    }
}
