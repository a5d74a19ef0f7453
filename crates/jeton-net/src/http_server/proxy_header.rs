//! The PROXY protocol, versions 1 and 2: a proxy that passes on TLS as it is says first from which
//! address the client connects.
//!
//! Source: HAProxy, `doc/proxy-protocol.txt`.

use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use ppp::{HeaderResult, PartialResult as _, v1, v2};
use tokio::io::AsyncReadExt as _;
use tokio::net::TcpStream;
use tokio::time::sleep;

/// The most bytes of a header: 16, and the addresses and extensions that proxies send.
const LEN_MAX: usize = 1_024;

/// How long to wait for the rest of a header.
const PAUSE: Duration = Duration::from_millis(1);

/// Reads the header from the start of a connection, and nothing behind it. Returns the address of
/// the client; `None` if the proxy itself asks, as for a health check.
///
/// # Errors
///
/// [`io::ErrorKind::InvalidData`] if there is no header, which may be a client that pretends to be
/// a proxy.
pub(super) async fn read(stream: &mut TcpStream) -> io::Result<Option<SocketAddr>> {
    let mut bytes = [0; LEN_MAX];
    loop {
        let len = stream.peek(&mut bytes).await?;
        let peeked = bytes.get(..len).unwrap_or_default();
        let parsed = HeaderResult::parse(peeked);
        if parsed.is_complete() {
            let (len, client) = client_in(&parsed)?;
            let header = bytes.get_mut(..len).unwrap_or_default();
            stream.read_exact(header).await?;
            return Ok(client);
        }
        if len == 0 {
            // A health check may only connect.
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        if len == LEN_MAX {
            return Err(no_header());
        }
        // The bytes that are there would be returned again at once.
        sleep(PAUSE).await;
    }
}

/// Returns the length of a complete header and the client in it.
fn client_in(parsed: &HeaderResult<'_>) -> io::Result<(usize, Option<SocketAddr>)> {
    match parsed {
        HeaderResult::V1(Ok(header)) => {
            let client = match header.addresses {
                v1::Addresses::Unknown => None,
                v1::Addresses::Tcp4(ip) => Some((ip.source_address, ip.source_port).into()),
                v1::Addresses::Tcp6(ip) => Some((ip.source_address, ip.source_port).into()),
            };
            Ok((header.header.len(), client))
        }
        HeaderResult::V2(Ok(header)) => {
            let client = match header.addresses {
                v2::Addresses::IPv4(ip) => Some((ip.source_address, ip.source_port).into()),
                v2::Addresses::IPv6(ip) => Some((ip.source_address, ip.source_port).into()),
                v2::Addresses::Unspecified | v2::Addresses::Unix(_) => None,
            };
            let is_proxied = header.command == v2::Command::Proxy;
            Ok((header.len(), if is_proxied { client } else { None }))
        }
        HeaderResult::V1(Err(_)) | HeaderResult::V2(Err(_)) => Err(no_header()),
    }
}

fn no_header() -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, "the connection of a proxy has no PROXY header")
}

#[cfg(test)]
mod tests {
    use tokio::io::AsyncWriteExt as _;
    use tokio::net::TcpListener;

    use super::*;

    /// Sends `bytes` in two parts, and returns the client and what follows the header.
    async fn sent(bytes: &[u8], cut: usize) -> io::Result<(Option<SocketAddr>, Vec<u8>)> {
        let listener = TcpListener::bind("127.0.0.1:0").await?;
        let mut proxy = TcpStream::connect(listener.local_addr()?).await?;
        let (mut stream, _) = listener.accept().await?;
        let (first, second) = bytes.split_at(cut);
        let (first, second) = (first.to_vec(), second.to_vec());
        let sending = tokio::spawn(async move {
            proxy.write_all(&first).await.unwrap();
            sleep(Duration::from_millis(5)).await;
            // The other end may have refused it.
            let _ = proxy.write_all(&second).await;
        });
        let client = read(&mut stream).await;
        sending.await.unwrap();
        let mut rest = Vec::new();
        stream.read_to_end(&mut rest).await?;
        Ok((client?, rest))
    }

    #[tokio::test]
    async fn reads_both_versions_and_nothing_behind_them() {
        let v1 = b"PROXY TCP4 192.0.2.7 10.0.0.1 50000 443\r\n";
        let mut v2 = b"\r\n\r\n\0\r\nQUIT\n\x21\x11\0\x0c".to_vec();
        v2.extend([192, 0, 2, 7, 10, 0, 0, 1, 0xc3, 0x50, 1, 0xbb]);
        for header in [&v1[..], &v2] {
            let all = [header, b"\x16\x03\x01hello"].concat();
            for cut in [0, 1, 15, header.len() - 1, header.len()] {
                let (client, rest) = sent(&all, cut).await.unwrap();
                assert_eq!(client, Some("192.0.2.7:50000".parse().unwrap()), "{cut}");
                assert_eq!(rest, b"\x16\x03\x01hello");
            }
        }
        let local = b"\r\n\r\n\0\r\nQUIT\n\x20\0\0\0";
        assert_eq!(sent(local, 4).await.unwrap(), (None, Vec::new()));
        assert_eq!(sent(b"PROXY UNKNOWN\r\n", 4).await.unwrap(), (None, Vec::new()));
    }

    #[tokio::test]
    async fn refuses_a_connection_without_a_header() {
        for bytes in [&b"GET / HTTP/1.1\r\n\r\n"[..], b"\x16\x03\x01\x02\0\x01", b""] {
            assert!(sent(bytes, 0).await.is_err(), "{bytes:?}");
        }
    }
}
