//! Verdicts beside the older certificates, with and without owners.

use jeton_api::json::connections::Tunnel;
use jeton_api::json::ways_in::Verdict::{Open, Out, Unchecked};
use jeton_api::json::ways_in::WayInKind;
use jeton_ledger::{CertificateKey, DeviceId, PkiDevice, RevocationCause};
use jeton_openvpn::pki::PkiClient;

use super::scene::{Change, Scene, assert_verdicts, tunnel, verdict_of};
use crate::access::decide::cases::{Case, Judged};
use crate::access::decide::due::for_root;
use crate::people::test_support::{day, user};

impl Scene {
    /// Adds a valid certificate, and makes those without an owner a doubt.
    fn older(&mut self, name: &str) -> PkiDevice {
        self.facts.ignore.clear();
        self.office.pki(name, 100, None)
    }

    fn owned(&mut self, name: &str, owner: &str) -> PkiDevice {
        let certificate = self.older(name);
        self.office.assign(&certificate, owner);
        certificate
    }

    fn last_row(&mut self) -> &mut PkiClient {
        self.office.index.clients.last_mut().unwrap()
    }

    fn revoke_last_row(&mut self) {
        self.last_row().revoked_at = Some(day(1));
    }

    fn refuse_last_row(&mut self) {
        self.revoke_last_row();
        let serial = self.last_row().certificate.serial;
        self.facts.servers[0].trust.revoke(serial);
    }

    /// Turns the last row into a `peer-fingerprint` entry of the server.
    fn list_last_row_by_fingerprint(&mut self) {
        let mut entry = self.office.index.clients.pop().unwrap();
        let fingerprint = ["0A"; 32].join(":");
        entry.older.key = CertificateKey::of_fingerprint(&fingerprint, None);
        entry.certificate.serial = entry.older.key.unwrap().serial;
        self.office.index.fingerprints.push(entry);
        self.facts.servers[0].has_ca = false;
        self.facts.servers[0].fingerprints.insert(fingerprint, "/server.conf".into());
    }

    fn assign_fingerprint(&mut self, owner: &str) {
        let entry = self.office.index.fingerprints[0].clone();
        self.office.assign_key(&entry.certificate, entry.older.key.unwrap(), owner);
    }

    /// Returns for each tunnel that jeton closes whether its client is told to stop.
    fn closes(&self, judged: &[Judged]) -> Vec<bool> {
        let sweeps: Vec<_> = self.cases(judged).iter().flat_map(Case::sweeps).cloned().collect();
        self.with_evidence(|it| it.survey.to_close(&sweeps).iter().map(|one| one.1).collect())
    }
}

const CLIENT1: Change = |scene| drop(scene.older("client1"));
const MIRAS: Change = |scene| drop(scene.owned("client1", "mira"));
const OLGAS: Change = |scene| drop(scene.owned("client1", "olga"));
const IN_MIRAS_FILE: Change = |scene| scene.last_row().older.file_name = Some("mira-old".into());
const IGNORED: Change = |scene| scene.ignore("certificates-unassigned");
const AS_FINGERPRINT: Change = Scene::list_last_row_by_fingerprint;

#[test]
fn out_needs_an_owner_for_each_older_certificate_that_works() {
    assert_verdicts(
        |_| Judged::User(user("mira")),
        &[
            (&[CLIENT1], Unchecked),
            (&[CLIENT1, IGNORED], Out),
            (&[CLIENT1, Scene::revoke_last_row], Unchecked),
            (&[CLIENT1, Scene::refuse_last_row], Out),
            (&[CLIENT1, |scene| scene.office.now = day(100)], Out),
            (&[CLIENT1, |scene| scene.last_row().older.is_ca = true], Unchecked),
            (&[OLGAS], Out),
            (&[OLGAS, CLIENT1], Unchecked),
            (&[MIRAS], Open),
            (&[MIRAS, Scene::revoke_last_row], Open),
            (&[MIRAS, Scene::refuse_last_row], Out),
            (&[|scene| drop(scene.older("mira")), Scene::refuse_last_row], Out),
            (&[CLIENT1, AS_FINGERPRINT], Unchecked),
            (&[CLIENT1, AS_FINGERPRINT, |scene| scene.assign_fingerprint("olga")], Out),
            (&[CLIENT1, AS_FINGERPRINT, |scene| scene.assign_fingerprint("mira")], Open),
        ],
    );
}

#[test]
fn similar_names_stay_a_doubt_unless_another_owner_was_chosen() {
    let iphone: Change = |scene| drop(scene.older("iphone_mira"));
    assert_verdicts(
        |_| Judged::User(user("mira")),
        &[
            (&[|scene| drop(scene.owned("iphone_mira", "iphone_mira"))], Unchecked),
            (&[|scene| drop(scene.owned("iphone_mira", "olga"))], Out),
            (&[iphone, AS_FINGERPRINT, IGNORED], Unchecked),
            (&[CLIENT1, IN_MIRAS_FILE, IGNORED], Unchecked),
            (&[|scene| drop(scene.owned("client1", "client1")), IN_MIRAS_FILE], Unchecked),
            (&[OLGAS, IN_MIRAS_FILE], Out),
        ],
    );
}

#[test]
fn one_doubt_counts_all_and_names_those_that_resemble_the_user() {
    let scene = Scene::after_all(&[CLIENT1, IN_MIRAS_FILE, |scene| drop(scene.older("laptop"))]);
    let [doubt] = &scene.mira().doubts[..] else { panic!("{:?}", scene.mira()) };
    let start = "2 older certificates have no owner, among them client1.pki-01 \
                 (filed as mira-old). ";
    assert!(doubt.starts_with(start) && doubt.contains("`jeton device assign`"), "{doubt}");

    assert_eq!(scene.problems().len(), 1, "it is `block-unchecked`");
    assert_eq!(scene.case("mira").unfinished_user(&scene.office.state, day(0)), None);
    assert_verdicts(Scene::revoke_olgas_device, &[(&[CLIENT1], Out)]);
}

#[test]
fn a_block_spares_a_certificate_of_that_name_and_names_its_owner() {
    let mut scene = Scene::after(|scene| drop(scene.owned("mira", "olga")));
    let own = scene.mira();
    assert_eq!(own.verdict, Out);
    assert!(own.summary.contains("named mira belongs to olga"), "{own:?}");

    scene.owned("client1", "olga");
    scene.block("client1");
    let only_name = verdict_of(&scene.case("client1"));
    assert_eq!((only_name.verdict, &*only_name.summary), (Open, "olga can STILL connect"));
    assert!(only_name.open_ways.iter().all(|way| way.kind == WayInKind::OtherUser));

    scene.connect(tunnel("mira"));
    scene.connect(tunnel("client1"));
    assert_eq!(scene.closes(&[]), [false; 0]);
}

#[test]
fn a_tunnel_belongs_to_the_owner_of_its_certificate() {
    let before: Change = |scene| scene.connect(tunnel("client1"));
    let later: Change =
        |scene| scene.connect(Tunnel { since: Some(day(2).get()), ..tunnel("client1") });
    for (changes, closed, verdict) in [
        (&[MIRAS, Scene::refuse_last_row, before][..], &[true][..], Open),
        (&[MIRAS, Scene::refuse_last_row, later], &[true], Open),
        (&[OLGAS, before], &[], Out),
        // The name was issued again, or twice.
        (&[MIRAS, Scene::refuse_last_row, OLGAS, later], &[], Out),
        (&[MIRAS, Scene::refuse_last_row, OLGAS, before], &[], Unchecked),
    ] {
        let scene = Scene::after_all(changes);
        assert_eq!((&scene.closes(&[])[..], scene.mira().verdict), (closed, verdict));
    }
}

#[test]
fn a_lost_assigned_device_loses_its_own_tunnel_and_no_other() {
    for (name, closed) in [("client1", 1), ("laptop", 0)] {
        let mut scene = Scene::new();
        scene.owned("laptop", "olga");
        let certificate = scene.owned("client1", "olga");
        scene.refuse_last_row();
        let judged = Judged::Device(user("olga"), DeviceId::Pki(certificate.serial));
        scene.request(PkiDevice { user: user("olga"), ..certificate }, RevocationCause::Device);
        scene.connect(tunnel(name));
        assert_eq!(scene.closes(&[judged]).len(), closed, "{name}");
    }
}

#[test]
fn root_is_asked_for_a_certificate_by_its_own_name_and_its_key() {
    let mut scene = Scene::new();
    let certificate = scene.owned("client1", "mira");
    let way = scene.mira().open_ways.remove(0);
    assert_eq!(way.certificate_name, Some(user("client1")));

    let request = PkiDevice { user: user("mira"), ..certificate }.into();
    let [asked] = &for_root(&[request], &scene.office.view().older)[..] else { panic!() };
    assert_eq!((&asked.certificate, asked.key), (&certificate, way.certificate_id));
    assert!(asked.key.is_some());
}

#[test]
fn a_mistyped_name_points_only_to_a_similar_user_with_access() {
    for (typed, meant) in [("olag", Some("olga")), ("pc1", None), ("olga", None)] {
        let mut scene = Scene::new();
        scene.office.issue("pc2", 100);
        scene.block(typed);
        let case = scene.case(typed);
        assert_eq!(case.subject.user().unwrap().mistyped, meant.map(user), "{typed}");
    }
}
