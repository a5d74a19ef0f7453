//! `jeton mint --access-until`, the column `access_until`, and the leaving dates of a table.

use std::collections::{BTreeMap, BTreeSet};
use std::mem;

use jeton_api::json::access_limits::AccessLimits;
use jeton_api::json::people::{ChangedUserSettings, LAST_DAYS_MAX, NewLastDay};
use jeton_api::mint::access_end::AccessEnd;
use jeton_api::mint::earlier_day::EarlierDay;
use jeton_api::names::{NameSource, ResolvedName};
use jeton_api::texts::humanize::NAMED_MAX;
use jeton_core::failure::Failure;
use jeton_core::problem::Problem;
use jeton_core::text::counted;
use jeton_core::token::{UnixSeconds, UserName};
use jeton_mint::time::local_time;
use jeton_tables::orders_csv::Orders;
use jeton_tables::{MintedPart, MintedParts};

use super::service::MintService;
use crate::cli::command::user::set::{revoked_then, warnings};
use crate::cli::terminal::output;
use crate::client::AdminClient;

/// The last days that a run gives its users.
pub(super) struct LastDays {
    /// The first second without access, for each user.
    days: BTreeMap<UserName, UnixSeconds>,
    /// The cell of each user in the columns of leaving dates; `None` if it is empty.
    leaving_dates: BTreeMap<UserName, Option<UnixSeconds>>,
    /// The users whose day is stored already, and only lacks the mark of a leaving date.
    unchanged: BTreeSet<UserName>,
}

impl LastDays {
    /// Collects the days of `orders`. The option `given` applies to the users without a cell under
    /// `access_until`. An earlier leaving date overrides both.
    pub(super) fn collect(
        orders: &mut Orders<'_>,
        given: Option<&AccessEnd>,
        service: Option<&MintService>,
        now: UnixSeconds,
    ) -> Result<Self, Failure> {
        let mut days = mem::take(&mut orders.last_days);
        if let Some(given) = given {
            let hint = "--access-until takes a day in the future, or a span such as 90d";
            let until = given.moment(now).map_err(|error| Failure::new(&error, hint))?;
            for row in orders.rows() {
                days.entry(row?.order.user.into()).or_insert(until);
            }
        }

        let mut leaving_dates = mem::take(&mut orders.leaving_days);
        for name in strangers(&leaving_dates, orders, service)? {
            leaving_dates.remove(&name);
        }
        for (user, leaves) in &leaving_dates {
            let Some(leaves) = *leaves else { continue };
            let until = days.entry(user.clone()).or_insert(leaves);
            *until = leaves.min(*until);
        }
        Ok(Self { days, leaving_dates, unchanged: BTreeSet::new() })
    }

    pub(super) fn is_empty(&self) -> bool {
        self.days.is_empty()
    }

    pub(super) fn retain(&mut self, gets_day: impl Fn(&UserName) -> bool) {
        self.days.retain(|user, _| gets_day(user));
        self.leaving_dates.retain(|user, _| gets_day(user));
    }

    /// Drops the days that are stored already or are later than the stored ones, and names the users
    /// whose access ends earlier than the table says.
    pub(super) fn keep_earlier(&mut self, limits: &AccessLimits) {
        let mut earlier = Vec::new();
        for stored in &limits.last_days {
            let user = &stored.user;
            let listed = self.days.get(user).copied();
            // Only a table with leaving dates can take one back.
            let has_cell = self.leaving_dates.contains_key(user);
            let day =
                EarlierDay::find(user, stored.until, stored.from_leaving_date && has_cell, listed);
            if let Some(day) = day.filter(|_| has_cell || listed.is_some()) {
                self.days.remove(user);
                earlier.push(day);
            } else if listed == Some(stored.until) {
                if self.is_leaving_date(user) && !stored.from_leaving_date {
                    self.unchanged.insert(user.clone());
                } else {
                    self.days.remove(user);
                }
            }
        }
        let blocked: BTreeSet<_> = limits.blocked.iter().collect();
        earlier.retain(|day| !blocked.contains(&day.user));
        name_earlier(earlier);
    }

    fn is_leaving_date(&self, user: &UserName) -> bool {
        self.leaving_dates.get(user).copied().flatten() == self.days.get(user).copied()
    }

    /// Stores the days, and names each new one as soon as it is stored.
    pub(super) fn store(&self, node: &AdminClient) -> Result<(), Failure> {
        let days = self.days.iter().map(|(user, until)| NewLastDay {
            user: user.clone(),
            until: *until,
            from_leaving_date: self.is_leaving_date(user),
        });
        for part in Vec::from_iter(days).chunks(LAST_DAYS_MAX) {
            if self.store_part(part, node).is_err() {
                // Single requests show how far it gets.
                part.chunks(1).try_for_each(|one| self.store_part(one, node))?;
            }
        }
        Ok(())
    }

    fn store_part(&self, part: &[NewLastDay], node: &AdminClient) -> Result<(), Failure> {
        let stored = node.set_last_days(part).map_err(|error| not_stored(&error.into()))?;
        for (stored, day) in stored.users.into_iter().zip(part) {
            if !self.unchanged.contains(&day.user) {
                name(stored, day.until);
            }
        }
        Ok(())
    }

    /// Says what [`Self::store`] would do.
    pub(super) fn preview(&self, has_appliance: bool) {
        let what = if has_appliance { "links" } else { "access" };
        for (user, until) in self.days.iter().filter(|(user, _)| !self.unchanged.contains(*user)) {
            let until = local_time::local(*until);
            output::remark(&format!("The {what} of {user} would end at {until}."));
        }
    }

    /// Returns the last day of each user after this run.
    pub(super) fn with_stored(
        self,
        limits: Option<&AccessLimits>,
    ) -> BTreeMap<UserName, UnixSeconds> {
        let stored = limits.into_iter().flat_map(|limits| &limits.last_days);
        stored.map(|day| (day.user.clone(), day.until)).chain(self.days).collect()
    }
}

/// Returns the names with one of the `leaving_dates` that get no link and are no users. A last day
/// would make them users.
fn strangers(
    leaving_dates: &BTreeMap<UserName, Option<UnixSeconds>>,
    orders: &Orders<'_>,
    service: Option<&MintService>,
) -> Result<Vec<UserName>, Failure> {
    let dated = leaving_dates.iter().filter(|(_, day)| day.is_some());
    let mut names: BTreeSet<_> = dated.map(|(name, _)| name.clone()).collect();
    if !names.is_empty() {
        for row in orders.rows() {
            names.remove(row?.order.user.name());
        }
    }
    let names = Vec::from_iter(names);
    let Some(service) = service.filter(|_| !names.is_empty()) else { return Ok(names) };
    let is_user = |name: &ResolvedName| name.is_user() && name.user == name.given;
    let resolved = service.resolve(&names, NameSource::Cell)?;
    Ok(resolved.into_iter().filter(|name| !is_user(name)).map(|name| name.given).collect())
}

fn name_earlier(mut days: Vec<EarlierDay>) {
    days.sort_by_key(|day| !day.is_withdrawn);
    for day in days.iter().take(NAMED_MAX) {
        output::warn(format!("{} {day}", day.user));
    }
    if let more @ 1.. = days.len().saturating_sub(NAMED_MAX) {
        let more = counted(more, "more user");
        output::remark(&format!("The same applies to {more}. `jeton user list` shows the days."));
    }
}

/// Drops the leaving dates of a table for which no service is asked, and says so.
pub(super) fn forget_leaving_days(orders: &mut Orders<'_>) {
    let count = mem::take(&mut orders.leaving_days).into_values().flatten().count();
    if count > 0 {
        let cause = format!(
            "this command contacts no service, so it stores no last day for {} with a leaving date",
            counted(count, "user")
        );
        let remedy = "on the service's host, run `jeton user set NAME --until DAY` for each";
        orders.remarks.warnings.push(Problem::warning(cause).with_remedy(remedy).to_remark());
    }
}

fn name(stored: ChangedUserSettings, until: UnixSeconds) {
    let (user, until) = (&stored.user, local_time::local(until));
    output::remark(&if stored.ends_only_links {
        format!("The links of {user} stop working at {until}.")
    } else {
        format!("The access of {user} ends at {until}{}.", revoked_then(&stored))
    });

    // A first link makes a new user, which is no sign of a typing error here.
    warnings(&ChangedUserSettings { is_new: false, ..stored }).iter().for_each(output::report);
}

/// Tells each link of `parts` the last day of its user, so that nothing promises a later date.
pub(super) fn limit<'a>(
    parts: impl Iterator<Item = Result<MintedPart, Failure>> + Send + 'a,
    last_days: &'a BTreeMap<UserName, UnixSeconds>,
) -> MintedParts<'a> {
    Box::new(parts.map(|mut part| {
        for link in part.iter_mut().flat_map(|part| &mut part.links) {
            link.access_until = last_days.get(&link.claims.user).copied();
        }
        part
    }))
}

pub(super) fn not_stored(cause: &Failure) -> Failure {
    Failure::say(
        format!("cannot store the last day of access: {}", cause.reason()),
        format!("{}. No link was shown or sent", cause.hint()),
    )
}
