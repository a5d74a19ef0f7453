//! Reads what the provider sends: its configuration, the callback, tokens and UserInfo. Pure.

use actix_web::web::Query;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use url::Url;
use zeroize::Zeroizing;

use super::error::OidcError;
use crate::sign_in::settings::{SignInSettings, is_confidential};

/// The most bytes of an answer of the provider.
pub(in crate::sign_in) const ANSWER_LEN_MAX: usize = 256 << 10;

/// The most bytes of the query of a callback. A code of Entra ID has some 2,000.
const QUERY_LEN_MAX: usize = 8 << 10;

/// The error codes that may be repeated in a message. Source: RFC 6749, sections 4.1.2.1 and 5.2,
/// and OpenID Connect Core, section 3.1.2.6.
const ERROR_CODES: [&str; 13] = [
    "access_denied",
    "consent_required",
    "interaction_required",
    "invalid_client",
    "invalid_grant",
    "invalid_request",
    "invalid_scope",
    "login_required",
    "server_error",
    "temporarily_unavailable",
    "unauthorized_client",
    "unsupported_grant_type",
    "unsupported_response_type",
];

/// The claims that say that `email` is verified. The second is that of Entra ID.
pub(in crate::sign_in) const EMAIL_PROOFS: [&str; 2] = ["email_verified", "xms_edov"];

/// What the provider says about an account.
pub(in crate::sign_in) type AccountClaims = Map<String, Value>;

/// A response of the provider. It may hold tokens, so there is no `Debug`.
pub(in crate::sign_in) struct ProviderResponse {
    pub(in crate::sign_in) status: u16,
    pub(in crate::sign_in) body: Zeroizing<Vec<u8>>,
}

impl ProviderResponse {
    /// Reads a successful response. Errors call it `what`.
    pub(super) fn read<T: DeserializeOwned>(&self, what: &'static str) -> Result<T, OidcError> {
        if self.status != 200 {
            return Err(OidcError::Status(what, self.status));
        }
        if self.body.len() > ANSWER_LEN_MAX {
            return Err(OidcError::Malformed(what));
        }
        serde_json::from_slice(&self.body).map_err(|_| OidcError::Malformed(what))
    }
}

/// The provider's configuration. Source: OpenID Connect Discovery, section 3.
#[derive(Debug, Deserialize)]
pub(in crate::sign_in) struct Discovery {
    issuer: String,
    pub(super) authorization_endpoint: String,
    pub(super) token_endpoint: String,
    pub(super) jwks_uri: String,
    pub(super) userinfo_endpoint: Option<String>,
    scopes_supported: Option<Vec<String>>,
    token_endpoint_auth_methods_supported: Option<Vec<String>>,
    authorization_response_iss_parameter_supported: Option<bool>,
}

impl Discovery {
    pub(in crate::sign_in) fn parse(
        response: &ProviderResponse,
        settings: &SignInSettings,
    ) -> Result<Self, OidcError> {
        let found: Self = response.read("configuration")?;
        if found.issuer != settings.issuer {
            return Err(OidcError::OtherIssuer(found.issuer.chars().take(200).collect()));
        }

        let required = [&found.authorization_endpoint, &found.token_endpoint, &found.jwks_uri];
        for endpoint in required.into_iter().chain(&found.userinfo_endpoint) {
            let url = Url::parse(endpoint).map_err(|_| OidcError::Malformed("configuration"))?;
            // A provider elsewhere must not make jeton call the services of this machine.
            let is_allowed = url.scheme() == "https" || settings.issuer.starts_with("http:");
            if !is_allowed || !is_confidential(&url) {
                return Err(OidcError::PlainHttp);
            }
        }
        Ok(found)
    }

    /// Returns the scopes to ask for. Some providers send groups only for the scope `groups`, and
    /// others refuse a scope that they do not know.
    pub(super) fn scope(&self, settings: &SignInSettings) -> String {
        if let Some(scopes) = &settings.scopes {
            return scopes.join(" ");
        }
        let mut scope = "openid profile email".to_owned();
        if self.scopes_supported.iter().flatten().any(|listed| listed == "groups") {
            scope.push_str(" groups");
        }
        scope
    }

    /// Returns `true` if the client secret belongs into the form, and not into `Authorization`.
    pub(super) fn wants_secret_in_form(&self) -> bool {
        let methods = self.token_endpoint_auth_methods_supported.as_deref().unwrap_or_default();
        let has = |method: &str| methods.iter().any(|listed| listed == method);
        has("client_secret_post") && !has("client_secret_basic")
    }
}

/// The query with which the browser comes back. It holds a code, so there is no `Debug`.
#[derive(Clone, Deserialize, Serialize)]
pub(crate) struct Callback {
    pub state: String,
    code: Option<Zeroizing<String>>,
    iss: Option<String>,
    error: Option<String>,
}

impl Callback {
    /// Returns `None` if the query is too long, lacks `state`, or repeats a parameter.
    pub(crate) fn parse(query: &str) -> Option<Self> {
        if query.len() > QUERY_LEN_MAX {
            return None;
        }
        Query::from_query(query).map(Query::into_inner).ok()
    }

    /// Returns the code, if it is from this provider. Source: RFC 9207, section 2.4.
    pub(super) fn code(&self, discovery: &Discovery) -> Result<&str, OidcError> {
        if let Some(error) = &self.error {
            return Err(OidcError::Denied(known_error(error)));
        }
        let is_own = match &self.iss {
            Some(issuer) => *issuer == discovery.issuer,
            None => discovery.authorization_response_iss_parameter_supported != Some(true),
        };
        if !is_own {
            return Err(OidcError::CallbackIssuer);
        }
        let code = self.code.as_ref().ok_or(OidcError::Malformed("answer in the browser"))?;
        Ok(code)
    }
}

/// What the provider gives for a code. Source: OpenID Connect Core, section 3.1.3.3.
#[derive(Deserialize)]
pub(in crate::sign_in) struct ProviderTokens {
    pub(in crate::sign_in) id_token: Zeroizing<String>,
    pub(in crate::sign_in) access_token: Zeroizing<String>,
    token_type: String,
}

#[derive(Deserialize)]
struct TokenRefusal {
    error: String,
}

impl ProviderTokens {
    pub(in crate::sign_in) fn parse(response: &ProviderResponse) -> Result<Self, OidcError> {
        if let Ok(TokenRefusal { error }) = serde_json::from_slice(&response.body) {
            return Err(match known_error(&error) {
                "invalid_client" | "unauthorized_client" => OidcError::ClientRefused,
                code => OidcError::CodeRefused(code),
            });
        }
        let tokens: Self = response.read("token")?;
        if !tokens.token_type.eq_ignore_ascii_case("bearer") {
            return Err(OidcError::Malformed("token"));
        }
        Ok(tokens)
    }
}

fn known_error(code: &str) -> &'static str {
    ERROR_CODES.into_iter().find(|known| *known == code).unwrap_or("unknown")
}

/// Adds the claims of UserInfo that the ID token lacks. Source: OpenID Connect Core, section 5.3.2.
pub(in crate::sign_in) fn add_user_info(
    claims: &mut AccountClaims,
    mut info: AccountClaims,
) -> Result<(), OidcError> {
    if info.get("sub") != claims.get("sub") {
        return Err(OidcError::OtherSubject);
    }

    // That one address is verified says nothing about another address.
    if claims.get("email") != info.get("email") {
        let unused = if claims.contains_key("email") { &mut info } else { &mut *claims };
        unused.retain(|name, _| !EMAIL_PROOFS.contains(&name.as_str()));
    }
    for (name, value) in info {
        claims.entry(name).or_insert(value);
    }
    Ok(())
}
