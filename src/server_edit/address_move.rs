//! Replaces an IP address that this machine no longer has.
//!
//! Nyr's install script writes the machine's address into `local`, and into the NAT rule of a systemd
//! unit. With a lost address in the first, OpenVPN cannot start. With one in the second, clients
//! connect but reach nothing.

use std::net::IpAddr;
use std::path::{Path, PathBuf};

use jeton_core::failure::Failure;

use super::server_file::ServerFile;
use crate::host::config_block::LineReplacement;
use crate::host::plan::{ChangeKind, PlanStep};
use crate::host::systemd;

pub(crate) const NAT_UNIT: &str = "/etc/systemd/system/openvpn-iptables.service";

/// The word that precedes the machine's address in a NAT rule.
const NAT_TARGET: &str = "SNAT";

/// An address that the machine has lost, and the address that it has instead.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) struct AddressMove {
    pub(crate) old: IpAddr,
    pub(crate) new: IpAddr,
}

impl AddressMove {
    /// Returns the changes to the lines of `file` in which the old address follows `keyword`. There
    /// are none if a tool manages the file.
    pub(super) fn replacements(self, file: &ServerFile, keyword: &str) -> Vec<LineReplacement> {
        let mut replacements = Vec::new();
        for line in file.lines() {
            if let Some((word, address)) = address_after(keyword, line)
                && address == self.old
                && file.managed_notice().is_none()
            {
                let new = self.new.to_string();
                let words = line.split_inclusive(is_separator);
                let new = words.map(|own| {
                    if own.trim_end_matches(is_separator) == word {
                        own.replace(word, &new)
                    } else {
                        own.to_owned()
                    }
                });
                replacements.push(LineReplacement { old: line.to_owned(), new: new.collect() });
            }
        }
        replacements
    }
}

const fn is_separator(c: char) -> bool {
    matches!(c, ' ' | '\t' | '"' | '\'')
}

/// Returns the first IP address after `keyword` in `line`, as written and as parsed.
fn address_after<'a>(keyword: &str, line: &'a str) -> Option<(&'a str, IpAddr)> {
    let words = line.split(['#', ';']).next()?.split(is_separator);
    let mut rest = words.skip_while(|word| word.trim_start_matches("--") != keyword);
    rest.find_map(|word| Some((word, word.parse().ok()?)))
}

/// The unit with the NAT rules, and the planned changes to it.
pub(crate) struct NatUnit {
    path: PathBuf,
    file: ServerFile,
    replacements: Vec<LineReplacement>,
}

impl NatUnit {
    pub(crate) fn read(path: &Path) -> Option<Self> {
        Some(Self {
            path: path.to_owned(),
            file: ServerFile::read(path).ok()?,
            replacements: Vec::new(),
        })
    }

    /// Returns the source addresses that the rules give to the clients' packets.
    pub(crate) fn addresses(&self) -> impl Iterator<Item = IpAddr> {
        self.file.lines().filter_map(|line| Some(address_after(NAT_TARGET, line)?.1))
    }

    /// Plans the change, and returns its step; `None` if jeton can change no rule.
    pub(crate) fn plan(&mut self, moved: AddressMove) -> Option<PlanStep> {
        let replacements = moved.replacements(&self.file, NAT_TARGET);
        if replacements.is_empty() {
            return None;
        }
        self.replacements.extend(replacements);
        let text = format!("use {} for NAT in {}, and keep a copy", moved.new, self.path.display());
        Some(PlanStep::new(ChangeKind::MoveNatAddress, text).about(moved.old))
    }

    /// Edits the unit, and replaces its active rules.
    pub(crate) fn carry_out(&self) -> Result<(), Failure> {
        if self.replacements.is_empty() {
            return Ok(());
        }
        self.file.keep_copy()?;
        let name = self.path.file_name().unwrap_or_default().to_string_lossy();
        let is_active = systemd::is_running() && systemd::is_active(&name);
        self.file.edit(&[], &[], &self.replacements)?;
        if is_active {
            // Until the reload, systemd still has the commands that delete the old rules.
            let stopped = systemd::run(&["stop"], &[&name]);
            let reloaded = systemd::run(&["daemon-reload"], &[]);
            systemd::run(&["start"], &[&name]).and(stopped).and(reloaded)?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test_machine::Machine;

    #[test]
    fn replaces_only_the_whole_address_after_the_keyword() {
        let machine = Machine::new();
        let moved = AddressMove { old: [10, 0, 0, 1].into(), new: [10, 0, 0, 2].into() };
        for (text, expected) in [
            ("local 10.0.0.1\r\n", "local 10.0.0.2"),
            (
                " --local\t'10.0.0.1' 443 tcp # not 10.0.0.11",
                " --local\t'10.0.0.2' 443 tcp # not 10.0.0.11",
            ),
            ("local 10.0.0.11", ""),
            ("; local 10.0.0.1", ""),
            ("push \"dhcp-option DNS 10.0.0.1\"", ""),
            ("# Ansible managed\nlocal 10.0.0.1", ""),
        ] {
            let file = ServerFile::read(&machine.write("server.conf", text)).unwrap();
            let new: String =
                moved.replacements(&file, "local").into_iter().map(|line| line.new).collect();
            assert_eq!(new, expected);
        }
    }
}
