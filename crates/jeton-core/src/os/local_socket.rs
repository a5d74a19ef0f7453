//! The Unix socket between the command line and the node of the same machine. Only root and the
//! user of the node can connect to it.

use std::fs::{self, File, Permissions};
use std::io;
use std::os::fd::AsRawFd as _;
use std::os::unix::fs::{FileTypeExt as _, PermissionsExt as _};
use std::os::unix::net::{UnixListener, UnixStream};
use std::path::{Path, PathBuf};
use std::time::Duration;

use socket2::{Domain, SockAddr, Socket, Type};

/// The maximum length of an address in bytes (unix(7)), without the zero at its end.
const ADDRESS_LEN_MAX: usize = 107;

/// How many connections may wait until they are accepted.
const BACKLOG: i32 = 128;

/// Listens on a new socket at `path`, and replaces one that a killed process left there.
///
/// # Errors
///
/// [`io::ErrorKind::AddrInUse`] if a process listens there, or if it is another kind of file.
pub fn listen(path: &Path) -> io::Result<UnixListener> {
    with_address(path, |at| {
        let is_socket = at.symlink_metadata().is_ok_and(|found| found.file_type().is_socket());
        if is_socket && is_abandoned(at)? {
            fs::remove_file(at)?;
        }
        let socket = Socket::new(Domain::UNIX, Type::STREAM, None)?;
        socket.bind(&SockAddr::unix(at)?)?;
        // No one can connect before `listen`.
        fs::set_permissions(at, Permissions::from_mode(0o600))?;
        socket.listen(BACKLOG)?;
        Ok(socket.into())
    })
}

/// Connects to the socket at `path`, within `time` if it is busy.
///
/// # Errors
///
/// [`io::ErrorKind::NotFound`] or [`io::ErrorKind::ConnectionRefused`] if no process listens.
pub fn connect(path: &Path, time: Duration) -> io::Result<UnixStream> {
    with_address(path, |at| {
        let socket = Socket::new(Domain::UNIX, Type::STREAM, None)?;
        socket.set_write_timeout(Some(time))?;
        socket.connect(&SockAddr::unix(at)?)?;
        Ok(socket.into())
    })
}

/// Returns `true` if no process listens on the socket at `path`.
fn is_abandoned(path: &Path) -> io::Result<bool> {
    let socket = Socket::new(Domain::UNIX, Type::STREAM, None)?;
    // A process that accepts no connections would make this wait.
    socket.set_nonblocking(true)?;
    let connected = socket.connect(&SockAddr::unix(path)?);
    Ok(connected.is_err_and(|error| error.kind() == io::ErrorKind::ConnectionRefused))
}

/// Calls `act` with a path to the socket that is short enough for an address. A longer one goes
/// through its directory, which is open meanwhile.
fn with_address<T>(path: &Path, act: impl FnOnce(&Path) -> io::Result<T>) -> io::Result<T> {
    let (Some(dir), Some(name)) = (path.parent(), path.file_name()) else {
        return Err(io::ErrorKind::InvalidInput.into());
    };
    if path.as_os_str().len() <= ADDRESS_LEN_MAX {
        return act(path);
    }
    let dir = File::open(dir)?;
    act(&PathBuf::from(format!("/proc/self/fd/{}", dir.as_raw_fd())).join(name))
}

#[cfg(test)]
mod tests {
    use std::io::{Read as _, Write as _};

    use super::*;

    const TIME: Duration = Duration::from_secs(10);

    fn talk(path: &Path) {
        let listener = listen(path).unwrap();
        connect(path, TIME).unwrap().write_all(b"hello").unwrap();
        let mut heard = String::new();
        listener.accept().unwrap().0.read_to_string(&mut heard).unwrap();
        assert_eq!(heard, "hello");
    }

    #[test]
    fn connects_at_a_path_of_any_length() {
        let temp = tempfile::tempdir().unwrap();
        let deep = temp.path().join("d".repeat(200));
        fs::create_dir(&deep).unwrap();
        for dir in [temp.path(), &deep] {
            let path = dir.join("socket");
            talk(&path);
            assert_eq!(fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o600);
        }
    }

    #[test]
    fn keeps_the_socket_of_a_process_that_is_too_busy_to_accept() {
        let temp = tempfile::tempdir().unwrap();
        let path = temp.path().join("socket");
        let _listener = listen(&path).unwrap();
        while connect(&path, Duration::from_millis(1)).is_ok() {}
        assert_eq!(listen(&path).unwrap_err().kind(), io::ErrorKind::AddrInUse);
    }

    #[test]
    fn replaces_an_abandoned_socket_and_nothing_else() {
        let temp = tempfile::tempdir().unwrap();
        let path = temp.path().join("socket");
        drop(listen(&path).unwrap());
        assert_eq!(connect(&path, TIME).unwrap_err().kind(), io::ErrorKind::ConnectionRefused);
        talk(&path);
        let listener = listen(&path).unwrap();
        assert_eq!(listen(&path).unwrap_err().kind(), io::ErrorKind::AddrInUse);
        connect(&path, TIME).unwrap();
        drop(listener);
        let file = temp.path().join("file");
        fs::write(&file, "mine").unwrap();
        assert_eq!(listen(&file).unwrap_err().kind(), io::ErrorKind::AddrInUse);
        assert_eq!(fs::read_to_string(&file).unwrap(), "mine");
        assert_eq!(
            connect(&temp.path().join("no"), TIME).unwrap_err().kind(),
            io::ErrorKind::NotFound
        );
    }
}
