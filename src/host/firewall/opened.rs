//! Opens ports, and records them so that `jeton setup --undo` closes those and no others.

use std::io::{self, ErrorKind};
use std::path::PathBuf;

use jeton_core::failure::{Failure, SUDO};
use jeton_core::os::{durable, input};
use jeton_core::text::format_version::NewerFormat;

use super::firewalld;
use super::rule::FirewallRule;
use crate::host::layout::Layout;
use crate::host::program::output;

/// The first line of the record. A JSON list of rules follows.
const HEADER: &str = "jeton opened ports 1\n";

/// The rules that jeton has added to this machine's firewall.
pub(crate) struct OpenedPorts {
    file: PathBuf,
    pub(crate) rules: Vec<FirewallRule>,
}

impl OpenedPorts {
    pub(crate) fn read(layout: &Layout) -> Result<Self, Failure> {
        let file = layout.path("opened-ports");
        let rules = match input::regular(&file, input::SETTINGS_MAX) {
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(Vec::new()),
            bytes => bytes.and_then(|bytes| parse(&bytes)),
        };
        let hint = "delete that file; jeton then leaves the ports in it open";
        let rules = rules.map_err(Failure::cannot("read", &file, hint))?;
        Ok(Self { file, rules })
    }

    pub(crate) fn open(&mut self, rule: &FirewallRule) -> Result<(), Failure> {
        let mut rule = rule.clone();
        if let FirewallRule::Firewalld { port, zone, is_permanent } = &mut rule {
            *is_permanent = !firewalld::has_permanent_port(zone, *port);
        }
        // Write the record first, because the next run takes an open port for the administrator's.
        let earlier = self.rules.clone();
        if !self.rules.contains(&rule) {
            self.rules.push(rule.clone());
        }
        self.save()?;
        if run(&rule, true) {
            return Ok(());
        }

        self.rules = earlier;
        self.save()?;
        Err(Failure::say(
            format!("{} did not open TCP port {}", rule.firewall(), rule.port()),
            format!("run `{}` to see why, and then run this again", rule.opening_command()),
        ))
    }

    /// Removes `rule`. Returns `false` if the firewall has refused, for example because it is stopped.
    pub(crate) fn close(&mut self, rule: &FirewallRule) -> Result<bool, Failure> {
        if !run(rule, false) {
            return Ok(false);
        }
        self.rules.retain(|other| other != rule);
        self.save().map(|()| true)
    }

    fn save(&self) -> Result<(), Failure> {
        let rules = serde_json::to_string(&self.rules).map_err(|error| Failure::bug(&error))?;
        durable::replace(&self.file, 0o644, format!("{HEADER}{rules}\n").as_bytes())
            .map_err(Failure::cannot("write", &self.file, SUDO))
    }
}

fn parse(bytes: &[u8]) -> io::Result<Vec<FirewallRule>> {
    NewerFormat::check(HEADER, bytes).map_err(io::Error::other)?;
    Ok(serde_json::from_slice(bytes.strip_prefix(HEADER.as_bytes()).unwrap_or_default())?)
}

fn run(rule: &FirewallRule, opens: bool) -> bool {
    rule.commands(opens).iter().all(|command| {
        let words: Vec<_> = command.iter().map(String::as_str).collect();
        words.split_first().and_then(|(program, arguments)| output(program, arguments)).is_some()
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    const VERSION_1: &str = r#"jeton opened ports 1
[{"firewall":"ufw","port":443,"place":"last"},{"firewall":"ufw","port":80,"place":"replaces-deny"},
{"firewall":"firewalld","port":8443,"zone":"dmz","is_permanent":false}]
"#;

    #[test]
    fn a_record_of_version_1_restores_the_earlier_rules() {
        let rules = parse(VERSION_1.as_bytes()).unwrap();
        assert_eq!(
            rules.iter().map(|rule| rule.commands(false).concat().join(" ")).collect::<Vec<_>>(),
            [
                "ufw delete allow 443/tcp",
                "ufw deny 80/tcp",
                "firewall-cmd --zone=dmz --remove-port=8443/tcp"
            ]
        );
    }

    #[test]
    fn refuses_a_newer_or_damaged_record() {
        for (old, new) in [("ports 1", "ports 2"), ("jeton", ""), ("443", "\"22; reboot\"")] {
            parse(VERSION_1.replace(old, new).as_bytes()).unwrap_err();
        }
    }
}
