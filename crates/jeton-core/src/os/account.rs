//! Users and groups, as `/etc/passwd` and `/etc/group` have them, and what they can open.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use super::acl::{Acl, ENTER};
use super::input;

/// The user and the groups of a process.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Account {
    pub user: u32,
    pub groups: Vec<u32>,
}

/// Returns the fields of each line of `/etc/passwd` or `/etc/group`.
fn rows(file: &str) -> Vec<Vec<String>> {
    let bytes = input::bytes(Path::new(file), input::LIST_MAX).unwrap_or_default();
    let fields = |line: &str| line.split(':').map(str::to_owned).collect();
    String::from_utf8_lossy(&bytes).lines().map(fields).collect()
}

fn number(row: &[String], field: usize) -> Option<u32> {
    row.get(field)?.parse().ok()
}

fn id_of(file: &str, name: &str) -> Option<u32> {
    number(rows(file).iter().find(|row| row.first().is_some_and(|first| first == name))?, 2)
}

/// Returns the names and ids in `/etc/passwd` or `/etc/group`.
pub fn names_and_ids(file: &str) -> Vec<(String, u32)> {
    rows(file).iter().filter_map(|row| Some((row.first()?.clone(), number(row, 2)?))).collect()
}

impl Account {
    /// Returns a process of root that has changed to `user` and, if there is one, to `group`.
    /// Returns `None` if a name is not in the files, as with a directory service.
    pub fn after_change(user: &str, group: Option<&str>) -> Option<Self> {
        let group = group.map_or(Some(0), |group| id_of("/etc/group", group))?;
        Some(Self { user: id_of("/etc/passwd", user)?, groups: vec![group] })
    }

    /// Returns `user` with all of its groups.
    pub fn with_groups(user: u32) -> Self {
        let users = rows("/etc/passwd");
        let own = users.iter().find(|row| number(row, 2) == Some(user));
        let name = own.and_then(|row| row.first());
        let has_user = |row: &&Vec<String>| {
            row.get(3).zip(name).is_some_and(|(all, name)| all.split(',').any(|one| one == name))
        };
        let groups = rows("/etc/group");
        let listed = groups.iter().filter(has_user).filter_map(|row| number(row, 2));
        Self {
            user,
            groups: own.and_then(|row| number(row, 3)).into_iter().chain(listed).collect(),
        }
    }

    /// Returns the place that keeps this account from the access `bits` to `path`: a directory on
    /// the way, or the file. The directories above `start` are not checked, and neither is a place
    /// that this process cannot look at.
    pub fn obstacle(&self, path: &Path, start: &Path, bits: u16) -> Option<PathBuf> {
        let real = path.canonicalize().ok()?;
        let start = start.canonicalize().ok()?;
        let closed =
            self.closed_directories(real.parent().into_iter().chain(path.parent()), &start);
        closed.into_iter().next().or_else(|| (!self.can_access(&real, bits)).then_some(real))
    }

    /// Returns the directories that this account cannot enter on the way into `targets`, the outermost
    /// first. The directories above the canonical path `start` are not checked.
    pub fn closed_directories<'a>(
        &self,
        targets: impl IntoIterator<Item = &'a Path>,
        start: &Path,
    ) -> Vec<PathBuf> {
        let mut closed = BTreeSet::new();
        for target in targets.into_iter().flat_map(Path::canonicalize) {
            let passed = target.ancestors().filter(|dir| *dir == start || !start.starts_with(dir));
            closed.extend(passed.filter(|dir| !self.can_access(dir, ENTER)).map(Path::to_owned));
        }
        closed.into_iter().collect()
    }

    /// Returns `false` if the mode or the ACL of `path` itself denies this account the access `bits`.
    pub fn can_access(&self, path: &Path, bits: u16) -> bool {
        let Ok(data) = path.metadata() else { return true };
        Acl::read(path, &data).allows(self.user, &self.groups, bits)
    }
}
