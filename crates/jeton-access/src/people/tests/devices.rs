//! Who is a user, the states of devices, and their names.

use jeton_api::json::people::DeviceState::{Expired, Expiring, Outdated, Replaced, Revoked, Valid};
use jeton_core::token::UserName;
use jeton_ledger::{DeviceId, DeviceRef, PkiDevice, ProfileChange, RegistryChange};

use crate::people::test_support::{Office, day, user};
use crate::people::{Device, PeopleError};

#[test]
fn lists_everyone_with_a_device_a_link_or_a_setting() {
    let mut office = Office::new();
    office.issue("alice", 100);
    office.link("alice", None);
    office.link("bob", None);
    office.register(RegistryChange::SetLastDay { user: user("carl"), until: Some(day(9)) });
    office.pki("mira", 100, None);
    office.link("mira", None);
    office.pki("former", 100, Some(0));
    office.issue(UserName::doctor().as_str(), 1);

    let people = office.view();
    let users: Vec<_> =
        people.users().map(|user| (user.name.as_str(), user.is_invited())).collect();
    assert_eq!(users, [("alice", false), ("bob", true), ("carl", false), ("mira", false)]);
    let owners: Vec<_> = people.devices().map(|device| device.user.as_str()).collect();
    assert_eq!(owners, ["alice", "former", "mira"]);
    assert!(people.user(&user("former")).unwrap().has_profile, "a new link would deliver");
    assert!(people.user(&UserName::doctor()).is_some());
    let error = people.find_user(&user("Mira")).unwrap_err();
    assert_eq!(error.to_string(), "there is no user Mira; did you mean mira?");
}

#[test]
fn devices_of_both_sources_age_alike() {
    let mut office = Office::new();
    office.issue("alice", 100);
    office.pki("mira", 100, None);
    for (now, expected) in [
        (day(70).minus(1), Some((Valid, false))),
        (day(70), Some((Expiring, true))),
        (day(100).minus(1), Some((Expiring, true))),
        (day(100), Some((Expired, true))),
        (day(131), Some((Expired, false))),
        (day(499), Some((Expired, false))),
        (day(500), None),
    ] {
        office.now = now;
        let people = office.view();
        let mut states = people.devices().map(|device| (device.state, device.is_due));
        assert_eq!([states.next(), states.next()], [expected; 2], "{now}");
    }
}

#[test]
fn only_a_device_that_needs_a_successor_is_due() {
    let mut office = Office::new();
    office.change = Some(ProfileChange::TlsKey);
    office.issue("a-outdated", 10);
    let old = office.issue("b-renewed", 10);
    let renewal = office.link("b-renewed", Some(DeviceRef::Jeton(old)));
    office.download(renewal, 900);
    office.pki("c-revoked", 10, Some(0));
    for (name, until) in [("d-leaves", 10), ("e-stays-longer", 11)] {
        office.pki(name, 10, None);
        office.register(RegistryChange::SetLastDay { user: user(name), until: Some(day(until)) });
    }

    let people = office.view();
    let old = people.devices().filter(|device| device.expires_at == day(10));
    assert_eq!(
        old.map(|device| (device.state, device.is_due)).collect::<Vec<_>>(),
        [
            (Outdated, true),
            (Replaced, false),
            (Revoked, false),
            (Expiring, false),
            (Expiring, true)
        ]
    );
}

#[test]
fn a_moved_last_day_leaves_behind_the_devices_that_end_earlier() {
    let mut office = Office::new();
    office.issue("carl", 900);
    let capped = DeviceId::Jeton(office.issue("carl", 10));
    for (stored, until, is_named) in [
        (10, Some(10), false),
        (10, Some(9), false),
        (10, Some(11), true),
        (10, None, true),
        (20, Some(30), true),
        (20, Some(15), true),
        (20, None, true),
        (5, Some(8), false),
        (5, None, true),
    ] {
        office
            .register(RegistryChange::SetLastDay { user: user("carl"), until: Some(day(stored)) });
        let people = office.view();
        let carl = people.user(&user("carl")).unwrap();
        let left = carl.left_behind_by(until.map(day), |_| Some(day(900)));
        let left = Vec::from_iter(left.iter().map(|device| device.id));
        assert_eq!(left, Vec::from_iter(is_named.then_some(capped)), "{stored} {until:?}");
    }
}

#[test]
fn a_label_stays_with_its_user_when_two_pkis_share_a_serial_number() {
    let mut office = Office::new();
    let other = PkiDevice { user: user("noor"), ..office.pki("mira", 100, None) };
    let label = "laptop".parse().unwrap();
    office.register(RegistryChange::SetLabel { device: DeviceRef::Pki(other), label });

    let people = office.view();
    let labels: Vec<_> = people.devices().map(|device| device.details.label.as_str()).collect();
    assert_eq!(labels, ["", "laptop"]);
}

#[test]
fn finds_a_device_by_each_of_its_names() {
    let mut office = Office::new();
    let id = office.issue("alice", 100);
    office.pki("mira", 100, Some(0));
    office.pki("mira", 100, None);
    office.pki("noor", 100, None);
    office.pki("noor", 100, None);
    office.pki("03", 100, None);

    let people = office.view();
    let alice = id.common_name(&user("alice"));
    let serial = people.devices().find(|device| device.name() == alice).unwrap().serial();
    let ambiguous = |names: [&str; 2]| PeopleError::AmbiguousDevice(names.map(String::from).into());
    for (text, expected) in [
        (&*alice, Ok(&*alice)),
        (&serial.to_lowercase(), Ok(&alice)),
        (&format!("{}/1", id.token.nonce), Ok(&alice)),
        ("alice", Err(PeopleError::NoDevice { similar: vec![alice.clone()] })),
        ("mira", Ok("mira.pki-02")),
        ("mira.pki-01", Ok("mira.pki-01")),
        ("00:04", Ok("noor.pki-04")),
        ("noor", Err(ambiguous(["noor.pki-03", "noor.pki-04"]))),
        ("03", Err(ambiguous(["noor.pki-03", "03.pki-05"]))),
        ("", Err(PeopleError::NoDevice { similar: Vec::new() })),
    ] {
        assert_eq!(
            people.find_device(text).map(Device::name),
            expected.map(String::from),
            "{text}"
        );
    }

    office.has_plain_names = true;
    assert_eq!(office.view().find_device("alice").map(Device::name), Ok(alice));
}

#[test]
fn lists_the_same_serial_number_once_for_each_pki() {
    let mut office = Office::new();
    office.pki("mira", 900, Some(0));
    let mut second = office.index.clone();
    second.dir = "/second".into();
    second.clients[0].revoked_at = None;

    let people = office.view_with(&[office.index.clone(), second]);
    assert_eq!(people.devices().count(), 2);
    assert!(people.find_device("mira.pki-01").unwrap().is_working());
}

#[test]
fn a_node_without_a_server_names_the_node_that_may_know_more() {
    let mut people = Office::new().view();
    assert!(people.doubts().is_empty());

    people.server_node = Some("vpn:7443".to_owned());
    assert!(people.doubts()[0].starts_with("only the node vpn:7443"));
    for error in [people.find_user(&user("mira")).err(), people.find_device("mira").err()] {
        assert!(error.unwrap().to_string().contains("but the node vpn:7443"));
    }
}
