//! Signing in with a company account, by OpenID Connect. It ends in an ordinary link.
//!
//! A node that mints has the client secret, and decides everything. Other nodes relay each request
//! to it. What lasts from one request to the next is in the browser's cookies or in the ledger.
//!
//! ```text
//! dispatch    what the listeners call; answers here, or relays
//! request     what a browser asks, and the answers; refusal has the reasons to refuse
//! accounts    the sign-in at a node that mints, top to bottom
//! devices     what a signed-in user can see and change
//! trial       the sign-in of `jeton sign-in test`, which stores nothing
//!
//! oidc/       the protocol: discovery, the exchange of the code, the checks of the ID token
//! provider_identity from claims to an account, and which rules it matches (pure)
//! names       which user name a new account gets (pure); code is how an administrator decides
//! explanation why an account is refused, for administrators (pure)
//! attempt     the cookie of one attempt to sign in
//! session     the cookie of a signed-in user
//! ```

mod accounts;
mod addresses;
mod attempt;
mod code;
mod devices;
mod dispatch;
mod explanation;
pub mod fuzzing;
mod names;
mod oidc;
mod provider_identity;
mod refusal;
mod request;
mod session;
mod settings;
#[cfg(test)]
mod tests;
mod trial;

pub(crate) use accounts::{AccountSources, OperatorAccount};
pub use addresses::{ACCOUNT_PATH, operator_callback, user_callback};
pub(crate) use addresses::{
    OPERATOR_CALLBACK_PATH, USER_CALLBACK_PATH, is_alias, is_loopback_authority,
};
pub(crate) use attempt::{SignInAttempt, SignInTarget};
pub use code::AccountCode;
pub use dispatch::SignIn;
pub(crate) use oidc::Callback;
pub use oidc::OidcProvider;
pub(crate) use refusal::{NameObstacle, RefusedSignIn, SignInRefusal};
pub(crate) use request::{AccountAnswer, AccountChange, AccountRequest, AccountView, OwnDevice};
pub(crate) use session::SessionText;
pub use settings::SignInSettings;
pub(crate) use settings::{AccountRule, is_confidential};
