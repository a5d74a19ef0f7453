//! The clients behind OpenVPN's `port-share`, whose connections all come from loopback.
//!
//! Before OpenVPN passes on a connection, it writes the client's address to a file that is named after
//! its own end of the connection. Source: `journal_add` in OpenVPN's `ps.c`.

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::path::Path;

use jeton_core::os::input;

/// The most bytes of a file with an address. An address has fewer than 70.
const FILE_LEN_MAX: usize = 256;

/// Returns the client whose connection comes from `peer`; `None` if that is not OpenVPN.
pub(super) fn client(dir: &Path, peer: SocketAddr) -> io::Result<Option<SocketAddr>> {
    let address = peer.ip().to_canonical();
    let port = peer.port();
    let family = if address.is_ipv4() { "AF_INET" } else { "AF_INET6" };
    match input::bytes(&dir.join(format!("[{family}]{address}:{port}")), FILE_LEN_MAX) {
        Ok(text) => parse(&text).map(Some).ok_or_else(|| io::ErrorKind::InvalidData.into()),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(error) => Err(error),
    }
}

fn parse(text: &[u8]) -> Option<SocketAddr> {
    let (_family, rest) = str::from_utf8(text).ok()?.trim_end_matches('\0').split_once(']')?;
    let (address, port) = rest.rsplit_once(':')?;
    let address: IpAddr = address.split('%').next()?.parse().ok()?;
    Some(SocketAddr::new(address.to_canonical(), port.parse().ok()?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_the_addresses_that_openvpn_writes() {
        for (text, client) in [
            ("[AF_INET]192.0.2.7:5000\0", "192.0.2.7:5000"),
            ("[AF_INET6]::ffff:192.0.2.7:5000\0", "192.0.2.7:5000"),
            ("[AF_INET6]fe80::1%eth0:5000\0", "[fe80::1]:5000"),
        ] {
            assert_eq!(parse(text.as_bytes()), client.parse().ok());
        }
        assert_eq!(parse(b"[AF_UNSPEC]\0"), None);
    }
}
