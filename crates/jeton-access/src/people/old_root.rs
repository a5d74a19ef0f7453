//! Marks the devices whose profiles have the root CA's certificate from before its renewal. Pure.

use std::collections::HashMap;

use jeton_core::token::UnixSeconds;
use jeton_ledger::{BasisDigest, DeviceId, ProfileChange};
use jeton_openvpn::pki::PkiIndex;

use super::device::{DAY_S, Device};

/// How long before the earlier certificate expires a profile counts as outdated, in seconds. The
/// warning about a root that is not renewed begins at the same time.
const OUTDATED_AHEAD_S: u64 = 180 * DAY_S;

/// Marks those of `devices` that `pki` issued under an earlier certificate of its root.
pub(super) fn mark(devices: &mut [Device], pki: &PkiIndex, now: UnixSeconds) {
    let Some(root) = &pki.renewed_root else { return };
    let renewed = BasisDigest::new([&root.fingerprint]);
    let root_expiries: HashMap<_, _> = root.older_clients.iter().copied().collect();

    for device in devices {
        let DeviceId::Pki(serial) = device.id else { continue };
        let Some(&root_expiry) = root_expiries.get(&serial) else { continue };
        let basis = device.details.origin.as_ref().and_then(|origin| origin.basis.as_ref());
        let has_renewed_root = basis.is_some_and(|basis| basis.roots.contains(&renewed));
        let is_cut_short = root_expiry.is_none_or(|expiry| {
            expiry < device.expires_at && expiry <= now.plus(OUTDATED_AHEAD_S)
        });

        if device.pki_dir.as_deref() == Some(pki.dir.as_path())
            && device.revoked_at.is_none()
            && now < device.expires_at
            && is_cut_short
            && !has_renewed_root
        {
            device.outdated_by = Some(ProfileChange::RootRenewed(root_expiry));
        }
    }
}
