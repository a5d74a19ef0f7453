//! `POST /api/v1/records`: records tokens that were minted elsewhere, so that lists show them
//! before their first use.

use std::sync::Arc;

use actix_web::HttpRequest;
use actix_web::web::{self, Data, Json};
use futures_util::future::try_join_all;
use jeton_core::token::{
    AdminRole, Claims, ProfileKind, Purpose, TimeError, TokenId, UnixSeconds, VerifiedToken,
    VerifyError,
};
use jeton_ledger::{DeviceRef, EmailOutcome, EmailUpdate, Note, TokenRecord};

use super::body::RequestBody;
use super::corrections::end_links;
use super::error_responses::RecordErrors;
use super::fields::Fields;
use super::mailing::outcome_words;
use super::mint::{language, token_words};
use super::renewals::renewed_device;
use super::user_settings::correct_stored_address;
use crate::api::tokens::{
    CORRECTED_MAX, LINK_RECORDS_MAX, LinkRecord, NewLinkRecords, NewRecord, NewRecords,
    RECORDS_MAX, RecordRequest, Recorded, RecordedToken,
};
use crate::listeners::admin::error::AdminError;
use crate::listeners::admin::listener::{AdminListener, Changeable, MAILED_TO, Operator};
use crate::people::PeopleError;
use crate::people::earlier_links::WrongAddresses;
use crate::redeem::Refusal;
use crate::service::link_records::{RenewedDevice, store_email};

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
    details: LinkRecord,
    device: Option<DeviceRef>,
) -> Result<RecordedToken, AdminError> {
    let claims = token.claims();
    let (user, ledger) = (&claims.user, &listener.service.ledger);
    let operator = operator.about(user);
    let note = details.note.clone().unwrap_or_default();
    let standing = ledger.standing(&token)?;
    let answer = standing.answer(kind, claims.uses, claims.expires_at(), ledger.now());
    let mut recorded = RecordedToken::new(token.id(), kind, claims, note.clone(), answer.ends_at);

    let email = details.email(token.id());
    let words = format!("recorded {} {} for {user}", token_words(listener, kind), claims.nonce);
    let what = match (&email, details.outcome) {
        (None, _) => words,
        (Some(email), None) => format!("{words}, {MAILED_TO}{}", email.to),
        (Some(email), Some(EmailOutcome::Unknown)) if email.problem.is_empty() => {
            format!("{words}, to be {MAILED_TO}{}", email.to)
        }
        (Some(email), Some(_)) => outcome_words(email, user),
    };
    let sent_to = match &email {
        Some(email) => (email.outcome == EmailOutcome::Sent).then(|| email.to.clone()),
        None if details.corrects.is_empty() => None,
        None => ledger.copy().state.emails().sent_to(user, token.id()).cloned(),
    };

    let link = TokenRecord::of(token.id(), kind, claims);
    let renewed = device.map(|device| RenewedDevice { device, is_exclusive: details.exclusive });
    let records = Arc::clone(&listener.service.link_records);
    records.note_network(link.token, claims.network);
    let store = move |node: Changeable| async move {
        records.store(&*node.ledger, link, note, renewed).await?;
        let Some(email) = email else { return Ok(()) };
        store_email(&*node.ledger, email).await.map_err(AdminError::from)
    };
    match listener.change(operator.clone(), what, store).await {
        Err(AdminError::People(PeopleError::NeedlessRenewal)) => {
            return Ok(RecordedToken { passed_over: true, ..recorded });
        }
        stored => stored?,
    }

    if let Some(to) = &sent_to {
        let corrects = Vec::from_iter(details.corrects.into_iter().filter(|it| !it.is_same(to)));
        let wrong = WrongAddresses::Only(&corrects);
        let links = wrong.links(&ledger.copy().state, user);
        recorded.earlier_links = end_links(listener, &operator, user, links).await;
        recorded.stored_email = correct_stored_address(listener, &operator, user, wrong, to).await;
    }
    Ok(recorded)
}

impl LinkRecord {
    fn email(&self, token: TokenId) -> Option<EmailUpdate> {
        Some(EmailUpdate {
            token,
            to: self.mailed_to.clone()?,
            outcome: self.outcome.unwrap_or(EmailOutcome::Sent),
            problem: self.problem.clone().unwrap_or_default(),
            language: self.language.clone(),
        })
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
                outcome: fields.one_of("outcome", &EmailOutcome::ALL, EmailOutcome::as_str)?,
                problem: fields.optional("problem")?,
                language: language(fields)?.map(|language| language.to_string()),
                corrects: fields.list_or_empty("corrects", CORRECTED_MAX, "email addresses")?,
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
    pub(super) fn new(
        token: TokenId,
        kind: ProfileKind,
        claims: &Claims,
        note: Note,
        ends_at: UnixSeconds,
    ) -> Self {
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
            ends_at: Some(ends_at),
            earlier_links: Vec::new(),
        }
    }
}
