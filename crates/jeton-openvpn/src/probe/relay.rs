//! The sockets between a client on this machine and a VPN server. Nothing here blocks but `open`.

use std::io::{self, ErrorKind, Read as _, Write as _};
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr, TcpListener, TcpStream, UdpSocket};
use std::time::Duration;

use crate::server::VpnProtocol;

/// A relay for one client.
pub(super) enum Relay {
    Udp { client: UdpSocket, server: UdpSocket },
    Tcp { listener: TcpListener, client: Option<TcpStream>, server: TcpStream },
}

impl Relay {
    /// Connects to `server` within `time`, and listens on loopback.
    pub(super) fn open(server: SocketAddr, over: VpnProtocol, time: Duration) -> io::Result<Self> {
        let loopback = (Ipv4Addr::LOCALHOST, 0);
        match over {
            VpnProtocol::Udp => {
                let socket = match server {
                    SocketAddr::V4(_) => UdpSocket::bind((Ipv4Addr::UNSPECIFIED, 0)),
                    SocketAddr::V6(_) => UdpSocket::bind((Ipv6Addr::UNSPECIFIED, 0)),
                }?;
                socket.connect(server)?;
                socket.set_nonblocking(true)?;
                let client = UdpSocket::bind(loopback)?;
                client.set_nonblocking(true)?;
                Ok(Self::Udp { client, server: socket })
            }
            VpnProtocol::Tcp => {
                let server = prompt(TcpStream::connect_timeout(&server, time)?)?;
                let listener = TcpListener::bind(loopback)?;
                listener.set_nonblocking(true)?;
                Ok(Self::Tcp { listener, client: None, server })
            }
        }
    }

    /// Returns the port for the client.
    pub(super) fn port(&self) -> io::Result<u16> {
        let address = match self {
            Self::Udp { client, .. } => client.local_addr(),
            Self::Tcp { listener, .. } => listener.local_addr(),
        };
        Ok(address?.port())
    }

    /// Returns what the client has sent, if anything. The server does not get it yet.
    pub(super) fn hold<'a>(&mut self, buffer: &'a mut [u8]) -> io::Result<Option<&'a [u8]>> {
        let len = match self {
            Self::Udp { client, .. } => match ready(client.recv_from(buffer))? {
                Some((len, from)) => client.connect(from).map(|()| Some(len))?,
                None => None,
            },
            Self::Tcp { client: Some(client), .. } => read(client, buffer)?,
            Self::Tcp { listener, client, .. } => {
                *client = ready(listener.accept())?.map(|(new, _)| prompt(new)).transpose()?;
                None
            }
        };
        Ok(len.and_then(|len| buffer.get(..len)))
    }

    /// Sends the server what [`Relay::hold`] returned.
    pub(super) fn release(&mut self, bytes: &[u8]) -> io::Result<()> {
        match self {
            Self::Udp { server, .. } => server.send(bytes).map(drop),
            Self::Tcp { server, .. } => server.write_all(bytes),
        }
    }

    /// Passes on what the server has sent. Returns `false` if that is nothing.
    pub(super) fn answer(&mut self, buffer: &mut [u8]) -> io::Result<bool> {
        match self {
            Self::Udp { client, server } => {
                let bytes = ready(server.recv(buffer))?.and_then(|len| buffer.get(..len));
                bytes.map_or(Ok(false), |bytes| client.send(bytes).map(|_| true))
            }
            Self::Tcp { client: Some(client), server, .. } => {
                let bytes = read(server, buffer)?.and_then(|len| buffer.get(..len));
                bytes.map_or(Ok(false), |bytes| client.write_all(bytes).map(|()| true))
            }
            Self::Tcp { client: None, .. } => Ok(false),
        }
    }
}

/// Returns a stream that neither blocks nor delays.
fn prompt(stream: TcpStream) -> io::Result<TcpStream> {
    stream.set_nodelay(true)?;
    stream.set_nonblocking(true)?;
    Ok(stream)
}

fn read(stream: &mut TcpStream, buffer: &mut [u8]) -> io::Result<Option<usize>> {
    match ready(stream.read(buffer))? {
        Some(0) => Err(ErrorKind::UnexpectedEof.into()),
        len => Ok(len),
    }
}

/// Returns `None` for a call that would block.
fn ready<T>(result: io::Result<T>) -> io::Result<Option<T>> {
    match result {
        Err(error) if error.kind() == ErrorKind::WouldBlock => Ok(None),
        result => result.map(Some),
    }
}
