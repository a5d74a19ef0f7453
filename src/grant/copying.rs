//! Writes the copies that [`copies`] finds. Only root can write to their directory, and only the
//! service can enter it.

use std::collections::BTreeSet;
use std::fs::{self, File, Permissions};
use std::io;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};

use jeton_core::os::acl::{Acl, READ};
use jeton_core::os::file_access::check_writers;
use jeton_core::os::{copies, durable, input};
use jeton_service::node::config::Config;
use rustix::fs::{Access, access};

use super::reach::OpenEntry;

/// The mode of a directory that is copied as a whole, and of one that only leads to a copy.
const LISTED: u32 = 0o755;
const PASSED: u32 = 0o711;

/// The directory of the copies for one service.
pub(super) struct CopyStore {
    dir: PathBuf,
    user: u32,
}

impl CopyStore {
    /// Returns `None` unless root, and only root, can write beside `jeton.toml`, on a file system
    /// with ACLs.
    pub(super) fn find(config: &Config, user: u32) -> Option<Self> {
        let dir = copies::directory(config.file.as_ref()?);
        let above = durable::parent(&dir);
        check_writers(&dir, &[]).ok()?;
        access(above, Access::WRITE_OK).ok()?;
        Acl::is_supported(above).then_some(Self { dir, user })
    }

    /// Creates the directory, and keeps other grants waiting while the result lives.
    pub(super) fn lock(&self) -> io::Result<File> {
        durable::create_dirs(&self.dir, 0o700)?;
        let dir = File::open(&self.dir)?;
        dir.lock()?;
        Ok(dir)
    }

    /// Returns `true` if the copy of `path`, which leads to `original`, is up to date.
    pub(super) fn is_current(&self, path: &Path, original: &OpenEntry) -> io::Result<bool> {
        let copy = copies::path_in(&self.dir, path)?;
        let Ok(data) = copy.metadata() else { return Ok(false) };
        if !Acl::read(&copy, &data).allows(self.user, &[], READ) {
            return Ok(false);
        }
        if original.data.is_dir() {
            return Ok(data.is_dir());
        }
        Ok(copies::looks_current(&data, &original.data)
            && input::regular(&copy, input::LIST_MAX)? == original.read(input::LIST_MAX)?)
    }

    /// Brings the copy of `path` up to date. Returns `true` if there was no copy before.
    pub(super) fn update(&self, path: &Path, original: &OpenEntry) -> io::Result<bool> {
        if self.is_current(path, original)? {
            return Ok(false);
        }
        let copy = copies::path_in(&self.dir, path)?;
        let is_new = !copy.exists();
        if original.data.is_dir() {
            self.create_dir(&copy, LISTED)?;
            return Ok(is_new);
        }

        self.create_parent(&copy)?;
        let staged = durable::write_beside(&copy, 0o600, &original.read(input::LIST_MAX)?)?;
        let file = File::open(&*staged)?;
        file.set_modified(original.data.modified()?)?;
        Acl::read(&staged, &file.metadata()?).set(&staged, self.user, READ)?;
        file.sync_all()?;
        durable::rename(&staged, &copy)?;
        Ok(is_new)
    }

    fn create_parent(&self, path: &Path) -> io::Result<()> {
        let parent = durable::parent(path);
        if parent == self.dir {
            return Ok(());
        }
        // Below a listed directory, the service must be able to see that a file is missing.
        let is_listed = |dir: &Path| {
            dir.metadata().is_ok_and(|data| data.permissions().mode() & 0o777 == LISTED)
        };
        let mut above = parent.ancestors().take_while(|dir| *dir != self.dir);
        self.create_dir(parent, if above.any(is_listed) { LISTED } else { PASSED })
    }

    fn create_dir(&self, dir: &Path, mode: u32) -> io::Result<()> {
        self.create_parent(dir)?;
        durable::create_dirs(dir, mode)?;
        // The umask may have taken access away.
        fs::set_permissions(dir, Permissions::from_mode(mode))
    }

    /// Deletes all copies except the copies of `originals`.
    pub(super) fn retain(&self, originals: &[&Path]) -> io::Result<()> {
        let mut kept = BTreeSet::new();
        for original in originals {
            kept.extend(copies::path_in(&self.dir, original)?.ancestors().map(Path::to_owned));
        }
        if self.dir.exists() { prune(&self.dir, &kept) } else { Ok(()) }
    }
}

fn prune(dir: &Path, kept: &BTreeSet<PathBuf>) -> io::Result<()> {
    for entry in fs::read_dir(dir)? {
        let entry = entry?;
        let path = entry.path();
        match (kept.contains(&path), entry.file_type()?.is_dir()) {
            (true, true) => prune(&path, kept)?,
            (true, false) => {}
            (false, true) => fs::remove_dir_all(&path).and_then(|()| durable::sync_name(&path))?,
            (false, false) => fs::remove_file(&path).and_then(|()| durable::sync_name(&path))?,
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::grant::reach::reach;
    use crate::grant::tests::SERVICE;
    use crate::test_machine::Machine;

    fn store(machine: &Machine) -> CopyStore {
        let store = CopyStore { dir: machine.path("copies"), user: SERVICE };
        store.lock().unwrap();
        store
    }

    fn update(store: &CopyStore, path: &Path) -> bool {
        store.update(path, &reach(path, SERVICE).unwrap().1).unwrap()
    }

    #[test]
    fn copies_again_after_any_change_and_only_for_the_service() {
        let machine = Machine::new();
        let store = store(&machine);
        let original = machine.write("key", "one");
        let copy = copies::path_in(&store.dir, &original).unwrap();
        let is_current =
            || store.is_current(&original, &reach(&original, SERVICE).unwrap().1).unwrap();
        assert!(!is_current() && update(&store, &original) && is_current());
        let acl = Acl::read(&copy, &copy.metadata().unwrap());
        assert!(acl.allows(SERVICE, &[], READ) && !acl.allows(SERVICE + 1, &[], READ));

        // The length and the time stay.
        let modified = original.metadata().unwrap().modified().unwrap();
        File::open(machine.write("key", "two")).unwrap().set_modified(modified).unwrap();
        assert!(!is_current() && !update(&store, &original));
        assert_eq!(fs::read_to_string(&copy).unwrap(), "two");

        fs::set_permissions(&copy, Permissions::from_mode(0o600)).unwrap();
        assert!(!is_current());
    }

    #[test]
    fn lets_the_service_list_only_a_directory_that_is_copied_as_a_whole() {
        let machine = Machine::new();
        let store = store(&machine);
        let files = ["whole/below/file", "passed/file"].map(|name| machine.write(name, ""));
        [&machine.path("whole"), &files[0], &files[1]]
            .iter()
            .for_each(|path| _ = update(&store, path));

        let copy = |name| copies::path_in(&store.dir, &machine.path(name)).unwrap();
        let mode = |name| machine.mode(copy(name).to_str().unwrap());
        assert_eq!(["whole", "whole/below", "passed"].map(mode), [LISTED, LISTED, PASSED]);
        assert_eq!(machine.mode("copies"), 0o700);

        store.retain(&[&files[1]]).unwrap();
        assert!(copy("passed/file").exists() && !copy("whole").exists());
        store.retain(&[&machine.path("passed")]).unwrap();
        assert!(!copy("passed/file").exists());
    }

    #[test]
    fn keeps_no_copies_in_a_directory_that_others_can_change() {
        let machine = Machine::new();
        machine.create_dir("node");
        machine.chmod("node", 0o757);
        assert!(CopyStore::find(&machine.config(""), SERVICE).is_none());
    }
}
