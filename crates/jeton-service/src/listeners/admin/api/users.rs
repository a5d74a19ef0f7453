//! `/api/v1/users`: the list of users, one user, and who may have `autologin` profiles.

use actix_web::HttpRequest;
use actix_web::web::{Data, Json};
use jeton_access::activity::AccessEvent;
use jeton_access::people::staff;
use jeton_access::people::{Device, Person};
use jeton_api::json::users::{Permission, Permitted, UserDetails, UserLinkInfo, UserList};
use jeton_api::names::{NameQuestion, NameSource, cleaned};
use jeton_core::text::percent::{self, Plus};
use jeton_core::token::{AdminRole, NewUserName, UserName};

use super::body::RequestBody;
use super::error_responses::{OneUserErrors, PermitErrors, UserErrors};
use super::fields::Fields;
use crate::listeners::admin::error::AdminError;
use crate::listeners::admin::listener::{AdminListener, Changeable, Operator};
use crate::listeners::admin::request_fault::RequestFault;
use crate::sign_in::AccountCode;

/// List users
///
/// Role: viewer. Email addresses need the role operator.
#[utoipa::path(
    get,
    path = "/api/v1/users",
    operation_id = "list_users",
    params(
        ("ready" = Option<bool>, Query,
            description = "Whether to add what each user can have, and to ask the VPN servers who \
                is connected. This loads every profile."),
        ("idle" = Option<u32>, Query,
            description = "Only users who have had a device for this many seconds, and were not \
                connected in that time.",
            minimum = 1, maximum = 4_294_967_295_u32),
        ("related" = Option<UserName>, Query,
            description = "Only the user with this name, and the users who may be the same person, \
                such as `Mira` and `mira-laptop` for `mira`."),
        ("count" = Option<bool>, Query,
            description = "Whether to leave `users` empty, and to count those with access instead."),
    ),
    responses((status = 200, description = "The users", body = UserList), UserErrors),
)]
pub(super) async fn list(
    request: HttpRequest,
    listener: Data<AdminListener>,
) -> Result<Json<UserList>, AdminError> {
    let operator = listener.enter(&request, AdminRole::Viewer)?;
    let mut fields = Fields::from_query(&request)?;
    let ready = fields.flag("ready")?;
    let idle = fields.number("idle", 1..=u32::MAX)?.map(u64::from);
    let related: Option<UserName> = fields.optional("related")?;
    let is_count = fields.flag("count")?;
    fields.finish()?;

    let people = match &related {
        _ if ready || idle.is_some() => listener.service.people_live().await?,
        Some(name) => listener.service.people_near(std::slice::from_ref(name)).await?,
        None => listener.service.people().await?,
    };
    let pasted_address = related.as_ref().and_then(pasted_address);
    let mut did_you_mean = None;
    let related: Option<Vec<_>> = related.map(|name| {
        let index = people.name_index();
        let resolved =
            people.known_users().resolve(&name, NameQuestion::to_end(NameSource::Program));
        let meant = resolved.suggestion().filter(|_| !resolved.is_user());
        let meant = meant.and_then(|user| people.user(user));
        did_you_mean = meant.map(|person| person.to_api(&people, sees_email(&operator)));
        let others = index.related(name.as_str()).into_iter().map(|other| other.user.clone());
        others.chain([name]).collect()
    });
    let users = people
        .users()
        .filter(|person| related.as_ref().is_none_or(|names| names.contains(&person.name)))
        .filter(|person| idle.is_none_or(|seconds| people.is_idle(person, seconds)));
    let (users, with_access) = if is_count {
        (Vec::new(), Some(users.filter(|person| people.is_active(person)).count()))
    } else {
        (users.map(|person| person.to_api(&people, sees_email(&operator))).collect(), None)
    };
    let users = if ready { listener.service.with_readiness(users).await } else { users };

    let mut warnings = people.doubts();
    if idle.is_some_and(|seconds| !people.has_watched_for(seconds)) {
        let reason = match people.watched_since {
            Some(since) => format!("it has recorded connections only since {since}"),
            None => "no VPN server reports its connections".to_owned(),
        };
        warnings.push(format!("jeton cannot tell who is idle, because {reason}"));
    }
    let any_user = people.serves_any_user;
    Ok(Json(UserList { users, any_user, with_access, warnings, did_you_mean, pasted_address }))
}

fn pasted_address(name: &UserName) -> Option<UserName> {
    UserName::new(cleaned(name.as_str())).ok().filter(|address| address != name)
}

/// Show the settings, links and devices of a user
///
/// Role: viewer. The email address needs the role operator.
#[utoipa::path(
    get,
    path = "/api/v1/users/{user}",
    operation_id = "show_user",
    params(("user" = UserName, Path, description = "The name of the user")),
    responses((status = 200, description = "The user", body = UserDetails), OneUserErrors),
)]
pub(super) async fn show(
    request: HttpRequest,
    listener: Data<AdminListener>,
) -> Result<Json<UserDetails>, AdminError> {
    let operator = listener.enter(&request, AdminRole::Viewer)?;
    let name = user_in_path(&request, "")?;
    Fields::none(&request)?;

    let people = listener.service.person_live(&name).await?;
    let person = people.find_user(&name)?;
    let row = person.to_api(&people, sees_email(&operator));
    // The finding may quote an address from the list.
    let note = staff::report::note(&listener.service.ledger.copy().state, &name);
    Ok(Json(UserDetails {
        user: row.user,
        autologin: row.autologin,
        blocked: row.blocked,
        closed_elsewhere: person.settings.closed_elsewhere,
        until: row.until,
        email: row.email,
        language: row.language,
        connected: row.connected,
        last_seen: row.last_seen,
        never_seen: row.never_seen,
        account: person.settings.account.map(|account| AccountCode(account).to_string()),
        invitation: row.invitation,
        staff: note.filter(|_| sees_email(&operator)),
        connections: person.connections(&listener.service.people_sources.connections.tunnels(None)),
        links: links(person, operator.holder().role),
        devices: person.devices.iter().map(|it| it.to_api(sees_email(&operator))).collect(),
        warnings: people.doubts(),
    }))
}

fn sees_email(operator: &Operator) -> bool {
    operator.holder().role > AdminRole::Viewer
}

fn links(person: &Person, reader: AdminRole) -> Vec<UserLinkInfo> {
    let name = |id| person.devices.iter().find(|device| device.id == id).map(Device::name);
    let links = person.links.iter().map(|link| UserLinkInfo {
        token: link.to_api(reader),
        mailed_at: link.mailed_at,
        renews: link.renews.and_then(name),
    });
    links.collect()
}

/// Allow or deny a user autologin profiles
///
/// It applies from the next download on, also to existing links. Role: admin.
#[utoipa::path(
    put,
    path = "/api/v1/users/{user}/autologin",
    operation_id = "permit_autologin",
    params(("user" = UserName, Path, description = "The name of the user")),
    request_body = Permission,
    responses((status = 200, description = "What applies now", body = Permitted), PermitErrors),
)]
pub(super) async fn permit(
    request: HttpRequest,
    listener: Data<AdminListener>,
    body: RequestBody,
) -> Result<Json<Permitted>, AdminError> {
    let operator = listener.enter(&request, AdminRole::Admin)?;
    let user = user_in_path(&request, "/autologin")?;
    let autologin = Fields::from_body(&request, &body)?.read(|fields| fields.boolean("allowed"))?;
    // A name that was allowed under older rules can still be denied.
    let user = if autologin {
        NewUserName::try_from(user).map_err(AdminError::UnsafeName)?.into()
    } else {
        user
    };
    let what = format!("{} autologin for {user}", if autologin { "allowed" } else { "denied" });
    let permitted = user.clone();
    let permit = |node: Changeable| async move { node.ledger.permit(permitted, autologin).await };
    let event = AccessEvent::Autologin { user: user.clone(), allowed: autologin };
    let near = if autologin {
        Vec::new()
    } else {
        listener.service.resolve_ended(&user).await.users_left()
    };
    listener.change(operator.about(&user).changing(event), what, permit).await?;
    Ok(Json(Permitted { user, autologin, near }))
}

/// Returns the user in the path. The router's own decoding repairs what is badly encoded, so the
/// path is read as it was sent.
pub(super) fn user_in_path(request: &HttpRequest, suffix: &str) -> Result<UserName, AdminError> {
    let path = request.uri().path();
    let name = path.strip_prefix("/api/v1/users/");
    let name = name.and_then(|rest| rest.strip_suffix(suffix)).ok_or(AdminError::NotFound)?;
    let name = percent::decode(name, Plus::Plus).ok_or(RequestFault::UserEncoding)?;
    Ok(UserName::new(name).map_err(RequestFault::User)?)
}
