//! Last days of access, and revocations in the installer's PKI.

use super::*;
use crate::{LastDayState, RevocationCause};

impl TestLedger {
    fn set_last_day(&mut self, until: Option<UnixSeconds>) {
        self.register(RegistryChange::SetLastDay { user: alice(), until });
    }

    fn enforce(&mut self, until: UnixSeconds, is_confirmed: bool) -> LastDayState {
        let certificates = vec![pki_device(1), PkiDevice { user: name("bob"), ..pki_device(2) }];
        self.register(RegistryChange::EnforceLastDay {
            user: alice(),
            until,
            is_confirmed,
            certificates,
        });
        self.settings().last_day.unwrap().state
    }

    fn pki_revocations(&self) -> Vec<RevocationCause> {
        let records = self.state.registry().pki_devices();
        records.filter_map(|record| Some(record.revocation?.cause)).collect()
    }
}

#[test]
fn a_last_day_caps_certificates_and_refuses_links_until_it_is_changed() {
    let mut ledger = TestLedger::new();
    ledger.set_last_day(Some(day(5)));
    ledger.run_until(day(5).minus(1));
    let id = ledger.download(link(1)).unwrap();
    assert_eq!(ledger.state.downloads().get(id).unwrap().not_after, day(5));

    let ahead = Issuance { made_at: day(5), ..ledger.issuance(link(2)) };
    assert_eq!(ledger.apply(Command::Issue(ahead)), Outcome::Refused(SpendRefusal::AccessEnded));
    ledger.run_until(day(5));
    assert_eq!(ledger.download(link(2)), Err(SpendRefusal::AccessEnded));

    ledger.enforce(day(5), false);
    ledger.run_until(day(6));
    ledger.set_last_day(None);
    let id = ledger.download(link(2)).unwrap();
    let device = ledger.state.downloads().get(id).unwrap();
    assert_eq!((device.not_after, device.ended_at), (day(100), None));
    assert_eq!(ledger.pki_revocations(), []);
}

#[test]
fn only_the_current_last_day_revokes_and_only_once_it_has_passed() {
    let mut ledger = TestLedger::new();
    ledger.download(link(1)).unwrap();
    ledger.download(TokenRecord { user: name("bob"), ..link(2) }).unwrap();
    ledger.set_last_day(Some(day(5)));
    ledger.run_until(day(5).minus(1));
    assert_eq!(ledger.enforce(day(5), true), LastDayState::Pending);
    assert_eq!(ledger.enforce(day(3), true), LastDayState::Pending);
    assert_eq!(ledger.state.downloads().ended().count(), 0);

    ledger.run_until(day(5));
    assert_eq!(ledger.enforce(day(5), false), LastDayState::Enforced);
    let revoked: Vec<_> = ledger.state.downloads().ended().map(|device| &device.user).collect();
    assert_eq!(revoked, [&alice()]);
    assert_eq!(ledger.pki_revocations(), [RevocationCause::LastDay]);

    let position = ledger.state.access().position();
    ledger.enforce(day(5), false);
    assert_eq!(ledger.state.access().position(), position);
}

#[test]
fn a_date_in_a_leap_refuses_links_and_revokes_only_when_confirmed() {
    let mut ledger = TestLedger::new();
    ledger.download(link(1)).unwrap();
    ledger.set_last_day(Some(day(1)));
    ledger.leap_to(day(1).plus(1));
    ledger.run_until(day(9));
    assert_eq!(ledger.download(link(2)), Err(SpendRefusal::AccessEnded));
    assert_eq!(ledger.enforce(day(1), false), LastDayState::Held);
    assert_eq!(ledger.state.downloads().ended().count(), 0);
    assert_eq!(ledger.pki_revocations(), []);

    assert_eq!(ledger.enforce(day(1), true), LastDayState::Enforced);
    assert_eq!(ledger.state.downloads().ended().count(), 1);
}

#[test]
fn a_leap_holds_no_date_before_or_after_it() {
    for (until, expected) in [
        (day(1), LastDayState::Pending),
        (day(9), LastDayState::Held),
        (day(9).plus(1), LastDayState::Pending),
    ] {
        let mut ledger = TestLedger::new();
        ledger.set_last_day(Some(until));
        ledger.run_until(day(1));
        ledger.leap_to(day(9));
        assert_eq!(ledger.settings().last_day.unwrap().state, expected, "{until}");
    }
}

#[test]
fn setting_the_time_back_undoes_a_leap() {
    let mut ledger = TestLedger::new();
    ledger.set_last_day(Some(day(5)));
    ledger.leap_to(day(900));
    let device = DeviceRef::Pki(pki_device(1));
    ledger.register(RegistryChange::Seen {
        user: alice(),
        device: Some(device.clone()),
        at: day(900),
    });

    ledger.apply(Command::SetTimeBack(day(1)));
    assert_eq!(ledger.enforce(day(5), true), LastDayState::Pending);
    assert_eq!(ledger.settings().last_seen, Some(day(1)));
    assert_eq!(ledger.details(device.id()).last_seen, Some(day(1)));
    ledger.download(link(1)).unwrap();
}

#[test]
fn unblocking_withdraws_the_requests_of_the_block_but_not_of_a_lost_device() {
    use RevocationCause::{Block, Device};

    let mut ledger = TestLedger::new();
    ledger.change_access(AccessChange::Block { user: alice(), at: START });
    let position = ledger.state.access().position();
    for (serial, cause) in [(1, Device), (1, Block), (2, Block)] {
        ledger.register(RegistryChange::RevokeInPki { certificate: pki_device(serial), cause });
    }
    assert_eq!(ledger.state.access().users_since(position).count(), 1);

    ledger.register(RegistryChange::SetClosedElsewhere { user: alice(), is_closed: true });
    ledger.set_last_day(Some(day(5)));
    assert_eq!(ledger.pki_revocations(), [Device, Block]);
    assert!(ledger.settings().closed_elsewhere);

    ledger.change_access(AccessChange::Unblock(alice()));
    assert_eq!(ledger.pki_revocations(), [Device]);
    assert!(!ledger.settings().closed_elsewhere);
}

#[test]
fn another_user_with_the_same_serial_inherits_no_revocation() {
    let mut ledger = TestLedger::new();
    let cause = RevocationCause::Device;
    ledger.register(RegistryChange::RevokeInPki { certificate: pki_device(1), cause });
    let device = Some(DeviceRef::Pki(PkiDevice { user: name("bob"), ..pki_device(1) }));
    ledger.register(RegistryChange::Seen { user: name("bob"), device, at: START });
    assert_eq!(ledger.pki_revocations(), []);
}
