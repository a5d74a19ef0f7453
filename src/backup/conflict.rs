//! Decides what to do about a VPN server of this machine that is in the way of a restored one. Pure.

use std::fmt;
use std::net::IpAddr;
use std::path::PathBuf;

use jeton_core::failure::Failure;
use jeton_core::text::{counted, shell};
use jeton_openvpn::server::{VpnListener, VpnProtocol, VpnServer};

use crate::host::plan::{ChangeKind, PlanStep, StepOffer, TaskKind};

/// Something that only one server of a machine can use.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(super) enum Contested {
    Port(VpnProtocol, u16),
    Subnet(String),
}

impl Contested {
    /// Returns a port that both servers need. `is_own` recognizes the addresses of this machine.
    pub(super) fn port(
        present: &VpnServer,
        restored: &VpnServer,
        is_own: impl Fn(IpAddr) -> bool,
    ) -> Option<Self> {
        for held in &present.listeners {
            let port = if present.has_own_network { held.published_port } else { Some(held.port) };
            for needed in &restored.listeners {
                // An address of the old machine will be replaced by one of this machine.
                let are_apart = single_address(held)
                    .zip(single_address(needed))
                    .is_some_and(|(held, needed)| held != needed && is_own(needed));
                if held.protocol == needed.protocol && port == Some(needed.port) && !are_apart {
                    return Some(Self::Port(needed.protocol, needed.port));
                }
            }
        }
        None
    }
}

fn single_address(listener: &VpnListener) -> Option<IpAddr> {
    listener.local_address().filter(|address| !address.is_unspecified())
}

impl fmt::Display for Contested {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Port(protocol, port) => {
                write!(f, "{} port {port}", protocol.to_string().to_uppercase())
            }
            Self::Subnet(subnet) => write!(f, "the subnet {subnet}"),
        }
    }
}

/// A server of this machine that runs, or may be started, with the port or subnet of a restored one.
#[derive(Clone, Debug)]
pub(super) struct ServerConflict {
    pub(super) file: PathBuf,
    pub(super) unit: Option<String>,
    pub(super) contested: Contested,
    pub(super) is_running: bool,
    /// The number of its connected users, if jeton can tell.
    pub(super) connected: Option<usize>,
}

impl ServerConflict {
    pub(super) fn cause(&self) -> String {
        let verb = if self.is_running { "holds" } else { "is configured for" };
        let (file, contested) = (self.file.display(), &self.contested);
        format!("this machine's server {file} {verb} {contested}, which a restored server needs")
    }

    fn remedy(&self) -> String {
        let Some(unit) = &self.unit else {
            return format!("stop the server of {} for good", self.file.display());
        };
        format!("run `{}`", disabling_line(unit))
    }

    /// Returns the step that disables the server; `None` if it has no unit.
    pub(super) fn step(&self) -> Option<PlanStep> {
        let unit = self.unit.as_ref()?;
        Some(PlanStep::new(ChangeKind::DisableServer, format!("disable {unit}")).about(unit))
    }

    /// Returns the offer to disable the server, in a restore that `starts_servers` or not.
    pub(super) fn offer(&self, starts_servers: bool) -> Option<StepOffer> {
        Some(StepOffer {
            question: format!(
                "Disable {}? {}",
                self.unit.as_ref()?,
                connected_users(self.connected)
            ),
            step: self.step()?,
            // The plan has a warning with the reason.
            reason: String::new(),
            is_recommended: self.connected == Some(0),
            if_declined: self.refusal(starts_servers),
        })
    }

    /// Returns the error for a restore that `starts_servers`, if this server keeps one of them from
    /// starting.
    pub(super) fn refusal(&self, starts_servers: bool) -> Option<Failure> {
        let holds_port = self.is_running && matches!(self.contested, Contested::Port(..));
        let remedy = self.remedy();
        let hint = format!(
            "nothing was changed. If nobody needs that server, {remedy}, and run this again"
        );
        (starts_servers && holds_port).then(|| Failure::say(self.cause(), hint))
    }

    /// Returns the task that remains if jeton does not disable the server.
    pub(super) fn task(&self) -> PlanStep {
        let text = format!("To free {}, {}.", self.contested, self.remedy());
        PlanStep::new(TaskKind::DisableServer, text).about(self.file.display())
    }
}

/// Returns the `systemctl` commands that stop `unit` for good.
pub(super) fn disabling(unit: &str) -> Vec<&'static [&'static str]> {
    let mut commands: Vec<&[&str]> = vec![&["disable", "--now"]];
    // At boot, Debian starts this unit for each `/etc/openvpn/*.conf`, even if it is disabled.
    if unit.starts_with("openvpn@") {
        commands.push(&["mask"]);
    }
    commands
}

/// Returns those commands as one line for a shell.
pub(super) fn disabling_line(unit: &str) -> String {
    let command = |words: &&[&str]| format!("systemctl {} {}", words.join(" "), shell::word(unit));
    disabling(unit).iter().map(command).collect::<Vec<_>>().join(" && ")
}

/// Says how many users are connected to a server.
pub(super) fn connected_users(count: Option<usize>) -> String {
    match count {
        None => "jeton cannot tell whether anyone is connected.".to_owned(),
        Some(0) => "Nobody is connected.".to_owned(),
        Some(count) => format!("It has {}.", counted(count, "connected user")),
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use jeton_core::profile::server::option_list::OptionList;

    use super::*;

    const PORT: Contested = Contested::Port(VpnProtocol::Udp, 1194);

    fn server(lines: &str) -> VpnServer {
        let text = format!("server 10.8.0.0 255.255.255.0\n{lines}\n").into_bytes();
        let list = OptionList::read_with(Path::new("/a.conf"), &mut |_| Ok(text.clone().into()));
        VpnServer::from_options(list.unwrap()).unwrap()
    }

    fn conflict(unit: Option<&str>) -> ServerConflict {
        ServerConflict {
            file: "/a.conf".into(),
            unit: unit.map(str::to_owned),
            contested: PORT,
            is_running: true,
            connected: None,
        }
    }

    #[test]
    fn servers_share_a_port_unless_each_has_its_own_address_of_this_machine() {
        for (present, restored, is_shared) in [
            ("", "lport 1194\nproto udp6", true),
            ("port 1195", "", false),
            ("proto tcp", "", false),
            ("local 0.0.0.0", "local 127.0.0.1", true),
            ("local 127.0.0.1", "local 127.0.0.1", true),
            ("local 127.0.0.1", "local 127.0.0.2", false),
            ("local 127.0.0.1", "local 192.0.2.1", true),
        ] {
            let found = Contested::port(&server(present), &server(restored), |ip| ip.is_loopback());
            assert_eq!(found, is_shared.then_some(PORT), "{present} | {restored}");
        }
        let contained = VpnServer { has_own_network: true, ..server("") };
        assert_eq!(Contested::port(&contained, &server(""), |_| true), None);
    }

    #[test]
    fn enter_disables_only_a_server_to_which_nobody_is_connected() {
        for (connected, expected) in [(Some(0), true), (Some(1), false), (None, false)] {
            let conflict = ServerConflict { connected, ..conflict(Some("unit")) };
            assert_eq!(conflict.offer(true).unwrap().is_recommended, expected);
        }
    }

    #[test]
    fn a_server_that_stays_stops_the_restore_only_if_a_restored_one_could_not_start() {
        for (starts_servers, is_running, contested, goes_on) in [
            (true, true, PORT, false),
            (false, true, PORT, true),
            (true, false, PORT, true),
            (true, true, Contested::Subnet(String::new()), true),
        ] {
            let conflict = ServerConflict { contested, is_running, ..conflict(Some("unit")) };
            assert_eq!(conflict.offer(starts_servers).unwrap().if_declined.is_none(), goes_on);
        }
    }

    #[test]
    fn the_hint_stops_the_server_for_good() {
        for (unit, words) in [
            (Some("openvpn-server@a"), "`systemctl disable --now openvpn-server@a`"),
            (Some("openvpn@a"), "`systemctl disable --now openvpn@a && systemctl mask openvpn@a`"),
            (None, "stop the server of /a.conf"),
        ] {
            let failure = conflict(unit).refusal(true).unwrap();
            assert!(failure.hint().contains(words), "{}", failure.hint());
        }
    }
}
