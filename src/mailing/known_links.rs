//! The addresses and links that the users of a run have already.

use std::collections::{BTreeSet, HashMap};

use jeton_access::people::address_correction::AddressCorrection;
use jeton_api::json::tokens::TokenInfo;
use jeton_api::json::users::UserInfo;
use jeton_core::failure::Failure;
use jeton_core::text::counted;
use jeton_core::text::mail_address::MailAddress;
use jeton_core::token::{Nonce, UserName};
use jeton_ledger::{EmailOutcome, StateFilter};
use jeton_tables::orders_csv::Orders;

use crate::client::query::{SINGLE_QUESTIONS_MAX, TokenFilter};
use crate::client::{AdminClient, ClientError};

/// What the service has recorded about some users.
#[derive(Default)]
pub(crate) struct KnownLinks {
    pub(super) users: HashMap<UserName, UserInfo>,
    pub(super) links: HashMap<UserName, HashMap<Nonce, TokenInfo>>,
}

/// The addresses that a table has for each user, in any row.
pub(super) type ListedAddresses = HashMap<UserName, AddressCorrection>;

impl KnownLinks {
    pub(crate) fn fetch(
        users: &BTreeSet<UserName>,
        node: &AdminClient,
    ) -> Result<Self, ClientError> {
        // Each request reads all links, so ask only once for a long table.
        let asked = if users.len() <= SINGLE_QUESTIONS_MAX {
            users.iter().cloned().map(Some).collect()
        } else {
            vec![None]
        };

        let mut known = Self::default();
        for user in asked {
            let infos = node.users_with_addresses(user.as_ref())?.users;
            known.users.extend(infos.into_iter().map(|info| (info.user.clone(), info)));
            let filter = TokenFilter { user, state: StateFilter::All, ..TokenFilter::default() };
            for page in node.tokens(&filter) {
                for link in page?.tokens.into_iter().filter(|link| users.contains(&link.user)) {
                    known.links.entry(link.user.clone()).or_default().insert(link.id, link);
                }
            }
        }
        Ok(known)
    }

    pub(super) fn of(&self, user: &UserName) -> impl Iterator<Item = &TokenInfo> {
        self.links.get(user).into_iter().flat_map(HashMap::values)
    }

    pub(super) fn find(&self, user: &UserName, id: Nonce) -> Option<&TokenInfo> {
        self.links.get(user)?.get(&id)
    }

    pub(super) fn stored_address(&self, user: &UserName) -> Option<&MailAddress> {
        self.users.get(user)?.email.as_ref()
    }

    pub(super) fn has_device(&self, user: &UserName) -> bool {
        self.users.get(user).is_some_and(|info| info.devices > 0)
    }

    /// Returns `true` if `user` has a working link or device, and nothing suggests that a link has
    /// missed them.
    fn is_served(&self, user: &UserName, listed: Option<&AddressCorrection>) -> bool {
        let is_misdirected =
            |link: &TokenInfo| listed.is_some_and(|it| wrong_recipient(link, it).is_some());
        let working = Vec::from_iter(self.of(user).filter(|link| link.refusal.is_none()));
        if working.iter().any(|link| is_misdirected(link)) {
            return false;
        }

        let has_link = working.iter().any(|link| {
            link.email.as_ref().is_none_or(|email| email.outcome == EmailOutcome::Sent)
        });
        // If only misdirected links were used, the user's devices may be a stranger's.
        let mut used = self.of(user).filter(|link| link.used > 0).peekable();
        let is_used_only_elsewhere = used.peek().is_some() && used.all(is_misdirected);
        has_link || (self.has_device(user) && !is_used_only_elsewhere)
    }
}

/// Returns the address that `link` went to, if `correction` finds the link misdirected.
pub(super) fn wrong_recipient<'a>(
    link: &'a TokenInfo,
    correction: &AddressCorrection,
) -> Option<&'a MailAddress> {
    let email = link.email.as_ref()?;
    email.to.as_ref().filter(|to| correction.is_misdirected(to, email.outcome))
}

pub(super) fn listed_addresses(
    rows: impl IntoIterator<Item = (UserName, MailAddress)>,
) -> ListedAddresses {
    let mut by_user = HashMap::<_, Vec<_>>::new();
    for (user, address) in rows {
        by_user.entry(user).or_default().push(address);
    }
    by_user.into_iter().map(|(user, right)| (user, AddressCorrection::to(&right))).collect()
}

/// Drops the orders of the users who have a working device or link.
pub(crate) fn keep_without_device(
    orders: &mut Orders<'_>,
    node: Option<&AdminClient>,
) -> Result<(), Failure> {
    let Some(node) = node else {
        return Err(Failure::say(
            "--without-device needs the running service, which knows the devices",
            "run this on the service's host without --offline, or give --record --node URL; nothing \
             was minted",
        ));
    };
    let mut served = orders.rows().flatten().map(|row| row.order.user.into()).collect();
    let known = KnownLinks::fetch(&served, node)?;
    let listed = listed_addresses(orders.addresses());
    served.retain(|user| known.is_served(user, listed.get(user)));
    if !served.is_empty() {
        let users = counted(served.len(), "user");
        orders.remarks.details.push(format!("Skipped {users} with a working device or link."));
    }
    orders.last_days.retain(|user, _| !served.contains(user));
    orders.leave_out(served);
    Ok(())
}
