//! Mails the share link of a token that this node has just minted, or a reminder.

use std::sync::Arc;

use actix_web::web;
use jeton_core::text::mail_address::MailAddress;
use jeton_core::token::UnixSeconds;

use crate::api::renewals::RenewalReason;
use crate::api::tokens::{MailFailure, MailReport};
use crate::listeners::admin::error::AdminError;
use crate::listeners::admin::listener::AdminListener;
use crate::mail::{Destination, MailError, Mailer, RenewalNotice};
use crate::mint::Minted;
use crate::people::Device;
use crate::texts::share::Language;

const LOG_TARGET: &str = "jeton::admin::api::mailing";

/// An address to mail a link to, at a node that can.
pub(super) struct MailRequest {
    mailer: Arc<Mailer>,
    pub(super) to: MailAddress,
    language: Option<Language>,
}

impl MailRequest {
    pub(super) fn new(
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

    /// Tries once, because an operator is waiting. A failure is no failure of the request: the token
    /// is recorded by now, and the operator can pass its link on in another way.
    pub(super) async fn send(
        self,
        minted: &Minted,
        renewed: Option<&Device>,
    ) -> Result<MailReport, AdminError> {
        let Self { mailer, to, language } = self;
        // Each notice speaks of a profile that works until it expires.
        let renewed =
            renewed.filter(|it| it.revoked_at.is_none() && it.revocation_request.is_none());
        let destination =
            Destination::new(to.clone(), None, language).renewing(renewed.map(notice));
        let letter = mailer.write(minted, &destination, minted.claims.issued_at);
        let id = minted.claims.nonce;
        // The result is logged even if the client has gone.
        let send = move || {
            let error = letter.and_then(|letter| mailer.send(&letter)).err();
            match &error {
                None => tracing::info!(target: LOG_TARGET, %id, "link mailed"),
                Some(error) => tracing::warn!(
                    target: LOG_TARGET,
                    %id, error = error.what.as_str(), "link not mailed"
                ),
            }
            error
        };
        Ok(report(to, web::block(send).await?))
    }

    /// Asks the user of `device` to replace it at `page`. Tries once.
    pub(super) async fn remind(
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
            tracing::warn!(
                target: LOG_TARGET,
                device = device.name(),
                error = error.what.as_str(),
                "reminder not mailed"
            );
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
        label: device.details.label.clone(),
    }
}
