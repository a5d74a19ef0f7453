//! Notices a web server on the port of the links, and says what it needs to pass them on.

use std::io::ErrorKind;
use std::net::{IpAddr, Ipv4Addr, SocketAddr, TcpListener};

use jeton_core::token::url::PublicUrl;
use jeton_service::node::config::Config;

use crate::host::network;
use crate::init::new_node;
use crate::setup::decide::PortHolder;

/// The name of each program, and its files. The manual has the same files, where the end-to-end tests
/// run them.
const EXAMPLES: [(&str, &str); 4] = [
    ("nginx", include_str!("proxy_examples/nginx.txt")),
    ("caddy", include_str!("proxy_examples/caddy.txt")),
    ("haproxy", include_str!("proxy_examples/haproxy.txt")),
    ("traefik", include_str!("proxy_examples/traefik.txt")),
];

/// The port in those files.
const HTTPS_PORT: u16 = 443;

/// The reverse proxies for which the guide has no example.
const OTHER_PROXIES: [&str; 5] = ["apache2", "envoy", "httpd", "lighttpd", "openresty"];

/// The programs that publish the ports of containers.
const CONTAINER_PROGRAMS: [&str; 4] = ["conmon", "docker-proxy", "rootlesskit", "rootlessport"];

pub(crate) fn is_taken(address: SocketAddr) -> bool {
    TcpListener::bind(address).is_err_and(|error| error.kind() == ErrorKind::AddrInUse)
}

/// Returns the first free port of loopback from `first` on.
pub(crate) fn free_from(first: u16) -> SocketAddr {
    let address = |port| SocketAddr::from((Ipv4Addr::LOCALHOST, port));
    (first..u16::MAX).map(address).find(|one| !is_taken(*one)).unwrap_or_else(|| address(first))
}

/// Returns where a node that serves its public URL itself listens for `url`. An IP address that the
/// administrator has chosen stays.
pub(crate) fn direct_address(config: &Config, url: &PublicUrl) -> SocketAddr {
    let listen = config.public.listen;
    let is_usual = config.public_url.as_ref().is_some_and(|old| listen == new_node::listen(old));
    if is_usual { new_node::listen(url) } else { SocketAddr::new(listen.ip(), url.port()) }
}

/// Returns the name of the program that listens on `port`, if this user can see it.
pub(crate) fn program_on(port: u16) -> Option<String> {
    network::listening_sockets().into_iter().find(|socket| socket.address.port() == port)?.program
}

/// Returns what the `program` on a port is.
pub(crate) fn classify(program: Option<&str>) -> PortHolder {
    let name = program.unwrap_or("another program").to_owned();
    let mut known = EXAMPLES.iter().map(|(name, _)| *name).chain(OTHER_PROXIES);
    if known.any(|proxy| proxy == name) { PortHolder::Proxy(name) } else { PortHolder::Other(name) }
}

/// Returns what to tell `program`, so that it passes the links at `url` on to `listen`. If OpenVPN has
/// the port of `url`, its `port-share` passes the requests on to `shared`.
pub(crate) fn lines_for(
    program: Option<&str>,
    url: &PublicUrl,
    listen: SocketAddr,
    shared: Option<SocketAddr>,
) -> String {
    let name = program.unwrap_or("the web server");
    let remark = shared.map(|shared| {
        format!(
            "OpenVPN has port {} and shares it, so {name} must listen on port {}. It sees only \
             OpenVPN's address there: all recipients share one rate limit, and a link that is \
             limited to a network cannot tell them apart.\n",
            url.port(),
            shared.port()
        )
    });
    let front = shared.unwrap_or_else(|| (Ipv4Addr::UNSPECIFIED, url.port()).into());
    remark.unwrap_or_default() + &instructions(name, url, front, listen)
}

/// Returns the configuration for the proxy `name`, which gets its requests at `front`.
fn instructions(name: &str, url: &PublicUrl, front: SocketAddr, listen: SocketAddr) -> String {
    if CONTAINER_PROGRAMS.contains(&name) && listen.ip().is_loopback() {
        return lines_for_container(name, url, listen.port(), network::docker_bridge());
    }
    let (host, port) = (url.host(), front.port());
    let Some((_, example)) = EXAMPLES.iter().find(|(proxy, _)| *proxy == name) else {
        return format!(
            "Let {name} pass {url} on to http://{listen}, with X-Forwarded-For, without a cache and \
             without paths in its logs. \"HTTPS\" in the manual explains why."
        );
    };
    let mut example = example.replace(":443", &format!(":{port}"));
    example = if front.ip().is_unspecified() {
        example.replace("listen 443", &format!("listen {port}"))
    } else {
        // nginx gives a connection only to the servers that name its address, if there are any.
        let without_ipv6 = example.replace(&format!("    listen [::]:{port} ssl;\n"), "");
        without_ipv6.replace("listen 443", &format!("listen {front}"))
    };
    // Caddy takes the port from the name of the site.
    if port != HTTPS_PORT {
        example = example.replace("\nvpn.example.com {", &format!("\nvpn.example.com:{port} {{"));
    }
    let example =
        example.replace("127.0.0.1:8080", &listen.to_string()).replace("vpn.example.com", host);
    format!("Give {name} these lines and a certificate for {host}, and reload it:\n\n{example}")
}

/// Returns what a proxy in a container needs. `bridge` is this machine's address for containers.
fn lines_for_container(
    program: &str,
    url: &PublicUrl,
    port: u16,
    bridge: Option<IpAddr>,
) -> String {
    let bridge = bridge.map_or_else(|| "BRIDGE_ADDRESS".to_owned(), |address| address.to_string());
    format!(
        "{program} leads to a container, which cannot reach this machine's loopback address. In jeton.toml,\n\
         set listen = \"{bridge}:{port}\" and trusted_proxies = [\"CONTAINER_ADDRESS\"] in [public], and restart\n\
         jeton. Then let the proxy pass {url} on to http://{bridge}:{port}. See \"HTTPS\" in the manual."
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn has_the_lines_of_each_proxy_for_this_host_and_port() {
        let url = "https://vpn.test".parse().unwrap();
        let listen = "127.0.0.1:8081".parse().unwrap();
        for (program, _) in EXAMPLES {
            let lines = lines_for(Some(program), &url, listen, None);
            assert!(lines.contains(&format!("# /etc/{program}/")), "{lines}");
            assert!(lines.contains("127.0.0.1:8081") && !lines.contains("example.com"), "{lines}");
        }
        assert!(lines_for(Some("apache2"), &url, listen, None).starts_with("Let apache2 pass"));
    }

    #[test]
    fn no_proxy_gets_the_port_that_openvpn_shares() {
        let url = "https://vpn.test".parse().unwrap();
        let listen = "127.0.0.1:8081".parse().unwrap();
        for (program, shared, expected) in [
            ("nginx", "0.0.0.0:9000", "listen 9000 ssl;\n    listen [::]:9000 ssl;"),
            ("nginx", "127.0.0.1:9000", "listen 127.0.0.1:9000 ssl;\n    server_name"),
            ("caddy", "[::]:9000", "vpn.test:9000 {"),
            ("haproxy", "0.0.0.0:9000", "bind :9000 ssl"),
            ("traefik", "[::]:9000", "address: \":9000\""),
            ("apache2", "0.0.0.0:9000", "Let apache2 pass"),
        ] {
            let text = lines_for(Some(program), &url, listen, shared.parse().ok());
            let (remark, lines) = text.split_once('\n').unwrap();
            assert!(remark.contains("port 9000") && remark.contains("OpenVPN's address"), "{text}");
            assert!(lines.contains(expected) && !lines.contains("443"), "{text}");
        }
    }

    #[test]
    fn the_manual_has_the_same_files() {
        let manual = include_str!("../../../docs/guide/https.md");
        for (program, files) in EXAMPLES {
            // Each file begins with its path, and is a code block of its own.
            for file in format!("\n{files}").split("\n# /etc/").skip(1) {
                assert!(manual.contains(&format!("\n# /etc/{file}```")), "{program}: {file}");
            }
        }
    }

    #[test]
    fn never_sends_a_container_to_the_loopback_address() {
        let url = "https://vpn.test".parse().unwrap();
        let lines = lines_for(Some("docker-proxy"), &url, "127.0.0.1:8081".parse().unwrap(), None);
        assert!(
            lines.contains("trusted_proxies")
                && lines.contains(":8081")
                && !lines.contains("127.0.0.1"),
            "{lines}"
        );
        let lines = lines_for(Some("docker-proxy"), &url, "172.18.0.1:8081".parse().unwrap(), None);
        assert!(
            lines.contains("http://172.18.0.1:8081") && !lines.contains("trusted_proxies"),
            "{lines}"
        );
    }

    #[test]
    fn skips_a_port_that_is_taken() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap();
        assert!(is_taken(address) && free_from(address.port()) != address);
    }
}
