//! What a node that mints is asked about an account, and its answers. Both travel between nodes as
//! JSON. They hold secrets, so they have no `Debug`.

use jeton_core::token::{UnixSeconds, UserName};
use jeton_ledger::{Note, Platform};
use serde::{Deserialize, Serialize};
use zeroize::Zeroizing;

use super::attempt::SignInAttempt;
use super::oidc::Callback;
use super::refusal::RefusedSignIn;
use super::session::SessionText;

#[derive(Deserialize, Serialize)]
pub(crate) enum AccountRequest {
    /// Asks whether the node can answer the other requests.
    Ready,
    /// Asks whether the provider answers.
    CheckProvider,
    Begin(SignInAttempt),
    Finish(SignInAttempt, Callback),
    /// Ends the sign-in of `jeton sign-in test`, which only the node that began it can.
    FinishTest(Callback),
    Show(SessionText),
    Change(SessionText, AccountChange),
    SignOut(SessionText),
}

/// What a user changes. Devices have their names, such as `alice.4f3c2a10`.
#[derive(Clone, Deserialize, Serialize)]
pub(crate) enum AccountChange {
    Add { label: Note, replaces: Option<String> },
    Rename { device: String, label: Note },
    Revoke { device: String },
}

#[derive(Deserialize, Serialize)]
pub(crate) enum AccountAnswer {
    Done,
    /// The address to which the browser goes next: the provider's, or the path of a share page.
    GoTo(Zeroizing<String>),
    SignedIn(SessionText),
    Devices(AccountView),
    /// A refusal that names the account.
    Refused(RefusedSignIn),
}

/// What a user sees of the account.
#[derive(Debug, Deserialize, Serialize)]
pub(crate) struct AccountView {
    pub(crate) user: UserName,
    pub(crate) devices: Vec<OwnDevice>,
    pub(crate) device_limit: u32,
}

/// A device as its user sees it.
#[derive(Debug, Deserialize, Serialize)]
pub(crate) struct OwnDevice {
    pub(crate) name: String,
    pub(crate) label: Note,
    pub(crate) platform: Platform,
    pub(crate) expires_at: UnixSeconds,
    pub(crate) is_expired: bool,
    pub(crate) needs_new_profile: bool,
    /// Whether the profile expires soon. One with a short lifetime may not need a successor yet.
    pub(crate) is_due: bool,
    /// Whether jeton would have seen a connection, and has seen none.
    pub(crate) has_never_connected: bool,
    /// Whether jeton has issued the certificate. Only an admin revokes in the installer's PKI.
    pub(crate) is_revocable: bool,
    /// Whether the user has got a new profile for it, which works.
    #[serde(default)]
    pub(crate) is_replaced: bool,
    /// The names of those profiles, as far as the ledger knows them.
    #[serde(default)]
    pub(crate) replaced_by: Vec<String>,
}

impl OwnDevice {
    const fn counts_for_limit(&self) -> bool {
        self.is_revocable && !self.is_expired
    }
}

impl AccountView {
    /// Returns how many devices count for the limit.
    pub(crate) fn devices_in_use(&self) -> usize {
        self.devices.iter().filter(|device| device.counts_for_limit()).count()
    }

    /// Returns the old profiles that count for the limit, although their user no longer needs them.
    pub(crate) fn replaced_devices(&self) -> impl Iterator<Item = &OwnDevice> {
        self.devices.iter().filter(|device| device.is_replaced && device.counts_for_limit())
    }

    /// Returns `true` if a new device is worth a link. The ledger decides at the download.
    pub(crate) fn has_room(&self, replaced: Option<&OwnDevice>) -> bool {
        replaced.is_some_and(OwnDevice::counts_for_limit)
            || self.devices_in_use() < self.device_limit as usize
    }
}
