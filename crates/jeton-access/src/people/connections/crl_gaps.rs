//! The times in which another program had removed revocations from a CRL file.
//!
//! The thread that restores a file notes each gap here, and the reporters of the servers that read
//! the file pass it on to the node.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use jeton_api::json::connections::CrlGap;
use parking_lot::Mutex;

/// How many gaps are kept for one file or server. The node acts on each within a minute.
const GAPS_MAX: usize = 16;

/// By the canonical path of each file, the oldest gap first.
static GAPS: Mutex<BTreeMap<PathBuf, Vec<CrlGap>>> = Mutex::new(BTreeMap::new());

pub(crate) fn note_gap(file: &Path, gap: CrlGap) {
    if let Ok(file) = file.canonicalize() {
        add_gaps(GAPS.lock().entry(file).or_default(), &[gap]);
    }
}

/// Returns the latest gaps that this process has ended in `file`.
pub(crate) fn gaps_of(file: &Path) -> Vec<CrlGap> {
    let file = file.canonicalize().ok();
    file.and_then(|file| GAPS.lock().get(&file).cloned()).unwrap_or_default()
}

/// Adds the `new` gaps to the `known` ones, and keeps the latest.
pub(super) fn add_gaps(known: &mut Vec<CrlGap>, new: &[CrlGap]) {
    known.extend(new);
    known.sort_by_key(|gap| (gap.until, gap.from));
    known.dedup();
    known.drain(..known.len().saturating_sub(GAPS_MAX));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keeps_the_latest_gaps_once_each() {
        let all: Vec<_> = (0..20).map(|at| CrlGap { from: at, until: at }).collect();
        let mut known = all[10..].to_vec();
        add_gaps(&mut known, &all);
        assert_eq!(known, all[20 - GAPS_MAX..]);
    }
}
