//! Verdicts about revoked devices, and about several servers.

use jeton_api::json::connections::SocketState;
use jeton_api::json::revocations::NewRevocation;
use jeton_api::json::servers::ServerState;
use jeton_api::json::ways_in::Verdict::{Open, Out, Unchecked};
use jeton_ledger::{Command, DownloadRule};
use jeton_openvpn::server::TunnelNames;

use super::scene::{Scene, assert_verdicts, tunnel, unusable};
use super::verdicts::with_unnamed;
use crate::access::decide::cases::Judged;
use crate::people::test_support::{day, user};

fn devices_of(name: &str) -> Judged {
    Judged::Revocation(NewRevocation::user(user(name)))
}

fn second(scene: &mut Scene) {
    scene.add_server("tcp.conf");
}

#[test]
fn a_revocation_is_judged_by_its_devices_and_not_by_the_pki() {
    assert_verdicts(
        |_| devices_of("mira"),
        &[
            (&[|it| with_unnamed(it, true)], Open),
            (&[|it| with_unnamed(it, false)], Unchecked),
            (&[|it| _ = it.office.pki("mira", 100, None)], Out),
        ],
    );
}

#[test]
fn a_revocation_covers_the_devices_of_all_its_users() {
    let mut scene = Scene::after(|it| with_unnamed(it, true));
    let key = scene.olgas_device.token.key_id;
    scene.office.apply(Command::EndDownloads(DownloadRule::Key(key)));
    let serials = scene.with_evidence(|it| {
        ["mira", "olga"].map(|name| it.files.holdings(&user(name)).devices[0].serial)
    });
    for refused in serials {
        scene.facts.unnamed[0].refuses_only = Some([refused].into());
        assert_eq!(scene.verdict(Judged::Revocation(NewRevocation::key(key))).verdict, Open);
    }
}

#[test]
fn a_revocation_counts_only_devices_that_are_revoked_and_unexpired() {
    for (name, now, count) in
        [("mira", day(100).minus(1), 1), ("mira", day(100), 0), ("olga", day(0), 0)]
    {
        let mut scene = Scene::new();
        scene.office.now = now;
        assert_eq!(scene.cases(&[devices_of(name)])[0].reasons.devices_revoked, count, "{name}");
    }
}

#[test]
fn devices_without_records_have_tunnels_under_the_name_of_their_user() {
    let mut scene = Scene::after_all(&[Scene::remark, |it| it.block("noor")]);
    assert_eq!(scene.verdict(devices_of("noor")).verdict, Out);
    scene.connect(tunnel("noor"));
    assert_eq!(scene.verdict(devices_of("noor")).verdict, Open);
}

/// Otherwise, merely asking for a verdict would disconnect a user who is not blocked.
#[test]
fn a_verdict_about_a_user_sweeps_no_tunnels() {
    assert_eq!(Scene::new().case("olga").sweeps().count(), 0);
}

#[test]
fn a_list_counts_for_a_device_only_after_a_remark_of_the_same_server() {
    fn logins(scene: &mut Scene) {
        scene.lists[0].naming = TunnelNames::Login;
    }
    assert_verdicts(
        Scene::revoke_olgas_device,
        &[
            (&[|it| it.lists[0].socket = unusable()], Out),
            (&[Scene::remark, second, |it| it.lists[1].socket = unusable()], Out),
            (&[Scene::remark, second, |it| it.runs[1].has_unknown_users = true], Out),
            (&[Scene::remark, second, |it| it.runs[0].has_unknown_users = true], Unchecked),
            (&[Scene::remark, |it| it.connect(tunnel(""))], Unchecked),
            (&[Scene::remark, logins, |it| it.connect(tunnel("nobody"))], Unchecked),
        ],
    );
}

#[test]
fn each_server_needs_its_own_evidence() {
    fn untested(scene: &mut Scene) {
        scene.report(ServerState::Confirmed, None);
        scene.ignore("server-not-tested");
    }
    fn far(scene: &mut Scene) {
        scene.facts.servers.remove(0);
    }
    fn hidden(scene: &mut Scene) {
        scene.stop(0);
        scene.lists[0].socket = Some(SocketState::Answered);
    }
    assert_verdicts(
        |_| Judged::User(user("mira")),
        &[
            (&[second, untested], Out),
            (&[second, untested, Scene::touch], Unchecked),
            (&[second, far, |it| it.report(ServerState::Failed, None)], Open),
            (&[second, hidden, |it| it.connect(tunnel("mira"))], Open),
            (&[|it| it.stop(0), |it| it.lists.clear()], Unchecked),
            (&[|it| it.stop(0), |it| it.lists.clear(), |it| it.runs[0].is_absent = true], Out),
        ],
    );
}

#[test]
fn a_doubt_about_files_leaves_no_tunnel() {
    let found = Scene::after(|it| it.edit("ca")).mira();
    assert_eq!((found.verdict, found.tunnels_left), (Unchecked, None));
}
