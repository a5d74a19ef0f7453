//! Renames progress files that have their former names.
//!
//! Such a name ends with the name of the server's configuration, as `crl.pem.jeton-server.conf`
//! does. At each boot, Debian starts every `/etc/openvpn/*.conf` as a VPN, and systemd restarts such
//! a unit every five seconds, even after the file is gone.

use std::collections::BTreeSet;
use std::path::Path;
use std::process::{Command, Stdio};
use std::{fs, thread};

use jeton_core::os::{durable, input};
use jeton_openvpn::findings;
use jeton_openvpn::server::VpnServer;

use super::paths::PROGRESS_ENDING;
use super::progress::FIRST_LINE;
use super::root_files;

/// The directory whose configurations Debian starts, and where its generator lists their units.
const AUTOSTART: &str = "/etc/openvpn";
const GENERATED_UNITS: &str = "/run/systemd/generator/openvpn.service.wants";

/// This directory exists if systemd manages the machine. Source: sd_booted(3).
const SYSTEMD: &str = "/run/systemd/system";

/// Renames the old files in each directory in which jeton may have kept them for `server`, including
/// those of servers that are gone.
pub(super) fn rename_all(server: &VpnServer) {
    let crl = server.crl_file().map(|file| root_files::resolved(file));
    let files = [Some(server.file.clone()), crl, findings::gate_rules(server)];
    let mut dirs: BTreeSet<_> = files.iter().flatten().map(|file| durable::parent(file)).collect();
    dirs.insert(&server.directory);

    for dir in dirs {
        for name in rename_in(dir) {
            if let Some(unit) = autostarted_unit(dir, &name)
                && Path::new(SYSTEMD).is_dir()
            {
                // A revocation must not wait for systemd.
                thread::spawn(move || stop(&unit));
            }
        }
    }
}

/// Renames the old files in `dir`, and returns their old names. A process that may not rename a file
/// leaves it to `jeton enforce`.
fn rename_in(dir: &Path) -> Vec<String> {
    let entries = fs::read_dir(dir).into_iter().flatten().flatten();
    let names = entries.filter_map(|entry| entry.file_name().into_string().ok());
    let mut old: Vec<_> = names.filter(|name| is_old_progress(dir, name)).collect();
    old.retain(|name| {
        durable::rename(&dir.join(name), &dir.join(format!("{name}{PROGRESS_ENDING}"))).is_ok()
    });
    old
}

fn is_old_progress(dir: &Path, name: &str) -> bool {
    name.contains(".jeton-")
        && ![PROGRESS_ENDING, ".jeton-tmp"].iter().any(|ending| name.ends_with(ending))
        && input::regular(&dir.join(name), input::SETTINGS_MAX)
            .is_ok_and(|bytes| bytes.starts_with(FIRST_LINE.as_bytes()))
}

/// Returns the unit that Debian starts for the file `name` in `dir`.
fn autostarted_unit(dir: &Path, name: &str) -> Option<String> {
    let instance = name.strip_suffix(".conf").filter(|_| dir == Path::new(AUTOSTART))?;
    // systemctl would expand a pattern, and stop other units.
    let is_plain = instance.bytes().all(|b| b.is_ascii_alphanumeric() || b"._-".contains(&b));
    is_plain.then(|| format!("openvpn@{instance}.service"))
}

/// Stops `unit`, and makes systemd forget it. The calls fail harmlessly if it never ran.
fn stop(unit: &str) {
    let systemctl = |arguments: &[&str]| {
        let mut command = Command::new("systemctl");
        command.arg("--no-ask-password").args(arguments).stdin(Stdio::null());
        let _ = command.stdout(Stdio::null()).stderr(Stdio::null()).status();
    };
    systemctl(&["stop", unit]);
    systemctl(&["reset-failed", unit]);
    // Otherwise `systemctl restart openvpn` would start it again.
    if Path::new(GENERATED_UNITS).join(unit).is_symlink() {
        systemctl(&["daemon-reload"]);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn renames_only_the_progress_files_of_jeton() {
        let stored = include_str!("../../../../tests/data/enforce-progress-1");
        for (name, content, is_renamed) in [
            ("crl.pem.jeton-server.conf", stored, true),
            ("jeton-gate.rules.jeton-gone.ovpn", stored, true),
            ("crl.pem.jeton-server", stored, true),
            ("crl.pem.jeton-server.conf.progress", stored, false),
            (".crl.pem.jeton-server.conf.progress.jeton-tmp", stored, false),
            ("my.jeton-server.conf", "port 1194\n", false),
            ("copy.conf", stored, false),
        ] {
            let dir = tempfile::tempdir().unwrap();
            fs::write(dir.path().join(name), content).unwrap();
            assert_eq!(rename_in(dir.path()) == [name], is_renamed, "{name}");

            let now = if is_renamed { format!("{name}.progress") } else { name.to_owned() };
            assert_eq!(fs::read_to_string(dir.path().join(now)).unwrap(), content);
            assert_eq!(fs::read_dir(&dir).unwrap().count(), 1);
        }
    }

    #[test]
    fn stops_only_the_unit_that_debian_starts_for_the_file() {
        let name = "crl.pem.jeton-server.conf";
        for (dir, name, expected) in [
            ("/etc/openvpn", name, Some("openvpn@crl.pem.jeton-server.service")),
            ("/etc/openvpn/server", name, None),
            ("/etc/openvpn", "crl.pem.jeton-server.ovpn", None),
            ("/etc/openvpn", "*.jeton-*.conf", None),
        ] {
            assert_eq!(autostarted_unit(Path::new(dir), name).as_deref(), expected, "{dir} {name}");
        }
    }
}
