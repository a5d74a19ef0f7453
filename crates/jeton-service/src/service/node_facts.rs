//! The state of this node, for programs, people and the monitoring.

use jeton_api::json::node::{KeyInfo, StatusReport};
use jeton_api::json::people::ProblemInfo;
use jeton_core::token::{TrustedKey, UnixSeconds};
use jeton_net::acme::AcmeStatus;

use super::Service;

impl Service {
    /// Returns the state of this node.
    pub fn status(&self) -> StatusReport {
        let ledger = self.ledger.status();
        let info = |key: &TrustedKey| KeyInfo { key_id: key.key.id(), purpose: key.purpose };
        let renewal = self.renewal();
        StatusReport {
            version: env!("CARGO_PKG_VERSION"),
            ready: ledger.ready.is_ok(),
            trouble: ledger.ready.err().map(|why| why.to_string()),
            is_stale: ledger.staleness.is_stale(),
            last_heard: self.last_heard(&ledger.staleness),
            node_id: ledger.node_id,
            leader: ledger.leader,
            term: ledger.term,
            born_at: ledger.born_at,
            log_time: ledger.log_time,
            applied: ledger.applied,
            keys: self.redeemer.keys.keyring().iter().map(|(_path, key)| info(key)).collect(),
            certificate_expires_at: self.certificate_expires_at(),
            acme_next_attempt: renewal.as_ref().map(|renewal| renewal.next_attempt.max(self.now())),
            acme_last_error: renewal.and_then(|renewal| renewal.last_error),
            can_mint: self.mints_with().is_some(),
            now: self.now(),
            findings: self.findings.load().iter().map(Into::into).collect(),
            problems: self.recent_problems().into_iter().map(ProblemInfo::from).collect(),
        }
    }

    /// Returns how getting the certificate goes, if this node has `[acme]`.
    pub fn renewal(&self) -> Option<AcmeStatus> {
        self.certificate.as_ref()?.renewal()
    }

    /// Returns when the public listener's certificate expires, if it has one.
    pub fn certificate_expires_at(&self) -> Option<UnixSeconds> {
        self.certificate.as_ref().map(|served| served.not_after())
    }
}
