//! Each situation, and its verdict.

use jeton_api::json::connections::{SocketLoss, SocketState, Tunnel};
use jeton_api::json::revocations::NewRevocation;
use jeton_api::json::servers::ServerState::{Confirmed, Failed, Pending, Silent};
use jeton_api::json::ways_in::Verdict::{self, Open, Out, Unchecked};
use jeton_api::json::ways_in::WayInKind;
use jeton_core::token::{Batch, UnixSeconds};
use jeton_ledger::{AccessChange, DeviceId, NodeId, RegistryChange};
use jeton_openvpn::findings::UnnamedServer;
use jeton_openvpn::server::TunnelNames;

use super::scene::{
    Change, SERVER, Scene, held, standby, tunnel, unusable, verdict_of, with_login,
};
use crate::access::decide::cases::Judged;
use crate::access::decide::command_lines::CommandLines;
use crate::access::decide::doubt::Doubt;
use crate::access::decide::facts::HeldProfile;
use crate::people::connections::GATE_STATUS;
use crate::people::test_support::{day, user};

/// Checks the verdict about mira after each change, and that the answer has the given words.
#[track_caller]
fn assert_miras(table: &[(&[Change], Verdict, &str)]) {
    for (row, (change, expected, words)) in table.iter().enumerate() {
        let found = Scene::after_all(change).mira();
        assert_eq!(found.verdict, *expected, "row {row}: {found:?}");
        assert_eq!(found.open_ways.is_empty(), *expected != Open, "row {row}");
        assert!(*expected == Open || found.doubts.is_empty() == (*expected == Out), "row {row}");
        assert!(format!("{found:?}").contains(words), "row {row}: {found:?}");
    }
}

fn only_passwords(scene: &mut Scene) {
    scene.report(Failed, None);
    scene.facts.servers[0].ignores_certificates = true;
}

fn without_test_device(scene: &mut Scene) {
    scene.reports.clear();
    scene.runs.clear();
}

fn without_server(scene: &mut Scene) {
    without_test_device(scene);
    scene.facts.servers.clear();
    scene.lists.clear();
}

fn with_stopped_copy(scene: &mut Scene) {
    scene.add_server("old.conf");
    scene.stop(1);
}

pub(super) fn with_unnamed(scene: &mut Scene, lacks_revocation: bool) {
    let refuses_only = lacks_revocation.then(Default::default);
    scene.facts.unnamed.push(UnnamedServer { refuses_only, ..UnnamedServer::default() });
}

#[test]
fn a_user_is_out_only_if_each_server_was_seen_to_refuse() {
    assert_miras(&[
        (&[], Out, "mira is out: 1 device revoked\""),
        (
            &[|it| it.report(Confirmed, Some("off"))],
            Unchecked,
            "not seen to refuse: off; check that",
        ),
        (&[|it| it.report(Pending, Some("wait"))], Unchecked, "not seen to refuse: wait\""),
        (&[|it| it.report(Pending, None)], Open, "closing: true"),
        (&[|it| it.report(Failed, None)], Open, "mira can STILL connect"),
        (&[|it| it.report(Silent, None)], Open, "not in effect at server.conf"),
        (&[only_passwords], Out, ""),
        (&[only_passwords, |it| it.report(Silent, None)], Open, ""),
        (&[without_test_device], Out, ""),
        (&[without_server], Unchecked, "knows no VPN server"),
        (
            &[|it| it.change(AccessChange::Unblock(user("mira")))],
            Open,
            "run `jeton user block mira`",
        ),
        (&[|it| _ = it.office.pki("mira", 100, None)], Open, "pki_certificate: Some(true)"),
        (&[|it| _ = it.office.pki("mira", 0, None)], Out, "pki_certificate: Some(false)"),
    ]);
}

#[test]
fn a_server_that_certainly_does_not_run_causes_no_doubt() {
    assert_miras(&[
        (&[with_stopped_copy], Out, "tunnels_left: None"),
        (&[with_stopped_copy, without_test_device], Out, ""),
        // The copy has read the status file of the server that runs.
        (&[with_stopped_copy, |it| it.lists[1].tunnels = Some([tunnel("mira")].into())], Out, ""),
        (&[with_stopped_copy, |it| it.reports[1].state = Failed], Open, "old.conf"),
        (&[with_stopped_copy, |it| it.facts.servers[1].has_process = true], Unchecked, ""),
        (&[with_stopped_copy, |it| it.runs[1].process = Some("new".into())], Unchecked, ""),
        (&[with_stopped_copy, |it| it.stop(0)], Unchecked, ""),
        // The process may be hidden, or on another machine.
        (&[|it| it.stop(0)], Unchecked, "was not seen to refuse"),
        (&[|it| it.stop(0), without_test_device], Unchecked, "finds no process"),
        (&[|it| it.stop(0), |it| it.runs[0].is_absent = true], Out, ""),
        (&[|it| it.stop(0), |it| it.lists[0].loss = Some(SocketLoss::ServerStopped)], Out, ""),
        (&[|it| it.stop(0), |it| it.lists[0].loss = Some(SocketLoss::ServerRuns)], Unchecked, ""),
        (
            &[
                |it| it.stop(0),
                |it| it.runs[0].is_absent = true,
                |it| it.lists[0].socket = Some(SocketState::Answered),
            ],
            Unchecked,
            "was not seen to refuse",
        ),
    ]);
}

#[test]
fn a_probe_vouches_for_a_file_of_unknown_age_only_for_devices_from_jeton() {
    fn refused_certificate(scene: &mut Scene) {
        let serial = scene.office.pki("mira", 100, Some(0)).serial;
        scene.facts.servers[0].trust.revoke(serial);
    }
    assert_miras(&[
        (&[Scene::touch], Out, ""),
        (&[refused_certificate], Out, ""),
        (&[Scene::touch, refused_certificate], Unchecked, "until it is restarted"),
        (&[Scene::touch, without_test_device], Unchecked, "until it is restarted"),
        (&[Scene::touch, |it| it.report(Confirmed, None)], Unchecked, "until it is restarted"),
        (&[|it| it.edit("ca")], Unchecked, "has not loaded the change to `ca`"),
    ]);
}

#[test]
fn only_a_process_of_the_same_machine_shows_that_a_server_is_stopped() {
    for (machines, expected) in [(["far", "far"], Out), (["far", "near"], Unchecked)] {
        let mut scene = Scene::new();
        scene.add_server("running");
        scene.add_server("stopped");
        scene.stop(2);
        scene.facts.servers.truncate(1);
        for (run, machine) in scene.runs[1..].iter_mut().zip(machines) {
            run.machine = Some(machine.to_owned());
        }
        assert_eq!(scene.mira().verdict, expected, "{machines:?}");
    }
}

#[test]
fn out_covers_each_server_that_the_profiles_lead_to() {
    fn accepts(scene: &mut Scene) {
        scene.runs[0].remotes.accepting = vec![standby()];
    }
    fn is_pending(scene: &mut Scene) {
        scene.runs[0].remotes.is_pending = true;
    }
    assert_miras(&[
        (&[accepts], Open, "also lead to 192.0.2.9 1194/udp"),
        (&[accepts, |it| it.ignore("server-not-named")], Open, "server-not-managed"),
        (&[accepts, |it| it.ignore("server-not-managed")], Out, ""),
        (&[is_pending], Unchecked, "still testing"),
        (&[is_pending, |it| it.ignore("server-not-managed")], Out, ""),
        (&[|it| with_unnamed(it, true)], Open, "UnnamedServer"),
        (&[|it| with_unnamed(it, true), |it| it.ignore("server-not-named")], Open, "doubts: []"),
        (&[|it| with_unnamed(it, false)], Unchecked, "neither checks nor disconnects"),
        (&[|it| with_unnamed(it, false), |it| it.ignore("server-not-named")], Out, ""),
    ]);

    let mut scene = Scene::after(accepts);
    scene.add_server("tcp.conf");
    scene.runs[1].remotes.accepting = vec![standby()];
    for judged in [scene.revoke_olgas_device(), scene.revoke_olgas_certificate()] {
        assert_eq!(scene.verdict(judged).open_ways.len(), 1);
    }
}

#[test]
fn a_known_tunnel_is_open_and_a_possible_one_is_unchecked() {
    fn connected(scene: &mut Scene, socket: Option<SocketState>) {
        scene.connect(tunnel("mira.4f3c2a10"));
        scene.lists[0].socket = socket;
    }
    fn stranger(scene: &mut Scene) {
        scene.lists[0].naming = TunnelNames::Login;
        scene.connect(tunnel("m.keller"));
    }
    let left = "tunnels_left: Some(\"mira is still connected to server.conf\")";
    assert_miras(&[
        (&[|it| connected(it, unusable())], Open, left),
        (&[|it| connected(it, unusable())], Open, "closing: false }], doubts: []"),
        (&[|it| connected(it, Some(SocketState::Answered))], Open, "closing: true"),
        (&[|it| connected(it, None)], Unchecked, "a tunnel of mira may remain"),
        (&[|it| connected(it, held())], Open, "a tunnel of mira may remain"),
        (
            &[|it| connected(it, unusable()), |it| it.ignore("management-socket-unusable")],
            Open,
            left,
        ),
        (
            &[|it| connected(it, unusable()), |it| it.lists[0].server = GATE_STATUS.into()],
            Unchecked,
            "",
        ),
        (&[|it| (it.lists[0].server, it.lists[0].socket) = (GATE_STATUS.into(), None)], Out, ""),
        (&[|it| it.connect(Tunnel { is_closed: true, ..tunnel("mira.4f3c2a10") })], Out, ""),
        (&[|it| it.connect(tunnel("olga"))], Out, ""),
        (
            &[|it| it.lists[0].socket = unusable()],
            Unchecked,
            "Some(\"server.conf: restart the server",
        ),
        (
            &[|it| it.lists[0].socket = unusable(), |it| it.ignore("management-socket-unusable")],
            Out,
            "",
        ),
        (&[|it| it.lists[0].socket = None], Unchecked, "no fresh list"),
        (&[|it| it.lists[0].socket = held()], Open, "no tunnel of server.conf can be closed"),
        (&[stranger], Unchecked, "whose these are: `m.keller`"),
        (&[stranger, |it| it.ignore("tunnel-owner-unknown")], Out, ""),
        (&[Scene::remark], Out, ""),
        (&[|it| it.remark(), |it| it.lists.clear()], Unchecked, "server.conf: another login"),
        (&[|it| it.connect(with_login("olga", "mira"))], Unchecked, "`jeton user unblock mira`"),
    ]);
}

#[test]
fn a_tunnel_counts_only_at_its_own_server() {
    let mut scene = Scene::new();
    scene.add_server("tcp.conf");
    scene.lists[1].socket = unusable();
    scene.connect(tunnel("mira.4f3c2a10"));
    scene.connect(tunnel("mira.5f3c2a10"));
    let found = scene.mira();
    assert_eq!((found.open_ways.len(), found.doubts.len()), (1, 1), "{found:?}");
    assert!(found.open_ways[0].cause.ends_with(SERVER) && found.doubts[0].starts_with("tcp.conf"));
}

#[test]
fn a_connection_after_the_block_or_with_an_unknown_certificate_is_a_doubt() {
    fn was_listed(scene: &mut Scene) {
        scene.office.clients.last_listed.insert("mira".to_owned(), day(0));
    }
    fn came_back(scene: &mut Scene) {
        scene.intrusions.note_in_effect(&user("mira"), day(0).minus(1));
        scene.intrusions.note(&user("mira"), SERVER, &tunnel("mira"), day(0));
    }
    assert_miras(&[
        (
            &[came_back],
            Unchecked,
            "the block was in effect; if the name mira belongs to a new person",
        ),
        (&[was_listed], Unchecked, "that the PKI does not list"),
        (&[was_listed, |it| it.lists[0].naming = TunnelNames::Login], Out, ""),
        (&[was_listed, |it| it.office.has_plain_names = true], Out, ""),
        // Her device dates from before `common_name` was changed.
        (&[was_listed, |it| it.plain_names_until = Some(day(0))], Out, ""),
        (&[was_listed, |it| it.plain_names_until = Some(day(0).minus(1))], Unchecked, ""),
    ]);
}

#[test]
fn a_name_is_judged_by_the_users_who_resemble_it() {
    fn related(scene: &mut Scene, names: &[&str]) {
        for name in names {
            scene.office.issue(name, 100);
        }
    }
    assert_miras(&[
        (&[|it| related(it, &["mira-b"])], Unchecked, "is mira-b the same person as mira? If not"),
        (&[|it| related(it, &["mira-b"])], Unchecked, "`jeton user block mira-b`"),
        (&[|it| related(it, &["mira-b", "mira.meier"])], Unchecked, "`jeton user block NAME`"),
        (&[|it| _ = it.office.link("mira-b", None)], Unchecked, ""),
        (&[|it| related(it, &["mira-b"]), |it| it.block("mira-b")], Out, ""),
        (&[|it| _ = it.office.pki("mira-b", 100, Some(0))], Out, ""),
        (&[|it| related(it, &["mara"])], Out, ""),
    ]);

    for (name, expected, summary, detail) in [
        ("Olga", Open, "olga can STILL connect", "`jeton user block olga`"),
        (
            "ogla",
            Unchecked,
            "jeton knows no user ogla, and has blocked the name anyway",
            "mean olga?",
        ),
    ] {
        let mut scene = Scene::new();
        scene.block(name);
        let found = verdict_of(&scene.case(name));
        assert_eq!((found.verdict, found.summary.as_str()), (expected, summary));
        assert!(format!("{found:?}").contains(detail), "{found:?}");
        assert!(!scene.case(name).reasons.can_connect());

        scene.profiles.insert(user(name), HeldProfile::Withdrawn);
        assert!(scene.case(name).subject.user().unwrap().is_known);
    }
}

#[test]
fn the_summary_says_what_was_done() {
    fn closed(scene: &mut Scene) {
        let tunnel = Tunnel { is_closed: true, ..tunnel("mira") };
        scene.intrusions.note(&user("mira"), SERVER, &tunnel, day(0));
    }
    let one = "mira is out: 1 device revoked, 1 connection closed";
    assert_miras(&[
        (&[closed], Out, one),
        (&[closed, |it| it.reports[0].tunnels_cut = 1], Out, one),
        (&[closed, |it| it.reports[0].tunnels_cut = 3], Out, "3 connections closed"),
        (&[|it| it.swept = 2], Out, "2 connections closed"),
        (
            &[|it| it.lists[0].socket = None],
            Unchecked,
            "mira is blocked, but jeton could not check",
        ),
    ]);

    // The servers count the tunnels of all users of a request together.
    let mut scene = Scene::after(|it| it.reports[0].tunnels_cut = 3);
    scene.set_last_day("olga", day(0).plus(9));
    scene.end_last_day("olga", day(0).plus(9));
    let cases = scene.cases(&["mira", "olga"].map(|name| Judged::User(user(name))));
    assert_eq!(verdict_of(&cases[1]).summary, "olga is out: 1 device revoked");
    scene.lists[0].socket = None;
    assert!(verdict_of(&scene.case("olga")).summary.starts_with("olga is past the last day, but"));
}

#[test]
fn one_command_answers_the_passwords_of_all_users_of_a_request() {
    let mut scene = Scene::after(|it| it.facts.servers[0].sharing_line = Some("line 9".to_owned()));
    ["olga", "noor"].into_iter().for_each(|name| scene.block(name));
    scene
        .office
        .register(RegistryChange::SetClosedElsewhere { user: user("noor"), is_closed: true });
    let cases = scene.cases(&["mira", "olga", "noor"].map(|name| Judged::User(user(name))));
    let [mira, olga, noor] = [0, 1, 2].map(|number| verdict_of(&cases[number]));
    assert!(mira.doubts[0].ends_with("`jeton user set --closed-elsewhere mira olga`"), "{mira:?}");
    assert_eq!((&mira.doubts, noor.verdict), (&olga.doubts, Out));
}

#[test]
fn a_device_is_judged_by_what_can_refuse_it() {
    // The verdicts about a device from jeton, and about a certificate of the PKI.
    let table: [(&[Change], [Verdict; 2]); 10] = [
        (&[], [Out, Out]),
        (&[only_passwords], [Open, Unchecked]),
        (&[without_test_device], [Unchecked, Out]),
        (&[|it| it.stop(0), without_test_device], [Unchecked, Unchecked]),
        (&[with_stopped_copy], [Out, Out]),
        (&[|it| _ = it.office.issue("olga-b", 100)], [Out, Out]),
        (
            &[|it| it.facts.blind_spots.push(Doubt::ServerUnreadable(String::new()))],
            [Out, Unchecked],
        ),
        (&[|it| with_unnamed(it, false)], [Unchecked, Unchecked]),
        (&[|it| with_unnamed(it, true)], [Open, Open]),
        (&[|it| it.lists[0].socket = None], [Out, Unchecked]),
    ];
    for (row, (change, expected)) in table.into_iter().enumerate() {
        let mut scene = Scene::after_all(change);
        let judged = [scene.revoke_olgas_device(), scene.revoke_olgas_certificate()];
        let found = judged.map(|judged| scene.verdict(judged));
        assert_eq!(found.each_ref().map(|it| it.verdict), expected, "row {row}: {found:?}");
        assert_eq!(found.map(|it| it.pki_certificate), [None, Some(false)], "row {row}");
    }
}

#[test]
fn the_tunnels_of_a_device_are_judged_by_the_same_owners_as_those_of_a_user() {
    use TunnelNames::{CommonName, Login};
    let answered = || Some(SocketState::Answered);
    // olga's device is revoked, and the server has made a remark. `OWN` is the device's name.
    for (naming, socket, name, has_other_device, expected) in [
        (Login, answered(), "mira", false, Out),
        (Login, answered(), "a.stranger", false, Unchecked),
        (Login, answered(), "olga", false, Open),
        (Login, answered(), "olga", true, Unchecked),
        (Login, None, "mira", false, Unchecked),
        (CommonName, unusable(), "OWN", true, Open),
        (CommonName, unusable(), "olga.4f3c2a10", false, Unchecked),
        (CommonName, answered(), "olga.4f3c2a10", false, Out),
        (CommonName, answered(), "olga", false, Out),
    ] {
        let mut scene = Scene::after(Scene::remark);
        let device = scene.revoke_olgas_device();
        if has_other_device {
            scene.office.issue("olga", 100);
        }
        (scene.lists[0].naming, scene.lists[0].socket) = (naming, socket);
        scene.connect(tunnel(&name.replace("OWN", &scene.olgas_device.common_name(&user("olga")))));

        let name = format!("{}/1", scene.olgas_device.token.nonce).parse().unwrap();
        for judged in [device, Judged::Revocation(NewRevocation::download(name))] {
            let found = scene.verdict(judged);
            assert_eq!(found.verdict, expected, "{:?}: {found:?}", scene.lists);
        }
    }
}

#[test]
fn no_list_outweighs_a_remark_about_a_device_of_an_unknown_user() {
    let mut scene = Scene::after(Scene::remark);
    let device = scene.revoke_olgas_device();
    assert_eq!(scene.verdict(device.clone()).verdict, Out);
    scene.runs[0].has_unknown_users = true;
    assert_eq!(scene.verdict(device).verdict, Unchecked);
}

#[test]
fn a_revocation_that_the_ledger_lacks_is_open_and_worth_waiting_for() {
    let scene = Scene::new();
    for judged in [
        Judged::Device(user("olga"), DeviceId::Jeton(scene.olgas_device)),
        Judged::Revocation(NewRevocation::user(user("olga"))),
        Judged::Revocation(NewRevocation::batch(Batch([7; 4]))),
    ] {
        let case = scene.cases(&[judged]).remove(0);
        assert!(case.reasons.is_closing() && verdict_of(&case).verdict == Open, "{case:?}");
    }
    let recorded = scene.verdict(Judged::Revocation(NewRevocation::user(user("mira"))));
    assert_eq!(recorded.summary, "the devices of mira are out: 1 device revoked");
}

#[test]
fn a_pod_relies_on_the_report_of_a_server_only_if_the_administrator_accepts_that() {
    fn pod(scene: &mut Scene) {
        scene.facts.servers.clear();
        scene.facts.blind_spots.push(Doubt::NoServer);
        scene.facts.add_servers_elsewhere(vec![SERVER.to_owned()], &[].into());
        scene.report(Confirmed, Some("no probe"));
        scene.runs[0].has_no_prober = true;
    }
    fn accept(scene: &mut Scene) {
        scene.ignore("server-elsewhere");
    }
    assert_miras(&[
        (&[pod], Unchecked, "server-elsewhere"),
        (&[pod], Unchecked, "server-not-tested"),
        (&[pod, accept], Out, ""),
        (&[pod, accept, |it| it.runs[0].has_no_prober = false], Unchecked, "no probe"),
        (&[pod, accept, |it| it.runs[0].node = Some(NodeId(2))], Unchecked, "no probe"),
        (&[pod, accept, |it| it.add_server("local.conf")], Unchecked, "no probe"),
        (&[pod, accept, |it| it.report(Pending, Some("not yet"))], Unchecked, "not yet"),
        (&[pod, accept, |it| it.report(Silent, None)], Open, ""),
        (&[pod, accept, |it| it.report(Failed, None)], Open, ""),
        (&[pod, accept, without_server], Unchecked, ""),
    ]);
}

#[test]
fn a_node_without_a_server_keeps_only_what_it_finds_on_its_own_machine() {
    fn relayed(scene: &mut Scene) {
        without_server(scene);
        scene.facts.blind_spots.push(Doubt::NoServer);
        scene.office.pki("mira", 100, None);
        scene.is_relayed = true;
    }
    assert_miras(&[
        (&[relayed], Out, "pki_certificate: None"),
        (&[relayed, |it| with_unnamed(it, false)], Unchecked, ""),
        (&[relayed, |it| with_unnamed(it, true)], Open, ""),
        (&[relayed, |it| it.change(AccessChange::Unblock(user("mira")))], Open, "not blocked"),
        (&[|it| it.report(Silent, None), |it| it.is_relayed = true], Open, ""),
    ]);
}

#[test]
fn a_block_is_unfinished_while_a_way_is_open_or_a_recent_doubt_is_left() {
    // Whether it is unfinished at once, and a day later.
    let table: [(&[Change], [bool; 2]); 6] = [
        (&[], [false, false]),
        (&[|it| _ = it.office.issue("mira-b", 100)], [false, false]),
        (&[|it| it.lists[0].socket = None], [true, false]),
        (&[|it| it.report(Failed, None)], [true, true]),
        (&[|it| it.runs[0].remotes.accepting = vec![standby()]], [true, true]),
        (&[|it| it.connect(tunnel("mira.4f3c2a10"))], [true, true]),
    ];
    for (row, (change, expected)) in table.into_iter().enumerate() {
        let scene = Scene::after_all(change);
        let is_unfinished = |now: UnixSeconds| {
            scene.case("mira").unfinished_user(&scene.office.state, now).is_some()
        };
        assert_eq!([day(1).minus(1), day(1)].map(is_unfinished), expected, "row {row}");
    }
}

#[test]
fn the_other_ways_of_a_user_leave_out_devices_and_tunnels() {
    let mut scene = Scene::after(|it| it.lists[0].socket = None);
    scene.report(Failed, None);
    scene.office.pki("olga", 100, None);
    scene.facts.servers[0].trust.add_unlisted("Other");
    let access = scene.case("olga").other_ways(&CommandLines::default()).unwrap();
    let kinds: Vec<_> = access.open_ways.iter().map(|way| way.kind).collect();
    assert_eq!((kinds, access.pki_certificate), (vec![WayInKind::PkiCertificate], Some(true)));
    assert!(access.doubts.len() == 1 && access.doubts[0].contains("the CA Other"), "{access:?}");
}
