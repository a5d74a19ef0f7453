//! `POST /api/v1/users/{user}/settings`: a user's last day of access, mail address and account.
//! `POST /api/v1/last-days`: the last days of several users.

use std::collections::BTreeMap;

use actix_web::HttpRequest;
use actix_web::web::{Data, Json};
use futures_util::future::try_join_all;
use jeton_access::activity::{AccessEvent, ActionKind};
use jeton_access::people::address_correction::AddressCorrection;
use jeton_access::people::binding::{self, AdoptionError};
use jeton_access::people::{Device, People, PeopleError, Person};
use jeton_api::json::people::{
    ChangedUserSettings, ChangedUsers, DeviceSource, LAST_DAYS_MAX, NewLastDay, NewLastDays,
    NewUserSettings,
};
use jeton_api::json::records::CORRECTED_MAX;
use jeton_api::names::{NameIndex, NameQuestion, NameSource, ResolvedName};
use jeton_core::token::{AdminRole, NewUserName, UnixSeconds, UserName};
use jeton_ledger::{RegistryChange, Revocation};

use super::body::RequestBody;
use super::error_responses::{LastDayErrors, SettingErrors};
use super::fields::Fields;
use super::users::user_in_path;
use crate::listeners::admin::error::AdminError;
use crate::listeners::admin::links::corrections::end_misdirected;
use crate::listeners::admin::listener::{AdminListener, Changeable, Operator};
use crate::sign_in::AccountCode;

/// Change the settings of a user
///
/// When the last day ends, jeton revokes the user's devices and refuses links. A bound account
/// signs in as this user; removing the binding revokes no device. Role: admin, or operator for
/// `email` and `corrects` alone.
#[utoipa::path(
    post,
    path = "/api/v1/users/{user}/settings",
    operation_id = "set_user",
    params(("user" = UserName, Path, description = "The name of the user")),
    request_body = NewUserSettings,
    responses(
        (status = 200, description = "What applies now", body = ChangedUserSettings),
        SettingErrors,
    ),
)]
pub(super) async fn set(
    request: HttpRequest,
    listener: Data<AdminListener>,
    body: RequestBody,
) -> Result<Json<ChangedUserSettings>, AdminError> {
    let operator = listener.enter(&request, AdminRole::Operator)?;
    let user = user_in_path(&request, "/settings")?;
    let operator = operator.about(&user);
    let new = Fields::from_body(&request, &body)?.read(read)?;
    let revokes_links = new.revoke_links;
    // An operator stores an address by emailing a link, and so must be able to correct it.
    let is_setting = new.until.is_some() || new.closed_elsewhere.is_some() || new.account.is_some();
    if is_setting || revokes_links {
        listener.enter(&request, AdminRole::Admin)?;
    }

    let users = std::slice::from_ref(&user);
    // Only a user whose binding is to be removed has to exist.
    let people = if new.account == Some(None) || new.until.flatten().is_some() {
        listener.service.people_near(users).await?
    } else {
        listener.service.people_around(users).await?
    };
    check(&people, &user, new.until.flatten())?;

    // The binding comes first, so that its refusal leaves all settings as they are.
    match &new.account {
        Some(Some(code)) => adopt(&listener, operator.clone(), user.clone(), code).await?,
        Some(None) => {
            people.find_user(&user)?;
            unbind(&listener, operator.clone(), user.clone()).await?;
        }
        None => {}
    }

    if revokes_links {
        revoke_links(&listener, operator.clone(), user.clone()).await?;
    }

    let earlier_links = match correction_of(&new, people.user(&user)) {
        Some(correction) => end_misdirected(&listener, &operator, &user, &correction).await,
        None => Vec::new(),
    };
    let near =
        new.until.flatten().and_then(|_| near_users(&people, users).pop()).unwrap_or_default();
    store(&listener, operator, &user, new, false).await?;
    let mut changed = changed(&listener, &people, &people.name_index(), user);
    if revokes_links {
        changed.revived_links.clear();
    }
    Ok(Json(ChangedUserSettings { earlier_links, near, ..changed }))
}

/// Returns what these settings say about the addresses of `person`, if anything.
fn correction_of(new: &NewUserSettings, person: Option<&Person>) -> Option<AddressCorrection> {
    let former = person.map_or(&[][..], |person| person.settings.email.as_slice());
    let right = new.email.as_ref().and_then(Option::as_ref);
    match (&new.corrects, &new.email) {
        (Some(wrong), _) => Some(AddressCorrection::of(wrong, right)),
        (None, Some(Some(right))) => Some(AddressCorrection::to([right])),
        (None, Some(None)) => Some(AddressCorrection::of(former, None)),
        (None, None) => None,
    }
}

/// Set the last days of access of several users
///
/// This does for each user what `until` of `POST /api/v1/users/{user}/settings` does. If a name or a
/// date is refused, no last day is set. Role: admin.
#[utoipa::path(
    post,
    path = "/api/v1/last-days",
    operation_id = "set_last_days",
    request_body = NewLastDays,
    responses((status = 200, description = "What applies now", body = ChangedUsers), LastDayErrors),
)]
pub(super) async fn set_last_days(
    request: HttpRequest,
    listener: Data<AdminListener>,
    body: RequestBody,
) -> Result<Json<ChangedUsers>, AdminError> {
    let operator = listener.enter(&request, AdminRole::Admin)?;
    let days = Fields::from_body(&request, &body)?.read(|fields| {
        fields.objects("last_days", LAST_DAYS_MAX, |fields| {
            let (user, until) = (fields.required("user")?, fields.required("until")?);
            Ok(NewLastDay { user, until, from_leaving_date: fields.switch("from_leaving_date")? })
        })
    })?;
    // Of two dates for one user, the later in the request counts.
    let last_days: BTreeMap<_, _> = days.iter().map(|day| (&day.user, day)).collect();
    let users: Vec<_> = days.iter().map(|day| day.user.clone()).collect();
    let people = listener.service.people_near(&users).await?;
    days.iter().try_for_each(|day| check(&people, &day.user, Some(day.until)))?;

    // Changes that wait together share an entry of the log.
    let set = last_days.into_iter().map(|(user, day)| {
        let new = NewUserSettings { until: Some(Some(day.until)), ..NewUserSettings::default() };
        store(&listener, operator.clone().about(user), user, new, day.from_leaving_date)
    });
    try_join_all(set).await?;

    let names = people.name_index();
    let users = near_users(&people, &users).into_iter().zip(users).map(|(near, user)| {
        ChangedUserSettings { near, ..changed(&listener, &people, &names, user) }
    });
    Ok(Json(ChangedUsers { users: users.collect() }))
}

/// Returns for each of `users` the other users with access whom that name may have meant.
fn near_users(people: &People, users: &[UserName]) -> Vec<Vec<UserName>> {
    let names = people.known_users().resolve_all(users, NameQuestion::to_end(NameSource::Program));
    let left = |name: &ResolvedName| {
        name.users_left().into_iter().filter(|other| !users.contains(other)).collect()
    };
    names.iter().map(left).collect()
}

/// Checks that `user` can get settings, and that a new last day ends `until` a time to come.
fn check(people: &People, user: &UserName, until: Option<UnixSeconds>) -> Result<(), AdminError> {
    if people.user(user).is_none() || user.is_doctor() {
        NewUserName::try_from(user.clone()).map_err(AdminError::UnsafeName)?;
    }
    match until {
        Some(until) if until <= people.now => Err(PeopleError::PastDate(until).into()),
        Some(_) | None => Ok(()),
    }
}

/// Stores the `new` settings, apart from the account.
async fn store(
    listener: &AdminListener,
    operator: Operator,
    user: &UserName,
    new: NewUserSettings,
    is_leaving_date: bool,
) -> Result<(), AdminError> {
    let operator = match new.until {
        Some(until) => operator.changing(AccessEvent::LastDay { user: user.clone(), until }),
        None => operator,
    };
    let (changes, descriptions): (Vec<_>, Vec<_>) =
        changes(user, new, is_leaving_date).into_iter().unzip();
    if changes.is_empty() {
        return Ok(());
    }
    let register = |node: Changeable| async move {
        // One change at a time, because a new last day resets `closed_elsewhere`.
        for change in changes {
            node.ledger.register(vec![change]).await?;
        }
        Ok::<_, AdminError>(())
    };
    let what = ActionKind::Settings { user: user.clone(), changes: descriptions.join(", ") };
    listener.change(operator, what, register).await
}

/// Returns the settings that `user` has now. `people` and their `names` are from before the change.
fn changed(
    listener: &AdminListener,
    people: &People,
    names: &NameIndex,
    user: UserName,
) -> ChangedUserSettings {
    let before = people.user(&user);
    let state = listener.service.ledger.copy().state;
    let settings = state.registry().user(&user).cloned().unwrap_or_default();
    let until = state.registry().access_until(&user);
    let ending_early = before.into_iter();
    let ending_early =
        ending_early.flat_map(|person| person.left_behind_by(until, |it| usual_end(listener, it)));
    let devices = before.into_iter().flat_map(|person| person.working_devices());
    let outlasting = devices.filter(|device| until.is_some_and(|until| until < device.expires_at));
    let has_appliance = listener.service.access.has_appliance();
    let revokes_in_pki = listener.service.access.machine.revokes_in_pki() && !has_appliance;
    let (revocable, others): (Vec<_>, Vec<_>) =
        outlasting.partition(|device| revokes_in_pki || device.source() == DeviceSource::Jeton);
    let has_no_end_yet = until.is_none_or(|until| people.now < until);
    let revived = before.filter(|_| has_no_end_yet).map(|person| person.dormant_links(people.now));
    let namesakes = names.namesakes(user.as_str()).cloned().collect();
    ChangedUserSettings {
        until,
        email: settings.email,
        closed_elsewhere: settings.closed_elsewhere,
        account: settings.account.map(|account| AccountCode(account).to_string()),
        earlier_links: Vec::new(),
        revived_links: revived.iter().flatten().map(|link| link.token.record.token.nonce).collect(),
        is_new: before.is_none(),
        namesakes,
        near: Vec::new(),
        ending_early: ending_early.map(Device::name).collect(),
        will_revoke: revocable.into_iter().map(Device::name).collect(),
        cannot_revoke: others.into_iter().map(Device::name).collect(),
        stray_successors: until.map(|at| people.strays_outlasting(&user, at)).unwrap_or_default(),
        ends_only_links: has_appliance && until.is_some(),
        user,
    }
}

/// Returns when the certificate of `device` would expire if no last day had shortened it, to within
/// a day. A certificate from the PKI or from signing in has a lifetime of its own.
fn usual_end(listener: &AdminListener, device: &Device) -> Option<UnixSeconds> {
    let created_at = device.created_at.filter(|_| !device.details.is_self_service)?;
    let profile = listener.service.redeemer.profiles.load(&device.user, device.kind?).ok()?;
    Some(profile.certificate_until(created_at)?.minus(86_400))
}

async fn revoke_links(
    listener: &AdminListener,
    operator: Operator,
    user: UserName,
) -> Result<(), AdminError> {
    let what = format!("revoked user {user}");
    let operator =
        operator.changing(AccessEvent::RevokeUser { user: user.clone(), devices: false });
    let revocation = Revocation::User { user, issued_until: listener.service.now() };
    let revoke = |node: Changeable| async move { node.ledger.revoke(revocation).await };
    listener.change(operator, what, revoke).await
}

/// Removes the binding of `user`. This is a change of its own, because a line of the audit log has
/// only one that a restore repeats.
async fn unbind(
    listener: &AdminListener,
    operator: Operator,
    user: UserName,
) -> Result<(), AdminError> {
    let what = ActionKind::Settings { user: user.clone(), changes: "no account".to_owned() };
    let operator = operator.changing(AccessEvent::Unbind { user: user.clone() });
    let changes = vec![RegistryChange::UnbindAccount(user)];
    let register = |node: Changeable| async move { node.ledger.register(changes).await };
    listener.change(operator, what, register).await
}

/// Binds the account with this `code` to `user`.
async fn adopt(
    listener: &AdminListener,
    operator: Operator,
    user: UserName,
    code: &str,
) -> Result<(), AdminError> {
    let code =
        code.parse::<AccountCode>().map_err(|error| AdoptionError::Code(error.to_string()))?;
    let AccountCode(account) = code;
    let has_plain_names = listener.service.people_sources.settings.load().has_plain_names;
    binding::check_name(&user, has_plain_names)?;
    let state = listener.service.ledger.copy().state;
    binding::check_adoption(&state, account, &user)?;
    let is_new = state.registry().user_with_account(account).is_none();
    let removal = binding::former_address_removal(&state, &user).filter(|_| is_new);

    let what = format!("bound the account {code} to {user}");
    let bind = move |node: Changeable| async move {
        let change = RegistryChange::BindAccount { account, user: user.clone(), may_adopt: true };
        node.ledger.register(vec![change]).await?;
        binding::confirm_adoption(&node.ledger.copy().state, account, &user)?;
        node.ledger.register(Vec::from_iter(removal)).await.map_err(AdminError::from)
    };
    listener.change(operator, what, bind).await
}

fn read(fields: &mut Fields) -> Result<NewUserSettings, AdminError> {
    let closed = "closed_elsewhere";
    let corrects = fields
        .has("corrects")
        .then(|| fields.list_or_empty("corrects", CORRECTED_MAX, "email addresses"));
    Ok(NewUserSettings {
        corrects: corrects.transpose()?,
        until: fields.has("until").then_some(fields.optional("until")?),
        email: fields.has("email").then_some(fields.address("email")?),
        closed_elsewhere: fields.has(closed).then(|| fields.boolean(closed)).transpose()?,
        account: fields.has("account").then_some(fields.optional("account")?),
        revoke_links: fields.switch("revoke_links")?,
    })
}

/// Returns each change with its words for the audit log. Viewers read that log, so the words
/// have no mail address.
fn changes(
    user: &UserName,
    new: NewUserSettings,
    is_leaving_date: bool,
) -> Vec<(RegistryChange, String)> {
    let mut changes = Vec::new();
    if let Some(until) = new.until {
        let words =
            until.map_or_else(|| "no last day".to_owned(), |at| format!("access until {at}"));
        let user = user.clone();
        let change = match until.filter(|_| is_leaving_date) {
            Some(until) => RegistryChange::SetLastDayFromTable { user, until },
            None => RegistryChange::SetLastDay { user, until },
        };
        changes.push((change, words));
    }
    if let Some(email) = new.email {
        let words = if email.is_some() { "a mail address" } else { "no mail address" };
        changes.push((RegistryChange::SetEmail { user: user.clone(), email }, words.to_owned()));
    }
    if let Some(is_closed) = new.closed_elsewhere {
        let words = if is_closed { "closed elsewhere" } else { "not closed elsewhere" };
        let change = RegistryChange::SetClosedElsewhere { user: user.clone(), is_closed };
        changes.push((change, words.to_owned()));
    }
    changes
}
