//! The dates of events while the log's time is behind.

use super::{START, TestLedger, alice, day, link};
use crate::{AccessChange, Command, Entry, StateVersion};

#[test]
fn the_leaders_clock_dates_one_entry_and_expires_nothing() {
    for (version, expected) in
        [(StateVersion::REGISTRY, START), (StateVersion::CLOCK_READINGS, day(40))]
    {
        let mut ledger = TestLedger::with_version(version);
        let device = ledger.download(link(1)).unwrap();
        let change = AccessChange::Block { user: alice(), at: day(40) };
        let block =
            Command::ChangeAccess { request_id: ledger.request_id(), change: change.clone() };
        let commands = vec![block, Command::ClockReading(day(40))];
        ledger.state.apply(&Entry { timestamp: START, commands });

        assert_eq!(ledger.state.access().revoked_at(&alice()), Some(expected));
        assert_eq!(ledger.state.downloads().get(device).unwrap().ended_at, Some(expected));
        assert_eq!(ledger.state.log_time(), START);
        ledger.change_access(change);
        assert_eq!(ledger.state.access().revoked_at(&alice()), Some(START));
    }
}
