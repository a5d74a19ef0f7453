//! Mails the share link of a token that this node has just minted, or a reminder.

use std::sync::Arc;

use actix_web::web;
use jeton_access::activity::LinkAction;
use jeton_access::people::Device;
use jeton_api::json::renewals::RenewalReason;
use jeton_api::json::tokens::{MailFailure, MailReport};
use jeton_api::texts::share::Language;
use jeton_core::text::mail_address::MailAddress;
use jeton_core::token::UnixSeconds;
use jeton_ledger::{EmailOutcome, EmailUpdate, Note};
use jeton_mail::{Destination, MailError, Mailer, RenewalNotice};
use jeton_mint::Minted;

use crate::listeners::admin::error::AdminError;
use crate::listeners::admin::listener::{AdminListener, Operator};
use crate::service::link_records::store_email;

/// An address to mail a link to, at a node that can.
pub(in crate::listeners::admin) struct MailRequest {
    mailer: Arc<Mailer>,
    pub(super) to: MailAddress,
    language: Option<Language>,
}

impl MailRequest {
    pub(in crate::listeners::admin) fn new(
        listener: &AdminListener,
        to: MailAddress,
        language: Option<Language>,
    ) -> Result<Self, AdminError> {
        Ok(Self {
            mailer: listener.service.mailer.load_full().ok_or(AdminError::NoMail)?,
            to,
            language,
        })
    }

    /// Records the email, tries it once, because an operator is waiting, and records the outcome. A
    /// failure to send is no failure of the request, because the operator can pass the link on.
    pub(super) async fn send(
        self,
        listener: &AdminListener,
        operator: &Operator,
        minted: &Minted,
        renewed: Option<&Device>,
    ) -> Result<MailReport, AdminError> {
        let Self { mailer, to, language } = self;
        let (id, user) = (minted.claims.nonce, &minted.claims.user);
        let ledger = &*listener.service.ledger;
        let begun = EmailUpdate {
            token: minted.token.id(),
            to: to.clone(),
            outcome: EmailOutcome::Unknown,
            problem: Note::default(),
            language: language.map(|language| language.to_string()),
        };
        store_email(ledger, begun.clone()).await?;

        let language =
            language.or_else(|| ledger.copy().state.emails().language(user)?.parse().ok());
        let destination =
            Destination::new(to.clone(), None, language).renewing(renewed.map(notice));
        let letter = mailer.write(minted, &destination, minted.claims.issued_at);
        let error = web::block(move || letter.and_then(|letter| mailer.send(&letter))).await?.err();
        match &error {
            None => tracing::info!(%id, "link mailed"),
            Some(MailError { is_in_doubt: true, what, .. }) => {
                tracing::warn!(%id, error = what.as_str(), "link perhaps mailed");
            }
            Some(error) => tracing::warn!(%id, error = error.what.as_str(), "link not mailed"),
        }

        let (outcome, problem) = error
            .as_ref()
            .map_or_else(|| (EmailOutcome::Sent, Note::default()), MailError::for_ledger);
        let ended = EmailUpdate { outcome, problem, ..begun };
        operator.did(LinkAction::emailed(&ended, user));
        if let Err(error) = store_email(ledger, ended).await {
            tracing::warn!(%id, %error, "outcome of an email not stored");
        }
        Ok(report(to, error))
    }

    /// Asks the user of `device` to replace it at `page`. Tries once.
    pub(in crate::listeners::admin) async fn remind(
        self,
        device: &Device,
        page: String,
        now: UnixSeconds,
    ) -> Result<MailReport, AdminError> {
        let Self { mailer, to, language } = self;
        let destination =
            Destination::new(to.clone(), None, language).renewing(Some(notice(device)));
        let send = move || mailer.send(&mailer.write_reminder(&page, &destination, now)?);
        let error = web::block(send).await?.err();
        if let Some(error) = &error {
            let fate = if error.is_in_doubt { "perhaps" } else { "not" };
            let (device, error) = (device.name(), error.what.as_str());
            tracing::warn!(device, error, "reminder {fate} mailed");
        }
        Ok(report(to, error))
    }
}

fn report(to: MailAddress, error: Option<MailError>) -> MailReport {
    let failure = error.as_ref().map(|error| MailFailure {
        may_arrive: error.is_in_doubt,
        stop_after: error.stops_after(),
        pattern: error.pattern.clone(),
    });
    let (problem, hint) = error.map(|error| (error.what, error.hint)).unzip();
    MailReport { to, sent: problem.is_none(), problem, hint, failure }
}

/// Returns the most urgent reason to renew `device`, for its user.
fn notice(device: &Device) -> RenewalNotice {
    use RenewalReason::{All, Due, Outdated, Pki};
    let mut reasons = [Outdated, Due, Pki, All].into_iter();
    RenewalNotice {
        reason: reasons.find(|reason| device.needs_renewal(*reason)).unwrap_or_default(),
        expires_at: device.expires_at,
        device: device.name(),
        label: device.shown_label(),
        platform: device.details.platform().title().map(str::to_owned),
    }
}
