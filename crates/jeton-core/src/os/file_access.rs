//! Which users can change what is at a path.
//!
//! A file that only its owner can write is not safe in a directory that others can write: they can
//! move it away and put another one in its place. So every directory up to `/` counts, as for
//! sshd's `StrictModes`.

use std::fs::{self, Metadata};
use std::io;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf, absolute};

use rustix::fs::{StatVfsMountFlags, statvfs};
use rustix::process::geteuid;
use thiserror::Error;

use super::acl::{Acl, ENTER, Grantee, READ, WRITE};
use super::input;
use crate::text::shell;

/// In a directory with this bit, only the owner of an entry can move or remove it.
pub const STICKY: u32 = 0o1000;

/// The most symlinks of one path, as in the kernel (path_resolution(7)).
pub const LINKS_MAX: u32 = 40;

/// The owner that the kernel reports for files of users who do not exist in this user namespace.
const OVERFLOW_USER: u32 = 65_534;

/// A place where users who are not trusted can change what a path leads to.
#[derive(Debug, Error)]
pub enum OpenToOthers {
    /// The file or directory belongs to an untrusted user.
    #[error(
        "{place} belongs to user {owner}, who is neither root nor the user that runs jeton: check \
         what is in it before you chown it"
    )]
    Owner {
        /// The file or directory.
        place: PathBuf,
        /// The id of its owner.
        owner: u32,
    },
    /// Untrusted users can write to the file or directory.
    #[error("other users can write to {0}: chmod go-w {word}", word = shell::path(.0))]
    Writable(PathBuf),
    /// The path cannot be followed.
    #[error("cannot check who can write to {place}")]
    Io {
        /// The file or directory.
        place: PathBuf,
        /// The system's error.
        source: io::Error,
    },
}

/// Checks that only root and `users` can change what is at `path`, or what will be there if nothing
/// is yet.
///
/// What is on a read-only mount passes, as Kubernetes and `docker --volume ...:ro` provide files
/// with any owner and mode. A group may write if all its members are trusted.
///
/// # Errors
///
/// [`OpenToOthers`], with the place nearest to the file.
pub fn check_writers(path: &Path, users: &[u32]) -> Result<(), OpenToOthers> {
    let is_trusted = |user| user == 0 || users.contains(&user) || is_outside(user);
    let path = absolute(path).map_err(io_error(path))?;
    Walk { is_trusted, links: 0 }.check(&path, false)
}

/// Returns `true` if only root, the owner and the user of this process can access what is at
/// `path`, as its own permissions have it.
///
/// Its group may have access if it has no other members. Kubernetes makes volumes accessible to the
/// `fsGroup` of a pod.
pub fn is_private(path: &Path, data: &Metadata) -> bool {
    is_private_among(path, data, &[])
}

/// Does what [`is_private`] does, and trusts `users`, too.
pub fn is_private_among(path: &Path, data: &Metadata, users: &[u32]) -> bool {
    let is_trusted =
        |user| [0, data.uid(), geteuid().as_raw()].contains(&user) || users.contains(&user);
    !others_have(path, data, READ | WRITE | ENTER, is_trusted)
}

/// Returns `true` if users other than the owner and `users` can read a file: its own permissions
/// allow it, and those of every directory above it let such users get there.
#[cfg(feature = "program")]
pub fn is_readable_by_others(path: &Path, users: &[u32]) -> bool {
    let Ok(real) = path.canonicalize() else { return false };
    let Ok(file) = path.metadata() else { return false };
    let is_trusted = |user| user == 0 || user == file.uid() || users.contains(&user);
    let allows = |place: &Path, bits| {
        place.metadata().is_ok_and(|data| others_have(place, &data, bits, is_trusted))
    };
    allows(&real, READ) && real.ancestors().skip(1).all(|dir| allows(dir, ENTER))
}

/// Returns `true` if users who are not trusted, besides the owner, can write to `place`.
pub fn others_can_write(place: &Path, data: &Metadata, is_trusted: impl Fn(u32) -> bool) -> bool {
    others_have(place, data, WRITE, is_trusted)
}

/// One check, which follows symlinks.
struct Walk<F> {
    is_trusted: F,
    /// How many symlinks were followed.
    links: u32,
}

impl<F: Fn(u32) -> bool> Walk<F> {
    /// Checks `path` and each directory above it. `has_entry` says whether `path` is a directory
    /// with an entry that has passed, which the sticky bit protects.
    fn check(&mut self, path: &Path, mut has_entry: bool) -> Result<(), OpenToOthers> {
        for place in path.ancestors() {
            let data = match place.symlink_metadata() {
                Ok(data) => data,
                Err(error) if error.kind() == io::ErrorKind::NotFound => continue,
                Err(error) => return Err(io_error(place)(error)),
            };
            let above = place.parent().unwrap_or(place);
            let is_link = data.is_symlink();
            let found = if !(self.is_trusted)(data.uid()) {
                Some(OpenToOthers::Owner { place: place.into(), owner: data.uid() })
            } else if !is_link && self.others_write(place, &data, has_entry) {
                Some(OpenToOthers::Writable(place.into()))
            } else {
                None
            };
            if let Some(found) = found
                && !is_read_only(if is_link { above } else { place })
            {
                return Err(found);
            }
            if is_link {
                self.links += 1;
                if self.links > LINKS_MAX {
                    return Err(io_error(place)(io::Error::other("too many symbolic links")));
                }
                let target = fs::read_link(place).map_err(io_error(place))?;
                self.check(&above.join(target), has_entry)?;
            }
            has_entry = true;
        }
        Ok(())
    }

    fn others_write(&self, place: &Path, data: &Metadata, has_entry: bool) -> bool {
        let is_protected = has_entry && data.mode() & STICKY != 0;
        !is_protected && others_can_write(place, data, &self.is_trusted)
    }
}

/// Returns `true` unless everyone but the owner who has any of the access `bits` to `place` is known
/// and trusted. Many distributions give each user a group of their own, and let it write.
fn others_have(place: &Path, data: &Metadata, bits: u16, is_trusted: impl Fn(u32) -> bool) -> bool {
    let read = |path| {
        let bytes = input::bytes(Path::new(path), input::LIST_MAX).unwrap_or_default();
        String::from_utf8_lossy(&bytes).into_owned()
    };
    Acl::read(place, data).holders(bits).any(|grantee| match grantee {
        Grantee::Others => true,
        Grantee::User(user) => !is_trusted(user),
        Grantee::Group(group) => members_of(group, &read("/etc/group"), &read("/etc/passwd"))
            .is_none_or(|members| !members.into_iter().all(&is_trusted)),
    })
}

/// Returns the users in a group, from the texts of `/etc/group` and `/etc/passwd`; `None` if one of
/// them is not there. A group without a name, as in a container, is that of the user with its
/// number.
fn members_of(group: u32, groups: &str, users: &str) -> Option<Vec<u32>> {
    // NAME:PASSWORD:GROUP:MEMBER,MEMBER
    let listed = groups.lines().find_map(|line| {
        let mut fields = line.split(':').skip(2);
        if fields.next()?.parse() == Ok(group) { fields.next() } else { None }
    });
    // NAME:PASSWORD:USER:GROUP:...
    let user = |line| {
        let mut fields = str::split(line, ':');
        let name = fields.next()?;
        let mut ids = fields.skip(1).map_while(|id| id.parse::<u32>().ok());
        Some((name, ids.next()?, ids.next()?))
    };
    let users: Vec<_> = users.lines().filter_map(user).collect();
    let primary = users.iter().filter(|(.., primary)| *primary == group);
    let primary = primary.map(|(_, user, _)| Some(*user));
    let by_name = |name| users.iter().find(|(known, ..)| *known == name).map(|(_, user, _)| *user);
    let unnamed = listed.is_none().then_some(Some(group));
    let listed = listed.unwrap_or_default().split(',').filter(|name| !name.is_empty());
    listed.map(by_name).chain(primary).chain(unnamed).collect()
}

/// Returns `true` if `user` stands for everyone outside of this user namespace, as in a sandbox
/// with one user. No process in it can act as them.
fn is_outside(user: u32) -> bool {
    // FIRST FIRST_OUTSIDE COUNT (user_namespaces(7))
    let is_inside = |line: &str| {
        let mut numbers = line.split_whitespace().map_while(|number| number.parse::<u32>().ok());
        let first = numbers.next();
        let count = numbers.nth(1);
        first.zip(count).is_none_or(|(first, count)| {
            user.checked_sub(first).is_some_and(|distance| distance < count)
        })
    };
    user == OVERFLOW_USER
        && input::text(Path::new("/proc/self/uid_map"), input::KEY_MAX)
            .is_ok_and(|map| !map.lines().any(is_inside))
}

fn is_read_only(path: &Path) -> bool {
    statvfs(path).is_ok_and(|mount| mount.f_flag.contains(StatVfsMountFlags::RDONLY))
}

fn io_error(place: &Path) -> impl Fn(io::Error) -> OpenToOthers {
    move |source| OpenToOthers::Io { place: place.into(), source }
}

#[cfg(test)]
mod tests {
    use std::fs::{Permissions, set_permissions};
    use std::os::unix::fs::{PermissionsExt as _, symlink};

    use rustix::fs::XattrFlags;

    use super::*;

    /// Returns the place that a check of `path` reports, if all owners are trusted but `other`.
    fn found(path: &Path, other: Option<u32>) -> Option<PathBuf> {
        let is_trusted = |user| Some(user) != other;
        match (Walk { is_trusted, links: 0 }).check(path, false) {
            Ok(()) => None,
            Err(OpenToOthers::Owner { place, .. } | OpenToOthers::Writable(place)) => {
                Some(place.canonicalize().unwrap())
            }
            Err(OpenToOthers::Io { place, .. }) => Some(place),
        }
    }

    fn mode(path: &Path, mode: u32) {
        set_permissions(path, Permissions::from_mode(mode)).unwrap();
    }

    #[test]
    fn finds_writable_directories_above_a_file() {
        let temp = tempfile::tempdir().unwrap();
        let root = temp.path().canonicalize().unwrap();
        let (above, dir) = (root.join("above"), root.join("above/dir"));
        fs::create_dir_all(&dir).unwrap();
        fs::write(dir.join("file"), "").unwrap();
        let file = dir.join("file");
        for path in [&above, &dir, &file] {
            mode(path, 0o755);
            assert_eq!(found(&file, None), None);
            mode(path, 0o757);
            assert_eq!(found(&file, None).as_ref(), Some(path));
            mode(path, 0o700);
        }
        // Entries of a sticky directory are safe, but anyone can add one.
        mode(&above, 0o1777);
        assert_eq!(found(&file, None), None);
        assert_eq!(found(&above, None).as_ref(), Some(&above));
        assert_eq!(found(&above.join("missing/file"), None).as_ref(), Some(&above));
        assert_eq!(found(&dir.join("missing/file"), None), None);
    }

    #[test]
    fn follows_symlinks_and_checks_where_they_are() {
        let temp = tempfile::tempdir().unwrap();
        let root = temp.path().canonicalize().unwrap();
        let (open, closed) = (root.join("open"), root.join("closed"));
        fs::create_dir_all(open.join("keys")).unwrap();
        fs::create_dir(&closed).unwrap();
        symlink("../open/keys", closed.join("link")).unwrap();
        symlink(&closed, open.join("back")).unwrap();
        mode(&open, 0o777);
        mode(&closed, 0o755);
        assert_eq!(found(&closed.join("link"), None).as_ref(), Some(&open));
        assert_eq!(found(&closed.join("link/key"), None).as_ref(), Some(&open));
        assert_eq!(found(&open.join("back/key"), None).as_ref(), Some(&open));
        symlink("loop", closed.join("loop")).unwrap();
        assert_eq!(found(&closed.join("loop"), None), Some(closed.join("loop")));
    }

    #[test]
    fn finds_a_place_of_another_user() {
        let temp = tempfile::tempdir().unwrap();
        let dir = temp.path().canonicalize().unwrap();
        let me = dir.metadata().unwrap().uid();
        assert_eq!(found(&dir.join("missing"), Some(me)), Some(dir.clone()));
        let error = OpenToOthers::Owner { place: dir, owner: me }.to_string();
        assert!(error.contains(&format!("belongs to user {me}")), "{error}");
    }

    #[test]
    fn a_file_with_an_acl_entry_is_not_private() {
        let file = tempfile::NamedTempFile::new().unwrap();
        mode(file.path(), 0o600);
        // linux/posix_acl_xattr.h: the version, and for each entry a tag, permissions and an id.
        const NO_ID: u32 = u32::MAX;
        let other = file.path().metadata().unwrap().uid() + 1;
        let entries = [(1, 6, NO_ID), (2, 6, other), (4, 0, NO_ID), (16, 6, NO_ID), (32, 0, NO_ID)];
        let mut list = 2_u32.to_le_bytes().to_vec();
        for (tag, permissions, id) in entries {
            list.extend([tag, 0, permissions, 0_u8]);
            list.extend(id.to_le_bytes());
        }
        let is_private = || is_private(file.path(), &file.path().metadata().unwrap());
        assert!(is_private());
        let name = "system.posix_acl_access";
        rustix::fs::setxattr(file.path(), name, &list, XattrFlags::empty()).unwrap();
        assert!(!is_private());
    }

    #[test]
    fn a_directory_that_others_can_access_is_not_private() {
        let temp = tempfile::tempdir().unwrap();
        let path = temp.path();
        let is_private_with = |bits| {
            mode(path, bits);
            is_private(path, &path.metadata().unwrap())
        };
        assert!(is_private_with(0o700));
        assert!(!is_private_with(0o701));
        assert!(!is_private_with(0o704));
    }

    #[test]
    fn lists_the_members_of_a_group() {
        let groups = "root:x:0:\nstaff:x:50:bob,carol\nalice:x:1000:\nremote:x:60:zoe\n";
        let users = "root:x:0:0::/:/bin/sh\nalice:x:1000:1000::/:\nbob:x:1001:50::/:\n\
                     carol:x:1002:1002::/:\n";
        let members = |group| members_of(group, groups, users);
        assert_eq!(members(1000), Some(vec![1000]));
        assert_eq!(members(50), Some(vec![1001, 1002, 1001]));
        assert_eq!(members(60), None, "a member from a directory service");
        assert_eq!(members(70), Some(vec![70]), "a group without a name");
    }

    #[test]
    fn the_files_of_this_machine_pass() {
        check_writers(Path::new("/etc/passwd"), &[]).unwrap();
        check_writers(Path::new("/run/missing/admin.sock"), &[]).unwrap();
        assert!(check_writers(Path::new("/tmp/missing"), &[]).is_err());
    }
}
