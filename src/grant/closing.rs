//! Finds what the service could open and does not need.
//!
//! A closed directory is often all that protects its files. So below a directory that jeton opens,
//! everything that is not needed gets closed. In the other directories of the VPN server, only keys
//! get closed.

use std::collections::BTreeSet;
use std::fs::{self, Metadata};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use jeton_core::os::account::Account;
use jeton_core::os::acl::{self, Acl, ENTER, READ, WRITE};
use jeton_core::os::file_access::STICKY;
use jeton_core::os::{durable, input};
use jeton_core::x509::KeySearch;

use super::reach::{directories_to, reach};
use super::secrets::ServerSecrets;

/// How many levels of directories are searched for keys. easy-rsa's revoked keys are five levels
/// below `/etc/openvpn`.
pub(super) const DEPTH_MAX: usize = 8;

/// The device and the inode, which all names of a file share.
type FileId = (u64, u64);

fn file_id(data: &Metadata) -> FileId {
    (data.dev(), data.ino())
}

/// What has to be denied to the service.
#[derive(Default)]
pub(super) struct Closings {
    pub(super) paths: BTreeSet<PathBuf>,
    /// The directories in which new files are to be denied, too.
    pub(super) socket_dirs: BTreeSet<PathBuf>,
    /// The paths whose change calls for another search.
    pub(super) watched: BTreeSet<PathBuf>,
}

/// One search. Its paths are canonical.
pub(super) struct ClosingSearch<'a> {
    account: &'a Account,
    /// The directories that are about to be opened.
    pub(super) opening: BTreeSet<PathBuf>,
    /// jeton's own directory, in which only keys are closed.
    pub(super) own_dir: Option<PathBuf>,
    kept_files: BTreeSet<FileId>,
    /// The directories that the service lists or passes through.
    kept_dirs: BTreeSet<PathBuf>,
    visited: BTreeSet<PathBuf>,
    found: Closings,
}

impl<'a> ClosingSearch<'a> {
    pub(super) fn new(account: &'a Account) -> Self {
        Self {
            account,
            opening: BTreeSet::new(),
            own_dir: None,
            kept_files: BTreeSet::new(),
            kept_dirs: BTreeSet::new(),
            visited: BTreeSet::new(),
            found: Closings::default(),
        }
    }

    /// Leaves `path` and the way to it open.
    pub(super) fn keep(&mut self, path: &Path) {
        let Some(way) = directories_to(path, self.account.user) else { return };
        self.kept_dirs.extend(way.dirs);
        self.kept_files.extend(way.end.as_ref().map(file_id));
    }

    /// Does what [`Self::keep`] does, and leaves open all that is below `path`.
    pub(super) fn keep_tree(&mut self, path: &Path) {
        self.keep(path);
        if let Ok((_, end)) = reach(path, self.account.user) {
            self.visited.extend(end.real_path());
        }
    }

    pub(super) fn run(mut self, secrets: &ServerSecrets) -> Closings {
        let opened = self.kept_dirs.iter().filter(|dir| self.is_opened(dir));
        let key_dirs = secrets.key_dirs.iter().filter_map(|dir| dir.canonicalize().ok());
        // In this order, a directory comes before the directories in it.
        let roots: BTreeSet<_> = opened.cloned().chain(key_dirs).collect();
        for root in &roots {
            if self.can_pass(root) {
                self.search(root, false, 0);
            }
        }

        for socket in &secrets.sockets {
            self.close_named(socket, WRITE);
            self.close_socket_dir(durable::parent(socket));
        }
        for file in &secrets.files {
            self.close_named(file, READ);
        }

        // A `chmod` of one of these directories takes access away. `/etc`, `/tmp` and their like
        // change too often to be watched.
        let watched = self.kept_dirs.into_iter().filter(|dir| dir.components().count() > 2);
        self.found.watched.extend(watched);
        self.found
    }

    fn search(&mut self, dir: &Path, is_below_opened: bool, depth: usize) {
        if !self.visited.insert(dir.to_owned()) {
            return;
        }
        self.found.watched.insert(dir.to_owned());
        let is_own = self.own_dir.as_ref().is_some_and(|own| dir.starts_with(own));
        let closes_all = !is_own && (is_below_opened || self.is_opened(dir));

        for entry in fs::read_dir(dir).into_iter().flatten().flatten() {
            let path = entry.path();
            let Ok(data) = entry.metadata() else { continue };
            if data.is_symlink() || data.uid() == self.account.user {
                continue;
            }

            if !data.is_dir() {
                self.check_file(path, &data, closes_all);
            } else if !self.allows(&path, ENTER) {
                continue;
            } else if closes_all && !self.kept_dirs.contains(&path) {
                self.found.paths.insert(path);
            } else if closes_all || depth < DEPTH_MAX {
                self.search(&path, closes_all, depth + 1);
            }
        }
    }

    fn check_file(&mut self, path: PathBuf, data: &Metadata, closes_all: bool) {
        let is_open = || self.allows(&path, READ) || self.allows(&path, WRITE);
        if self.kept_files.contains(&file_id(data)) || !is_open() {
            return;
        }

        if data.is_file() && data.len() == 0 {
            // A program may be about to write the file.
            self.found.watched.insert(path.clone());
        }
        let is_key = || {
            input::regular(&path, input::KEY_MAX)
                .is_ok_and(|text| KeySearch::LineStart.find(&text).is_some())
        };
        if closes_all || data.is_file() && is_key() {
            self.found.paths.insert(path);
        }
    }

    /// Closes a file that the configuration of a server names, wherever it is.
    fn close_named(&mut self, path: &Path, bits: u16) {
        let Ok(real) = path.canonicalize() else { return };
        let is_kept = real.metadata().is_ok_and(|data| self.kept_files.contains(&file_id(&data)));
        let is_open = self.can_pass(durable::parent(&real)) && self.allows(&real, bits);
        if is_open && !is_kept && !self.found.paths.contains(&real) {
            // With the path as it is written, `reach` sees who controls its links.
            self.found.paths.insert(path.to_owned());
        }
    }

    /// OpenVPN creates its socket anew at each start, for everyone who can enter the directory.
    ///
    /// A default ACL replaces the umask of all programs, so it is harmless only in a directory that
    /// is closed to others. If neither way is possible, a finding warns of the socket.
    fn close_socket_dir(&mut self, dir: &Path) {
        let Ok(real) = dir.canonicalize() else { return };
        self.found.watched.insert(real.clone());
        if !self.can_pass(&real) {
            return;
        }

        if self.is_opened(&real) {
            if !acl::denies_new_entries(&real, self.account.user) {
                self.found.socket_dirs.insert(dir.to_owned());
            }
        } else if !self.kept_dirs.contains(&real) && !is_shared(&real) {
            self.found.paths.insert(dir.to_owned());
        }
    }

    /// Returns `true` if the service enters `dir` only through an ACL entry of its own.
    fn is_opened(&self, dir: &Path) -> bool {
        let entry = |data| Acl::read(dir, &data).entry_of(self.account.user);
        let bits = dir.metadata().ok().and_then(entry).unwrap_or_default();
        bits & ENTER != 0 || self.opening.contains(dir)
    }

    fn can_pass(&self, dir: &Path) -> bool {
        dir.ancestors().all(|dir| self.allows(dir, ENTER) && !self.found.paths.contains(dir))
    }

    fn allows(&self, path: &Path, bits: u16) -> bool {
        let Account { user, groups } = self.account;
        self.opening.contains(path)
            || path.metadata().is_ok_and(|data| Acl::read(path, &data).allows(*user, groups, bits))
    }
}

/// Returns `true` for a directory like `/run` or `/tmp`, where the service may need other things.
fn is_shared(dir: &Path) -> bool {
    let mut entries = fs::read_dir(dir).into_iter().flatten().flatten();
    dir.metadata().is_ok_and(|data| data.mode() & STICKY != 0)
        || entries.any(|entry| entry.path().is_dir())
}
