//! Lets the node's user read what the configuration names.

use std::collections::BTreeSet;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::{fs, io};

use crate::config::{Config, ProfilesConfig, source};
use crate::failure::Failure;
use crate::humanize::counted;
use crate::keyring::Keyring;
use crate::os::file_access::check_writers;
use crate::token::{KeyPurpose, ProfileKind, UserName};

/// How many files one command gets, so that their names fit on its command line.
const BATCH: usize = 1_000;

const HINT: &str = "`jeton config check` lists every problem";

const OTHERS_READ: u32 = 0o004;
const OTHERS_ENTER: u32 = 0o001;

/// Lets the user of the node read what `config` names. Returns what changed, if there is something to
/// say.
pub(crate) fn grant(config: &Config) -> Result<Option<String>, Failure> {
    let ledger = &config.ledger.dir;
    let owner = fs::metadata(ledger).map_err(|error| {
        let what = format!("cannot tell who runs the node: {}: {error}", ledger.display());
        Failure::say(what, "create the node with `jeton init`")
    })?;
    let user = owner.uid();
    if user == 0 {
        return Ok(Some("the node runs as root, who can read everything".to_owned()));
    }
    let (mut files, mut dirs) = (Vec::new(), BTreeSet::new());
    for path in needed(config)? {
        // Others could have a path lead to any file of root. The node's user owns what it changes.
        if check_writers(&path, &[]).is_err() {
            continue;
        }
        // What does not exist needs no permission yet.
        let Ok(real) = path.canonicalize() else { continue };
        let named = path.parent().and_then(|dir| dir.canonicalize().ok());
        dirs.extend(named.iter().flat_map(|dir| dir.ancestors()).map(Path::to_owned));
        dirs.extend(real.ancestors().skip(1).map(Path::to_owned));
        files.push(real);
    }
    files.retain(|file| is_closed(file, user, OTHERS_READ));
    let dirs =
        dirs.into_iter().filter(|dir| is_closed(dir, user, OTHERS_ENTER)).collect::<Vec<_>>();
    set_access(&format!("user:{user}:x"), &dirs)?;
    set_access(&format!("user:{user}:rX"), &files)?;
    let is_changed = !files.is_empty();
    let files = counted(files.len(), "more file");
    Ok(is_changed.then(|| format!("user {user} can read {files}")))
}

/// Returns `true` if `user` needs an entry of its own to have the access `bits`.
fn is_closed(path: &Path, user: u32, bits: u32) -> bool {
    path.metadata().is_ok_and(|data| data.uid() != user && data.mode() & bits == 0)
}

/// Returns the files that a node reads, and the directories that it lists.
fn needed(config: &Config) -> Result<Vec<PathBuf>, Failure> {
    let single = [
        &config.file,
        &config.public.tls_cert,
        &config.public.tls_key,
        &config.admin.signing_key,
        &config.gate_status,
    ];
    let mut paths: Vec<_> = single.into_iter().flatten().cloned().collect();
    let trusted = &config.keys.trusted;
    paths.push(trusted.clone());
    paths.extend(KeyPurpose::ALL.map(|purpose| trusted.join(purpose.as_str())));
    let keys = Keyring::load(trusted).map_err(|error| Failure::new(&error, HINT))?;
    paths.extend(keys.iter().map(|(path, _)| path.to_owned()));
    let Some(profiles) = &config.profiles else { return Ok(paths) };
    match profiles {
        ProfilesConfig::EasyRsa { pki, .. } => {
            paths.extend(["issued", "private"].map(|name| pki.join(name)));
        }
        ProfilesConfig::Issue { ca_key, .. } => paths.extend(ca_key.clone()),
        ProfilesConfig::Directory { root, .. } => paths.push(root.clone()),
    }
    let source = source::open(profiles).map_err(|error| Failure::new(&error, HINT))?;
    let mut users = source.users().map_err(|error| Failure::new(&error, HINT))?;
    // The files of a user without a profile are those that all users share.
    users.extend(UserName::new("-"));
    for user in users {
        paths.extend(ProfileKind::ALL.iter().flat_map(|kind| source.files(&user, *kind)));
    }
    paths.sort();
    paths.dedup();
    Ok(paths)
}

/// Adds `entry` to the access control lists of `paths`.
fn set_access(entry: &str, paths: &[PathBuf]) -> Result<(), Failure> {
    for batch in paths.chunks(BATCH) {
        let set = Command::new("setfacl").args(["--modify", entry, "--"]).args(batch).output();
        let done = set.map_err(|error| {
            let hint = if error.kind() == io::ErrorKind::NotFound {
                "install the package `acl`"
            } else {
                "check that this user may run it"
            };
            Failure::say(format!("cannot run setfacl: {error}"), hint)
        })?;
        if !done.status.success() {
            let why = String::from_utf8_lossy(&done.stderr);
            let why = why.lines().next().unwrap_or_default().trim_start_matches("setfacl: ");
            return Err(Failure::say(
                format!("cannot set an access control list: {why}"),
                "run this as root, on a file system with access control lists; or have a group of \
                 the node's user own the files, with mode 640",
            ));
        }
    }
    Ok(())
}
