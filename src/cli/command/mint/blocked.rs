//! The orders of `jeton mint` for users who have no access.
//!
//! The service refuses the links of a blocked user, so these are minted with a warning. But it would
//! accept a link for `Lars` while `lars` is blocked, so this command withholds such a link, unless
//! `Lars` is already a user.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use jeton_core::failure::Failure;
use jeton_core::problem::Problem;
use jeton_core::text::shell;
use jeton_core::token::{UnixSeconds, UserName};
use jeton_service::api::access_limits::AccessLimits;
use jeton_service::api::users::UserInfo;
use jeton_service::names::in_any_case;
use jeton_service::tables::orders_csv::Orders;

use crate::cli::terminal::output;

/// The users of a run whose links must not work.
#[derive(Debug, Default)]
pub(super) struct BlockedOrders {
    blocked: BTreeSet<UserName>,
    past_last_day: BTreeSet<UserName>,
    /// Each name that differs only in letter case from a blocked user, with that user.
    respelled: BTreeMap<UserName, UserName>,
}

/// Warns of the orders whose links will be refused, and drops the last days of the withheld names.
/// Drops their orders, too, unless the links `are_mailed`: that report has a row for each order.
pub(super) fn sort_out(
    orders: &mut Orders<'_>,
    last_days: &mut BTreeMap<UserName, UnixSeconds>,
    limits: &AccessLimits,
    look_up: impl FnOnce(&[&UserName]) -> Vec<UserInfo>,
    are_mailed: bool,
    now: UnixSeconds,
) -> Result<BlockedOrders, Failure> {
    let users = || orders.rows().flatten().map(|row| UserName::from(row.order.user));
    let found = BlockedOrders::find(users(), limits, look_up, last_days, now);
    found.warn();
    if found.respelled.is_empty() {
        return Ok(found);
    }
    if users().all(|user| found.respelled.contains_key(&user)) {
        found.conclude()?;
    }
    last_days.retain(|user, _| !found.respelled.contains_key(user));
    if !are_mailed {
        orders.leave_out(found.respelled.keys().cloned());
    }
    Ok(found)
}

impl BlockedOrders {
    /// Sorts `users`. The `new_last_days` replace the stored dates. `look_up` returns what the
    /// service knows about some names, and is called only if one resembles a blocked name.
    pub(super) fn find(
        users: impl Iterator<Item = UserName>,
        limits: &AccessLimits,
        look_up: impl FnOnce(&[&UserName]) -> Vec<UserInfo>,
        new_last_days: &BTreeMap<UserName, UnixSeconds>,
        now: UnixSeconds,
    ) -> Self {
        let mut found = Self::default();
        if limits.blocked.is_empty() && limits.last_days.is_empty() {
            return found;
        }
        let blocked: BTreeSet<_> = limits.blocked.iter().collect();
        let by_any_case: HashMap<_, _> = blocked.iter().map(|it| (in_any_case(it), *it)).collect();
        let mut last_days: HashMap<_, _> =
            limits.last_days.iter().map(|end| (&end.user, &end.until)).collect();
        last_days.extend(new_last_days);

        for user in users {
            if blocked.contains(&user) {
                found.blocked.insert(user);
                continue;
            }
            if let Some(other) = by_any_case.get(&in_any_case(&user)) {
                found.respelled.insert(user.clone(), (*other).clone());
            }
            if last_days.get(&user).is_some_and(|until| **until <= now) {
                found.past_last_day.insert(user);
            }
        }

        if !found.respelled.is_empty() {
            let known = look_up(&Vec::from_iter(found.respelled.keys()));
            for active in known.iter().filter(|info| info.is_active()) {
                found.respelled.remove(&active.user);
            }
        }
        found
    }

    /// Returns the blocked user whom `name` means, in any letter case.
    pub(super) fn blocked_user(&self, name: &UserName) -> Option<&UserName> {
        self.blocked.get(name).or_else(|| self.respelled.get(name))
    }

    /// Returns `true` if the service refuses the links of `user` for now.
    pub(super) fn is_refused(&self, user: &UserName) -> bool {
        self.blocked.contains(user) || self.past_last_day.contains(user)
    }

    /// Warns of the users whose links will be refused.
    fn warn(&self) {
        for (users, state, remedy) in [
            (&self.blocked, "blocked", "`jeton user unblock NAME` lifts a block"),
            (
                &self.past_last_day,
                "past their last day of access",
                "--access-until WHEN sets a later day",
            ),
        ] {
            if !users.is_empty() {
                let users = users.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ");
                let cause = format!("jeton refuses the links of users who are {state}: {users}");
                output::report(&Problem::warning(cause).with_remedy(remedy));
            }
        }
    }

    /// Fails if a name gets no link.
    pub(super) fn conclude(&self) -> Result<(), Failure> {
        let Some(first) = self.respelled.values().next() else { return Ok(()) };
        let pairs = self.respelled.iter().map(|(name, user)| format!("{name} ({user} is blocked)"));
        Err(Failure::say(
            format!("no link for {}", pairs.collect::<Vec<_>>().join(", ")),
            format!(
                "the names differ only in letter case. If the user should have access again, run \
                 `jeton user unblock {}`; another person needs a clearly different name",
                shell::operand(first.as_str())
            ),
        ))
    }
}

#[cfg(test)]
mod tests {
    use jeton_service::api::access_limits::AccessEnd;

    use super::*;

    fn user(name: &str) -> UserName {
        name.parse().unwrap()
    }

    fn known_users(_names: &[&UserName]) -> Vec<UserInfo> {
        let users = serde_json::json!([
            { "user": "tim", "autologin": false, "profile": true, "devices": 1 },
            { "user": "old", "autologin": false, "profile": true },
            { "user": "ex", "autologin": false, "profile": false },
        ]);
        serde_json::from_value(users).unwrap()
    }

    #[test]
    fn withholds_only_a_link_that_would_bypass_a_block() {
        let now = UnixSeconds::new(100);
        let last_day = |name, until| AccessEnd { user: user(name), until: UnixSeconds::new(until) };
        let limits = AccessLimits {
            blocked: vec![user("lars"), user("Tim"), user("OLD"), user("Ex"), user("zoe\u{308}")],
            last_days: vec![last_day("old", 100), last_day("soon", 101), last_day("extended", 1)],
            ..AccessLimits::default()
        };
        let new_last_days = BTreeMap::from([(user("extended"), UnixSeconds::new(200))]);

        for (name, blocked, is_refused, is_withheld) in [
            ("anna", None, false, false),
            ("lars", Some("lars"), true, false),
            ("Lars", Some("lars"), false, true),
            ("ZO\u{cb}", Some("zoe\u{308}"), false, true),
            ("tim", None, false, false),
            ("TIM", Some("Tim"), false, true),
            ("ex", Some("Ex"), false, true),
            ("lars-phone", None, false, false),
            ("old", None, true, false),
            ("soon", None, false, false),
            ("extended", None, false, false),
        ] {
            let name = user(name);
            let found = BlockedOrders::find(
                [name.clone()].into_iter(),
                &limits,
                known_users,
                &new_last_days,
                now,
            );
            assert_eq!(found.blocked_user(&name).map(UserName::as_str), blocked, "{name}");
            assert_eq!(found.is_refused(&name), is_refused, "{name}");
            assert_eq!(found.conclude().is_err(), is_withheld, "{name}");
        }
    }
}
