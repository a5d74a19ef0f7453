//! Successors of devices: as they are recorded, and as the upgrade finds them.

use super::owners::key;
use super::*;
use crate::{Assignment, DownloadRule};

/// The versions before and after the ledger stores successors.
const VERSIONS: [StateVersion; 2] = [StateVersion::OWNERS, StateVersion::FACTS];

impl TestLedger {
    /// Downloads the link `number` after a pause of `seconds`.
    fn download_after(
        &mut self,
        seconds: u64,
        number: u8,
        renews: Option<DeviceRef>,
    ) -> DownloadId {
        self.leap_to(self.state.log_time().plus(seconds));
        self.record(link(number), "", renews);
        self.download(link(number)).unwrap()
    }

    fn renew_after(&mut self, seconds: u64, number: u8, old: DownloadId) -> DownloadId {
        self.download_after(seconds, number, Some(DeviceRef::Jeton(old)))
    }

    fn revoke_device(&mut self, DownloadId { token, number }: DownloadId) {
        self.apply(Command::EndDownloads(DownloadRule::Download { token: token.nonce, number }));
    }

    fn is_replaced(&self, device: DownloadId) -> bool {
        self.state.is_replaced(DeviceId::Jeton(device), &alice(), self.state.log_time())
    }

    /// Runs until the ledger has forgotten all links, and then applies the upgrade.
    fn upgrade_later(&mut self) {
        self.run_until(day(35));
        assert_eq!(self.state.links().count(), 0);
        self.apply(Command::Upgrade(StateVersion::FACTS));
    }

    fn successors(&self, old: DeviceId) -> Vec<DeviceId> {
        self.state.successions().successors(old).collect()
    }
}

#[test]
fn only_a_device_from_its_own_renewal_link_replaces_a_device() {
    for version in VERSIONS {
        let mut ledger = TestLedger::with_version(version);
        let laptop = ledger.download_after(0, 1, None);
        let strangers = ledger.renew_after(0, 2, laptop);
        assert!(ledger.is_replaced(laptop));
        ledger.revoke_device(strangers);
        ledger.download_after(1, 3, None);
        assert!(!ledger.is_replaced(laptop), "a phone is no successor");
        ledger.renew_after(1, 4, laptop);
        assert!(ledger.is_replaced(laptop));

        ledger.apply(Command::Upgrade(StateVersion::FACTS));
        assert_eq!(ledger.successors(DeviceId::Jeton(laptop)).len(), 2, "{version}");
    }
}

#[test]
fn a_device_is_replaced_while_any_device_of_its_chain_works() {
    for (revoked, expected) in [
        (&[][..], [true, true]),
        (&[0], [true, true]),
        (&[1], [true, false]),
        (&[1, 0], [false; 2]),
    ] {
        let mut ledger = TestLedger::with_version(StateVersion::FACTS);
        let first = ledger.download_after(0, 1, None);
        let second = ledger.renew_after(1, 2, first);
        let later = [second, ledger.renew_after(1, 3, second)];
        for index in revoked {
            ledger.leap_to(ledger.state.log_time().plus(1));
            ledger.revoke_device(later[*index]);
        }
        assert_eq!([first, second].map(|it| ledger.is_replaced(it)), expected, "{revoked:?}");
    }
}

#[test]
fn a_forgotten_successor_counts_as_working_and_the_pair_goes_with_the_old_device() {
    let mut ledger = TestLedger::with_version(StateVersion::FACTS);
    let old = DeviceRef::Pki(PkiDevice { not_after: day(600), ..pki_device(1) });
    ledger.download_after(0, 1, Some(old.clone()));
    for (today, expected) in [(99, true), (100, false), (503, true)] {
        ledger.run_until(day(today));
        assert_eq!(ledger.state.is_replaced(old.id(), &alice(), day(today)), expected, "{today}");
    }
    ledger.run_until(day(1_003));
    assert_eq!(*ledger.state.successions(), crate::Successions::default());
}

#[test]
fn a_chain_still_leads_through_a_forgotten_device() {
    let mut ledger = TestLedger::with_version(StateVersion::FACTS);
    let first = DeviceRef::Pki(PkiDevice { not_after: day(600), ..pki_device(1) });
    let second = ledger.download_after(0, 1, Some(first.clone()));
    let chain = [second, ledger.renew_after(1, 2, second)].map(DeviceId::Jeton);
    ledger.run_until(day(510));
    assert!(ledger.state.registry().device(chain[0]).is_none());
    assert_eq!(ledger.state.successions().descendants(first.id()), chain);
}

#[test]
fn the_upgrade_finds_each_successor_by_its_time_once_the_links_are_forgotten() {
    let mut ledger = TestLedger::with_version(StateVersion::OWNERS);
    let laptop = ledger.download_after(0, 1, None);
    let phone = ledger.download_after(0, 2, None);
    let new_phone = ledger.renew_after(5, 3, phone);
    ledger.download_after(1, 4, None);
    let strangers = ledger.renew_after(1, 5, laptop);
    let newest_phone = ledger.renew_after(1, 6, new_phone);
    ledger.revoke_device(strangers);

    ledger.upgrade_later();
    for (old, new) in [(laptop, strangers), (phone, new_phone), (new_phone, newest_phone)] {
        assert_eq!(ledger.successors(DeviceId::Jeton(old)), [DeviceId::Jeton(new)]);
    }
    assert_eq!([laptop, phone].map(|it| ledger.is_replaced(it)), [false, true]);
}

#[test]
fn the_upgrade_takes_a_device_of_another_name_only_if_no_other_has_that_time() {
    for (pause, is_found) in [(61, true), (60, false)] {
        let mut ledger = TestLedger::with_version(StateVersion::OWNERS);
        let old = DeviceRef::Pki(pki_device(1));
        let new = DeviceId::Jeton(ledger.download_after(0, 1, Some(old.clone())));
        ledger.download_after(pause, 2, None);
        let (from, user) = (alice(), name("hugo"));
        let assignment = Assignment { key: key(1), not_after: day(100), from, user };
        ledger.register(RegistryChange::SetOwner(assignment));

        ledger.upgrade_later();
        assert_eq!(ledger.successors(old.id()), Vec::from_iter(is_found.then_some(new)));
        // Without a known successor, the use of the renewal link alone decides.
        assert_eq!(ledger.state.is_replaced(old.id(), &name("hugo"), day(35)), !is_found);
    }
}

/// Before the upgrade, a node knows the successors that it has applied since its last snapshot.
#[test]
fn nodes_with_different_histories_have_the_same_state_after_the_upgrade() {
    let mut ledger = TestLedger::with_version(StateVersion::OWNERS);
    let laptop = ledger.download_after(0, 1, None);
    ledger.renew_after(1, 2, laptop);
    ledger.renew_after(100, 3, laptop);
    ledger.run_until(day(35));
    let mut restarted = snapshot::decode(&snapshot::encode(&ledger.state)).unwrap();
    assert_ne!(restarted.successions(), ledger.state.successions());

    let upgrade =
        Entry { timestamp: day(35), commands: vec![Command::Upgrade(StateVersion::FACTS)] };
    restarted.apply(&upgrade);
    ledger.state.apply(&upgrade);
    assert_eq!(snapshot::encode(&restarted), snapshot::encode(&ledger.state));
}
