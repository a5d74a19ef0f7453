//! Routes of generated templates.

use super::{Case, Site, absent, warning};
use crate::findings::FindingName::RouteMissing;

pub(super) const CASES: &[Case] = &[
    warning(RouteMissing, "no route", |site| generate(site, "")).saying("redirect-gateway def1"),
    warning(RouteMissing, "the server's own route", |site| {
        generate(site, "route 10.1.0.0 255.255.0.0\npush \"route-gateway 10.8.0.1\"");
    }),
    absent(RouteMissing, "the administrator's template", |_| {}),
    absent(RouteMissing, "all is pushed", |site| generate(site, "push redirect-gateway")),
    absent(RouteMissing, "a host is pushed", |site| generate(site, "push \"route 10.1.0.1\"")),
    absent(RouteMissing, "a script", |site| generate(site, "client-connect /bin/true")),
    absent(RouteMissing, "a bridge", |site| generate(site, "dev tap")),
    absent(RouteMissing, "the template has one", |site| {
        generate(site, "");
        site.profile("redirect-gateway def1");
    }),
    absent(RouteMissing, "a user's file", |site| with_file(site, "ccd/alice")),
    absent(RouteMissing, "the default file", |site| with_file(site, "ccd/DEFAULT")),
];

/// Gives the profile the lines of a generated template that sets no routes.
fn generate(site: &Site, server_lines: &str) {
    site.server(server_lines);
    site.profile("nobind\npersist-tun\nresolv-retry infinite");
}

fn with_file(site: &Site, name: &str) {
    generate(site, "client-config-dir ccd");
    site.write(name, "push \"route 10.1.0.1\"\n");
}
