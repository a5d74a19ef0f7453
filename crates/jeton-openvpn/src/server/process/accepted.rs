//! The connections that a process has accepted, as the socket tables in `/proc` show them.
//!
//! Source: `proc_net`(5). A connection that still waits in the queue has the inode 0.

use std::collections::BTreeMap;
use std::fs;
use std::net::{IpAddr, SocketAddr};
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;

use super::entry::{OWN_ENTRY, ServerProcess, read};

/// The state of a connected socket in `net/unix`.
const CONNECTED: &str = "03";

/// The state of a connected socket in `net/tcp`.
const ESTABLISHED: &str = "01";

impl ServerProcess {
    /// Returns `true` if the process is known to have accepted a connection at a Unix socket whose
    /// path `is_wanted`. The path is the one that the process has bound, so it may be relative.
    pub(crate) fn has_unix_client(&self, is_wanted: impl Fn(&Path) -> bool) -> bool {
        // Linux lists an accepted socket in the network of the client, which may be a third one.
        let mut table = read(&self.entry, "net/unix");
        if self.has_own_namespace("net") {
            table += &read(Path::new(OWN_ENTRY), "net/unix");
        }
        let inodes = accepted_unix(&table, is_wanted);
        if inodes.is_empty() {
            return false;
        }
        let files = fs::read_dir(self.entry.join("fd")).into_iter().flatten().flatten();
        files.filter_map(|file| unix_inode(&file.path())).any(|inode| inodes.contains(&inode))
    }
}

/// Returns `true` if a TCP connection was accepted at one of `addresses`, in the network of `process`
/// or else in this one.
pub(crate) fn has_tcp_client(process: Option<&ServerProcess>, addresses: &[SocketAddr]) -> bool {
    let entry = process.map_or_else(|| Path::new(OWN_ENTRY), |process| &process.entry);
    let table = read(entry, "net/tcp") + &read(entry, "net/tcp6");
    table.lines().filter_map(accepted_tcp).any(|local| {
        addresses.iter().any(|wanted| {
            wanted.port() == local.port()
                && (wanted.ip().is_unspecified() || wanted.ip() == local.ip())
        })
    })
}

/// Returns the inodes of the connected sockets in `table` whose path `is_wanted`.
///
/// Any user can add lines to the table, by binding a path with a line break. So all lines about an
/// inode must agree.
fn accepted_unix(table: &str, is_wanted: impl Fn(&Path) -> bool) -> Vec<u64> {
    let mut matches = BTreeMap::new();
    for line in table.lines() {
        let columns: Vec<_> = line.split_whitespace().collect();
        if let [_, _, _, _, _, state, inode, ref path @ ..] = columns[..]
            && let Ok(inode @ 1..) = inode.parse::<u64>()
        {
            *matches.entry(inode).or_insert(true) &=
                state == CONNECTED && is_wanted(Path::new(&path.join(" ")));
        }
    }
    matches.into_iter().filter_map(|(inode, is_match)| is_match.then_some(inode)).collect()
}

/// Returns the inode of the open `file` of a process, if that is a Unix socket.
fn unix_inode(file: &Path) -> Option<u64> {
    let mut protocol = [0; 32];
    rustix::fs::getxattr(file, "system.sockprotoname", &mut protocol).ok()?;
    if protocol.starts_with(b"UNIX") { Some(file.metadata().ok()?.ino()) } else { None }
}

/// Returns the local address in a line of `net/tcp`, if a process has that connection open.
fn accepted_tcp(line: &str) -> Option<SocketAddr> {
    match line.split_whitespace().collect::<Vec<_>>()[..] {
        [_, local, _, ESTABLISHED, _, _, _, _, _, inode, ..] if inode != "0" => {
            parse_table_address(local)
        }
        _ => None,
    }
}

/// Parses an address in a table of `/proc/net`, which has 32-bit words in this machine's byte order.
pub fn parse_table_ip(hex: &str) -> Option<IpAddr> {
    let mut bytes = Vec::new();
    for start in (0..hex.len()).step_by(8) {
        let word = u32::from_str_radix(hex.get(start..start + 8)?, 16).ok()?;
        bytes.extend(u32::from_be(word).to_be_bytes());
    }
    match <[u8; 4]>::try_from(bytes) {
        Ok(v4) => Some(v4.into()),
        Err(bytes) => <[u8; 16]>::try_from(bytes).ok().map(IpAddr::from),
    }
}

/// Parses such an address with its port, such as `0100007F:1D51`.
pub fn parse_table_address(text: &str) -> Option<SocketAddr> {
    let (ip, port) = text.split_once(':')?;
    Some(SocketAddr::new(parse_table_ip(ip)?, u16::from_str_radix(port, 16).ok()?))
}

#[cfg(test)]
mod tests {
    use std::net::{TcpListener, TcpStream};
    use std::os::unix::net::{UnixListener, UnixStream};

    use super::*;

    #[test]
    fn a_unix_client_counts_while_this_process_has_accepted_it() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("a socket");
        let open = |pid| ServerProcess::open(pid).unwrap();
        let (own, parent) = (open(std::process::id()), open(std::os::unix::process::parent_id()));
        let listener = UnixListener::bind(&path).unwrap();
        let _client = UnixStream::connect(&path).unwrap();
        assert!(!own.has_unix_client(|bound| bound == path), "it still waits");

        let _accepted = listener.accept().unwrap();
        assert!(own.has_unix_client(|bound| bound == path));
        assert!(!own.has_unix_client(|bound| bound == dir.path().join("another")));
        assert!(!parent.has_unix_client(|bound| bound == path));
    }

    #[test]
    fn a_tcp_client_counts_once_it_is_accepted_at_that_address() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let port = listener.local_addr().unwrap().port();
        let has_client = |ip: [u8; 4]| has_tcp_client(None, &[(ip, port).into()]);
        let _client = TcpStream::connect(("127.0.0.1", port)).unwrap();
        assert!(!has_client([127, 0, 0, 1]), "it still waits");

        let _accepted = listener.accept().unwrap();
        assert_eq!([[127, 0, 0, 1], [0; 4], [192, 0, 2, 1]].map(has_client), [true, true, false]);
    }

    #[test]
    fn an_added_line_does_not_turn_a_listener_into_a_connection() {
        let table =
            "0: 2 0 10000 0001 01 7 /run/m\n0: 3 0 0 0001 03 7 /run/m\n0: 3 0 0 0001 03 8 /run/m";
        assert_eq!(accepted_unix(table, |path| path == "/run/m"), [8]);
    }
}
