//! Mints at most one link for all requests with the same idempotency key.
//!
//! The key determines the batch of the link, so the ledger's record of the link identifies a repeat,
//! also after a restart. The response to a repeat signs the recorded claims again. Signatures are
//! deterministic, so that gives the same token, and jeton does not have to store it.

use std::ops::RangeInclusive;

use jeton_api::json::tokens::{MailFailure, MailReport, MintedToken, NewToken};
use jeton_api::mint::token_record;
use jeton_core::text::mail_address::MailAddress;
use jeton_core::token::{Batch, Lifetime, UserName};
use jeton_ledger::{EmailOutcome, LinkEmail, ListedToken, StateFilter, TokenQuery};
use jeton_mint::{Minted, Minter, Order};
use jeton_redeem::Refusal;
use jeton_redeem::digest_cache::KeyDigest;

use super::corrections::stored_address;
use super::minting::{describe, look, mint_new, unusable};
use crate::listeners::admin::error::AdminError;
use crate::listeners::admin::keyed_mints::MintEffects;
use crate::listeners::admin::listener::{AdminListener, Operator};

/// How many characters an idempotency key may have. A shorter one is hardly random.
pub(in crate::listeners::admin) const KEY_LENS: RangeInclusive<usize> = 16..=128;

/// Mints the link that `new` asks for, unless an earlier request with its idempotency key has.
pub(in crate::listeners::admin) async fn mint_once(
    listener: &AdminListener,
    operator: Operator,
    new: NewToken,
) -> Result<MintedToken, AdminError> {
    let Some(key) = &new.idempotency_key else {
        return mint_new(listener, operator, new, None).await;
    };
    let minter = listener.service.minter.load_full().ok_or(AdminError::NoSigningKey)?;
    let user = new.user.name();
    // No name contains a NUL, so different requests have different texts.
    let request =
        ["idempotency key", operator.holder().name.as_str(), user.as_str(), key].join("\0");
    let batch = batch_of(&minter, &request);

    let entry = listener.keyed_mints.entry(KeyDigest::from_key(&request));
    let mut effects = entry.lock().await;
    if let Some(link) = recorded_link(listener, user, batch) {
        return repeat(listener, &minter, new, link, effects.clone()).await;
    }
    let answer = mint_new(listener, operator, new, Some(batch)).await?;
    *effects = Some(MintEffects::of(&answer));
    Ok(answer)
}

/// Returns the batch of `request`. It depends on the signing key, because an operator could otherwise
/// search for an idempotency key that has the batch of a colleague's link, and be shown that link.
fn batch_of(minter: &Minter, request: &str) -> Batch {
    let [a, b, c, d, ..] = minter.sign_session(request.as_bytes());
    Batch([a, b, c, d])
}

fn recorded_link(listener: &AdminListener, user: &UserName, batch: Batch) -> Option<ListedToken> {
    let query = TokenQuery {
        user: Some(user.clone()),
        batch: Some(batch),
        state: StateFilter::All,
        limit: 1,
        scan_limit: usize::MAX,
        ..TokenQuery::default()
    };
    listener.service.ledger.copy().state.tokens(&query, listener.service.now()).tokens.pop()
}

/// Returns the response of the request that has minted `link`, and changes nothing.
async fn repeat(
    listener: &AdminListener,
    minter: &Minter,
    new: NewToken,
    link: ListedToken,
    effects: Option<MintEffects>,
) -> Result<MintedToken, AdminError> {
    let mut minted =
        sign_again(minter, &new, &link).ok_or(AdminError::Dead(Refusal::ClaimsMismatch))?;
    let profile_valid_until = match look(listener, &minted).await {
        Ok(delivery) => delivery.valid_until,
        // The email may have been faster than the repeat.
        Err(Refusal::UsedUp) => None,
        Err(refusal) => return Err(unusable(refusal)),
    };
    let described = describe(listener, &mut minted, link.token.note).await?;
    let mut answer = MintedToken { profile_valid_until, repeated: true, ..described };
    match effects {
        Some(effects) => effects.add_to(&mut answer),
        None => answer.mail = link.email.map(recorded_report),
    }
    if answer.mail.is_some() {
        answer.recorded.stored_email = stored_address(listener, new.user.name());
    } else {
        answer.mail = new.email.map(untried_report);
    }
    Ok(answer)
}

/// Returns the token of `link`, or `None` if `minter` has not signed it.
fn sign_again(minter: &Minter, new: &NewToken, link: &ListedToken) -> Option<Minted> {
    let record = &link.token.record;
    let seconds = record.expires_at.get().checked_sub(record.issued_at.get())?;
    let order = Order {
        user: new.user.clone(),
        kind: record.kind,
        lifetime: Lifetime::from_seconds(seconds.try_into().ok()?).ok()?,
        uses: record.uses,
        network: link.network.limit(),
    };
    let minted = minter.mint_with(record.token.nonce, &order, record.issued_at).ok()?;
    (token_record(&minted) == *record).then_some(minted)
}

fn recorded_report(LinkEmail { to, outcome, problem, .. }: LinkEmail) -> MailReport {
    if outcome == EmailOutcome::Sent {
        return MailReport { to, sent: true, problem: None, hint: None, failure: None };
    }
    let problem = if problem.is_empty() { "jeton was interrupted" } else { problem.as_str() };
    failure_report(to, problem, outcome == EmailOutcome::Unknown)
}

fn untried_report(to: MailAddress) -> MailReport {
    failure_report(to, "an earlier attempt has created this link without emailing it", false)
}

fn failure_report(to: MailAddress, problem: &str, may_arrive: bool) -> MailReport {
    MailReport {
        to,
        sent: false,
        problem: Some(problem.to_owned()),
        hint: Some("pass the link on yourself, or send a new one".to_owned()),
        failure: Some(MailFailure { may_arrive, stop_after: None, pattern: None }),
    }
}
