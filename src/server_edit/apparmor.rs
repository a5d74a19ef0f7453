//! Notices an AppArmor profile that confines OpenVPN, and adds rules to its local file.
//!
//! The rules are also written while there is no profile, because a system upgrade can bring one.

use std::path::{Path, PathBuf};

use jeton_core::failure::Failure;
use jeton_core::os::{durable, input};
use rustix::fs::{Access, access};

use super::server_file::{ServerFile, WRITABLE};
use crate::host::config_block::LinePosition;
use crate::host::plan::{ChangeKind, PlanStep};
use crate::host::program::output;
use crate::host::wording;

const LOADED_PROFILES: &str = "/sys/kernel/security/apparmor/profiles";
const PARSER: &str = "apparmor_parser";
const PROFILES: &str = "/etc/apparmor.d";

/// The names that the file of OpenVPN's profile can have.
const FILE_NAMES: [&str; 2] = ["openvpn", "usr.sbin.openvpn"];

/// Returns `true` if the kernel enforces a profile for OpenVPN.
pub(crate) fn confines_openvpn() -> bool {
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
pub(crate) fn changed_files() -> impl Iterator<Item = PathBuf> {
    FILE_NAMES.into_iter().map(local_file).filter(|path| {
        ServerFile::read(path).and_then(|file| file.block()).is_ok_and(|block| block.is_some())
    })
}

fn local_file(name: &str) -> PathBuf {
    Path::new(PROFILES).join("local").join(name)
}

/// The file that OpenVPN's profile includes, or will include, for rules of this machine.
#[derive(Clone)]
pub(crate) struct LocalRules {
    pub(crate) file: PathBuf,
    /// The file of the profile, if the kernel enforces it.
    pub(crate) enforced_profile: Option<String>,
}

impl LocalRules {
    /// Returns the file, if AppArmor is installed, and jeton can add rules to the file that last.
    pub(crate) fn find(is_enforced: bool) -> Option<Self> {
        access(PROFILES, Access::WRITE_OK).ok()?;
        output(PARSER, &["--version"])?;
        let including = FILE_NAMES.into_iter().find(|name| {
            input::text(&Path::new(PROFILES).join(name), input::SETTINGS_MAX)
                .is_ok_and(|profile| profile.contains(&format!("<local/{name}>")))
        });
        let [usual, _] = FILE_NAMES;
        let name = if is_enforced { including? } else { including.unwrap_or(usual) };

        let file = local_file(name);
        let is_managed = ServerFile::read(&file).is_ok_and(|file| file.managed_notice().is_some());
        let enforced_profile = is_enforced.then(|| format!("{PROFILES}/{name}"));
        (!is_managed).then_some(Self { file, enforced_profile })
    }

    /// Returns the `rules` that the file does not contain, each once.
    pub(crate) fn missing(&self, rules: impl IntoIterator<Item = String>) -> Vec<String> {
        let text = input::text(&self.file, input::SETTINGS_MAX).unwrap_or_default();
        let mut missing = Vec::new();
        for rule in rules {
            if !missing.contains(&rule) && !text.lines().any(|line| line.trim() == rule) {
                missing.push(rule);
            }
        }
        missing
    }

    pub(crate) fn step(&self, rules: &[String]) -> PlanStep {
        let (file, rules) = (self.file.display(), wording::indented(rules));
        if self.enforced_profile.is_some() {
            let text = format!("add to {file}, and reload AppArmor's profile:{rules}");
            return PlanStep::new(ChangeKind::AddAppArmorRules, text);
        }
        let brief = format!("add rules to {file}, in case AppArmor confines OpenVPN later");
        PlanStep::new(ChangeKind::AddAppArmorRules, format!("{brief}:{rules}")).briefly(brief)
    }

    /// Adds `rules`, and loads an enforced profile again. Takes the rules out if it does not load.
    pub(crate) fn install(&self, rules: &[String]) -> Result<(), Failure> {
        let path = &self.file;
        if !path.exists() {
            durable::create_dirs(durable::parent(path), 0o755)
                .and_then(|()| durable::write_new(path, 0o644, b""))
                .map_err(Failure::cannot("create", path, WRITABLE))?;
        }

        let before = ServerFile::read(path)?;
        let missing = self.missing(rules.to_vec()).into_iter();
        let missing: Vec<_> = missing.map(|rule| (LinePosition::Top, rule)).collect();
        let after = before.edit(&missing, &[], &[])?;

        let Some(profile) = &self.enforced_profile else { return Ok(()) };
        if output(PARSER, &["--replace", "--skip-read-cache", profile]).is_some() {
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
