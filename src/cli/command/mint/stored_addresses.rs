//! What `jeton mint --mail` says about the stored addresses of the users whom it has emailed.

use std::collections::{BTreeMap, HashMap};

use jeton_core::problem::Problem;
use jeton_core::text::mail_address::MailAddress;
use jeton_core::text::shell;
use jeton_core::token::UserName;
use jeton_mail::recipients::Posting;

use crate::cli::terminal::output;

/// Warns of each user whose `stored` address has got none of the `postings`. Returns a remark on the
/// addresses of the others.
pub(super) fn compare(
    postings: &[Posting],
    stored: &HashMap<UserName, MailAddress>,
) -> Option<String> {
    let mut same = BTreeMap::new();
    let mut others = BTreeMap::new();
    for Posting { minted, to, .. } in postings.iter().filter(|posting| posting.is_sent()) {
        let user = &minted.claims.user;
        let Some(stored) = stored.get(user) else { continue };
        if stored.is_same(&to.address) {
            same.insert(user, stored);
        } else {
            others.insert(user, (stored, &to.address));
        }
    }

    others.retain(|user, _| !same.contains_key(user));
    for (user, (stored, to)) in &others {
        let cause = format!("renewal emails for {user} still go to {stored}, not to {to}");
        let remedy = format!(
            "to change that, and revoke the links that went there: {}",
            correction(user, to)
        );
        output::report(&Problem::warning(cause).with_remedy(remedy));
    }

    // The remark follows a sentence about the first row of a table, which may be another user's.
    match Vec::from_iter(same).as_slice() {
        [] => None,
        [(_, only)] if postings.len() == 1 => Some(format!("Renewal emails go to {only}.")),
        [(user, only)] => Some(format!("Renewal emails for {user} go to {only}.")),
        _ if !others.is_empty() => None,
        _ => Some("Renewal emails go to the same addresses.".to_owned()),
    }
}

/// Returns the command that makes `address` the only one of `user`.
pub(super) fn correction(user: &UserName, address: &MailAddress) -> String {
    let email = shell::option("--email", address.as_str());
    format!("jeton user set {email} {}", shell::operand(user.as_str()))
}
