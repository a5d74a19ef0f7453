//! The owners of older certificates in the view, and what an assignment plans.

use std::sync::Arc;

use jeton_api::json::owners::{NewOwner, OwnerQuestion, OwnerQuestionKind};
use jeton_api::json::people::NotAsNamed;
use jeton_core::token::UserName;
use jeton_ledger::{
    AccessChange, CertificateKey, Command, DeviceRef, PkiDevice, RegistryChange, RequestId,
    RevocationCause,
};
use jeton_openvpn::pki::PkiIndex;

use super::{Office, day, user};
use crate::people::assignment::{not_as_named, not_invited, plan, stopped_links, view_for};
use crate::people::owner_questions::questions;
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
        expected_owner: None,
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

    fn block_name(&mut self, name: &str) {
        let change = AccessChange::Block { user: user(name), at: self.now };
        self.apply(Command::ChangeAccess {
            request_id: RequestId([name.as_bytes()[0]; 16]),
            change,
        });
    }

    fn last_day(&mut self, name: &str, until: u64) {
        self.register(RegistryChange::SetLastDay { user: user(name), until: Some(day(until)) });
    }

    /// Returns the questions about these assignments, from the view that the service would build.
    fn questions(&mut self, pairs: &[(&str, &str)], is_table: bool) -> Vec<OwnerQuestion> {
        let mut wanted = wanted(pairs);
        wanted.iter_mut().for_each(|one| one.line = is_table.then_some(2));
        let of = view_for(&self.view().older, &wanted);
        let people = self.view_of(ViewScope::Everything, &of);
        assert!(!people.has_all_users);
        questions(&people, &self.state, &plan(&people, &wanted).unwrap())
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
fn a_revocation_does_not_reach_the_same_serial_number_of_another_pki() {
    let mut office = Office::new();
    let lost = office.pki("anna", 100, None);
    let mut second = office.twin_pki();
    second.clients[0].certificate.user = user("laptop");
    office.other_pkis.push(second);
    let to_anna = wanted(&[("laptop", "anna")]);
    for (assignments, is_refused) in [
        (&[("laptop", "anna")][..], true),
        (&[("laptop", "paul"), ("anna", "paul")], true),
        (&[("laptop", "paul"), ("laptop", "paul")], false),
        (&[("laptop", "paul"), ("anna", "anna")], false),
    ] {
        let is_error = plan(&office.view(), &wanted(assignments)).is_err();
        assert_eq!(is_error, is_refused, "{assignments:?}");
    }

    office.register(RegistryChange::RevokeInPki {
        certificate: lost,
        cause: RevocationCause::Device,
    });
    let error = plan(&office.view(), &to_anna).unwrap_err().to_string();
    assert!(error.contains("has the serial number of anna.pki-01"), "{error}");
    assert!(plan(&office.view(), &wanted(&[("laptop", "bert")])).is_ok());
}

#[test]
fn a_node_without_the_pki_lists_a_certificate_as_revoked_once_the_pki_has_done_that() {
    let mut office = Office::new();
    let certificate = office.pki("olga", 100, None);
    let cause = RevocationCause::Block;
    office.register(RegistryChange::RevokeInPki { certificate: certificate.clone(), cause });
    let is_working = |office: &Office| office.view_with(&[]).devices().next().unwrap().is_working();
    assert!(is_working(&office));

    office.register(RegistryChange::RevokedInPki(certificate));
    assert!(!is_working(&office));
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
fn a_view_of_one_user_follows_each_change_of_an_owner() {
    fn of_anna(certificate: &PkiDevice) -> PkiDevice {
        PkiDevice { user: user("anna"), ..certificate.clone() }
    }

    let mut office = Office::new();
    let certificate = office.pki("client1", 100, None);
    let view = |office: &mut Office, name: &str| {
        office.view_of(ViewScope::Devices, &ViewOf::users([&user(name)]))
    };
    let mut last = view(&mut office, "client1");
    // Each step, with the owner after it, and whether that is a change.
    let steps: [(Step, Option<&str>, bool); 6] = [
        (|office, _| drop(office.link("anna", None)), None, false),
        (|office, it| office.deliver(it, "client1"), Some("client1"), true),
        (|office, it| office.deliver(it, "client1"), Some("client1"), false),
        (|office, it| office.assign(it, "anna"), Some("anna"), true),
        (|office, it| office.assign(&of_anna(it), "bert"), Some("bert"), true),
        (|office, _| office.state = Office::new().state, None, true),
    ];
    for (step, owner, is_change) in steps {
        let before = last.older.all()[0].certificate.clone();
        step(&mut office, &certificate);
        let listed = owner.unwrap_or("client1");
        for name in ["client1", "anna", "bert"] {
            let devices =
                view(&mut office, name).user(&user(name)).map_or(0, |it| it.devices.len());
            assert_eq!(devices, usize::from(name == listed), "{name} with the owner {owner:?}");
        }

        let next = view(&mut office, listed);
        assert_eq!(next.older.all()[0].certificate.user, user(listed));
        assert_eq!(next.older.unassigned().count(), usize::from(owner.is_none()));
        assert_eq!(!Arc::ptr_eq(&last.older, &next.older), is_change, "{owner:?}");
        assert_eq!(last.older.all()[0].certificate, before, "an earlier view stays as it was");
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
        let wanted = wanted(&[("client1", typed)]);
        assert_eq!(plan(&people, &wanted).unwrap()[0].change.user.as_str(), owner);
    }
}

#[test]
fn warns_of_links_that_stop() {
    let mut office = Office::new();
    office.pki("anna1", 100, None);
    let people = office.view();
    for (owner, warns) in [("anna", true), ("anna1", false)] {
        let warning = stopped_links(&plan(&people, &wanted(&[("anna1", owner)])).unwrap());
        assert_eq!(warning.is_some_and(|text| text.starts_with("links for anna1 will")), warns);
    }
}

#[test]
fn asks_before_an_assignment_revokes_takes_or_frees_a_certificate() {
    use OwnerQuestionKind::{Frees, Revokes, Takes};
    fn to_bert(office: &mut Office, certificate: &PkiDevice) {
        office.assign(certificate, "bert");
    }
    fn to_anna(office: &mut Office, certificate: &PkiDevice) {
        office.assign(certificate, "anna");
    }
    fn lost(office: &mut Office, certificate: &PkiDevice) {
        let (certificate, cause) = (certificate.clone(), RevocationCause::Device);
        office.register(RegistryChange::RevokeInPki { certificate, cause });
    }
    let block_anna: Step = |office, _| office.block_name("anna");
    let block_name: Step = |office, _| office.block_name("guest1");
    let last_day: Step = |office, _| office.last_day("guest1", 50);
    let revoked: Step = |office, _| office.index.clients[0].revoked_at = Some(day(0));

    // Each row gives the certificate guest1, which expires on day 100, to anna.
    let table: &[(&[Step], bool, &[OwnerQuestionKind])] = &[
        (&[], true, &[]),
        (&[to_anna], true, &[]),
        (&[to_bert], false, &[]),
        (&[to_bert], true, &[Takes]),
        (&[block_anna], false, &[Revokes]),
        (&[block_anna, to_bert], true, &[Takes, Revokes]),
        (&[block_anna, to_anna], true, &[Revokes]),
        (&[block_anna, to_anna, revoked], true, &[]),
        (&[block_name], false, &[Frees]),
        (&[block_name, revoked], false, &[]),
        (&[block_name, lost], false, &[]),
        (&[last_day], false, &[Frees]),
        (&[last_day, |office, _| office.last_day("anna", 50)], false, &[]),
        (&[last_day, |office, _| office.last_day("anna", 51)], false, &[Frees]),
        (&[|office, _| office.last_day("guest1", 100)], false, &[]),
        (&[to_bert, |office, _| office.last_day("bert", 50)], false, &[Frees]),
    ];
    for (row, (steps, is_table, expected)) in table.iter().enumerate() {
        for spelling in ["guest1", "01", "guest1.pki-01", &format!("01-{}", "0".repeat(64))] {
            let mut office = Office::new();
            let certificate = office.pki("guest1", 100, None);
            steps.iter().for_each(|step| step(&mut office, &certificate));
            let found = office.questions(&[(spelling, "anna")], *is_table);
            let kinds: Vec<_> = found.iter().map(|question| question.kind).collect();
            assert_eq!(kinds, *expected, "row {row}, {spelling}");
        }
    }
}

#[test]
fn asks_before_it_makes_a_new_user_who_is_near_another() {
    let mut office = Office::new();
    for name in ["client1", "client2", "anna-laptop", "anna-phone", "olga", "jsmith", "jsmiht"] {
        office.pki(name, 100, None);
    }
    let mistyped = office.pki("tablet", 100, None);
    office.assign(&mistyped, "karl.brandl");
    office.issue("mira.holt", 100);
    office.issue("bertram", 100);
    office.link("jsmith@example.com", None);
    office.block_name("lars");

    let table: &[(&[_], bool, &[&str])] = &[
        (&[("client1", "mira.holt")], false, &[]),
        (&[("client1", "mira.holt,")], true, &[]),
        (&[("client1", "zoe")], false, &[]),
        (&[("client1", "mira.hotl")], true, &["mira.holt"]),
        (&[("client1", "Mira.Holt"), ("client2", "Mira.Holt")], false, &["mira.holt"]),
        // A name that has only a block is asked about, but not offered.
        (&[("client1", "Lars")], false, &[""]),
        (&[("client1", "Olga")], false, &["olga"]),
        // A suffix counts only in a typed name.
        (&[("client1", "bertram-pc")], false, &["bertram"]),
        (&[("client1", "bertram-pc")], true, &[]),
        (&[("client1", "zoe.lang"), ("client2", "zoe.lnag")], true, &["zoe.lnag", "zoe.lang"]),
        // These are near only to the names of certificates, or to the owner who is being corrected.
        (&[("olga", "olga@example.com")], false, &[]),
        (&[("anna-laptop", "anna")], false, &[]),
        (&[("tablet", "karl.brandt")], false, &[]),
        (&[("olga", "olga"), ("jsmiht", "jsmiht")], false, &[]),
        (&[("jsmith", "jsmith")], false, &["jsmith@example.com"]),
    ];
    for (pairs, is_table, expected) in table {
        let found = office.questions(pairs, *is_table);
        let meant: Vec<_> =
            found.iter().map(|it| it.meant.as_ref().map_or("", UserName::as_str)).collect();
        assert_eq!(meant, *expected, "{pairs:?}");
    }
}

#[test]
fn only_another_owner_ends_the_unused_renewal_link() {
    let mut office = Office::new();
    let certificate = office.pki("laptop", 100, None);
    office.assign(&certificate, "anna");
    let device = DeviceRef::Pki(PkiDevice { user: user("anna"), ..certificate });
    let used = office.link("anna", Some(device.clone()));
    office.download(used, 100);
    let unused = office.link("anna", Some(device));
    office.link("anna", None);
    // This refuses the link only while the certificate is anna's.
    let certificate = office.view().find_device("laptop").unwrap().pki_certificate().unwrap();
    office.register(RegistryChange::RevokeInPki { certificate, cause: RevocationCause::Device });

    let people = office.view();
    for (owner, expected) in [("anna", vec![]), ("bert", vec![unused])] {
        let wanted = wanted(&[("laptop", owner)]);
        let links = plan(&people, &wanted).unwrap()[0].stale_renewals(&office.state, office.now);
        assert_eq!(links, expected);
    }
}

#[test]
fn a_name_is_not_invited_only_where_somebody_else_is() {
    let mut office = Office::new();
    office.pki("jsmith", 100, None);
    office.pki("olga", 100, None);
    assert!(not_invited(&office.view()).is_empty());
    office.link("olga", None);
    assert_eq!(not_invited(&office.view()), [&user("jsmith")].into());
}

#[test]
fn an_assigned_certificate_is_called_by_its_common_name_unless_it_has_a_label() {
    let names = |office: &Office| {
        let people = office.view();
        let device = people.find_device("01").unwrap();
        [device.shown_label().to_string(), device.described()]
    };
    let mut office = Office::new();
    let certificate = office.pki("laptop", 100, None);
    assert_eq!(names(&office), ["", "laptop.pki-01"]);
    office.assign(&certificate, "anna");
    assert_eq!(names(&office), ["laptop", "laptop (anna.pki-01)"]);
    let device = DeviceRef::Pki(PkiDevice { user: user("anna"), ..certificate });
    office.register(RegistryChange::SetLabel { device, label: "Work".parse().unwrap() });
    assert_eq!(names(&office), ["Work", "laptop (anna.pki-01)"]);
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
        let changes = office.view().finished_revocations();
        changes.into_iter().map(|change| office.register(change)).count()
    };
    assert_eq!([None, Some(day(0)), Some(day(0))].map(&mut record), [0, 1, 0]);
}

#[test]
fn an_assignment_for_another_owner_than_the_present_one_is_refused() {
    let taken = Some("the certificate client1 has meanwhile been assigned to anna");
    for (present, expected, new, error) in [
        (None, None, "bert", None),
        (Some("anna"), Some("anna"), "bert", None),
        (Some("anna"), None, "anna", None),
        (Some("anna"), None, "client1", taken),
        (Some("anna"), Some("carl"), "bert", taken),
        (
            None,
            Some("carl"),
            "bert",
            Some("the certificate client1 has no owner, instead of the expected one"),
        ),
    ] {
        let mut office = Office::new();
        let certificate = office.pki("client1", 100, None);
        present.into_iter().for_each(|owner| office.assign(&certificate, owner));
        let mut wanted = wanted(&[("client1", new)]);
        wanted[0].expected_owner = Some(expected.map(user));
        let found = plan(&office.view(), &wanted).err().map(|error| error.to_string());
        assert_eq!(found.as_deref(), error, "{present:?} {expected:?} {new}");
    }
}
