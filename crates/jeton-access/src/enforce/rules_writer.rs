//! Writes the file that tells `jeton gate` which devices are revoked.
//!
//! The file's time is renewed at each re-check while a node answers, so its age shows the gate whether
//! it is current.

use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::{fs, io};

use jeton_api::json::enforcement::{AdoptionRequest, DesiredState, ServerFacts};
use jeton_core::failure::{Failure, NEWER};
use jeton_core::os::file_version::FileWatch;
use jeton_core::os::{durable, input};
use jeton_core::token::UnixSeconds;
use jeton_ledger::{DownloadRule, DownloadRules, DownloadRulesError};
use jeton_openvpn::server::ServerFault;
use rustix::fs::{Timespec, Timestamps, UTIME_NOW, futimens};

use super::control_loop::EnforcementTarget;
use super::paths::kept_path;
use super::root_files;

/// The age up to which a file that this process cannot renew is current, in seconds. Another jeton
/// process then renews it.
const RENEWED_BY_OTHERS_S: u64 = 15;

/// The age up to which the time of the file is left alone, in seconds.
const JUST_RENEWED_S: u64 = 1;

/// Every user can read the rules, because OpenVPN runs the gate as a user of its own. With a
/// stricter mode, the gate would admit revoked devices.
const MODE: u32 = 0o644;

/// Writes one file of rules, and beside it a copy.
#[derive(Debug)]
pub struct RulesWriter {
    path: PathBuf,
    /// The file as it was after the last update that succeeded.
    watch: FileWatch,
    /// The rules that the last update was offered, if it succeeded.
    last_offered: Option<String>,
    rules_to_adopt: Option<String>,
}

impl EnforcementTarget for RulesWriter {
    fn name(&self) -> String {
        self.path.display().to_string()
    }

    fn recheck(&mut self) {
        self.last_offered = None;
    }

    fn restore(&mut self, now: UnixSeconds) {
        if self.watch.has_changed() {
            // The next update with a node's rules reports what is wrong.
            let _ = self.update(None, now);
        }
    }

    fn apply(&mut self, desired: &DesiredState, now: UnixSeconds) -> ServerFacts {
        let fault = self.update(Some(&desired.rules), now).err().map(ServerFault::from);
        ServerFacts { fault, ..ServerFacts::default() }
    }

    fn lost_revocations(&self, now: UnixSeconds) -> Option<AdoptionRequest> {
        AdoptionRequest::unless_empty(&[], self.rules_to_adopt(), now)
    }
}

impl RulesWriter {
    pub fn new(path: PathBuf) -> Self {
        Self { path, watch: FileWatch::default(), last_offered: None, rules_to_adopt: None }
    }

    pub(super) fn path(&self) -> &Path {
        &self.path
    }

    /// Returns all rules of the file, if the ledger lacks one of them.
    pub(super) fn rules_to_adopt(&self) -> Option<&str> {
        self.rules_to_adopt.as_deref()
    }

    /// Gives the file the rules that are in it, in the copy, and `offered`.
    pub(super) fn update(
        &mut self,
        offered: Option<&str>,
        now: UnixSeconds,
    ) -> Result<(), Failure> {
        let is_repeated = offered.is_some() && offered == self.last_offered.as_deref();
        if is_repeated && !self.watch.has_changed() {
            return Ok(());
        }
        self.last_offered = None;

        // The gate would know no revoked device if the file had rules that it cannot read.
        let parsed = offered.map(str::parse::<DownloadRules>).transpose().map_err(|error| {
            Failure::new(
                &error,
                "install the same version of jeton here as on the machine that serves the links",
            )
        })?;
        let _lock = root_files::lock(&self.path);
        self.merge(parsed.as_ref(), now)?;

        self.watch = FileWatch::new([&self.path]);
        self.last_offered = offered.map(str::to_owned);
        Ok(())
    }

    fn merge(&mut self, offered: Option<&DownloadRules>, now: UnixSeconds) -> Result<(), Failure> {
        let in_file = read(&self.path)?;
        let in_copy = read(&kept_path(&self.path))?;
        let held = in_file.iter().chain(&in_copy).cloned();
        let Some(rules) = choose_rules(held, offered, now) else { return Ok(()) };

        let text = rules.to_string();
        let has_lost_rules = offered.is_some_and(|offered| *offered != rules);
        self.rules_to_adopt = has_lost_rules.then(|| text.clone());

        let is_file_complete = in_file.as_ref() == Some(&rules);
        let write = || {
            root_files::create_directories(&self.path)?;
            if in_copy.as_ref() != Some(&rules) {
                durable::replace(&kept_path(&self.path), MODE, text.as_bytes())?;
            }
            match offered {
                Some(_) if is_file_complete && renew(&self.path, now).unwrap_or(false) => Ok(()),
                Some(_) => durable::replace(&self.path, MODE, text.as_bytes()),
                None if is_file_complete => Ok(()),
                None => self.write_backdated(&text),
            }
        };

        match write() {
            Err(_) if is_file_complete && self.is_renewed_by_others(now) => Ok(()),
            result => result.map_err(|error| root_files::failure("write", &self.path, &error)),
        }
    }

    /// Writes rules that no node has confirmed. The file gets the time of the copy, so that it does
    /// not look current.
    fn write_backdated(&self, rules: &str) -> io::Result<()> {
        let copied_at = fs::metadata(kept_path(&self.path))?.modified()?;
        let staged = durable::write_beside(&self.path, MODE, rules.as_bytes())?;
        input::open_regular(&staged)?.set_modified(copied_at)?;
        durable::rename(&staged, &self.path)
    }

    fn is_renewed_by_others(&self, now: UnixSeconds) -> bool {
        fs::metadata(&self.path)
            .is_ok_and(|file| file.mtime().abs_diff(now.get().cast_signed()) <= RENEWED_BY_OTHERS_S)
    }
}

/// Returns the rules to write: all that are `held` or `offered`. Only the rules that the ledger
/// withdraws are dropped: the rule of `doctor`, and rules that a wrong clock has dated in the future.
fn choose_rules(
    held: impl IntoIterator<Item = DownloadRules>,
    offered: Option<&DownloadRules>,
    now: UnixSeconds,
) -> Option<DownloadRules> {
    let held = held.into_iter().reduce(|all, more| all.merged(&more));
    let Some(offered) = offered else { return held };

    let stays = |rule: &DownloadRule| {
        let DownloadRule::User { user, made_until } = rule else { return true };
        let any = DownloadRule::User { user: user.clone(), made_until: UnixSeconds::default() };
        !user.is_doctor() && (*made_until <= now || !offered.has(&any))
    };
    Some(held.iter().flat_map(DownloadRules::iter).filter(stays).chain(offered.iter()).collect())
}

/// Reads the rules in a file. Returns `None` for a file that may be replaced: it is missing,
/// damaged, or a symbolic link.
fn read(path: &Path) -> Result<Option<DownloadRules>, Failure> {
    if path.is_symlink() {
        return Ok(None);
    }
    let bytes = root_files::read(path)?;
    let text = String::from_utf8_lossy(&bytes);
    let is_jetons = text.starts_with("jeton ") || text.trim_matches(['\0', '\n']).is_empty();

    let path = path.display();
    match text.parse() {
        Ok(rules) => Ok(Some(rules)),
        Err(DownloadRulesError::Newer(error)) => {
            Err(Failure::say(format!("{path}: {error}"), NEWER))
        }
        Err(_) if is_jetons => Ok(None),
        Err(_) => Err(Failure::say(
            format!("{path} does not contain the gate's rules, so jeton does not replace it"),
            "remove the file, or name another file for the rules",
        )),
    }
}

/// Sets the time of the file to now, which needs no sync. Returns `false` instead if the file has
/// the wrong mode.
fn renew(path: &Path, now: UnixSeconds) -> io::Result<bool> {
    let file = input::open_regular(path)?;
    let metadata = file.metadata()?;
    if metadata.mode() & 0o777 != MODE {
        return Ok(false);
    }
    // Two writers of one file would otherwise wake each other without end.
    if metadata.mtime().abs_diff(now.get().cast_signed()) <= JUST_RENEWED_S {
        return Ok(true);
    }
    let now = Timespec { tv_sec: 0, tv_nsec: UTIME_NOW };
    futimens(&file, &Timestamps { last_access: now, last_modification: now })?;
    Ok(true)
}

#[cfg(test)]
mod tests {
    use std::fs::File;
    use std::os::unix::fs::{PermissionsExt as _, symlink};
    use std::time::{Duration, UNIX_EPOCH};

    use super::*;

    const NOW: UnixSeconds = UnixSeconds::new(100);

    fn rules(lines: &str) -> String {
        format!("jeton download rules 1\n{lines}end\n")
    }

    fn update(path: &Path, lines: &str) -> Result<RulesWriter, Failure> {
        let mut writer = RulesWriter::new(path.to_owned());
        writer.update(Some(&rules(lines)), NOW).map(|()| writer)
    }

    #[test]
    fn a_rule_that_the_ledger_has_lost_stays_and_is_adopted() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("new/gate.rules");
        assert_eq!(update(&path, "user 90 alice\nuser 900 bob\n").unwrap().rules_to_adopt, None);
        // The time of the ledger was set back.
        assert_eq!(update(&path, "user 90 alice\nuser 95 bob\n").unwrap().rules_to_adopt, None);
        fs::remove_file(&path).unwrap();
        let all = rules("batch 09090909\nuser 90 alice\nuser 95 bob\n");
        let writer = update(&path, "batch 09090909\nuser 80 alice\n").unwrap();
        assert_eq!(
            (writer.rules_to_adopt.unwrap(), fs::read_to_string(&path).unwrap()),
            (all.clone(), all)
        );
    }

    #[test]
    fn only_an_answer_of_a_node_makes_the_file_look_current() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("gate.rules");
        let mut writer = update(&path, "user 90 alice\n").unwrap();
        File::open(kept_path(&path)).unwrap().set_modified(UNIX_EPOCH).unwrap();
        fs::write(&path, "").unwrap();
        writer.restore(NOW);
        assert_eq!(fs::read_to_string(&path).unwrap(), rules("user 90 alice\n"));
        let restored = File::open(&path).unwrap();
        assert_eq!(restored.metadata().unwrap().mtime(), 0);
        update(&path, "user 90 alice\n").unwrap();
        assert_ne!(restored.metadata().unwrap().mtime(), 0);
    }

    /// `gate follow` runs as root, in a directory where the service's user can create links.
    #[test]
    fn follows_no_link_and_replaces_no_file_of_another_program() {
        let dir = tempfile::tempdir().unwrap();
        let path = |name| dir.path().join(name);
        fs::write(path("shadow"), "secret").unwrap();
        for name in ["gate.rules", ".gate.rules.jeton-tmp", "gate.rules.jeton-kept"] {
            symlink(path("shadow"), path(name)).unwrap();
        }
        update(&path("gate.rules"), "").unwrap();
        assert!(update(&path("shadow"), "").unwrap_err().reason().contains("does not contain"));
        let texts = ["shadow", "gate.rules"].map(|name| fs::read_to_string(path(name)).unwrap());
        assert_eq!(texts, ["secret".to_owned(), rules("")]);
    }

    #[test]
    fn drops_only_the_rules_that_the_ledger_can_withdraw() {
        let doctor = format!("user 90 {}\n", jeton_core::token::UserName::doctor().as_str());
        for (held, offered, expected) in [
            ("user 100 alice\n", "user 80 alice\n", "user 100 alice\n"),
            ("user 101 alice\n", "user 80 alice\n", "user 80 alice\n"),
            ("user 101 alice\n", "", "user 101 alice\n"),
            ("batch 09090909\n", "", "batch 09090909\n"),
            (&doctor, "", ""),
        ] {
            let [held, offered] =
                [held, offered].map(|lines| rules(lines).parse::<DownloadRules>().unwrap());
            assert_eq!(
                choose_rules([held], Some(&offered), NOW).unwrap().to_string(),
                rules(expected)
            );
        }
        assert_eq!(choose_rules([], None, NOW), None);
    }

    #[test]
    fn replaces_its_own_damaged_file_but_no_newer_format() {
        for (content, is_replaced) in [
            ("jeton download rules 1\nuser", true),
            ("\0\0\n", true),
            ("jeton download rules 2\nend\n", false),
        ] {
            let dir = tempfile::tempdir().unwrap();
            let path = dir.path().join("gate.rules");
            fs::write(&path, content).unwrap();
            assert_eq!(update(&path, "").is_ok(), is_replaced, "{content:?}");
            assert_eq!(fs::read_to_string(&path).unwrap() == content, !is_replaced, "{content:?}");
        }
    }

    #[test]
    fn makes_the_file_readable_for_the_gate_again() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("gate.rules");
        let mut writer = update(&path, "").unwrap();
        fs::write(&path, "").unwrap();
        writer.update(Some(&rules("")), NOW).unwrap();
        assert_eq!(fs::read_to_string(&path).unwrap(), rules(""));

        fs::set_permissions(&path, fs::Permissions::from_mode(0o600)).unwrap();
        update(&path, "").unwrap();
        assert_eq!(path.metadata().unwrap().mode() & 0o777, 0o644);
    }

    #[test]
    fn a_file_that_it_cannot_write_must_be_complete_and_at_most_15_seconds_old() {
        for (offered, age, is_current) in
            [("", 15, true), ("", 16, false), ("batch 09090909\n", 0, false)]
        {
            let dir = tempfile::tempdir().unwrap();
            let path = dir.path().join("gate.rules");
            fs::write(&path, rules("")).unwrap();
            File::open(&path)
                .unwrap()
                .set_modified(UNIX_EPOCH + Duration::from_secs(NOW.get() - age))
                .unwrap();
            // Even root cannot write the copy while all its temporary names are taken.
            let _others: Vec<_> =
                std::iter::from_fn(|| durable::write_beside(&kept_path(&path), MODE, b"").ok())
                    .collect();
            assert_eq!(update(&path, offered).is_ok(), is_current, "{offered} {age}");
        }
    }
}
