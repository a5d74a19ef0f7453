//! When users and devices were last connected.

use std::assert_matches;

use jeton_ledger::{PkiDevice, RegistryChange, RevocationCause};

use crate::people::Sighting::{At, Never, Unknown};
use crate::people::test_support::{Office, day, user};
use crate::people::{ClientNames, download_last_seen};

#[test]
fn tells_never_from_unknown() {
    let seen = At(day(1));
    // The sightings are those of alice, her laptop and her phone.
    for (case, is_watched_first, has_plain_names, listed_as, expected) in [
        ("no connection", true, false, "bob", [Never, Never, Never]),
        ("older devices", false, false, "bob", [Unknown, Unknown, Unknown]),
        ("a name for each device", true, false, "LAPTOP", [seen, seen, Never]),
        ("plain names", true, true, "alice", [seen, Unknown, Unknown]),
        ("username-as-common-name", true, false, "alice", [seen, Unknown, Unknown]),
        ("a login as it was typed", true, false, "CORP\\Alice", [seen, Unknown, Unknown]),
        ("a suffix", true, false, "alice-laptop", [Never, Never, Never]),
    ] {
        let mut office = Office::new();
        office.has_plain_names = has_plain_names;
        if is_watched_first {
            office.connect(&[]);
        }
        let laptop = office.issue("alice", 901).common_name(&user("alice"));
        office.issue("alice", 900);
        office.now = day(1);
        office.connect(&[&listed_as.replace("LAPTOP", &laptop)]);

        // The ledger alone has the times, as after a restart.
        office.clients.last_listed.clear();
        let people = office.view();
        let alice = people.user(&user("alice")).unwrap();
        let found = [alice.last_seen, alice.devices[0].last_seen, alice.devices[1].last_seen];
        assert_eq!(found, expected, "{case}");
        assert_eq!(alice.is_connected, expected[0] == seen, "{case}");
    }
}

#[test]
fn a_plain_name_identifies_a_certificate_of_the_pki_if_no_other_device_fits() {
    // `second` is when olga's second certificate of the PKI expires. She also has one from jeton.
    for (case, second, has_plain_names, has_other_names, listed_as, expected) in [
        ("the second has expired", 1, false, false, "olga", true),
        ("the second has only just expired", 5, false, false, "olga", false),
        ("the second is valid", 800, false, false, "olga", false),
        ("plain names", 1, true, false, "olga", false),
        ("logins", 1, false, true, "olga", false),
        ("another common name", 1, false, false, "OLGA", false),
    ] {
        let mut office = Office::new();
        office.has_plain_names = has_plain_names;
        office.clients.has_other_names = has_other_names;
        office.pki("olga", 900, None);
        office.pki("olga", second, None);
        office.issue("olga", 100);
        office.now = day(5);
        office.connect(&[listed_as]);
        let people = office.view();
        assert_eq!(people.user(&user("olga")).unwrap().devices[0].is_connected, expected, "{case}");
        assert_eq!(office.state.registry().pki_devices().count(), usize::from(expected), "{case}");
    }
}

#[test]
fn an_older_certificate_keeps_its_time_over_a_restart_and_takes_it_to_its_next_owner() {
    let times = |office: &Office, name| -> Vec<_> {
        office.view().user(&user(name)).unwrap().devices.iter().map(|it| it.last_seen).collect()
    };
    let mut office = Office::new();
    let certificate = office.pki("laptop", 900, None);
    office.assign(&certificate, "anna");
    office.connect(&["laptop"]);
    office.clients = ClientNames::default();
    let unused = office.pki("tablet", 800, None);
    office.assign(&unused, "anna");
    assert_eq!(times(&office, "anna"), [At(day(0)), Unknown]);

    office.assign(&PkiDevice { user: user("anna"), ..certificate }, "bert");
    assert_eq!([times(&office, "anna"), times(&office, "bert")], [[Unknown], [At(day(0))]]);
    assert_eq!(office.view().user(&user("bert")).unwrap().last_seen, At(day(0)));
    assert_eq!(office.view().user(&user("anna")).unwrap().last_seen, Unknown);
}

#[test]
fn a_name_that_two_owners_share_is_recorded_for_neither_certificate() {
    let mut office = Office::new();
    let first = office.pki("laptop", 900, None);
    office.pki("laptop", 900, None);
    office.assign(&first, "anna");
    office.connect(&["laptop"]);
    assert!(office.view().devices().all(|device| device.last_seen == Unknown));
}

#[test]
fn a_connection_displaces_no_record_and_keeps_no_certificate_in_the_lists() {
    let mut office = Office::new();
    let olga = office.pki("olga", 900, None);
    // Another PKI has given olga's serial number to a leaver.
    let certificate = PkiDevice { user: user("leaver"), ..olga };
    office.register(RegistryChange::RevokeInPki { certificate, cause: RevocationCause::Device });
    office.pki("mira", 900, None);
    office.connect(&["olga", "mira"]);
    assert!(office.state.registry().pki_device(olga.serial).unwrap().revocation.is_some());

    office.index.clients.clear();
    assert!(office.view().devices().map(|device| device.user.as_str()).eq(["leaver"]));
}

#[test]
fn a_connection_leaves_the_owner_of_a_profile_file_to_its_first_download() {
    let mut office = Office::new();
    office.pki("client1", 900, None);
    office.clients.last_listed.insert("client1".to_owned(), day(0));
    let changes = office.view().unrecorded_sightings(&office.state, true);
    assert_matches!(changes[..], [RegistryChange::Seen { device: None, .. }], "{changes:?}");
}

#[test]
fn writes_once_a_day_for_each_device_and_nothing_for_strangers() {
    let mut office = Office::new();
    office.connect(&[]);
    let laptop = office.issue("alice", 900).common_name(&user("alice"));
    office.pki("mira", 900, None);
    for hour in 0..72 {
        office.now = day(0).plus(hour * 3_600);
        let writes = office.connect(&[&laptop, "mira", "stranger"]);
        assert_eq!(writes, if hour % 24 == 0 { 2 } else { 0 }, "{hour}");
    }
}

#[test]
fn calls_a_user_idle_only_with_evidence() {
    let idle = |office: &Office| -> Vec<String> {
        let people = office.view();
        let idle = people.users().filter(|person| people.is_idle(person, 90 * 86_400));
        idle.map(|person| person.name.to_string()).collect()
    };
    let mut office = Office::new();
    for name in ["active", "gone", "unseen"] {
        office.issue(name, 900);
    }
    office.now = day(10);
    office.connect(&["active", "gone"]);
    office.now = day(99);
    office.issue("new", 900);
    office.connect(&["active"]);
    office.connect(&[]);
    assert_eq!(idle(&office), [""; 0], "jeton has watched for only 89 days");

    office.now = day(101);
    assert_eq!(idle(&office), ["gone", "unseen"]);

    office.now = day(300);
    office.clients = ClientNames::default();
    assert_eq!(idle(&office), [""; 0], "the server no longer reports");
}

/// Otherwise "last seen" stands still once a user has a second device.
#[test]
fn drops_a_saved_time_that_can_no_longer_advance() {
    let mut office = Office::new();
    let laptop = office.issue("alice", 900);
    for (today, expected) in [(0, Some(day(0))), (100, None)] {
        office.now = day(today);
        office.connect(&["alice"]);
        let record = office.state.downloads().get(laptop).unwrap();
        let time = download_last_seen(record, &office.state, &office.clients, Some(day(0)), true);
        assert_eq!(time, expected);
    }
}

#[test]
fn knows_which_users_may_be_listed_under_their_own_name() {
    for (has_plain_names, expected) in [(false, [false, true, false]), (true, [true, true, false])]
    {
        let mut office = Office::new();
        office.has_plain_names = has_plain_names;
        office.issue("alice", 900);
        // The tunnel of an expired certificate can last.
        office.pki("mira", 1, None);
        office.now = day(2);
        let people = office.view();
        let found = ["alice", "mira", "noor"].map(|name| people.has_plain_certificate(&user(name)));
        assert_eq!(found, expected);
    }
}
