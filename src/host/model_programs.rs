//! Stands in for `systemctl`, `ufw` and jeton's package on the thread of a test, and records what the
//! programs are told to do.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

/// The unit of the VPN server, which is always enabled and running.
pub(crate) const UNIT: &str = "openvpn-server@server";

/// The user of the packaged service, who owns no file.
pub(crate) const SERVICE_USER: u32 = 47_110;

#[derive(Default)]
struct ModelPrograms {
    server_dir: PathBuf,
    /// The directory that stands for `/`, if the package is installed.
    package_root: Option<PathBuf>,
    /// Those of jeton's units that start at boot, and those that run.
    enabled: BTreeSet<String>,
    active: BTreeSet<String>,
    /// The ports that ufw opens; `None` if it is off.
    open_ports: Option<Vec<String>>,
    /// The lines of ufw's status for the administrator's own rules.
    ufw_rules: String,
    commands: Vec<String>,
}

thread_local! {
    static PROGRAMS: RefCell<Option<ModelPrograms>> = const { RefCell::new(None) };
}

/// Lets systemd run the VPN server in `server_dir`, behind ufw if the machine `has_firewall`.
pub(crate) fn install(server_dir: &Path, has_firewall: bool) {
    let (server_dir, open_ports) = (server_dir.to_owned(), has_firewall.then(Vec::new));
    PROGRAMS.set(Some(ModelPrograms { server_dir, open_ports, ..ModelPrograms::default() }));
}

/// Installs jeton's package below `root`, with its units disabled.
pub(crate) fn install_package(root: &Path) {
    PROGRAMS.with_borrow_mut(|programs| {
        programs.as_mut().unwrap().package_root = Some(root.to_owned());
    });
}

pub(crate) fn package_root() -> Option<PathBuf> {
    PROGRAMS.with_borrow(|programs| programs.as_ref()?.package_root.clone())
}

/// Gives ufw these `rules` of the administrator, as lines of its status.
pub(crate) fn set_ufw_rules(rules: &str) {
    PROGRAMS.with_borrow_mut(|programs| programs.as_mut().unwrap().ufw_rules = rules.to_owned());
}

pub(crate) fn are_installed() -> bool {
    PROGRAMS.with_borrow(Option::is_some)
}

/// Returns the commands that have changed something since the last call.
pub(crate) fn take_commands() -> Vec<String> {
    PROGRAMS.with_borrow_mut(|programs| std::mem::take(&mut programs.as_mut().unwrap().commands))
}

/// Returns the output of `program` or its failure; `None` if the real program is to run.
pub(super) fn answer(program: &str, arguments: &[&str]) -> Option<Result<String, ()>> {
    PROGRAMS.with_borrow_mut(|programs| {
        let programs = programs.as_mut()?;
        match program {
            "systemctl" => Some(Ok(programs.systemctl(arguments))),
            "ufw" => Some(programs.ufw(arguments).ok_or(())),
            "firewall-cmd" | "nft" => Some(Err(())),
            _ => program.ends_with("-save").then_some(Err(())),
        }
    })
}

impl ModelPrograms {
    fn systemctl(&mut self, arguments: &[&str]) -> String {
        match arguments {
            [.., "ActiveState", "--", UNIT] => "active",
            [.., "UnitFileState", "--", UNIT] => "enabled",
            [.., "StatusText", "--", UNIT] => "Initialization Sequence Completed",
            [.., "WorkingDirectory", "--", UNIT] => self.server_dir.to_str().unwrap(),
            [.., "ActiveState", "--", unit] if self.active.contains(*unit) => "active",
            [.., "UnitFileState", "--", unit] if self.enabled.contains(*unit) => "enabled",
            ["show" | "reset-failed", ..] => "",
            _ => {
                self.change_units(arguments);
                ""
            }
        }
        .to_owned()
    }

    fn change_units(&mut self, arguments: &[&str]) {
        let at = arguments.iter().position(|word| *word == "--").unwrap();
        let (verb, units) = (&arguments[..at], &arguments[at + 1..]);
        self.commands.push(format!("systemctl {}", [verb, units].concat().join(" ")));
        for &unit in units {
            match verb {
                ["enable", "--now"] => {
                    self.enabled.insert(unit.to_owned());
                    self.active.insert(unit.to_owned());
                }
                ["disable", "--now"] => {
                    self.enabled.remove(unit);
                    self.active.remove(unit);
                }
                ["start" | "restart"] => self.active.extend([unit.to_owned()]),
                ["stop"] => self.active.retain(|other| other != unit),
                _ => {}
            }
        }
    }

    fn ufw(&mut self, arguments: &[&str]) -> Option<String> {
        let ports = self.open_ports.as_mut()?;
        match arguments {
            ["allow", port] => ports.push((*port).to_owned()),
            ["delete", "allow", port] => ports.retain(|open| open != port),
            _ => {
                let rules: String =
                    ports.iter().flat_map(|port| [port, "  ALLOW IN  Anywhere\n"]).collect();
                let own = &self.ufw_rules;
                return Some(format!("Status: active\nDefault: deny (incoming)\n{rules}{own}"));
            }
        }
        self.commands.push(format!("ufw {}", arguments.join(" ")));
        Some(String::new())
    }
}
