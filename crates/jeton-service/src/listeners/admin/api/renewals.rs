//! `GET /api/v1/renewals` and `POST /api/v1/renewals/reminders`: the devices that need a new profile.

use std::sync::Arc;

use actix_web::HttpRequest;
use actix_web::web::{self, Data, Json};
use jeton_access::people::renewal::{self, NextProfile};
use jeton_access::people::{Device, PeopleError, Person, ViewOf, ViewScope, name_rules};
use jeton_api::json::renewals::{
    NewReminder, ReminderReport, RenewalPlan, RenewalQuery, RenewalReason,
};
use jeton_api::json::tokens::MailReport;
use jeton_core::token::{AdminRole, UserName};
use jeton_ledger::RegistryChange;

use super::body::RequestBody;
use super::error_responses::{ReminderErrors, RenewalErrors};
use super::fields::Fields;
use crate::listeners::admin::error::AdminError;
use crate::listeners::admin::links::mailing::MailRequest;
use crate::listeners::admin::links::renewed::{check_renewable, signs_in};
use crate::listeners::admin::listener::{AdminListener, Changeable};

/// List the devices that need a new profile
///
/// To renew a device that is not `skipped`, mint a token with `renews` and `exclusive`. The list
/// lacks revoked and replaced devices, and users who are blocked or past their last day. Role:
/// operator.
#[utoipa::path(
    get,
    path = "/api/v1/renewals",
    operation_id = "plan_renewals",
    params(
        ("select" = inline(Option<RenewalReason>), Query, description = "The default is `due`"),
        ("user" = Option<UserName>, Query, description = "Only the devices of this user"),
        ("include_idle" = Option<bool>, Query, description = "Do not skip users who may have left"),
        ("include_guests" = Option<bool>, Query, description = "Also certificates that were issued for less than a year"),
    ),
    responses((status = 200, description = "The devices", body = RenewalPlan), RenewalErrors),
)]
pub(super) async fn plan(
    request: HttpRequest,
    listener: Data<AdminListener>,
) -> Result<Json<RenewalPlan>, AdminError> {
    listener.enter(&request, AdminRole::Operator)?;
    let query = Fields::from_query(&request)?.read(|fields| {
        let reason = fields.one_of("select", &RenewalReason::ALL, RenewalReason::as_str)?;
        Ok(RenewalQuery {
            reason: reason.unwrap_or_default(),
            user: fields.optional("user")?,
            includes_idle: fields.flag("include_idle")?,
            includes_guests: fields.flag("include_guests")?,
        })
    })?;

    let people = match &query.user {
        Some(user) => listener.service.person_live(user).await?,
        None => listener.service.people_live().await?,
    };
    if let Some(user) = &query.user {
        people.find_user(user)?;
    }

    let redeemer = Arc::clone(&listener.service.redeemer);
    let has_sign_in = listener.service.sign_in.admits_users();
    let settings = listener.service.people_sources.settings.load_full();
    let plan = move || {
        let mut plan = renewal::plan(&people, &query, has_sign_in, |user, kind| {
            let profile = redeemer.profiles.load(user, kind).ok()?;
            let issued_until = profile.certificate_until(people.now);
            let expires_at = issued_until.or_else(|| profile.not_after());
            let is_issued = issued_until.is_some();
            Some(NextProfile { expires_at, is_issued, is_export: profile.is_export() })
        });
        name_rules::apply(&mut plan, &people, &settings.user_rules);
        plan
    };
    Ok(Json(web::block(plan).await?))
}

/// Remind a user to replace a device
///
/// This is for the `reminders` of the list of renewals. The email has no token: it links to the page
/// where the user signs in. Unless sending fails, the list skips the device for a week. Role:
/// operator.
#[utoipa::path(
    post,
    path = "/api/v1/renewals/reminders",
    operation_id = "remind_user",
    request_body = NewReminder,
    responses((status = 200, description = "The result", body = ReminderReport), ReminderErrors),
)]
pub(super) async fn remind(
    request: HttpRequest,
    listener: Data<AdminListener>,
    body: RequestBody,
) -> Result<Json<ReminderReport>, AdminError> {
    let operator = listener.enter(&request, AdminRole::Operator)?;
    let new = Fields::from_body(&request, &body)?.read(|fields| {
        Ok(NewReminder { device: fields.required("device")?, send: fields.boolean("send")? })
    })?;
    let people =
        listener.service.people_of(ViewScope::Devices, ViewOf::device(&new.device)).await?;
    let device = people.find_device(&new.device)?;
    let person = people.find_user(&device.user)?;

    let mail = if new.send { Some(mail_reminder(&listener, person, device).await?) } else { None };
    if mail.as_ref().is_none_or(|mail| mail.sent) {
        let what = format!("reminded {} to replace the device {}", person.name, device.name());
        let change = RegistryChange::Reminded(device.to_ref());
        let register = |node: Changeable| async move { node.ledger.register(vec![change]).await };
        listener.change(operator.about(&person.name), what, register).await?;
    }
    Ok(Json(ReminderReport { mail }))
}

async fn mail_reminder(
    listener: &AdminListener,
    person: &Person,
    device: &Device,
) -> Result<MailReport, AdminError> {
    if !signs_in(listener, person) {
        return Err(PeopleError::NoSelfService(person.name.clone()).into());
    }
    if !person.has_access(listener.service.ledger.now()) {
        return Err(PeopleError::NoAccess(person.name.clone()).into());
    }
    check_renewable(device)?;
    let to = person.settings.email.clone();
    let to = to.ok_or_else(|| PeopleError::NoAddress(person.name.clone()))?;
    let page = listener.service.account_page().ok_or(AdminError::NoSigningKey)?;
    let mail = MailRequest::new(listener, to, person.language)?;
    mail.remind(device, page, listener.service.now()).await
}
