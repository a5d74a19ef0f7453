//! `GET /api/v1/tokens`: the tokens that the ledger knows, filtered and in pages.

use actix_web::HttpRequest;
use actix_web::web::{Data, Json};
use jeton_api::json::tokens::{CountedTokenList, TokenInfo, TokenList};
use jeton_core::token::{AdminRole, Batch, ProfileKind, UserName};
use jeton_ledger::{Cursor, StateFilter, TokenQuery};

use super::error_responses::ReadErrors;
use super::fields::Fields;
use super::totals::Totals;
use crate::listeners::admin::{AdminError, AdminListener};

/// List links
///
/// Lists the links that were minted by the API, recorded, or used at least once. Role: viewer.
/// Email addresses need the role operator. The header `Prefer: return=minimal` saves the time of counting them.
#[utoipa::path(
    get,
    path = "/api/v1/tokens",
    operation_id = "list_tokens",
    params(
        ("user" = Option<UserName>, Query, description = "Only the links of this user."),
        ("profile_type" = Option<ProfileKind>, Query,
            description = "Only those of this profile kind."),
        ("state" = Option<StateFilter>, Query, description = "Only those in this state. The \
            default is `live`: those without a `refusal`. Only `all` lists expired links, for a day \
            or two."),
        ("batch" = Option<Batch>, Query, description = "Only the links of this batch."),
        ("limit" = Option<u32>, Query, description = "At most this many; the default is 100.",
            minimum = 1, maximum = 1000),
        ("after" = Option<Cursor>, Query,
            description = "Only those after this position, the `next` of another response."),
    ),
    responses(
        (status = 200, description = "A page of the list", body = CountedTokenList),
        ReadErrors,
    ),
)]
pub(super) async fn list(
    request: HttpRequest,
    listener: Data<AdminListener>,
    totals: Data<Totals>,
) -> Result<Json<CountedTokenList>, AdminError> {
    let role = listener.enter(&request, AdminRole::Viewer)?.holder().role;
    let query = Fields::from_query(&request)?.read(read)?;
    let page = listener.service.tokens(query.clone()).await;
    // Counting reads the whole list, so a client that needs no total can decline it.
    let is_minimal = request.headers().get("prefer").is_some_and(|p| p == "return=minimal");
    let total =
        if is_minimal { None } else { Some(totals.list_len(&listener, query, &page).await) };
    let tokens = page.tokens.into_iter().map(|link| TokenInfo::from_listed(link, role)).collect();
    Ok(Json(CountedTokenList { page: TokenList { tokens, next: page.next }, total }))
}

fn read(fields: &mut Fields) -> Result<TokenQuery, AdminError> {
    Ok(TokenQuery {
        state: fields.one_of("state", &StateFilter::ALL, StateFilter::as_str)?.unwrap_or_default(),
        user: fields.optional("user")?,
        kind: fields.one_of("profile_type", &ProfileKind::ALL, ProfileKind::as_str)?,
        batch: fields.optional("batch")?,
        limit: fields.limit()?,
        after: fields.optional("after")?,
        ..TokenQuery::default()
    })
}
