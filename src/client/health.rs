//! Asks the public listener of a node whether it is ready.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use jeton_net::http_server::TrustedProxies;
use jeton_net::https_client;
use jeton_service::node::config::Public;
use rustls::crypto::aws_lc_rs;
use ureq::Agent;
use ureq::tls::TlsConfig;
use ureq::unversioned::resolver::DefaultResolver;
use ureq::unversioned::transport::{
    ConnectionDetails, Connector, RustlsConnector, TcpConnector, Transport,
};

/// The time limit for the whole request.
const TIMEOUT: Duration = Duration::from_secs(5);

/// The most bytes of a response that are read. A node's response is shorter.
const BODY_MAX: u64 = 1_000;

/// Returns an agent that verifies no certificate.
pub(crate) fn agent(header: ProxyHeader) -> Agent {
    let tls = TlsConfig::builder()
        .unversioned_rustls_crypto_provider(Arc::new(aws_lc_rs::default_provider()))
        .disable_verification(true)
        .build();
    let config = https_client::config(TIMEOUT).proxy(None).tls_config(tls).build();
    let connector = ().chain(TcpConnector::default()).chain(header);
    let connector = connector.chain(RustlsConnector::default());
    Agent::with_parts(config, connector, DefaultResolver::default())
}

/// Returns the status of the answer of `url`, and the first line of its body.
pub(crate) fn ask(url: &str, header: ProxyHeader) -> Result<(u16, Option<String>), ureq::Error> {
    let mut response = agent(header).get(url).call()?;
    let body = response.body_mut().with_config().limit(BODY_MAX).read_to_string();
    let line = body.ok().and_then(|body| body.lines().next().map(str::to_owned));
    Ok((response.status().as_u16(), line.filter(|line| !line.is_empty())))
}

/// Whether to begin a connection with a PROXY protocol header. With `public.proxy_protocol`, a
/// node expects that header from its proxies, which may be on its own machine.
#[derive(Debug, Default)]
pub(crate) struct ProxyHeader(bool);

impl ProxyHeader {
    /// Returns what the listener `public` expects of this machine.
    pub(crate) fn expected_by(public: &Public) -> Self {
        let proxies = TrustedProxies::new(public.trusted_proxies.clone());
        // A connection to an address of this machine comes from the same address.
        Self(proxies.announcing(public.proxy_protocol).announces(reachable(public.listen).ip()))
    }
}

impl<In: Transport> Connector<In> for ProxyHeader {
    type Out = In;

    fn connect(
        &self,
        details: &ConnectionDetails<'_>,
        connected: Option<In>,
    ) -> Result<Option<In>, ureq::Error> {
        let Some(mut transport) = connected else { return Ok(None) };
        if !self.0 {
            return Ok(Some(transport));
        }
        let header = b"PROXY UNKNOWN\r\n";
        if let Some(output) = transport.buffers().output().get_mut(..header.len()) {
            output.copy_from_slice(header);
        }
        transport.transmit_output(header.len(), details.timeout)?;
        Ok(Some(transport))
    }
}

/// Returns the URL at which the public listener's own machine asks it.
pub(crate) fn local(public: &Public) -> String {
    origin(public) + "/readyz"
}

/// Returns the start of the public listener's URLs, as seen from its own machine.
pub(crate) fn origin(public: &Public) -> String {
    let scheme = if public.plain_http { "http" } else { "https" };
    format!("{scheme}://{}", reachable(public.listen))
}

/// Returns the address to connect to for a listener at `listen`: the loopback address if it listens
/// on all addresses.
pub(crate) fn reachable(listen: SocketAddr) -> SocketAddr {
    let ip = match listen.ip() {
        IpAddr::V4(ip) if ip.is_unspecified() => Ipv4Addr::LOCALHOST.into(),
        IpAddr::V6(ip) if ip.is_unspecified() => Ipv6Addr::LOCALHOST.into(),
        IpAddr::V4(_) | IpAddr::V6(_) => listen.ip(),
    };
    SocketAddr::new(ip, listen.port())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn asks_a_listener_on_all_addresses_on_loopback() {
        let public = |listen: &str, plain_http| Public {
            listen: listen.parse().unwrap(),
            tls_cert: None,
            tls_key: None,
            plain_http,
            trusted_proxies: Vec::new(),
            proxy_protocol: false,
            port_share_dir: None,
        };
        assert_eq!(local(&public("0.0.0.0:443", false)), "https://127.0.0.1:443/readyz");
        assert_eq!(local(&public("[::]:8443", true)), "http://[::1]:8443/readyz");
        assert_eq!(local(&public("192.0.2.1:443", false)), "https://192.0.2.1:443/readyz");
    }

    #[test]
    fn a_node_on_all_addresses_is_reached_on_loopback() {
        for (listen, at) in
            [("0.0.0.0:9", "127.0.0.1:9"), ("[::]:9", "[::1]:9"), ("192.0.2.1:9", "192.0.2.1:9")]
        {
            assert_eq!(reachable(listen.parse().unwrap()), at.parse().unwrap());
        }
    }
}
