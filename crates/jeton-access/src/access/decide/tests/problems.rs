//! What `jeton status` says about each situation.

use jeton_api::json::connections::{SocketLoss, Tunnel};
use jeton_api::json::servers::ServerState;
use jeton_core::problem::Problem;
use jeton_ledger::{AccessChange, RegistryChange, RevocationCause};
use jeton_openvpn::findings::UnnamedServer;
use jeton_openvpn::server::TunnelNames;

use super::scene::{Change, SERVER, Scene, held, standby, tunnel, unusable, with_login};
use crate::access::decide::doubt::Doubt;
use crate::access::decide::problems::{NodeProblem, from_node};
use crate::people::test_support::{day, user};

/// Checks the problems after each change, as `LEVEL NAME USER`, and that they have the given words.
#[track_caller]
fn assert_problems(table: &[(&[Change], &[&str], &str)]) {
    for (row, (change, expected, words)) in table.iter().enumerate() {
        let problems = Scene::after_all(change).problems();
        let mut found = Vec::new();
        for (user, Problem { name, level, remedy, .. }) in &problems {
            let user = user.as_ref().map_or("-", |user| user.as_str());
            found.push(format!("{} {} {user}", level.as_str(), name.unwrap()));
            assert!(remedy.is_some(), "row {row}");
        }
        assert_eq!(found, *expected, "row {row}: {problems:?}");
        assert!(format!("{problems:?}").contains(words), "row {row}: {problems:?}");
    }
}

const WAY: &[&str] = &["fault way-in-open mira"];
const CONNECTED: &[&str] = &["fault blocked-user-connected mira"];
const UNCHECKED: &[&str] = &["warning block-unchecked -"];

fn a_day_passes(scene: &mut Scene) {
    scene.office.now = day(1);
}

fn other_ca(scene: &mut Scene) {
    scene.facts.servers[0].trust.add_unlisted("Other");
}

#[test]
fn a_way_in_is_an_error_until_it_is_closed() {
    fn requested(scene: &mut Scene) {
        let certificate = scene.office.pki("mira", 100, None);
        scene.request(certificate, RevocationCause::Block);
    }
    fn unrefused(scene: &mut Scene) {
        scene.revoke_olgas_certificate();
        scene.facts.servers[0].trust.revoked_mut().clear();
    }
    fn past_last_day(scene: &mut Scene) {
        scene.set_last_day("olga", day(0).plus(9));
        scene.end_last_day("olga", day(0).plus(9));
        scene.office.pki("olga", 100, None);
    }
    assert_problems(&[
        (&[], &[], ""),
        (&[requested], WAY, "mira is blocked, but can still connect: the PKI still has"),
        (&[requested, a_day_passes], WAY, "jeton device revoke 01`\")"),
        (&[|it| _ = it.office.pki("mira", 100, None)], WAY, "run `jeton user unblock mira`"),
        (&[requested, |it| it.is_relayed = true], &[], ""),
        (&[past_last_day], &["fault way-in-open olga"], "olga is past the last day of access, but"),
        (&[past_last_day], &["fault way-in-open olga"], "jeton device revoke 01`\")"),
        (&[unrefused], &["fault way-in-open olga"], "a revoked device of olga can still connect"),
        (&[unrefused, |it| it.is_relayed = true], &[], ""),
        (&[|it| _ = it.revoke_olgas_certificate()], &[], ""),
        (&[|it| _ = it.office.pki("olga", 100, None)], &[], ""),
        // The list of problems has these from the servers' reports.
        (&[|it| it.report(ServerState::Failed, None)], &[], ""),
        (&[|it| it.lists[0].socket = held()], &[], ""),
    ]);
}

#[test]
fn a_connection_is_an_error_while_it_lasts_or_for_a_day_if_it_began_after_the_block() {
    fn came_back(scene: &mut Scene) {
        scene.intrusions.note_in_effect(&user("mira"), day(0).minus(1));
        scene.intrusions.note(&user("mira"), SERVER, &tunnel("mira"), day(0));
    }
    fn connected(scene: &mut Scene) {
        scene.connect(tunnel("mira.4f3c2a10"));
    }
    assert_problems(&[
        (&[connected], CONNECTED, "mira is blocked, but is connected to server.conf"),
        (&[connected, |it| it.lists[0].socket = None], CONNECTED, "within a minute"),
        (&[connected, |it| it.lists[0].socket = held()], CONNECTED, "it is held: close that"),
        (&[connected, |it| it.lists[0].socket = unusable()], CONNECTED, "(\"restart the"),
        (&[connected, came_back], CONNECTED, "but is connected to"),
        (&[|it| it.connect(Tunnel { is_closed: true, ..tunnel("mira") })], &[], ""),
        (&[came_back], CONNECTED, "run `jeton user unblock mira`"),
        (&[came_back, a_day_passes], &[], ""),
    ]);
}

#[test]
fn a_blocked_login_with_a_colleagues_certificate_is_a_warning_while_the_tunnel_lasts() {
    fn borrowed(scene: &mut Scene) {
        scene.connect(with_login(&scene.olgas_device.common_name(&user("olga")), "mira"));
    }
    let warning = &["warning blocked-login-in-use mira"];
    assert_problems(&[
        (&[borrowed], warning, "olga is connected to server.conf with the login of mira"),
        (&[borrowed], warning, "run `jeton device revoke olga."),
        (&[borrowed, a_day_passes], warning, "run `jeton user unblock mira`"),
    ]);
}

#[test]
fn repeats_for_a_day_only_the_doubts_that_have_no_problem_of_their_own() {
    fn no_list(scene: &mut Scene) {
        (scene.lists[0].tunnels, scene.lists[0].socket) = (None, unusable());
    }
    fn stranger(scene: &mut Scene) {
        scene.lists[0].naming = TunnelNames::Login;
        scene.connect(tunnel("m.keller"));
    }
    assert_problems(&[
        (&[other_ca], UNCHECKED, "the block of mira holds: server.conf trusts the CA Other"),
        (&[other_ca, |it| it.block("olga")], UNCHECKED, "the block of 2 users holds"),
        (&[other_ca, |it| it.office.now = day(1).minus(1)], UNCHECKED, "other-ca-trusted"),
        (&[other_ca, a_day_passes], &[], ""),
        (&[other_ca, |it| it.ignore("other-ca-trusted")], &[], ""),
        (&[other_ca, |it| it.is_relayed = true], &[], ""),
        (&[|it| it.edit("ca")], &[], ""),
        (&[Scene::touch], &[], ""),
        (&[Scene::touch, |it| it.report(ServerState::Confirmed, None)], UNCHECKED, "no record"),
        (&[no_list], UNCHECKED, "restart the server"),
        (&[stranger], UNCHECKED, "m.keller"),
        (&[|it| it.lists[0].socket = unusable()], &[], ""),
        (&[|it| it.add_server("old.conf"), |it| it.stop(1)], &[], ""),
        (&[|it| _ = it.office.issue("mira-b", 100)], UNCHECKED, "is mira-b the same person"),
        (&[|it| _ = it.office.issue("mira-b", 100), a_day_passes], &[], ""),
        (&[|it| it.report(ServerState::Confirmed, Some("off"))], &[], ""),
        (&[|it| it.facts.blind_spots.push(Doubt::PkiUnreadable(String::new()))], &[], ""),
    ]);

    let mut scene = Scene::new();
    (0..30).for_each(|number| scene.facts.servers[0].trust.add_unlisted(&number.to_string()));
    assert_eq!(scene.problems().len(), 20);
}

#[test]
fn the_passwords_of_all_users_are_one_warning_until_they_are_disabled() {
    fn shared(scene: &mut Scene) {
        scene.facts.servers[0].sharing_line = Some("line 9".to_owned());
        scene.block("olga");
        a_day_passes(scene);
    }
    fn close(scene: &mut Scene, name: &str) {
        scene
            .office
            .register(RegistryChange::SetClosedElsewhere { user: user(name), is_closed: true });
    }
    assert_problems(&[
        (&[shared], UNCHECKED, "`jeton user set --closed-elsewhere mira olga`"),
        (&[shared, |it| close(it, "mira")], UNCHECKED, "--closed-elsewhere olga`"),
        (&[shared, |it| close(it, "mira"), |it| close(it, "olga")], &[], ""),
    ]);
}

#[test]
fn warns_before_the_next_block_about_what_will_fail() {
    fn lost(scene: &mut Scene) {
        (scene.lists[0].tunnels, scene.lists[0].socket) = (None, unusable());
        scene.lists[0].loss = Some(SocketLoss::ServerRuns);
    }
    fn unnamed(scene: &mut Scene, has_unknown_cas: bool) {
        scene.facts.unnamed.push(UnnamedServer { has_unknown_cas, ..UnnamedServer::default() });
    }
    fn accepts(scene: &mut Scene) {
        scene.runs[0].remotes.accepting = vec![standby()];
    }
    fn nobody_is_blocked(scene: &mut Scene) {
        scene.change(AccessChange::Unblock(user("mira")));
    }
    let (socket, remote) =
        (&["warning management-socket-unusable -"], &["fault server-not-managed -"]);
    assert_problems(&[
        (&[lost], socket, "cannot disconnect the clients of server.conf"),
        (&[lost, nobody_is_blocked], socket, "restart the server"),
        (&[lost, |it| it.ignore("management-socket-unusable")], &[], ""),
        (&[lost, |it| it.edit("management")], &[], ""),
        (&[lost, |it| it.edit("port")], socket, ""),
        (&[lost, |it| it.lists[0].loss = Some(SocketLoss::ServerStopped)], &[], ""),
        (&[|it| unnamed(it, false)], &["warning server-not-named -"], ") trusts the same CA"),
        (&[|it| unnamed(it, true)], &["warning server-not-named -"], "may trust the same CA"),
        (&[|it| unnamed(it, true), |it| it.ignore("server-not-named")], &[], ""),
        (&[accepts], remote, "192.0.2.9 1194/udp"),
        (&[accepts, nobody_is_blocked], remote, ""),
        (&[accepts, |it| it.ignore("server-not-managed")], &[], ""),
    ]);
}

#[test]
fn a_last_day_on_which_jeton_has_not_acted_is_an_error() {
    fn ended(scene: &mut Scene, seconds_ago: u64) {
        scene.set_last_day("olga", day(0).plus(100));
        scene.office.now = day(0).plus(100 + seconds_ago);
    }
    fn leap(scene: &mut Scene) {
        ended(scene, 5 * 86_400);
        scene.change(AccessChange::Barrier);
    }
    let held = &["fault last-day-held olga"];
    assert_problems(&[
        (&[|it| it.set_last_day("olga", day(1))], &[], ""),
        (&[|it| ended(it, 4)], &[], ""),
        (&[|it| ended(it, 5)], held, "run `jeton ledger trust-clock`"),
        (&[|it| ended(it, 5), |it| it.block("olga")], &[], ""),
        (&[|it| ended(it, 5), |it| it.end_last_day("olga", day(0).plus(100))], &[], ""),
        (&[leap], held, "run `jeton user confirm-last-day olga`"),
    ]);
}

#[test]
fn takes_from_another_node_only_what_this_one_cannot_find() {
    let mut scene = Scene::after(other_ca);
    scene.office.pki("mira", 100, None);
    scene.set_last_day("olga", day(0).plus(1));
    scene.office.now = day(0).plus(9);
    let theirs = scene.problems();
    let sent = || {
        let all: Vec<_> = theirs.iter().cloned().map(NodeProblem::new).collect();
        serde_json::from_slice(&serde_json::to_vec(&all).unwrap()).unwrap()
    };

    let taken = from_node("vpn:7443", sent(), &[]);
    let names: Vec<_> = taken
        .iter()
        .map(|(user, it)| (user.is_some(), it.name.unwrap().as_str(), it.is_fault()))
        .collect();
    assert_eq!(names, [(true, "way-in-open", true), (false, "block-unchecked", false)]);
    assert!(taken[0].1.remedy.as_ref().unwrap().starts_with("at the node vpn:7443: as root"));
    assert_eq!(from_node("vpn:7443", sent(), &theirs), []);
    assert_eq!(from_node("vpn:7443", sent(), &theirs[..1]), taken[1..]);
}
