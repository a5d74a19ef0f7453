//! `jeton mint --access-until`, and the column `access_until`.

use std::collections::BTreeMap;

use jeton_core::failure::Failure;
use jeton_core::token::{UnixSeconds, UserName};
use jeton_service::api::people::{ChangedUserSettings, LAST_DAYS_MAX, NewLastDay, NewUserSettings};
use jeton_service::mint::access_end::AccessEnd;
use jeton_service::tables::orders_csv::Orders;
use jeton_service::tables::{MintedPart, MintedParts};
use jeton_service::texts::humanize::local_time;

use crate::cli::command::user::set::{revoked_then, warnings};
use crate::cli::terminal::output;
use crate::client::AdminClient;

/// Returns the first second without access for each user who gets a last day. The option `given`
/// applies to the users for whom the table has no date.
pub(super) fn collect(
    orders: &Orders<'_>,
    given: Option<&AccessEnd>,
    now: UnixSeconds,
) -> Result<BTreeMap<UserName, UnixSeconds>, Failure> {
    let mut last_days = orders.last_days.clone();
    let Some(given) = given else { return Ok(last_days) };
    let until = given.moment(now).map_err(|error| {
        Failure::new(&error, "--access-until takes a day in the future, or a span such as 90d")
    })?;
    for row in orders.rows() {
        last_days.entry(row?.order.user.into()).or_insert(until);
    }
    Ok(last_days)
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
