//! The records of nodes, the step from state version 5 to 6, and the bytes of version 6.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use super::*;
use crate::MemberTraits;

fn ids(numbers: impl IntoIterator<Item = u64>) -> BTreeSet<NodeId> {
    numbers.into_iter().map(NodeId).collect()
}

fn admit(node: u64, traits: MemberTraits) -> Command {
    Command::Admit { node: NodeId(node), traits }
}

fn each_new_command() -> Vec<Command> {
    let mut ledger = TestLedger::new();
    let changes = [
        RegistryChange::InvitationExpired(link(1).token),
        RegistryChange::SetHostsVpn { node: NodeId(1), hosts_vpn: false },
        RegistryChange::StartPlainNames(NodeId(1)),
        RegistryChange::EndPlainNames { node: NodeId(2), at: START },
    ];
    let changes =
        changes.map(|change| Command::Register { request_id: ledger.request_id(), change });
    let ephemeral = [3, 4].map(|node| admit(node, MemberTraits::EPHEMERAL));
    changes.into_iter().chain([admit(2, MemberTraits::UNKNOWN)]).chain(ephemeral).collect()
}

#[test]
fn version_5_ignores_the_new_commands() {
    let mut ledger = TestLedger::new();
    ledger.apply(Command::Record { record: link(1), note: Note::default() });
    let before = snapshot::encode(&ledger.state);
    ledger.state.apply(&Entry { timestamp: START, commands: each_new_command() });
    assert_eq!(snapshot::encode(&ledger.state), before);
    assert_eq!(*ledger.state.nodes(), Default::default());
}

#[test]
fn the_upgrade_removes_the_placeholder_address_and_keeps_the_invitation() {
    for (address, is_kept) in [("no-address@jeton.invalid", false), ("a@example.com", true)] {
        let mut ledger = TestLedger::new();
        ledger.record(link(1), "", None);
        let to = address.parse().unwrap();
        ledger.register(RegistryChange::LinkMailed { token: link(1).token, to });
        ledger.apply(Command::Upgrade(StateVersion::REGISTRY));
        assert!(ledger.settings().email.is_some());

        ledger.apply(Command::Upgrade(StateVersion::INVITATIONS));
        let UserSettings { email, invited_at, .. } = ledger.settings();
        assert_eq!((email.is_some(), invited_at), (is_kept, Some(START)));
    }
}

#[test]
fn a_report_changes_only_a_persistent_node_and_outlasts_a_repeated_admission() {
    for (traits, hosts_vpn) in [(MemberTraits::UNKNOWN, false), (MemberTraits::EPHEMERAL, true)] {
        let mut ledger = TestLedger::with_version(StateVersion::NODES);
        ledger.apply(admit(2, traits));
        ledger.register(RegistryChange::SetHostsVpn { node: NodeId(2), hosts_vpn });
        ledger.apply(admit(2, MemberTraits::UNKNOWN));
        let expected = MemberTraits { hosts_vpn: false, ..traits };
        assert_eq!(ledger.state.nodes().traits(NodeId(2)), Some(expected));
    }
}

#[test]
fn remembers_the_last_64_ephemeral_members_and_no_node_that_was_never_added() {
    let mut ledger = TestLedger::with_version(StateVersion::NODES);
    for node in 1..=101 {
        ledger.apply(admit(node, MemberTraits::EPHEMERAL));
    }
    ledger.state.change_members(&ids(0..=100), &ids([0, 1]));
    let remembered: BTreeSet<_> = ledger.state.nodes().ephemeral().collect();
    assert_eq!(remembered, ids((37..=100).chain([1])));
}

#[test]
fn plain_names_end_when_the_last_node_stops_using_them_or_is_gone() {
    let mut ledger = TestLedger::with_version(StateVersion::NODES);
    assert_eq!(ledger.state.nodes().plain_names_until(day(9)), None);
    for node in ids([1, 2]) {
        ledger.register(RegistryChange::StartPlainNames(node));
    }
    ledger.register(RegistryChange::EndPlainNames { node: NodeId(1), at: START });
    assert_eq!(ledger.state.nodes().plain_names_until(day(9)), Some(day(9)));

    let restored = ledger.state.clone().with_new_birth(day(2));
    assert_eq!(restored.nodes().plain_names_until(day(9)), Some(day(2)));

    ledger.run_until(day(1));
    ledger.state.change_members(&ids([1, 2]), &ids([1]));
    assert_eq!(ledger.state.nodes().plain_names_until(day(9)), Some(day(1)));
}

#[test]
fn commands_and_snapshots_of_version_6_keep_their_bytes() {
    let record = Command::Record { record: link(1), note: Note::default() };
    let mut commands = vec![Command::Upgrade(StateVersion::NODES), record];
    commands.extend(each_new_command());
    let entry = Entry { timestamp: START, commands };
    let mut state = State::new(START);
    state.apply(&entry);
    state.change_members(&ids(1..=4), &ids(1..=3));

    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/data/state-version-6");
    let [stored_entry, stored] =
        ["entry", "snapshot"].map(|extension| fs::read(path.with_extension(extension)).unwrap());
    assert_eq!(postcard::from_bytes(&stored_entry), Ok(entry));
    assert_eq!(snapshot::encode(&state), stored);
    assert_eq!(snapshot::decode(&stored).unwrap().nodes(), state.nodes());
}
