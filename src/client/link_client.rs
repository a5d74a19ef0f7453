//! Redeems links at the public URL, or directly at the listener on this machine.

use std::net::IpAddr;
use std::time::Duration;

use jeton_core::os::input;
use jeton_core::token::Token;
use jeton_core::token::url::{PublicUrl, REST_PATH};
use jeton_net::https_client;
use jeton_service::node::config::Config;
use ureq::Agent;
use ureq::tls::TlsConfig;
use zeroize::Zeroizing;

use super::health::{self, ProxyHeader};

/// How long a name and a connection may take, each.
const CONNECTING: Duration = Duration::from_secs(2);

/// How long a request may take.
const ANSWERING: Duration = Duration::from_secs(5);

/// The most bytes of a profile that are read.
const PROFILE_LEN_MAX: usize = 1 << 20;

/// An HTTP client that shows links only to jeton or its proxy.
pub(crate) struct LinkClient {
    agent: Agent,
    /// The start of each URL.
    pub(crate) origin: String,
    /// The address of the listener on this machine, if the client connects straight to it.
    pub(crate) local: Option<IpAddr>,
}

impl LinkClient {
    /// Spends a use of `token`. Returns the status and the body.
    pub(crate) fn fetch(&self, token: &str) -> Result<(u16, Zeroizing<Vec<u8>>), String> {
        let url = Zeroizing::new([&self.origin, REST_PATH, "?token=", token].concat());
        let hidden = |error: ureq::Error| error.to_string().replace(token, "TOKEN");
        let mut request = self.agent.get(url.as_str());
        // This machine may be a listed proxy, which has to name its client.
        if let Some(own) = self.local {
            request = request.header("X-Forwarded-For", own.to_string());
        }
        let response = request.call().map_err(hidden)?;
        let status = response.status().as_u16();
        let body = input::stream(response.into_body().into_reader(), PROFILE_LEN_MAX);
        Ok((status, body.map_err(|error| error.to_string())?))
    }

    /// Returns a client of `url` that accepts the certificates that `tls` accepts.
    pub(crate) fn public(url: &PublicUrl, tls: TlsConfig) -> Self {
        // No proxy and no redirect, because either could read the token.
        let config = https_client::config(ANSWERING)
            .proxy(None)
            .timeout_resolve(Some(CONNECTING))
            .timeout_connect(Some(CONNECTING))
            .tls_config(tls);
        Self { agent: config.build().new_agent(), origin: url.to_string(), local: None }
    }

    /// Returns a client of the listener on this machine.
    pub(crate) fn local(config: &Config) -> Self {
        let agent = health::agent(ProxyHeader::expected_by(&config.public));
        let local = Some(health::reachable(config.public.listen).ip());
        Self { agent, origin: health::origin(&config.public), local }
    }

    /// Returns `true` if `body` is the profile for the first use of `token`. A proxy may answer with a
    /// page of its own, or with a cached profile.
    pub(crate) fn is_first_download(body: &[u8], token: &Token) -> bool {
        body.starts_with(format!("# jeton download {}/1\n", token.id().nonce).as_bytes())
    }

    /// Returns `true` if a request without a secret gets any response, so the certificate is accepted.
    pub(crate) fn completes_request(&self) -> bool {
        self.agent.get(format!("{}/readyz", self.origin)).call().is_ok()
    }
}
