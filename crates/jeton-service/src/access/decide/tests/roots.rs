//! Certificates from before OpenVPN was reinstalled.

use jeton_ledger::{BasisDigest, ProfileBasis, RevocationCause};
use jeton_openvpn::findings::{FormerCa, TrustedRoots};

use super::scene::{Change, Scene, assert_verdicts};
use crate::access::decide::cases::Judged;
use crate::api::revocations::NewRevocation;
use crate::api::servers::ServerState;
use crate::api::ways_in::Verdict::{self, Open, Out, Unchecked};
use crate::people::tests::{day, user};

fn trust(scene: &mut Scene, key: &str, since: u64) {
    let roots = TrustedRoots { keys: vec![key.into()], since: day(since) };
    scene.facts.servers[0].roots = Some(roots);
}

fn reinstall(scene: &mut Scene) {
    trust(scene, "new", 5);
}

fn add_former_ca(scene: &mut Scene, is_discarded: bool) {
    scene.facts.servers[0].trust.add_former(FormerCa {
        name: "old".to_owned(),
        used_until: day(9),
        revoked: [].into(),
        is_revoked: false,
        is_discarded,
    });
}

/// Gives mira a certificate that only the record of her block on day 1 still shows.
fn recorded_certificate(scene: &mut Scene) -> Judged {
    scene.office.now = day(1);
    let certificate = scene.office.pki("mira", 100, None);
    scene.request(certificate, RevocationCause::Block);
    scene.office.index.clients.clear();
    Judged::User(user("mira"))
}

/// Gives noor a device whose profile shows its root, although the former CA's files are gone.
fn downloaded_device(scene: &mut Scene) -> Judged {
    let basis = ProfileBasis { roots: vec![BasisDigest::new(["old"])], ..ProfileBasis::default() };
    scene.office.basis = Some(basis.into());
    scene.office.issue("noor", 100);
    scene.block("noor");
    add_former_ca(scene, false);
    Judged::Revocation(NewRevocation::user(user("noor")))
}

#[test]
fn a_certificate_is_out_once_no_running_server_has_its_root() {
    let table: &[(&[Change], Verdict)] = &[
        (&[], Open),
        (&[|it| trust(it, "old", 0)], Open),
        (&[reinstall], Out),
        (&[reinstall, |it| it.add_server("unreadable")], Open),
        (&[reinstall, |it| it.edit("ca")], Unchecked),
        (&[reinstall, Scene::touch], Unchecked),
        (&[reinstall, |it| it.report(ServerState::Confirmed, Some("silent"))], Unchecked),
    ];
    assert_verdicts(recorded_certificate, table);
    assert_verdicts(downloaded_device, table);
}

#[test]
fn a_younger_root_proves_nothing_if_it_was_renewed_or_has_no_index() {
    assert_verdicts(downloaded_device, &[(&[|it| trust(it, "old", 5)], Open)]);
    assert_verdicts(
        recorded_certificate,
        &[
            (&[reinstall, |it| it.facts.has_renewed_root = true], Open),
            (&[reinstall, |it| it.facts.knows_pki = false], Open),
            (&[reinstall, |it| it.facts.servers[0].trust.add_unlisted("CA")], Open),
        ],
    );
}

#[test]
fn a_former_ca_under_a_discarded_root_causes_no_problem() {
    let mut scene = Scene::after_all(&[reinstall, |it| add_former_ca(it, true)]);
    recorded_certificate(&mut scene);
    assert_eq!((scene.mira().verdict, scene.problems()), (Out, vec![]));
    assert_eq!(
        Scene::after_all(&[|it| add_former_ca(it, true), Scene::touch]).mira().verdict,
        Unchecked
    );
}
