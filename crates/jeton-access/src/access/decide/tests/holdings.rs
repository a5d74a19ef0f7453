//! What a user holds besides devices from jeton, and what follows from that.

use jeton_api::json::ways_in::Verdict::{Open, Out, Unchecked};
use jeton_api::json::ways_in::WayInKind;
use jeton_ledger::{DeviceId, PkiDevice, RegistryChange, RevocationCause};
use jeton_openvpn::pki::{OlderDetails, UnindexedCertificate};
use jeton_openvpn::server::{Restart, TunnelNames};

use super::scene::{Scene, assert_verdicts};
use crate::access::decide::cases::Judged;
use crate::access::decide::doubt::Doubt;
use crate::access::decide::facts::{AccessFacts, HeldProfile};
use crate::people::test_support::{day, user};

fn mira(_: &mut Scene) -> Judged {
    Judged::User(user("mira"))
}

/// Gives `name` the certificate 0A, which the PKI has only as a file.
fn add_file(scene: &mut Scene, name: &str) {
    let certificate =
        PkiDevice { serial: "0A".parse().unwrap(), user: user(name), not_after: day(100) };
    let file = UnindexedCertificate {
        certificate,
        pki: "/a".into(),
        file: "/a/0A.pem".into(),
        older: OlderDetails::default(),
    };
    scene.office.index.unindexed.push(file);
}

/// Gives mira a profile with the certificate 0A.
fn add_profile(scene: &mut Scene) {
    scene.profiles.insert(user("mira"), profile_with("0A", 100));
}

/// Returns a profile whose certificate expires on the day `expiry`.
fn profile_with(serial: &str, expiry: u64) -> HeldProfile {
    let fingerprint = serial.repeat(32);
    let serial = serial.parse().unwrap();
    HeldProfile::Certificate { serial, not_after: day(expiry), fingerprint }
}

fn refuse(scene: &mut Scene) {
    scene.facts.servers[0].trust.revoke("0A".parse().unwrap());
}

#[test]
fn a_certificate_outside_the_index_counts_for_its_user_and_no_probe_covers_it() {
    assert_verdicts(
        mira,
        &[
            (&[|it| add_file(it, "mira")], Open),
            (&[|it| add_file(it, "olga")], Out),
            (&[|it| add_file(it, "mira"), refuse], Out),
            (&[|it| add_file(it, "mira"), refuse, Scene::touch], Unchecked),
            (&[add_profile, refuse], Out),
            (&[add_profile, refuse, |it| it.facts.servers[0].restart = Restart::KeysUnknown], Out),
            (&[add_profile, refuse, Scene::touch], Unchecked),
        ],
    );
}

#[test]
fn a_similar_name_is_a_doubt_only_if_its_user_can_connect_or_get_a_profile() {
    assert_verdicts(
        mira,
        &[
            (&[|it| _ = it.office.bind("mira-b")], Unchecked),
            (&[|it| it.set_last_day("mira-b", day(9))], Out),
            (&[|it| _ = it.office.bind("mira-b"), |it| it.block("mira-b")], Out),
            (&[|it| add_file(it, "mira-b")], Unchecked),
            (&[|it| add_file(it, "mira-b"), |it| it.block("mira-b")], Unchecked),
        ],
    );
}

const IPHONE: &str = "iphone_mira";

fn add_iphone(scene: &mut Scene) {
    scene.office.pki(IPHONE, 100, None);
}

#[test]
fn a_name_that_contains_the_user_is_a_doubt_only_for_a_working_certificate_from_before_jeton() {
    fn set_address(scene: &mut Scene) {
        let email = Some("other@example.com".parse().unwrap());
        scene.office.register(RegistryChange::SetEmail { user: user(IPHONE), email });
    }
    assert_verdicts(
        mira,
        &[
            (&[add_iphone], Unchecked),
            (&[|it| _ = it.office.pki("MiraPhone", 100, None)], Unchecked),
            (&[|it| add_file(it, IPHONE)], Unchecked),
            (&[add_iphone, |it| it.block(IPHONE)], Unchecked),
            (&[add_iphone, |it| it.set_last_day(IPHONE, day(9))], Unchecked),
            (&[|it| _ = it.office.pki(IPHONE, 100, Some(0))], Out),
            (&[|it| _ = it.office.pki(IPHONE, 1, None), |it| it.office.now = day(2)], Out),
            (&[|it| _ = it.office.pki("kasimira", 100, None)], Out),
            (&[add_iphone, |it| _ = it.office.issue(IPHONE, 100)], Out),
            (&[add_iphone, |it| _ = it.office.link(IPHONE, None)], Out),
            (&[add_iphone, |it| _ = it.office.bind(IPHONE)], Out),
            (&[add_iphone, set_address], Out),
        ],
    );
}

#[test]
fn one_doubt_names_each_similar_certificate_once() {
    let mut scene = Scene::after(add_iphone);
    scene.office.pki("mira-x-mira", 100, None);
    let [doubt] = scene.mira().doubts.try_into().unwrap();
    assert!(doubt.starts_with("is mira-x-mira or iphone_mira the same person as mira?"), "{doubt}");
}

#[test]
fn a_name_that_contains_the_user_never_opens_the_verdict_of_an_unknown_name() {
    for (certificate, expected) in
        [("iphone_noor", Unchecked), ("noor2", Unchecked), ("noor-iphone", Open)]
    {
        let mut scene = Scene::after(|it| it.block("noor"));
        scene.office.pki(certificate, 100, None);
        let found = scene.verdict(Judged::User(user("noor")));
        assert_eq!(found.verdict, expected, "{found:?}");
        assert!(format!("{found:?}").contains(&format!("jeton user block {certificate}")));
    }
}

#[test]
fn one_certificate_or_server_is_enough_to_explain_a_listed_name() {
    fn was_listed(scene: &mut Scene) -> Judged {
        scene.office.clients.last_listed.insert("mira".to_owned(), day(0));
        mira(scene)
    }
    assert_verdicts(
        was_listed,
        &[
            (&[], Unchecked),
            (&[|it| add_file(it, "mira"), refuse], Out),
            (&[|it| it.add_server("b"), |it| it.lists[1].naming = TunnelNames::Login], Out),
        ],
    );
}

#[test]
fn only_a_fingerprint_of_the_user_shows_that_an_unlisted_name_is_right() {
    for (owner, expected) in [(Some("noor"), true), (Some("olga"), false), (None, false)] {
        let mut scene = Scene::after(|it| it.block("noor"));
        let server = &mut scene.facts.servers[0];
        server.fingerprints.insert("AA".to_owned(), "/server.conf".into());
        if let Some(owner) = owner {
            server.files.fingerprint_owners.insert("AA".to_owned(), [owner.to_owned()].into());
        }
        let case = scene.case("noor");
        assert_eq!(
            [case.subject.user().unwrap().is_known, case.reasons.can_connect()],
            [expected; 2]
        );
    }
}

#[test]
fn a_user_is_open_until_the_block_whether_or_not_jeton_knows_the_name() {
    let scene = Scene::after(|it| it.facts.servers[0].password_line = Some("a:9".to_owned()));
    for name in ["olga", "nobody"] {
        let case = scene.case(name);
        let kinds: Vec<_> = case.reasons.open_ways.iter().map(|way| way.kind).collect();
        assert_eq!(kinds, [WayInKind::Device, WayInKind::Password]);
        assert!(!case.subject.user().unwrap().is_past_last_day);
    }
}

#[test]
fn a_certificate_outside_the_index_is_listed_and_judged_as_a_device() {
    let scene = Scene::after(|it| add_file(it, "otto"));
    let id = scene.office.view().find_device("otto").unwrap().id;
    assert_eq!(scene.verdict(Judged::Device(user("otto"), id)).open_ways.len(), 1);
}

#[test]
fn a_revoked_device_without_its_row_stays_revoked_and_is_an_error_once_a_server_admits_it() {
    let mut scene = Scene::after(|it| add_file(it, "otto"));
    let file = &mut scene.office.index.unindexed[0];
    file.file = "/a/revoked/certs_by_serial/0A.crt".into();
    let certificate = file.certificate.clone();
    let is_working = |scene: &Scene| scene.office.view().find_device("otto").unwrap().is_working();
    assert!(is_working(&scene), "nothing restores the revocation of another tool");

    scene.request(certificate, RevocationCause::Device);
    assert!(!is_working(&scene));
    assert_eq!(scene.problems().len(), 1);
    refuse(&mut scene);
    assert_eq!(scene.problems(), []);
}

#[test]
fn nobody_is_out_while_the_ca_signs_without_its_index() {
    let mut scene = Scene::after(|it| it.office.index.bypassed_by = Some("ca.srl".into()));
    scene.facts.add_pkis(&scene.office.view());
    assert_eq!(scene.mira().verdict, Unchecked);
}

fn use_appliance(scene: &mut Scene) {
    let blind_spots = vec![Doubt::NoServer];
    scene.facts = AccessFacts { has_appliance: true, blind_spots, ..AccessFacts::default() };
    (scene.reports, scene.runs, scene.lists) = Default::default();
}

#[test]
fn a_block_at_an_appliance_is_open_until_it_is_confirmed_and_then_unchecked() {
    let certificate = profile_with("0A", 100);
    for (name, profile, task) in [
        ("noor", Some(certificate), "revoke each certificate of noor (serial 0A)"),
        ("noor", Some(HeldProfile::Opaque), "disable the account"),
        ("noor", Some(HeldProfile::Withdrawn), "disable the account"),
        // Her file was deleted after a download.
        ("olga", None, "disable the account"),
    ] {
        let mut scene = Scene::after(use_appliance);
        scene.block(name);
        assert_eq!(scene.verdict(Judged::User(user("noor"))).verdict == Unchecked, name == "noor");
        scene.profiles.extend(profile.map(|profile| (user(name), profile)));
        let open = scene.verdict(Judged::User(user(name)));
        assert_eq!((open.verdict, open.open_ways.len()), (Open, 1));
        assert!(open.open_ways[0].remedy.contains(task), "{open:?}");

        for user in [name, "mira"].map(user) {
            scene.office.register(RegistryChange::SetClosedElsewhere { user, is_closed: true });
        }
        assert_eq!(scene.verdict(Judged::User(user(name))).verdict, Unchecked);
        assert_eq!(scene.case(name).reasons.doubts, [Doubt::Appliance]);
        assert_eq!(scene.problems(), []);
    }
}

#[test]
fn a_revoked_device_at_an_appliance_is_open_until_its_user_has_another_certificate() {
    let mut scene = Scene::after(use_appliance);
    let certificate =
        PkiDevice { serial: "0A".parse().unwrap(), user: user("noor"), not_after: day(100) };
    let judged = Judged::Device(user("noor"), DeviceId::Pki(certificate.serial));
    scene.request(certificate, RevocationCause::Device);
    for user in ["noor", "mira"].map(user) {
        scene.office.register(RegistryChange::SetClosedElsewhere { user, is_closed: true });
    }

    for (serial, verdict) in [(None, Open), (Some("0A"), Open), (Some("0B"), Unchecked)] {
        let profile = serial.map(|serial| profile_with(serial, 100));
        scene.profiles.extend(profile.map(|profile| (user("noor"), profile)));
        let judged = scene.verdict(judged.clone());
        assert_eq!(judged.verdict, verdict, "{serial:?}");
        assert!(!judged.summary.contains("is revoked"), "{judged:?}");
        assert_eq!(scene.problems().len(), usize::from(verdict == Open), "{serial:?}");
    }
}

#[test]
fn an_export_that_reuses_a_serial_number_ends_the_alarm_until_a_revocation_may_mean_it() {
    // The ledger has 0A and 0B of noor, and 0C of olga. Each expires on the day 100.
    for (today, revoked, export, verdict) in [
        (1, "0A", "0A", Open),
        (150, "0A", "0A", Open),
        (1, "0B", "0A", Unchecked),
        (1, "0A", "0C", Open),
    ] {
        let mut scene = Scene::after(use_appliance);
        for (serial, name) in [("0A", "noor"), ("0B", "noor"), ("0C", "olga")] {
            let serial = serial.parse().unwrap();
            let certificate = PkiDevice { serial, user: user(name), not_after: day(100) };
            scene.request(certificate, RevocationCause::Device);
        }
        scene
            .office
            .register(RegistryChange::SetClosedElsewhere { user: user("mira"), is_closed: true });
        scene.office.now = day(today);
        scene.profiles.insert(user("noor"), profile_with(export, 200));
        scene.profiles.insert(user("olga"), profile_with("0D", 200));

        assert_eq!(scene.problems(), []);

        let (noor, serial) = (user("noor"), revoked.parse().unwrap());
        if let Some(lost) = scene.profiles[&noor].unlisted_loss(&noor, serial, &scene.office.state)
        {
            scene.request(lost, RevocationCause::Device);
        }
        let judged = scene.verdict(Judged::Device(noor, DeviceId::Pki(serial)));
        assert_eq!(judged.verdict, verdict, "{today} {revoked} {export}");
        assert!(judged.open_ways.iter().all(|way| way.cause.contains("same serial")), "{judged:?}");
        assert_eq!(
            scene.problems().len(),
            usize::from(verdict == Open),
            "{today} {revoked} {export}"
        );
    }
}
