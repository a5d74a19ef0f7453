//! Address, port, protocol, device and framing.

use super::site::Site;
use super::{Case, absent, stops, warning};
use crate::findings::FindingName::{
    AddressDiffers, DeviceDiffers, FramingDiffers, PortDiffers, ProtocolDiffers, RemoteNoHost,
};

/// Replaces the `remote` of the profiles.
fn remote(site: &mut Site, words: &str) {
    site.profile_without("remote");
    site.profile(&format!("remote {words}"));
}

/// Adds a `<connection>` block below the profile's good `remote`.
fn connection(site: &Site, lines: &str) {
    site.profile(&format!("<connection>\n{lines}\n</connection>"));
}

/// Lets the server listen as `lines` say, and the profiles connect to `host`.
fn route(site: &mut Site, lines: &str, host: &str) {
    site.server(lines);
    remote(site, host);
}

pub(super) const CASES: &[Case] = &[
    stops(RemoteNoHost, "no remote", |site| site.profile_without("remote")),
    stops(RemoteNoHost, "a placeholder", |site| remote(site, "YOUR_SERVER_IP")),
    stops(RemoteNoHost, "a placeholder in the block", |site| connection(site, "remote x.x.x.x")),
    stops(RemoteNoHost, "a block without a remote", |site| connection(site, "port 1194")),
    stops(RemoteNoHost, "all are disabled", |site| site.profile("proto-force tcp-client"))
        .saying("remove `proto-force`"),
    warning(RemoteNoHost, "one of two", |site| site.profile("remote YOUR_SERVER_IP")),
    warning(RemoteNoHost, "a name that may resolve", |site| remote(site, "my-server-1")),
    absent(RemoteNoHost, "a short name", |site| remote(site, "vpn")),
    warning(PortDiffers, "the server moved", |site| site.server("port 1195"))
        .saying("write `remote vpn.jeton-tests.net 1195 udp`"),
    warning(PortDiffers, "only the outer remote fits", |site| connection(site, "remote h 1195"))
        .saying("OpenVPN 2 ignores each `remote` outside"),
    warning(PortDiffers, "a later port wins", |site| connection(site, "remote h 1194\nport 5"))
        .saying("as the last line of `<connection>` block 1"),
    warning(PortDiffers, "the port is below the block", |site| {
        connection(site, "remote h");
        site.both("port 1195", "port 1195");
    }),
    absent(PortDiffers, "the port is above the block", |site| {
        site.both("port 1195", "port 1195");
        connection(site, "remote h");
    }),
    absent(PortDiffers, "the second remote fits", |site| site.both("port 5", "remote h 5")),
    stops(ProtocolDiffers, "the server moved", |site| site.server("proto tcp")),
    stops(ProtocolDiffers, "the block has TCP", |site| connection(site, "remote h 1194 tcp")),
    absent(ProtocolDiffers, "both moved", |site| site.both("proto tcp6", "proto tcp-client")),
    absent(ProtocolDiffers, "TCP is below the block", |site| {
        connection(site, "remote h");
        site.profile("proto tcp");
    }),
    stops(AddressDiffers, "UDP on loopback", |site| route(site, "local 127.0.0.2", "127.0.0.1")),
    warning(AddressDiffers, "stunnel may forward TCP", |site| {
        route(site, "local 127.0.0.2\nproto tcp", "127.0.0.1 1194 tcp");
    }),
    warning(AddressDiffers, "another address", |site| route(site, "local 192.0.2.1", "192.0.2.2")),
    warning(AddressDiffers, "only loopback", |site| site.server("local 127.0.0.1")),
    warning(AddressDiffers, "only IPv4", |site| site.both("proto udp4", "proto udp6")),
    warning(AddressDiffers, "only IPv6", |site| {
        route(site, "proto udp6\nbind ipv6only", "192.0.2.1");
    }),
    absent(AddressDiffers, "both families", |site| route(site, "local ::", "192.0.2.1")),
    absent(AddressDiffers, "behind NAT", |site| route(site, "local 10.0.0.1", "192.0.2.1")),
    absent(AddressDiffers, "the same address", |site| route(site, "local 192.0.2.1", "192.0.2.1")),
    stops(DeviceDiffers, "tap", |site| site.server("dev tap0")).saying("`dev tap`"),
    stops(DeviceDiffers, "the type wins", |site| site.profile("dev-type tap"))
        .saying("`dev-type tun`"),
    absent(DeviceDiffers, "other names", |site| site.both("dev office\ndev-type tun", "dev tun7")),
    stops(FramingDiffers, "the server fragments", |site| site.server("fragment 1300"))
        .saying("write `fragment 1300`"),
    stops(FramingDiffers, "the client fragments", |site| site.profile("fragment 1300"))
        .saying("remove `fragment`"),
    absent(FramingDiffers, "both fragment", |site| site.both("fragment 1300", "fragment 1200")),
    stops(FramingDiffers, "fragment is below the block", |site| {
        connection(site, "remote h");
        site.both("fragment 1300", "fragment 1300");
    }),
    stops(FramingDiffers, "only the block for another server fits", |site| {
        connection(site, "remote h 443 tcp");
        connection(site, "remote h\nfragment 1300");
    })
    .saying("from `<connection>` block 2"),
    absent(FramingDiffers, "the block for this server fits", |site| {
        site.server("fragment 1300");
        connection(site, "remote h 443 tcp");
        connection(site, "remote h\nfragment 1300");
    }),
    stops(FramingDiffers, "a verified MTU", |site| site.server("opt-verify\ntun-mtu 1400"))
        .saying("`tun-mtu 1400`"),
    absent(FramingDiffers, "an MTU that is not verified", |site| site.server("tun-mtu 1400")),
    absent(FramingDiffers, "the default MTU", |site| site.both("opt-verify", "tun-mtu 1500")),
    stops(FramingDiffers, "the server frames", |site| site.server("comp-lzo no"))
        .saying("write `comp-lzo no`"),
    stops(FramingDiffers, "the client frames", |site| site.profile("compress"))
        .saying("remove `compress`"),
    stops(FramingDiffers, "two framings", |site| site.both("compress lz4", "comp-lzo")),
    warning(FramingDiffers, "ccd may frame", |site| site.server("comp-lzo\nclient-config-dir c")),
    absent(FramingDiffers, "two spellings", |site| site.both("compress lzo", "comp-lzo no")),
    absent(FramingDiffers, "version 2 adds no byte", |site| site.server("compress stub-v2")),
    absent(FramingDiffers, "migration", |site| site.both("compress migrate", "comp-lzo")),
    stops(FramingDiffers, "a pushed algorithm", |site| site.server("push 'compress lz4-v2'")),
    absent(FramingDiffers, "pushed framing", |site| site.server("compress\npush compress")),
    absent(FramingDiffers, "the pushed algorithm is allowed", |site| {
        site.both("push 'compress lz4-v2'", "allow-compression asym");
    }),
];
