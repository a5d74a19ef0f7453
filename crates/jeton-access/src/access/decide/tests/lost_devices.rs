//! Devices that connect although the ledger has lost them.

use jeton_api::json::connections::Tunnel;
use jeton_api::json::revocations::NewRevocation;
use jeton_api::json::ways_in::Verdict::{self, Open, Out};
use jeton_core::token::Nonce;
use jeton_ledger::{AccessChange, DownloadRule, IndexGap, NodeId, RegistryChange};
use jeton_openvpn::management::PresentedCertificate;
use jeton_openvpn::server::TunnelNames;

use super::scene::{Change, Scene, assert_verdicts, tunnel, unusable};
use crate::access::decide::cases::Judged;
use crate::access::decide::lost_devices::unknown_link_doubt;
use crate::people::test_support::{day, user};

const PHONE: &str = "mira.4f3c2a10";

/// Lets `name` connect, and returns whether jeton asks for its certificate.
fn see(scene: &mut Scene, name: &str) -> bool {
    let tunnel = Tunnel { since: Some(scene.office.now.get()), ..tunnel(name) };
    scene.lost.note(&scene.lists[0], &tunnel, &scene.office.view(), &scene.office.state)
}

fn see_phone(scene: &mut Scene) {
    see(scene, PHONE);
}

/// Lets the phone reconnect with a certificate from `issuer`.
fn identify(scene: &mut Scene, issuer: &str) {
    scene.facts.ca = Some(("jeton CA".to_owned(), day(900)));
    let certificate = PresentedCertificate {
        listed_as: PHONE.to_owned(),
        common_name: PHONE.to_owned(),
        issuer: issuer.to_owned(),
        serial: "4F3C2A10".repeat(4).parse().ok(),
    };
    if let Some(device) = scene.lost.recovered(&certificate, &scene.facts, NodeId(1)) {
        scene.office.register(RegistryChange::RecoverDevice(device));
    }
    scene.lost.finish(certificate);
}

fn restore(scene: &mut Scene) {
    scene.change(AccessChange::Gap(IndexGap { from: day(0), until: day(0), expires_at: day(99) }));
}

fn read_format_1(scene: &mut Scene) {
    let saved = r#"{"mira.4f3c2a10":{"device":["mira",1329342992],"attempts":1,"issuer":null,
        "seen_at":"2027-01-01T00:00:00Z","asked_at":"2027-01-01T00:00:00Z"}}"#;
    scene.lost = serde_json::from_str(saved).unwrap();
}

#[test]
fn a_user_is_not_out_until_each_device_that_was_seen_is_refused() {
    let table: &[(&[Change], Verdict)] = &[
        (&[see_phone], Open),
        (&[read_format_1], Open),
        (&[restore, see_phone, |it| it.change(AccessChange::AcknowledgeLoss)], Open),
        (&[see_phone, |it| it.lost.prune(&it.office.state, day(900))], Open),
        (&[see_phone, |it| identify(it, "another CA")], Open),
        (&[see_phone, |it| identify(it, "jeton CA")], Out),
        (&[see_phone, |it| it.facts.servers[0].has_gate = true], Out),
        (&[see_phone, |it| it.ignore("device-unknown")], Out),
        (&[|it| _ = see(it, "olga.4f3c2a10")], Out),
    ];
    assert_verdicts(|_| Judged::User(user("mira")), table);
    assert_verdicts(|_| Judged::Revocation(NewRevocation::user(user("mira"))), table);
}

#[test]
fn asks_only_for_a_certificate_that_the_ledger_may_have_lost() {
    const PLAIN: Change = |it| it.office.has_plain_names = true;
    const LOGINS: Change = |it| it.lists[0].naming = TunnelNames::Login;
    let known = Scene::new().olgas_device.common_name(&user("olga"));
    let table: [(&[Change], &str, bool); 12] = [
        (&[], PHONE, true),
        (&[restore], &known, false),
        (&[], "olga.20240101", false),
        (&[|it| _ = it.office.pki(PHONE, 100, None)], PHONE, false),
        (&[|it| it.lists[0].socket = unusable()], PHONE, false),
        (&[LOGINS], PHONE, false),
        (&[LOGINS, restore], "olga", true),
        (&[restore], "olga", false),
        (&[PLAIN], "olga", false),
        (&[PLAIN, restore], "olga", true),
        (&[PLAIN], "mira", false),
        (&[PLAIN, |it| it.office.now = day(1)], "mira", true),
    ];
    for (row, (changes, name, asks)) in table.into_iter().enumerate() {
        assert_eq!(see(&mut Scene::after_all(changes), name), asks, "{row}");
    }
}

#[test]
fn interrupts_a_user_with_access_at_most_three_times() {
    for (name, expected) in [("olga.4f3c2a10", 3), (PHONE, 240)] {
        let mut scene = Scene::new();
        let attempts = (0..4 * 3_600).step_by(30).filter(|seconds| {
            scene.office.now = day(0).plus(*seconds);
            see(&mut scene, name)
        });
        assert_eq!(attempts.count(), expected);
    }
}

#[test]
fn ignores_a_certificate_that_it_has_not_asked_for() {
    let scene = Scene::after(|it| identify(it, "jeton CA"));
    assert_eq!(scene.office.state.downloads().of_user(&user("mira")).count(), 1);
}

#[test]
fn a_working_recovered_device_may_be_from_any_link_that_the_ledger_does_not_list() {
    let mut scene = Scene::after(|it| it.change(AccessChange::Unblock(user("mira"))));
    restore(&mut scene);
    see_phone(&mut scene);
    identify(&mut scene, "jeton CA");
    let (listed, lost) = (scene.olgas_device.token, Nonce([9; 16]));
    let rules = [
        (DownloadRule::Token(listed.nonce), false),
        (DownloadRule::Token(lost), true),
        (DownloadRule::Batch(listed.nonce.batch()), false),
        (DownloadRule::Batch(lost.batch()), true),
        (DownloadRule::Key(listed.key_id), true),
    ];
    for (rule, is_doubted) in &rules {
        assert_eq!(unknown_link_doubt(rule, &scene.office.state, day(0)).is_some(), *is_doubted);
    }
    scene.block("mira");
    assert_eq!(unknown_link_doubt(&rules[1].0, &scene.office.state, day(0)), None);
}
