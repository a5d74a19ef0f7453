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

/// The stored address of a user whose links may still work, from before a change of that address.
pub(super) struct FormerAddress {
    user: UserName,
    address: MailAddress,
    /// The number of working links, at least 1; `None` if the service has not listed them.
    links: Option<usize>,
}

impl FormerAddress {
    /// Returns `None` if `user` has no working link or no address. The result serves only a warning,
    /// so a failed request is no error.
    pub(super) fn look_up(user: &UserName, node: &AdminClient) -> Option<Self> {
        let links = working_links(&BTreeSet::from([user]), node, |_| true).ok();
        let links = links.map(|links| links.get(user).map_or(0, Vec::len));
        // Ask for the address only if it is needed: for a new name, the service reads all users.
        if links == Some(0) {
            return None;
        }
        Some(Self { user: user.clone(), address: node.user(user).ok()?.email?, links })
    }

    /// Returns a warning unless the `new` address is the same. The remedy names no id, because jeton
    /// cannot tell where a link went, and one may be in the right mailbox already.
    pub(super) fn warning(&self, new: Option<&MailAddress>) -> Option<Problem> {
        let Self { user, address, links } = self;
        if new.is_some_and(|new| is_same_address(address, new)) {
            return None;
        }
        let links = match *links {
            Some(1) => format!("1 link for {user} still works, and"),
            Some(count) => format!("{} for {user} still work, and", counted(count, "link")),
            None => format!("links for {user} may still work, and"),
        };
        let cause = format!("{links} may have gone to the former address {address}");

        let revoke = format!(
            "the former address was wrong, revoke the links that you sent there. `jeton list {}` \
             shows all that still work",
            shell::option("--user", user.as_str())
        );
        let remedy = match new {
            Some(_) => format!(
                "this includes any link that was already sent to the new address, so keep that \
                 one. If {revoke}"
            ),
            None => format!("if {revoke}"),
        };
        Some(Problem::warning(cause).with_remedy(remedy))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::client::fake_node::{FakeNode, tokens};

    fn former(links: Option<usize>) -> FormerAddress {
        let user = UserName::new("maria").unwrap();
        FormerAddress { user, address: "mario@b".parse().unwrap(), links }
    }

    #[test]
    fn counts_the_links_and_still_warns_if_they_cannot_be_listed() {
        for (count, links) in [
            (Some(1), "1 link for maria still works"),
            (Some(2), "2 links for maria still work"),
            (None, "links for maria may still work"),
        ] {
            let text = former(count).warning(None).unwrap().to_remark();
            for part in [links, "mario@b", "`jeton list --user maria`"] {
                assert!(text.contains(part), "{text}");
            }
        }
    }

    #[test]
    fn asks_for_the_address_unless_the_user_is_known_to_have_no_link() {
        let [alice, other] = ["alice", "other"].map(|name| UserName::new(name).unwrap());
        let list = |tokens| serde_json::json!({ "tokens": tokens, "next": null }).to_string();
        for (links, next_request) in [
            (list(Vec::new()), "/other"),
            (list(tokens()), "/alice"),
            ("no list".to_owned(), "/alice"),
        ] {
            let node = FakeNode::answering([(200, links.as_str()), (404, "{}")]);
            FormerAddress::look_up(&alice, &node.client());
            // This takes the second response if the lookup has left it.
            assert!(node.client().user(&other).is_err());
            let requests = node.requests();
            assert!(requests[1].line().contains(next_request), "{links}: {}", requests[1].line());
        }
    }

    #[test]
    fn says_to_keep_the_link_at_the_new_address_unless_there_is_none() {
        // The last column is `None` for no warning at all.
        for (new, says_keep) in
            [(Some("maria@b"), Some(true)), (None, Some(false)), (Some("Mario@b"), None)]
        {
            let new = new.map(|address| address.parse().unwrap());
            let text = former(Some(1)).warning(new.as_ref()).map(|warning| warning.to_remark());
            assert_eq!(
                text.map(|text| text.contains("new address, so keep")),
                says_keep,
                "{new:?}"
            );
        }
    }
}
