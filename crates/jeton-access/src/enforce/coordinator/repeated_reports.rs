//! The reports that a single node keeps in memory.
//!
//! A server repeats its report every ten seconds to show that it is alive. Other nodes need that in the
//! log. A single node does not, and would sync its disk for nothing.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use jeton_core::token::UnixSeconds;
use jeton_ledger::ServerName;

/// How long the log may go without an entry while servers report. After a power cut, the time of the
/// last entry is all that contradicts a clock which has fallen back.
const UNWRITTEN_MAX: Duration = Duration::from_mins(10);

#[derive(Debug, Default)]
pub(super) struct RepeatedReports {
    /// When each server last repeated the report that the ledger has.
    pub(super) times: BTreeMap<ServerName, UnixSeconds>,
    /// The index of the log's last entry, and since when it is known to be the last.
    last_entry: Option<(u64, Instant)>,
}

impl RepeatedReports {
    /// Returns `true` if the log, which ends at `index`, has had an entry recently enough.
    pub(super) fn is_log_recent(&mut self, index: u64, now: Instant) -> bool {
        self.last_entry.take_if(|(known, _)| *known != index);
        let (_, since) = self.last_entry.get_or_insert((index, now));
        now - *since < UNWRITTEN_MAX
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_log_needs_an_entry_ten_minutes_after_the_last_one() {
        let (mut reports, began) = (RepeatedReports::default(), Instant::now());
        for (index, second, is_recent) in
            [(7, 0, true), (7, 599, true), (7, 600, false), (8, 610, true), (8, 1_210, false)]
        {
            let now = began + Duration::from_secs(second);
            assert_eq!(reports.is_log_recent(index, now), is_recent, "{second}");
        }
    }
}
