//! Where this machine has the files that a process sees.
//!
//! A file on a volume gets its path on this machine, which outlasts the container. A file that only
//! the process sees gets a path below `/proc/PID/root`, and jeton writes no such file.
//!
//! The kernel would follow a container's symbolic links from the root of this machine. So this file
//! follows them itself, from the root of the container, and returns paths without links.

use std::fs;
use std::path::{Component, Path, PathBuf};

use jeton_core::os::file_access::LINKS_MAX;

use super::entry::{OWN_ENTRY, ServerProcess, read};
use super::mounts::MountTable;

/// The files of a process that has mounts of its own.
pub(crate) struct FileView {
    theirs: MountTable,
    ours: MountTable,
    /// `/proc/PID/root`.
    root: PathBuf,
    /// Of several paths to one file, the path nearest to this one is used.
    near: PathBuf,
}

/// Returns the path as its process sees it, if `path` is below `/proc/PID/root`.
pub fn path_in_container(path: &Path) -> Option<PathBuf> {
    let mut below = path.strip_prefix("/proc").ok()?.components();
    below.next();
    Some(Path::new("/").join(below.as_path().strip_prefix("root").ok()?))
}

impl FileView {
    /// Returns `None` if `process` has the mounts of this process, or if its mounts are unknown.
    pub(super) fn new(process: &ServerProcess, near: &Path) -> Option<Self> {
        let theirs = read(&process.entry, "mountinfo");
        let ours = read(Path::new(OWN_ENTRY), "mountinfo");
        if theirs == ours {
            return None;
        }
        Some(Self {
            theirs: MountTable::parse(&theirs)?,
            ours: MountTable::parse(&ours)?,
            root: process.entry.join("root"),
            near: near.to_owned(),
        })
    }

    /// Returns the path at which this machine has what the process sees at `path`. A path that
    /// means the same to both stays as it is, with its links.
    pub(crate) fn locate(&self, path: &Path) -> PathBuf {
        match self.follow_links(path) {
            Some(walk) if walk.is_shared => path.to_owned(),
            Some(walk) => self.translate(&walk.end),
            // The process cannot open the path either. Nothing can be below a device.
            None => Path::new("/dev/null").join(path.file_name().unwrap_or_default()),
        }
    }

    /// Returns the path at which the process sees the directory `dir` of this machine.
    pub(crate) fn name_inside(&self, dir: &Path) -> Option<PathBuf> {
        self.ours.translate(&dir.canonicalize().ok()?, &self.theirs, Path::new("/"))
    }

    /// Returns the files and directories of this machine that are mounted at another path.
    pub(crate) fn volumes(&self) -> Vec<PathBuf> {
        let pairs = self.theirs.points().map(|point| (point, self.translate(point)));
        pairs.filter(|(inside, outside)| inside != outside).map(|(_, outside)| outside).collect()
    }

    /// Returns `true` if the file at `path` on this machine is mounted by itself.
    pub(crate) fn is_mounted(&self, path: &Path) -> bool {
        self.theirs.points().any(|point| self.translate(point) == path)
    }

    /// Translates an absolute path that has no links.
    fn translate(&self, path: &Path) -> PathBuf {
        let outside = self.theirs.translate(path, &self.ours, &self.near);
        outside.unwrap_or_else(|| self.root.join(path.strip_prefix("/").unwrap_or(path)))
    }

    /// Returns `None` for a loop of links.
    fn follow_links(&self, path: &Path) -> Option<PathWalk> {
        let mut walk = PathWalk { end: PathBuf::from("/"), is_shared: true };
        let mut rest = path.to_owned();
        let mut links = 0;
        while links <= LINKS_MAX {
            let mut components = rest.components();
            let Some(component) = components.next() else { return Some(walk) };
            match component {
                Component::ParentDir => _ = walk.end.pop(),
                Component::Normal(_) | Component::RootDir => walk.end.push(component),
                Component::CurDir | Component::Prefix(_) => {}
            }
            rest = components.as_path().to_owned();

            let outside = self.translate(&walk.end);
            walk.is_shared &= outside == walk.end;
            if outside != self.root
                && let Ok(target) = fs::read_link(&outside)
            {
                walk.end.pop();
                rest = target.join(rest);
                links += 1;
            }
        }
        None
    }
}

/// Where a path leads for the process.
struct PathWalk {
    end: PathBuf,
    /// Whether each step means the same on this machine.
    is_shared: bool,
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::symlink;

    use super::*;

    #[test]
    fn no_link_leads_out_of_a_container() {
        let temp = tempfile::tempdir().unwrap();
        let volume = temp.path();
        let theirs = format!(
            "5 4 0:9 / / rw - overlay none rw\n6 5 8:1 {} /vpn rw - ext4 none rw",
            volume.display()
        );
        let view = FileView {
            theirs: MountTable::parse(&theirs).unwrap(),
            ours: MountTable::parse("1 1 8:1 / / rw - ext4 none rw").unwrap(),
            root: "/proc/0/root".into(),
            near: volume.to_owned(),
        };

        for (name, target, expected) in [
            ("relative", "pki", "pki/file"),
            ("absolute", "/vpn/pki", "pki/file"),
            ("chain", "../vpn/absolute/..", "file"),
            ("image", "/etc", "/proc/0/root/etc/file"),
            ("upward", "../../../../etc", "/proc/0/root/etc/file"),
            ("loop", "loop", "/dev/null/file"),
        ] {
            symlink(target, volume.join(name)).unwrap();
            assert_eq!(view.locate(format!("/vpn/{name}/file").as_ref()), volume.join(expected));
        }
        assert_eq!(path_in_container("/proc/0/root/etc".as_ref()), Some("/etc".into()));
        assert_eq!(path_in_container("/proc/self/fd/3".as_ref()), None);
    }
}
