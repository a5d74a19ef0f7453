//! Finds the links that renew a device without a scan of all links. Pure.

use jeton_core::token::{KeyId, Nonce, TokenId};

use super::registry::Registry;
use super::shared_map::SharedMap;
use crate::DeviceId;

const FIRST_TOKEN: TokenId = TokenId { key_id: KeyId([0; 4]), nonce: Nonce([0; 16]) };

/// The renewal links of each device. It is derived from the registry, so snapshots omit it.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(super) struct RenewalIndex(SharedMap<(DeviceId, TokenId)>);

impl RenewalIndex {
    pub(super) fn of(registry: &Registry) -> Self {
        let links = registry.links.iter();
        Self(links.filter_map(|(link, details)| Some(((details.renews?, *link), ()))).collect())
    }

    pub(super) fn insert(&mut self, device: DeviceId, link: TokenId) {
        self.0.insert((device, link), ());
    }

    pub(super) fn links(&self, device: DeviceId) -> impl Iterator<Item = TokenId> {
        let entries = self.0.range_from((device, FIRST_TOKEN));
        entries.map_while(move |((renewed, link), ())| (*renewed == device).then_some(*link))
    }
}
