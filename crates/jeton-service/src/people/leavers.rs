//! Finds the users whom a list of leavers names. Pure.
//!
//! As in a staff list, letter case does not matter. Any other difference may be another person.

use std::collections::{BTreeMap, BTreeSet};

use jeton_core::token::UserName;
use serde::Serialize;

use crate::api::users::UserInfo;
use crate::names::{NameIndex, in_any_case};

/// A name to block.
#[derive(Debug, Serialize)]
pub struct PlannedBlock {
    pub user: UserName,
    /// Whether a user has this name.
    pub known: bool,
    /// The number of the user's devices that can connect.
    pub devices: usize,
    /// If no user has this name: a user with a related one, who keeps access.
    pub did_you_mean: Option<UserName>,
}

/// Returns each user whom `names` mean once, in their order. An unknown name is blocked as it is,
/// because it may have a link that was minted offline.
pub fn plan(names: &[UserName], users: &[UserInfo]) -> Vec<PlannedBlock> {
    let by_name: BTreeMap<_, _> = users.iter().map(|info| (&info.user, info)).collect();
    let index = NameIndex::new(users.iter().map(|info| (&info.user, info.email.as_ref())));
    let mut planned = BTreeSet::new();
    let mut meant: Vec<_> = names.iter().map(|name| user_named(name, &index)).collect();
    meant.retain(|user| planned.insert(*user));

    let keeps_access = |user: &&UserName| {
        !planned.contains(user) && by_name.get(user).is_some_and(|info| !info.blocked)
    };
    let block = |user: &UserName| {
        let info = by_name.get(user);
        let related = index.namesakes(user.as_str()).find(keeps_access);
        PlannedBlock {
            user: user.clone(),
            known: info.is_some(),
            devices: info.map_or(0, |info| info.devices),
            did_you_mean: related.filter(|_| info.is_none()).cloned(),
        }
    };
    meant.into_iter().map(block).collect()
}

/// Returns the only user who has `name` in any letter case, or else `name`.
fn user_named<'a>(name: &'a UserName, index: &'a NameIndex) -> &'a UserName {
    let mut fitting = index.find(name.as_str());
    fitting.retain(|one| in_any_case(one.user) == in_any_case(name));
    if let [only] = fitting.as_slice() { only.user } else { name }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::people::tests::user;

    #[test]
    fn ignores_letter_case_unless_it_fits_several_users() {
        let users = ["mira", "lars", "Lars"].map(|name| {
            let info = json!({ "user": name, "autologin": false, "profile": true });
            serde_json::from_value(info).unwrap()
        });
        for (names, expected) in [
            ("MIRA mira", "mira"),
            ("Lars", "Lars"),
            ("LARS", "LARS?Lars"),
            ("new", "new?"),
            ("mira@corp.test", "mira@corp.test?mira"),
            ("mira@corp.test mira", "mira@corp.test? mira"),
        ] {
            let plan = plan(&Vec::from_iter(names.split(' ').map(user)), &users);
            let shown = plan.iter().map(|block| {
                let other = block.did_you_mean.as_ref().map_or("", UserName::as_str);
                format!("{}{}{other}", block.user, if block.known { "" } else { "?" })
            });
            assert_eq!(Vec::from_iter(shown).join(" "), expected);
        }
    }
}
