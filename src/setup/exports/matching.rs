//! Decides which user gets which export, so that nobody gets someone else's key. Pure.

use std::collections::BTreeMap;
use std::mem;

use jeton_core::profile::{ExportedProfile, Findings};
use jeton_core::token::UserName;

/// A usable export, and the user whom its certificate or its file name specifies.
pub(super) struct UserExport {
    /// The file's name in messages.
    pub(super) label: String,
    pub(super) user: UserName,
    pub(super) file: ExportedProfile,
    /// Why some clients reject the file, and advice.
    pub(super) findings: Findings,
}

/// The copies from earlier runs; `None` for a file that cannot be read.
pub(super) type StoredExports = BTreeMap<UserName, Option<ExportedProfile>>;

/// How an export relates to the other exports and to the stored copies.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(super) enum ExportMatch {
    NewUser,
    Unchanged,
    /// The user has a different file with the same certificate, or neither file has a certificate.
    Updated,
    /// The user has a file with another certificate, which may belong to another person.
    OtherCertificate,
    /// The export with this label contains the same key.
    SameKeyAs(String),
    /// The export with this label is for the same user, ignoring case.
    SameUserAs(String),
    /// The stored copy of this other user contains the same key.
    KeyOf(UserName),
    /// The name of this stored user differs only in case.
    Resembles(UserName),
}

/// Returns the match of each export, in the same order.
pub(super) fn compare(exports: &[UserExport], stored: &StoredExports) -> Vec<ExportMatch> {
    let new = OwnerIndex::new(
        exports.iter().enumerate().map(|(at, it)| ((at, &it.label), &it.user, Some(&it.file))),
    );
    let old = OwnerIndex::new(stored.iter().map(|(user, file)| (user, user, file.as_ref())));
    let mut matches = Vec::new();
    for (at, UserExport { label, user, file, .. }) in exports.iter().enumerate() {
        matches.push(if let Some((_, other)) = new.other_with_key((at, label), file) {
            ExportMatch::SameKeyAs(other.clone())
        } else if let Some((_, other)) = new.other_with_name((at, label), user) {
            ExportMatch::SameUserAs(other.clone())
        } else if let Some(other) = old.other_with_key(user, file) {
            ExportMatch::KeyOf(other.clone())
        } else {
            match stored.get(user) {
                None => old
                    .other_with_name(user, user)
                    .cloned()
                    .map_or(ExportMatch::NewUser, ExportMatch::Resembles),
                Some(Some(copy)) if is_stored_as(file, copy) => ExportMatch::Unchanged,
                Some(Some(copy)) if copy.fingerprint() == file.fingerprint() => {
                    ExportMatch::Updated
                }
                Some(_) => ExportMatch::OtherCertificate,
            }
        });
    }
    matches
}

/// Returns `false` also for a `copy` that was renamed by hand, and so still needs its assignment.
fn is_stored_as(file: &ExportedProfile, copy: &ExportedProfile) -> bool {
    copy.text() == file.text() && (copy.is_assigned() || !file.is_assigned())
}

/// Gives each of the `exports` whose certificate an earlier run has assigned to that same user.
pub(super) fn follow_assignments(exports: &mut [UserExport], stored: &StoredExports) {
    let mut users = BTreeMap::new();
    for (user, copy) in stored {
        let assigned = copy.as_ref().filter(|copy| copy.is_assigned());
        users.extend(assigned.and_then(ExportedProfile::fingerprint).map(|print| (print, user)));
    }
    for export in exports {
        if let Some(user) = export.file.fingerprint().and_then(|print| users.get(print)) {
            export.user = (*user).clone();
            export.file.assign();
        }
    }
}

/// Returns the other user whose stored copy has the key of `export`.
pub(super) fn holder_of_key(export: &UserExport, stored: &StoredExports) -> Option<UserName> {
    let old = OwnerIndex::new(stored.iter().map(|(user, file)| (user, user, file.as_ref())));
    old.other_with_key(&export.user, &export.file).cloned()
}

/// A file that is left out because another one has the same content.
pub(super) struct DuplicateExport {
    pub(super) label: String,
    /// The user of the file that is taken.
    pub(super) user: UserName,
}

/// Removes the exports that repeat another one, and returns them. Equal files for different users
/// stay, because that is how several users get a file without a certificate.
pub(super) fn remove_duplicates(exports: &mut Vec<UserExport>) -> Vec<DuplicateExport> {
    // The shortest name is the original's: `name.ovpn` before `name (1).ovpn`.
    let mut order: Vec<_> = exports.iter().enumerate().collect();
    order.sort_by_key(|(_, export)| export.label.len());

    let mut originals = BTreeMap::new();
    let mut duplicates = BTreeMap::new();
    for (at, UserExport { label, user, file, .. }) in order {
        let name = without_copy_number(user.as_str());
        if let Some(user) = originals.get(&(name, file.text())) {
            let user = UserName::clone(user);
            duplicates.insert(at, DuplicateExport { label: label.clone(), user });
        } else {
            originals.insert((name, file.text()), user.clone());
        }
    }

    let kept = mem::take(exports).into_iter().enumerate();
    exports.extend(kept.filter(|(at, _)| !duplicates.contains_key(at)).map(|(_, export)| export));
    duplicates.into_values().collect()
}

/// Returns `name` without the `(1)` that a browser appends to a second download.
fn without_copy_number(name: &str) -> &str {
    match name.strip_suffix(')').and_then(|rest| rest.rsplit_once('(')) {
        Some((original, number)) if number.parse::<u8>().is_ok() => original.trim_end(),
        Some(_) | None => name,
    }
}

/// The IDs of files, by their public key and by their user's name in lower case.
struct OwnerIndex<'a, Id> {
    by_key: BTreeMap<&'a [u8], Vec<Id>>,
    by_name: BTreeMap<String, Vec<Id>>,
}

impl<'a, Id: Copy + Eq> OwnerIndex<'a, Id> {
    fn new(files: impl Iterator<Item = (Id, &'a UserName, Option<&'a ExportedProfile>)>) -> Self {
        let mut index = Self { by_key: BTreeMap::new(), by_name: BTreeMap::new() };
        for (id, user, file) in files {
            index.by_name.entry(user.as_str().to_lowercase()).or_default().push(id);
            if let Some(key) = file.and_then(ExportedProfile::public_key) {
                index.by_key.entry(key).or_default().push(id);
            }
        }
        index
    }

    fn other_with_key(&self, own: Id, file: &ExportedProfile) -> Option<Id> {
        self.by_key.get(file.public_key()?)?.iter().copied().find(|id| *id != own)
    }

    fn other_with_name(&self, own: Id, user: &UserName) -> Option<Id> {
        let ids = self.by_name.get(&user.as_str().to_lowercase())?;
        ids.iter().copied().find(|id| *id != own)
    }
}
