//! What `jeton mint --mail` says about the stored addresses of the users whom it has emailed.

use std::collections::{BTreeSet, HashMap};

use jeton_core::problem::Problem;
use jeton_core::text::mail_address::MailAddress;
use jeton_core::text::{counted, shell};
use jeton_core::token::{Nonce, Token, UserName};
use jeton_service::api::tokens::RecordedToken;

use crate::cli::address_change::{is_same_address, working_links};
use crate::cli::terminal::output;
use crate::client::AdminClient;

/// The most ids in a command that a hint spells out.
const IDS_MAX: usize = 5;

/// A link that went to another address than its user's stored one.
struct OtherAddress<'a> {
    user: &'a UserName,
    stored: &'a MailAddress,
    to: &'a MailAddress,
}

/// Warns of each of `tokens` that went to another of `addresses` than the stored one. Returns a remark
/// on the addresses of the other links.
pub(super) fn compare(
    tokens: &[Token],
    addresses: &[MailAddress],
    has_several_orders: bool,
    answers: &[RecordedToken],
    node: &AdminClient,
) -> Option<String> {
    let ids = tokens.iter().map(|token| token.id().nonce);
    let mailed_to: HashMap<_, _> = ids.zip(addresses).collect();
    let mut stored_as_mailed = BTreeSet::new();
    let mut others = Vec::new();
    for RecordedToken { id, user, stored_email, .. } in answers {
        let (Some(stored), Some(to)) = (stored_email, mailed_to.get(id)) else { continue };
        if is_same_address(stored, to) {
            stored_as_mailed.insert((user, stored.as_str()));
        } else {
            others.push(OtherAddress { user, stored, to });
        }
    }

    let users = others.iter().map(|other| other.user).collect();
    // `tokens` includes the links that an earlier run has sent to the table's present rows. That run's
    // link for a row which was corrected since is in the same batch, but is not among them.
    let mut earlier = working_links(&users, node, |id| !mailed_to.contains_key(&id)).ok();
    let has_other_addresses = !others.is_empty();
    for other in others {
        output::report(&other.warning());
        let ids = earlier.as_mut().map(|earlier| earlier.remove(other.user).unwrap_or_default());
        if let Some(warning) = earlier_links_warning(other.user, ids.as_deref()) {
            output::report(&warning);
        }
    }

    // The remark follows a sentence about the first row of a table, which may be another user's.
    match Vec::from_iter(stored_as_mailed).as_slice() {
        [] => None,
        [(_, only)] if !has_several_orders => Some(format!("Renewal emails go to {only}.")),
        [(user, only)] => Some(format!("Renewal emails for {user} go to {only}.")),
        _ if has_other_addresses => None,
        _ => Some("Renewal emails go to the same addresses.".to_owned()),
    }
}

impl OtherAddress<'_> {
    fn warning(&self) -> Problem {
        let Self { user, stored, to } = self;
        let cause = format!("renewal emails for {user} still go to {stored}, not to {to}");
        Problem::warning(cause).with_remedy(format!(
            "to change that: jeton user set {} {}",
            shell::option("--email", to.as_str()),
            shell::operand(user.as_str())
        ))
    }
}

/// Returns a warning about the earlier links of `user`, which may be in the wrong mailbox. `ids` is
/// `None` if the service has not listed them.
fn earlier_links_warning(user: &UserName, ids: Option<&[Nonce]>) -> Option<Problem> {
    let cause = match ids {
        Some([]) => return None,
        Some([_]) => format!("an earlier link for {user} still works"),
        Some(ids) => format!("{} for {user} still work", counted(ids.len(), "earlier link")),
        None => format!("earlier links for {user} may still work"),
    };
    let remedy = match ids.filter(|ids| ids.len() <= IDS_MAX) {
        Some(ids) => {
            let ids = ids.iter().map(ToString::to_string).collect::<Vec<_>>().join(" ");
            format!("if the earlier address was wrong: jeton revoke {ids}")
        }
        None => format!(
            "if the earlier address was wrong, find their ids with `jeton list {}`, and run `jeton \
             revoke ID`",
            shell::option("--user", user.as_str())
        ),
    };
    Some(Problem::warning(cause).with_remedy(remedy))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn spells_out_a_few_ids_and_otherwise_says_where_to_find_them() {
        let (user, ids) = (UserName::new("maria").unwrap(), [Nonce([0; 16]); IDS_MAX + 1]);
        assert_eq!(earlier_links_warning(&user, Some(&[])), None);
        for (ids, cause, remedy) in [
            (Some(&ids[..1]), "an earlier link", format!("jeton revoke {}", ids[0])),
            (Some(&ids[..2]), "2 earlier links", format!("jeton revoke {0} {0}", ids[0])),
            (Some(&ids[..]), "6 earlier links", "jeton list --user maria".to_owned()),
            (None, "may still work", "jeton list --user maria".to_owned()),
        ] {
            let text = earlier_links_warning(&user, ids).unwrap().to_remark();
            assert!(text.contains(cause) && text.contains(&remedy), "{text}");
        }
    }
}
