//! Owners of older certificates, finished revocations, and the bytes of version 7.

use super::*;
use crate::{Assignment, CertificateKey, RevocationCause};

pub(super) fn key(ca: u8) -> CertificateKey {
    CertificateKey { serial: pki_device(1).serial, digest: [ca; 32] }
}

/// Assigns the certificate `pki_device(1)` of the first CA.
fn assign(from: &str, user: &str) -> RegistryChange {
    let (from, user) = (name(from), name(user));
    RegistryChange::SetOwner(Assignment { key: key(1), not_after: day(100), from, user })
}

fn request(cause: RevocationCause) -> RegistryChange {
    RegistryChange::RevokeInPki { certificate: pki_device(1), cause }
}

impl TestLedger {
    /// Returns the user of `pki_device(1)`, and why it is to be revoked.
    fn pki_record(&self) -> Option<(&str, Option<RevocationCause>)> {
        let record = self.state.registry().pki_device(pki_device(1).serial)?;
        Some((record.certificate.user.as_str(), record.revocation.map(|request| request.cause)))
    }
}

#[test]
fn version_6_ignores_the_new_changes() {
    let mut ledger = TestLedger::with_version(StateVersion::NODES);
    ledger.register(request(RevocationCause::Block));
    let before = snapshot::encode(&ledger.state);
    ledger.register(assign("alice", "anna"));
    ledger.register(RegistryChange::RevokedInPki(pki_device(1)));
    assert_eq!(snapshot::encode(&ledger.state), before);
}

#[test]
fn an_owner_has_the_certificate_of_one_ca_until_long_after_its_expiry() {
    let mut ledger = TestLedger::with_version(StateVersion::OWNERS);
    ledger.register(assign("alice", "anna"));
    let owners = ledger.state.owners();
    assert_eq!([1, 2].map(|ca| owners.get(&key(ca))), [Some(&name("anna")), None]);
    assert_eq!([100, 99].map(|end| owners.of_any_ca(key(1).serial, day(end)).count()), [1, 0]);
    assert!(ledger.state.known_users().any(|user| user == name("anna")));

    for (end, is_kept) in [(499, true), (503, false)] {
        ledger.run_until(day(end));
        assert_eq!(ledger.state.owners().get(&key(1)).is_some(), is_kept, "{end}");
    }
}

#[test]
fn an_assignment_ends_only_the_pending_requests_of_the_former_name() {
    use RevocationCause::{Block, Device};
    for (cause, from, user, expected) in [
        (Block, "alice", "anna", ("anna", None)),
        (Device, "alice", "anna", ("anna", Some(Device))),
        (Block, "alice", "alice", ("alice", Some(Block))),
        // Another PKI has the same serial number.
        (Block, "bob", "anna", ("alice", Some(Block))),
    ] {
        let mut ledger = TestLedger::with_version(StateVersion::OWNERS);
        ledger.register(request(cause));
        ledger.register(assign(from, user));
        assert_eq!(ledger.pki_record(), Some(expected), "{cause:?} {from} {user}");
    }
}

#[test]
fn an_assignment_to_a_user_who_must_be_out_is_a_revocation() {
    let mut ledger = TestLedger::with_version(StateVersion::OWNERS);
    let (user, until) = (name("guest"), START);
    ledger.change_access(AccessChange::Block { user: name("anna"), at: START });
    ledger.register(RegistryChange::SetLastDay { user: user.clone(), until: Some(until) });
    let certificates = Vec::new();
    ledger.register(RegistryChange::EnforceLastDay {
        user,
        until,
        is_confirmed: false,
        certificates,
    });

    for (from, user, expected) in [
        ("alice", "bob", None),
        ("bob", "anna", Some(("anna", Some(RevocationCause::Block)))),
        ("anna", "guest", Some(("guest", Some(RevocationCause::LastDay)))),
    ] {
        ledger.register(assign(from, user));
        assert_eq!(ledger.pki_record(), expected);
    }
}

#[test]
fn an_unblock_ends_only_a_request_that_is_not_carried_out() {
    let finish = RegistryChange::RevokedInPki(pki_device(1));
    let done = Some(RevocationCause::CarriedOut);
    for (before, after, expected) in
        [(None, None, None), (Some(&finish), None, done), (None, Some(&finish), done)]
    {
        let mut ledger = TestLedger::with_version(StateVersion::OWNERS);
        ledger.change_access(AccessChange::Block { user: alice(), at: START });
        ledger.register(request(RevocationCause::Block));
        before.into_iter().for_each(|change| ledger.register(change.clone()));
        ledger.change_access(AccessChange::Unblock(alice()));
        after.into_iter().for_each(|change| ledger.register(change.clone()));
        assert_eq!(ledger.pki_record(), Some(("alice", expected)));
    }
}

#[test]
fn commands_and_snapshots_of_version_7_keep_their_bytes() {
    let changes = [
        request(RevocationCause::Block),
        RegistryChange::RevokedInPki(pki_device(1)),
        assign("alice", "anna"),
        RegistryChange::RecordLink {
            record: link(1),
            note: "phone".parse().unwrap(),
            renews: None,
            limits: None,
        },
        emails::email(crate::EmailOutcome::Sent, Some("de")),
    ];
    let mut ledger = TestLedger::new();
    let changes =
        changes.map(|change| Command::Register { request_id: ledger.request_id(), change });
    let commands = [Command::Upgrade(StateVersion::OWNERS)].into_iter().chain(changes).collect();
    let restored = TestLedger::assert_stored_as("state-version-7", commands).with_new_birth(day(1));
    assert_eq!(restored.owners().get(&key(1)), Some(&name("anna")));
}
