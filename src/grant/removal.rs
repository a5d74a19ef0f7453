//! Undoes all grants.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use jeton_core::failure::Failure;
use jeton_core::os::acl::Acl;
use jeton_core::os::durable;
use jeton_service::node::config::Config;

use super::closing::DEPTH_MAX;
use super::copying::CopyStore;
use super::needs::Needs;
use super::plan::own_dir;
use super::reach::{directories_to, reach};
use super::secrets::ServerSecrets;
use crate::host::package;

const AS_ROOT: &str = "run this as root";

/// Deletes the copies, and removes the service's ACL entries outside jeton's own directory, which
/// restores the modes. Returns the paths that had an entry. The service must be stopped.
pub(crate) fn take_back(config: &Config) -> Result<Vec<PathBuf>, Failure> {
    let user = package::user_of(config)?;
    if user == 0 {
        return Ok(Vec::new());
    }
    if let Some(store) = CopyStore::find(config, user) {
        store.retain(&[]).map_err(|error| {
            Failure::say(format!("cannot delete the service's copies of files: {error}"), AS_ROOT)
        })?;
    }

    remove_entries(config, user)
}

/// Removes the ACL entries of `user` outside jeton's own directory, and returns their paths.
pub(super) fn remove_entries(config: &Config, user: u32) -> Result<Vec<PathBuf>, Failure> {
    let own_dir = own_dir(config);
    let mut restored = Vec::new();
    // A directory comes first, so it is closed before its files lose their denials.
    for path in candidates(config, user) {
        if own_dir.as_ref().is_some_and(|own| path.starts_with(own)) || !has_entry(&path, user) {
            continue;
        }
        // jeton sets no entry at a path that it cannot reach safely.
        let Ok((_, file)) = reach(&path, user) else { continue };
        let removed = file.acl().remove(&file.path(), user);
        removed.map_err(Failure::cannot("restore the permissions of", &path, AS_ROOT))?;
        restored.push(path);
    }
    Ok(restored)
}

/// Returns the paths where a grant may have set an entry.
fn candidates(config: &Config, user: u32) -> BTreeSet<PathBuf> {
    let needs = Needs::read(config).unwrap_or_else(|_| Needs::from_settings(config));
    let secrets = ServerSecrets::read(config);

    let mut named: Vec<_> = needs.all.into_iter().map(|need| need.path).collect();
    let ways = named.iter().filter_map(|path| directories_to(path, user));
    let dirs: BTreeSet<_> = ways.flat_map(|way| way.dirs).collect();
    named.extend(secrets.sockets.iter().map(|socket| durable::parent(socket).to_owned()));
    named.extend(secrets.sockets);
    named.extend(secrets.files);

    let mut paths = named.iter().filter_map(|path| path.canonicalize().ok()).collect();
    for dir in dirs {
        if dir.ancestors().any(|above| has_entry(above, user)) {
            add_tree(&mut paths, dir, 0);
        }
    }
    for dir in secrets.key_dirs.iter().filter_map(|dir| dir.canonicalize().ok()) {
        add_tree(&mut paths, dir, DEPTH_MAX);
    }
    paths
}

/// Adds `dir`, its entries, and the entries of `levels` of directories below it.
fn add_tree(paths: &mut BTreeSet<PathBuf>, dir: PathBuf, levels: usize) {
    for entry in fs::read_dir(&dir).into_iter().flatten().flatten() {
        let Ok(kind) = entry.file_type() else { continue };
        if kind.is_dir() && levels > 0 {
            add_tree(paths, entry.path(), levels - 1);
        } else if !kind.is_symlink() {
            paths.insert(entry.path());
        }
    }
    paths.insert(dir);
}

fn has_entry(path: &Path, user: u32) -> bool {
    path.metadata().is_ok_and(|data| Acl::read(path, &data).stored_entry(user).is_some())
}
