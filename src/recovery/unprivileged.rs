//! Lets root work in the service's directories with only the service's permissions, so that no link
//! there can lead it to a file that the service could not reach by itself.

use std::fs::Metadata;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, absolute};
use std::{panic, thread};

use jeton_core::failure::Failure;
use rustix::io::Errno;
use rustix::process::geteuid;

/// Returns the first directory, link or file on the way to `path` that does not belong to root. Its
/// owner can choose where the rest of the path leads.
pub(crate) fn first_foreign(path: &Path) -> Option<Metadata> {
    let path = absolute(path).ok()?;
    let places: Vec<_> = path.ancestors().collect();
    for place in places.into_iter().rev() {
        let data = place.symlink_metadata().ok()?;
        if data.uid() != 0 {
            return Some(data);
        }
        // `exists` is false for a loop of links.
        if data.is_symlink()
            && place.exists()
            && let Some(found) = first_foreign(&place.with_file_name(place.read_link().ok()?))
        {
            return Some(found);
        }
    }
    None
}

/// Runs `work` as the user who controls `path`. Linux keeps the user for each thread, so the
/// calling thread remains root.
pub(crate) fn as_controller_of<T: Send>(
    path: &Path,
    work: impl FnOnce() -> T + Send,
) -> Result<T, Failure> {
    let Some(owner) = first_foreign(path).filter(|_| geteuid().is_root()) else {
        return Ok(work());
    };
    let result = thread::scope(|scope| scope.spawn(|| switch_user(&owner).map(|()| work())).join());
    result.unwrap_or_else(|payload| panic::resume_unwind(payload)).map_err(|error| {
        let what = format!("cannot become the owner of {}: {error}", path.display());
        Failure::say(what, "run this as the user that runs jeton")
    })
}

#[cfg(target_os = "linux")]
pub(super) fn switch_user(owner: &Metadata) -> Result<(), Errno> {
    use rustix::thread::{Gid, Uid, set_thread_gid, set_thread_groups, set_thread_uid};
    set_thread_groups(&[])?;
    set_thread_gid(Gid::from_raw(owner.gid()))?;
    set_thread_uid(Uid::from_raw(owner.uid()))
}

#[cfg(not(target_os = "linux"))]
pub(super) fn switch_user(_owner: &Metadata) -> Result<(), Errno> {
    Err(Errno::NOSYS)
}
