//! Finds the links that may be in the wrong mailbox after a user's email address has changed.

use std::collections::{BTreeSet, HashMap};

use jeton_core::problem::Problem;
use jeton_core::text::mail_address::MailAddress;
use jeton_core::text::{counted, shell};
use jeton_core::token::{Nonce, UserName};

use crate::client::query::TokenFilter;
use crate::client::{AdminClient, ClientError};

/// The most users whose links are requested one by one. Each request reads all links.
const SINGLE_REQUESTS_MAX: usize = 16;

/// Returns `true` if the addresses differ at most in case.
pub(super) fn is_same_address(left: &MailAddress, right: &MailAddress) -> bool {
    left.as_str().to_lowercase() == right.as_str().to_lowercase()
}

/// Returns the ids of the recorded links of `users` that still work, as far as each `is_wanted`.
pub(super) fn working_links(
    users: &BTreeSet<&UserName>,
    node: &AdminClient,
    is_wanted: impl Fn(Nonce) -> bool,
) -> Result<HashMap<UserName, Vec<Nonce>>, ClientError> {
    let asked: Vec<_> = if users.len() <= SINGLE_REQUESTS_MAX {
        users.iter().map(|user| Some((*user).clone())).collect()
    } else {
        vec![None]
    };
    let mut found = HashMap::<_, Vec<_>>::new();
    for user in asked {
        for page in node.tokens(&TokenFilter { user, ..TokenFilter::default() }) {
            for link in page?.tokens {
                if users.contains(&link.user) && is_wanted(link.id) {
                    found.entry(link.user).or_default().push(link.id);
                }
            }
        }
    }
    Ok(found)
}

/// Returns a warning if the `former` address of `user` is replaced or removed while links still work.
pub(super) fn check_replaced(
    user: &UserName,
    former: &MailAddress,
    new: Option<&MailAddress>,
    node: &AdminClient,
) -> Option<Problem> {
    if new.is_some_and(|new| is_same_address(former, new)) {
        return None;
    }
    let links = working_links(&BTreeSet::from([user]), node, |_| true).ok();
    replaced_warning(user, former, links.map(|links| links.get(user).map_or(0, Vec::len)))
}

/// `count` is `None` if the service has not listed the links. The remedy names no id, because jeton
/// cannot tell where a link went, and one may be in the right mailbox already.
fn replaced_warning(
    user: &UserName,
    former: &MailAddress,
    count: Option<usize>,
) -> Option<Problem> {
    let links = match count {
        Some(0) => return None,
        Some(1) => format!("1 link for {user} still works, and"),
        Some(count) => format!("{} for {user} still work, and", counted(count, "link")),
        None => format!("links for {user} may still work, and"),
    };
    let cause = format!("{links} may have gone to the former address {former}");
    Some(Problem::warning(cause).with_remedy(format!(
        "if that address was wrong, find the links that went there with `jeton list {}`, and revoke \
         them",
        shell::option("--user", user.as_str())
    )))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn counts_the_links_and_still_warns_if_they_cannot_be_listed() {
        let (user, former) = (UserName::new("maria").unwrap(), "mario@b".parse().unwrap());
        assert_eq!(replaced_warning(&user, &former, Some(0)), None);
        for (count, links) in [
            (Some(1), "1 link for maria still works"),
            (Some(2), "2 links for maria still work"),
            (None, "links for maria may still work"),
        ] {
            let text = replaced_warning(&user, &former, count).unwrap().to_remark();
            for part in [links, "mario@b", "`jeton list --user maria`"] {
                assert!(text.contains(part), "{text}");
            }
        }
    }
}
