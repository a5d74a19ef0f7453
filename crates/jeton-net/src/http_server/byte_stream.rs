//! The stream below HTTP: TCP, or TLS over it.

use std::io::Cursor;

use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio_rustls::server::TlsStream;
use tokio_util::io::InspectReader;

/// A stream that carries HTTP.
pub(super) trait ByteStream: AsyncRead + AsyncWrite + Unpin {
    /// Holds back partial packets until the stream is shut down, or for 200 ms at most.
    ///
    /// The end of the last response, TLS's `close_notify` and TCP's FIN then share one packet instead
    /// of taking three. Source: `TCP_CORK` in tcp(7).
    fn cork(&self) {}
}

impl ByteStream for TcpStream {
    #[cfg(target_os = "linux")]
    fn cork(&self) {
        // If this fails, the same bytes are sent in more packets.
        let _ = socket2::SockRef::from(self).set_tcp_cork(true);
    }
}

impl<S: ByteStream, F: FnMut(&[u8])> ByteStream for InspectReader<S, F> {
    fn cork(&self) {
        self.get_ref().cork();
    }
}

impl<S: ByteStream> ByteStream for TlsStream<S> {
    fn cork(&self) {
        self.get_ref().0.cork();
    }
}

/// The fuzzer's input.
impl ByteStream for Cursor<Vec<u8>> {}
