//! What this node remembers of the recent requests for a link that have an idempotency key.
//!
//! The ledger alone decides whether a request is a repeat. Losing an entry here loses only details of
//! the response. No entry contains a token.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use jeton_api::json::records::EarlierLink;
use jeton_api::json::tokens::{MailReport, MintedToken};
use jeton_redeem::digest_cache::{DigestCache, KeyDigest};
use tokio::sync::Mutex;

/// The most requests that are remembered. The least recently used one is dropped first.
const REQUESTS_MAX: u64 = 1_000;

/// How long a request is remembered after its last repeat.
const IDLE_MAX: Duration = Duration::from_hours(1);

/// The effects of recent requests, by the digests of their keys.
#[derive(Debug)]
pub(super) struct KeyedMints(DigestCache<Mutex<Option<MintEffects>>>);

/// The parts of a response that the ledger cannot reproduce.
#[derive(Clone)]
pub(super) struct MintEffects {
    mail: Option<MailReport>,
    earlier_links: Vec<EarlierLink>,
    used_elsewhere: Vec<EarlierLink>,
    changes_address: bool,
}

impl Default for KeyedMints {
    fn default() -> Self {
        Self(DigestCache::recently_used(REQUESTS_MAX, Some(IDLE_MAX)))
    }
}

impl KeyedMints {
    /// Returns the entry of `key`. A request holds its lock until it is done, so that a repeat waits.
    pub(super) fn entry(&self, key: KeyDigest) -> Arc<Mutex<Option<MintEffects>>> {
        let Ok(entry) = self.0.get_or_insert(key, || Ok::<_, Infallible>(Mutex::default()));
        entry
    }
}

impl MintEffects {
    pub(super) fn of(answer: &MintedToken) -> Self {
        Self {
            mail: answer.mail.clone(),
            earlier_links: answer.recorded.earlier_links.clone(),
            used_elsewhere: answer.recorded.used_elsewhere.clone(),
            changes_address: answer.changes_address,
        }
    }

    pub(super) fn add_to(self, answer: &mut MintedToken) {
        answer.mail = self.mail;
        answer.recorded.earlier_links = self.earlier_links;
        answer.recorded.used_elsewhere = self.used_elsewhere;
        answer.changes_address = self.changes_address;
    }
}
