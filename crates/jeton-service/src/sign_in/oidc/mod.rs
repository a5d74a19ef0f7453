//! The client of OpenID Connect: the code flow with PKCE, for one issuer.
//!
//! `provider` makes the calls and limits them, `http` is the connection, `messages` reads the
//! answers, and `id_token` checks the ID token. No token of the provider outlives its sign-in.
//!
//! No refresh token is stored to ask whether a user still exists. Providers answer a disabled
//! account like a broken directory, and a revocation is final.

mod error;
pub(super) mod http;
pub(super) mod id_token;
pub(super) mod messages;
mod provider;

#[cfg(test)]
pub(super) use error::IdTokenFault;
pub(crate) use error::OidcError;
pub(super) use messages::AccountClaims;
pub(crate) use messages::Callback;
pub use provider::OidcProvider;
