//! Opens listening sockets.

use std::io;
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr, TcpListener};

use rustix::io::Errno;
use socket2::{Domain, SockRef, Socket, Type};

/// How many connections may wait until they are accepted, if the system allows it. Without room, a
/// client tries again after a second, and a burst soon fills the standard library's 128.
const BACKLOG: i32 = 4_096;

/// Listens on `address`. `[::]` stands for all addresses of both families, also on a machine with
/// `net.ipv6.bindv6only`, and for those of IPv4 on a machine that was booted without IPv6.
pub fn bind(address: SocketAddr) -> io::Result<TcpListener> {
    let socket = reserve(address)?;
    listen(&socket)?;
    Ok(socket)
}

/// Does what [`bind`] does, but the socket refuses connections until [`listen`].
pub fn reserve(address: SocketAddr) -> io::Result<TcpListener> {
    if address.ip() != Ipv6Addr::UNSPECIFIED {
        return bound(address, false);
    }

    match bound(address, true) {
        Ok(listener) => Ok(listener),
        Err(error) if Errno::from_io_error(&error) == Some(Errno::AFNOSUPPORT) => {
            bound((Ipv4Addr::UNSPECIFIED, address.port()).into(), false)
        }
        // With `bindv6only`, another program may have the port for IPv4.
        Err(_) => bound(address, false),
    }
}

fn bound(address: SocketAddr, is_dual_stack: bool) -> io::Result<TcpListener> {
    let socket = Socket::new(Domain::for_address(address), Type::STREAM, None)?;
    if is_dual_stack {
        socket.set_only_v6(false)?;
    }
    socket.set_reuse_address(true)?;
    socket.bind(&address.into())?;
    Ok(socket.into())
}

pub fn listen(socket: &TcpListener) -> io::Result<()> {
    SockRef::from(socket).listen(BACKLOG)
}

/// Refuses new connections, but keeps those that are not accepted yet, which closing would reset.
///
/// For that, the socket is bound to a network interface that does not exist. Any user may do so since
/// Linux 5.7.
#[cfg(target_os = "linux")]
pub fn refuse_new_clients(socket: &TcpListener) -> io::Result<()> {
    let no_interface = std::num::NonZeroU32::new(i32::MAX.unsigned_abs());
    // On Linux, this is SO_BINDTOIFINDEX, which also applies to IPv6.
    SockRef::from(socket).bind_device_by_index_v4(no_interface)
}

#[cfg(not(target_os = "linux"))]
pub(crate) fn refuse_new_clients(_socket: &TcpListener) -> io::Result<()> {
    Err(io::ErrorKind::Unsupported.into())
}

/// Returns `true` if IPv6 is switched on for this machine.
pub fn has_ipv6() -> bool {
    TcpListener::bind((Ipv6Addr::LOCALHOST, 0)).is_ok()
}

#[cfg(test)]
mod tests {
    use std::net::TcpStream;

    use super::*;

    #[test]
    fn all_addresses_include_both_families() {
        let listener = bind("[::]:0".parse().unwrap()).unwrap();
        let port = listener.local_addr().unwrap().port();

        TcpStream::connect((Ipv4Addr::LOCALHOST, port)).unwrap();
        assert_eq!(TcpStream::connect((Ipv6Addr::LOCALHOST, port)).is_ok(), has_ipv6());
    }
}
