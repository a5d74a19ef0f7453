//! `POST /api/v1/records`: records tokens that were minted elsewhere, so that lists show them
//! before their first use.

use std::sync::Arc;

use actix_web::HttpRequest;
use actix_web::web::{self, Data, Json};
use futures_util::future::try_join_all;
use jeton_core::token::{
    AdminRole, Claims, ProfileKind, Purpose, TimeError, TokenId, VerifiedToken, VerifyError,
};
use jeton_ledger::{DeviceRef, Note, TokenRecord};

use super::body::RequestBody;
use super::error_responses::RecordErrors;
use super::fields::Fields;
use super::mint::token_words;
use super::renewals::renewed_device;
use crate::api::tokens::{
    LINK_RECORDS_MAX, LinkRecord, NewLinkRecords, NewRecord, NewRecords, RECORDS_MAX,
    RecordRequest, Recorded, RecordedToken,
};
use crate::listeners::admin::error::AdminError;
use crate::listeners::admin::listener::{AdminListener, Changeable, MAILED_TO, Operator};
use crate::people::PeopleError;
use crate::redeem::Refusal;
use crate::service::link_records::{RenewedDevice, store_mailing};

/// Record links that were minted elsewhere
///
/// Role: operator. If one of them is refused, none is recorded.
#[utoipa::path(
    post,
    path = "/api/v1/records",
    operation_id = "record_tokens",
    request_body = RecordRequest,
    responses(
        (status = 200, description = "The claims of the tokens", body = Recorded),
        RecordErrors,
    ),
)]
pub(super) async fn record(
    request: HttpRequest,
    listener: Data<AdminListener>,
    body: RequestBody,
) -> Result<Json<Recorded>, AdminError> {
    let operator = listener.enter(&request, AdminRole::Operator)?;
    let asked = Fields::from_body(&request, &body)?.read(read)?;
    let is_one = matches!(asked, RecordRequest::One(_));
    let links = asked.into_links();

    // The listener has one thread, and signatures take most of this request's time.
    let redeemer = Arc::clone(&listener.service.redeemer);
    let verify = move |link: LinkRecord| (redeemer.keys.verify(&link.token), link);
    let verified: Vec<_> = web::block(move || links.into_iter().map(verify).collect()).await?;

    let renewals = verified.iter().filter(|(_, link)| link.renews.is_some());
    let tokens = renewals.filter_map(|(token, _)| token.as_ref().ok());
    let users: Vec<_> = tokens.map(|token| token.claims().user.clone()).collect();
    let people =
        if users.is_empty() { None } else { Some(listener.service.people_or_all(&users).await?) };

    let mut changes = Vec::new();
    for (token, link) in verified {
        let (token, kind) = check(&listener, token)?;
        let device = match (&people, &link.renews) {
            (Some(people), Some(name)) => {
                Some(renewed_device(&listener, people, &token.claims().user, name)?.to_ref())
            }
            _ => None,
        };
        changes.push(record_one(&listener, operator.clone(), token, kind, link, device));
    }
    let mut recorded = try_join_all(changes).await?;

    if is_one && let Some(only) = recorded.pop() {
        return Ok(Json(Recorded::One(only)));
    }
    Ok(Json(Recorded::Several(recorded)))
}

async fn record_one(
    listener: &AdminListener,
    operator: Operator,
    token: Arc<VerifiedToken>,
    kind: ProfileKind,
    LinkRecord { note, mailed_to, exclusive, .. }: LinkRecord,
    device: Option<DeviceRef>,
) -> Result<RecordedToken, AdminError> {
    let claims = token.claims();
    let note = note.unwrap_or_default();
    let recorded = RecordedToken::new(token.id(), kind, claims, note.clone());
    let mailed = mailed_to.as_ref().map(|to| format!(", {MAILED_TO}{to}")).unwrap_or_default();
    let words = token_words(listener, kind);
    let what = format!("recorded {words} {} for {}{mailed}", claims.nonce, claims.user);

    let link = TokenRecord::of(token.id(), kind, claims);
    let renewed = device.map(|device| RenewedDevice { device, is_exclusive: exclusive });
    let records = Arc::clone(&listener.service.link_records);
    records.note_network(link.token, claims.network);
    let store = move |node: Changeable| async move {
        records.store(&*node.ledger, link.clone(), note, renewed).await?;
        let Some(to) = mailed_to else { return Ok(None) };
        store_mailing(&*node.ledger, &link, to).await.map_err(AdminError::from)
    };
    match listener.change(operator.about(&claims.user), what, store).await {
        Ok(stored_email) => Ok(RecordedToken { stored_email, ..recorded }),
        Err(AdminError::People(PeopleError::NeedlessRenewal)) => {
            Ok(RecordedToken { passed_over: true, ..recorded })
        }
        Err(error) => Err(error),
    }
}

/// Takes `tokens`, or else `token`, or else `links`.
pub(super) fn read(fields: &mut Fields) -> Result<RecordRequest, AdminError> {
    Ok(if fields.has("token") && !fields.has("tokens") {
        let token = fields.required("token")?;
        RecordRequest::One(NewRecord { token, note: fields.optional("note")? })
    } else if fields.has("links") && !fields.has("tokens") {
        let links = fields.objects("links", LINK_RECORDS_MAX, |fields| {
            Ok(LinkRecord {
                token: fields.required("token")?,
                note: fields.optional("note")?,
                renews: fields.optional("renews")?,
                mailed_to: fields.address("mailed_to")?,
                exclusive: fields.switch("exclusive")?,
            })
        })?;
        RecordRequest::Detailed(NewLinkRecords { links })
    } else {
        let tokens = fields.list("tokens", RECORDS_MAX, "tokens")?;
        RecordRequest::Several(NewRecords { tokens, note: fields.optional("note")? })
    })
}

impl RecordRequest {
    fn into_links(self) -> Vec<LinkRecord> {
        let (tokens, note) = match self {
            Self::Detailed(NewLinkRecords { links }) => return links,
            Self::Several(NewRecords { tokens, note }) => (tokens, note),
            Self::One(NewRecord { token, note }) => (vec![token], note),
        };
        let link = |token| LinkRecord { token, note: note.clone(), ..LinkRecord::default() };
        tokens.into_iter().map(link).collect()
    }
}

/// Returns a token that still gives profiles, and their kind.
fn check(
    listener: &AdminListener,
    token: Result<Arc<VerifiedToken>, VerifyError>,
) -> Result<(Arc<VerifiedToken>, ProfileKind), AdminError> {
    let token = token.map_err(|_| AdminError::NotAProfileToken)?;
    let Purpose::Profile(kind) = token.claims().purpose else {
        return Err(AdminError::NotAProfileToken);
    };
    if let Err(TimeError::Expired(at)) = token.claims().validate_time(listener.service.now()) {
        return Err(AdminError::Dead(Refusal::Expired(at)));
    }
    if listener.service.ledger.standing(&token)?.before_ledger {
        return Err(AdminError::Dead(Refusal::BeforeLedger));
    }
    Ok((token, kind))
}

impl RecordedToken {
    pub(super) fn new(token: TokenId, kind: ProfileKind, claims: &Claims, note: Note) -> Self {
        Self {
            id: token.nonce,
            key_id: token.key_id,
            batch: token.nonce.batch(),
            user: claims.user.clone(),
            profile_type: kind,
            uses: claims.uses.count(),
            network: claims.network,
            note,
            issued_at: claims.issued_at,
            expires_at: claims.expires_at(),
            passed_over: false,
            stored_email: None,
        }
    }
}
