//! Which device has replaced which. [`State::apply`](super::State::apply) decides nothing by it. Pure.
//!
//! Snapshots contain the successions from [`StateVersion::FACTS`](crate::StateVersion::FACTS) on. For
//! an older state, `succession_upgrade.rs` finds them from the records and the times.

use jeton_core::token::{KeyId, Nonce, TokenId};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::shared_map::{SharedMap, collect_list};
use crate::{DeviceId, DownloadId};

pub(super) const FIRST_DEVICE: DeviceId = DeviceId::Jeton(DownloadId {
    token: TokenId { key_id: KeyId([0; 4]), nonce: Nonce([0; 16]) },
    number: 0,
});

/// Pairs of a device, and a device that came from its renewal link. A clone is cheap.
///
/// A device has several successors if it was renewed again, for example because a stranger had used
/// the first link. Each of them stays, because it may still connect.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct Successions {
    pub(super) by_old: SharedMap<(DeviceId, DeviceId)>,
    /// The same pairs with the new device first. Derived from `by_old`.
    by_new: SharedMap<(DeviceId, DeviceId)>,
}

impl Successions {
    /// Returns the devices that came from the renewal links of `device`.
    pub fn successors(&self, device: DeviceId) -> impl Iterator<Item = DeviceId> {
        paired_with(&self.by_old, device)
    }

    /// Returns the devices whose renewal links have delivered `device`. Only a certificate of the PKI
    /// can have several.
    pub fn predecessors(&self, device: DeviceId) -> impl Iterator<Item = DeviceId> {
        paired_with(&self.by_new, device)
    }

    /// Returns the successors of `device`, their successors, and so on.
    #[must_use]
    pub fn descendants(&self, device: DeviceId) -> Vec<DeviceId> {
        let mut found: Vec<_> = self.successors(device).collect();
        let mut next = 0;
        while let Some(&one) = found.get(next) {
            for successor in self.successors(one) {
                // A PKI may deliver an earlier certificate again, which closes a circle.
                if successor != device && !found.contains(&successor) {
                    found.push(successor);
                }
            }
            next += 1;
        }
        found
    }

    pub(super) fn insert(&mut self, old: DeviceId, new: DeviceId) {
        self.by_old.insert((old, new), ());
        self.by_new.insert((new, old), ());
    }

    pub(super) fn has_predecessor(&self, device: DeviceId) -> bool {
        self.predecessors(device).next().is_some()
    }
}

fn paired_with(
    pairs: &SharedMap<(DeviceId, DeviceId)>,
    device: DeviceId,
) -> impl Iterator<Item = DeviceId> {
    let later = pairs.range_from((device, FIRST_DEVICE));
    later.map_while(move |((first, second), ())| (*first == device).then_some(*second))
}

impl FromIterator<(DeviceId, DeviceId)> for Successions {
    fn from_iter<I: IntoIterator<Item = (DeviceId, DeviceId)>>(pairs: I) -> Self {
        let by_old: SharedMap<_> = pairs.into_iter().map(|pair| (pair, ())).collect();
        let by_new = by_old.iter().map(|((old, new), ())| ((*new, *old), ())).collect();
        Self { by_old, by_new }
    }
}

impl Serialize for Successions {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        self.by_old.serialize(to)
    }
}

impl<'de> Deserialize<'de> for Successions {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        collect_list(from)
    }
}
