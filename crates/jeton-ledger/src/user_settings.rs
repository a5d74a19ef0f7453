//! What the ledger stores of a user. Pure.

use jeton_core::text::mail_address::MailAddress;
use jeton_core::token::{UnixSeconds, UserName};
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

/// The settings and history of a user.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub struct UserSettings {
    /// The end of the user's access.
    pub last_day: Option<LastDay>,
    /// The address for renewal mails.
    pub email: Option<MailAddress>,
    /// Whether an administrator has said that the user's password no longer works.
    pub closed_elsewhere: bool,
    /// When the user was last connected, to within a day.
    pub last_seen: Option<UnixSeconds>,
    /// When a counted link was last mailed or has expired unused, unless the user has downloaded a
    /// profile since.
    pub invited_at: Option<UnixSeconds>,
    /// The user's account at the sign-in provider.
    pub account: Option<AccountHash>,
    /// Whether a binding was removed. This keeps the name known, so that no account takes it as new.
    pub was_unbound: bool,
}

/// The facts about one user. Before [`StateVersion::FACTS`](crate::StateVersion::FACTS), all users
/// have the default.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub struct UserFacts {
    /// The login with which the user's account last signed in. The user's name stays that of the
    /// first sign-in.
    pub login: Option<UserName>,
    /// Whether a sync has found the user on the staff list.
    pub was_on_staff_list: bool,
    /// Whether the user's last day is a leaving date from a table.
    pub is_last_day_from_table: bool,
}

/// The end of a user's access.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct LastDay {
    /// The first second without access. Links are refused from then on, in each state.
    pub until: UnixSeconds,
    /// Whether the user's devices have been revoked.
    pub state: LastDayState,
}

/// Whether a last day of access has revoked the user's devices.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub enum LastDayState {
    /// The devices are to be revoked when the ledger's time reaches the date.
    Pending,
    /// The ledger's time leaped over the date. The clock may be wrong, so the devices are revoked
    /// only when an administrator confirms.
    Held,
    /// The devices are revoked.
    Enforced,
}

/// Identifies an account at a sign-in provider, without naming it. It has 128 bits of SHA-256,
/// so that a person can read it out. To take over an account needs a second preimage.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, Ord, PartialEq, PartialOrd, Serialize)]
pub struct AccountHash(pub [u8; 16]);

impl AccountHash {
    /// Returns the hash of the account with this issuer and subject.
    #[must_use]
    pub fn new(issuer: &str, subject: &str) -> Self {
        let hasher = Sha256::new_with_prefix(b"jeton account v1")
            .chain_update(Sha256::digest(issuer))
            .chain_update(subject);
        let digest: [u8; 32] = hasher.finalize().into();
        Self(digest.first_chunk().copied().unwrap_or_default())
    }
}
