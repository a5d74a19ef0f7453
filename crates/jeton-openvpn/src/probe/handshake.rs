//! One handshake of the real `openvpn` with a server, through a relay that stops before its end.
//!
//! The client logs that the handshake is done before it acknowledges the server's last packet. The
//! relay reads the log before it passes on each packet of the client, and withholds the last packet.
//! So the server has checked the TLS key, the gate and the certificate, but never admits the client
//! (`session_move_active` in OpenVPN's `ssl.c`). It gives out no address, runs no `client-connect`,
//! and drops no other client of that name.

use std::fs::Permissions;
use std::io::{self, ErrorKind, Read as _, Write as _};
use std::net::SocketAddr;
use std::os::fd::OwnedFd;
use std::os::unix::fs::PermissionsExt as _;
use std::os::unix::net::UnixStream;
use std::os::unix::process::CommandExt as _;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};
use std::{env, thread};

use rustix::process::geteuid;
use tempfile::NamedTempFile;

use super::configuration::{HandshakeStage, LOGIN, Probe, ProbeRemote};
use super::relay::Relay;
use crate::server::openvpn_program;

/// The user and group of the client if root starts it. No account has this id, unlike that of
/// `nobody`, so no other process can read the keys in the client's memory.
const NO_ACCOUNT: u32 = 65_533;

/// How long `openvpn` may take until it sends its first packet.
const START: Duration = Duration::from_secs(10);

/// The least time for a TCP connection. The kernel repeats a lost first packet after a second.
const CONNECTING: Duration = Duration::from_millis(1_500);

/// How long the relay waits when neither side has sent anything.
const IDLE: Duration = Duration::from_millis(2);

/// After how long without a packet a client that has sent its certificate is waiting for the server.
const SENT_ALL_AFTER: Duration = Duration::from_millis(50);

/// The most bytes of a datagram.
const PACKET_LEN_MAX: usize = 65_535;

/// The most bytes of the client's log. A handshake makes some 3,000.
const LOG_LEN_MAX: u64 = 1 << 20;

/// How a handshake ended.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum Handshake {
    /// Each side accepted the other, after this time.
    Passed(Duration),
    /// The name of the server has no address.
    Unresolved,
    /// No packet arrives there, with the system's reason.
    Unreachable(String),
    /// The server did not answer.
    Silent,
    /// The server answered, and stopped before it showed its certificate.
    Dropped,
    /// The client refused the server's certificate, with this line.
    Distrusted(String),
    /// The server stopped after the client's certificate. Only OpenVPN 2.7 over TCP says why.
    Refused(Option<String>),
    /// `openvpn` does not start with the keys or options of the profile, and logs this.
    Invalid(String),
    /// There was no handshake, for a reason of this machine.
    NotRun(String),
}

impl Handshake {
    pub const fn has_passed(&self) -> bool {
        matches!(self, Self::Passed(_))
    }
}

/// Shakes hands with the server at `address`. Gives up when `silence` has passed without progress,
/// and `may_give_up`. Sets `has_sent_all` once only the server's decision is missing.
pub(super) fn shake(
    probe: &Probe,
    remote: &ProbeRemote,
    address: SocketAddr,
    silence: Duration,
    may_give_up: &dyn Fn() -> bool,
    has_sent_all: &AtomicBool,
) -> Handshake {
    let Some(program) = openvpn_program() else {
        return Handshake::NotRun("`openvpn` is not installed".to_owned());
    };
    let mut relay = match Relay::open(address, remote.protocol, silence.max(CONNECTING)) {
        Ok(relay) => relay,
        Err(error) if error.kind() == ErrorKind::TimedOut => return Handshake::Silent,
        Err(error) => return Handshake::Unreachable(error.kind().to_string()),
    };

    let goal = probe.goal;
    let mut attempt = |login_file: Option<&Path>| -> io::Result<_> {
        let configuration = probe.configuration(remote, relay.port()?, login_file);
        let mut client = ProbeClient::start(Command::new(&program), &configuration)?;
        let began = Instant::now();
        let relayed = client.relay(&mut relay, goal, silence, may_give_up, has_sent_all);
        client.read_log();
        Ok((client, relayed, began))
    };
    // The login is inline where that is possible, because AppArmor may keep the client from a file.
    let attempted = match attempt(None) {
        Ok((client, ..)) if refuses_login(client.stage, &client.text()) => {
            login_file().and_then(|file| attempt(Some(file.path())))
        }
        first => first,
    };
    let (client, relayed, began) = match attempted {
        Ok(attempted) => attempted,
        Err(error) => {
            return Handshake::NotRun(format!("cannot start {}: {error}", program.display()));
        }
    };
    if client.stage >= goal {
        return Handshake::Passed(began.elapsed());
    }

    match relayed.map_err(|error| error.kind()) {
        Err(
            kind @ (ErrorKind::ConnectionRefused
            | ErrorKind::HostUnreachable
            | ErrorKind::NetworkUnreachable
            | ErrorKind::PermissionDenied),
        ) if client.stage == HandshakeStage::Sent => Handshake::Unreachable(kind.to_string()),
        Ok(()) | Err(_) => outcome(client.stage, &client.text(), began.elapsed()),
    }
}

/// Returns `true` if the client has exited because of the line with its login. OpenVPN accepts an
/// inline login only since 2.6.
fn refuses_login(stage: HandshakeStage, log: &str) -> bool {
    let is_refusal = |line: &str| line.contains("Options error") && line.contains("auth-user-pass");
    stage == HandshakeStage::Starting && log.lines().any(is_refusal)
}

/// Writes the login, which is no secret, to a file that the client's user can read. The client needs
/// `/tmp` anyway, and its environment has no `TMPDIR`.
fn login_file() -> io::Result<NamedTempFile> {
    let mut file = NamedTempFile::with_prefix_in("jeton-login-", "/tmp")?;
    file.write_all(LOGIN.as_bytes())?;
    file.as_file().set_permissions(Permissions::from_mode(0o444))?;
    Ok(file)
}

/// A running `openvpn`. It is killed when this is dropped.
struct ProbeClient {
    process: Child,
    output: io::Take<UnixStream>,
    log: Vec<u8>,
    stage: HandshakeStage,
}

impl ProbeClient {
    fn start(mut command: Command, configuration: &str) -> io::Result<Self> {
        let (output, client_output) = UnixStream::pair()?;
        output.set_nonblocking(true)?;
        command.args(["--config", "stdin"]).current_dir("/").stdin(Stdio::piped());
        command
            .stderr(OwnedFd::from(client_output.try_clone()?))
            .stdout(OwnedFd::from(client_output));
        for (name, _) in env::vars_os() {
            let is_ours = name.to_str().is_some_and(|name| name.starts_with("JETON"));
            if is_ours || name == "NOTIFY_SOCKET" || name == "TMPDIR" {
                command.env_remove(name);
            }
        }
        if geteuid().is_root() {
            command.uid(NO_ACCOUNT).gid(NO_ACCOUNT);
        }

        let process = command.spawn()?;
        let output = output.take(LOG_LEN_MAX);
        let mut client = Self { process, output, log: Vec::new(), stage: HandshakeStage::Starting };
        if let Some(mut input) = client.process.stdin.take() {
            // A client that stops reading says why in its log.
            let _ = input.write_all(configuration.as_bytes());
        }
        Ok(client)
    }

    /// Relays until the handshake has reached `goal`, the client exits, or it is time to give up.
    fn relay(
        &mut self,
        relay: &mut Relay,
        goal: HandshakeStage,
        silence: Duration,
        may_give_up: &dyn Fn() -> bool,
        has_sent_all: &AtomicBool,
    ) -> io::Result<()> {
        // The time of the last packet, from the client's certificate on.
        let mut exchanged_at = None;
        let mut buffer = vec![0; PACKET_LEN_MAX];
        let mut known = self.stage;
        let mut deadline = Instant::now() + START;
        loop {
            // In this order: the log has all that the client knew when it sent the packet.
            let held = relay.hold(&mut buffer)?;
            if !self.read_log() || self.stage >= goal {
                return Ok(());
            }
            if let Some(bytes) = held {
                self.stage = self.stage.max(HandshakeStage::Sent);
                relay.release(bytes)?;
            }
            let is_certificate = held.is_some() && self.stage == HandshakeStage::Verified;
            let is_busy = held.is_some() | relay.answer(&mut buffer)?;
            if is_certificate || (is_busy && exchanged_at.is_some()) {
                exchanged_at = Some(Instant::now());
            } else if exchanged_at.is_some_and(|at| at.elapsed() >= SENT_ALL_AFTER) {
                has_sent_all.store(true, Ordering::Relaxed);
            }

            if self.stage > known {
                known = self.stage;
                deadline = Instant::now() + silence;
            }
            if Instant::now() > deadline && may_give_up() {
                return Ok(());
            }
            if !is_busy {
                thread::sleep(IDLE);
            }
        }
    }

    /// Reads all that the client has logged. Returns `false` if no more will be read.
    fn read_log(&mut self) -> bool {
        let mut buffer = [0; 4_096];
        loop {
            match self.output.read(&mut buffer) {
                Ok(0) => return false,
                Ok(len) => self.log.extend(buffer.iter().take(len)),
                Err(error) => return error.kind() == ErrorKind::WouldBlock,
            }
            self.stage = self.stage.max(stage(&self.text()));
        }
    }

    fn text(&self) -> String {
        String::from_utf8_lossy(&self.log).into_owned()
    }
}

impl Drop for ProbeClient {
    fn drop(&mut self) {
        // Both fail only if the process is gone.
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

fn stage(log: &str) -> HandshakeStage {
    let stage_after = |line: &str| {
        // Either line is enough, so that a new wording of one disconnects no user.
        if line.starts_with("Control Channel: ") || line.contains("Peer Connection Initiated") {
            HandshakeStage::Done
        } else if line.starts_with("VERIFY OK: depth=0") {
            HandshakeStage::Verified
        } else if line.starts_with("TLS: Initial packet") {
            HandshakeStage::Answered
        } else {
            HandshakeStage::Starting
        }
    };
    log.lines().map(stage_after).max().unwrap_or_default()
}

/// Returns what the client's log says of a handshake that ended at `stage`. Exit codes do not tell.
fn outcome(stage: HandshakeStage, log: &str, took: Duration) -> Handshake {
    let find = |words: &[&str]| {
        let line = log.lines().find(|line| words.iter().all(|word| line.contains(word)));
        line.map(|line| line.chars().take(200).collect::<String>())
    };
    let distrust = find(&["VERIFY", "ERROR"]).or_else(|| find(&["verif", "failed"]));
    match (stage, distrust) {
        (HandshakeStage::Done, _) => Handshake::Passed(took),
        (HandshakeStage::Answered | HandshakeStage::Verified, Some(line)) => {
            Handshake::Distrusted(line)
        }
        (HandshakeStage::Verified, None) => Handshake::Refused(find(&["Received fatal"])),
        (HandshakeStage::Answered, None) => Handshake::Dropped,
        (HandshakeStage::Sent, _) => Handshake::Silent,
        (HandshakeStage::Starting, _) => {
            // The login is jeton's own line, and /tmp may be closed.
            let ours = find(&["error", "auth-user-pass"]).or_else(|| find(&["--tmp-dir"]));
            let before_exit = log.lines().rev().skip_while(|line| !line.contains("fatal error"));
            let fatal = before_exit.map(str::to_owned).nth(1);
            match (ours, find(&["Options error"]).or(fatal)) {
                (None, Some(line)) => Handshake::Invalid(line),
                (Some(line), _) => Handshake::NotRun(format!("`openvpn` says: {line}")),
                (None, None) => Handshake::NotRun("`openvpn` sent nothing".to_owned()),
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::HandshakeStage::{Answered, Done, Sent, Starting, Verified};
    use super::*;

    #[test]
    fn reads_the_furthest_stage_from_the_log() {
        for (log, expected) in [
            ("", Starting),
            ("TLS: Initial packet from x", Answered),
            ("TLS: Initial packet from x\nVERIFY OK: depth=1, CN=ca", Answered),
            ("VERIFY OK: depth=0, CN=gateway\nanother line", Verified),
            ("Control Channel: TLSv1.3", Done),
            ("[gateway] Peer Connection Initiated with x", Done),
            ("Control Channel MTU parms", Starting),
        ] {
            assert_eq!(stage(log), expected, "{log}");
        }
    }

    #[test]
    fn passes_the_login_in_a_file_only_to_a_client_that_refuses_it_inline() {
        let refusal =
            "Options error: option 'auth-user-pass' is not expected to be inline (stdin:9)";
        for (stage, log, expected) in [
            (Starting, refusal, true),
            (Starting, "Options error: --tmp-dir\nWARNING: auth-user-pass", false),
            (Answered, refusal, false),
        ] {
            assert_eq!(refuses_login(stage, log), expected, "{log}");
        }
    }

    #[test]
    fn names_the_side_that_ended_the_handshake() {
        let took = Duration::from_millis(7);
        let not_run = |why: &str| Handshake::NotRun(format!("`openvpn` {why}"));
        for (stage, log, expected) in [
            (Done, "", Handshake::Passed(took)),
            (Sent, "", Handshake::Silent),
            (Answered, "", Handshake::Dropped),
            (Answered, "a\nVERIFY ERROR: x", Handshake::Distrusted("VERIFY ERROR: x".into())),
            (Verified, "verify failed", Handshake::Distrusted("verify failed".into())),
            (Verified, "", Handshake::Refused(None)),
            (Verified, "Received fatal x", Handshake::Refused(Some("Received fatal x".into()))),
            (Starting, "Options error: x", Handshake::Invalid("Options error: x".into())),
            (Starting, "a\nbad key\nfatal error", Handshake::Invalid("bad key".into())),
            (Starting, "Options error: --tmp-dir", not_run("says: Options error: --tmp-dir")),
            (Starting, "", not_run("sent nothing")),
        ] {
            assert_eq!(outcome(stage, log, took), expected, "{log}");
        }
    }
}
