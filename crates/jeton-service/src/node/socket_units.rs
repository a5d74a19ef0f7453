//! Takes the sockets that systemd has opened for the service.

use std::net::TcpListener;
use std::os::unix::net::UnixListener;

use jeton_core::failure::Failure;
use listenfd::ListenFd;

/// The sockets of the package's socket units. systemd passes them in any order.
#[derive(Default)]
pub(super) struct SocketUnits {
    /// From `jeton.socket`.
    pub(super) public: Option<TcpListener>,
    /// From `jeton-pages.socket`.
    pub(super) pages: Option<UnixListener>,
}

impl SocketUnits {
    pub(super) fn take() -> Result<Self, Failure> {
        let (mut given, mut units) = (ListenFd::from_env(), Self::default());
        for index in 0..given.len() {
            if let Ok(socket) = given.take_unix_listener(index) {
                units.pages = units.pages.or(socket);
                continue;
            }
            let socket = given.take_tcp_listener(index).map_err(|error| {
                Failure::new(
                    &error,
                    "let the socket unit have one ListenStream: the public listener",
                )
            })?;
            units.public = units.public.or(socket);
        }
        Ok(units)
    }
}
