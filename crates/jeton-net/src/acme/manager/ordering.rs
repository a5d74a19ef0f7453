//! Takes an order as far as the ACME server allows for now. Source: RFC 8555, section 7.4.
//!
//! No attempt waits for the ACME server. Each attempt starts from the stored order, so a poll, a retry
//! and a restart take the same path. The key is on the disk, and the certificate is counted against
//! the weekly limit, before the ACME server is asked to sign.

use instant_acme::{Account, Order, OrderStatus};
use zeroize::Zeroizing;

use super::Acme;
use crate::acme::ChallengeMethod;
use crate::acme::error::{AcmeError, OrderEffect};
use crate::acme::order::{ChallengeResponse, OpenOrder, OrderStage};
use crate::acme::peers::ChallengeNews;
use crate::acme::schedule::Schedule;
use crate::acme::server::{self, AcmeServer};
use crate::acme::store::StoredPair;

impl Acme {
    /// Continues the open order or begins a new order, and notes the result.
    pub(super) async fn attempt(&self) {
        if let Err(error) = self.try_attempt().await {
            self.fail(&error);
        }
        if self.open_order().is_none_or(|order| order.stage > OrderStage::Validating) {
            self.responder.withdraw().await;
            self.exchange(ChallengeNews::Ended).await;
        }
    }

    async fn try_attempt(&self) -> Result<(), AcmeError> {
        let open = self.open_order();
        if open.is_none() {
            self.change_state(|state| state.schedule.begin(self.clock.now()))?;
            let host = &self.settings.host;
            tracing::info!(host, "ordering a certificate");
            self.exchange(ChallengeNews::Unchanged).await;
        }

        let server = self.connect()?;
        let account = self.account(&server).await?;
        let result = self.advance(&server, &account, open).await;

        if let Err(error) = &result
            && error.effect == OrderEffect::Unauthorized
            && server.is_deactivated(&account).await
        {
            let message = "the ACME server refuses the account. jeton registers a new account";
            return Err(AcmeError::new(OrderEffect::AccountGone, message));
        }
        result
    }

    /// Returns the stored account, or registers a new account.
    async fn account(&self, server: &AcmeServer<'_>) -> Result<Account, AcmeError> {
        let stored = self.inner.lock().state.account.clone();
        if let Some(credentials) = stored {
            return server.account(&credentials).await;
        }
        let (account, credentials) = server.register().await?;
        self.change_state(|state| state.account = Some(credentials))?;
        Ok(account)
    }

    async fn advance(
        &self,
        server: &AcmeServer<'_>,
        account: &Account,
        open: Option<OpenOrder>,
    ) -> Result<(), AcmeError> {
        let (mut order, mut open) = match open {
            Some(open) => (server.order(account, &open.url).await?, open),
            None => self.create_order(server, account).await?,
        };

        if order.state().status == OrderStatus::Pending && open.challenge.is_none() {
            let publish = async |response: &ChallengeResponse| self.publish(response).await;
            open.challenge = server.start_validation(&mut order, publish).await?;
        }
        if order.state().status == OrderStatus::Ready {
            self.enter_stage(&mut open, OrderStage::Finalized)?;
            server.finalize(&mut order, &open.key).await?;
        }

        match order.state().status {
            OrderStatus::Pending | OrderStatus::Ready | OrderStatus::Processing => {
                open.wait(server.retry_after(), self.clock.now());
                if open.is_overdue() && open.challenge.is_some() {
                    return Err(server
                        .explain_failed_order(&mut order, open.challenge.as_ref())
                        .await);
                }
                self.postpone(&open)
            }
            OrderStatus::Valid => {
                self.enter_stage(&mut open, OrderStage::Signed)?;
                let chain = server.chain(&mut order).await?;
                self.finish(&open.key, &chain)
            }
            OrderStatus::Invalid => {
                Err(server.explain_failed_order(&mut order, open.challenge.as_ref()).await)
            }
        }
    }

    async fn create_order(
        &self,
        server: &AcmeServer<'_>,
        account: &Account,
    ) -> Result<(Order, OpenOrder), AcmeError> {
        let key = server::generate_key()?;
        let replaces = self.renewable().and_then(|old| old.id);
        let order = server.new_order(account, replaces).await?;

        let open = OpenOrder::new(order.url().to_owned(), key, self.clock.now());
        self.store_order(&open)?;
        Ok((order, open))
    }

    /// Has all nodes answer a challenge for the next minutes.
    pub(super) async fn publish(&self, response: &ChallengeResponse) -> Result<(), AcmeError> {
        let offered = self.responder.offer(&self.settings, response).await;
        offered.map_err(|message| AcmeError::new(OrderEffect::Refused, message))?;
        self.exchange(ChallengeNews::begun(response)).await;
        Ok(())
    }

    /// Stores that the order has reached `stage`, and counts its certificate once.
    fn enter_stage(&self, open: &mut OpenOrder, stage: OrderStage) -> Result<(), AcmeError> {
        let mut counted = Ok(());
        if open.stage == OrderStage::Validating {
            counted = self.change_state(|state| state.schedule.count_certificate(self.clock.now()));
            // An order has no challenge if the ACME server reuses an earlier validation.
            if let Some(challenge) = &open.challenge
                && self.settings.challenge_method(challenge.is_fallback) == ChallengeMethod::TlsAlpn
            {
                let written = self.settings.write_reached(self.clock.now());
                Self::log_error(written.map_err(|error| self.unwritable(&error)));
            }
        }
        // The count holds in memory even if it was not written, so the stage must follow it.
        open.stage = open.stage.max(stage);
        open.challenge = None;
        self.store_order(open).and(counted)
    }

    /// Keeps an order on which the ACME server is still working, unless the order is overdue.
    fn postpone(&self, open: &OpenOrder) -> Result<(), AcmeError> {
        if open.is_overdue() {
            self.close_order();
            let message = "the ACME server has not finished the order in time";
            return Err(AcmeError::new(OrderEffect::Temporary, message));
        }
        self.store_order(open)?;
        if open.is_delayed() {
            let message = "the ACME server is still working on the order";
            self.change_schedule(|schedule| schedule.report(message, self.clock.now()));
        }
        Ok(())
    }

    /// Installs the certificate of the open order, which closes the order.
    fn finish(&self, key: &str, chain: &str) -> Result<(), AcmeError> {
        let now = self.clock.now();
        let pair = StoredPair {
            sequence: now.get().max(self.inner.lock().pair.sequence.saturating_add(1)),
            directory: self.settings.directory.clone(),
            pem: Zeroizing::new([key, chain].concat()),
        };
        let Some(certificate) = pair.renewable(&self.settings, now) else {
            let message = "the ACME server has sent a certificate for another key or host";
            return Err(AcmeError::new(OrderEffect::Missing, message));
        };

        self.change_schedule(|schedule| schedule.succeed(&certificate.valid, now));
        self.install(pair).inspect_err(|_| self.change_schedule(|schedule| schedule.due_at = now))
    }

    /// Decides whether the open order and the account outlast `error`, and reports the error.
    fn fail(&self, error: &AcmeError) {
        let now = self.clock.now();
        if let Some(mut open) = self.open_order() {
            if open.survives(error, now) {
                return self.retry_later(&open, error);
            }
            self.close_order();
            if error.effect == OrderEffect::Refused && open.stage == OrderStage::Finalized {
                self.change_schedule(Schedule::uncount_certificate);
            }
        }

        if error.effect == OrderEffect::AccountGone {
            Self::log_error(self.change_state(|state| state.account = None));
            // Later failures pause, or an ACME server that refuses all accounts would get many.
            if self.inner.lock().state.schedule.is_first_attempt() {
                tracing::warn!("{error}");
                return self.change_schedule(Schedule::hurry);
            }
        }
        self.change_schedule(|schedule| schedule.fail(&error.message, error.retry_after, now));
        self.log_trouble();
    }

    fn retry_later(&self, open: &OpenOrder, error: &AcmeError) {
        Self::log_error(self.store_order(open));
        if open.is_delayed() {
            self.change_schedule(|schedule| schedule.report(&error.message, self.clock.now()));
            self.log_trouble();
        } else {
            let next_attempt = open.next_poll();
            tracing::warn!(%error, %next_attempt, "the order stays open");
        }
    }

    fn log_trouble(&self) {
        if let Some(trouble) = self.status().trouble() {
            tracing::error!("{trouble}");
        }
    }
}
