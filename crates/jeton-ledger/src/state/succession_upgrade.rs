//! Finds the successors of the devices that were renewed before state version 8. Pure.

use std::collections::BTreeMap;

use jeton_core::token::UnixSeconds;

use super::State;
use super::successions::{FIRST_DEVICE, Successions};
use crate::{DeviceId, DownloadRecord, DownloadRule};

/// The node that delivers a download dates the new device, and the leader dates the replacement. The
/// two dates differ by at most this many seconds.
const CLOCKS_APART_S: u64 = 60;

impl State {
    /// Returns the successions of a state that has stored only when each device was replaced.
    pub(super) fn migrate_successions(&self) -> Successions {
        let registry = self.registry();
        let mut found = Successions::default();
        for (link, details) in registry.links.iter() {
            let Some(old) = details.renews else { continue };
            for new in self.downloads.named_by(&DownloadRule::Token(link.nonce)) {
                found.insert(old, DeviceId::Jeton(new.id));
            }
        }

        // The ledger forgets a link soon after its expiry, and then only the time is left.
        let issued = registry.devices.iter().map(|(id, details)| (DeviceId::Jeton(*id), details));
        let older = registry.pki.iter().map(|(serial, it)| (DeviceId::Pki(*serial), &it.details));
        let mut unmatched = Vec::new();
        for (old, details) in issued.chain(older) {
            let Some(at) = details.replaced_at else { continue };
            match self.own_download_at(old, at, &found) {
                Some(new) => found.insert(old, new),
                None => unmatched.push((old, at)),
            }
        }
        self.match_reassigned(&unmatched, &mut found);
        found
    }

    /// Returns the download of the user of `old` that is nearest to `at`, and may have replaced `old`.
    fn own_download_at(
        &self,
        old: DeviceId,
        at: UnixSeconds,
        found: &Successions,
    ) -> Option<DeviceId> {
        let recorded = found.successors(old).find(|new| self.was_made_near(*new, at));
        recorded.or_else(|| {
            let own = self.downloads.of_user(self.user_of(old)?);
            let near = own.filter(|new| is_near(new, at) && self.may_replace(new, old, found));
            // Of two that are equally near, take the earlier: a node dates a download before the leader.
            let distance =
                |new: &&DownloadRecord| (new.made_at.get().abs_diff(at.get()), new.made_at);
            Some(DeviceId::Jeton(near.min_by_key(distance)?.id))
        })
    }

    /// Matches the certificates that got another owner after their renewal. The new device then has
    /// the former name, which the ledger does not know, so it must be the only one of its time.
    fn match_reassigned(&self, unmatched: &[(DeviceId, UnixSeconds)], found: &mut Successions) {
        let assigned: Vec<_> = unmatched.iter().filter(|(old, _)| self.is_assigned(*old)).collect();
        if assigned.is_empty() {
            return;
        }
        let by_time: BTreeMap<_, _> = self
            .downloads
            .iter()
            .map(|new| ((new.made_at, DeviceId::Jeton(new.id)), new))
            .collect();
        for &(old, at) in assigned {
            let later =
                by_time.range((at.minus(CLOCKS_APART_S), FIRST_DEVICE)..).map(|(_, new)| *new);
            let near = later.take_while(|new| is_near(new, at));
            let possible: Vec<_> =
                near.filter(|new| self.may_replace(new, old, found)).take(2).collect();
            if let [only] = possible.as_slice() {
                found.insert(old, DeviceId::Jeton(only.id));
            }
        }
    }

    /// Returns `false` if `new` is known to be no successor of `old`.
    fn may_replace(&self, new: &DownloadRecord, old: DeviceId, found: &Successions) -> bool {
        let id = DeviceId::Jeton(new.id);
        // A link that is still recorded says what it renews, and `found` already contains that.
        let is_explained = self.token(new.id.token).is_some() || found.has_predecessor(id);
        let is_ancestor = id == old || found.descendants(id).contains(&old);
        !is_explained && !is_ancestor && !new.id.is_recovered() && !new.user.is_doctor()
    }

    fn was_made_near(&self, device: DeviceId, at: UnixSeconds) -> bool {
        let DeviceId::Jeton(id) = device else { return false };
        self.downloads.get(id).is_some_and(|record| is_near(record, at))
    }

    fn is_assigned(&self, device: DeviceId) -> bool {
        let DeviceId::Pki(serial) = device else { return false };
        let Some(record) = self.registry().pki_device(serial) else { return false };
        self.owners().of_any_ca(serial, record.certificate.not_after).next().is_some()
    }
}

const fn is_near(download: &DownloadRecord, at: UnixSeconds) -> bool {
    download.made_at.get().abs_diff(at.get()) <= CLOCKS_APART_S
}
