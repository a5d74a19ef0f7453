//! Finds what a VPN server needs from its host, and a handshake does not test.

use std::fs;
use std::io::ErrorKind;
use std::os::unix::fs::MetadataExt as _;

use jeton_core::os::input;
use jeton_core::profile::server::option_list::OptionList;
use jeton_core::profile::server::syntax::{ConfigOption, readable_options};
use jeton_core::text::shell;
use jeton_openvpn::server::{IpFamily, VpnServer};

use super::check::{CheckResult, DoctorCheck};
use crate::host::server_files;

/// Warns about missing scripts, and about pushed routes on a host that does not forward.
pub(super) fn check(server: &VpnServer) -> Vec<DoctorCheck> {
    let Ok(list) = OptionList::read(&server.file, |_| {}) else { return Vec::new() };
    let mut checks = unusable_scripts(server, &list);
    for family in routed_families(&list.options) {
        let (name, setting) = match family {
            IpFamily::V4 => ("IPv4", "net.ipv4.ip_forward"),
            IpFamily::V6 => ("IPv6", "net.ipv6.conf.all.forwarding"),
        };
        if !server.has_own_network && forwards(&name.to_lowercase()) == Some(false) {
            let detail = format!(
                "{} pushes routes, but {name} forwarding is off, so clients reach nothing behind it",
                server.name()
            );
            let hint = format!(
                "run `sysctl -w {setting}=1`, and add that setting to a file in /etc/sysctl.d. \
                 Clients usually need a NAT rule, too"
            );
            checks.push(DoctorCheck::new(CheckResult::Warning, "forwarding", detail).hint(hint));
        }
    }
    checks
}

fn unusable_scripts(server: &VpnServer, list: &OptionList) -> Vec<DoctorCheck> {
    let mut checks = Vec::new();
    for script in server_files::scripts(server, list) {
        for program in &script.programs {
            let (defect, hint) = match program.metadata() {
                Err(error) if error.kind() == ErrorKind::NotFound => (
                    "is missing",
                    "restore it from a backup, or from your OpenVPN install script".to_owned(),
                ),
                Ok(file) if file.mode() & 0o111 == 0 => {
                    ("is not executable", format!("chmod +x {}", shell::path(program)))
                }
                Ok(_) | Err(_) => continue,
            };
            let detail = format!(
                "{} {defect}, but {} needs it for `{}`",
                program.display(),
                server.name(),
                script.option.name()
            );
            checks.push(DoctorCheck::new(CheckResult::Warning, "script", detail).hint(hint));
        }
    }
    checks
}

/// Returns the families whose packets a server with these `options` has to forward.
fn routed_families(options: &[ConfigOption]) -> Vec<IpFamily> {
    let pushes = options.iter().filter(|option| option.name() == "push");
    let pushed: Vec<_> = pushes.flat_map(|option| readable_options(option.value())).collect();
    let (mut ipv4, mut ipv6) = (false, false);
    for route in &pushed {
        match route.name() {
            "route" => ipv4 |= route.arg(2) != Some("net_gateway"),
            "route-ipv6" => ipv6 = true,
            "redirect-gateway" => {
                ipv4 |= route.args().all(|flag| flag != "!ipv4");
                ipv6 |= route.args().any(|flag| flag == "ipv6");
            }
            _ => {}
        }
    }
    // A bridge forwards by itself, and some servers route IPv6 into the tunnel only to drop it.
    ipv4 &= !has(options, "server-bridge");
    ipv6 &=
        has(options, "server-ipv6") && !has(options, "block-ipv6") && !has(&pushed, "block-ipv6");
    [ipv4.then_some(IpFamily::V4), ipv6.then_some(IpFamily::V6)].into_iter().flatten().collect()
}

fn has(options: &[ConfigOption], name: &str) -> bool {
    options.iter().any(|option| option.name() == name)
}

/// Returns whether any interface forwards this `family`, or `None` if the kernel does not say.
fn forwards(family: &str) -> Option<bool> {
    let interfaces = fs::read_dir(format!("/proc/sys/net/{family}/conf")).ok()?.flatten();
    let values =
        interfaces.flat_map(|one| input::text(&one.path().join("forwarding"), input::KEY_MAX));
    values.map(|value| value.trim() != "0").max()
}

#[cfg(test)]
mod tests {
    use super::IpFamily::{V4, V6};
    use super::*;
    use crate::test_machine::Machine;

    #[test]
    fn only_routes_through_the_server_need_forwarding() {
        for (lines, families) in [
            ("push 'dhcp-option DNS 10.8.0.1'\nroute 10.1.0.0", &[][..]),
            ("push 'redirect-gateway def1'", &[V4]),
            ("push 'route 10.1.0.0 255.255.0.0'", &[V4]),
            ("push 'route 10.1.0.0 255.255.0.0 net_gateway'", &[]),
            ("server-bridge\npush 'redirect-gateway def1'", &[]),
            ("push 'redirect-gateway ipv6'", &[V4]),
            ("server-ipv6 fd42::/64\npush 'redirect-gateway ipv6 !ipv4'", &[V6]),
            ("server-ipv6 fd42::/64\npush 'route-ipv6 2000::/3'\npush block-ipv6", &[]),
        ] {
            assert_eq!(routed_families(&readable_options(lines)), families, "{lines}");
        }
    }

    #[test]
    fn names_each_script_that_cannot_run() {
        let machine = Machine::new();
        for name in ["ok.sh", "jeton-gate.sh", "jail/inner.sh"] {
            machine.write(name, "");
            machine.chmod(name, 0o755);
        }
        machine.write("plain.sh", "");
        for (lines, expected) in [
            ("up 'ok.sh secret'", None),
            ("up gone.sh\nup ok.sh", None),
            ("client-connect '@/gone.sh secret'", Some("gone.sh is missing")),
            ("tls-verify plain.sh", Some("plain.sh is not executable")),
            ("tls-crypt-v2-verify 'jeton-gate.sh gone.sh secret'", Some("gone.sh is missing")),
            ("chroot jail\nup ok.sh\nlearn-address /inner.sh", None),
            ("chroot jail\nlearn-address ok.sh", Some("jail/ok.sh is missing")),
        ] {
            let file =
                machine.write("server.conf", &format!("server 10.8.0.0 255.255.255.0\n{lines}\n"));
            let checks = check(&VpnServer::read(&file).unwrap());
            assert_eq!(checks.len(), usize::from(expected.is_some()), "{lines}");
            assert!(
                checks.iter().zip(expected).all(|(one, text)| one.detail.contains(text)),
                "{checks:?}"
            );
        }
    }
}
