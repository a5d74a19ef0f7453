//! `jeton mint --access-until`, the column `access_until`, and the leaving dates of a table.

use std::collections::BTreeMap;
use std::mem;

use jeton_core::failure::Failure;
use jeton_core::problem::Problem;
use jeton_core::text::counted;
use jeton_core::token::{UnixSeconds, UserName};
use jeton_service::api::access_limits::AccessLimits;
use jeton_service::api::people::{ChangedUserSettings, LAST_DAYS_MAX, NewLastDay, NewUserSettings};
use jeton_service::mint::access_end::{AccessEnd, set_until_command};
use jeton_service::tables::orders_csv::Orders;
use jeton_service::tables::{MintedPart, MintedParts};
use jeton_service::texts::humanize::local_time;

use crate::cli::command::user::set::{revoked_then, warnings};
use crate::cli::terminal::output;
use crate::client::AdminClient;

/// Returns the first second without access for each user who gets a last day. The option `given`
/// applies to the users without a cell under `access_until`. An earlier leaving date overrides both.
pub(super) fn collect(
    orders: &Orders<'_>,
    given: Option<&AccessEnd>,
    now: UnixSeconds,
) -> Result<BTreeMap<UserName, UnixSeconds>, Failure> {
    let mut last_days = orders.last_days.clone();
    if let Some(given) = given {
        let until = given.moment(now).map_err(|error| {
            Failure::new(&error, "--access-until takes a day in the future, or a span such as 90d")
        })?;
        for row in orders.rows() {
            last_days.entry(row?.order.user.into()).or_insert(until);
        }
    }
    for (user, leaves) in &orders.leaving_days {
        let until = last_days.entry(user.clone()).or_insert(*leaves);
        *until = *leaves.min(until);
    }
    Ok(last_days)
}

/// Drops the days of a table that are later than the stored ones. Somebody may have shortened the
/// access on purpose after the table was written.
pub(super) fn keep_earlier(last_days: &mut BTreeMap<UserName, UnixSeconds>, limits: &AccessLimits) {
    for stored in &limits.last_days {
        let user = &stored.user;
        let Some(later) = last_days.get(user).filter(|until| stored.until < **until) else {
            continue;
        };
        output::remark(&format!(
            "The last day of {user} stays at {}, because a table never postpones one. To postpone \
             it: {}",
            local_time::local(stored.until),
            set_until_command(user, later)
        ));
        last_days.remove(user);
    }
}

/// Drops the leaving dates of a table for which no service is asked, and says so.
pub(super) fn forget_leaving_days(orders: &mut Orders<'_>) {
    let count = mem::take(&mut orders.leaving_days).len();
    if count > 0 {
        let cause = format!(
            "this command contacts no service, so it stores no last day for {} with a leaving date",
            counted(count, "user")
        );
        let remedy = "on the service's host, run `jeton user set NAME --until DAY` for each";
        orders.remarks.push(Problem::warning(cause).with_remedy(remedy).to_remark());
    }
}

/// Stores the last days, and names each as soon as it is stored.
pub(super) fn store(
    last_days: &BTreeMap<UserName, UnixSeconds>,
    node: &AdminClient,
) -> Result<(), Failure> {
    let days =
        last_days.iter().map(|(user, until)| NewLastDay { user: user.clone(), until: *until });
    for part in Vec::from_iter(days).chunks(LAST_DAYS_MAX) {
        // After an error, single requests show how far it got.
        let mut together = node.set_last_days(part).into_iter().flat_map(|changed| changed.users);
        for NewLastDay { user, until } in part {
            let new = NewUserSettings { until: Some(Some(*until)), ..NewUserSettings::default() };
            let stored = together.next().map_or_else(|| node.set_user(user, &new), Ok);
            name(stored.map_err(|error| not_stored(&error.into()))?, *until);
        }
    }
    Ok(())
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

/// Says what [`store`] would do.
pub(super) fn preview(last_days: &BTreeMap<UserName, UnixSeconds>, has_appliance: bool) {
    let what = if has_appliance { "links" } else { "access" };
    for (user, until) in last_days {
        let until = local_time::local(*until);
        output::remark(&format!("The {what} of {user} would end at {until}."));
    }
}

pub(super) fn not_stored(cause: &Failure) -> Failure {
    Failure::say(
        format!("cannot store the last day of access: {}", cause.reason()),
        format!("{}. No link was shown or sent", cause.hint()),
    )
}
