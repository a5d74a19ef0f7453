//! Certificates from before OpenVPN was reinstalled, or has moved to a new root.

use jeton_api::json::people::DeviceState;
use jeton_api::json::renewals::RenewalReason;
use jeton_api::json::revocations::NewRevocation;
use jeton_api::json::servers::ServerState;
use jeton_api::json::ways_in::Verdict::{self, Open, Out, Unchecked};
use jeton_core::x509::Certificate;
use jeton_ledger::{BasisDigest, CertificateKey, PkiDevice, ProfileBasis, RevocationCause};
use jeton_openvpn::findings::{FormerCa, PkiAcceptance, TrustedRoots};
use jeton_redeem::ca::NewAuthority;

use super::scene::{Change, Scene, assert_verdicts};
use crate::access::decide::cases::Judged;
use crate::people::test_support::{day, user};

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

fn new_root() -> Certificate {
    let pem = NewAuthority::root("root", day(0), day(900)).unwrap().certificates;
    Certificate::all_in(&pem).unwrap().remove(0)
}

/// A server that has moved to a new root, and a certificate of mira that no trusted index lists. The
/// ledger has first recorded it after the new root began, so its date proves nothing.
struct Move {
    scene: Scene,
    certificate: PkiDevice,
    old: Certificate,
    new: Certificate,
}

impl Move {
    fn new() -> Self {
        let (mut scene, old, new) = (Scene::after(reinstall), new_root(), new_root());
        scene.facts.servers[0].trust.cas[0].certificates.push(new.clone());
        scene.office.now = day(9);
        let certificate = scene.office.pki("mira", 100, None);
        scene.request(certificate.clone(), RevocationCause::Block);
        scene.office.index.clients.clear();
        Self { scene, certificate, old, new }
    }

    fn assign_under(&mut self, ca: &Certificate) {
        let key = CertificateKey::issued_by(ca, self.certificate.serial);
        self.scene.office.assign_key(&self.certificate, key, "mira");
    }

    /// Lets the old root be known, with an index whose row has this `expiry`.
    fn retire(&mut self, expiry: u64) {
        let row = (self.certificate.serial, day(expiry));
        self.scene.facts.servers[0].trust.retire(&self.old, &self.new, &[row]);
    }
}

#[test]
fn the_ca_of_a_certificate_decides_whether_its_root_is_retired() {
    use DeviceState::{Revoked, Valid};
    type Step = fn(&mut Move);
    const IN_OLD_INDEX: Step = |it| it.retire(100);
    const ROOT_KNOWN: Step = |it| it.retire(101);
    const UNDER_OLD: Step = |it| it.assign_under(&it.old.clone());
    const UNDER_NEW: Step = |it| it.assign_under(&it.new.clone());
    const PARTNER: Step = |it| it.scene.facts.servers[0].trust.add_unlisted("partner");
    const SECOND_SERVER: Step = |it| {
        it.scene.add_server("second");
        it.scene.facts.servers[1].roots = it.scene.facts.servers[0].roots.clone();
    };
    let table: &[(&[Step], Verdict, DeviceState)] = &[
        (&[], Open, Valid),
        (&[ROOT_KNOWN], Open, Valid),
        (&[IN_OLD_INDEX], Out, Revoked),
        (&[UNDER_OLD, ROOT_KNOWN], Out, Revoked),
        (&[UNDER_OLD, ROOT_KNOWN, PARTNER], Unchecked, Revoked),
        (&[UNDER_OLD], Out, Valid),
        (&[UNDER_OLD, PARTNER], Open, Valid),
        (&[UNDER_NEW, IN_OLD_INDEX], Open, Valid),
        (&[UNDER_NEW, |it| trust(&mut it.scene, "renewed", 10)], Open, Valid),
        (&[IN_OLD_INDEX, SECOND_SERVER], Open, Valid),
        (&[IN_OLD_INDEX, |it| it.scene.edit("ca")], Unchecked, Valid),
    ];
    for (row, (steps, verdict, state)) in table.iter().enumerate() {
        let mut site = Move::new();
        steps.iter().for_each(|step| step(&mut site));
        let Move { mut scene, .. } = site;
        scene.office.acceptance = PkiAcceptance::find(&scene.facts.servers, day(9));
        let people = scene.office.view();
        let device = people.devices().find(|it| it.pki_certificate().is_some()).unwrap();
        assert_eq!((scene.mira().verdict, device.state), (*verdict, *state), "row {row}");
    }
}

#[test]
fn a_revoked_device_is_listed_as_revoked_only_if_its_former_ca_no_longer_counts() {
    for (is_discarded, state) in [(false, DeviceState::Valid), (true, DeviceState::Revoked)] {
        let mut scene = Scene::new();
        scene.revoke_olgas_device();
        add_former_ca(&mut scene, is_discarded);
        let servers = &scene.facts.servers;
        scene.office.acceptance = PkiAcceptance::default().with_former_cas(servers, day(9));
        let people = scene.office.view();
        let device = &people.user(&user("olga")).unwrap().devices[0];
        assert_eq!(device.state, state);
        assert!(!device.needs_renewal(RenewalReason::All), "a lost device gets no successor");
        assert_eq!(scene.problems().is_empty(), is_discarded);
    }
}
