//! Certificates for downloads: from a spent use to the certificate, and the CRL.
//!
//! The private key is made in memory, and its hash is in the command that spends the use. Only then
//! does a CA sign, and only for that key. It may be on this node or on another one, which
//! verifies the token again and looks the download up in its own ledger. So a node without the
//! CA's key gets no certificate without a spent use.
//!
//! For some minutes, the node keeps what it delivered in memory: a client that repeats its request
//! gets the same file, also from another node, which asks this one.
//!
//! `key` is the key of a download, and `peers` what the nodes ask each other. `crl` makes the
//! CRL, `dating` its date, and `adoption` takes over what the ledger has lost.
//! `certifying` waits for a signer, and `probe` signs the certificates of test devices, which spend
//! no use.

mod adoption;
mod certifying;
mod counted_download;
mod crl;
mod dating;
mod error;
mod issuer;
mod key;
mod peers;
mod probe;
#[cfg(test)]
mod tests;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use arc_swap::{ArcSwap, ArcSwapOption};
use jeton_core::keyring::Keyring;
use jeton_core::profile::AuthorityId;
use jeton_core::token::{
    self, KeyId, Purpose, TokenId, TrustedKeys as _, UnixSeconds, UserName, VerifiedToken,
};
use jeton_core::x509::KeyCurve;
use jeton_ledger::{
    AccessChange, CLOCK_OFFSET_MAX, DownloadId, DownloadRecord, Ledger, RequestId, WatchTopic,
};
use tokio::sync::Mutex;
use tokio::task::yield_now;
use tokio::time::{Instant, timeout_at};

use self::crl::CrlCache;
use crate::ca::{CaError, ClientKey, ClientPublicKey};
use crate::digest_cache::{DigestCache, KeyDigest};

pub use adoption::adopt_rules;
pub use adoption::{adoption_of_list, adoption_of_rules};
pub(crate) use counted_download::CountedDownload;
pub use error::IssuingError;
pub use issuer::Issuer;
pub use key::IssuedKey;
pub use peers::{IssuerNeeds, IssuingAnswer, IssuingPeers, IssuingQuestion, IssuingReply, NoPeers};
pub use probe::ProbeCertificate;

/// How long a delivered key is kept: longer than a client may repeat its request.
const KEPT: Duration = Duration::from_secs(RequestId::REPEATABLE + 30);

/// How many delivered keys are kept, of some 2 KB each.
const KEPT_MAX: u64 = 20_000;

/// How long after the use was spent a CA signs, in seconds of the ledger's time.
const SIGNED_WITHIN: u64 = 300;

/// How long to wait until this node has applied a spend that another one has confirmed.
const APPLIED_WITHIN: Duration = Duration::from_secs(3);

/// The certificates of this node's downloads.
#[derive(Debug)]
pub struct Issuing {
    ledger: Arc<dyn Ledger>,
    /// `None` unless this node has the CA's key.
    issuer: ArcSwapOption<Issuer>,
    curve: ArcSwap<KeyCurve>,
    peers: Arc<dyn IssuingPeers>,
    keys: DigestCache<IssuedKey>,
    /// Recent certificates, so that a repeated request gets the same certificate.
    signed: DigestCache<Arc<str>>,
    crls: CrlCache,
    /// Queues the signatures that other nodes ask for.
    signing_turn: Mutex<()>,
    /// Whether the last [`Self::check_signer`] has failed.
    lacks_signer: AtomicBool,
}

impl Issuing {
    /// Creates the certificates of a node that has no CA's key yet.
    #[must_use]
    pub fn new(ledger: Arc<dyn Ledger>, peers: Arc<dyn IssuingPeers>) -> Self {
        Self {
            crls: CrlCache::new(Arc::clone(&ledger), Arc::clone(&peers)),
            ledger,
            issuer: ArcSwapOption::empty(),
            curve: ArcSwap::default(),
            lacks_signer: AtomicBool::new(false),
            peers,
            signing_turn: Mutex::default(),
            keys: DigestCache::with_lifetime(KEPT_MAX, KEPT),
            signed: DigestCache::with_lifetime(KEPT_MAX, KEPT),
        }
    }

    /// Replaces the CA whose key this node has.
    pub fn replace_issuer(&self, issuer: Option<Issuer>) {
        self.issuer.store(issuer.map(Arc::new));
    }

    /// Makes the keys of downloads on `curve` from now on.
    pub fn replace_curve(&self, curve: KeyCurve) {
        self.curve.store(Arc::new(curve));
    }

    /// Checks that `authority` can issue a certificate now, for a token signed by `key_id`.
    ///
    /// # Errors
    ///
    /// [`IssuingError::NoIssuer`], [`IssuingError::OtherAuthority`] or [`IssuingError::Peer`].
    pub async fn ready(&self, key_id: KeyId, authority: AuthorityId) -> Result<(), IssuingError> {
        self.find_signer(IssuerNeeds { key_id: Some(key_id), authority: Some(authority) }).await
    }

    /// Checks that some node can sign with `authority`, if profiles need one, and keeps the result
    /// for [`Self::lacks_signer`].
    ///
    /// # Errors
    ///
    /// As [`Self::ready`].
    pub async fn check_signer(&self, authority: Option<AuthorityId>) -> Result<(), IssuingError> {
        let found = match authority {
            Some(_) => self.find_signer(IssuerNeeds { key_id: None, authority }).await,
            None => Ok(()),
        };
        self.lacks_signer.store(found.is_err(), Ordering::Relaxed);
        found
    }

    /// Returns `true` if no node could sign at the last check. Only ephemeral nodes check.
    pub fn lacks_signer(&self) -> bool {
        self.lacks_signer.load(Ordering::Relaxed)
    }

    async fn find_signer(&self, needs: IssuerNeeds) -> Result<(), IssuingError> {
        if self.issuer.load().is_some() {
            return self.own_issuer(needs.authority).map(drop);
        }
        let answer = self.peers.ask(None, IssuingQuestion::Ready(needs)).await?;
        if answer.is_ready() { Ok(()) } else { Err(answer.into()) }
    }

    /// Returns the issuer of this node, unless another `authority` is needed.
    fn own_issuer(&self, authority: Option<AuthorityId>) -> Result<Arc<Issuer>, IssuingError> {
        let issuer = self.issuer.load_full().ok_or(IssuingError::NoIssuer)?;
        let is_other = authority.is_some_and(|needed| needed != issuer.authority.id());
        if is_other { Err(IssuingError::OtherAuthority) } else { Ok(issuer) }
    }

    /// Signs the certificate of a probe. No other node is asked, because no use is spent for it.
    ///
    /// # Errors
    ///
    /// [`IssuingError`] if this node cannot sign with `authority`.
    pub fn probe_certificate(
        &self,
        authority: AuthorityId,
    ) -> Result<ProbeCertificate, IssuingError> {
        let issuer = self.own_issuer(Some(authority))?;
        let name = UserName::doctor();
        ProbeCertificate::sign(&issuer, name.as_str(), **self.curve.load(), self.ledger.time())
    }

    /// Returns the key for a request: the client's own, or one that is made here and is the same
    /// each time that the client repeats its request.
    ///
    /// # Errors
    ///
    /// [`IssuingError::NoKey`].
    pub fn key(
        &self,
        token: TokenId,
        request_id: RequestId,
        own: Option<&ClientPublicKey>,
    ) -> Result<Arc<IssuedKey>, IssuingError> {
        if let Some(public) = own {
            return Ok(Arc::new(IssuedKey::client_held(public.clone())));
        }

        let make = || ClientKey::on(**self.curve.load()).map(IssuedKey::from);
        if request_id.made_at().is_none() {
            return make().map(Arc::new).map_err(|_| IssuingError::NoKey);
        }
        self.keys
            .get_or_insert(KeyDigest::from_key((request_id, token)), make)
            .map_err(|_| IssuingError::NoKey)
    }

    /// Returns `true` if this node still has the key of `device`, which was counted for `request_id`.
    pub(crate) fn has_key(&self, request_id: RequestId, device: &DownloadRecord) -> bool {
        let key = self.keys.get(KeyDigest::from_key((request_id, device.id.token)));
        key.is_some_and(|key| key.hash() == device.public_key)
    }

    /// Drops the key of a request that the ledger has refused. Requests for a link that is used up
    /// would otherwise push out the keys that other clients may still ask for again.
    pub fn drop_key(&self, token: TokenId, request_id: RequestId) {
        self.keys.remove(KeyDigest::from_key((request_id, token)));
    }

    /// Signs the certificate of a download, if this node has a CA's key and its own ledger
    /// has the download with that public key.
    async fn sign(
        &self,
        token: &VerifiedToken,
        number: u32,
        public_key: &ClientPublicKey,
        authority: Option<AuthorityId>,
    ) -> Result<Arc<str>, IssuingError> {
        let issuer = self.own_issuer(authority)?;
        let id = DownloadId { token: token.id(), number };
        let mut download = self.applied(id).await.ok_or(IssuingError::NotSpent)?;
        if download.public_key != public_key.hash() {
            return Err(IssuingError::OtherKey(download.made_by));
        }
        if !self.allows(token, &download) {
            return Err(IssuingError::NotAllowed);
        }

        let lifetime_max = u64::from(issuer.days_max.get()) * 24 * 60 * 60;
        download.not_after = download.not_after.min(download.made_at.plus(lifetime_max));
        // After a boot, the clock may be ahead. The certificate is valid at once either way.
        download.made_at = download.made_at.min(self.ledger.time().earliest);

        let signing = || {
            let name = common_name(&download, issuer.duplicate_cn);
            issuer.authority.issue(&download, &name, public_key).map(Arc::from)
        };
        self.signed
            .get_or_insert(KeyDigest::from_key(id), signing)
            .map(Arc::unwrap_or_clone)
            .map_err(|error: CaError| IssuingError::Peer(error.to_string()))
    }

    /// Returns `true` if `token` allows `download`, and the download is recent and not revoked. A stolen
    /// node can write any download into the ledger; only the claims are signed.
    fn allows(&self, token: &VerifiedToken, download: &DownloadRecord) -> bool {
        let claims = token.claims();
        let time = self.ledger.time();
        let recent = time.earliest.minus(SIGNED_WITHIN)..=time.latest.plus(2 * CLOCK_OFFSET_MAX);
        let standing = self.ledger.last_known_standing(token);
        claims.user == download.user
            && claims.purpose == Purpose::Profile(download.kind)
            && claims.uses.count().is_none_or(|uses| download.id.number <= uses)
            && claims.validate_time(download.made_at).is_ok()
            && recent.contains(&download.made_at)
            && download.ended_at.is_none()
            && standing.is_ok_and(|standing| !standing.revoked && !standing.before_ledger)
    }

    /// Returns a download once this node has applied it; `None` if that takes more than 3 s.
    pub async fn applied(&self, id: DownloadId) -> Option<DownloadRecord> {
        let deadline = Instant::now() + APPLIED_WITHIN;
        let mut entries = self.ledger.watch(WatchTopic::All);
        loop {
            if let Some(download) = self.ledger.download(id) {
                return Some(download);
            }
            timeout_at(deadline, entries.changed()).await.ok()?.ok()?;
        }
    }

    /// Returns the CRL, in PEM.
    ///
    /// # Errors
    ///
    /// [`IssuingError`] if neither this node nor another one can sign it, or if this node may not
    /// know which downloads are revoked.
    pub async fn crl(&self) -> Result<Arc<str>, IssuingError> {
        self.crls.get(self.issuer.load_full(), crl::RENEWED).await
    }

    /// Does what [`crl`](Self::crl) does, for a writer that calls [`take_back`](Self::take_back).
    /// While the clock is in no doubt, an issuer renews this CRL less often.
    ///
    /// # Errors
    ///
    /// As [`Self::crl`].
    pub async fn crl_for_writer(&self) -> Result<Arc<str>, IssuingError> {
        let issuer = self.issuer.load_full();
        let is_routine = issuer.is_some() && self.ledger.status().clock_fault.is_none();
        self.crls.get(issuer, if is_routine { crl::RENEWED_FOR_WRITER } else { crl::RENEWED }).await
    }

    /// Adopts a CRL that a VPN server has, whose clock shows `server_now`. An issuer verifies it
    /// and adopts the serial numbers that the ledger has lost. The next CRL has a later date, unless
    /// the adopted CRL is from the future.
    ///
    /// # Errors
    ///
    /// [`IssuingError::ForeignList`], and others if no issuer answers or the ledger cannot be changed.
    pub async fn take_back(&self, pem: &str, server_now: UnixSeconds) -> Result<(), IssuingError> {
        let pem = pem.to_owned();
        if let Some(own) = self.issuer.load_full() {
            return self.crls.adopt(own, pem, server_now).await;
        }
        let answer = self.peers.ask(None, IssuingQuestion::TakeBack { pem, server_now }).await?;
        if !answer.is_ready() {
            return Err(answer.into());
        }
        Ok(self.ledger.change_access(AccessChange::Barrier).await?)
    }

    /// Wipes the keys of downloads that no client may repeat any more, and drops their certificates.
    /// Returns `true` if any are left.
    pub fn forget(&self) -> bool {
        self.keys.drop_expired() + self.signed.drop_expired() > 0
    }

    /// Answers another member of the ledger. The token in its question is verified with `keys`.
    /// Any member can write a download, so its record counts only if it agrees with the claims.
    pub async fn answer(&self, question: IssuingQuestion, keys: &Keyring) -> IssuingAnswer {
        if matches!(question, IssuingQuestion::Sign { .. }) {
            // Raft runs on the same threads, so let its messages pass between two signatures.
            let _turn = self.signing_turn.lock().await;
            yield_now().await;
        }
        let token = question.token().and_then(|text| token::verify(text, keys).ok());
        let answer = match (question, token.as_ref()) {
            (
                IssuingQuestion::Ready(_) | IssuingQuestion::Crl | IssuingQuestion::TakeBack { .. },
                _,
            ) if self.issuer.load().is_none() => Ok(IssuingAnswer::NotAnIssuer),
            // This node would not learn of the use, which would be spent without a certificate.
            (IssuingQuestion::Ready(_), _) if self.ledger.status().staleness.is_stale() => {
                Err(IssuingError::Stale)
            }
            (IssuingQuestion::Ready(IssuerNeeds { key_id: Some(key_id), .. }), _)
                if keys.find(key_id).is_none() =>
            {
                Err(IssuingError::UntrustedKey(key_id))
            }
            (IssuingQuestion::Ready(needs), _) => {
                self.own_issuer(needs.authority).map(|_| IssuingAnswer::Ready)
            }
            (IssuingQuestion::Crl, _) => {
                self.crl().await.map(|pem| IssuingAnswer::Signed(pem.as_ref().to_owned()))
            }
            (IssuingQuestion::TakeBack { pem, server_now }, _) => {
                self.take_back(&pem, server_now).await.map(|()| IssuingAnswer::Ready)
            }
            (IssuingQuestion::Sign { number, public_key, authority, .. }, Some(token)) => {
                let public_key = ClientPublicKey::from_der(public_key);
                let signed = self.sign(token, number, &public_key, authority).await;
                signed.map(|pem| IssuingAnswer::Signed(pem.as_ref().to_owned()))
            }
            (
                IssuingQuestion::Repeat {
                    token: text,
                    request_id,
                    number: Some(number),
                    authority,
                },
                Some(token),
            ) => {
                let download =
                    CountedDownload { text: &text, token, request_id, number, authority };
                self.deliver_again(download).await
            }
            (IssuingQuestion::Sign { .. } | IssuingQuestion::Repeat { .. }, _) => {
                Err(IssuingError::NotSpent)
            }
        };
        answer.unwrap_or_else(IssuingAnswer::from)
    }
}

/// Returns the name in the certificate of a download.
fn common_name(download: &DownloadRecord, duplicate_cn: bool) -> String {
    if duplicate_cn { download.user.as_str().to_owned() } else { download.common_name() }
}
