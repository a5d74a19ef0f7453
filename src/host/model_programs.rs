//! Stands in for `systemctl` and `ufw` on the thread of a test, and records what they are told to do.

use std::cell::RefCell;
use std::path::{Path, PathBuf};

/// The only unit, which is enabled and runs.
pub(crate) const UNIT: &str = "openvpn-server@server";

struct ModelPrograms {
    server_dir: PathBuf,
    /// The ports that ufw opens; `None` if it is off.
    open_ports: Option<Vec<String>>,
    commands: Vec<String>,
}

thread_local! {
    static PROGRAMS: RefCell<Option<ModelPrograms>> = const { RefCell::new(None) };
}

/// Lets systemd run the VPN server in `server_dir`, behind ufw if the machine `has_firewall`.
pub(crate) fn install(server_dir: &Path, has_firewall: bool) {
    let (server_dir, open_ports) = (server_dir.to_owned(), has_firewall.then(Vec::new));
    PROGRAMS.set(Some(ModelPrograms { server_dir, open_ports, commands: Vec::new() }));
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
            ["show" | "reset-failed", ..] => "",
            _ => {
                self.commands.push(format!("systemctl {}", arguments.join(" ").replace(" --", "")));
                ""
            }
        }
        .to_owned()
    }

    fn ufw(&mut self, arguments: &[&str]) -> Option<String> {
        let ports = self.open_ports.as_mut()?;
        match arguments {
            ["allow", port] => ports.push((*port).to_owned()),
            ["delete", "allow", port] => ports.retain(|open| open != port),
            _ => {
                let rules: String =
                    ports.iter().flat_map(|port| [port, "  ALLOW IN  Anywhere\n"]).collect();
                return Some(format!("Status: active\nDefault: deny (incoming)\n{rules}"));
            }
        }
        self.commands.push(format!("ufw {}", arguments.join(" ")));
        Some(String::new())
    }
}
