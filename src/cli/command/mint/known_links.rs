//! The links that the users of a table have already, and where they were emailed.

use std::collections::{BTreeSet, HashMap, HashSet};

use jeton_core::failure::Failure;
use jeton_core::text::counted;
use jeton_core::text::mail_address::MailAddress;
use jeton_core::token::{Nonce, UserName};
use jeton_ledger::{EmailOutcome, StateFilter, TokenState};
use jeton_service::api::tokens::TokenInfo;
use jeton_service::tables::orders_csv::Orders;

use super::service::{MintService, SINGLE_QUESTIONS_MAX};
use crate::client::query::TokenFilter;
use crate::client::{AdminClient, ClientError};

/// What the service has recorded about the users of a table.
#[derive(Default)]
pub(super) struct KnownLinks {
    links: HashMap<UserName, HashMap<Nonce, TokenInfo>>,
    /// The users whom the table lists with each [mailbox](MailAddress::mailbox).
    table: HashMap<String, HashSet<UserName>>,
}

impl KnownLinks {
    pub(super) fn fetch(orders: &Orders<'_>, node: &AdminClient) -> Result<Self, ClientError> {
        let mut known = Self::default();
        for (user, address) in orders.addresses() {
            known.table.entry(address.mailbox()).or_default().insert(user);
        }

        let users = users_of(orders);
        // Each request reads all links, so ask only once for a long table.
        let asked = if users.len() <= SINGLE_QUESTIONS_MAX {
            users.iter().cloned().map(Some).collect()
        } else {
            vec![None]
        };
        for user in asked {
            let filter = TokenFilter { user, state: StateFilter::All, ..TokenFilter::default() };
            for page in node.tokens(&filter) {
                for link in page?.tokens.into_iter().filter(|link| users.contains(&link.user)) {
                    known.links.entry(link.user.clone()).or_default().insert(link.id, link);
                }
            }
        }
        Ok(known)
    }

    fn of(&self, user: &UserName) -> impl Iterator<Item = &TokenInfo> {
        self.links.get(user).into_iter().flat_map(HashMap::values)
    }

    /// Returns `true` if the service knows that the email of this link was sent.
    pub(super) fn is_sent(&self, user: &UserName, id: Nonce) -> bool {
        self.find(user, id).and_then(outcome) == Some(EmailOutcome::Sent)
    }

    pub(super) fn is_revoked(&self, user: &UserName, id: Nonce) -> bool {
        self.find(user, id).is_some_and(|link| link.state == TokenState::Revoked)
    }

    fn find(&self, user: &UserName, id: Nonce) -> Option<&TokenInfo> {
        self.links.get(user)?.get(&id)
    }

    /// Returns the addresses that may have a link of `user`, and that the table no longer contains.
    pub(super) fn wrong_addresses(&self, user: &UserName) -> Vec<MailAddress> {
        let addresses = self.of(user).filter_map(recipient).map(|to| (to.mailbox(), to));
        let wrong: HashMap<_, _> =
            addresses.filter(|(key, _)| !self.table.contains_key(key)).collect();
        wrong.into_values().cloned().collect()
    }

    /// Returns `true` if a link of `user` works, and went to one of those addresses.
    pub(super) fn has_misdirected_link(&self, user: &UserName) -> bool {
        self.of(user).any(|link| link.refusal.is_none() && self.is_misdirected(link))
    }

    fn is_misdirected(&self, link: &TokenInfo) -> bool {
        let is_listed = |to: &MailAddress| self.table.contains_key(&to.mailbox());
        !self.table.is_empty() && recipient(link).is_some_and(|to| !is_listed(to))
    }

    /// Returns an address that has a working or used link of `user`, and that the table now contains
    /// only for others. That is either a shared mailbox, or two rows that were mixed up.
    pub(super) fn address_of_others(&self, user: &UserName) -> Option<&MailAddress> {
        let links = self.of(user).filter(|link| link.refusal.is_none() || link.used > 0);
        links
            .filter_map(recipient)
            .find(|to| self.table.get(&to.mailbox()).is_some_and(|users| !users.contains(user)))
    }

    /// Returns `true` if links of `user` were used, but only at addresses that the table has lost. The
    /// user's devices may then be a stranger's.
    fn is_used_only_elsewhere(&self, user: &UserName) -> bool {
        let mut used = self.of(user).filter(|link| link.used > 0).peekable();
        used.peek().is_some() && used.all(|link| self.is_misdirected(link))
    }

    /// Returns `true` if a link of `user` works, and nothing suggests that it has missed them.
    fn has_working_link(&self, user: &UserName) -> bool {
        self.of(user).any(|link| {
            link.refusal.is_none()
                && outcome(link).is_none_or(|outcome| outcome == EmailOutcome::Sent)
                && !self.is_misdirected(link)
        })
    }
}

/// Drops the orders of the users who have a working device or link.
pub(super) fn keep_without_device(
    orders: &mut Orders<'_>,
    service: Option<&MintService>,
) -> Result<(), Failure> {
    let Some(service) = service else {
        return Err(Failure::say(
            "--without-device needs the running service, which knows the devices",
            "run this on the service's host without --offline, or give --record --node URL; nothing \
             was minted",
        ));
    };
    let node = service.recorder.node();
    let known = KnownLinks::fetch(orders, node)?;
    let with_device = node.users()?.users.into_iter().filter(|info| info.devices > 0);
    let with_device: HashSet<_> = with_device.map(|info| info.user).collect();

    let mut served = users_of(orders);
    served.retain(|user| {
        known.has_working_link(user)
            || (with_device.contains(user) && !known.is_used_only_elsewhere(user))
    });
    if !served.is_empty() {
        let users = counted(served.len(), "user");
        orders.remarks.push(format!("Skipped {users} with a working device or link."));
    }
    orders.last_days.retain(|user, _| !served.contains(user));
    orders.leave_out(served);
    Ok(())
}

fn users_of(orders: &Orders<'_>) -> BTreeSet<UserName> {
    orders.rows().flatten().map(|row| row.order.user.into()).collect()
}

fn outcome(link: &TokenInfo) -> Option<EmailOutcome> {
    Some(link.email.as_ref()?.outcome)
}

/// Returns the address that may have `link`.
fn recipient(link: &TokenInfo) -> Option<&MailAddress> {
    link.email.as_ref().filter(|email| email.outcome != EmailOutcome::Failed)?.to.as_ref()
}
