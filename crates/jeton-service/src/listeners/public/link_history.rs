//! What jeton knows about a link that its pages tell the reader. Pure.

use jeton_access::people::Device;
use jeton_api::json::people::DeviceState;
use jeton_core::token::{ProfileKind, Purpose, TokenId, UnixSeconds, VerifiedToken};
use jeton_ledger::{DeviceId, DownloadId, State};

/// What has become of a link that is refused for good.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) struct LinkHistory {
    /// The state of the files that it has delivered; `None` if it was never used.
    pub(super) files: Option<DeliveredFiles>,
    /// Whether its user got it by signing in.
    pub(super) is_from_account: bool,
    pub(super) access: HolderAccess,
}

/// Whether the user of a link could get another one.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum HolderAccess {
    Granted,
    Blocked,
    PastLastDay,
}

/// Whether the files that a link has delivered still work. The reader may have any of them.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum DeliveredFiles {
    /// All are known to work.
    Working,
    /// jeton cannot tell, for example because they are exports of another server.
    Unknown,
    /// At least one is expired or outdated, or some are revoked.
    Broken,
    /// All are revoked.
    Revoked,
}

impl LinkHistory {
    /// Returns the history of `token`. `devices` are those of its user, as far as they are known.
    pub(super) fn of(
        state: &State,
        token: &VerifiedToken,
        devices: &[Device],
        now: UnixSeconds,
    ) -> Self {
        let (user, id) = (&token.claims().user, token.id());
        let access = if state.is_name_blocked(user) {
            HolderAccess::Blocked
        } else if state.registry().access_until(user).is_some_and(|until| until <= now) {
            HolderAccess::PastLastDay
        } else {
            HolderAccess::Granted
        };
        let used = use_count(state, id);
        let revoked_keys = revoked_tls_keys(state, token, used);
        let files = match used {
            0 => None,
            _ if revoked_keys == used as usize => Some(DeliveredFiles::Revoked),
            _ if revoked_keys > 0 || access != HolderAccess::Granted => {
                Some(DeliveredFiles::Broken)
            }
            // Such a profile has no certificate, so it belongs to no device.
            _ if token.claims().purpose == Purpose::Profile(ProfileKind::ServerLocked) => {
                Some(DeliveredFiles::Unknown)
            }
            used => Some(DeliveredFiles::judge(id, used, devices)),
        };
        Self { files, is_from_account: state.registry().is_from_account(id), access }
    }
}

impl DeliveredFiles {
    /// Judges the files of the link `token`, which was `used` so often, by its user's `devices`.
    fn judge(token: TokenId, used: u32, devices: &[Device]) -> Self {
        let is_own =
            |device: &&Device| matches!(device.id, DeviceId::Jeton(id) if id.token == token);
        let own = devices.iter().filter(is_own);
        if own.clone().filter(|device| is_revoked(device)).count() >= used as usize {
            return Self::Revoked;
        }
        if !own.clone().all(can_connect) {
            return Self::Broken;
        }
        if own.clone().count() >= used as usize {
            return Self::Working;
        }

        // The ledger does not record which certificate of the PKI a link has delivered, so all
        // that any link has delivered to the user must agree.
        let states: Vec<_> = devices.iter().filter_map(Self::of_pki_device).collect();
        let are_all = |wanted: &[Self]| {
            !states.is_empty() && states.iter().all(|state| wanted.contains(state))
        };
        if are_all(&[Self::Working]) {
            Self::Working
        } else if are_all(&[Self::Revoked]) && own.count() == 0 {
            Self::Revoked
        } else if are_all(&[Self::Revoked, Self::Broken]) {
            Self::Broken
        } else {
            Self::Unknown
        }
    }

    /// Returns the state of `device`, if jeton has delivered it with a certificate of the PKI.
    fn of_pki_device(device: &Device) -> Option<Self> {
        if !matches!(device.id, DeviceId::Pki(_)) || !device.is_from_jeton() {
            return None;
        }
        Some(if is_revoked(device) {
            Self::Revoked
        } else if !can_connect(device) {
            Self::Broken
        } else if device.pki_dir.is_some() || device.is_fingerprint {
            Self::Working
        } else {
            // Only the ledger has the certificate, so jeton would not see its revocation.
            Self::Unknown
        })
    }
}

fn is_revoked(device: &Device) -> bool {
    device.state == DeviceState::Revoked
}

fn can_connect(device: &Device) -> bool {
    device.is_working() && device.outdated_by.is_none() && device.revocation_request.is_none()
}

/// Returns how often the link `token` is known to have been used.
pub(super) fn use_count(state: &State, token: TokenId) -> u32 {
    // The ledger forgets a link a day or two after its expiry, but keeps its devices.
    let by_devices = || u32::from(has_certificate(state, token, 1));
    state.token(token).map_or_else(by_devices, |link| link.used)
}

/// Returns how many downloads without their own certificate are revoked by their TLS key.
fn revoked_tls_keys(state: &State, token: &VerifiedToken, used: u32) -> usize {
    let (claims, token) = (token.claims(), token.id());
    let revoked = (1..=used).filter(|number| {
        state.download_rules().cover(token, *number, &claims.user, claims.issued_at)
            && !has_certificate(state, token, *number)
    });
    revoked.count()
}

fn has_certificate(state: &State, token: TokenId, number: u32) -> bool {
    state.downloads().get(DownloadId { token, number }).is_some()
}

/// Returns the label and the name of the device that a download with the link `token` revokes.
pub(super) fn replaced_device(state: &State, token: TokenId) -> Option<String> {
    let device = state.replaced_device(token).filter(|device| device.ended_at.is_none())?;
    let id = DeviceId::Jeton(device.id);
    let name = id.name(&device.user);
    Some(match state.registry().device(id).filter(|details| !details.label.is_empty()) {
        Some(details) => format!("{} ({name})", details.label.as_str()),
        None => name,
    })
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use jeton_core::token::{KeyId, Nonce, UserName};
    use jeton_ledger::{
        DeviceOrigin, DownloadRecord, NodeId, PkiSerial, Platform, ProfileChange, PublicKeyHash,
    };

    use super::*;

    const LINK: TokenId = TokenId { key_id: KeyId([1; 4]), nonce: Nonce([1; 16]) };

    /// Returns a device that is described by its source and its state, such as `pki revoked`.
    fn device(words: &str) -> Device {
        let (at, kind) = (UnixSeconds::new(1), ProfileKind::UserLocked);
        let nonce = if words.contains("other-link") { Nonce([2; 16]) } else { LINK.nonce };
        let record = DownloadRecord {
            id: DownloadId { token: TokenId { nonce, ..LINK }, number: 1 },
            kind,
            user: UserName::new("alice").unwrap(),
            made_at: at,
            not_after: at,
            public_key: PublicKeyHash::default(),
            made_by: NodeId::default(),
            ended_at: None,
        };
        let mut device = Device::issued(&record, &State::new(at));
        let origin = DeviceOrigin { platform: Platform::Unknown, kind, network: None, basis: None };
        device.details.origin = (!words.contains("by-hand")).then_some(origin);
        if words.contains("pki") {
            device.id = DeviceId::Pki(PkiSerial::from_bytes(&[1]).unwrap());
            device.pki_dir = (!words.contains("export")).then(|| Path::new("pki").into());
        }
        if words.contains("revoked") {
            device.state = DeviceState::Revoked;
        }
        device.outdated_by = words.contains("outdated").then_some(ProfileChange::Address);
        device
    }

    #[test]
    fn the_files_of_a_link_work_only_if_all_of_its_devices_are_known_to() {
        use DeliveredFiles::{Broken, Revoked, Unknown, Working};
        for (used, devices, expected) in [
            (2, &["issued", "issued"][..], Working),
            (2, &["issued", "issued revoked"], Broken),
            (1, &["issued outdated"], Broken),
            (1, &["issued", "other-link revoked", "pki revoked"], Working),
            (2, &["issued", "pki revoked"], Broken),
            (1, &["pki", "pki by-hand revoked"], Working),
            (1, &["pki revoked", "other-link"], Revoked),
            (1, &["issued revoked", "other-link"], Revoked),
            (1, &["pki revoked", "pki outdated"], Broken),
            (1, &["pki revoked", "pki"], Unknown),
            (1, &["pki export"], Unknown),
            (1, &[], Unknown),
        ] {
            let known: Vec<_> = devices.iter().copied().map(device).collect();
            assert_eq!(DeliveredFiles::judge(LINK, used, &known), expected, "{devices:?}");
        }
    }
}
