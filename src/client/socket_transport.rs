//! HTTP over the socket of a node, as a transport of ureq.

use std::io::{self, Read as _, Write as _};
use std::net::{Ipv4Addr, SocketAddr};
use std::os::unix::net::UnixStream;
use std::path::PathBuf;
use std::time::Duration;

use jeton_core::os::local_socket;
use ureq::Error;
use ureq::config::Config;
use ureq::http::Uri;
use ureq::unversioned::resolver::{ResolvedSocketAddrs, Resolver};
use ureq::unversioned::transport::{
    Buffers, ConnectionDetails, Connector, LazyBuffers, NextTimeout, Transport,
};

/// The bytes of each buffer of a connection. ureq's default is eight times as large, and each
/// connection has new buffers filled with zeros.
const BUFFER_LEN: usize = 16 * 1024;

/// Answers without a lookup, for which ureq would start a thread. The connector ignores the address.
#[derive(Debug)]
pub(super) struct SocketResolver;

impl Resolver for SocketResolver {
    fn resolve(&self, _: &Uri, _: &Config, _: NextTimeout) -> Result<ResolvedSocketAddrs, Error> {
        let mut addresses = self.empty();
        addresses.push(SocketAddr::from((Ipv4Addr::LOCALHOST, 0)));
        Ok(addresses)
    }
}

/// Connects to a socket, whatever host a URL names.
#[derive(Debug)]
pub(super) struct SocketConnector {
    pub(super) path: PathBuf,
    pub(super) timeout: Duration,
    /// Whether a connection serves further requests. One of them fails if the node has closed it.
    pub(super) is_kept: bool,
}

/// An open connection.
#[derive(Debug)]
pub(super) struct SocketTransport {
    stream: UnixStream,
    buffers: LazyBuffers,
    is_kept: bool,
}

impl Connector for SocketConnector {
    type Out = SocketTransport;

    fn connect(
        &self,
        _: &ConnectionDetails<'_>,
        _: Option<()>,
    ) -> Result<Option<SocketTransport>, Error> {
        let stream = local_socket::connect(&self.path, self.timeout)?;
        Ok(Some(SocketTransport {
            stream,
            buffers: LazyBuffers::new(BUFFER_LEN, BUFFER_LEN),
            is_kept: self.is_kept,
        }))
    }
}

impl Transport for SocketTransport {
    fn buffers(&mut self) -> &mut dyn Buffers {
        &mut self.buffers
    }

    fn transmit_output(&mut self, amount: usize, timeout: NextTimeout) -> Result<(), Error> {
        self.stream.set_write_timeout(timeout.not_zero().map(|time| *time))?;
        let output = self.buffers.output().get(..amount).unwrap_or_default();
        self.stream.write_all(output).map_err(|error| failed(error, timeout))
    }

    fn await_input(&mut self, timeout: NextTimeout) -> Result<bool, Error> {
        self.stream.set_read_timeout(timeout.not_zero().map(|time| *time))?;
        let amount = loop {
            match self.stream.read(self.buffers.input_append_buf()) {
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                read => break read.map_err(|error| failed(error, timeout))?,
            }
        };
        self.buffers.input_appended(amount);
        Ok(amount > 0)
    }

    fn is_open(&mut self) -> bool {
        self.is_kept
    }
}

fn failed(error: io::Error, timeout: NextTimeout) -> Error {
    // The system reports a timeout as a socket that would wait.
    if error.kind() == io::ErrorKind::WouldBlock {
        return Error::Timeout(timeout.reason);
    }
    error.into()
}
