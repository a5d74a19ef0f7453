//! `GET /api/v1/downloads`: the downloads that got certificates, filtered and in pages.

use actix_web::HttpRequest;
use actix_web::web::{Data, Json};
use jeton_api::json::downloads::DownloadList;
use jeton_core::token::{AdminRole, Batch, Nonce, UnixSeconds, UserName};
use jeton_ledger::{DownloadCursor, DownloadQuery};

use super::error_responses::ReadErrors;
use super::fields::Fields;
use crate::listeners::admin::{AdminError, AdminListener};

/// List the devices with certificates from jeton
///
/// Lists the devices that got a certificate of their own, until it expires. Role: viewer.
#[utoipa::path(
    get,
    path = "/api/v1/downloads",
    operation_id = "list_downloads",
    params(
        ("user" = Option<UserName>, Query, description = "Only the devices of this user."),
        ("token" = Option<Nonce>, Query, description = "Only the devices from the link with this \
                                                        id."),
        ("batch" = Option<Batch>, Query, description = "Only the devices from this batch of links."),
        ("ended" = Option<bool>, Query,
            description = "Whether to list revoked devices, too."),
        ("expires_within" = Option<u32>, Query,
            description = "Only those whose certificates expire within this many seconds.",
            minimum = 1, maximum = 4_294_967_295_u32),
        ("limit" = Option<u32>, Query, description = "At most this many; the default is 100.",
            minimum = 1, maximum = 1000),
        ("after" = Option<DownloadCursor>, Query,
            description = "Only those after this position, the `next` of another response."),
    ),
    responses((status = 200, description = "A page of the list", body = DownloadList), ReadErrors),
)]
pub(super) async fn list(
    request: HttpRequest,
    listener: Data<AdminListener>,
) -> Result<Json<DownloadList>, AdminError> {
    listener.enter(&request, AdminRole::Viewer)?;
    let query =
        Fields::from_query(&request)?.read(|fields| read(fields, listener.service.now()))?;
    Ok(Json(listener.service.downloads(query).await))
}

fn read(fields: &mut Fields, now: UnixSeconds) -> Result<DownloadQuery, AdminError> {
    let from_now = |seconds: u32| now.plus(seconds.into());
    Ok(DownloadQuery {
        user: fields.optional("user")?,
        token: fields.optional("token")?,
        batch: fields.optional("batch")?,
        with_ended: fields.flag("ended")?,
        expires_until: fields.number("expires_within", 1..=u32::MAX)?.map(from_now),
        limit: fields.limit()?,
        after: fields.optional("after")?,
        ..DownloadQuery::default()
    })
}
