//! Notices an AppArmor profile that confines OpenVPN, and adds rules to its local file.

use std::path::{Path, PathBuf};

use jeton_core::failure::Failure;
use jeton_core::os::{durable, input};

use super::config_block::LinePosition;
use super::program::output;
use super::server_file::{ServerFile, WRITABLE};

const LOADED_PROFILES: &str = "/sys/kernel/security/apparmor/profiles";
const PARSER: &str = "apparmor_parser";
const PROFILES: &str = "/etc/apparmor.d";

/// The names that the file of OpenVPN's profile can have.
const FILE_NAMES: [&str; 2] = ["openvpn", "usr.sbin.openvpn"];

/// Returns `true` if the kernel enforces a profile for OpenVPN.
pub(super) fn confines_openvpn() -> bool {
    input::text(Path::new(LOADED_PROFILES), input::LIST_MAX)
        .is_ok_and(|loaded| loaded.lines().any(is_enforced_for_openvpn))
}

fn is_enforced_for_openvpn(line: &str) -> bool {
    match line.rsplit_once(' ') {
        Some((name, "(enforce)" | "(kill)")) => name == "openvpn" || name.ends_with("/openvpn"),
        _ => false,
    }
}

/// Returns the local files that have rules of jeton.
pub(super) fn changed_files() -> impl Iterator<Item = PathBuf> {
    FILE_NAMES.into_iter().map(|name| LocalRules { name }.path()).filter(|path| {
        ServerFile::read(path).and_then(|file| file.block()).is_ok_and(|block| block.is_some())
    })
}

/// The file that OpenVPN's profile includes for rules of this machine.
#[derive(Clone, Copy)]
pub(super) struct LocalRules {
    name: &'static str,
}

impl LocalRules {
    /// Returns the file, if jeton can add rules to it that last, and can load them.
    pub(super) fn find() -> Option<Self> {
        output(PARSER, &["--version"])?;
        let name = FILE_NAMES.into_iter().find(|name| {
            input::text(&Path::new(PROFILES).join(name), input::SETTINGS_MAX)
                .is_ok_and(|profile| profile.contains(&format!("<local/{name}>")))
        })?;

        let rules = Self { name };
        let is_managed =
            ServerFile::read(&rules.path()).is_ok_and(|file| file.managed_notice().is_some());
        (!is_managed).then_some(rules)
    }

    pub(super) fn path(self) -> PathBuf {
        Path::new(PROFILES).join("local").join(self.name)
    }

    /// Adds `rules`, and loads the profile again. Takes the rules out if it does not load.
    pub(super) fn install(self, rules: &[String]) -> Result<(), Failure> {
        let path = self.path();
        if !path.exists() {
            durable::create_dirs(durable::parent(&path), 0o755)
                .and_then(|()| durable::write_new(&path, 0o644, b""))
                .map_err(Failure::cannot("create", &path, WRITABLE))?;
        }

        let before = ServerFile::read(&path)?;
        let present = before.block()?.unwrap_or_default();
        let missing = rules.iter().filter(|rule| !present.contains(rule));
        let missing: Vec<_> = missing.map(|rule| (LinePosition::Top, rule.clone())).collect();
        let after = before.edit(&missing, &[], &[])?;

        let profile = format!("{PROFILES}/{}", self.name);
        if output(PARSER, &["--replace", "--skip-read-cache", &profile]).is_some() {
            return Ok(());
        }
        after.put_back(&before)?;
        Err(Failure::say(
            "AppArmor did not load OpenVPN's profile, so the VPN server was not changed",
            format!("`{PARSER} --replace {profile}` says why. Fix that, and run this again"),
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_enforced_profile_of_openvpn_counts() {
        for (line, counts) in [
            ("openvpn (enforce)", true),
            ("/usr/sbin/openvpn (kill)", true),
            ("openvpn (complain)", false),
            ("openvpn//ip (enforce)", false),
            ("/usr/bin/openvpn-auth-oauth2 (enforce)", false),
        ] {
            assert_eq!(is_enforced_for_openvpn(line), counts, "{line}");
        }
    }
}
