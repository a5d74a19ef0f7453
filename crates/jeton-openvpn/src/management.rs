//! A client of the management interface of an OpenVPN server.
//!
//! The server talks to one program at a time, and lets others wait without a word. So a connection
//! is brief, and nothing is sent before the greeting: a command in the queue would run later.
//!
//! jeton does not even join that queue if it can see the other program. With TCP, and with any
//! protocol in 2.7, a queued connection keeps the server's CPU busy until that program leaves.
//!
//! Source: `doc/management-notes.txt` and `manage.c` of OpenVPN 2.6.

use std::io::{self, BufRead as _, BufReader, ErrorKind, Read, Write};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, TcpStream, ToSocketAddrs as _};
use std::sync::RwLock;
use std::thread;
use std::time::{Duration, Instant};

use jeton_core::os::local_socket;
use jeton_core::token::UnixSeconds;
use jeton_core::x509::PkiSerial;
use serde::{Deserialize, Serialize};
use socket2::Socket;
use thiserror::Error;
use zeroize::Zeroizing;

use super::server::process::{ServerProcess, has_tcp_client};
use super::server::{
    ClientDetails, ListedClient, ManagementAddress, ManagementInterface, VpnServer, listed_clients,
};

/// How long the server may be silent. It has one thread, which also runs its scripts.
const SILENCE_MAX: Duration = Duration::from_secs(1);

/// How often to check whether another program still holds the socket.
const POLL: Duration = Duration::from_millis(25);

/// The most bytes that are read of one connection: the status of 100,000 clients has some 30 MB.
const READ_MAX: u64 = 64 << 20;

/// The host that stands for the server's address inside the VPN.
const IN_TUNNEL: &str = "tunnel";

/// The prompt for the password, which has no line end.
const PROMPT: &[u8] = b"ENTER PASSWORD:";

/// Locked while this process waits for clients, so that its other threads do not report the socket
/// as held by another program.
static WAITING_FOR_CLIENTS: RwLock<()> = RwLock::new(());

/// Why the interface cannot be used.
#[derive(Debug, Error)]
pub enum ManagementError {
    #[error("the server has no management socket")]
    Missing,
    #[error("jeton cannot use the management socket: {0}")]
    Unusable(&'static str),
    #[error("the management socket is reserved for another program")]
    Reserved,
    #[error("the management socket can be reached only inside the server's container")]
    InContainer,
    #[error("another OpenVPN server answers on the management socket")]
    OtherServer,
    #[error("nothing listens on the management socket")]
    NotRunning,
    #[error("another program holds the management socket")]
    Busy,
    #[error("this user may not open the management socket, or read its password")]
    Denied,
    #[error("the management socket rejects the password in its file")]
    Password,
    #[error("the management socket does not answer `{0}` as OpenVPN does")]
    Answer(&'static str),
    #[error("cannot use the management socket: {0}")]
    Io(io::Error),
}

impl From<io::Error> for ManagementError {
    fn from(error: io::Error) -> Self {
        let is = |kinds: &[ErrorKind]| kinds.contains(&error.kind());
        if is(&[ErrorKind::WouldBlock, ErrorKind::TimedOut]) {
            Self::Busy
        } else if is(&[ErrorKind::NotFound, ErrorKind::ConnectionRefused]) {
            Self::NotRunning
        } else if is(&[ErrorKind::PermissionDenied]) {
            Self::Denied
        } else {
            Self::Io(error)
        }
    }
}

/// The number of a connection. Only the server's own list makes one: `client-kill` reads the
/// leading digits of any word, so a serial number would end the connection of another user.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub struct ConnectionId(u64);

impl ConnectionId {
    pub const fn number(self) -> u64 {
        self.0
    }
}

/// A client that is connected, or that is in its handshake.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct VpnConnection {
    pub id: ConnectionId,
    /// When it began, in Unix time. With the id, it is unique across restarts of the server.
    pub since: u64,
    /// The common name; `None` until the server has seen a certificate or a login.
    pub name: Option<String>,
    /// The name with which the client has logged in.
    pub login: Option<String>,
    /// Whether the server has admitted the client, so that it has a tunnel.
    pub is_admitted: bool,
    pub details: ClientDetails,
}

/// The certificate with which a client has just connected.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub struct PresentedCertificate {
    /// The name under which the server lists the client.
    pub listed_as: String,
    pub common_name: String,
    /// The common name of the issuer.
    pub issuer: String,
    pub serial: Option<PkiSerial>,
}

/// An open connection to the interface. Drop it at once: other programs wait meanwhile.
pub struct Management(BufReader<io::Take<Socket>>);

impl Management {
    /// Connects, and gives the password if the server asks for it.
    pub fn open(server: &VpnServer) -> Result<Self, ManagementError> {
        let interface = &server.management.as_ref().ok_or(ManagementError::Missing)?.value;
        if interface.connects_out || interface.is_reserved {
            return Err(ManagementError::Reserved);
        }
        drop(WAITING_FOR_CLIENTS.read());
        let process = server.current_process();
        wait_until_free(interface, process.as_ref())?;
        let socket = match &interface.address {
            ManagementAddress::Unix(path) => local_socket::connect(path, SILENCE_MAX)?.into(),
            ManagementAddress::Tcp { host, port } if interface.is_from_settings => {
                connect(host, *port)?
            }
            ManagementAddress::Tcp { host, port } => connect_to_server(server, host, *port)?,
        };
        let mut open = Self::greeted(socket, || server.management_password())?;
        if let Some(process) = process.filter(|_| !interface.is_from_settings) {
            open.check_process(server, &process)?;
        }
        Ok(open)
    }

    /// Fails if the process of another server answers. Of two servers with the same `management`
    /// line, the later one takes the socket.
    fn check_process(
        &mut self,
        server: &VpnServer,
        own: &ServerProcess,
    ) -> Result<(), ManagementError> {
        // A container numbers its processes by itself.
        if own.has_own_namespace("pid") {
            return Ok(());
        }

        self.send("pid")?;
        let pid = self.line()?.strip_prefix("SUCCESS: pid=").and_then(|pid| pid.parse().ok());
        match pid {
            Some(pid) if pid != own.id().pid && server.is_other_than(pid) => {
                Err(ManagementError::OtherServer)
            }
            Some(_) | None => Ok(()),
        }
    }

    fn greeted(
        socket: Socket,
        password: impl FnOnce() -> io::Result<Option<Zeroizing<String>>>,
    ) -> Result<Self, ManagementError> {
        socket.set_read_timeout(Some(SILENCE_MAX))?;
        socket.set_write_timeout(Some(SILENCE_MAX))?;
        let mut open = Self(BufReader::new(socket.take(READ_MAX)));

        // The greeting begins with `>INFO:`.
        let mut first = Vec::new();
        open.0.read_until(b':', &mut first)?;
        if first == PROMPT {
            let password = password().map_err(|error| {
                if error.kind() == ErrorKind::NotFound {
                    ManagementError::Unusable("its password file is gone")
                } else {
                    error.into()
                }
            })?;
            open.send(&password.ok_or(ManagementError::Unusable("its password is in no file"))?)?;
            // After a wrong password, OpenVPN repeats its prompt, so no line may follow.
            let mut answer = Vec::new();
            open.0.read_until(b':', &mut answer)?;
            if answer != b"SUCCESS:" {
                return Err(ManagementError::Password);
            }
            open.0.skip_until(b'\n')?;
            return Ok(open);
        }

        if first.is_empty() {
            // `management-client-user` closes the connection of any other user.
            return Err(ManagementError::Denied);
        }
        open.0.skip_until(b'\n')?;
        if !first.starts_with(b">") {
            return Err(ManagementError::Answer("a connection"));
        }
        Ok(open)
    }

    /// Returns when the server last read its configuration.
    pub fn started_at(&mut self) -> Result<UnixSeconds, ManagementError> {
        let states = self.ask("state all")?;
        let reload = states.iter().rfind(|state| state.contains(",RECONNECTING,SIGHUP"));
        let time = reload.or_else(|| states.first()).and_then(|state| state.split(',').next());
        let time = time.and_then(|time| time.parse().ok());
        time.map(UnixSeconds::new).ok_or(ManagementError::Answer("state all"))
    }

    /// Returns the connections of all clients.
    pub fn clients(&mut self) -> Result<Vec<VpnConnection>, ManagementError> {
        connections(&self.ask("status 3")?).ok_or(ManagementError::Answer("status 3"))
    }

    /// Closes a connection, and tells its client to connect again with the password that it has.
    /// Returns `false` if the client has left meanwhile.
    pub fn disconnect(&mut self, id: ConnectionId) -> Result<bool, ManagementError> {
        // OpenVPN 3 keeps its session only if the colon follows. Source: `ClientHalt`, clihalt.hpp.
        self.kill(id, "RESTART,[P]:")
    }

    /// Closes a connection, and tells its client to stop. It thereby forgets its session token.
    /// Returns `false` if the client has left meanwhile.
    pub fn halt(&mut self, id: ConnectionId) -> Result<bool, ManagementError> {
        self.kill(id, "HALT")
    }

    /// Returns the certificates of the clients with these `names` that connect `within` that time.
    /// The server shows a serial number only to a program that is attached when the client connects.
    pub fn await_clients(
        mut self,
        mut names: Vec<String>,
        within: Duration,
    ) -> Vec<PresentedCertificate> {
        let _waiting = WAITING_FOR_CLIENTS.write();
        let until = Instant::now() + within;
        let (mut found, mut client, mut line) = (Vec::new(), None, Vec::new());
        while !names.is_empty() && Instant::now() < until {
            match self.0.read_until(b'\n', &mut line).map_err(ManagementError::from) {
                Err(ManagementError::Busy) => continue,
                Ok(0) | Err(_) => break,
                Ok(_) => {}
            }
            if let Some(certificate) =
                read_notification(&String::from_utf8_lossy(&line), &mut client)
                && let Some(at) = names.iter().position(|name| *name == certificate.listed_as)
            {
                names.swap_remove(at);
                found.push(certificate);
            }
            line.clear();
        }
        found
    }

    fn kill(&mut self, id: ConnectionId, message: &str) -> Result<bool, ManagementError> {
        self.send(&format!("client-kill {} {message}", id.0))?;
        match self.line()? {
            line if line.starts_with("SUCCESS") => Ok(true),
            line if line.contains("client-kill command failed") => Ok(false),
            _ => Err(ManagementError::Answer("client-kill")),
        }
    }

    /// Returns the lines of an answer that ends with `END`.
    fn ask(&mut self, command: &'static str) -> Result<Vec<String>, ManagementError> {
        self.send(command)?;
        let mut lines = Vec::new();
        loop {
            match self.line()? {
                line if line == "END" => return Ok(lines),
                line if line.starts_with("ERROR:") => return Err(ManagementError::Answer(command)),
                line => lines.push(line),
            }
        }
    }

    fn send(&mut self, line: &str) -> io::Result<()> {
        let line = Zeroizing::new([line, "\n"].concat());
        self.0.get_mut().get_mut().write_all(line.as_bytes())
    }

    /// Returns the next line that is not a notification.
    fn line(&mut self) -> io::Result<String> {
        loop {
            let mut line = Vec::new();
            self.0.read_until(b'\n', &mut line)?;
            if !line.ends_with(b"\n") {
                return Err(ErrorKind::UnexpectedEof.into());
            }
            if !line.starts_with(b">") {
                return Ok(String::from_utf8_lossy(&line)
                    .trim_end_matches(['\r', '\n'])
                    .to_owned());
            }
        }
    }
}

/// Waits for a brief client to leave, such as another process of jeton.
fn wait_until_free(
    interface: &ManagementInterface,
    process: Option<&ServerProcess>,
) -> Result<(), ManagementError> {
    let deadline = Instant::now() + SILENCE_MAX;
    while is_held(interface, process) {
        if deadline <= Instant::now() {
            return Err(ManagementError::Busy);
        }
        thread::sleep(POLL);
    }
    Ok(())
}

/// Returns `true` if the server is known to have a client at `interface`. A socket from jeton's
/// settings may be that of a proxy, which is itself the server's client and serves several others.
fn is_held(interface: &ManagementInterface, process: Option<&ServerProcess>) -> bool {
    match (&interface.address, interface.is_from_settings) {
        (ManagementAddress::Unix(path), true) => {
            process.is_some_and(|process| process.has_unix_client(|bound| bound == path))
        }
        // The server may know the directory by another path, for example in a container.
        (ManagementAddress::Unix(path), false) => process.is_some_and(|process| {
            process.has_unix_client(|bound| bound.file_name() == path.file_name())
        }),
        (ManagementAddress::Tcp { host, port }, false) if host != IN_TUNNEL => {
            let addresses = (host.as_str(), *port).to_socket_addrs().unwrap_or_default();
            has_tcp_client(process, addresses.as_slice())
        }
        (ManagementAddress::Tcp { .. }, _) => false,
    }
}

/// Adds one line of a notification about an admitted `client`. Returns the result at the last line.
fn read_notification(
    line: &str,
    client: &mut Option<PresentedCertificate>,
) -> Option<PresentedCertificate> {
    let (kind, rest) =
        line.trim_end_matches(['\r', '\n']).strip_prefix(">CLIENT:")?.split_once(',')?;
    match (kind, rest.split_once('=')) {
        ("ESTABLISHED", _) => *client = Some(PresentedCertificate::default()),
        ("ENV", None) => return client.take(),
        ("ENV", Some(("common_name", name))) => client.as_mut()?.listed_as = name.into(),
        ("ENV", Some(("X509_0_CN", name))) => client.as_mut()?.common_name = name.into(),
        ("ENV", Some(("X509_1_CN", name))) => client.as_mut()?.issuer = name.into(),
        ("ENV", Some(("tls_serial_hex_0", digits))) => {
            client.as_mut()?.serial = digits.replace(':', "").parse().ok();
        }
        _ => {}
    }
    None
}

/// Connects to an address in the network of the server, which may be that of a container.
fn connect_to_server(server: &VpnServer, host: &str, port: u16) -> Result<Socket, ManagementError> {
    if server.process.is_none() {
        return connect(host, port);
    }
    let process = server.current_process().ok_or(ManagementError::NotRunning)?;
    let Some(addresses) = process.own_network() else { return connect(host, port) };
    if let Some(result) = process.in_network(|| connect(host, port)) {
        return result;
    }

    let bound: IpAddr = host.parse().map_err(|_| ManagementError::InContainer)?;
    let address = addresses.into_iter().find(|address| bound.is_unspecified() || bound == *address);
    connect(&address.ok_or(ManagementError::InContainer)?.to_string(), port)
}

fn connect(host: &str, port: u16) -> Result<Socket, ManagementError> {
    if host == IN_TUNNEL {
        return Err(ManagementError::Unusable("it listens inside the VPN"));
    }
    let mut error = io::Error::from(ErrorKind::ConnectionRefused);
    for mut address in (host, port).to_socket_addrs()? {
        match address.ip() {
            IpAddr::V4(Ipv4Addr::UNSPECIFIED) => address.set_ip(Ipv4Addr::LOCALHOST.into()),
            IpAddr::V6(Ipv6Addr::UNSPECIFIED) => address.set_ip(Ipv6Addr::LOCALHOST.into()),
            IpAddr::V4(_) | IpAddr::V6(_) => {}
        }
        match TcpStream::connect_timeout(&address, SILENCE_MAX) {
            Ok(stream) => return Ok(stream.into()),
            Err(failed) => error = failed,
        }
    }
    Err(error.into())
}

/// Reads the answer to `status 3`.
fn connections(lines: &[String]) -> Option<Vec<VpnConnection>> {
    let connection = |ListedClient { name, login, since, id, is_admitted, details }| {
        let (id, since) = (ConnectionId(id?), since?);
        Some(VpnConnection { id, since, name, login, is_admitted, details })
    };
    let lines: Vec<_> = lines.iter().map(String::as_str).collect();
    listed_clients(&lines)?.into_iter().map(connection).collect()
}

/// Opens a connection to a server that has already said all of `said`.
#[cfg(any(test, feature = "test-support"))]
#[expect(clippy::unwrap_used, reason = "only tests call it")]
pub fn scripted(
    said: &str,
) -> (Result<Management, ManagementError>, std::os::unix::net::UnixStream) {
    let (client, mut server) = std::os::unix::net::UnixStream::pair().unwrap();
    server.write_all(said.as_bytes()).unwrap();
    (Management::greeted(client.into(), || Ok(Some("sesame".to_owned().into()))), server)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_the_certificates_of_the_awaited_clients_that_the_server_admits() {
        let mut said = ">INFO:\n".to_owned();
        for (kind, name, serial) in
            [("DISCONNECT", "dora", 1), ("ESTABLISHED", "olga", 2), ("ESTABLISHED", "dora", 3)]
        {
            said += &format!(
                ">CLIENT:{kind},7\r\n>CLIENT:ENV,common_name={name}\r\n>CLIENT:ENV,X509_1_CN=A, B\r\n\
                 >CLIENT:ENV,tls_serial_hex_0=4f:0{serial}\r\n>CLIENT:ENV,END\r\n"
            );
        }
        let (socket, _server) = scripted(&said);
        let found = socket.unwrap().await_clients(vec!["dora".into()], Duration::from_secs(60));
        let [only] = found.as_slice() else { panic!("{found:?}") };
        assert_eq!((only.issuer.as_str(), only.serial), ("A, B", "4F03".parse().ok()));
    }

    #[test]
    fn gives_the_password_and_kills_by_the_listed_id() {
        let status = include_str!("../../../tests/data/openvpn-status-3.log");
        let (open, server) = scripted(&format!(
            "ENTER PASSWORD:SUCCESS: password is correct\r\n>INFO:hello\r\n{status}\
             >CLIENT:ENV,END\r\nERROR: client-kill command failed\r\n"
        ));
        let mut open = open.unwrap();
        let last = open.clients().unwrap().pop().unwrap();
        assert!(last.name.is_some() && !open.disconnect(last.id).unwrap());
        drop(open);
        let expected = format!("sesame\nstatus 3\nclient-kill {} RESTART,[P]:\n", last.id.0);
        assert_eq!(io::read_to_string(server).unwrap(), expected);
    }

    #[test]
    fn sends_nothing_to_a_socket_that_another_program_holds() {
        let (open, server) = scripted("");
        assert!(matches!(open, Err(ManagementError::Busy)));
        assert_eq!(io::read_to_string(server).unwrap(), "");
    }

    #[test]
    fn joins_no_queue_while_the_server_has_a_client_and_connects_once_that_has_left() {
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap();
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("server.conf");
        let lines = "dev tun\nserver 10.8.0.0 255.255.255.0\nmanagement 127.0.0.1";
        std::fs::write(&file, format!("{lines} {}\n", address.port())).unwrap();
        let server = VpnServer::read(&file).unwrap();
        let monitor = (TcpStream::connect(address).unwrap(), listener.accept().unwrap());

        assert!(matches!(Management::open(&server), Err(ManagementError::Busy)));
        listener.set_nonblocking(true).unwrap();
        assert_eq!(listener.accept().unwrap_err().kind(), ErrorKind::WouldBlock);

        listener.set_nonblocking(false).unwrap();
        thread::spawn(move || {
            thread::sleep(2 * POLL);
            drop(monitor);
            listener.accept().unwrap().0.write_all(b">INFO:\n").unwrap();
        });
        assert!(Management::open(&server).is_ok());
    }

    #[test]
    fn a_repeated_prompt_or_an_error_means_a_wrong_password() {
        for answer in ["ENTER PASSWORD:", "ERROR: bad password\r\n"] {
            let (open, _server) = scripted(&format!("ENTER PASSWORD:{answer}"));
            assert!(matches!(open, Err(ManagementError::Password)), "{answer}");
        }
    }

    #[test]
    fn only_a_reload_counts_as_another_start() {
        let (open, _server) = scripted(
            ">INFO:hello\r\n10,CONNECTING,,,\r\n20,RECONNECTING,SIGUSR1,,\r\nEND\r\n\
             10,CONNECTING,,,\r\n30,RECONNECTING,SIGHUP,,\r\n31,CONNECTED,SUCCESS,,\r\nEND\r\n",
        );
        let mut open = open.unwrap();
        assert_eq!([(); 2].map(|()| open.started_at().unwrap().get()), [10, 30]);
    }
}
