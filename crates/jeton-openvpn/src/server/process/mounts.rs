//! The mounts of a process, and where another process finds the same files. Pure.
//!
//! Source: proc_pid_mountinfo(5).

use std::path::{Path, PathBuf};

/// The mounts of one process.
pub(super) struct MountTable(Vec<Mount>);

pub(super) struct Mount {
    id: u64,
    parent: u64,
    device: String,
    /// The mounted file or directory, from the top of its file system.
    source: PathBuf,
    pub(super) point: PathBuf,
    is_overlay: bool,
}

impl Mount {
    fn parse(line: &str) -> Option<Self> {
        let (head, tail) = line.split_once(" - ")?;
        let mut fields = head.split(' ');
        Some(Self {
            id: fields.next()?.parse().ok()?,
            parent: fields.next()?.parse().ok()?,
            device: fields.next()?.to_owned(),
            // A mounted file that an editor has replaced is mounted again at the next start.
            source: unescape(fields.next()?.trim_end_matches("//deleted")),
            point: unescape(fields.next()?),
            is_overlay: tail.split(' ').next()?.contains("overlay"),
        })
    }

    /// Returns `true` for the root of a container, which lasts only as long as the container.
    fn is_image(&self) -> bool {
        self.is_overlay && self.point == Path::new("/")
    }
}

fn unescape(field: &str) -> PathBuf {
    let escapes = [("\\040", " "), ("\\011", "\t"), ("\\012", "\n"), ("\\134", "\\")];
    escapes.iter().fold(field.to_owned(), |text, (code, plain)| text.replace(code, plain)).into()
}

/// Replaces the prefix `from` of `path` by `to`.
fn rebase(path: &Path, from: &Path, to: &Path) -> Option<PathBuf> {
    Some(to.join(path.strip_prefix(from).ok()?).components().collect())
}

impl MountTable {
    /// Returns `None` if the table lacks `/`, as that of a process after `chroot` does.
    pub(super) fn parse(text: &str) -> Option<Self> {
        let table = Self(text.lines().filter_map(Mount::parse).collect());
        table.mount_at(Path::new("/")).is_some().then_some(table)
    }

    pub(super) fn points(&self) -> impl Iterator<Item = &Path> {
        self.0.iter().map(|mount| mount.point.as_path())
    }

    /// Returns the mount that has `path`. A mount hides the earlier mounts below its directory.
    pub(super) fn mount_at(&self, path: &Path) -> Option<&Mount> {
        let mut above: Vec<_> = self.0.iter().filter(|one| path.starts_with(&one.point)).collect();
        above.sort_by_key(|mount| mount.point.as_os_str().len());

        let mut current = *above.first()?;
        while let Some(child) = above.iter().position(|mount| mount.parent == current.id) {
            current = above.remove(child);
        }
        Some(current)
    }

    /// Returns the device of `path`, and its path from the top of that file system.
    fn identify(&self, path: &Path) -> Option<(&str, PathBuf)> {
        let mount = self.mount_at(path)?;
        Some((&mount.device, rebase(path, &mount.point, &mount.source)?))
    }

    /// Returns the path that leads to the same file as `path` with the mounts of `other`. Prefers
    /// `path` itself, and then the path that has most in common with `near`.
    pub(super) fn translate(&self, path: &Path, other: &Self, near: &Path) -> Option<PathBuf> {
        let file = self.identify(path)?;
        let is_same = |candidate: &Path| other.identify(candidate).as_ref() == Some(&file);
        if is_same(path) {
            return Some(path.to_owned());
        }
        if self.mount_at(path)?.is_image() {
            return None;
        }

        let (device, source) = &file;
        let mounts = other.0.iter().rev().filter(|mount| mount.device == *device);
        mounts
            .filter_map(|mount| rebase(source, &mount.source, &mount.point))
            .filter(|candidate| is_same(candidate))
            .max_by_key(|candidate| candidate.iter().zip(near).take_while(|(a, b)| a == b).count())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOST: &str = "\
1 1 8:1 / / rw - ext4 /dev/sda1 rw
2 1 8:2 /@data /srv rw shared:2 - btrfs /dev/sda2 rw
3 1 0:50 / /var/lib/docker/overlay2/a/merged rw - overlay overlay rw
4 1 0:51 / /covered rw - tmpfs none rw";

    const CONTAINER: &str = "\
10 9 0:50 / / rw - overlay overlay rw
11 10 8:1 /old /etc/openvpn/ccd rw - ext4 /dev/sda1 rw
12 10 8:2 /@data/my\\040vpn /etc/openvpn rw - btrfs /dev/sda2 rw
13 12 8:1 /opt/pki /etc/openvpn/pki ro - ext4 /dev/sda1 rw
14 12 8:1 /opt/a.conf//deleted /etc/openvpn/server.conf rw - ext4 /dev/sda1 rw
15 10 0:60 / /tmp rw - tmpfs none rw
16 10 8:1 /covered/log /log rw - ext4 /dev/sda1 rw
17 10 8:1 /run/vpn /run/vpn rw - ext4 /dev/sda1 rw";

    #[test]
    fn finds_the_volumes_of_a_container_and_nothing_else() {
        let host = MountTable::parse(HOST).unwrap();
        let container = MountTable::parse(CONTAINER).unwrap();
        for (inside, outside) in [
            ("/etc/openvpn", Some("/srv/my vpn")),
            ("/etc/openvpn/ccd/mira", Some("/srv/my vpn/ccd/mira")),
            ("/etc/openvpn/pki/crl.pem", Some("/opt/pki/crl.pem")),
            ("/etc/openvpn/server.conf", Some("/opt/a.conf")),
            ("/run/vpn/socket", Some("/run/vpn/socket")),
            ("/etc/passwd", None),
            ("/tmp/socket", None),
            ("/log/status", None),
        ] {
            let found = container.translate(inside.as_ref(), &host, "/".as_ref());
            assert_eq!(found.as_deref().and_then(Path::to_str), outside, "{inside}");
        }
        assert!(MountTable::parse("15 10 0:60 / /tmp rw - tmpfs none rw").is_none());
    }
}
