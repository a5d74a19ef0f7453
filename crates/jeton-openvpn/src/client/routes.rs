//! Which options send a client's traffic through the tunnel. Pure.

use jeton_core::profile::ClientOptions;
use jeton_core::profile::server::syntax::ConfigOption;

use crate::server::ROUTE_OPTIONS;

/// The line that sends all IPv4 traffic through the tunnel.
pub const DEFAULT_ROUTE: &str = "redirect-gateway def1";

/// Lines of every template that jeton generates. They identify such a template, because all releases
/// write them in this order, while OpenVPN's sample and the install scripts use another.
pub const GENERATED_LINES: &str = "nobind\npersist-tun\nresolv-retry infinite";

/// Returns `true` if the profile has a route of its own.
pub fn has_route(client: &ClientOptions) -> bool {
    ROUTE_OPTIONS.iter().any(|name| client.has(name))
}

/// Returns `true` if the profile comes from a template that jeton generated.
pub fn is_generated(client: &ClientOptions) -> bool {
    let expected = ClientOptions::parse(GENERATED_LINES);
    let names: Vec<_> = expected.as_slice().iter().map(ConfigOption::name).collect();
    let mut runs = client.as_slice().windows(names.len());
    runs.any(|run| run.iter().map(ConfigOption::name).eq(names.iter().copied()))
}
