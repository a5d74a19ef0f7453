//! `GET /api/v1/tokens`: the tokens that the ledger knows, filtered and in pages.

use actix_web::HttpRequest;
use actix_web::web::{Data, Json};

use super::error_responses::ReadErrors;
use super::fields::Fields;
use super::totals::Totals;
use crate::admin::{AdminDoor, AdminError};
use crate::api::tokens::{CountedTokenList, TokenInfo, TokenList};
use crate::ledger::{Cursor, ListedToken, StateFilter, TokenQuery};
use crate::token::{AdminRole, Batch, ProfileKind, UserName};

/// The most tokens of one page.
const LIMIT_MAX: u32 = 1_000;

/// Which tokens to list.
#[derive(utoipa::IntoParams)]
#[into_params(parameter_in = Query)]
struct TokenListQuery {
    /// Only those of this user.
    #[param(value_type = UserName, required = false)]
    user: Option<UserName>,
    /// Only those of this profile kind.
    #[param(value_type = ProfileKind, required = false)]
    profile_type: Option<ProfileKind>,
    /// Only those in this state. The default is `live`, which is `unused` and `in-use`.
    #[param(value_type = StateFilter, required = false)]
    state: StateFilter,
    /// Only those of this mint run.
    #[param(value_type = Batch, required = false)]
    batch: Option<Batch>,
    /// At most this many; the default is 100.
    #[param(value_type = u32, required = false, minimum = 1, maximum = 1000)]
    limit: u32,
    /// Only those after this position, the `next` of another response.
    #[param(value_type = Cursor, required = false)]
    after: Option<Cursor>,
}

/// List tokens
///
/// Lists the tokens that were minted on a node, recorded, or used at least once, and that are not
/// expired. Role: viewer. The header `Prefer: return=minimal` saves the time of counting them.
#[utoipa::path(
    get,
    path = "/api/v1/tokens",
    operation_id = "list_tokens",
    params(TokenListQuery),
    responses(
        (status = 200, description = "A page of the list", body = CountedTokenList),
        ReadErrors,
    ),
)]
pub(super) async fn list(
    request: HttpRequest,
    door: Data<AdminDoor>,
    totals: Data<Totals>,
) -> Result<Json<CountedTokenList>, AdminError> {
    door.enter(&request, AdminRole::Viewer)?;
    let query = Fields::of_query(&request)?.read(TokenListQuery::read)?.query();
    let page = door.tokens(query.clone()).await;
    // A header, because a node of 0.1.0 rejects an unknown query key.
    let is_minimal = request.headers().get("prefer").is_some_and(|p| p == "return=minimal");
    let total = if is_minimal { None } else { Some(totals.of(&door, query, &page).await) };
    let tokens = page.tokens.into_iter().map(TokenInfo::of).collect();
    Ok(Json(CountedTokenList { page: TokenList { tokens, next: page.next }, total }))
}

impl TokenListQuery {
    fn read(fields: &mut Fields) -> Result<Self, AdminError> {
        let state = fields.one_of("state", &StateFilter::ALL, StateFilter::as_str)?;
        Ok(Self {
            user: fields.optional("user")?,
            profile_type: fields.one_of("profile_type", &ProfileKind::ALL, ProfileKind::as_str)?,
            state: state.unwrap_or_default(),
            batch: fields.optional("batch")?,
            limit: fields.number("limit", 1..=LIMIT_MAX)?.unwrap_or(100),
            after: fields.optional("after")?,
        })
    }

    fn query(self) -> TokenQuery {
        let Self { user, profile_type: kind, state, batch, limit, after } = self;
        let limit = usize::try_from(limit).unwrap_or(TokenQuery::LIMIT);
        TokenQuery { user, kind, state, batch, after, limit, ..TokenQuery::default() }
    }
}

impl TokenInfo {
    fn of(ListedToken { token, state }: ListedToken) -> Self {
        let uses_left = token.uses_left();
        let record = token.record;
        Self {
            id: record.token.nonce,
            key_id: record.token.key_id,
            batch: record.token.nonce.batch(),
            user: record.user,
            profile_type: record.kind,
            uses: record.uses.count(),
            used: token.used,
            uses_left,
            state,
            note: token.note,
            issued_at: record.issued_at,
            expires_at: record.expires_at,
        }
    }
}
