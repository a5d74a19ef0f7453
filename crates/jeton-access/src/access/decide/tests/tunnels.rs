//! Who owns a tunnel, and which tunnels jeton closes.

use jeton_api::json::connections::{SocketState, Tunnel};
use jeton_api::json::revocations::NewRevocation;
use jeton_openvpn::findings::ServerAdmission;
use jeton_openvpn::server::TunnelNames::{self, CommonName, Login, OtherFields};

use super::scene::{Scene, held, tunnel, unusable, with_login};
use crate::access::decide::cases::{Case, Judged};
use crate::access::decide::doubt::Doubt;
use crate::access::decide::owners::possible_owners;
use crate::access::decide::servers::{asked_lists, may_still_answer};
use crate::people::ViewOf;
use crate::people::connections::{GATE_STATUS, ServerTunnels};
use crate::people::test_support::{day, user};

/// Returns for each tunnel that jeton closes whether its client is told to stop.
fn closings(scene: &Scene, judged: &[Judged]) -> Vec<bool> {
    let sweeps: Vec<_> = scene.cases(judged).iter().flat_map(Case::sweeps).cloned().collect();
    scene.with_evidence(|it| {
        it.survey.to_close(&sweeps).iter().map(|(_, is_final)| *is_final).collect()
    })
}

/// Returns what the one tunnel of `scene` is to the blocked mira.
fn claim(scene: &Scene) -> &'static str {
    let reasons = scene.case("mira").reasons;
    match (&closings(scene, &[])[..], reasons.connected.len(), &reasons.doubts[..]) {
        ([true], 1, []) => "closed",
        ([], 0, [Doubt::UnknownTunnels { .. }]) => "may remain",
        ([], 0, [Doubt::BlockedLogin { .. }]) => "a colleague's",
        ([], 0, []) => "another's",
        other => panic!("{other:?}"),
    }
}

fn scene_with(others: &[&str], naming: TunnelNames, tunnel: Tunnel) -> Scene {
    let mut scene = Scene::new();
    for name in others {
        scene.office.pki(name, 100, None);
    }
    scene.lists[0].naming = naming;
    scene.connect(tunnel);
    scene
}

#[test]
fn closes_only_a_tunnel_that_no_user_with_access_may_have() {
    for (others, naming, name, login, expected) in [
        (&[][..], CommonName, "mira", "", "closed"),
        (&[], CommonName, "mira.4f3c2a10", "", "closed"),
        (&[], CommonName, "mira", "olga", "closed"),
        (&["Mira"], CommonName, "mira", "", "closed"),
        (&["Mira"], CommonName, "Mira", "", "another's"),
        (&[], CommonName, "Mira", "", "may remain"),
        (&[], CommonName, "mira-laptop", "", "another's"),
        (&["mira.4f3c2a10"], CommonName, "mira.4f3c2a10", "", "another's"),
        (&["client"], CommonName, "client", "olga", "another's"),
        (&[], CommonName, "", "", "may remain"),
        (&[], Login, "CORP\\MIRA", "", "closed"),
        (&[], Login, "mira@example.com", "", "closed"),
        (&["Mira"], Login, "Mira", "Mira", "may remain"),
        (&["mira@example.com"], Login, "mira", "mira", "may remain"),
        (&[], Login, "Olga", "Olga", "another's"),
        (&[], Login, "mira.keller", "", "may remain"),
        (&[], Login, "", "", "may remain"),
        (&[], OtherFields, "Sales_Mira@example.com", "", "closed"),
    ] {
        let scene = scene_with(others, naming, with_login(name, login));
        assert_eq!(claim(&scene), expected, "{name} beside {others:?}");
    }
}

#[test]
fn a_blocked_login_closes_a_colleagues_tunnel_only_where_profiles_can_be_shared() {
    // The results without `duplicate-cn`, and with it.
    for (naming, name, login, expected) in [
        (CommonName, "olga", "mira", ["a colleague's", "closed"]),
        (CommonName, "olga.4f3c2a10", "CORP\\Mira", ["a colleague's", "closed"]),
        (CommonName, "Olga", "mira", ["a colleague's", "closed"]),
        (OtherFields, "Sales_olga", "mira", ["a colleague's", "closed"]),
        (Login, "olga", "mira", ["closed", "closed"]),
        (CommonName, "nobody", "mira", ["closed", "closed"]),
        (CommonName, "", "mira", ["closed", "closed"]),
        (CommonName, "olga", "mira-b", ["another's", "another's"]),
    ] {
        let found = [false, true].map(|has_duplicate_cn| {
            let mut scene = scene_with(&[], naming, with_login(name, login));
            scene.lists[0].has_duplicate_cn = has_duplicate_cn;
            claim(&scene)
        });
        assert_eq!(found, expected, "{name} as {login}");
    }
}

#[test]
fn revoking_the_colleagues_device_answers_the_doubt_about_a_blocked_login() {
    for (is_plain, has_other_device, expected) in
        [(false, true, "another's"), (true, false, "another's"), (true, true, "a colleague's")]
    {
        let mut scene = Scene::new();
        let device = scene.office.view().user(&user("olga")).unwrap().devices[0].name();
        scene.connect(with_login(if is_plain { "olga" } else { &device }, "mira"));
        assert_eq!(claim(&scene), "a colleague's");
        if has_other_device {
            scene.office.issue("olga", 100);
        }
        scene.revoke_olgas_device();
        assert_eq!(claim(&scene), expected, "{is_plain} {has_other_device}");
    }
}

#[test]
fn a_certificate_protects_a_tunnel_only_while_its_user_has_access() {
    let mut scene = scene_with(&[], CommonName, with_login("olga", "mira"));
    assert_eq!(scene.case("olga").reasons.connected.len(), 1);
    scene.block("olga");
    assert_eq!(claim(&scene), "closed");
}

#[test]
fn closes_no_tunnel_of_a_user_whose_last_day_has_not_taken_effect() {
    let mut scene = scene_with(&[], CommonName, tunnel("olga"));
    scene.set_last_day("olga", day(0).plus(9));
    scene.office.now = day(0).plus(10);
    assert_eq!(closings(&scene, &[]), [true; 0]);
    scene.end_last_day("olga", day(0).plus(9));
    assert_eq!(closings(&scene, &[]), [true]);
}

#[test]
fn orders_a_closing_only_where_it_can_be_carried_out() {
    for (server, socket, is_closed, count) in [
        ("server.conf", Some(SocketState::Answered), false, 1),
        ("server.conf", None, false, 1),
        ("server.conf", Some(SocketState::Answered), true, 0),
        ("server.conf", unusable(), false, 0),
        ("server.conf", held(), false, 0),
        (GATE_STATUS, None, false, 0),
    ] {
        let mut scene = scene_with(&[], CommonName, Tunnel { is_closed, ..tunnel("mira") });
        (scene.lists[0].server, scene.lists[0].socket) = (server.to_owned(), socket);
        assert_eq!(closings(&scene, &[]).len(), count, "{:?}", scene.lists);
        assert_eq!(scene.with_evidence(|it| it.survey.intruders().len()), 1);
    }
}

#[test]
fn closes_once_the_tunnels_that_a_revoked_certificate_may_have() {
    let later = Tunnel { since: Some(day(0).get() + 1), ..tunnel("olga") };
    for (listed, is_refused, expected) in [
        (tunnel("olga"), true, &[false][..]),
        (Tunnel { since: None, ..tunnel("olga") }, true, &[false]),
        (tunnel("olga"), false, &[]),
        (later, true, &[]),
        (tunnel("olga.4f3c2a10"), true, &[]),
        (tunnel("Olga"), true, &[]),
        (tunnel("noor"), true, &[]),
    ] {
        let mut scene = scene_with(&["noor"], CommonName, listed);
        let judged = scene.revoke_olgas_certificate();
        scene.facts.servers[0].trust.revoked_mut().retain(|_| is_refused);
        assert_eq!(closings(&scene, &[judged]), expected, "{:?}", scene.lists);
    }
}

#[test]
fn a_device_from_jeton_has_the_name_of_its_user_only_if_common_names_were_plain() {
    for (has_plain_names, plain_names_until, count) in [
        (false, None, 0),
        (true, None, 1),
        (false, Some(day(0)), 1),
        (false, Some(day(0).minus(1)), 0),
    ] {
        let mut scene = scene_with(&[], CommonName, tunnel("olga"));
        (scene.office.has_plain_names, scene.plain_names_until) =
            (has_plain_names, plain_names_until);
        let judged = scene.revoke_olgas_device();
        assert_eq!(closings(&scene, &[judged]).len(), count, "{plain_names_until:?}");
    }
}

#[test]
fn counts_the_closed_tunnels_of_a_revoked_device() {
    let mut scene = scene_with(&[], CommonName, Tunnel { is_closed: true, ..tunnel("olga") });
    scene.connect(Tunnel { id: Some(2), ..tunnel("olga") });
    let judged = scene.revoke_olgas_certificate();
    let sweeps: Vec<_> = scene.cases(&[judged])[0].sweeps().cloned().collect();
    let closed = scene.with_evidence(|it| it.survey.closed_by(&sweeps));
    assert_eq!(closed, [("server.conf".to_owned(), tunnel("olga").key().unwrap())]);
}

#[test]
fn devices_from_jeton_need_lists_only_after_a_remark() {
    let mut scene = Scene::new();
    let judged = [
        Judged::User(user("mira")),
        scene.revoke_olgas_certificate(),
        scene.revoke_olgas_device(),
        Judged::Revocation(NewRevocation::user(user("mira"))),
    ];
    let needs = |has_remark| {
        Vec::from_iter(scene.cases(&judged).iter().map(|it| it.needs_lists(has_remark)))
    };
    assert_eq!([needs(false), needs(true)], [[true, true, false, false], [true; 4]]);
}

#[test]
fn waits_only_for_the_lists_of_this_machine() {
    let local = [ServerAdmission { name: "here".to_owned(), ..ServerAdmission::default() }];
    let list = |server: &str, socket| ServerTunnels {
        server: server.into(),
        socket,
        ..Default::default()
    };
    for (lists, expected, may_answer) in [
        (vec![], &["here"][..], true),
        (vec![list("here", held())], &["here"], true),
        (vec![list("here", unusable()), list("far", None)], &["here"], false),
        (vec![list("here", unusable()), list("far", held())], &["here", "far"], false),
        (vec![list(GATE_STATUS, None), list("here", unusable())], &[GATE_STATUS, "here"], false),
    ] {
        let lists = asked_lists(lists, &local);
        assert_eq!(Vec::from_iter(lists.iter().map(|list| list.server.as_str())), expected);
        assert_eq!(may_still_answer(&lists, &local), may_answer, "{lists:?}");
    }
}

#[test]
fn a_login_that_two_users_may_have_counts_once_both_are_blocked() {
    for (naming, name, before) in [(CommonName, "nobody", 0), (Login, "mira", 1)] {
        let mut scene = scene_with(&["Mira"], naming, with_login(name, "mira"));
        assert_eq!(
            (closings(&scene, &[]).len(), scene.case("mira").reasons.doubts.len()),
            (0, before)
        );
        scene.block("Mira");
        assert_eq!(scene.case("mira").reasons.connected.len(), 1);
    }
}

#[test]
fn a_blocked_login_with_a_shared_profile_is_closed_even_if_that_is_revoked() {
    let mut scene = scene_with(&[], CommonName, with_login("olga", "mira"));
    scene.lists[0].has_duplicate_cn = true;
    scene.revoke_olgas_device();
    assert_eq!(claim(&scene), "closed");
}

#[test]
fn looks_for_the_owner_of_a_tunnel_by_its_login_and_each_part_of_its_name() {
    let scene = scene_with(&[], OtherFields, with_login("Sales_olga", "mira"));
    let ViewOf::Names(names) = possible_owners(&scene.lists) else { panic!() };
    for name in ["Sales_olga", "olga", "mira"] {
        assert!(names.iter().any(|it| it == name), "{names:?}");
    }
}

#[test]
fn keeps_the_older_list_of_a_local_server_that_has_not_answered() {
    let mut scene = scene_with(&[], CommonName, tunnel("mira"));
    scene.add_server("tcp.conf");
    scene.lists[0].socket = None;
    scene.lists = asked_lists(scene.lists, &scene.facts.servers);
    assert!(may_still_answer(&scene.lists, &scene.facts.servers));
    assert_eq!(scene.case("mira").reasons.connected.len(), 1);
}
