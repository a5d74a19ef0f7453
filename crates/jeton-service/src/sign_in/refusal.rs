//! The reasons to refuse a sign-in, or a request of a signed-in user.

use actix_web::http::StatusCode;
use jeton_core::os::random::NoRandomness;
use jeton_core::token::UserName;
use jeton_ledger::{AccountHash, LedgerError};
use serde::{Deserialize, Serialize};
use thiserror::Error;

use super::code::AccountCode;
use super::oidc::OidcError;

/// Why a request is refused. The texts are for administrators; those for users are in `locales/`.
#[derive(Clone, Debug, Deserialize, Eq, Error, PartialEq, Serialize)]
pub enum SignInRefusal {
    #[error("{0}")]
    Unavailable(String),
    #[error("too many requests; try again in a moment")]
    TooOften,
    #[error("the sign-in took too long, is finished already, or began in another browser")]
    AttemptLost,
    #[error("the provider has refused the sign-in with the error `{0}`")]
    Denied(String),
    #[error("{0}")]
    BadAnswer(String),
    #[error("the account matches no rule in [sign_in]")]
    NotAdmitted,
    #[error(
        "the account is in too many groups for the provider to list; send only the groups of this \
         application, or use app roles with `groups_claim = \"roles\"`"
    )]
    TooManyGroups,
    #[error("the user is blocked")]
    Blocked,
    #[error("the user's last day of access has passed")]
    AccessEnded,
    /// An administrator can bind the account with its code.
    #[error("{0}")]
    NeedsApproval(NameObstacle, AccountHash),
    #[error("the session has ended")]
    SessionEnded,
    #[error("the user has no such device")]
    NoDevice,
    #[error("the user has reached the limit of devices")]
    DeviceLimit,
    #[error("no link can be made for the user")]
    NoLink,
    #[error("the change was not confirmed in time, and may have been made")]
    OutcomeUnknown,
}

/// A sign-in that has ended in a refusal.
#[derive(Debug, Deserialize, Serialize)]
pub(crate) struct RefusedSignIn {
    pub(crate) refusal: SignInRefusal,
    /// The name of the account, if the provider has vouched for an account.
    pub(crate) account: Option<String>,
}

impl RefusedSignIn {
    /// Returns `true` if another account might be admitted. The provider may refuse an account, too.
    pub(crate) const fn may_be_wrong_account(&self) -> bool {
        self.account.is_some() || matches!(self.refusal, SignInRefusal::Denied(_))
    }

    /// Returns the code with which an administrator can admit the account.
    pub(crate) const fn code(&self) -> Option<AccountCode> {
        let SignInRefusal::NeedsApproval(_, account) = self.refusal else { return None };
        Some(AccountCode(account))
    }
}

impl From<SignInRefusal> for RefusedSignIn {
    fn from(refusal: SignInRefusal) -> Self {
        Self { refusal, account: None }
    }
}

/// Why a new account does not get the name in its claim.
#[derive(Clone, Debug, Deserialize, Eq, Error, PartialEq, Serialize)]
pub enum NameObstacle {
    #[error("the account is missing the claim that `sign_in.name_claim` names")]
    Missing,
    #[error("the account's name is too long, or has characters that could imitate another name")]
    Unusable,
    #[error("the account's name is an email address that the provider has not verified")]
    Unverified,
    #[error("the name {0}, or one that looks like it, is already in use")]
    Taken(UserName),
    #[error("jeton cannot read which names the VPN server knows; see `jeton status`")]
    ServerUnreadable,
    #[error("new accounts get no name until the loss of a restore is acknowledged")]
    AfterRestore,
}

impl SignInRefusal {
    pub const fn status(&self) -> StatusCode {
        match self {
            Self::Unavailable(_) | Self::OutcomeUnknown => StatusCode::SERVICE_UNAVAILABLE,
            Self::TooOften => StatusCode::TOO_MANY_REQUESTS,
            Self::AttemptLost => StatusCode::BAD_REQUEST,
            Self::BadAnswer(_) => StatusCode::BAD_GATEWAY,
            Self::Denied(_)
            | Self::NotAdmitted
            | Self::TooManyGroups
            | Self::Blocked
            | Self::AccessEnded
            | Self::NeedsApproval(..)
            | Self::SessionEnded => StatusCode::FORBIDDEN,
            Self::NoDevice => StatusCode::NOT_FOUND,
            Self::DeviceLimit | Self::NoLink => StatusCode::CONFLICT,
        }
    }

    pub(super) fn unavailable(cause: impl std::fmt::Display) -> Self {
        Self::Unavailable(cause.to_string())
    }
}

impl From<OidcError> for SignInRefusal {
    fn from(error: OidcError) -> Self {
        match error {
            OidcError::TooOften => Self::TooOften,
            OidcError::Repeated => Self::AttemptLost,
            OidcError::Denied(code) => Self::Denied(code.to_owned()),
            OidcError::Unreachable(_)
            | OidcError::Status(..)
            | OidcError::OtherIssuer(_)
            | OidcError::PlainHttp
            | OidcError::NoKeys
            | OidcError::ClientRefused
            | OidcError::Unauthorized => Self::unavailable(error),
            OidcError::Malformed(_)
            | OidcError::CodeRefused(_)
            | OidcError::CallbackIssuer
            | OidcError::IdToken(_)
            | OidcError::OtherSubject => Self::BadAnswer(error.to_string()),
        }
    }
}

impl From<LedgerError> for SignInRefusal {
    fn from(error: LedgerError) -> Self {
        match error {
            LedgerError::OutcomeUnknown(_) => Self::OutcomeUnknown,
            LedgerError::Overloaded | LedgerError::Unavailable(_) => Self::unavailable(error),
        }
    }
}

impl From<NoRandomness> for SignInRefusal {
    fn from(error: NoRandomness) -> Self {
        Self::unavailable(error)
    }
}
