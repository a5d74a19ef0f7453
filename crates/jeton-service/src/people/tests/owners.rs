//! The owners of older certificates in the view, and what an assignment plans.

use std::sync::Arc;

use jeton_ledger::{CertificateKey, PkiDevice, RegistryChange, RevocationCause};
use jeton_openvpn::pki::PkiIndex;

use super::{Office, day, user};
use crate::api::owners::NewOwner;
use crate::api::people::NotAsNamed;
use crate::people::assignment::{not_as_named, plan, warnings};
use crate::people::older::OwnedPkis;
use crate::people::{Device, People, ViewOf, ViewScope, count_unassigned};

type Step = fn(&mut Office, &PkiDevice);

fn names(people: &People) -> Vec<String> {
    people.devices().map(Device::name).collect()
}

fn wanted(pairs: &[(&str, &str)]) -> Vec<NewOwner> {
    let new = |(device, owner): &(&str, &str)| NewOwner {
        device: (*device).to_owned(),
        user: user(owner),
        line: None,
    };
    pairs.iter().map(new).collect()
}

impl Office {
    fn odd_certificate(&mut self) -> PkiDevice {
        let serial = self.pki("x", 100, None).serial;
        let row = self.index.clients.last_mut().unwrap();
        row.certificate.user = serial.listed_name("CORP\\fay");
        row.older.odd_name = Some("CORP\\fay".to_owned());
        row.certificate.clone()
    }

    /// Returns another PKI with the same names and serial numbers.
    fn twin_pki(&self) -> PkiIndex {
        let mut twin = PkiIndex { dir: "/twin".into(), ..self.index.clone() };
        for (_, older) in twin.certificates_mut() {
            older.key = older.key.map(|key| CertificateKey { digest: [1; 32], ..key });
        }
        twin
    }
}

#[test]
fn an_assigned_certificate_is_a_device_of_its_owner_under_each_of_its_names() {
    let mut office = Office::new();
    let certificate = office.pki("client1", 100, None);
    office.assign(&certificate, "anna");
    office.connect(&["client1"]);
    for text in ["anna.pki-01", "client1.pki-01", "client1", "01", "pki-01"] {
        let people = office.view_of(ViewScope::Devices, &ViewOf::device(text));
        let device = people.find_device(text).unwrap();
        assert_eq!(
            (device.name(), device.is_connected),
            ("anna.pki-01".to_owned(), true),
            "{text}"
        );
    }
    let users: Vec<_> =
        office.view().users().map(|it| (it.name.clone(), it.is_connected)).collect();
    assert_eq!(users, [(user("anna"), true)]);
}

#[test]
fn an_owner_has_no_certificate_of_another_ca_with_the_same_name_and_number() {
    let mut office = Office::new();
    let certificate = office.pki("client1", 100, None);
    let pkis = [office.index.clone(), office.twin_pki()];
    let error = plan(&office.view_with(&pkis), &wanted(&[("client1", "anna")])).unwrap_err();
    assert!(error.to_string().contains("one of their IDs: 01-"), "{error}");

    office.assign(&certificate, "anna");
    assert_eq!(names(&office.view_with(&pkis)), ["anna.pki-01", "client1.pki-01"]);
    assert_eq!(count_unassigned(&pkis, &office.state, day(0)), 1);
}

#[test]
fn a_download_makes_an_owner_unless_several_people_may_have_the_certificate() {
    for (recipient, allows_sharing, expiry, unassigned) in [
        ("client1", false, 100, 0),
        ("client1", true, 100, 0),
        ("anna", false, 100, 0),
        ("anna", true, 100, 1),
        ("anna", false, 99, 1),
    ] {
        let mut office = Office::new();
        office.index.allows_sharing = allows_sharing;
        let certificate = office.pki("client1", 100, None);
        office.deliver(&PkiDevice { not_after: day(expiry), ..certificate }, recipient);
        let found = count_unassigned(&[office.index], &office.state, day(0));
        assert_eq!(found, unassigned, "{recipient} {allows_sharing} {expiry}");
    }
}

#[test]
fn the_owners_are_applied_again_only_if_one_has_changed() {
    let mut office = Office::new();
    let certificate = office.pki("client1", 100, None);
    let (pkis, mut owned) = (Arc::from([office.index.clone()]), OwnedPkis::default());
    let mut last = owned.get(Arc::clone(&pkis), &office.state);
    let steps: [(Step, bool); 4] = [
        (|office, _| drop(office.link("anna", None)), false),
        (|office, it| office.deliver(it, "client1"), true),
        (|office, it| office.deliver(it, "client1"), false),
        (|office, it| office.assign(it, "anna"), true),
    ];
    for (step, has_changed) in steps {
        step(&mut office, &certificate);
        let next = owned.get(Arc::clone(&pkis), &office.state);
        assert_eq!(!Arc::ptr_eq(&last, &next), has_changed);
        last = next;
    }
}

#[test]
fn a_common_name_that_is_no_user_name_is_a_device_without_a_user() {
    let mut office = Office::new();
    let certificate = office.odd_certificate();
    let people = office.view();
    assert_eq!((names(&people), people.users().count()), (vec!["pki-01".to_owned()], 0));
    assert!(plan(&people, &wanted(&[("pki-01", "pki-01")])).unwrap().is_empty());
    assert_eq!(plan(&people, &wanted(&[("CORP\\fay", "fay")])).unwrap().len(), 1);

    office.assign(&certificate, "fay");
    assert_eq!(names(&office.view()), ["fay.pki-01"]);
}

#[test]
fn one_wrong_assignment_rejects_all() {
    let mut office = Office::new();
    office.pki("client1", 100, None);
    let issued = office.issue("bert", 100).common_name(&user("bert"));
    let people = office.view();
    for (second, cause) in [
        (("client2", "bert"), "device 2 of 2: no device has this name"),
        ((&*issued, "anna"), "jeton has issued bert."),
        (("01", "bert"), "given to both anna and bert"),
        (("01", "bert "), "no possible name"),
    ] {
        let error = plan(&people, &wanted(&[("client1", "anna"), second])).unwrap_err();
        assert!(error.to_string().contains(cause), "{error}");
    }
    assert_eq!(plan(&people, &wanted(&[("client1", "anna"), ("01", "anna")])).unwrap().len(), 1);
}

#[test]
fn a_pasted_owner_stands_for_the_address_unless_a_user_has_that_very_name() {
    let mut office = Office::new();
    office.pki("client1", 100, None);
    office.issue("Bert <bert@example.com>", 100);
    let people = office.view();
    for (typed, owner) in [
        ("Anna Holt <anna@example.com>", "anna@example.com"),
        ("mailto:anna@example.com", "anna@example.com"),
        ("Anna Holt", "Anna Holt"),
        ("Bert <bert@example.com>", "Bert <bert@example.com>"),
    ] {
        let planned = plan(&people, &wanted(&[("client1", typed)])).unwrap();
        assert_eq!(planned[0].change.user.as_str(), owner);
    }
}

#[test]
fn warns_of_a_mistyped_owner_and_of_links_that_stop() {
    let mut office = Office::new();
    office.pki("anna1", 100, None);
    office.issue("bertram", 100);
    let people = office.view();
    for (owner, is_from_pki, expected) in [
        ("anna", false, None),
        ("bertarm", false, Some("bertarm is a new user; did you mean bertram?")),
        ("anna", true, Some("links for anna1 will stop working")),
        ("anna1", true, None),
    ] {
        let planned = plan(&people, &wanted(&[("anna1", owner)])).unwrap();
        let found = warnings(&people, &planned, is_from_pki).concat();
        assert!(expected.map_or(found.is_empty(), |start| found.starts_with(start)), "{found}");
    }
}

#[test]
fn only_a_plain_case_is_assigned_as_named() {
    let mut office = Office::new();
    for name in ["olga", "twice", "twice", "gone", "renamed"] {
        office.pki(name, 100, None);
    }
    office.index.clients.last_mut().unwrap().older.file_name = Some("tom".to_owned());
    office.pki("authority", 100, None);
    office.index.clients.last_mut().unwrap().older.is_ca = true;
    office.odd_certificate();
    office.pki("olga", 100, Some(0));
    office.register(RegistryChange::SetLastDay { user: user("gone"), until: Some(day(0)) });

    let people = office.view();
    for (serial, expected) in [
        ("01", None),
        ("02", Some(NotAsNamed::SharedName)),
        ("04", Some(NotAsNamed::Blocked)),
        ("05", Some(NotAsNamed::OtherFileName)),
        ("06", Some(NotAsNamed::Ca)),
        ("07", Some(NotAsNamed::OddName)),
    ] {
        assert_eq!(not_as_named(&people, people.find_device(serial).unwrap()), expected);
    }
}

#[test]
fn a_request_is_finished_once_the_index_has_the_revocation() {
    let mut office = Office::new();
    let certificate = office.pki("mira", 100, None);
    office.register(RegistryChange::RevokeInPki { certificate, cause: RevocationCause::Block });
    let mut record = |revoked_at| {
        office.index.clients[0].revoked_at = revoked_at;
        let changes = office.view().finished_revocations(&office.state);
        changes.into_iter().map(|change| office.register(change)).count()
    };
    assert_eq!([None, Some(day(0)), Some(day(0))].map(&mut record), [0, 1, 0]);
}
