//! What can go wrong with the provider. No error quotes a token, a code or the provider's
//! description of an error, which may repeat them.

use thiserror::Error;

/// Why the provider has not vouched for an account.
#[derive(Clone, Debug, Eq, Error, PartialEq)]
pub enum OidcError {
    #[error("{0}")]
    Unreachable(String),
    #[error("the sign-in provider answers the request for its {0} with the status {1}")]
    Status(&'static str, u16),
    #[error("the sign-in provider's {0} is malformed or too long")]
    Malformed(&'static str),
    #[error("the sign-in provider calls itself {0:?}, and `sign_in.issuer` must be exactly that")]
    OtherIssuer(String),
    #[error("the sign-in provider's configuration has an address without https")]
    PlainHttp,
    #[error("the sign-in provider publishes no signing key; give it an RSA or EC key")]
    NoKeys,
    #[error("the sign-in provider has refused with the error `{0}`")]
    Denied(&'static str),
    #[error("the answer in the browser does not name `sign_in.issuer` as its issuer")]
    CallbackIssuer,
    #[error("this attempt to sign in is finished already")]
    Repeated,
    #[error("too many sign-ins have failed, or are waiting for the provider")]
    TooOften,
    #[error(
        "the sign-in provider refuses `sign_in.client_id` or the client secret, which may have \
         expired"
    )]
    ClientRefused,
    #[error(
        "the sign-in provider answers the request for a token with the status 401, so it probably \
         refuses `sign_in.client_id` or the client secret"
    )]
    Unauthorized,
    #[error("the sign-in provider refuses the code from the browser with the error `{0}`")]
    CodeRefused(&'static str),
    #[error("the sign-in provider's ID token {0}")]
    IdToken(#[from] IdTokenFault),
    #[error("the sign-in provider's UserInfo is about a different account from its ID token")]
    OtherSubject,
}

/// Why an ID token is not accepted, in the order of the checks.
#[derive(Clone, Debug, Eq, Error, PartialEq)]
pub enum IdTokenFault {
    #[error("is malformed, encrypted, or another type of token")]
    Malformed,
    #[error("is not signed with an RSA, EC or Ed25519 key")]
    Algorithm,
    #[error("is not signed with a key that the provider publishes")]
    Signature,
    #[error("has a different issuer from `sign_in.issuer`")]
    Issuer,
    #[error("is not for `sign_in.client_id`")]
    Audience,
    #[error("has further audiences that are not in `sign_in.trusted_audiences`: {0:?}")]
    OtherAudience(Vec<String>),
    #[error("has expired, or is too old; compare the clocks")]
    Expired,
    #[error("is not valid yet; compare the clocks")]
    NotYet,
    #[error("belongs to another attempt to sign in")]
    Nonce,
    #[error("belongs to another access token")]
    AccessToken,
}
