//! `jeton backup` without a file: writes into `backup.to`, and deletes this machine's oldest backups there.
//!
//! ```text
//! jeton-HOST-TIME.tar.gz               a complete backup
//! jeton-HOST-TIME.incomplete.tar.gz    one from which files are missing; it replaces no complete one
//! ```

use std::fs;
use std::num::NonZeroU32;
use std::path::Path;

use jeton_core::failure::Failure;
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::os::durable;
use jeton_ledger::raft::DailyBackups;
use jeton_mint::keys::passphrase::PassphraseArgs;
use jeton_openvpn::probe::hostname::Hostname;
use jeton_service::jobs::{BackupSettings, Job};
use jeton_service::node::config::Config;

use super::saving::{MachineBackup, UNFINISHED, new_file};
use crate::recovery::unprivileged::as_controller_of;

const COMPLETE: &str = ".tar.gz";
const INCOMPLETE: &str = ".incomplete.tar.gz";

/// The form of the time in a name, with a zero for each digit.
const TIME_FORM: &str = "0000-00-00T000000Z";

/// A file that this job has written on this machine.
#[derive(Debug, Eq, Ord, PartialEq, PartialOrd)]
enum OwnFile<'a> {
    /// With its time, and its number within that second.
    Complete(&'a str, u32),
    Incomplete,
    /// A run was killed while it wrote this file.
    Unfinished,
}

/// Makes one run of the job. `report` gets the file as soon as it is written.
pub(crate) fn run(
    config: &Config,
    passphrase: &PassphraseArgs,
    report: impl FnOnce(&Path, &MachineBackup) -> Result<(), Failure>,
) -> Result<(), Failure> {
    let Some(settings) = &config.jobs.backup else {
        let hint = "name a file or a directory, such as `jeton backup /var/backups`, or set `to` under \
                    [backup] in jeton.toml";
        return Err(Failure::say(format!("`backup.to` is not set in {}", config.name()), hint));
    };
    let run = config.job_runs().begin(Job::Backup)?;
    let result = back_up(config, settings, passphrase, report);
    run.finish(result, SystemClock.now())
}

fn back_up(
    config: &Config,
    BackupSettings { to, keep }: &BackupSettings,
    passphrase: &PassphraseArgs,
    report: impl FnOnce(&Path, &MachineBackup) -> Result<(), Failure>,
) -> Result<(), Failure> {
    // Creating the directory would put the backups below a mount point, on the disk that they protect.
    let hint = "mount its file system, create it, or correct `backup.to`";
    let names = file_names(to).map_err(Failure::cannot("open the backup directory", to, hint))?;
    let prefix = prefix(&Hostname::of_this_machine());
    let is_unfinished = |name: &&String| own_file(&prefix, name) == Some(OwnFile::Unfinished);
    remove(to, names.iter().filter(is_unfinished))?;

    let mut backup = MachineBackup::collect(config, passphrase)?;
    let is_complete = backup.omitted.is_empty();
    let file = new_file(to, &prefix, if is_complete { COMPLETE } else { INCOMPLETE });
    backup.save(&file)?;
    report(&file, &backup)?;
    remove(to, outdated(&prefix, &names, is_complete.then_some(*keep)))?;
    backup.conclude()?;

    let ledger = &config.ledger.dir;
    let note = || DailyBackups::beside(ledger).note_scheduled_archive(SystemClock.now());
    as_controller_of(ledger, note)?.map_err(Failure::cannot(
        "note the backup beside",
        ledger,
        "the backup is complete; free some space there",
    ))
}

/// Returns the beginning of the names of this machine's backups.
fn prefix(host: &Hostname) -> String {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '.');
    format!("jeton-{}", host.as_str().replace(|c| !is_plain(c), "_"))
}

/// Returns the names of the regular files in `dir`.
fn file_names(dir: &Path) -> std::io::Result<Vec<String>> {
    let mut names = Vec::new();
    for entry in fs::read_dir(dir)? {
        let entry = entry?;
        if entry.file_type()?.is_file() {
            names.extend(entry.file_name().into_string());
        }
    }
    Ok(names)
}

fn own_file<'a>(prefix: &str, name: &'a str) -> Option<OwnFile<'a>> {
    let unfinished = name.strip_circumfix('.', UNFINISHED);
    let dated = unfinished.unwrap_or(name).strip_prefix(prefix)?.strip_prefix('-')?;
    let (time, rest) = dated.split_at_checked(TIME_FORM.len())?;
    if time.replace(|c: char| c.is_ascii_digit(), "0") != TIME_FORM {
        return None;
    }
    let (number, ending) = rest.split_at(rest.find('.')?);
    let number = if number.is_empty() { 1 } else { number.strip_prefix('_')?.parse().ok()? };
    match ending {
        _ if unfinished.is_some() => Some(OwnFile::Unfinished),
        COMPLETE => Some(OwnFile::Complete(time, number)),
        INCOMPLETE => Some(OwnFile::Incomplete),
        _ => None,
    }
}

/// Returns those of the earlier `names` that a new backup replaces. If it is complete, `keep` complete
/// backups stay, including the new one.
fn outdated<'a>(prefix: &str, names: &'a [String], keep: Option<NonZeroU32>) -> Vec<&'a String> {
    let (mut outdated, mut complete) = (Vec::new(), Vec::new());
    for name in names {
        match own_file(prefix, name) {
            Some(file @ OwnFile::Complete(..)) => complete.push((file, name)),
            Some(OwnFile::Incomplete) => outdated.push(name),
            Some(OwnFile::Unfinished) | None => {}
        }
    }
    complete.sort_unstable();
    let others_kept = keep.map_or(usize::MAX, |keep| keep.get() as usize - 1);
    outdated.extend(complete.into_iter().rev().skip(others_kept).map(|(_, name)| name));
    outdated
}

fn remove<'a>(dir: &Path, names: impl IntoIterator<Item = &'a String>) -> Result<(), Failure> {
    for name in names {
        let path = dir.join(name);
        let removed = fs::remove_file(&path).and_then(|()| durable::sync_name(&path));
        removed.map_err(Failure::cannot(
            "delete",
            &path,
            "let jeton delete its old backups, or move them away",
        ))?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    const OWN: [&str; 5] = [
        "jeton-vpn-2027-01-01T063000Z.tar.gz",
        "jeton-vpn-2027-01-02T063000Z.tar.gz",
        "jeton-vpn-2027-01-02T063000Z_2.tar.gz",
        "jeton-vpn-2027-01-02T063000Z_10.tar.gz",
        "jeton-vpn-2027-01-03T063000Z.incomplete.tar.gz",
    ];

    const FOREIGN: [&str; 7] = [
        "jeton-2026-01-01T063000Z.tar.gz",
        "jeton-vpn-2-2026-01-01T063000Z.tar.gz",
        "jeton-vpn2-2026-01-01T063000Z.tar.gz",
        "jeton-vpn-2026-01-01T063000Z.tar.gz.gpg",
        "jeton-vpn-2026-01-01T063000Z-keep.tar.gz",
        "jeton-vpn-before-the-upgrade.tar.gz",
        ".jeton-vpn2-2026-01-01T063000Z.tar.gzAb3xYz.jeton-tmp",
    ];

    #[test]
    fn only_a_complete_backup_replaces_the_oldest_ones_of_this_machine() {
        let names = Vec::from_iter(OWN.iter().chain(&FOREIGN).map(ToString::to_string));
        for (keep, expected) in
            [(0, &[4][..]), (30, &[4]), (5, &[4]), (3, &[4, 1, 0]), (1, &[4, 3, 2, 1, 0])]
        {
            let expected = Vec::from_iter(expected.iter().map(|place| OWN[*place]));
            assert_eq!(outdated("jeton-vpn", &names, NonZeroU32::new(keep)), expected, "{keep}");
        }
    }

    #[test]
    fn recognizes_the_names_that_it_gives() {
        let prefix = prefix(&Hostname::new("my/vpn.lan"));
        let path = new_file(Path::new("/none"), &prefix, COMPLETE);
        let name = path.strip_prefix("/none").unwrap().to_str().unwrap();
        std::assert_matches!(own_file(&prefix, name), Some(OwnFile::Complete(_, 1)));
        let unfinished = format!(".{name}Ab3xYz{UNFINISHED}");
        assert_eq!(own_file(&prefix, &unfinished), Some(OwnFile::Unfinished));
        assert!(FOREIGN.iter().all(|name| own_file("jeton-vpn", name).is_none()));
    }
}
