//! Who may read, write or enter a file: its mode together with its access control list (acl(5)).

use std::fs::Metadata;
use std::io;
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;

use rustix::fs::getxattr;

pub const READ: u16 = 4;
pub const WRITE: u16 = 2;
pub const ENTER: u16 = 1;

const ATTRIBUTE: &str = "system.posix_acl_access";

/// The ACL that new files in a directory inherit.
#[cfg(feature = "program")]
const DEFAULT: &str = "system.posix_acl_default";

/// The most bytes of an extended attribute (xattr(7)).
pub(super) const ATTRIBUTE_LEN_MAX: usize = 64 * 1024;

// Source: Linux, `include/uapi/linux/posix_acl.h` and `posix_acl_xattr.h`.
const OWNER: u16 = 0x01;
const USER: u16 = 0x02;
const OWNING_GROUP: u16 = 0x04;
const GROUP: u16 = 0x08;
const MASK: u16 = 0x10;
const OTHERS: u16 = 0x20;
const NO_ID: u32 = u32::MAX;

#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
struct AclEntry {
    tag: u16,
    id: u32,
    bits: u16,
}

#[cfg(feature = "program")]
impl AclEntry {
    fn is_for(&self, user: u32) -> bool {
        self.tag == USER && self.id == user
    }

    fn is_named(&self) -> bool {
        matches!(self.tag, USER | GROUP)
    }

    fn is_under_mask(&self) -> bool {
        self.is_named() || self.tag == OWNING_GROUP
    }
}

/// The permissions of a file or directory.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Acl {
    owner: u32,
    group: u32,
    entries: Vec<AclEntry>,
}

/// The user or group that an entry applies to.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum Grantee {
    User(u32),
    Group(u32),
    Others,
}

/// Gives `to` the ACL of `from`. If `from` has none, `to` loses the ACL that it has inherited.
#[cfg(feature = "program")]
pub(super) fn copy(from: &std::fs::File, to: &std::fs::File) -> io::Result<()> {
    use rustix::fs::{XattrFlags, fgetxattr, fremovexattr, fsetxattr};
    let mut acl = vec![0; ATTRIBUTE_LEN_MAX];
    if let Ok(len) = fgetxattr(from, ATTRIBUTE, acl.as_mut_slice()) {
        acl.truncate(len);
        return Ok(fsetxattr(to, ATTRIBUTE, &acl, XattrFlags::empty())?);
    }
    // This fails if `to` has no ACL.
    let _ = fremovexattr(to, ATTRIBUTE);
    Ok(())
}

/// Returns `true` if `user` has no access to what is created in `dir`.
#[cfg(feature = "program")]
pub fn denies_new_entries(dir: &Path, user: u32) -> bool {
    let denial = AclEntry { tag: USER, id: user, bits: 0 };
    read(dir, DEFAULT).is_ok_and(|entries| entries.contains(&denial))
}

impl Acl {
    /// Reads the permissions of `path`, whose metadata are `data`.
    pub fn read(path: &Path, data: &Metadata) -> Self {
        let from_mode = |tag, shift: u32| {
            let bits = u16::try_from((data.mode() >> shift) & 7).unwrap_or_default();
            AclEntry { tag, id: NO_ID, bits }
        };
        let entries = read(path, ATTRIBUTE).unwrap_or_else(|_| {
            vec![from_mode(OWNER, 6), from_mode(OWNING_GROUP, 3), from_mode(OTHERS, 0)]
        });
        Self { owner: data.uid(), group: data.gid(), entries }
    }

    fn bits(&self, tag: u16) -> Option<u16> {
        self.entries.iter().find(|entry| entry.tag == tag).map(|entry| entry.bits)
    }

    /// Returns each entry but the owner's, with the access that the mask leaves of it.
    fn effective(&self) -> impl Iterator<Item = (Grantee, u16)> {
        let mask = self.bits(MASK).unwrap_or(7);
        self.entries.iter().filter_map(move |entry| match entry.tag {
            // Linux does not look at an ACL whose mask is empty.
            USER | GROUP if mask == 0 => None,
            USER => Some((Grantee::User(entry.id), entry.bits & mask)),
            OWNING_GROUP => Some((Grantee::Group(self.group), entry.bits & mask)),
            GROUP => Some((Grantee::Group(entry.id), entry.bits & mask)),
            OTHERS => Some((Grantee::Others, entry.bits)),
            _ => None,
        })
    }

    /// Returns the grantees, besides the owner, who have any of the access `bits`.
    pub(crate) fn holders(&self, bits: u16) -> impl Iterator<Item = Grantee> {
        self.effective().filter(move |(_, has)| has & bits != 0).map(|(grantee, _)| grantee)
    }
}

#[cfg(feature = "program")]
impl Acl {
    /// Returns `true` if a process of `user` with `groups` has all of the access `bits`.
    pub fn allows(&self, user: u32, groups: &[u32], bits: u16) -> bool {
        let has = |granted: u16| granted & bits == bits;
        if user == 0 || user == self.owner {
            return user == 0 || self.bits(OWNER).is_some_and(has);
        }
        if let Some((_, own)) = self.effective().find(|(who, _)| *who == Grantee::User(user)) {
            return has(own);
        }
        let is_member = |who: Grantee| groups.iter().any(|group| who == Grantee::Group(*group));
        let mut memberships = self.effective().filter(|(who, _)| is_member(*who)).peekable();
        if memberships.peek().is_none() {
            return self.bits(OTHERS).is_some_and(has);
        }
        memberships.any(|(_, granted)| has(granted))
    }

    /// Returns the access that an entry of its own gives `user`.
    pub fn entry_of(&self, user: u32) -> Option<u16> {
        self.effective().find(|(who, _)| *who == Grantee::User(user)).map(|(_, bits)| bits)
    }

    /// Returns the entry of `user` before the mask limits it.
    pub fn stored_entry(&self, user: u32) -> Option<u16> {
        self.entries.iter().find(|entry| entry.is_for(user)).map(|entry| entry.bits)
    }

    /// Returns `true` if the mask, which `chmod` sets, takes access away from the entry of `user`.
    pub fn is_masked(&self, user: u32) -> bool {
        self.stored_entry(user).unwrap_or_default() != self.entry_of(user).unwrap_or_default()
    }

    /// Returns `true` if the file system of `path` has ACLs.
    pub fn is_supported(path: &Path) -> bool {
        getxattr(path, ATTRIBUTE, &mut [0_u8; 0][..]) != Err(rustix::io::Errno::OPNOTSUPP)
    }

    /// Gives `user` exactly the access `bits` to `path`. All others keep the access that they have.
    pub fn set(&self, path: &Path, user: u32, bits: u16) -> io::Result<()> {
        write(path, ATTRIBUTE, &with_user(&self.entries, user, bits))
    }

    /// Denies `user` what is created in the directory `path` from now on.
    pub fn deny_new_entries(&self, path: &Path, user: u32) -> io::Result<()> {
        let old = read(path, DEFAULT).unwrap_or_else(|_| {
            // A default ACL takes the place of the umask.
            let base = [(OWNER, 7), (OWNING_GROUP, READ | ENTER), (OTHERS, READ | ENTER)];
            let limited = |(tag, most): (u16, u16)| AclEntry {
                tag,
                id: NO_ID,
                bits: self.bits(tag).unwrap_or_default() & most,
            };
            base.map(limited).into()
        });
        write(path, DEFAULT, &with_user(&old, user, 0))
    }

    /// Undoes [`Self::set`] and [`Self::deny_new_entries`] for `user`.
    pub fn remove(&self, path: &Path, user: u32) -> io::Result<()> {
        write(path, ATTRIBUTE, &without_user(&self.entries, user))?;
        if !denies_new_entries(path, user) {
            return Ok(());
        }

        let default = without_user(&read(path, DEFAULT)?, user);
        if default.iter().any(AclEntry::is_named) {
            return write(path, DEFAULT, &default);
        }
        Ok(rustix::fs::removexattr(path, DEFAULT)?)
    }
}

/// Returns `entries` with an entry for `user`. The mask shows in the mode, so it grows only by `bits`.
#[cfg(feature = "program")]
fn with_user(entries: &[AclEntry], user: u32, bits: u16) -> Vec<AclEntry> {
    let (mut new, old_mask) = unmasked(entries, user);
    let mask = old_mask | bits;
    new.push(AclEntry { tag: USER, id: user, bits });
    // Linux ignores an ACL whose mask is empty.
    new.push(AclEntry { tag: MASK, id: NO_ID, bits: if mask == 0 { READ } else { mask } });
    new.sort_unstable();
    new
}

/// Returns `entries` without the entry for `user`. Linux stores the result as a plain mode if it
/// names no other user or group.
#[cfg(feature = "program")]
fn without_user(entries: &[AclEntry], user: u32) -> Vec<AclEntry> {
    let (mut new, mask) = unmasked(entries, user);
    if new.iter().any(AclEntry::is_named) {
        new.push(AclEntry { tag: MASK, id: NO_ID, bits: mask });
        new.sort_unstable();
    }
    new
}

/// Returns the entries of everyone but `user`, and the mask apart from them. Each entry has only the
/// access that the mask allows, so that a wider mask revives nothing.
#[cfg(feature = "program")]
fn unmasked(entries: &[AclEntry], user: u32) -> (Vec<AclEntry>, u16) {
    let bits = |tag| entries.iter().find(|entry| entry.tag == tag).map(|entry| entry.bits);
    let mask = bits(MASK).or_else(|| bits(OWNING_GROUP)).unwrap_or_default();

    let mut others = entries.to_vec();
    others.retain(|entry| entry.tag != MASK && !entry.is_for(user));
    for entry in others.iter_mut().filter(|entry| entry.is_under_mask()) {
        entry.bits &= mask;
    }
    (others, mask)
}

fn read(path: &Path, attribute: &str) -> io::Result<Vec<AclEntry>> {
    let mut bytes = vec![0_u8; ATTRIBUTE_LEN_MAX];
    let len = getxattr(path, attribute, bytes.as_mut_slice())?;
    // The version comes first.
    let (entries, _) = bytes.get(4..len).unwrap_or_default().as_chunks::<8>();
    let entry = |&[a, b, c, d, e, f, g, h]: &[u8; 8]| AclEntry {
        tag: u16::from_le_bytes([a, b]),
        bits: u16::from_le_bytes([c, d]),
        id: u32::from_le_bytes([e, f, g, h]),
    };
    Ok(entries.iter().map(entry).collect())
}

#[cfg(feature = "program")]
fn write(path: &Path, attribute: &str, entries: &[AclEntry]) -> io::Result<()> {
    let mut bytes = 2_u32.to_le_bytes().to_vec();
    for entry in entries {
        bytes.extend(entry.tag.to_le_bytes());
        bytes.extend(entry.bits.to_le_bytes());
        bytes.extend(entry.id.to_le_bytes());
    }
    Ok(rustix::fs::setxattr(path, attribute, &bytes, rustix::fs::XattrFlags::empty())?)
}

#[cfg(all(test, feature = "program"))]
mod tests {
    use std::fs::{Permissions, set_permissions};
    use std::os::unix::fs::PermissionsExt as _;

    use super::*;

    #[test]
    fn a_denial_keeps_the_mode_and_removing_an_entry_restores_it() {
        let cases = [(0o644, 0, 0o644), (0o777, 0, 0o777), (0o600, READ, 0o640)];
        for (before, bits, with_entry) in cases {
            let file = tempfile::NamedTempFile::new().unwrap();
            let acl = || Acl::read(file.path(), &file.path().metadata().unwrap());
            set_permissions(file.path(), Permissions::from_mode(before)).unwrap();
            let original = acl();

            acl().set(file.path(), 70_001, bits).unwrap();
            assert_eq!(file.path().metadata().unwrap().mode() & 0o777, with_entry);
            acl().remove(file.path(), 70_001).unwrap();
            assert_eq!(acl(), original);
        }
    }

    #[test]
    fn an_entry_changes_the_access_of_one_user_only() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let acl = || Acl::read(file.path(), &file.path().metadata().unwrap());
        let readers = || [70_001, 70_002].map(|user| acl().allows(user, &[], READ));
        let mode = |mode| set_permissions(file.path(), Permissions::from_mode(mode)).unwrap();
        acl().set(file.path(), 70_001, READ).unwrap();
        assert_eq!(readers(), [true, false]);
        assert_eq!(acl().holders(READ).collect::<Vec<_>>(), [Grantee::User(70_001)]);
        assert!(!acl().is_masked(70_001));
        mode(0o600);
        assert!(acl().is_masked(70_001) && !acl().is_masked(70_002));
        assert_eq!(readers(), [false, false]);
        acl().set(file.path(), 70_002, READ).unwrap();
        assert_eq!(readers(), [false, true]);
        mode(0o604);
        acl().set(file.path(), 70_002, 0).unwrap();
        assert!(!acl().allows(70_002, &[], READ) && acl().allows(70_003, &[], READ));
    }
}
