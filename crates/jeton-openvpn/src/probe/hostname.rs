//! The names for which this machine's resolver may answer without asking DNS.

use std::net::IpAddr;
use std::path::Path;

use jeton_core::os::input;

/// The name that the kernel has for this machine, with or without a domain.
#[derive(Clone, Debug, Default)]
pub struct Hostname(String);

impl Hostname {
    /// Reads the name. If that fails, the result matches no host.
    pub fn of_this_machine() -> Self {
        let name = input::text(Path::new("/proc/sys/kernel/hostname"), input::KEY_MAX);
        Self::new(name.unwrap_or_default().trim())
    }

    pub fn new(name: &str) -> Self {
        Self(name.to_owned())
    }

    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// Returns `true` if the machine is named after `host`. Only the first labels are compared,
    /// because `/etc/hosts` often has the domain that the kernel's name is missing.
    pub fn matches(&self, host: &str) -> bool {
        first_label(&self.0).eq_ignore_ascii_case(first_label(host))
    }
}

fn first_label(name: &str) -> &str {
    name.split_once('.').map_or(name, |(label, _)| label)
}

/// Returns the addresses that `/etc/hosts` has for `host`.
pub fn in_hosts_file(host: &str) -> Vec<IpAddr> {
    let hosts = input::text(Path::new("/etc/hosts"), input::LIST_MAX).unwrap_or_default();
    listed(&hosts, host).collect()
}

fn listed(hosts: &str, host: &str) -> impl Iterator<Item = IpAddr> {
    hosts.lines().filter_map(move |line| {
        let mut words = line.split('#').next()?.split_whitespace();
        let address = words.next()?.parse().ok()?;
        words.any(|name| name.eq_ignore_ascii_case(host)).then_some(address)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn matches_a_host_with_the_same_first_label_in_any_case() {
        for (hostname, expected) in [
            ("vpn.example.com", true),
            ("VPN", true),
            ("vpn2.example.com", false),
            ("gateway.vpn.example.com", false),
            ("", false),
        ] {
            assert_eq!(Hostname::new(hostname).matches("vpn.example.com"), expected, "{hostname}");
        }
    }

    #[test]
    fn reads_aliases_but_no_comments_of_a_hosts_file() {
        let hosts = "#10.0.0.1 a.test\n10.0.0.2 b # a.test\n10.0.0.3\tb A.test\n::1 a.test\n";
        let found: Vec<_> = listed(hosts, "a.test").map(|ip| ip.to_string()).collect();
        assert_eq!(found, ["10.0.0.3", "::1"]);
    }
}
