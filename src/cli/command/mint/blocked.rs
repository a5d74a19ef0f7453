//! The orders of `jeton mint` for users who have no access.
//!
//! These users get no link, because the service would refuse it. The service would accept a link for
//! `Lars` while `lars` is blocked, so that link is withheld too, unless `Lars` is already a user.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use jeton_core::failure::Failure;
use jeton_core::text::shell;
use jeton_core::token::{UnixSeconds, UserName};
use jeton_service::api::access_limits::AccessLimits;
use jeton_service::api::users::UserInfo;
use jeton_service::names::in_any_case;
use jeton_service::tables::orders_csv::Orders;

/// The users of a run who get no link.
#[derive(Debug, Default)]
pub(super) struct BlockedOrders(BTreeMap<UserName, Withholding>);

/// Why a name gets no link.
#[derive(Debug)]
enum Withholding {
    Blocked,
    PastLastDay,
    /// The name differs only in letter case from this blocked user.
    Respelled(UserName),
}

/// Finds the users who get no link, and drops their last days. Drops their orders, too, unless the
/// links `are_mailed`: that report has a row for each order. Fails if no user is left.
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
    if found.0.is_empty() {
        return Ok(found);
    }
    if users().all(|user| found.0.contains_key(&user)) {
        found.conclude()?;
    }
    last_days.retain(|user, _| !found.0.contains_key(user));
    if !are_mailed {
        orders.leave_out(found.0.keys().cloned());
    }
    Ok(found)
}

impl BlockedOrders {
    /// Sorts `users`. The `new_last_days` replace the stored dates. `look_up` returns what the
    /// service knows about some names, and is called only if one resembles a blocked name.
    fn find(
        users: impl Iterator<Item = UserName>,
        limits: &AccessLimits,
        look_up: impl FnOnce(&[&UserName]) -> Vec<UserInfo>,
        new_last_days: &BTreeMap<UserName, UnixSeconds>,
        now: UnixSeconds,
    ) -> Self {
        if limits.blocked.is_empty() && limits.last_days.is_empty() {
            return Self::default();
        }
        let blocked: BTreeSet<_> = limits.blocked.iter().collect();
        let by_any_case: HashMap<_, _> = blocked.iter().map(|it| (in_any_case(it), *it)).collect();
        let mut last_days: HashMap<_, _> =
            limits.last_days.iter().map(|end| (&end.user, &end.until)).collect();
        last_days.extend(new_last_days);

        let (mut found, mut respelled) = (BTreeMap::new(), BTreeMap::new());
        for user in users {
            if blocked.contains(&user) {
                found.insert(user, Withholding::Blocked);
            } else if last_days.get(&user).is_some_and(|until| **until <= now) {
                found.insert(user, Withholding::PastLastDay);
            } else if let Some(other) = by_any_case.get(&in_any_case(&user)) {
                respelled.insert(user, Withholding::Respelled((*other).clone()));
            }
        }

        if !respelled.is_empty() {
            let known = look_up(&Vec::from_iter(respelled.keys()));
            for active in known.iter().filter(|info| info.is_active()) {
                respelled.remove(&active.user);
            }
        }
        found.append(&mut respelled);
        Self(found)
    }

    /// Returns why `name` gets no link, if that is so.
    pub(super) fn cause(&self, name: &UserName) -> Option<Failure> {
        self.0.get(name).map(|withholding| withholding.explain(name))
    }

    /// Fails if a name gets no link.
    pub(super) fn conclude(&self) -> Result<(), Failure> {
        let Some((name, first)) = self.0.first_key_value() else { return Ok(()) };
        let all = self.0.iter().map(|(name, it)| format!("{name} ({})", it.explain(name).reason()));
        let names = Vec::from_iter(all).join(", ");
        Err(Failure::say(format!("no link for {names}"), first.explain(name).hint()))
    }
}

impl Withholding {
    fn explain(&self, name: &UserName) -> Failure {
        let (user, advice) = match self {
            Self::Blocked => (name, ""),
            Self::Respelled(user) => (
                user,
                ". The names differ only in letter case; another person needs a clearly different name",
            ),
            Self::PastLastDay => {
                let cause = format!("{name} is past the last day of access");
                return Failure::say(cause, "--access-until WHEN sets a later day");
            }
        };
        let unblock = format!("jeton user unblock {}", shell::operand(user.as_str()));
        let hint = format!("if {user} should have access again, run `{unblock}`{advice}");
        Failure::say(format!("{user} is blocked"), hint)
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
    fn withholds_a_link_that_would_be_refused_or_would_bypass_a_block() {
        let now = UnixSeconds::new(100);
        let last_day = |name, until| AccessEnd { user: user(name), until: UnixSeconds::new(until) };
        let limits = AccessLimits {
            blocked: vec![user("lars"), user("Tim"), user("OLD"), user("Ex"), user("zoe\u{308}")],
            last_days: vec![last_day("old", 100), last_day("soon", 101), last_day("extended", 1)],
            ..AccessLimits::default()
        };
        let new_last_days = BTreeMap::from([(user("extended"), UnixSeconds::new(200))]);

        for (name, expected) in [
            ("anna", None),
            ("lars", Some("lars is blocked")),
            ("Lars", Some("lars is blocked")),
            ("ZO\u{cb}", Some("zoe\\u0308 is blocked")),
            ("tim", None),
            ("TIM", Some("Tim is blocked")),
            ("ex", Some("Ex is blocked")),
            ("lars-phone", None),
            ("old", Some("old is past the last day of access")),
            ("soon", None),
            ("extended", None),
        ] {
            let name = user(name);
            let found = BlockedOrders::find(
                [name.clone()].into_iter(),
                &limits,
                known_users,
                &new_last_days,
                now,
            );
            assert_eq!(found.cause(&name).as_ref().map(Failure::reason), expected, "{name}");
            assert_eq!(found.conclude().is_err(), expected.is_some(), "{name}");
        }
    }
}
