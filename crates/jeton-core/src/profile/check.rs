//! Checks all profiles of a source, and decides whose problem each one is.

use std::collections::HashSet;

use super::{Findings, ProfileError, ProfileSource};
use crate::token::{ProfileKind, UnixSeconds, UserName};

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
                // Messages show this name, as in "the profile of a new user".
                users.extend(UserName::new("a new user"));
            }
            users.iter().filter_map(first_problem).chain(source.warnings(now)).collect()
        }
        Err(error) => vec![error],
    }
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
    // The files of a user without a profile are those that all users share.
    let is_own = error.file().is_some_and(|path| {
        is_read_for(user, path) && UserName::new("-").is_ok_and(|other| !is_read_for(&other, path))
    });
    if is_own {
        ProfileError::OfUser { user: user.clone(), source: Box::new(error) }
    } else {
        error
    }
}
