//! The connection to the provider.

use std::time::Duration;

use jeton_core::failure::Failure;
use jeton_core::os::input;
use jeton_net::{https_client, tls, trusted_roots};
use ureq::Agent;
use zeroize::Zeroizing;

use super::error::OidcError;
use super::messages::{ANSWER_LEN_MAX, ProviderResponse};
use crate::sign_in::settings::SignInSettings;

/// The time limit for one request.
pub(super) const TIMEOUT: Duration = Duration::from_secs(10);

/// A request to the provider. It may hold secrets, so there is no `Debug`.
#[derive(Default)]
pub(in crate::sign_in) struct ProviderCall {
    pub(in crate::sign_in) url: String,
    pub(in crate::sign_in) authorization: Option<Zeroizing<String>>,
    /// The encoded form of a `POST`; `None` for a `GET`.
    pub(in crate::sign_in) form: Option<Zeroizing<String>>,
}

/// Sends requests to the provider. Tests replace the network here.
pub(in crate::sign_in) trait ProviderTransport: Send + Sync {
    /// Blocks until the response has arrived.
    fn send(&self, call: &ProviderCall) -> Result<ProviderResponse, OidcError>;
}

/// Returns a client that trusts the system's root certificates and `sign_in.ca_file`. It uses the
/// proxy in `HTTPS_PROXY`, unless the provider is on this machine.
pub(super) fn network_client(settings: &SignInSettings) -> Result<Agent, Failure> {
    let roots = match &settings.ca_file {
        Some(file) => tls::read_chain(file).map_err(|error| {
            Failure::new(&error, "`sign_in.ca_file` must name a file with certificates in PEM")
        })?,
        None => Vec::new(),
    };
    // A code is good for one request, so it must not go into a connection that has died meanwhile.
    let mut config = https_client::config(TIMEOUT)
        .max_idle_connections(0)
        .accept("application/json")
        .tls_config(trusted_roots::with(&roots));
    if settings.is_provider_local() {
        config = config.proxy(None);
    }
    Ok(config.build().new_agent())
}

impl ProviderTransport for Agent {
    fn send(&self, call: &ProviderCall) -> Result<ProviderResponse, OidcError> {
        exchange(self, call).map_err(|error| OidcError::Unreachable(explain(&error)))
    }
}

fn exchange(agent: &Agent, call: &ProviderCall) -> Result<ProviderResponse, ureq::Error> {
    let mut request = ureq::http::Request::builder().uri(&call.url);
    if let Some(authorization) = &call.authorization {
        request = request.header("Authorization", authorization.as_str());
    }
    let response = match &call.form {
        Some(form) => {
            let request = request.header("Content-Type", "application/x-www-form-urlencoded");
            agent.run(request.method("POST").body(form.as_bytes())?)?
        }
        None => agent.run(request.body(())?)?,
    };

    let status = response.status().as_u16();
    // One more byte shows that the answer is too long.
    let body = input::start(response.into_body().into_reader(), ANSWER_LEN_MAX + 1)?;
    Ok(ProviderResponse { status, body: body.into() })
}

fn explain(error: &ureq::Error) -> String {
    match trusted_roots::certificate_error(error) {
        Some(error) => format!(
            "the certificate of the sign-in provider is not trusted ({error}): {}",
            trusted_roots::remedy(error, "sign_in.ca_file")
        ),
        None => format!("the sign-in provider does not answer: {error}"),
    }
}
