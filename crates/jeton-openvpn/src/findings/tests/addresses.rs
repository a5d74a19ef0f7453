//! Fixed addresses and the pool.

use super::{Case, Site, absent, warning};
use crate::findings::FindingName::{FixedAddressInPool, FixedAddressShared};

const SUBNET: &str = "10.8.0.2 255.255.255.0";

pub(super) const CASES: &[Case] = &[
    warning(FixedAddressInPool, "subnet", |site| fix(site, "topology subnet", SUBNET))
        .saying("olga (10.8.0.2), because the server's pool is 10.8.0.2 to 10.8.0.254"),
    warning(FixedAddressInPool, "net30", |site| fix(site, "topology net30", "10.8.0.9 10.8.0.10"))
        .saying("--move-pool"),
    warning(FixedAddressInPool, "with IPv6", |site| fix(site, "server-ipv6 fd00::/64", SUBNET))
        .saying("jeton cannot move it"),
    absent(FixedAddressInPool, "above net30's pool", |site| fix(site, "", "10.8.0.253 10.8.0.254")),
    absent(FixedAddressInPool, "the pool is moved", |site| {
        fix(site, "server 10.8.0.0 255.255.255.0 nopool\nifconfig-pool 10.8.0.9 10.8.0.99", SUBNET);
    }),
    absent(FixedAddressInPool, "no client uses the pool", |site| fix(site, "ccd-exclusive", SUBNET)),
    warning(FixedAddressInPool, "one admitted client uses the pool", |site| {
        fix(site, "ccd-exclusive", SUBNET);
        site.write("ccd/alice", "");
    }),
    warning(FixedAddressInPool, "behind many other files", |site| {
        fix(site, "", SUBNET);
        (0..300).for_each(|number| site.write(&format!("ccd/a{number}"), ""));
    }),
    warning(FixedAddressShared, "with duplicate-cn", |site| fix(site, "duplicate-cn", SUBNET))
        .saying("share the fixed address of olga"),
    absent(FixedAddressShared, "without duplicate-cn", |site| fix(site, "", SUBNET)),
    absent(FixedAddressShared, "without an address", |site| {
        site.server("client-config-dir ccd\nduplicate-cn");
        site.write("ccd/olga", "push \"ping 5\"\n");
    }),
];

fn fix(site: &Site, lines: &str, address: &str) {
    site.server(&format!("client-config-dir ccd\n{lines}"));
    site.write("ccd/olga", &format!("ifconfig-push {address}\n"));
}
