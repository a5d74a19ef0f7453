//! Bindings of accounts, and the limits of devices that users add themselves.

use super::*;
use crate::{AccountHash, BindingRefusal, DownloadRule, IndexGap, Revocation, SignInLimits};

fn account(subject: &str) -> AccountHash {
    AccountHash::new("https://login.example.com", subject)
}

/// Returns a ledger that knows nothing but the binding of account 1 to alice.
fn bound_ledger() -> TestLedger {
    let mut ledger = TestLedger::new();
    let account = account("1");
    ledger.register(RegistryChange::BindAccount { account, user: alice(), may_adopt: false });
    ledger
}

/// Records a link that replaces `old`, with a limit of one device and three days.
fn offer_replacement(ledger: &mut TestLedger, record: TokenRecord, old: DownloadId) {
    ledger.register(RegistryChange::RecordLink {
        record,
        note: Note::default(),
        renews: Some(DeviceRef::Jeton(old)),
        limits: Some(SignInLimits { devices: 1, certificate_days: 3.try_into().unwrap() }),
    });
}

fn is_revoked(ledger: &TestLedger, device: DownloadId) -> bool {
    ledger.state.downloads().get(device).unwrap().ended_at.is_some()
}

#[test]
fn an_account_takes_only_a_free_name() {
    let mut ledger = TestLedger::new();
    ledger.record(TokenRecord { user: name("Mira"), ..link(1) }, "", None);
    ledger.change_access(AccessChange::Block { user: name("Eve"), at: START });

    for (subject, user, may_adopt, expected) in [
        ("1", "alice", false, Ok(())),
        ("1", "alice", false, Ok(())),
        ("1", "bob", true, Err(BindingRefusal::AccountBound)),
        ("2", "Alice", true, Err(BindingRefusal::NameBound)),
        ("2", "eve", true, Err(BindingRefusal::Blocked)),
        ("2", "mira", false, Err(BindingRefusal::NameKnown)),
        ("2", "mira", true, Ok(())),
    ] {
        let account = account(subject);
        assert_eq!(ledger.state.check_binding(account, &name(user), may_adopt), expected, "{user}");
        ledger.register(RegistryChange::BindAccount { account, user: name(user), may_adopt });
        let is_bound = ledger.state.registry().user_with_account(account) == Some(&name(user));
        assert_eq!(is_bound, expected.is_ok(), "{user}");
    }

    ledger.register(RegistryChange::UnbindAccount(alice()));
    assert_eq!(ledger.state.registry().user_with_account(account("1")), None);
}

#[test]
fn an_unbound_name_is_not_free_again() {
    let mut ledger = bound_ledger();
    for user in ["alice", "alice", "bob"] {
        ledger.register(RegistryChange::UnbindAccount(name(user)));
    }
    ledger.run_until(day(500));

    let check = |user, may_adopt| ledger.state.check_binding(account("2"), &name(user), may_adopt);
    assert_eq!(check("alice", false), Err(BindingRefusal::NameKnown));
    assert_eq!(check("alice", true), Ok(()));
    assert_eq!(check("bob", false), Ok(()));
}

#[test]
fn after_a_restore_new_bindings_wait_until_the_loss_is_acknowledged() {
    let losses: [fn(&mut TestLedger); 3] = [
        |ledger| ledger.state.hold_bindings(),
        |ledger| {
            let gap = IndexGap { from: START, until: START, expires_at: day(9) };
            ledger.change_access(AccessChange::Gap(gap));
        },
        |ledger| {
            let rules = vec![DownloadRule::Token(link(1).token.nonce)];
            ledger.change_access(AccessChange::Adopt {
                rules,
                serials: Vec::new(),
                were_lost: true,
            });
        },
    ];
    for (number, lose) in losses.iter().enumerate() {
        let mut ledger = bound_ledger();
        lose(&mut ledger);
        ledger.run_until(day(500));
        ledger.change_access(AccessChange::Barrier);

        let check =
            |state: &State, may_adopt| state.check_binding(account("2"), &name("bob"), may_adopt);
        assert_eq!(check(&ledger.state, false), Err(BindingRefusal::AfterRestore), "{number}");
        assert_eq!(check(&ledger.state, true), Ok(()), "{number}");
        assert_eq!(ledger.state.check_binding(account("1"), &alice(), false), Ok(()), "{number}");

        ledger.change_access(AccessChange::AcknowledgeLoss);
        assert_eq!(check(&ledger.state, false), Ok(()), "{number}");
    }
}

#[test]
fn a_copy_from_before_version_5_keeps_the_hold_in_its_snapshot() {
    let mut ledger = TestLedger::with_version(StateVersion::ACCESS_CHANGES);
    ledger.state.hold_bindings();
    let stored = snapshot::encode(&ledger.state.with_new_birth(day(1)));
    assert!(snapshot::decode(&stored).unwrap().holds_bindings());
}

#[test]
fn each_end_of_access_ends_a_session() {
    let ends: [fn(&mut TestLedger); 4] = [
        |ledger| ledger.register(RegistryChange::UnbindAccount(alice())),
        |ledger| ledger.register(RegistryChange::SetLastDay { user: alice(), until: Some(day(1)) }),
        |ledger| ledger.change_access(AccessChange::Block { user: name("ALICE"), at: START }),
        |ledger| {
            ledger.change_access(AccessChange::Block { user: alice(), at: START });
            ledger.change_access(AccessChange::Unblock(alice()));
        },
    ];
    let allows =
        |state: &State, subject| state.allows_session(account(subject), &alice(), START, day(1));
    for (number, end) in ends.iter().enumerate() {
        let mut ledger = bound_ledger();
        assert!(allows(&ledger.state, "1") && !allows(&ledger.state, "2"));
        end(&mut ledger);
        assert!(!allows(&ledger.state, "1"), "{number}");
    }
}

#[test]
fn revoking_a_key_revokes_the_sessions_that_it_signed() {
    let mut ledger = TestLedger::new();
    let session = link(1).token;
    assert!(!ledger.state.is_session_revoked(session));
    ledger.apply(Command::Revoke(Revocation::Key(session.key_id)));
    assert!(ledger.state.is_session_revoked(session));
}

#[test]
fn a_replacement_revokes_the_old_device_and_frees_its_place_once() {
    let mut ledger = TestLedger::new();
    let old = ledger.download(link(1)).unwrap();
    offer_replacement(&mut ledger, link(2), old);
    offer_replacement(&mut ledger, link(3), old);
    assert!(!is_revoked(&ledger, old));

    let new = ledger.download(link(2)).unwrap();
    assert!(is_revoked(&ledger, old) && !is_revoked(&ledger, new));
    assert_eq!(ledger.state.downloads().get(new).unwrap().not_after, day(3));
    assert_eq!(ledger.download(link(3)), Err(SpendRefusal::DeviceLimit));
}

#[test]
fn a_replacement_cannot_revoke_the_device_of_another_user() {
    let mut ledger = TestLedger::new();
    let other = ledger.download(TokenRecord { user: name("bob"), ..link(1) }).unwrap();
    offer_replacement(&mut ledger, link(2), other);
    offer_replacement(&mut ledger, link(3), other);

    ledger.download(link(2)).unwrap();
    assert!(!is_revoked(&ledger, other));
    assert_eq!(ledger.download(link(3)), Err(SpendRefusal::DeviceLimit));
}

#[test]
fn an_operators_renewal_link_leaves_the_old_device_valid() {
    let mut ledger = TestLedger::new();
    let old = ledger.download(link(1)).unwrap();
    ledger.record(link(2), "", Some(DeviceRef::Jeton(old)));
    ledger.download(link(2)).unwrap();
    assert!(!is_revoked(&ledger, old));
}

#[test]
fn the_device_limit_counts_valid_certificates_and_a_refusal_spends_no_use() {
    let mut ledger = TestLedger::new();
    let limits = Some(SignInLimits { devices: 2, certificate_days: 3.try_into().unwrap() });
    for record in (1..=3).map(link) {
        ledger.register(RegistryChange::RecordLink {
            record,
            note: Note::default(),
            renews: None,
            limits,
        });
    }
    ledger.download(TokenRecord { user: name("bob"), ..link(8) }).unwrap();
    let from_operator = ledger.download(link(9)).unwrap();
    let first = ledger.download(link(1)).unwrap();
    assert!(ledger.details(DeviceId::Jeton(first)).is_self_service);
    assert_eq!(ledger.download(link(2)), Err(SpendRefusal::DeviceLimit));

    ledger.apply(Command::EndDownloads(DownloadRule::Token(from_operator.token.nonce)));
    assert_eq!(ledger.download(link(2)).unwrap().number, 1);

    ledger.run_until(day(3).minus(1));
    assert_eq!(ledger.download(link(3)), Err(SpendRefusal::DeviceLimit));
    ledger.run_until(day(3));
    ledger.download(link(3)).unwrap();
}
