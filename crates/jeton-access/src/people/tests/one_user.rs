//! A view of some users says about them what the view of all users says.

use jeton_api::json::connections::Tunnel;
use jeton_api::names::{NameQuestion, NameSource};
use jeton_core::token::UserName;
use jeton_ledger::{AccessChange, Command, DeviceRef, RegistryChange, RequestId, RevocationCause};
use jeton_openvpn::pki::RenewedRoot;
use jeton_openvpn::server::TunnelNames;

use crate::access::decide::owners::possible_owners;
use crate::access::decide::survey::{TunnelScope, TunnelSurvey};
use crate::people::connections::ServerTunnels;
use crate::people::evidence::LOOKUPS_MAX;
use crate::people::test_support::{Office, day, user};
use crate::people::{People, ViewOf, ViewScope};

/// The users of [`STEPS`], and names that no user has.
const NAMES: [&str; 19] = [
    "mira",
    "Mira",
    "mira@a.test",
    "mira@b.test",
    "mira-laptop",
    "rnira",
    "m.keller",
    "keller@a.test",
    "j\u{fc}rgen",
    "juergen",
    "j?rgen",
    "olga",
    "invited",
    "permitted",
    "only-in-the-ledger",
    "former",
    "unknown",
    "MIRA",
    "olga-phone",
];

/// The logins that a server lists.
const LOGINS: [&str; 6] =
    ["CORP\\Olga", "MIRA", "m.keller@c.test", "o.berg@a.test", "JUERGEN", "stranger"];

/// Each kind of change that brings a name or a row into a source, or takes one out.
const STEPS: [fn(&mut Office); 12] = [
    |office| {
        for name in ["mira", "mira", "Mira", "mira@a.test", "olga", "j\u{fc}rgen"] {
            office.issue(name, 100);
        }
    },
    |office| {
        for name in ["mira@b.test", "mira-laptop", "rnira", "olga", "j?rgen", "mira"] {
            office.pki(name, 20, None);
        }
        office.pki("former", 100, Some(0));
    },
    |office| {
        let older = office.index.clients.iter().map(|one| (one.certificate.serial, None));
        let older_clients = older.rev().collect();
        office.index.renewed_root = Some(RenewedRoot { fingerprint: String::new(), older_clients });
    },
    |office| {
        let renews = Some(DeviceRef::Jeton(office.issue("olga", 10)));
        office.link("olga", renews);
        for name in ["invited", "juergen", "keller@a.test"] {
            office.link(name, None);
        }
    },
    |office| office.apply(Command::Permit { user: user("permitted"), autologin: true }),
    |office| set_address(office, "m.keller", "keller@a.test"),
    |office| set_address(office, "olga", "o.berg@a.test"),
    |office| {
        let certificate = office.pki("only-in-the-ledger", 100, None);
        office.index.clients.pop();
        let cause = RevocationCause::Device;
        office.register(RegistryChange::RevokeInPki { certificate, cause });
    },
    |office| {
        let device = office.issue("mira", 50).common_name(&user("mira"));
        office.clients.last_listed.extend(LOGINS.map(|login| (login.to_owned(), office.now)));
        office.clients.connected = Some([device, LOGINS[3].to_owned()].into());
    },
    |office| {
        let change = AccessChange::Block { user: user("mira"), at: office.now };
        office.apply(Command::ChangeAccess { request_id: RequestId([9; 16]), change });
    },
    |office| set_address(office, "m.keller", "mira@a.test"),
    |office| {
        office.now = day(5);
        office.connect(&["olga"]);
    },
];

fn set_address(office: &mut Office, name: &str, address: &str) {
    let email = Some(address.parse().unwrap());
    office.register(RegistryChange::SetEmail { user: user(name), email });
}

/// Returns all that a view says about one user and about the related users.
fn facts(people: &People, name: &UserName) -> String {
    let index = people.name_index();
    let related = index.find(name.as_str()).into_iter().map(|other| {
        let person = people.user(other.user).unwrap();
        (other, person.devices.len(), person.links.len(), person.has_access(people.now))
    });
    format!("{:#?}", (people.user(name), Vec::from_iter(related), people.watched_since))
}

#[test]
fn the_view_of_one_user_has_her_row_and_her_related_names_after_each_change() {
    let mut office = Office::new();
    for (step, change) in STEPS.into_iter().enumerate() {
        change(&mut office);
        for scope in [ViewScope::Devices, ViewScope::Everything] {
            let own = NAMES.map(|name| office.view_of(scope, &ViewOf::users([&user(name)])));
            let all = office.view_of(scope, &ViewOf::All);
            for (name, own) in NAMES.map(user).iter().zip(&own) {
                assert_eq!(facts(own, name), facts(&all, name), "{name}, {scope:?}, step {step}");
            }
        }
    }
}

#[test]
fn the_view_of_a_user_with_most_of_the_links_has_only_hers_and_in_their_order() {
    let mut office = Office::new();
    office.link("olga", None);
    for number in (0..=LOOKUPS_MAX).rev() {
        office.link_for("mira", None, 3_600 + number as u64);
    }
    let own = office.view_of(ViewScope::Everything, &ViewOf::users([&user("mira")]));
    let all = office.view_of(ViewScope::Everything, &ViewOf::All);
    assert_eq!(own.user(&user("mira")).unwrap().links.len(), LOOKUPS_MAX + 1);
    assert_eq!(facts(&own, &user("mira")), facts(&all, &user("mira")));
    assert!(own.user(&user("olga")).is_none());
}

#[test]
fn a_name_resolves_in_its_own_view_as_among_all_users() {
    let mut office = Office::new();
    let others =
        ["mria", "olga,", "Olga <olga>", "permited", "o.breg@a.test", "only-in-the-legder"];
    for (step, change) in STEPS.into_iter().enumerate() {
        change(&mut office);
        for name in NAMES.into_iter().chain(others).map(user) {
            let of = ViewOf::users([&name]).and_near(std::slice::from_ref(&name));
            let own = office.view_of(ViewScope::Everything, &of).known_users();
            let all = office.view_of(ViewScope::Everything, &ViewOf::All).known_users();
            for source in NameSource::ALL {
                for question in [NameQuestion::to_end(source), NameQuestion::to_give(source)] {
                    let expected = all.resolve(&name, question);
                    assert_eq!(own.resolve(&name, question), expected, "step {step}");
                }
            }
        }
    }
}

#[test]
fn each_name_of_a_device_finds_the_same_row_as_among_all_users() {
    let mut office = Office::new();
    STEPS.into_iter().for_each(|change| change(&mut office));
    let all = office.view();
    let names = all.devices().flat_map(|device| [device.name(), device.serial()]);
    for text in names.chain(NAMES.map(str::to_owned)) {
        let own = office.view_of(ViewScope::Everything, &ViewOf::device(&text));
        let found = |people: &People| format!("{:?}", people.find_device(&text));
        assert_eq!(found(&own), found(&all), "{text}");
    }
}

#[test]
fn a_view_of_the_possible_owners_attributes_each_tunnel_as_the_view_of_all_does() {
    let mut office = Office::new();
    STEPS.into_iter().for_each(|change| change(&mut office));
    let all = office.view();
    let devices: Vec<_> = all.devices().map(|device| device.name()).collect();

    for name in NAMES.into_iter().chain(LOGINS).chain(devices.iter().map(String::as_str)) {
        for (naming, name, login) in [
            (TunnelNames::CommonName, name.to_owned(), None),
            (TunnelNames::CommonName, "olga".to_owned(), Some(name.to_owned())),
            (TunnelNames::Login, name.to_owned(), None),
            (TunnelNames::OtherFields, format!("Sales_{name}"), None),
        ] {
            let tunnels = Some([Tunnel { name: Some(name), login, ..Tunnel::default() }].into());
            let lists = [ServerTunnels { naming, tunnels, ..ServerTunnels::default() }];
            let judged = |people: &People| {
                let survey = TunnelSurvey::new(people, &lists);
                let claims = NAMES.map(|name| {
                    let claimed = survey.claimed(&TunnelScope::all_of(user(name)));
                    claimed.first().map(|(_, claim)| format!("{claim:?}"))
                });
                (survey.intruders().len(), claims)
            };
            let owners = office.view_of(ViewScope::Everything, &possible_owners(&lists));
            assert_eq!(judged(&owners), judged(&all), "{lists:?}");
        }
    }
}

#[test]
fn the_view_of_one_user_has_no_stranger_while_the_tables_grow() {
    let mut office = Office::new();
    for number in 0..300 {
        let name = format!("staff-{number}");
        office.issue(&name, 100);
        office.pki(&name, 100, None);
        set_address(&mut office, &name, "help-desk@a.test");

        let people = office.view_of(ViewScope::Everything, &ViewOf::users([&user(&name)]));
        let rows = people.users().map(|it| (it.name.as_str(), it.devices.len(), it.links.len()));
        assert_eq!(Vec::from_iter(rows), [(name.as_str(), 2, 1)]);
    }
}

#[test]
fn only_the_view_for_a_verdict_has_the_certificates_that_contain_the_name() {
    let mut office = Office::new();
    for name in ["mira", "iphone_mira", "iphone_olga", "kasimira", "MiraPhone"] {
        office.pki(name, 100, None);
    }
    let certificate = office.pki("only-in-the-ledger-mira", 100, None);
    office.index.clients.pop();
    office.register(RegistryChange::RevokeInPki { certificate, cause: RevocationCause::Device });

    let mira = [user("mira")];
    for (of, expected) in [
        (ViewOf::users(&mira), &["mira"][..]),
        (ViewOf::judged(&mira), &["MiraPhone", "iphone_mira", "mira", "only-in-the-ledger-mira"]),
    ] {
        let people = office.view_of(ViewScope::Everything, &of);
        assert_eq!(Vec::from_iter(people.users().map(|it| it.name.as_str())), expected);
    }
}
