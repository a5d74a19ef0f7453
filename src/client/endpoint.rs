//! Where the admin API of a node is: at a socket of this machine, or at a URL.

use std::fmt;
use std::path::PathBuf;
use std::str::FromStr;
use std::time::Duration;

use jeton_core::token::url::PublicUrl;
use jeton_net::{https_client, trusted_roots};
use thiserror::Error;
use ureq::Agent;

use super::socket_transport::{SocketConnector, SocketResolver};

/// The timeouts for a connection and for a whole response.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
const RESPONSE_TIMEOUT: Duration = Duration::from_mins(1);

/// Where the admin API of a node is.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(crate) enum Endpoint {
    /// The socket of the node on this machine.
    Socket(PathBuf),
    /// The node that the command line names.
    Url(NodeUrl),
}

/// `https://HOST[:PORT]`, or `http://` and a loopback address, as for a tunnel.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(crate) struct NodeUrl(String);

/// The text is not the URL of a node.
#[derive(Clone, Copy, Debug, Eq, Error, PartialEq)]
#[error(
    "expected https://HOST:PORT, or http://127.0.0.1:PORT for a tunnel: others could read the token \
     that is sent"
)]
pub(crate) struct NodeUrlError;

impl From<&PublicUrl> for NodeUrl {
    fn from(url: &PublicUrl) -> Self {
        Self(url.to_string())
    }
}

impl Endpoint {
    /// Returns the start of each URL.
    pub(super) fn origin(&self) -> &str {
        match self {
            Self::Socket(_) => "http://127.0.0.1",
            Self::Url(NodeUrl(url)) => url,
        }
    }

    /// Returns an agent that connects there and nowhere else: it uses no proxy and follows no
    /// redirect, because either could read the token.
    pub(super) fn agent(&self) -> Agent {
        self.agent_within(RESPONSE_TIMEOUT)
    }

    /// Returns an [agent](Self::agent) that waits at most `timeout` for a whole response.
    pub(super) fn agent_within(&self, timeout: Duration) -> Agent {
        self.new_agent(timeout, false)
    }

    /// Returns an [agent](Self::agent) that keeps its connection to a socket, too. An idle connection
    /// would delay a stop of the node, so this is for requests that follow each other at once.
    pub(super) fn keeping_agent(&self) -> Agent {
        self.new_agent(RESPONSE_TIMEOUT, true)
    }

    fn new_agent(&self, timeout: Duration, is_kept: bool) -> Agent {
        let connect_timeout = CONNECT_TIMEOUT.min(timeout);
        let config =
            https_client::config(timeout).proxy(None).timeout_connect(Some(connect_timeout));
        match self {
            Self::Socket(path) => {
                let connector =
                    SocketConnector { path: path.clone(), timeout: connect_timeout, is_kept };
                Agent::with_parts(config.build(), connector, SocketResolver)
            }
            Self::Url(NodeUrl(url)) if url.starts_with("https:") => {
                config.tls_config(trusted_roots::with(&[])).build().new_agent()
            }
            Self::Url(_) => config.build().new_agent(),
        }
    }
}

impl fmt::Display for Endpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Socket(path) => path.display().fmt(f),
            Self::Url(NodeUrl(url)) => f.write_str(url),
        }
    }
}

impl FromStr for NodeUrl {
    type Err = NodeUrlError;

    fn from_str(text: &str) -> Result<Self, NodeUrlError> {
        let parse = |text: &str| text.parse::<PublicUrl>().map_err(|_| NodeUrlError);
        let Some(rest) = text.strip_prefix("http://") else {
            return Ok(Self(parse(text)?.to_string()));
        };
        let url = parse(&format!("https://{rest}"))?;
        let is_loopback = url.host() == "localhost"
            || url.host().parse().is_ok_and(|host: std::net::IpAddr| host.is_loopback());
        is_loopback.then(|| Self(url.to_string().replacen("https", "http", 1))).ok_or(NodeUrlError)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sends_tokens_in_the_clear_only_to_this_machine() {
        for (text, url) in [
            ("https://vpn.example.com:8444/", "https://vpn.example.com:8444"),
            ("http://127.0.0.1:8444", "http://127.0.0.1:8444"),
            ("http://localhost:8444/", "http://localhost:8444"),
            ("http://[::1]:8444", "http://[::1]:8444"),
        ] {
            assert_eq!(text.parse(), Ok(NodeUrl(url.to_owned())));
        }
        for text in [
            "http://vpn.example.com:8444",
            "http://192.0.2.1",
            "http://127.0.0.1.example.com",
            "http://user@127.0.0.1",
            "127.0.0.1:8444",
            "ftp://127.0.0.1",
            "",
        ] {
            assert_eq!(text.parse::<NodeUrl>(), Err(NodeUrlError), "{text}");
        }
    }
}
