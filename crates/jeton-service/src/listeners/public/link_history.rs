//! What the ledger knows about a link that its pages tell the reader. Pure.

use jeton_core::token::{TokenId, UnixSeconds};
use jeton_ledger::{DeviceId, DownloadId, State};

/// What has become of a link that is refused.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub(super) struct LinkHistory {
    pub(super) is_used: bool,
    /// Whether a file that it has delivered is not known to be revoked or expired.
    pub(super) has_working_file: bool,
    /// Whether its user got it by signing in, and so can get another.
    pub(super) is_from_account: bool,
}

impl LinkHistory {
    pub(super) fn of(state: &State, token: TokenId, now: UnixSeconds) -> Self {
        let used = state.token(token).map_or(0, |link| link.used);
        // The ledger forgets a link a day or two after its expiry, but keeps its devices.
        let mut devices = (1..)
            .map_while(|number| state.downloads().get(DownloadId { token, number }))
            .peekable();
        let has_devices = devices.peek().is_some();
        let has_working_file = if has_devices {
            devices.any(|device| device.ended_at.is_none() && now < device.not_after)
        } else {
            used > 0
        };
        let is_from_account = state.registry().is_from_account(token);
        Self { is_used: used > 0 || has_devices, has_working_file, is_from_account }
    }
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
