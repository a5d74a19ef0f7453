//! Devices that the ledger has lost and learns again.

use super::{START, TestLedger, alice, day, link};
use crate::{
    AccessChange, Command, DownloadId, DownloadRule, DownloadSerial, NodeId, RecoveredDevice,
    RegistryChange, StateVersion,
};

fn serial() -> DownloadSerial {
    DownloadSerial(DownloadId { token: link(1).token, number: 1 }.serial())
}

fn recover(ledger: &mut TestLedger) {
    let device =
        RecoveredDevice { user: alice(), serial: serial(), not_after: day(100), node: NodeId(1) };
    ledger.register(RegistryChange::RecoverDevice(device));
}

fn block(ledger: &mut TestLedger) {
    ledger.change_access(AccessChange::Block { user: alice(), at: START });
}

fn unblock(ledger: &mut TestLedger) {
    ledger.change_access(AccessChange::Unblock(alice()));
}

fn restore(ledger: &mut TestLedger) {
    ledger.state = ledger.state.clone().with_new_birth(day(1));
}

fn revoke(ledger: &mut TestLedger, id: DownloadId) {
    ledger.change_access(AccessChange::Keys(vec![link(1).token.key_id]));
    ledger.apply(Command::EndDownloads(DownloadRule::Download {
        token: id.token.nonce,
        number: id.number,
    }));
}

fn revoke_by_its_link(ledger: &mut TestLedger) {
    revoke(ledger, DownloadId { token: link(1).token, number: 1 });
}

#[test]
fn each_revocation_since_the_loss_covers_a_recovered_device() {
    type Step = fn(&mut TestLedger);
    let table: [(&[Step], bool); 9] = [
        (&[recover, recover], false),
        (&[|it| _ = it.download(link(1)), recover], false),
        (&[recover, block], true),
        (&[block, restore, recover], true),
        (&[block, unblock, recover], true),
        (&[block, unblock, restore, recover], false),
        (&[recover, |it| revoke(it, DownloadId::recovered(serial().0)), recover], true),
        (&[recover, revoke_by_its_link], true),
        (&[revoke_by_its_link, recover], true),
    ];
    for (row, (steps, is_revoked)) in table.into_iter().enumerate() {
        let mut ledger = TestLedger::with_version(StateVersion::RECOVERED_DEVICES);
        steps.iter().for_each(|step| step(&mut ledger));
        let ended = ledger.state.downloads().iter().map(|it| it.ended_at.is_some());
        assert_eq!(Vec::from_iter(ended), [is_revoked], "{row}");
        let crl = Vec::from_iter(ledger.state.revoked_certificates(START).into_keys());
        assert_eq!(crl, is_revoked.then(serial).as_slice(), "{row}");
    }
}

#[test]
fn an_older_state_version_recovers_nothing() {
    let mut ledger = TestLedger::new();
    recover(&mut ledger);
    assert_eq!(ledger.state.downloads().iter().count(), 0);
}
