//! Starts and restarts units.

use std::path::Path;
use std::thread::sleep;
use std::time::{Duration, Instant};

use jeton_core::failure::Failure;
use jeton_core::profile::server::option_list::OptionList;
use jeton_openvpn::management::Management;
use jeton_openvpn::server::{VpnProtocol, VpnServer};
use jeton_service::jobs::Job;

use super::program::output;
use super::restart::Outage;
use super::sandbox::UnitSandbox;

/// The services to enable. `jeton` starts and stops `jeton-grant`.
pub(crate) const SERVICES: [&str; 2] = ["jeton", "jeton-enforce"];

/// The timer of the renewals, which has no section in `jeton.toml`.
pub(crate) const RENEWAL_TIMER: &str = "jeton-renew.timer";

/// Returns all timers of the package. Only the administrator enables them.
pub(crate) fn timers() -> impl Iterator<Item = &'static str> {
    Job::ALL.into_iter().map(Job::timer).chain([RENEWAL_TIMER])
}

/// How long a VPN server may take to start, and how often to look.
const STARTING: Duration = Duration::from_secs(15);
const POLL: Duration = Duration::from_millis(100);

/// Returns `true` if systemd has booted this machine. Source: sd_booted(3).
pub(crate) fn is_running() -> bool {
    #[cfg(test)]
    if super::model_programs::are_installed() {
        return true;
    }
    Path::new("/run/systemd/system").is_dir()
}

fn property(unit: &str, name: &str) -> String {
    let value = output("systemctl", &["show", "--value", "--property", name, "--", unit]);
    value.unwrap_or_default().trim().to_owned()
}

pub(crate) fn is_active(unit: &str) -> bool {
    property(unit, "ActiveState") == "active"
}

/// Returns `true` if `unit` is starting, or waits for its next attempt.
pub(crate) fn is_activating(unit: &str) -> bool {
    property(unit, "ActiveState") == "activating"
}

/// Returns `true` if `unit` has failed or is about to be tried again, and so was not stopped on purpose.
pub(crate) fn is_failing(unit: &str) -> bool {
    matches!(property(unit, "ActiveState").as_str(), "failed" | "activating")
}

pub(crate) fn is_enabled(unit: &str) -> bool {
    property(unit, "UnitFileState") == "enabled"
}

/// Returns the socket that systemd opens for SSH tunnels to the admin pages, if it has that unit.
/// The socket itself is missing while the service is stopped.
pub(crate) fn pages_socket() -> Option<&'static str> {
    (property("jeton-pages.socket", "LoadState") == "loaded").then_some("/run/jeton-pages.sock")
}

pub(crate) fn sandbox(unit: &str) -> UnitSandbox {
    UnitSandbox::parse(&output("systemctl", &["show", "--", unit]).unwrap_or_default())
}

/// Runs `systemctl` with these `words` on `units`.
pub(crate) fn run(words: &[&str], units: &[&str]) -> Result<(), Failure> {
    let arguments = [words, &["--"], units].concat();
    output("systemctl", &arguments).map(drop).ok_or_else(|| {
        let logs: Vec<_> = units.iter().map(|unit| format!("--unit {unit}")).collect();
        Failure::say(
            format!("`systemctl {} {}` has failed", words.join(" "), units.join(" ")),
            format!("`journalctl {}` says why. Fix that, and run this again", logs.join(" ")),
        )
    })
}

/// Returns the unit of OpenVPN's packages that starts `server`, if there is one.
pub(crate) fn unit_for(server: &VpnServer) -> Option<String> {
    if !is_running() {
        return None;
    }
    let name = server.file.file_name()?.to_str()?.strip_suffix(".conf")?;
    let dir = server.file.parent()?;

    // Some installers change the directory of this unit to /etc/openvpn.
    let upstream = format!("openvpn-server@{name}");
    if dir == Path::new("/etc/openvpn/server")
        || dir == Path::new(&property(&upstream, "WorkingDirectory"))
    {
        return Some(upstream);
    }
    (dir == Path::new("/etc/openvpn")).then(|| format!("openvpn@{name}"))
}

/// What has become of a VPN server that was restarted.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum ServerStart {
    Serving,
    /// It runs, and has not said that it accepts clients. It may wait for a passphrase, or cannot
    /// reach systemd from its `chroot`.
    Silent,
    Down,
}

impl ServerStart {
    /// Returns what can be said of the server after a second attempt.
    pub(crate) const fn again(self) -> &'static str {
        match self {
            Self::Serving => "runs again",
            Self::Silent => "has started, but not reported that it accepts clients",
            Self::Down => "IS STILL DOWN",
        }
    }
}

/// Restarts a VPN server, and waits until it accepts clients.
pub(crate) fn restart_server(unit: &str) -> ServerStart {
    // A unit that has failed too often in a row would not be started.
    let _ = run(&["reset-failed"], &[unit]);
    if run(&["restart"], &[unit]).is_err() {
        return ServerStart::Down;
    }
    // OpenVPN reports that it is ready before it opens its files and sockets.
    let process = property(unit, "MainPID");
    let began = Instant::now();
    while is_active(unit) && property(unit, "MainPID") == process {
        if property(unit, "StatusText").contains("Sequence Completed") {
            return ServerStart::Serving;
        }
        if began.elapsed() > STARTING {
            return ServerStart::Silent;
        }
        sleep(POLL);
    }
    ServerStart::Down
}

/// Returns how long a restart of `server` disconnects its clients.
pub(crate) fn outage(server: &VpnServer) -> Outage {
    if connected_clients(server) == Some(0) {
        return Outage::Unnoticed;
    }
    let options = OptionList::read(&server.file, |_| {}).map(|list| list.options);
    let has_udp = server.listeners.iter().any(|socket| socket.protocol == VpnProtocol::Udp);
    Outage::of(&options.unwrap_or_default(), has_udp)
}

/// Returns the number of clients of `server`, if it has a management socket that answers.
pub(crate) fn connected_clients(server: &VpnServer) -> Option<usize> {
    let clients = Management::open(server).and_then(|mut socket| socket.clients()).ok()?;
    Some(clients.iter().filter(|client| client.is_admitted).count())
}

/// Returns the hint for a VPN server that does not start.
pub(crate) fn see_log(unit: &str) -> String {
    format!("`journalctl --unit {unit}` says why")
}

#[cfg(test)]
mod tests {
    use std::fs;

    #[test]
    fn no_packaged_unit_gives_up_restarting() {
        let files = fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/packaging/system")).unwrap();
        let texts = files.map(|file| fs::read_to_string(file.unwrap().path()).unwrap());
        let restarting = Vec::from_iter(texts.filter(|text| text.contains("\nRestart=")));
        assert!(restarting.len() >= super::SERVICES.len());
        for text in restarting {
            // systemd ignores this setting in `[Service]`.
            let (unit, _) = text.split_once("\n[Service]").unwrap();
            assert!(unit.lines().any(|line| line == "StartLimitIntervalSec=0"), "{unit}");
        }
    }
}
