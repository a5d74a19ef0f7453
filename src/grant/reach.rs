//! Follows a path as root, in such a way that no other user can have it lead to a file of their
//! choice. Each step is an open descriptor, so nothing can be swapped between check and change.

use std::ffi::OsString;
use std::fs::{File, Metadata};
use std::io;
use std::os::fd::AsRawFd as _;
use std::os::unix::ffi::OsStringExt as _;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf, absolute};

use jeton_core::os::acl::Acl;
use jeton_core::os::file_access::{LINKS_MAX, STICKY, others_can_write};
use jeton_core::os::input;
use jeton_core::text::shell;
use rustix::fs::{CWD, Mode, OFlags, openat, readlinkat};
use rustix::process::geteuid;
use thiserror::Error;
use zeroize::Zeroizing;

/// Why root changes no permission at a path.
#[derive(Debug, Error)]
pub(crate) enum Unreachable {
    #[error("other users can write to {}: chmod go-w {}", .0.display(), shell::path(.0))]
    Writable(PathBuf),
    #[error(
        "user {0} could redirect that path to another user's file: name the file without symbolic \
         links, or a copy in a directory of root"
    )]
    Diverted(u32),
    #[error(
        "it has the private key of the VPN server: copy what profiles need into a file of its own"
    )]
    ServerKey,
    #[error("its directory also has {}, which jeton cannot hide from the service: move that file \
             away", .0.display())]
    Exposes(PathBuf),
    #[error("the mode of {} shuts out its owner: chmod u+rX {}", .0.display(), shell::path(.0))]
    ClosedToOwner(PathBuf),
    #[error("{0}")]
    Io(#[from] io::Error),
}

/// A file or directory that is held open.
pub(crate) struct OpenEntry {
    file: File,
    pub(crate) data: Metadata,
}

impl OpenEntry {
    fn open(dir: Option<&Self>, name: &Path) -> io::Result<Self> {
        let flags = OFlags::PATH | OFlags::NOFOLLOW | OFlags::CLOEXEC;
        let file = File::from(match dir {
            Some(dir) => openat(&dir.file, name, flags, Mode::empty())?,
            None => openat(CWD, name, flags, Mode::empty())?,
        });
        Ok(Self { data: file.metadata()?, file })
    }

    /// Returns a path that leads to this entry, whatever is renamed meanwhile.
    pub(crate) fn path(&self) -> PathBuf {
        format!("/proc/self/fd/{}", self.file.as_raw_fd()).into()
    }

    /// Returns the canonical path that the entry has now.
    pub(super) fn real_path(&self) -> io::Result<PathBuf> {
        self.path().read_link()
    }

    /// Reads a regular file of at most `len_max` bytes.
    pub(crate) fn read(&self, len_max: usize) -> io::Result<Zeroizing<Vec<u8>>> {
        if !self.data.is_file() {
            return Err(io::Error::other("it is not a regular file"));
        }
        input::bytes(&self.path(), len_max)
    }

    pub(crate) fn acl(&self) -> Acl {
        Acl::read(&self.path(), &self.data)
    }
}

fn parts(path: &Path) -> impl Iterator<Item = OsString> {
    path.components().rev().map(|part| part.as_os_str().to_owned())
}

/// Returns the directories on the way to `path`, and what is there.
///
/// One user besides root may own directories on the way, as the VPN server's user does on Fedora.
/// The path must then end at a file of that user, who could give the access anyway, or at one that
/// root has put there, as easy-rsa does: with one name, and behind no link of that user. The user
/// `service` gets no file of root in this way.
pub(crate) fn reach(path: &Path, service: u32) -> Result<(Vec<OpenEntry>, OpenEntry), Unreachable> {
    reach_as(|user| user == 0 || user == geteuid().as_raw(), path, service)
}

/// Does what [`reach`] does, with each user that `is_admin` in the place of root.
pub(super) fn reach_as(
    is_admin: impl Fn(u32) -> bool,
    path: &Path,
    service: u32,
) -> Result<(Vec<OpenEntry>, OpenEntry), Unreachable> {
    let mut todo: Vec<_> = parts(&absolute(path)?).collect();
    let mut dirs = Vec::new();
    let mut here = OpenEntry::open(None, Path::new("/"))?;
    let mut other_owner = None;
    let mut is_diverted = false;
    let mut links = 0;

    while let Some(name) = todo.pop() {
        let next = OpenEntry::open(Some(&here), Path::new(&name))?;
        let is_sticky = here.data.mode() & STICKY != 0;
        let owners = [Some(here.data.uid()), is_sticky.then(|| next.data.uid())];
        for owner in owners.into_iter().flatten().filter(|owner| !is_admin(*owner)) {
            if *other_owner.get_or_insert(owner) != owner {
                return Err(Unreachable::Diverted(owner));
            }
        }

        let is_trusted = |user| is_admin(user) || Some(user) == other_owner;
        if !is_sticky && others_can_write(&here.path(), &here.data, is_trusted) {
            return Err(Unreachable::Writable(here.real_path()?));
        }

        is_diverted |= other_owner.is_some() && (next.data.is_symlink() || name == "..");
        if next.data.is_symlink() {
            links += 1;
            if links > LINKS_MAX {
                return Err(io::Error::other("too many symbolic links").into());
            }
            let target = readlinkat(&next.file, "", Vec::new()).map_err(io::Error::from)?;
            todo.extend(parts(Path::new(&OsString::from_vec(target.into_bytes()))));
        } else {
            dirs.push(std::mem::replace(&mut here, next));
        }
    }

    let Some(other_owner) = other_owner.filter(|other_owner| *other_owner != here.data.uid())
    else {
        return Ok((dirs, here));
    };
    let is_put_there =
        is_admin(here.data.uid()) && !is_diverted && (here.data.is_dir() || here.data.nlink() == 1);
    if is_put_there && other_owner != service {
        Ok((dirs, here))
    } else {
        Err(Unreachable::Diverted(other_owner))
    }
}

/// The places that the service uses for a path.
pub(super) struct PathWay {
    /// The canonical paths of the directories on the way, and of a directory at the end.
    pub(super) dirs: Vec<PathBuf>,
    /// What is at the end, unless the way stops before it.
    pub(super) end: Option<Metadata>,
}

/// Follows `path` as far as it exists and the user `service` cannot choose where it leads.
pub(super) fn directories_to(path: &Path, service: u32) -> Option<PathWay> {
    let path = absolute(path).ok()?;
    path.ancestors().filter(|place| place.exists()).find_map(|place| {
        let (mut dirs, data) = match reach(place, service) {
            Ok((mut dirs, end)) => {
                let data = end.data.clone();
                dirs.push(end);
                (dirs.iter().filter_map(|dir| dir.real_path().ok()).collect(), data)
            }
            // Root changes nothing here, but the administrator may have given the access.
            Err(_) if !is_controlled_by(place, service) => {
                let real = place.canonicalize().ok()?;
                let named = place.ancestors().filter_map(|dir| dir.canonicalize().ok());
                let dirs: Vec<_> = real.ancestors().map(Path::to_owned).chain(named).collect();
                (dirs, real.metadata().ok()?)
            }
            Err(_) => return None,
        };
        dirs.retain(|dir| dir.is_dir());
        Some(PathWay { dirs, end: (place == path).then_some(data) })
    })
}

/// Returns `true` if `user` owns a link or a directory in `path`.
fn is_controlled_by(path: &Path, user: u32) -> bool {
    let entries = path.ancestors().flat_map(|place| [place.symlink_metadata(), place.metadata()]);
    entries.flatten().any(|data| data.uid() == user)
}
