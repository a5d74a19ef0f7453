//! The reasons for which a redemption gives no profile.

use jeton_core::profile::ProfileError;
use jeton_core::token::{Claims, IpNetwork, KeyId, TimeError, UnixSeconds, VerifyError};
use jeton_ledger::{LedgerError, SpendRefusal};
use thiserror::Error;

use crate::issuing::IssuingError;
use crate::reason::Reason;

/// Why a redemption gives no profile, in the order of the checks. The enum is exhaustive, so that a
/// new reason does not compile until it has an HTTP answer, a log level and a metric label.
#[derive(Debug, Error)]
pub enum Refusal {
    /// The text is not a token that a trusted key signed.
    #[error("token not verified")]
    Unverified(#[from] VerifyError),
    /// It names a key that most voters trust, but this node does not yet.
    #[error("this node does not trust the key {0}, which most voters trust")]
    KeyMissing(KeyId),
    /// It is an admin token.
    #[error("an admin token gives no profile")]
    NotAProfileToken,
    /// It becomes valid at this time.
    #[error("not valid before {0}")]
    NotYet(UnixSeconds),
    /// It stopped being valid at this time.
    #[error("expired at {0}")]
    Expired(UnixSeconds),
    /// It may be valid: something contradicts this node's clock, and the answer depends on the
    /// time.
    #[error("the clock may be wrong")]
    ClockUncertain,
    /// The client is not in the token's network.
    #[error("the client is not in {0}")]
    OutsideNetwork(IpNetwork),
    /// The token, its batch, its user or its key is revoked.
    #[error("revoked")]
    Revoked,
    /// It was issued before this ledger began to count.
    #[error("issued before this ledger")]
    BeforeLedger,
    /// Its user's last day of access has passed.
    #[error("the user's last day of access has passed")]
    AccessEnded,
    /// It is for an autologin profile, and its user is not permitted to have one.
    #[error("the user lacks the autologin privilege")]
    AutologinDenied,
    /// There is no profile to deliver.
    #[error("no profile to deliver")]
    NoProfile(#[source] ProfileError),
    /// The files of the profile cannot be read, or have another authority since the last reload.
    #[error("the profile cannot be read")]
    ProfileUnreadable(#[source] ProfileError),
    /// The VPN server is known to refuse every profile from here; nothing was spent. It has the
    /// finding.
    #[error("no profile can connect: {0}")]
    CannotConnect(String),
    /// A VPN app asks for an export with a line that the usual apps reject; nothing was spent.
    #[error("the app would reject the profile")]
    NotImportable,
    /// The client has its own key, and the profile's certificate is not issued for each download.
    #[error("jeton signs no certificate requests")]
    NotSigned,
    /// No certificate can be issued now; nothing was spent.
    #[error("no certificate can be issued")]
    NoIssuer(#[source] IssuingError),
    /// The client no longer waits for the profile; nothing was spent.
    #[error("the client has gone")]
    ClientGone,
    /// All its uses are spent.
    #[error("used up")]
    UsedUp,
    /// Its user got it by signing in, and has as many devices as allowed; nothing was spent.
    #[error("the user has reached the limit of devices")]
    DeviceLimit,
    /// A token with this nonce and other claims was used before: a minter signed one nonce twice.
    #[error("another token with this nonce was used before")]
    ClaimsMismatch,
    /// The ledger cannot decide now; nothing was spent.
    #[error("the ledger cannot decide")]
    LedgerUnavailable(#[source] LedgerError),
    /// The node has more requests than it can finish; nothing was spent.
    #[error("the ledger is overloaded")]
    LedgerOverloaded,
    /// The ledger did not answer in time; a use may have been spent.
    #[error("the ledger did not answer in time")]
    OutcomeUnknown(#[source] LedgerError),
    /// A use was spent, and its certificate could not be issued.
    #[error("the certificate was not issued")]
    NotIssued(#[source] IssuingError),
    /// The device of a repeated download is revoked, or its key is gone, as after a restart. The
    /// link allows a new download.
    #[error("the download cannot be repeated")]
    NotRepeatable {
        /// The uses that remain; `None` if they are unlimited.
        uses_left: Option<u32>,
    },
}

impl Refusal {
    /// Returns its word in the logs, the metrics and the API.
    pub const fn reason(&self) -> Reason {
        match self {
            Self::Unverified(_) => Reason::Unverified,
            Self::KeyMissing(_) => Reason::KeyMissing,
            Self::NotAProfileToken => Reason::AdminToken,
            Self::NotYet(_) => Reason::NotYet,
            Self::Expired(_) => Reason::Expired,
            Self::ClockUncertain => Reason::ClockUncertain,
            Self::OutsideNetwork(_) => Reason::OutsideNetwork,
            Self::Revoked => Reason::Revoked,
            Self::BeforeLedger => Reason::BeforeLedger,
            Self::AccessEnded => Reason::AccessEnded,
            Self::AutologinDenied => Reason::AutologinDenied,
            Self::NoProfile(_) => Reason::NoProfile,
            Self::ProfileUnreadable(_) => Reason::ProfileUnreadable,
            Self::CannotConnect(_) => Reason::CannotConnect,
            Self::NotImportable => Reason::NotImportable,
            Self::NotSigned => Reason::NotSigned,
            Self::NoIssuer(_) => Reason::NoIssuer,
            Self::ClientGone => Reason::ClientGone,
            Self::UsedUp => Reason::UsedUp,
            Self::DeviceLimit => Reason::DeviceLimit,
            Self::ClaimsMismatch => Reason::ClaimsMismatch,
            Self::LedgerUnavailable(_) => Reason::LedgerUnavailable,
            Self::LedgerOverloaded => Reason::LedgerOverloaded,
            Self::OutcomeUnknown(_) => Reason::OutcomeUnknown,
            Self::NotIssued(_) => Reason::NotIssued,
            Self::NotRepeatable { .. } => Reason::NotRepeatable,
        }
    }

    /// Returns the refusal for a use that is spent and has no certificate.
    pub(super) fn from_issuer(error: IssuingError, uses_left: Option<u32>) -> Self {
        // No retry brings the key back.
        if matches!(error, IssuingError::KeyGone) {
            return Self::not_repeatable(uses_left);
        }
        Self::NotIssued(error)
    }

    /// Returns the refusal for a download that cannot be repeated, of a link with `uses_left`.
    pub(super) const fn not_repeatable(uses_left: Option<u32>) -> Self {
        if matches!(uses_left, Some(0)) { Self::UsedUp } else { Self::NotRepeatable { uses_left } }
    }

    /// Returns the refusal for one of the ledger.
    pub(super) const fn from_spend(refusal: SpendRefusal, claims: &Claims) -> Self {
        match refusal {
            SpendRefusal::BeforeLedger => Self::BeforeLedger,
            SpendRefusal::Expired => Self::Expired(claims.expires_at()),
            SpendRefusal::Revoked => Self::Revoked,
            SpendRefusal::AutologinDenied => Self::AutologinDenied,
            SpendRefusal::ClaimsMismatch => Self::ClaimsMismatch,
            SpendRefusal::AccessEnded => Self::AccessEnded,
            SpendRefusal::UsedUp => Self::UsedUp,
            SpendRefusal::DeviceLimit => Self::DeviceLimit,
        }
    }
}

impl From<ProfileError> for Refusal {
    fn from(error: ProfileError) -> Self {
        if matches!(error, ProfileError::Io { .. } | ProfileError::AuthorityReplaced { .. }) {
            return Self::ProfileUnreadable(error);
        }
        Self::NoProfile(error)
    }
}

impl From<LedgerError> for Refusal {
    fn from(error: LedgerError) -> Self {
        match error {
            LedgerError::Overloaded => Self::LedgerOverloaded,
            LedgerError::Unavailable(_) => Self::LedgerUnavailable(error),
            LedgerError::OutcomeUnknown(_) => Self::OutcomeUnknown(error),
        }
    }
}

impl From<TimeError> for Refusal {
    fn from(error: TimeError) -> Self {
        match error {
            TimeError::NotYet(at) => Self::NotYet(at),
            TimeError::Expired(at) => Self::Expired(at),
        }
    }
}
