//! This machine's host name, which its resolver may answer for without asking DNS.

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

    /// Returns `true` if the machine is named after `host`. Only the first labels are compared,
    /// because `/etc/hosts` often has the domain that the kernel's name is missing.
    pub fn matches(&self, host: &str) -> bool {
        first_label(&self.0).eq_ignore_ascii_case(first_label(host))
    }
}

fn first_label(name: &str) -> &str {
    name.split_once('.').map_or(name, |(label, _)| label)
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
}
