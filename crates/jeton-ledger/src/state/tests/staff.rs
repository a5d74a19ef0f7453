//! State version 9: the memory of the staff job, and the links without an entry among the facts.

use super::*;
use crate::{
    EmailOutcome, EmailUpdate, LinkFacts, LinkNetwork, RefusedStaffList, StaffDoubt, StaffFinding,
    StaffInvitation, StaffNews, StaffStanding, StaffUpdate,
};

fn recording(number: u8, facts: LinkFacts) -> RegistryChange {
    let (record, note) = (link(number), Note::default());
    RegistryChange::RecordLinkWithFacts { record, note, renews: None, facts }
}

fn invitation(number: u8) -> RegistryChange {
    recording(number, LinkFacts { network: None, is_from_run: true })
}

fn email(number: u8, outcome: EmailOutcome) -> RegistryChange {
    let (token, to) = (link(number).token, "alice@example.com".parse().unwrap());
    RegistryChange::RecordEmail(EmailUpdate {
        token,
        to,
        outcome,
        problem: Note::default(),
        language: None,
    })
}

fn found(user: &str, standing: StaffStanding, news: Vec<StaffNews>) -> StaffUpdate {
    let finding = Some(StaffFinding { standing, leaves: Some(day(9)), words: "words".to_owned() });
    StaffUpdate { user: name(user), finding, invitation: None, news }
}

#[test]
fn an_unblock_forgets_the_mark_of_the_staff_list_only_from_version_9_on() {
    for (version, is_blocked, stays_marked) in [
        (StateVersion::FACTS, true, true),
        (StateVersion::STAFF, true, false),
        (StateVersion::STAFF, false, true),
    ] {
        let mut ledger = TestLedger::with_version(version);
        ledger.register(RegistryChange::OnStaffList(vec![alice()]));
        if is_blocked {
            ledger.change_access(AccessChange::Block { user: alice(), at: START });
        }
        ledger.change_access(AccessChange::Unblock(alice()));
        assert_eq!(ledger.state.user_facts(&alice()).was_on_staff_list, stays_marked, "{version}");
        assert_eq!(ledger.state.staff().record(&alice()).unblocked_at.is_none(), stays_marked);
    }
}

#[test]
fn the_first_of_two_invitations_counts_until_its_email_has_failed() {
    let mut ledger = TestLedger::with_version(StateVersion::STAFF);
    let may_invite = |ledger: &TestLedger| {
        [1, 2].map(|number| ledger.state.staff().may_invite(&alice(), link(number).token))
    };
    ledger.register(invitation(1));
    ledger.register(invitation(2));
    ledger.register(email(2, EmailOutcome::Failed));
    assert_eq!(may_invite(&ledger), [true, false]);
    ledger.register(email(1, EmailOutcome::Failed));
    assert_eq!(may_invite(&ledger), [true, true]);

    ledger.register(invitation(2));
    ledger.register(email(2, EmailOutcome::Sent));
    assert_eq!(may_invite(&ledger), [false, false]);
    assert!(ledger.state.staff().news().eq([(&alice(), &StaffNews::Invited)]));
}

#[test]
fn a_link_from_an_administrator_settles_a_failed_invitation() {
    let mut ledger = TestLedger::with_version(StateVersion::STAFF);
    let uninvited = StaffStanding::Undone(StaffDoubt::Uninvited);
    ledger.register(RegistryChange::StaffFound(vec![found("alice", uninvited, Vec::new())]));
    assert_eq!(ledger.state.known_users().count(), 0);
    ledger.register(recording(1, LinkFacts::default()));
    let record = ledger.state.staff().record(&alice());
    assert_eq!(
        (record.standing(), record.invitation),
        (Some(StaffStanding::Listed), StaffInvitation::Given)
    );
}

#[test]
fn only_a_limit_or_an_unknown_network_has_an_entry_after_the_upgrade_and_the_answers_stay() {
    let network = "10.0.0.0/8".parse().unwrap();
    let record_three = |ledger: &mut TestLedger, first: u8| {
        ledger.register(recording(first, LinkFacts::default()));
        ledger.register(recording(
            first + 1,
            LinkFacts { network: Some(network), is_from_run: false },
        ));
        ledger.record(link(first + 2), "", None);
    };
    let mut ledger = TestLedger::with_version(StateVersion::FACTS);
    record_three(&mut ledger, 1);
    ledger.apply(Command::Upgrade(StateVersion::SPARSE_LINK_FACTS));
    record_three(&mut ledger, 4);
    // The ledger learns of this link only from its use.
    ledger.download(link(7)).unwrap();

    let (any, only, unknown) = (LinkNetwork::Any, LinkNetwork::Only(network), LinkNetwork::Unknown);
    let links = (1..=7).map(|number| ledger.state.token(link(number).token).unwrap());
    let networks = Vec::from_iter(links.map(|link| ledger.state.link_network(&link)));
    assert_eq!(networks, [any, only, unknown, any, only, unknown, unknown]);
    let parts = &ledger.state.parts;
    assert_eq!((parts.link_facts.links.len(), parts.unknown_networks.len()), (2, 2));
}

#[test]
fn commands_and_snapshots_of_version_9_keep_their_bytes_and_a_restore_keeps_the_findings() {
    let mut ledger = TestLedger::new();
    let words = || "words".to_owned();
    let news = vec![
        StaffNews::Blocked,
        StaffNews::Leaves(day(9)),
        StaffNews::Stays,
        StaffNews::Missing,
        StaffNews::Returned,
        StaffNews::Kept(words()),
        StaffNews::Differs(words()),
    ];
    let doubts = [
        StaffDoubt::Unclear,
        StaffDoubt::Missing,
        StaffDoubt::NeverListed,
        StaffDoubt::Unblocked,
        StaffDoubt::Back,
        StaffDoubt::Withdrawn(day(3)),
        StaffDoubt::Uninvited,
    ];
    let standings = [
        StaffStanding::Listed,
        StaffStanding::OtherName,
        StaffStanding::EarlierDay(day(2)),
        StaffStanding::Kept,
        StaffStanding::Unlisted,
        StaffStanding::Missing(START),
        StaffStanding::Left,
        StaffStanding::PastDate,
        StaffStanding::Gone,
        StaffStanding::BlockedEarly,
    ];
    let all = standings.into_iter().chain(doubts.map(StaffStanding::Undone));
    let mut updates = Vec::from_iter(
        all.zip(0..).map(|(it, number)| found(&format!("u{number}"), it, Vec::new())),
    );
    updates.push(StaffUpdate {
        invitation: Some(StaffInvitation::Used),
        ..found("bob", StaffStanding::Left, news)
    });

    let changes = [
        RegistryChange::StaffSucceeded,
        RegistryChange::StaffFound(updates),
        invitation(1),
        email(1, EmailOutcome::Sent),
        RegistryChange::StaffRefused(RefusedStaffList { cause: words(), remedy: words() }),
    ];
    let mut commands = vec![Command::Upgrade(StateVersion::STAFF)];
    commands.extend(
        changes.map(|change| Command::Register { request_id: ledger.request_id(), change }),
    );
    commands.push(Command::Record { record: link(2), note: Note::default() });

    let stored = TestLedger::assert_stored_as("state-version-9", commands);
    assert_eq!(stored.staff().succeeded_at(), Some(START));
    assert_eq!(stored.staff().record(&alice()).invitation, StaffInvitation::Given);
    let restored = stored.with_new_birth(day(1));
    let staff = restored.staff();
    assert_eq!((staff.succeeded_at(), staff.refusal()), (None, None));
    assert_eq!((staff.records().count(), staff.news().count()), (18, 8));
    let invitations = [alice(), name("bob")].map(|user| staff.record(&user).invitation);
    assert_eq!(invitations, [StaffInvitation::Lacking, StaffInvitation::Used]);
}
