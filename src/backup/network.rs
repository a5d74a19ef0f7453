//! Fits a restored VPN server to what the install script has set up on the new machine.
//!
//! PiVPN picks a random subnet at each installation, so its NAT rule would not match the restored
//! server. Nyr's script writes the machine's address into `local`.

use std::io::{self, Seek as _, Write as _};
use std::net::Ipv4Addr;
use std::process::Command;

use jeton_core::failure::Failure;
use jeton_core::os::address::is_foreign;
use jeton_core::profile::server::syntax::readable_options;

/// The files in which PiVPN's, angristan's and Nyr's scripts keep their iptables rules.
pub(super) const RULE_FILES: [&str; 6] = [
    "/etc/iptables/rules.v4",
    "/etc/iptables/add-openvpn-rules.sh",
    "/etc/iptables/rm-openvpn-rules.sh",
    "/etc/systemd/system/openvpn-iptables.service",
    "/etc/ufw/before.rules",
    "/etc/ufw/user.rules",
];

/// The subnet of the machine's present server, and the different one in the backup.
#[derive(Debug, Eq, PartialEq)]
pub(super) struct SubnetChange {
    pub(super) from: String,
    pub(super) to: String,
}

impl SubnetChange {
    /// Compares two configurations of a server.
    pub(super) fn between(present: &str, saved: &str) -> Option<Self> {
        let (from, to) = (subnet(present)?, subnet(saved)?);
        (from != to).then_some(Self { from, to })
    }

    /// Returns `rules` with the other subnet, or `None` if they do not mention it.
    pub(super) fn apply_to(&self, rules: &str) -> Option<String> {
        Some(replace_word(rules, &self.from, &self.to)).filter(|changed| changed != rules)
    }

    /// Changes the rules that the kernel has loaded.
    pub(super) fn apply_to_kernel(&self) -> Result<(), Failure> {
        self.reload().map_err(|error| {
            let hint = format!(
                "replace {} with {} in the firewall's rules and their files, and run this again",
                self.from, self.to
            );
            Failure::say(format!("cannot change the rules of iptables: {error}"), hint)
        })
    }

    fn reload(&self) -> io::Result<()> {
        let loaded = output_of(&mut Command::new("iptables-save"))?;
        let Some(changed) = self.apply_to(&loaded) else { return Ok(()) };
        let mut rules = tempfile::tempfile()?;
        rules.write_all(changed.as_bytes())?;
        rules.rewind()?;
        output_of(Command::new("iptables-restore").stdin(rules)).map(drop)
    }
}

fn output_of(command: &mut Command) -> io::Result<String> {
    let done = command.output()?;
    if !done.status.success() {
        return Err(io::Error::other(String::from_utf8_lossy(&done.stderr).into_owned()));
    }
    String::from_utf8(done.stdout).map_err(io::Error::other)
}

/// Returns argument `index` of the last option `name` in a configuration.
fn argument(text: &str, name: &str, index: usize) -> Option<String> {
    readable_options(text)
        .iter()
        .rfind(|option| option.name() == name)?
        .arg(index)
        .map(str::to_owned)
}

pub(super) fn subnet(text: &str) -> Option<String> {
    let address: Ipv4Addr = argument(text, "server", 0)?.parse().ok()?;
    let mask: Ipv4Addr = argument(text, "server", 1)?.parse().ok()?;
    Some(format!("{address}/{}", mask.to_bits().leading_ones()))
}

/// Returns the port of a configuration, such as `UDP port 1194`.
pub(super) fn port(text: &str) -> String {
    let is_tcp = argument(text, "proto", 0).is_some_and(|name| name.starts_with("tcp"));
    let number = argument(text, "port", 0);
    format!("{} port {}", if is_tcp { "TCP" } else { "UDP" }, number.as_deref().unwrap_or("1194"))
}

/// Returns `saved` with the `local` address of `present`, if this machine does not have its own.
pub(super) fn with_present_address(present: &str, saved: &str) -> Option<String> {
    let (old, new) = (argument(saved, "local", 0)?, argument(present, "local", 0)?);
    let is_gone = is_foreign(old.parse().ok()?);
    let lines = saved.split_inclusive('\n').map(|line| {
        if line.split_whitespace().next() == Some("local") {
            replace_word(line, &old, &new)
        } else {
            line.to_owned()
        }
    });
    (is_gone && old != new).then(|| lines.collect())
}

fn replace_word(text: &str, from: &str, to: &str) -> String {
    let words = text.split_inclusive(char::is_whitespace);
    words
        .map(
            |word| {
                if word.trim_end() == from { word.replacen(from, to, 1) } else { word.to_owned() }
            },
        )
        .collect()
}
