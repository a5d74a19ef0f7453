//! The record of each decision: an event for operators, a log line and, unless the link was only
//! looked at, a metric. None of them contains a token's text or a profile. What clients repeat is
//! counted, but has neither an event nor a line.

use std::net::IpAddr;
use std::sync::Arc;

use jeton_access::activity::metrics::Metrics;
use jeton_access::activity::{Activity, Event, EventKind, TokenSeen};
use jeton_core::token::{ProfileKind, Purpose, UnixSeconds, VerifiedToken};
use jeton_ledger::RequestId;
use jeton_redeem::{Delivery, Intent};
use tracing::field;

use super::refusal::{Denial, RefusalRow, Severity};
use super::request_id;

/// Records decisions.
#[derive(Clone, Debug)]
pub struct RedemptionLog {
    /// The events that operators see.
    pub activity: Arc<Activity>,
    /// The counters.
    pub metrics: Arc<Metrics>,
}

/// What is recorded of a request.
#[derive(Clone, Copy, Debug)]
pub(super) struct RequestContext {
    /// `None` if unknown.
    pub(super) client: Option<IpAddr>,
    pub(super) request_id: RequestId,
    pub(super) intent: Intent,
}

impl RedemptionLog {
    /// Records a delivery, or for [`Intent::Look`] what a client saw of the link.
    pub(super) fn delivered(&self, delivery: &Delivery, context: RequestContext) {
        let token = seen(&delivery.token);
        let uses_left = delivery.uses_left;
        let kind = match context.intent {
            Intent::Look => EventKind::Viewed { token: Some(token), found: Ok(uses_left) },
            Intent::Spend(_) | Intent::Repeat(_) => {
                self.metrics.redeemed(delivery.kind);
                let device = delivery.device.map(|id| id.name(&token.user));
                EventKind::Delivered { token, uses_left, number: delivery.name.number, device }
            }
        };
        let event = Event::new(delivery.judged_at, context.client, kind);
        if let Some(left_out) = self.activity.record(event) {
            write_delivery(delivery, context, left_out);
        }
    }

    /// Records a refusal.
    pub(super) fn refused(&self, denial: &Denial, context: RequestContext, now: UnixSeconds) {
        let row = denial.row();
        let token = denial.token().map(seen);
        let reason = row.reason;
        let kind = match context.intent {
            Intent::Look => EventKind::Viewed { token, found: Err(reason) },
            Intent::Spend(_) | Intent::Repeat(_) => {
                self.metrics.refused(reason);
                EventKind::Refused { token, reason }
            }
        };
        // A prefetch happens before the user clicks.
        let left_out = if matches!(denial, Denial::Prefetch) {
            Some(0)
        } else {
            self.activity.record(Event::new(now, context.client, kind))
        };
        if let Some(left_out) = left_out {
            write_refusal(denial, &row, context, left_out);
        }
    }
}

fn write_delivery(delivery: &Delivery, context: RequestContext, left_out: u64) {
    let claims = delivery.token.claims();
    tracing::info!(
        target: "jeton::redemption",
        outcome = match context.intent {
            Intent::Look => "shown",
            Intent::Spend(_) | Intent::Repeat(_) => "delivered",
        },
        token = %delivery.token.id(),
        download = (context.intent != Intent::Look).then(|| field::display(delivery.name)),
        user = %claims.user,
        kind = %delivery.kind,
        client = context.client.map(field::display),
        uses_left = delivery.uses_left_text(),
        request_id = request_id::to_hex(context.request_id),
        left_out = (left_out > 0).then_some(left_out),
    );
}

/// Writes the log line of a refusal, at the level of its row.
fn write_refusal(denial: &Denial, row: &RefusalRow, context: RequestContext, left_out: u64) {
    let token = denial.token();
    let cause = denial.cause();
    // The level of a tracing event must be a constant.
    macro_rules! log_at {
        ($level:ident) => {
            tracing::event!(
                target: "jeton::redemption",
                tracing::Level::$level,
                outcome = "refused",
                reason = row.reason.as_str(),
                cause,
                token = token.map(|token| field::display(token.id())),
                user = token.map(|token| field::display(&token.claims().user)),
                kind = token.and_then(kind).map(field::display),
                client = context.client.map(field::display),
                request_id = request_id::to_hex(context.request_id),
                left_out = (left_out > 0).then_some(left_out),
            )
        };
    }
    match row.severity {
        Severity::Debug => log_at!(DEBUG),
        Severity::Info => log_at!(INFO),
        Severity::Warn => log_at!(WARN),
        Severity::Error => log_at!(ERROR),
    }
}

fn seen(token: &VerifiedToken) -> TokenSeen {
    TokenSeen { id: token.id(), user: token.claims().user.clone(), kind: kind(token) }
}

fn kind(token: &VerifiedToken) -> Option<ProfileKind> {
    match token.claims().purpose {
        Purpose::Profile(kind) => Some(kind),
        Purpose::Admin(_) => None,
    }
}
