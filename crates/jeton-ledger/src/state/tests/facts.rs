//! Network limits, the facts about users, expected owners, and the bytes of version 8.

use super::owners::key;
use super::*;
use crate::{AccountHash, Assignment, EmailOutcome, LinkFacts, LinkNetwork, TokenUse, UserFacts};

fn account() -> AccountHash {
    AccountHash::new("issuer", "subject")
}

fn record(number: u8, network: Option<&str>, renews: Option<DeviceRef>) -> RegistryChange {
    let network = network.map(|text| text.parse().unwrap());
    let (record, note) = (link(number), Note::default());
    let facts = LinkFacts { network, is_from_run: renews.is_some() };
    RegistryChange::RecordLinkWithFacts { record, note, renews, facts }
}

fn set_login(account: AccountHash) -> RegistryChange {
    RegistryChange::SetLogin { account, user: alice(), login: name("asommer") }
}

fn assignment(user: &str) -> Assignment {
    Assignment { key: key(1), not_after: day(100), from: alice(), user: name(user) }
}

fn change_owner(user: &str, expected: Option<&str>) -> RegistryChange {
    RegistryChange::ChangeOwner { assignment: assignment(user), expected: expected.map(name) }
}

fn each_new_change() -> [RegistryChange; 6] {
    [
        record(1, Some("10.0.0.0/8"), None),
        record(2, None, Some(DeviceRef::Pki(pki_device(1)))),
        change_owner("anna", None),
        set_login(account()),
        RegistryChange::OnStaffList(vec![alice(), name("bob")]),
        RegistryChange::SetLastDayFromTable { user: alice(), until: day(50) },
    ]
}

fn with_account(version: StateVersion) -> TestLedger {
    let mut ledger = TestLedger::with_version(version);
    ledger.register(RegistryChange::BindAccount {
        account: account(),
        user: alice(),
        may_adopt: true,
    });
    ledger
}

fn unused_link() -> TokenUse {
    TokenUse { record: link(1), used: 0, note: Note::default() }
}

#[test]
fn version_7_ignores_the_changes_of_version_8() {
    let mut ledger = with_account(StateVersion::OWNERS);
    let before = snapshot::encode(&ledger.state);
    each_new_change().into_iter().for_each(|change| ledger.register(change));
    assert_eq!(snapshot::encode(&ledger.state), before);
}

#[test]
fn the_network_limit_of_an_invitation_outlives_its_link() {
    let only = LinkNetwork::Only("10.0.0.0/8".parse().unwrap());
    for (network, expected) in [(Some("10.0.0.0/8"), only), (None, LinkNetwork::Any)] {
        let mut ledger = TestLedger::with_version(StateVersion::FACTS);
        ledger.register(record(1, network, None));
        ledger.register(emails::email(EmailOutcome::Sent, None));
        let unknown = LinkNetwork::Unknown;
        for (today, limits) in [(1, [expected; 2]), (33, [unknown, expected]), (93, [unknown; 2])] {
            ledger.run_until(day(today));
            let state = &ledger.state;
            let found = [state.link_network(&unused_link()), state.invitation_network(&alice())];
            assert_eq!(found, limits, "day {today}");
        }
    }
}

#[test]
fn an_invitation_does_not_inherit_the_network_limit_of_an_earlier_one() {
    let mut ledger = TestLedger::with_version(StateVersion::FACTS);
    ledger.register(record(1, None, None));
    ledger.register(RegistryChange::InvitationExpired(link(1).token));
    ledger.record(link(2), "", None);
    ledger.register(RegistryChange::InvitationExpired(link(2).token));
    assert_eq!(ledger.state.invitation_network(&alice()), LinkNetwork::Unknown);
}

#[test]
fn the_failed_email_of_an_invitation_outlives_its_link_until_another_is_sent() {
    let mut ledger = TestLedger::with_version(StateVersion::FACTS);
    ledger.register(record(1, None, None));
    ledger.register(emails::email(EmailOutcome::Failed, None));
    ledger.register(RegistryChange::InvitationExpired(link(1).token));
    let mut resent = TestLedger { state: ledger.state.clone(), requests: 100 };
    resent.register(emails::email(EmailOutcome::Sent, None));
    assert_eq!(resent.state.failed_invitation(&alice()), None);

    for (today, is_kept) in [(33, true), (93, false)] {
        ledger.run_until(day(today));
        assert_eq!(ledger.state.failed_invitation(&alice()).is_some(), is_kept, "day {today}");
    }
}

#[test]
fn an_unsent_link_is_kept_for_90_days_after_its_expiry_from_version_9_on() {
    for (version, kept) in [(StateVersion::FACTS, 0), (StateVersion::UNSENT_LINKS, 1)] {
        let mut ledger = TestLedger::with_version(version);
        ledger.register(record(1, None, Some(DeviceRef::Pki(pki_device(1)))));
        ledger.register(emails::email(EmailOutcome::Failed, None));
        for (today, expected) in [(119, kept), (123, 0)] {
            ledger.run_until(day(today));
            assert_eq!(ledger.state.unsent_links(&alice()).count(), expected, "day {today}");
        }
    }
}

#[test]
fn an_emailed_renewal_link_is_no_invitation() {
    for (version, is_invited) in [(StateVersion::OWNERS, true), (StateVersion::FACTS, false)] {
        let mut ledger = TestLedger::with_version(version);
        ledger.record(link(1), "", Some(DeviceRef::Pki(pki_device(1))));
        ledger.register(emails::email(EmailOutcome::Sent, None));
        assert_eq!(ledger.settings().invited_at.is_some(), is_invited, "{version}");
    }
}

#[test]
fn a_certificate_takes_its_last_connection_away_from_its_former_owner() {
    for (version, later, expected) in [
        (StateVersion::OWNERS, None, Some(START)),
        (StateVersion::FACTS, None, None),
        (StateVersion::FACTS, Some(day(1)), Some(day(1))),
    ] {
        let mut ledger = TestLedger::with_version(version);
        let device = Some(DeviceRef::Pki(pki_device(1)));
        ledger.register(RegistryChange::Seen { user: alice(), device, at: START });
        if let Some(at) = later {
            ledger.register(RegistryChange::Seen { user: alice(), device: None, at });
        }
        ledger.register(RegistryChange::SetOwner(assignment("anna")));
        assert_eq!(ledger.settings().last_seen, expected, "{version} {later:?}");
    }
}

#[test]
fn an_owner_changes_only_from_the_expected_one() {
    let mut ledger = TestLedger::with_version(StateVersion::FACTS);
    for (user, expected, owner) in [
        ("anna", Some("bert"), None),
        ("anna", None, Some("anna")),
        ("bert", None, Some("anna")),
        ("bert", Some("carl"), Some("anna")),
        ("bert", Some("anna"), Some("bert")),
    ] {
        ledger.register(change_owner(user, expected));
        assert_eq!(ledger.state.owners().get(&key(1)).cloned(), owner.map(name));
    }
}

#[test]
fn a_login_belongs_to_the_bound_account() {
    let mut ledger = with_account(StateVersion::FACTS);
    for (change, expected) in [
        (set_login(AccountHash::new("issuer", "other")), None),
        (set_login(account()), Some("asommer")),
        (RegistryChange::UnbindAccount(alice()), None),
        (set_login(account()), None),
    ] {
        ledger.register(change);
        assert_eq!(ledger.state.user_facts(&alice()).login, expected.map(name));
    }
}

#[test]
fn setting_a_last_day_by_hand_ends_its_origin_even_for_the_same_day() {
    for until in [Some(day(50)), Some(day(60)), None] {
        let mut ledger = TestLedger::with_version(StateVersion::FACTS);
        ledger.register(RegistryChange::SetLastDayFromTable { user: alice(), until: day(50) });
        assert!(ledger.state.user_facts(&alice()).is_last_day_from_table);
        ledger.register(RegistryChange::SetLastDay { user: alice(), until });
        assert_eq!(ledger.state.parts.user_facts.len(), 0);
    }
}

#[test]
fn the_staff_list_makes_no_name_a_user() {
    let mut ledger = TestLedger::with_version(StateVersion::FACTS);
    ledger.register(RegistryChange::OnStaffList(vec![alice()]));
    assert!(ledger.state.user_facts(&alice()).was_on_staff_list);
    assert_eq!(ledger.state.known_users().count(), 0);
}

#[test]
fn commands_and_snapshots_of_version_8_keep_their_bytes_and_a_restore_keeps_the_facts() {
    let mut ledger = TestLedger::new();
    let binding =
        RegistryChange::BindAccount { account: account(), user: alice(), may_adopt: true };
    let changes = [binding].into_iter().chain(each_new_change());
    let mut commands = vec![Command::Upgrade(StateVersion::FACTS)];
    for change in changes.chain([emails::email(EmailOutcome::Failed, None)]) {
        commands.push(Command::Register { request_id: ledger.request_id(), change });
    }
    let issuance = ledger.issuance(link(2));
    commands.push(Command::SpendOnDevice(DeviceSpend::Issued { issuance, origin: origin() }));
    let change = RegistryChange::InvitationExpired(link(1).token);
    commands.push(Command::Register { request_id: ledger.request_id(), change });

    let restored = TestLedger::assert_stored_as("state-version-8", commands).with_new_birth(day(1));
    let login = Some(name("asommer"));
    let facts = UserFacts { login, was_on_staff_list: true, is_last_day_from_table: true };
    assert_eq!(*restored.user_facts(&alice()), facts);
    assert_eq!(restored.invitation_network(&alice()).limit(), "10.0.0.0/8".parse().ok());
    assert_eq!(restored.link_network(&unused_link()), LinkNetwork::Unknown, "the link has ended");
    assert!(restored.failed_invitation(&alice()).is_some());
    let new = DeviceId::Jeton(DownloadId { token: link(2).token, number: 1 });
    assert!(restored.successions().successors(DeviceId::Pki(pki_device(1).serial)).eq([new]));
}
