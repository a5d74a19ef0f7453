//! The CRL: signed here, or fetched from an issuer.
//!
//! An issuer takes the date of each CRL in the ledger before it signs. So the dates rise across
//! restarts and issuers, and a CRL with a later date has all that an earlier one had.

use std::sync::{Arc, Weak};
use std::time::Duration;

use jeton_core::token::UnixSeconds;
use jeton_ledger::{AccessChange, CLOCK_OFFSET_MAX, CrlDate, DownloadRules, Ledger, State};
use tokio::sync::Mutex;
use tokio::task::spawn_blocking;
use tokio::time::{Instant, sleep, timeout};

use super::adoption::adoption_of_list;
use super::dating::IssuerTime;
use super::issuer::Issuer;
use super::{IssuingError, IssuingPeers, IssuingQuestion};
use crate::ca::RevocationList;

/// After what time a CRL is made anew although no device was revoked. Expired certificates then
/// leave it, and its date passes that of any CRL from the future that a server still has in memory.
pub(super) const RENEWED: Duration = Duration::from_mins(1);

/// The same for a writer that hands its CRLs back: it notices such a CRL itself, and has it adopted.
/// Each renewal writes to the disk. This stays below the 600 seconds between two dates from which a
/// writer concludes that a clock has leapt, and the writer asks every five seconds.
pub(super) const RENEWED_FOR_WRITER: Duration = Duration::from_secs(590);

/// The difference between two dates.
const SECOND: Duration = Duration::from_secs(1);

/// How long to wait for the ledger to take a date, or for another node to apply a revocation.
const AGREED_WITHIN: Duration = Duration::from_secs(3);

/// How often to try to take a date while other issuers are faster.
const ATTEMPTS: usize = 5;

/// When to ask for a CRL again that lacks a revoked device.
const ASKED_AGAIN: Duration = Duration::from_millis(100);

/// The CRLs of one node.
#[derive(Debug)]
pub(super) struct CrlCache {
    ledger: Arc<dyn Ledger>,
    peers: Arc<dyn IssuingPeers>,
    current: Mutex<Option<CurrentCrl>>,
}

#[derive(Debug)]
struct CurrentCrl {
    /// The rules when the CRL was made. The ledger has another `Arc` after each change.
    rules: Arc<DownloadRules>,
    /// The issuer of this node at that time.
    issuer: Weak<Issuer>,
    /// The CRL's date, if the ledger has not recorded it.
    untaken: Option<UnixSeconds>,
    /// When the state for the CRL was read.
    made: Instant,
    pem: Arc<str>,
}

impl CrlCache {
    pub(super) fn new(ledger: Arc<dyn Ledger>, peers: Arc<dyn IssuingPeers>) -> Self {
        Self { ledger, peers, current: Mutex::default() }
    }

    /// Returns a CRL that has all revocations which this node has applied, in PEM. It was made less than
    /// `max_age` ago.
    pub(super) async fn get(
        &self,
        own: Option<Arc<Issuer>>,
        max_age: Duration,
    ) -> Result<Arc<str>, IssuingError> {
        if self.ledger.status().staleness.is_stale() {
            return Err(IssuingError::Stale);
        }
        let rules = self.ledger.download_rules();
        let asked = Instant::now();
        let issuer = own.as_ref().map(Arc::downgrade).unwrap_or_default();
        let mut current = self.current.lock().await;

        // A CRL that was made meanwhile has these rules, too.
        if let Some(crl) = &*current
            && (Arc::ptr_eq(&crl.rules, &rules) || crl.made > asked)
            && crl.issuer.ptr_eq(&issuer)
            && crl.made.elapsed() < crl.untaken.map_or(max_age, |_| RENEWED)
        {
            return Ok(Arc::clone(&crl.pem));
        }

        let untaken = current.as_ref().and_then(|crl| crl.untaken);
        let crl = match own {
            Some(own) => self.sign(own, untaken).await?,
            None => self.fetch_from_peer().await?,
        };
        Ok(Arc::clone(&current.insert(crl).pem))
    }

    async fn sign(
        &self,
        own: Arc<Issuer>,
        untaken: Option<UnixSeconds>,
    ) -> Result<CurrentCrl, IssuingError> {
        let (date, made, state) = self.take_date(untaken).await;
        let is_taken = date == state.access().list().date;
        let untaken = if is_taken { None } else { Some(date) };
        let rules = Arc::clone(state.download_rules());
        let issuer = Arc::downgrade(&own);

        // A million certificates take a while.
        let signing =
            spawn_blocking(move || own.authority.crl(&state.revoked_certificates(date), date));
        Ok(CurrentCrl { rules, issuer, untaken, made, pem: signing.await??.into() })
    }

    /// Returns the date of the next CRL, the time at which the state was read, and that state.
    ///
    /// If the ledger takes no date, as on a full disk, the CRL is still dated after this node's last,
    /// `untaken` date. A server that has a later CRL sends it for adoption.
    async fn take_date(&self, untaken: Option<UnixSeconds>) -> (UnixSeconds, Instant, State) {
        let by = self.ledger.status().node_id;
        let mut attempts = 1;
        loop {
            let last = |state: &State| {
                let taken = state.access().list();
                CrlDate { date: untaken.into_iter().fold(taken.date, UnixSeconds::max), ..taken }
            };
            let mut state = self.ledger.copy().state;
            if self.time().must_wait(last(&state)) {
                sleep(SECOND).await;
                state = self.ledger.copy().state;
            }

            let next = self.time().next_date(last(&state));
            let take = AccessChange::DateCrl { last: state.access().list().date, next, by };
            let is_applied =
                matches!(timeout(AGREED_WITHIN, self.ledger.change_access(take)).await, Ok(Ok(())));

            let made = Instant::now();
            let state = self.ledger.copy().state;
            let taken = state.access().list();
            if !is_applied || (taken.date, taken.by) == (next, Some(by)) || attempts == ATTEMPTS {
                return (next, made, state);
            }
            attempts += 1;
        }
    }

    fn time(&self) -> IssuerTime {
        IssuerTime::new(self.ledger.time(), self.ledger.status().clock_fault)
    }

    /// Gets the CRL from a node that has a CA's key, once that CRL has all revocations that this
    /// node has applied.
    async fn fetch_from_peer(&self) -> Result<CurrentCrl, IssuingError> {
        let made = Instant::now();
        let state = self.ledger.copy().state;
        // The CRL lacks certificates that have expired, by the clock of the other node.
        let soon = self.ledger.time().latest.plus(CLOCK_OFFSET_MAX);
        loop {
            let pem = self.peers.ask(None, IssuingQuestion::Crl).await?.signed()?;
            let known = state.clone();
            let checking = spawn_blocking(move || {
                let listed = RevocationList::from_pem(&pem).unwrap_or_default().serials;
                let mut revoked = known.revoked_certificates(soon).into_keys();
                revoked.all(|serial| listed.contains_key(&serial)).then_some(pem)
            });
            if let Some(pem) = checking.await? {
                let rules = Arc::clone(state.download_rules());
                let issuer = Weak::new();
                return Ok(CurrentCrl { rules, issuer, untaken: None, made, pem: pem.into() });
            }

            if made.elapsed() > AGREED_WITHIN {
                let why = "it does not know yet that a device was revoked";
                return Err(IssuingError::Peer(why.to_owned()));
            }
            sleep(ASKED_AGAIN).await;
        }
    }

    /// Verifies the CRLs in `pem`, which a VPN server has, and ensures that all later CRLs
    /// have their serial numbers and a later date.
    pub(super) async fn adopt(
        &self,
        own: Arc<Issuer>,
        pem: String,
        server_now: UnixSeconds,
    ) -> Result<(), IssuingError> {
        let issuer = Arc::clone(&own);
        let ca_expiry = own.authority.not_after();
        let held = spawn_blocking(move || issuer.authority.signed_crls(pem.as_bytes())).await?;
        if held.is_empty() {
            return Err(IssuingError::ForeignList);
        }

        // No server can make the CRLs overtake the clocks of all nodes.
        let server_now = server_now.min(self.ledger.time().latest.plus(CLOCK_OFFSET_MAX));
        let date = held.iter().map(|crl| crl.date).filter(|date| *date <= server_now).max();

        // Otherwise a node that lags would take the revocations of others for lost ones.
        self.ledger.change_access(AccessChange::Barrier).await?;
        let now = self.time().earliest.min(server_now).minus(super::dating::BACKDATED);
        for crl in held {
            let state = self.ledger.copy().state;
            let adoption = spawn_blocking(move || adoption_of_list(&state, &crl, now, ca_expiry));
            for change in adoption.await? {
                self.ledger.change_access(change).await?;
            }
        }
        Ok(self.ledger.change_access(AccessChange::SeenCrl { date, server_now }).await?)
    }
}
