//! Records a link that was minted elsewhere, and what has become of its email.

use std::sync::Arc;

use jeton_access::activity::{EmailFacts, LinkAction, LinkStep};
use jeton_access::people::address_correction::AddressCorrection;
use jeton_access::people::{Device, PeopleError};
use jeton_api::json::records::{LinkRecord, RecordedToken};
use jeton_core::token::{ProfileKind, VerifiedToken};
use jeton_ledger::{EmailOutcome, EmailUpdate, TokenRecord};

use super::corrections::{correct_address, stored_address, used_elsewhere};
use super::minting::logged_kind;
use crate::listeners::admin::error::AdminError;
use crate::listeners::admin::listener::{AdminListener, Changeable, Operator};
use crate::service::link_records::{LinkRecords, RenewedDevice, UnrecordedLink, store_email};

/// Records `token` with its `details`, as the renewal link of `device` if there is one.
pub(in crate::listeners::admin) async fn record_one(
    listener: &AdminListener,
    operator: Operator,
    token: VerifiedToken,
    kind: ProfileKind,
    details: LinkRecord,
    device: Option<&Device>,
) -> Result<RecordedToken, AdminError> {
    let claims = token.claims();
    let (user, ledger) = (&claims.user, &listener.service.ledger);
    let operator = operator.about(user);
    let note = details.note.clone().unwrap_or_default();
    let standing = ledger.standing(&token)?;
    let answer = standing.answer(kind, claims.uses, claims.expires_at(), ledger.now());
    let mut recorded = RecordedToken::new(token.id(), kind, claims, note.clone(), answer.ends_at);

    let email = details.email(token.id());
    let is_begun = |it: &EmailUpdate| it.outcome == EmailOutcome::Unknown && it.problem.is_empty();
    let what = match &email {
        Some(email) if details.outcome.is_some() && !is_begun(email) => {
            LinkAction::emailed(email, user)
        }
        Some(_) | None => LinkAction {
            step: LinkStep::Recorded,
            id: claims.nonce,
            user: user.clone(),
            kind: logged_kind(listener, kind),
            email: email.as_ref().map(EmailFacts::from),
        },
    };

    let record = TokenRecord::of(token.id(), kind, claims);
    let link = UnrecordedLink { record: record.clone(), note, network: claims.network };
    let renewed = device.map(|device| RenewedDevice::new(device, details.exclusive));
    let records = Arc::clone(&listener.service.link_records);
    let is_invitation = details.from_staff_job && device.is_none();
    let store = move |node: Changeable| async move {
        if is_invitation {
            LinkRecords::store_invitation(&*node.ledger, link).await?;
        } else {
            records.store(&*node.ledger, link, renewed).await?;
        }
        let Some(email) = email else { return Ok(()) };
        store_email(&*node.ledger, email).await.map_err(AdminError::from)
    };
    match listener.change(operator.clone(), what, store).await {
        Err(AdminError::People(PeopleError::NeedlessRenewal)) => {
            return Ok(RecordedToken { passed_over: true, ..recorded });
        }
        stored => stored?,
    }

    let Some(email) = ledger.copy().state.emails().of_link(&record).cloned() else {
        return Ok(recorded);
    };
    let is_correction = !details.corrects.is_empty();
    if is_correction {
        let correction = AddressCorrection::of(&details.corrects, Some(&email.to));
        recorded.earlier_links =
            correct_address(listener, &operator, user, &correction, &email.to).await;
    } else if device.is_none() {
        recorded.used_elsewhere = used_elsewhere(listener, user, &email.to).await;
    }
    if is_correction || email.outcome == EmailOutcome::Sent {
        recorded.stored_email = stored_address(listener, user);
    }
    Ok(recorded)
}
