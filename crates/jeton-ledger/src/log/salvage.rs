//! Reads the entries that a damaged log still contains. Changes nothing.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::{Disk, Record, replay, segment};

/// Returns the entries in the readable beginning of each segment, by index. There may be gaps.
///
/// Purged entries are included, because they lead from an older snapshot to a damaged one.
pub(crate) fn readable_entries(disk: &dyn Disk) -> BTreeMap<u64, Arc<[u8]>> {
    let mut entries = BTreeMap::new();
    for number in replay::list(disk).unwrap_or_default() {
        for record in segment::readable_records(disk, number) {
            match record {
                Record::Entry { index, bytes } => {
                    // The truncation before this entry may be in a damaged frame.
                    entries.split_off(&index);
                    entries.insert(index, bytes);
                }
                Record::TruncateAfter(kept) => entries.retain(|index, _| Some(*index) <= kept),
                // A purge of the whole log follows a snapshot that came from a backup or from
                // another node. The entries do not lead to that snapshot's state.
                Record::Purge { index, .. } if entries.keys().next_back() <= Some(&index) => {
                    entries.clear();
                }
                Record::Purge { .. } | Record::Vote(_) => {}
            }
        }
    }
    entries
}
