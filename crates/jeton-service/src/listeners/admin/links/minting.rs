//! Mints a link that works now, records it, and emails it.

use std::net::{IpAddr, Ipv4Addr};
use std::sync::Arc;
use std::time::Duration;

use jeton_access::activity::{EmailFacts, LinkAction, LinkStep};
use jeton_access::people::address_correction::AddressCorrection;
use jeton_access::people::{Device, PeopleError, Person};
use jeton_api::json::tokens::{MintedToken, NewToken};
use jeton_api::mint::token_record;
use jeton_core::os::random;
use jeton_core::profile::Passwords;
use jeton_core::text::mail_address::MailAddress;
use jeton_core::token::{Batch, Nonce, ProfileKind, TokenId, UnixSeconds};
use jeton_ledger::{LedgerError, Note, Platform};
use jeton_mint::qr::QrDrawing;
use jeton_mint::{MintError, Minted, Minter, Order};
use jeton_redeem::{Attempt, Delivery, Intent, Refusal};

use super::corrections::{correct_address, end_links, stored_address, used_elsewhere};
use super::mailing::MailRequest;
use super::renewed::{check_renewable, renewed_device, rule_effects};
use crate::listeners::admin::error::AdminError;
use crate::listeners::admin::listener::{AdminListener, Changeable, Operator};
use crate::listeners::admin::request_fault::RequestFault;
use crate::service::link_records::{RenewedDevice, UnrecordedLink};

/// The resolution of issue times.
const A_SECOND: Duration = Duration::from_secs(1);

/// What a new link has besides its claims.
#[derive(Default)]
pub(in crate::listeners::admin) struct MintOptions<'a> {
    note: Note,
    batch: Option<Batch>,
    /// The address to which the link is about to be emailed, for the audit log.
    to: Option<&'a MailAddress>,
    renewed: Option<RenewedDevice>,
}

/// Mints the link that `new` asks for, emails it, and ends the links that it replaces. Without a
/// `batch`, the link gets a random one.
pub(super) async fn mint_new(
    listener: &AdminListener,
    operator: Operator,
    new: NewToken,
    batch: Option<Batch>,
) -> Result<MintedToken, AdminError> {
    let mail =
        new.email.clone().map(|to| MailRequest::new(listener, to, new.language)).transpose()?;
    let user = new.user.name().clone();
    let people = if new.renews.is_some() || new.replaces {
        Some(listener.service.people_near(std::slice::from_ref(&user)).await?)
    } else {
        None
    };
    let renewed = match (&people, &new.renews) {
        (Some(people), Some(name)) => Some(renewed_device(listener, people, &user, name)?),
        _ => None,
    };
    renewed.map_or(Ok(()), check_renewable)?;
    if let Some(device) = renewed.filter(|device| device.is_temporary && !new.include_guests) {
        return Err(PeopleError::Guest(device.user.clone()).into());
    }
    let (is_exclusive, replaces) = (new.exclusive, new.replaces);
    let (order, note) = order_of(new, renewed);
    let operator = operator.about(&user);
    let to = mail.as_ref().map(|mail| mail.to.clone());
    let renews = renewed.map(|device| RenewedDevice::new(device, is_exclusive));
    let options = MintOptions { note, batch, to: to.as_ref(), renewed: renews };
    let (minted, mut answer) = mint_and_record(listener, operator.clone(), order, options).await?;
    if let Some((people, device)) = people.as_ref().zip(renewed) {
        answer.changes_address = rule_effects(listener, people, device).changes_address;
    }

    // A correction does not wait for the mail server, because a stranger may use a link meanwhile.
    let corrected = to.filter(|_| replaces);
    let mut earlier = Vec::new();
    if let Some(right) = &corrected {
        let correction = AddressCorrection::to([right]);
        earlier = correct_address(listener, &operator, &user, &correction, right).await;
    }
    if let Some(mail) = mail {
        answer.mail = Some(mail.send(listener, &operator, &minted, renewed).await?);
    }

    // The user's own links may be all that they have, until the new link is on its way.
    let is_sent = answer.mail.as_ref().map(|mail| mail.sent);
    let person = people.as_ref().and_then(|people| people.user(&user));
    if let Some(person) = person.filter(|_| is_sent != Some(false)) {
        let mut replaced = replaced_links(person, renewed, replaces);
        replaced.retain(|link| earlier.iter().all(|ended| ended.id != link.nonce));
        earlier.extend(end_links(listener, &operator, &user, replaced).await);
    }
    earlier.sort_by_key(|link| link.used == 0);
    answer.recorded.earlier_links = earlier;
    if let Some(mail) = answer.mail.as_ref().filter(|_| !replaces && renewed.is_none()) {
        answer.recorded.used_elsewhere = used_elsewhere(listener, &user, &mail.to).await;
    }
    if is_sent == Some(true) || corrected.is_some() {
        answer.recorded.stored_email = stored_address(listener, &user);
    }
    Ok(answer)
}

/// Returns the unused links for the `renewed` device, and the invitations if the new link `replaces` them.
fn replaced_links(person: &Person, renewed: Option<&Device>, replaces: bool) -> Vec<TokenId> {
    let renewals = person.links.iter().filter(|link| {
        link.token.used == 0 && renewed.is_some_and(|device| link.renews == Some(device.id))
    });
    let invitations = person.waiting_links().filter(|_| replaces);
    renewals.chain(invitations).map(|link| link.token.record.token).collect()
}

/// Mints a link that works now, and records it.
pub(in crate::listeners::admin) async fn mint_and_record(
    listener: &AdminListener,
    operator: Operator,
    order: Order,
    MintOptions { note, batch, to, renewed }: MintOptions<'_>,
) -> Result<(Minted, MintedToken), AdminError> {
    if let Some(withholding) = listener.service.withholding(order.user.name()).await? {
        return Err(AdminError::Withheld(withholding));
    }
    let minter = listener.service.minter.load_full().ok_or(AdminError::NoSigningKey)?;
    let (mut minted, profile_valid_until) = mint_usable(listener, &minter, order, batch).await?;
    let answer = describe(listener, &mut minted, note.clone()).await?;

    let user = &minted.claims.user;
    let what = LinkAction {
        step: LinkStep::Minted,
        id: minted.claims.nonce,
        user: user.clone(),
        kind: logged_kind(listener, minted.kind),
        email: to.cloned().map(EmailFacts::begun),
    };
    let (record, network) = (token_record(&minted), minted.claims.network);
    let link = UnrecordedLink { record, note, network };
    let records = Arc::clone(&listener.service.link_records);
    let record =
        |node: Changeable| async move { records.store(&*node.ledger, link, renewed).await };
    listener.change(operator.about(user), what, record).await?;
    Ok((minted, MintedToken { profile_valid_until, ..answer }))
}

/// Adds the user's last day to `minted`, and returns the response that shows the link.
pub(super) async fn describe(
    listener: &AdminListener,
    minted: &mut Minted,
    note: Note,
) -> Result<MintedToken, AdminError> {
    let user = &minted.claims.user;
    minted.access_until = listener.service.ledger.copy().state.registry().access_until(user);
    let qr_svg = QrDrawing::of(&minted.links.scan).map(|drawing| drawing.svg());
    let qr_svg = qr_svg.map_err(RequestFault::NoQrCode)?;
    let lost_keys = listener.service.access.users_with_lost_keys(Some(user.clone())).await?;
    let delivers_lost_key = lost_keys.contains(user);
    Ok(MintedToken { delivers_lost_key, ..MintedToken::new(minted, note, qr_svg) })
}

/// Returns the kind for the audit log. Without passwords, the usual kind is not worth a word.
pub(super) fn logged_kind(listener: &AdminListener, kind: ProfileKind) -> Option<ProfileKind> {
    let has_passwords = listener.service.redeemer.profiles.passwords() != Passwords::None;
    (has_passwords || kind != ProfileKind::UserLocked).then_some(kind)
}

/// Mints a token, and returns it if a download with it would deliver the profile now. Also returns
/// the end of that profile.
async fn mint_usable(
    listener: &AdminListener,
    minter: &Minter,
    order: Order,
    batch: Option<Batch>,
) -> Result<(Minted, Option<UnixSeconds>), AdminError> {
    let mut minted = mint_in(minter, &order, batch, listener.service.now())?;
    let mut decision = look(listener, &minted).await;
    if let Err(Refusal::Revoked) = decision {
        // The user's tokens may have been revoked within this second, which includes all that are
        // issued until its end. A token of the next second would outlive a second revocation in
        // this one, so wait until the second is over.
        tokio::time::sleep(A_SECOND).await;
        minted = mint_in(minter, &order, batch, listener.service.now())?;
        decision = look(listener, &minted).await;
    }
    Ok((minted, decision.map_err(unusable)?.valid_until))
}

fn mint_in(
    minter: &Minter,
    order: &Order,
    batch: Option<Batch>,
    now: UnixSeconds,
) -> Result<Minted, MintError> {
    match batch {
        Some(batch) => minter.mint_with(Nonce::new(batch, random::bytes()?), order, now),
        None => minter.mint_one(order, now, random::fill),
    }
}

/// Returns what a download with the link would deliver now. Spends nothing.
pub(super) async fn look(listener: &AdminListener, minted: &Minted) -> Result<Delivery, Refusal> {
    let anywhere = IpAddr::V4(Ipv4Addr::UNSPECIFIED);
    let client = minted.claims.network.map_or(anywhere, |network| network.address());
    let attempt = Attempt {
        token: minted.token.as_str(),
        client,
        intent: Intent::Look,
        public_key: None,
        platform: Platform::Unknown,
        is_import: false,
    };
    listener.service.redeemer.redeem(attempt).await.map_err(|refused| refused.refusal)
}

/// Returns why a new token would give no profile.
pub(super) fn unusable(refusal: Refusal) -> AdminError {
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
        | Refusal::NotImportable
        | Refusal::NotSigned
        | Refusal::NoIssuer(_)
        | Refusal::NotIssued(_)
        | Refusal::NotRepeatable { .. }
        | Refusal::ClaimsMismatch => AdminError::Dead(refusal),
    }
}

fn order_of(new: NewToken, renewed: Option<&Device>) -> (Order, Note) {
    let NewToken { user, profile_type, lifetime, uses, network, note, .. } = new;
    let kind = profile_type.or_else(|| renewed.map(Device::renewal_kind)).unwrap_or_default();
    let network = network.or_else(|| renewed?.renewal_network());
    (Order { user, kind, lifetime, uses, network }, note.unwrap_or_default())
}
