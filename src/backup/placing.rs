//! Reads and writes single paths as root. Each goes through the descriptor of its directory, so
//! that no other user can redirect it.

use std::fs::{self, DirBuilder, File, Permissions};
use std::io::{self, ErrorKind, Write as _};
use std::os::unix::fs::{
    DirBuilderExt as _, MetadataExt as _, OpenOptionsExt as _, PermissionsExt as _, fchown, symlink,
};
use std::path::{Path, PathBuf};

use jeton_core::failure::Failure;
use jeton_core::os::account::Account;
use jeton_core::os::acl::{Acl, ENTER, READ, WRITE};
use jeton_core::os::file_access::STICKY;
use jeton_core::os::{durable, input};
use rustix::process::geteuid;

use super::archive::{ArchiveItem, ItemContent, relative};
use super::owners::IdTable;
use crate::grant::reach::{OpenEntry, Unreachable, reach};

/// The name of a file while it is written. A repeated restore removes one that was left behind.
const UNFINISHED: &str = ".restore.jeton-tmp";

/// The files of this machine.
pub(super) struct HostFiles {
    pub(super) users: IdTable,
    pub(super) groups: IdTable,
    service: Account,
}

impl HostFiles {
    pub(super) fn new(service: u32) -> Self {
        Self {
            users: IdTable::users(),
            groups: IdTable::groups(),
            service: Account::with_groups(service),
        }
    }

    /// Returns `true` if the service has fewer rights than this process, and can change `entry`.
    pub(super) fn is_open_to_service(&self, entry: &OpenEntry) -> bool {
        let Account { user, groups } = &self.service;
        let is_sticky = entry.data.is_dir() && entry.data.mode() & STICKY != 0;
        ![0, geteuid().as_raw()].contains(user)
            && (entry.data.uid() == *user || !is_sticky && entry.acl().allows(*user, groups, WRITE))
    }

    /// Opens what `path` leads to, unless the way passes through a directory of the service.
    pub(super) fn open(&self, path: &Path) -> io::Result<OpenEntry> {
        match reach(path, self.service.user) {
            Ok((way, _)) if way.iter().any(|dir| self.is_open_to_service(dir)) => {
                Err(open_to_service())
            }
            Ok((_, end)) => Ok(end),
            Err(Unreachable::Io(error)) => Err(error),
            Err(other) => Err(io::Error::other(other)),
        }
    }

    /// Does what [`open`](Self::open) does, and fails if the service can write to the result.
    pub(super) fn open_trusted(&self, path: &Path) -> io::Result<OpenEntry> {
        Some(self.open(path)?)
            .filter(|end| !self.is_open_to_service(end))
            .ok_or_else(open_to_service)
    }

    /// Reads the link, file or directory at `path`. Returns `None` for nothing, a socket or a device.
    pub(super) fn read(&self, path: &Path) -> io::Result<Option<ArchiveItem>> {
        let found = self.open_trusted(durable::parent(path)).and_then(|dir| {
            let inner = dir.path().join(path.file_name().unwrap_or_default());
            if inner.is_symlink() {
                let (user, group) = (self.users.name(0), self.groups.name(0));
                return Ok(Some(ArchiveItem {
                    content: ItemContent::Link(inner.read_link()?),
                    mode: 0o777,
                    user,
                    group,
                }));
            }
            self.describe(&self.open(path)?)
        });
        found.or_else(
            |error| if error.kind() == ErrorKind::NotFound { Ok(None) } else { Err(error) },
        )
    }

    fn describe(&self, entry: &OpenEntry) -> io::Result<Option<ArchiveItem>> {
        let data = &entry.data;
        let (content, kept_bits) = if data.is_dir() {
            (ItemContent::Directory, 0o3707)
        } else if data.is_file() {
            (ItemContent::File(entry.read(input::LIST_MAX)?), 0o707)
        } else {
            return Ok(None);
        };
        let mode = data.mode() & kept_bits | group_bits(&entry.acl(), data.gid());
        Ok(Some(ArchiveItem {
            content,
            mode,
            user: self.users.name(data.uid()),
            group: self.groups.name(data.gid()),
        }))
    }

    /// Puts `item` at `path`, or removes the file there. First copies the old file to `kept`.
    pub(super) fn replace(
        &self,
        path: &Path,
        item: Option<&ArchiveItem>,
        kept: &Path,
    ) -> Result<(), Failure> {
        let failed = Failure::cannot("restore", path, "fix that, and run this again");
        if let Some(old) = self.read(path).map_err(&failed)? {
            self.keep(path, &old, kept).map_err(&failed)?;
        }
        let dir = self.open_trusted(durable::parent(path)).map_err(&failed)?;
        let inner = dir.path().join(path.file_name().unwrap_or_default());
        let changed = match item {
            Some(item) => self.put(path, &inner, item, self.owner(item)?),
            None => fs::remove_file(&inner),
        };
        changed.and_then(|()| durable::sync_name(&inner)).map_err(failed)
    }

    /// Returns the ids that the user and the group of `item` have on this machine.
    pub(super) fn owner(&self, item: &ArchiveItem) -> Result<(u32, u32), Failure> {
        Ok((self.users.local_id(&item.user)?, self.groups.local_id(&item.group)?))
    }

    /// Copies `old`, which is at `path`, into the private directory `kept`. The directories on the
    /// way get their owners and modes too, because copying them back applies these to the originals.
    fn keep(&self, path: &Path, old: &ArchiveItem, kept: &Path) -> io::Result<()> {
        durable::create_dirs(kept, 0o700)?;
        let parent = durable::parent(path).canonicalize()?;
        let mut dir = PathBuf::from("/");
        for name in relative(&parent) {
            dir.push(name);
            let item = self.read(&dir)?.ok_or(ErrorKind::NotFound)?;
            write_kept(kept.join(relative(&dir)), &item)?;
        }
        write_kept(kept.join(relative(&parent)).join(path.file_name().unwrap_or_default()), old)
    }

    /// Writes `item` to `inner`, which names `path` through the descriptor of its directory.
    fn put(
        &self,
        path: &Path,
        inner: &Path,
        item: &ArchiveItem,
        owner: (u32, u32),
    ) -> io::Result<()> {
        let unfinished = inner.with_file_name(UNFINISHED);
        let _ = fs::remove_file(&unfinished).or_else(|_| fs::remove_dir(&unfinished));
        match &item.content {
            ItemContent::Directory if inner.exists() => {
                return set_access(
                    &File::open(self.open(path)?.path().join("."))?,
                    item.mode,
                    owner,
                );
            }
            ItemContent::Directory => {
                DirBuilder::new().mode(0o700).create(&unfinished)?;
                let created = self.open(&path.with_file_name(UNFINISHED))?;
                set_access(&File::open(created.path().join("."))?, item.mode, owner)?;
            }
            ItemContent::Link(target) => symlink(target, &unfinished)?,
            ItemContent::File(bytes) => write_new(&unfinished, bytes, item.mode, owner)?,
        }
        fs::rename(unfinished, inner)
    }
}

fn open_to_service() -> io::Error {
    io::Error::other("the user of jeton's service can write there")
}

/// Returns the mode bits of the file's `group`. With an ACL, the mode shows the mask in their place,
/// so a key that only the service may read would become readable for that group.
fn group_bits(acl: &Acl, group: u32) -> u32 {
    let allowed =
        [READ, WRITE, ENTER].into_iter().filter(|bit| acl.allows(u32::MAX, &[group], *bit));
    u32::from(allowed.sum::<u16>()) << 3
}

fn set_access(file: &File, mode: u32, (user, group): (u32, u32)) -> io::Result<()> {
    if geteuid().is_root() {
        fchown(file, Some(user), Some(group))?;
    }
    file.set_permissions(Permissions::from_mode(mode))?;
    file.sync_all()
}

fn write_new(path: &Path, bytes: &[u8], mode: u32, owner: (u32, u32)) -> io::Result<()> {
    let mut file = File::options().write(true).create_new(true).mode(0o600).open(path)?;
    file.write_all(bytes)?;
    set_access(&file, mode, owner)
}

/// Saves an `item` of this machine at `path`, or under a longer name if an earlier version is there.
fn write_kept(mut path: PathBuf, item: &ArchiveItem) -> io::Result<()> {
    let owner = (item.user.id, item.group.id);
    while item.content != ItemContent::Directory && path.symlink_metadata().is_ok() {
        path = durable::with_suffix(&path, "~");
    }
    match &item.content {
        // A kept link must not pass for a directory, or it would redirect the files below it.
        ItemContent::Directory if path.is_dir() && !path.is_symlink() => return Ok(()),
        ItemContent::Directory => {
            DirBuilder::new().mode(0o700).create(&path)?;
            // Only root can fill a read-only directory.
            let mode = if geteuid().is_root() { item.mode } else { item.mode | 0o700 };
            set_access(&File::open(&path)?, mode, owner)?;
        }
        ItemContent::File(bytes) => {
            // A partial copy must never be put back.
            let unfinished = path.with_file_name(UNFINISHED);
            let _ = fs::remove_file(&unfinished);
            write_new(&unfinished, bytes, item.mode, owner)?;
            fs::rename(unfinished, &path)?;
        }
        ItemContent::Link(target) => symlink(target, &path)?,
    }
    durable::sync_name(&path)
}
