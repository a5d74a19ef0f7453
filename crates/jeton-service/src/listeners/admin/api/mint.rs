//! `POST /api/v1/tokens`: mints a token, if this node has a signing key.

use std::net::{IpAddr, Ipv4Addr};
use std::num::NonZeroU32;
use std::sync::Arc;
use std::time::Duration;

use actix_web::web::Data;
use actix_web::{HttpRequest, HttpResponse, rt};
use jeton_core::os::random;
use jeton_core::profile::Passwords;
use jeton_core::token::{AdminRole, Lifetime, ProfileKind, UnixSeconds, UseLimit};
use jeton_ledger::{LedgerError, Note, OutcomeUnknown, Platform};
use serde_json::Value;

use super::body::RequestBody;
use super::corrections::end_links;
use super::error_responses::MintErrors;
use super::fields::{Fields, integer};
use super::mailing::MailRequest;
use super::renewals::renewed_device;
use super::user_settings::correct_stored_address;
use crate::api::tokens::{MailReport, MintedToken, NewToken, RecordedToken};
use crate::listeners::admin::error::AdminError;
use crate::listeners::admin::listener::{AdminListener, Changeable, MAILED_TO, Operator};
use crate::listeners::admin::request_fault::RequestFault;
use crate::mint::expiry::SENT_LIFETIME_S;
use crate::mint::{Minted, Minter, Order, token_record};
use crate::people::earlier_links::WrongAddresses;
use crate::people::{Device, PeopleError};
use crate::redeem::{Attempt, Delivery, Intent, Refusal};
use crate::service::link_records::RenewedDevice;
use crate::texts::qr::QrDrawing;
use crate::texts::share::Language;

/// The resolution of issue times.
const A_SECOND: Duration = Duration::from_secs(1);

/// Mint a link
///
/// The token is in the ledger before the response is sent. A token that would give no profile is
/// not minted. With `email`, its share link is sent; `mail.sent` says whether that worked. Role:
/// operator.
#[utoipa::path(
    post,
    path = "/api/v1/tokens",
    operation_id = "mint_token",
    request_body = NewToken,
    responses((status = 201, description = "The token", body = MintedToken), MintErrors),
)]
pub(super) async fn mint(
    request: HttpRequest,
    listener: Data<AdminListener>,
    body: RequestBody,
) -> Result<HttpResponse, AdminError> {
    let operator = listener.enter(&request, AdminRole::Operator)?;
    let new = Fields::from_body(&request, &body)?.read(NewToken::read)?;
    // A handler is dropped when its client disconnects, but the outcome of an email must be recorded.
    let task = rt::spawn(async move { mint_new(&listener, operator, new).await });
    let aborted = |_| LedgerError::OutcomeUnknown(OutcomeUnknown::Aborted);
    Ok(HttpResponse::Created().json(task.await.map_err(aborted)??))
}

async fn mint_new(
    listener: &AdminListener,
    operator: Operator,
    new: NewToken,
) -> Result<MintedToken, AdminError> {
    let mail =
        new.email.clone().map(|to| MailRequest::new(listener, to, new.language)).transpose()?;
    let user = new.user.name().clone();
    if new.renews.is_none() && listener.service.withholds_links(&user).await? {
        return Err(AdminError::Blocked);
    }

    let people = if new.renews.is_some() || new.replaces {
        Some(listener.service.people_or_all(std::slice::from_ref(&user)).await?)
    } else {
        None
    };
    let renewed = match (&people, &new.renews) {
        (Some(people), Some(name)) => Some(renewed_device(listener, people, &user, name)?),
        _ => None,
    };
    if let Some(device) = renewed.filter(|device| device.is_temporary && !new.include_guests) {
        return Err(PeopleError::Guest(device.user.clone()).into());
    }
    let (is_exclusive, replaces) = (new.exclusive, new.replaces);
    let (order, note) = new.order(renewed);
    let operator = operator.about(&user);
    let mut minted =
        mint_and_record(listener, operator.clone(), order, note, mail, renewed, is_exclusive)
            .await?;
    // The earlier links may be all that the user has, until the new one is on its way.
    if minted.mail.as_ref().is_some_and(|mail| !mail.sent) {
        return Ok(minted);
    }

    let person = people.as_ref().and_then(|people| people.user(&user));
    let mut earlier = Vec::new();
    if let Some(person) = person {
        let renewals = person.links.iter().filter(|link| {
            link.token.used == 0 && renewed.is_some_and(|device| link.renews == Some(device.id))
        });
        let invitations = person.waiting_links().filter(|_| replaces);
        earlier.extend(renewals.chain(invitations).map(|link| link.token.record.token));
    }
    if let Some(MailReport { to, .. }) = &minted.mail {
        let wrong = if replaces { WrongAddresses::AllBut(to) } else { WrongAddresses::Only(&[]) };
        earlier.extend(wrong.links(&listener.service.ledger.copy().state, &user));
        minted.recorded.stored_email =
            correct_stored_address(listener, &operator, &user, wrong, to).await;
    }
    minted.recorded.earlier_links = end_links(listener, &operator, &user, earlier).await;
    Ok(minted)
}

/// Mints a link that works now, and records it.
pub(super) async fn mint_and_record(
    listener: &AdminListener,
    operator: Operator,
    order: Order,
    note: Note,
    mail: Option<MailRequest>,
    renewed: Option<&Device>,
    is_exclusive: bool,
) -> Result<MintedToken, AdminError> {
    let minter = listener.service.minter.load_full().ok_or(AdminError::NoSigningKey)?;
    let (mut minted, profile_valid_until) = mint_usable(listener, &minter, order).await?;
    minted.access_until =
        listener.service.ledger.copy().state.registry().access_until(&minted.claims.user);
    let qr_svg = QrDrawing::of(&minted.links.scan).map(|drawing| drawing.svg());
    let qr_svg = qr_svg.map_err(RequestFault::NoQrCode)?;

    let token = token_words(listener, minted.kind);
    let user = &minted.claims.user;
    let lost_keys = listener.service.access.users_with_lost_keys(Some(user.clone())).await?;
    let delivers_lost_key = lost_keys.contains(user);
    let to =
        mail.as_ref().map(|mail| format!(", to be {MAILED_TO}{}", mail.to)).unwrap_or_default();
    let what = format!("minted {token} {} for {user}{to}", minted.claims.nonce);
    let record = token_record(&minted);
    let kept_note = note.clone();
    let renews = renewed.map(|device| RenewedDevice { device: device.to_ref(), is_exclusive });
    let records = Arc::clone(&listener.service.link_records);
    records.note_network(record.token, minted.claims.network);
    let record = |node: Changeable| async move {
        records.store(&*node.ledger, record, kept_note, renews).await
    };
    let operator = operator.about(user);
    listener.change(operator.clone(), what, record).await?;

    let mail = match mail {
        Some(mail) => Some(mail.send(listener, &operator, &minted, renewed).await?),
        None => None,
    };
    Ok(MintedToken {
        profile_valid_until,
        delivers_lost_key,
        mail,
        ..MintedToken::new(minted, note, qr_svg)
    })
}

/// Returns how the audit log calls a token. Without passwords, the usual kind is not worth a word.
pub(super) fn token_words(listener: &AdminListener, kind: ProfileKind) -> String {
    let has_passwords = listener.service.redeemer.profiles.passwords() != Passwords::None;
    if has_passwords || kind != ProfileKind::UserLocked {
        format!("{kind} token")
    } else {
        "token".to_owned()
    }
}

/// Mints a token, and returns it if a download with it would deliver the profile now. Also returns
/// the end of that profile.
async fn mint_usable(
    listener: &AdminListener,
    minter: &Minter,
    order: Order,
) -> Result<(Minted, Option<UnixSeconds>), AdminError> {
    let mut minted = minter.mint_one(&order, listener.service.now(), random::fill)?;
    let mut decision = look(listener, &minted).await;
    if let Err(Refusal::Revoked) = decision {
        if listener.service.ledger.copy().state.access().blocked().contains(&minted.claims.user) {
            return Err(AdminError::Blocked);
        }
        // The user's tokens may have been revoked within this second, which includes all that are
        // issued until its end. A token of the next second would outlive a second revocation in
        // this one, so wait until the second is over.
        tokio::time::sleep(A_SECOND).await;
        minted = minter.mint_one(&order, listener.service.now(), random::fill)?;
        decision = look(listener, &minted).await;
    }
    Ok((minted, decision.map_err(unusable)?.valid_until))
}

async fn look(listener: &AdminListener, minted: &Minted) -> Result<Delivery, Refusal> {
    let anywhere = IpAddr::V4(Ipv4Addr::UNSPECIFIED);
    let client = minted.claims.network.map_or(anywhere, |network| network.address());
    let attempt = Attempt {
        token: minted.token.as_str(),
        client,
        intent: Intent::Look,
        public_key: None,
        platform: Platform::Unknown,
    };
    listener.service.redeemer.redeem(attempt).await.map_err(|refused| refused.refusal)
}

/// Returns why a new token would give no profile.
fn unusable(refusal: Refusal) -> AdminError {
    match refusal {
        Refusal::Unverified(_) | Refusal::KeyMissing(_) | Refusal::NotAProfileToken => {
            AdminError::UntrustedSigningKey
        }
        Refusal::AutologinDenied => AdminError::NeedAutologin,
        Refusal::NoProfile(error) => AdminError::NoProfile(error),
        Refusal::ProfileUnreadable(error) => AdminError::Profiles(error),
        Refusal::LedgerUnavailable(error) | Refusal::OutcomeUnknown(error) => {
            AdminError::Ledger(error)
        }
        Refusal::LedgerOverloaded => AdminError::Ledger(LedgerError::Overloaded),
        Refusal::NotYet(_)
        | Refusal::Expired(_)
        | Refusal::ClockUncertain
        | Refusal::OutsideNetwork(_)
        | Refusal::Revoked
        | Refusal::BeforeLedger
        | Refusal::AccessEnded
        | Refusal::UsedUp
        | Refusal::DeviceLimit
        | Refusal::ClientGone
        | Refusal::CannotConnect(_)
        | Refusal::NotSigned
        | Refusal::NoIssuer(_)
        | Refusal::NotIssued(_)
        | Refusal::NotRepeatable { .. }
        | Refusal::ClaimsMismatch => AdminError::Dead(refusal),
    }
}

impl NewToken {
    pub(super) fn read(fields: &mut Fields) -> Result<Self, AdminError> {
        let email = fields.address("email")?;
        let usual_s = if email.is_some() { SENT_LIFETIME_S } else { Lifetime::HOUR.seconds() };
        Ok(Self {
            user: fields.required("user")?,
            profile_type: fields.one_of("profile_type", &ProfileKind::ALL, ProfileKind::as_str)?,
            lifetime: lifetime(fields, usual_s)?,
            uses: uses(fields)?,
            network: fields.optional("network")?,
            note: fields.optional("note")?,
            email,
            renews: fields.optional("renews")?,
            exclusive: fields.switch("exclusive")?,
            include_guests: fields.switch("include_guests")?,
            replaces: fields.switch("replaces")?,
            language: language(fields)?,
        })
    }

    fn order(self, renewed: Option<&Device>) -> (Order, Note) {
        let Self { user, profile_type, lifetime, uses, network, note, .. } = self;
        let kind = profile_type.or_else(|| renewed.map(Device::renewal_kind)).unwrap_or_default();
        let network = network.or_else(|| renewed?.renewal_network());
        (Order { user, kind, lifetime, uses, network }, note.unwrap_or_default())
    }
}

pub(super) fn language(fields: &mut Fields) -> Result<Option<Language>, AdminError> {
    fields.one_of("language", &Language::all().collect::<Vec<_>>(), Language::tag)
}

pub(super) fn lifetime(fields: &mut Fields, usual_s: u32) -> Result<Lifetime, AdminError> {
    let seconds = fields.number("lifetime", 1..=Lifetime::MAX.seconds())?.unwrap_or(usual_s);
    Lifetime::from_seconds(seconds).map_err(|error| fields.wrong("lifetime", error.to_string()))
}

fn uses(fields: &mut Fields) -> Result<UseLimit, AdminError> {
    let given = match fields.take_optional("uses") {
        None => return Ok(UseLimit::ONCE),
        Some(Value::String(text)) if text == "unlimited" => return Ok(UseLimit::Unlimited),
        Some(value) => integer(&value).and_then(NonZeroU32::new),
    };
    given.map(UseLimit::Limited).ok_or_else(|| {
        let what = format!("must be an integer from 1 to {}, or \"unlimited\"", u32::MAX);
        fields.wrong("uses", what)
    })
}

impl MintedToken {
    fn new(minted: Minted, note: Note, qr_svg: String) -> Self {
        let ends_at = minted.ends_at();
        let Minted { kind, claims, token, links, .. } = minted;
        Self {
            recorded: RecordedToken::new(token.id(), kind, &claims, note, ends_at),
            token: token.as_str().to_owned(),
            import_url: links.import,
            download_url: links.download,
            share_url: links.share,
            scan_url: links.scan,
            qr_svg,
            profile_valid_until: None,
            delivers_lost_key: false,
            mail: None,
        }
    }
}
