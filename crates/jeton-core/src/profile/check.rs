//! Checks all profiles of a source, and decides whose problem each one is.

use std::collections::HashSet;
use std::{iter, slice};

use super::{Finding, Findings, ProfileError, ProfileSource, Subject, file, lint};
use crate::token::{ProfileKind, UnixSeconds, UserName};

/// A stand-in for any other user, because a [`ProfileSource`] answers only questions about a name.
struct OtherUser(UserName);

impl OtherUser {
    /// Returns a user who is none of `users`. Messages show the name, as in "the profile of a new
    /// user".
    fn than(users: &[UserName]) -> Option<Self> {
        let numbered = (2..=users.len() + 1).map(|number| format!("new user {number}"));
        let names = iter::once("a new user".to_owned()).chain(numbered);
        names
            .filter_map(|name| UserName::new(name).ok())
            .find(|name| !users.contains(name))
            .map(Self)
    }
}

/// Loads every user's profiles of all kinds and returns the first problem of each user. A kind that
/// is not available is no problem, and neither is an autologin profile whose key needs a
/// passphrase. What several users' profiles have in common, such as the lines of a template, is
/// returned once.
#[must_use]
pub fn check_all(source: &dyn ProfileSource, now: UnixSeconds) -> Vec<ProfileError> {
    let mut known = HashSet::new();
    let first_problem = |user: &UserName| {
        let mut findings = Findings::default();
        for kind in ProfileKind::ALL {
            match source.load(user, kind, now) {
                Ok(profile) => findings = profile.findings,
                Err(error) if error.is_about_one_kind() => {}
                Err(error) => {
                    let error = attribute_to_user(error, user, source);
                    let is_new = error.is_warning() || known.insert(error.to_string());
                    return is_new.then_some(error);
                }
            }
        }
        // `jeton setup` has shown the advice about an export, whose options are the vendor's choice.
        let is_new = !source.delivers_exports()
            && !findings.0.is_empty()
            && known.insert(findings.to_string());
        is_new.then(|| ProfileError::Limited { user: user.clone(), findings })
    };
    match source.users() {
        Ok(mut users) => {
            if source.serves_any_user() {
                let newcomer = OtherUser::than(&users);
                users.extend(newcomer.map(|OtherUser(name)| name));
            }
            let problems = users.iter().filter_map(first_problem);
            let located = problems.flat_map(|error| attribute_to_template(error, source));
            located.chain(source.warnings(now)).collect()
        }
        Err(error) => vec![error],
    }
}

/// Splits the findings that the template causes off `error`, and gives them the line numbers of that
/// file. Nobody can edit the rendered profile, whose lines have other numbers.
fn attribute_to_template(error: ProfileError, source: &dyn ProfileSource) -> Vec<ProfileError> {
    let (ProfileError::Limited { user, findings }, Some(path)) = (&error, source.template()) else {
        return vec![error];
    };
    let Ok(text) = file::read_options(path) else { return vec![error] };
    let is_among = |one: &Finding, all: &Findings| {
        all.0.iter().any(|other| other.name == one.name && other.rule == one.rule)
    };
    let mut shared = lint(&text, Subject::Template);
    // Rendering drops some lines, and then their findings do not matter.
    shared.0.retain(|finding| is_among(finding, findings));
    let mut own = findings.clone();
    own.0.retain(|finding| !is_among(finding, &shared));

    let mut errors = Vec::new();
    if !shared.0.is_empty() {
        errors.push(ProfileError::LimitedTemplate { path: path.to_owned(), findings: shared });
    }
    if !own.0.is_empty() {
        errors.push(ProfileError::Limited { user: user.clone(), findings: own });
    }
    errors
}

/// Returns `error` as a warning if it is about a file that only the profiles of `user` need.
fn attribute_to_user(
    error: ProfileError,
    user: &UserName,
    source: &dyn ProfileSource,
) -> ProfileError {
    let is_read_for = |user: &UserName, path| {
        ProfileKind::ALL.iter().any(|kind| source.files(user, *kind).contains(path))
    };
    // A file that is read for another user, too, is one that all users share.
    let is_own = error.file().is_some_and(|path| {
        let other = OtherUser::than(slice::from_ref(user));
        is_read_for(user, path) && other.is_some_and(|OtherUser(other)| !is_read_for(&other, path))
    });
    if is_own {
        ProfileError::OfUser { user: user.clone(), source: Box::new(error) }
    } else {
        error
    }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;
    use crate::profile::Directory;

    #[test]
    fn a_damaged_file_is_the_problem_of_its_user_whatever_the_name() {
        for name in ["alice", "-", "a new user", "new user 2"] {
            let root = tempfile::tempdir().unwrap();
            std::fs::write(root.path().join(format!("{name}.ovpn")), b"client\n\xff\n").unwrap();
            let problems = check_all(&Directory::open(root.path()).unwrap(), UnixSeconds::new(0));
            assert_matches!(&problems[..], [ProfileError::OfUser { user, .. }] if user.as_str() == name,
                "{name}: {problems:?}");
        }
    }
}
