//! What is different about a server in a container: its published port, and its volumes.

use std::net::Ipv4Addr;
use std::path::Path;
use std::process::{Command, Stdio};

use jeton_core::failure::Failure;
use jeton_core::os::input;
use jeton_core::text::shell;
use jeton_openvpn::server::process::{container_configs, path_in_container};
use jeton_openvpn::server::{IMAGE_SETTINGS, VpnListener, VpnServer};

use super::error::SearchError;
use crate::host::plan::{NoteKind, PlanStep, RunPlan};

const USE_A_VOLUME: &str = "put the server's configuration and PKI on a volume, and name that with \
                            --openvpn; see \"OpenVPN in Docker\" in the manual";

/// Rejects a path into a container. It would lead nowhere after the container's next restart.
pub(super) fn check_outside(path: &Path) -> Result<(), Failure> {
    if path_in_container(path).is_none() {
        return Ok(());
    }
    let what = format!("{} is inside a container, where jeton cannot write", path.display());
    Err(Failure::say(what, USE_A_VOLUME))
}

/// Adds to the `failure` to find a server where a container has its configuration.
pub(crate) fn suggest_container(failure: Failure) -> Failure {
    let Some(config) = container_configs().into_iter().next() else { return failure };
    let advice = match &config.only_inside {
        Some(inside) => format!("has {} on no volume: {USE_A_VOLUME}", inside.display()),
        None => format!("runs with {}", shell::path(&config.file)),
    };
    let hint =
        format!("{}. OpenVPN in a container (process {}) {advice}", failure.hint(), config.pid);
    Failure::say(failure.reason(), hint)
}

/// Returns a warning if the file of `server` is only a copy of a file inside a container.
pub(crate) fn copy_warning(server: &VpnServer) -> Option<String> {
    if server.process.is_some() {
        return None;
    }
    let read = |file: &Path| input::regular_or_linked(file, input::SETTINGS_MAX).ok();
    let text = read(&server.file)?;
    let mut configs = container_configs().into_iter();
    let original = configs.find(|config| {
        config.only_inside.is_some() && read(&config.file).as_ref() == Some(&text)
    })?;
    Some(format!(
        "{} is a copy, so it is not changed. The server (process {}) reads {} inside its \
         container, where jeton cannot write, so REVOKED DEVICES WILL STILL CONNECT. To change \
         that, {USE_A_VOLUME}.",
        server.file.display(),
        original.pid,
        original.only_inside?.display()
    ))
}

/// Returns a variable from the settings of the image kylemanna/openvpn. The file is not run.
pub(super) fn image_setting(server: &VpnServer, name: &str) -> Option<String> {
    let file = server.file.with_file_name(IMAGE_SETTINGS);
    let bytes = input::regular(&file, input::SETTINGS_MAX).ok()?;
    assigned_value(&String::from_utf8_lossy(&bytes), name).map(str::to_owned)
}

fn assigned_value<'a>(script: &'a str, name: &str) -> Option<&'a str> {
    let value = script.lines().rev().find_map(|line| {
        let line = line.trim().trim_start_matches("declare -x ").trim_start_matches("export ");
        line.strip_prefix(name)?.strip_prefix('=')
    });
    value.map(|value| value.trim_matches(['"', '\''])).filter(|value| !value.is_empty())
}

/// Sets the published ports that Docker's proxy has not shown, from the NAT rules of this machine or
/// the settings of the image.
pub(super) fn find_ports(server: &mut VpnServer) {
    if !server.has_own_network {
        return;
    }
    let of_image = image_setting(server, "OVPN_PORT").and_then(|port| port.parse().ok());
    let addresses = addresses(server);
    let rules = if addresses.is_empty() { String::new() } else { nat_rules() };
    for listener in &mut server.listeners {
        let forwarded = rules.lines().find_map(|rule| forwarded_port(rule, listener, &addresses));
        listener.published_port = listener.published_port.or(forwarded).or(of_image);
    }
}

/// Fails if a new template would name a port at `host` that is not known to lead to the container.
pub(super) fn check_port(
    server: &VpnServer,
    host: &str,
    remarks: &mut RunPlan,
) -> Result<(), SearchError> {
    let Some(listener) = server.listeners.first() else { return Ok(()) };
    let is_direct = host.parse().is_ok_and(|host| addresses(server).contains(&host));
    if !server.has_own_network || listener.published_port.is_some() || is_direct {
        return Ok(());
    }

    let name = server.name();
    let VpnListener { port, protocol, .. } = listener;
    // Without `OVPN_PORT` in its settings, the image itself names the server's port in profiles.
    let has_image_default = server.file.with_file_name(IMAGE_SETTINGS).exists();
    if server.process.is_some() && !has_image_default && !is_open_here(listener) {
        return Err(SearchError::PortUnknown(Failure::say(
            format!(
                "{name} listens on {protocol} port {port} in a container, and jeton cannot tell \
                 under which port that is published"
            ),
            "name the port that clients connect to with --vpn-port PORT; `docker ps` shows it",
        )));
    }
    remarks.add(PlanStep::new(NoteKind::PublishedPort, format!(
        "{name} is for a container. If its port is not published as {port}, add --vpn-port PORT."
    )));
    Ok(())
}

fn addresses(server: &VpnServer) -> Vec<Ipv4Addr> {
    server.process.and_then(|id| Some(id.running()?.addresses())).unwrap_or_default()
}

/// Returns `true` if a socket of this machine has the port of `listener`, as a container engine
/// opens one for each published port.
fn is_open_here(listener: &VpnListener) -> bool {
    let port = format!(":{:04X}", listener.port);
    ["", "6"].into_iter().any(|family| {
        let table = format!("/proc/net/{}{family}", listener.protocol);
        let sockets = input::text(table.as_ref(), input::LIST_MAX).unwrap_or_default();
        let mut local = sockets.lines().filter_map(|line| line.split_whitespace().nth(1));
        local.any(|address| address.ends_with(&port))
    })
}

fn nat_rules() -> String {
    let output = Command::new("iptables-save").stdin(Stdio::null()).output();
    output.map(|output| String::from_utf8_lossy(&output.stdout).into_owned()).unwrap_or_default()
}

/// Returns the port that a `rule` of iptables forwards to `listener` at one of `addresses`.
fn forwarded_port(rule: &str, listener: &VpnListener, addresses: &[Ipv4Addr]) -> Option<u16> {
    let value = |flag: &str| rule.split_whitespace().skip_while(|word| *word != flag).nth(1);
    let (address, port) = value("--to-destination")?.split_once(':')?;
    let is_target = value("-p")? == listener.protocol.to_string()
        && addresses.contains(&address.parse().ok()?)
        && port.parse() == Ok(listener.port);
    if is_target { value("--dport")?.parse().ok() } else { None }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_the_last_assignment_of_a_variable() {
        for (script, expected) in [
            ("declare -x OVPN_PORT=950", Some("950")),
            ("OVPN_PORT=1\nexport OVPN_PORT=\"950\"\r\n", Some("950")),
            ("declare -x OVPN_PORT=\n# OVPN_PORT=1\nOVPN_PORTS=2", None),
        ] {
            assert_eq!(assigned_value(script, "OVPN_PORT"), expected, "{script}");
        }
    }

    #[test]
    fn takes_the_port_only_from_a_rule_for_this_listener() {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, "tls-server\n").unwrap();
        let listener = &VpnServer::read(file.path()).unwrap().listeners[0];
        for (protocol, target, expected) in [
            ("udp", "172.17.0.2:1194", Some(950)),
            ("tcp", "172.17.0.2:1194", None),
            ("udp", "172.17.0.3:1194", None),
            ("udp", "172.17.0.2:53", None),
        ] {
            let rule =
                format!("-A DOCKER -p {protocol} --dport 950 -j DNAT --to-destination {target}");
            assert_eq!(forwarded_port(&rule, listener, &[[172, 17, 0, 2].into()]), expected);
        }
    }
}
