//! Which message format to use with each node, so that nodes of two formats work together while a
//! cluster is upgraded.
//!
//! A node begins with its newest format. One that does not speak it refuses the message in its own
//! newest format, which is then used with it until it sends a message in a newer one. An answer has
//! the format of its question.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use parking_lot::Mutex;

use crate::NodeId;

/// The formats that this node speaks, and the one to use with each peer.
#[derive(Debug)]
pub(crate) struct Formats {
    spoken: RangeInclusive<u16>,
    /// Only of peers that refused the newest format.
    older: Mutex<BTreeMap<NodeId, u16>>,
}

impl Formats {
    pub(crate) const fn new(spoken: RangeInclusive<u16>) -> Self {
        Self { spoken, older: Mutex::new(BTreeMap::new()) }
    }

    /// Returns the formats that this node speaks.
    pub(crate) const fn spoken(&self) -> &RangeInclusive<u16> {
        &self.spoken
    }

    /// Returns the newest format that this node speaks.
    pub(crate) const fn newest(&self) -> u16 {
        *self.spoken.end()
    }

    /// Returns the format for a message to `to`.
    pub(crate) fn of(&self, to: NodeId) -> u16 {
        self.older.lock().get(&to).copied().unwrap_or_else(|| self.newest())
    }

    pub(super) fn forget(&self, peer: NodeId) {
        self.older.lock().remove(&peer);
    }

    /// Notes that `peer` sent a message in `format`.
    pub(crate) fn receive(&self, peer: NodeId, format: u16) {
        let mut older = self.older.lock();
        if older.get(&peer).is_some_and(|known| *known < format) {
            older.insert(peer, format);
        }
    }

    /// Notes that `peer`, whose newest format is `newest`, refused a message in the format `sent`.
    /// Returns `true` if there is an older format to try.
    pub(crate) fn refuse(&self, peer: NodeId, sent: u16, newest: u16) -> bool {
        let is_older = newest < sent && self.spoken.contains(&newest);
        if is_older {
            self.older.lock().insert(peer, newest);
        }
        is_older
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn uses_the_newest_format_that_both_nodes_speak() {
        let (formats, peer) = (Formats::new(4..=5), NodeId(2));
        assert_eq!(formats.of(peer), 5);
        formats.receive(peer, 4);
        assert_eq!(formats.of(peer), 5, "it may answer a message of an older format");
        assert!(formats.refuse(peer, 5, 4));
        assert_eq!(formats.of(peer), 4);
        // It cannot read the body of a message in its own format, or speaks only newer or too old
        // formats.
        for newest in [4, 5, 6, 3] {
            assert!(!formats.refuse(peer, 4, newest), "{newest}");
        }
        assert_eq!(formats.of(peer), 4);
        // It was upgraded.
        formats.receive(peer, 5);
        assert_eq!(formats.of(peer), 5);
        assert_eq!(formats.of(NodeId(3)), 5);
    }
}
