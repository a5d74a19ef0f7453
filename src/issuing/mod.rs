//! Certificates for downloads: from a spent use to the certificate, and the list of revoked ones.
//!
//! The private key is made in memory, and its hash is in the command that spends the use. Only then
//! does an authority sign, and only for that key. It may be on this node or on another one, which
//! verifies the token again and looks the download up in its own ledger. So a node without the
//! authority's key gets no certificate without a spent use.
//!
//! For some minutes, the node keeps what it delivered in memory: a client that repeats its request
//! gets the same file, also from another node, which asks this one.
//!
//! `key` is the key of a download, and `peers` what the nodes ask each other.

mod error;
mod key;
mod peers;
#[cfg(test)]
mod tests;

use std::num::NonZeroU32;
use std::sync::{Arc, Weak};
use std::time::{Duration, Instant};

use arc_swap::ArcSwapOption;
use tokio::sync::Mutex;
use tokio::time::sleep;

use crate::ca::{CaError, CertificateAuthority, ClientKey, ClientPublicKey, count_revoked};
use crate::cache::digest::{DigestCache, KeyDigest};
use crate::keyring::Keyring;
use crate::ledger::{
    CLOCK_OFFSET_MAX, DownloadId, DownloadRecord, DownloadRules, Ledger, NodeId, RequestId,
    TimeRange,
};
use crate::profile::AuthorityId;
use crate::token::{self, KeyId, Purpose, TokenId, TrustedKeys as _, UnixSeconds, VerifiedToken};

pub use error::IssuingError;
pub use key::IssuedKey;
pub use peers::{IssuerNeeds, IssuingAnswer, IssuingPeers, IssuingQuestion, IssuingReply, NoPeers};

/// How long a delivered key is kept: longer than a client may repeat its request.
const KEPT: Duration = Duration::from_secs(RequestId::REPEATABLE + 30);

/// How many delivered keys are kept, of some 2 KB each.
const KEPT_MAX: u64 = 20_000;

/// How long after the use was spent an authority signs, in seconds of the ledger's time.
const SIGNED_WITHIN: u64 = 300;

/// How long to wait until this node has applied a spend that another one has confirmed.
const APPLIED_WITHIN: Duration = Duration::from_secs(3);

/// How often to look whether it has.
const APPLIED_CHECK: Duration = Duration::from_millis(5);

/// After what time a list of revoked certificates is made anew although no download was ended.
const CRL_RENEWED: Duration = Duration::from_secs(60);

/// How long before its signature such a list is dated, in seconds, for servers whose clock is behind.
const CRL_BACKDATED: u64 = 60;

/// How long to wait before signing a list with a new revocation. Dates are whole seconds, and it
/// needs a later one than the last list of each issuer.
///
/// OpenVPN 2.6 keeps an old list when it reloads a file with two (`backend_tls_ctx_reload_crl`), and
/// OpenSSL prefers the new one only if it is later (`get_crl_sk`).
const CRL_DELAY: Duration = Duration::from_secs(1);

/// When to ask for such a list again that lacks a download that is ended.
const CRL_ASKED_AGAIN: Duration = Duration::from_millis(100);

/// An authority, and how it names its certificates.
#[derive(Debug)]
pub struct Issuer {
    /// The authority.
    pub authority: CertificateAuthority,
    /// Whether the VPN server lets several clients with one common name connect at a time. Each
    /// certificate of a user then has the user's name; otherwise it is unique.
    pub duplicate_cn: bool,
    /// For how many days a certificate is valid at most, whatever another node asks for.
    pub days_max: NonZeroU32,
}

/// The certificates of this node's downloads.
#[derive(Debug)]
pub struct Issuing {
    ledger: Arc<dyn Ledger>,
    /// If this node has an authority's key.
    issuer: ArcSwapOption<Issuer>,
    peers: Arc<dyn IssuingPeers>,
    keys: DigestCache<IssuedKey>,
    /// So that an authority that is asked twice gives the same certificate.
    signed: DigestCache<Arc<str>>,
    crl: Mutex<Option<CurrentCrl>>,
}

#[derive(Clone, Debug)]
struct CurrentCrl {
    /// In force when it was made. It is another `Arc` after each change.
    rules: Arc<DownloadRules>,
    /// The issuer of this node at that time.
    issuer: Weak<Issuer>,
    /// Its date, if this node signed it.
    date: Option<UnixSeconds>,
    made: Instant,
    pem: Arc<str>,
}

impl Issuing {
    /// Creates the certificates of a node that has no authority's key yet.
    #[must_use]
    pub fn new(ledger: Arc<dyn Ledger>, peers: Arc<dyn IssuingPeers>) -> Self {
        Self {
            ledger,
            issuer: ArcSwapOption::empty(),
            peers,
            keys: DigestCache::with_lifetime(KEPT_MAX, KEPT),
            signed: DigestCache::with_lifetime(KEPT_MAX, KEPT),
            crl: Mutex::default(),
        }
    }

    /// Replaces the authority whose key this node has.
    pub fn replace_issuer(&self, issuer: Option<Issuer>) {
        self.issuer.store(issuer.map(Arc::new));
    }

    /// Checks that `authority` can issue a certificate now, for a token signed by `key_id`.
    ///
    /// # Errors
    ///
    /// [`IssuingError::NoIssuer`], [`IssuingError::OtherAuthority`] or [`IssuingError::Peer`].
    pub async fn ready(&self, key_id: KeyId, authority: AuthorityId) -> Result<(), IssuingError> {
        if self.issuer.load().is_some() {
            return self.own_issuer(Some(authority)).map(drop);
        }
        let needs = IssuerNeeds { key_id: Some(key_id), authority: Some(authority) };
        let answer = self.peers.ask(None, IssuingQuestion::Ready(needs)).await?;
        if answer.is_ready() { Ok(()) } else { Err(answer.into()) }
    }

    /// Returns the issuer of this node, unless another `authority` is needed.
    fn own_issuer(&self, authority: Option<AuthorityId>) -> Result<Arc<Issuer>, IssuingError> {
        let issuer = self.issuer.load_full().ok_or(IssuingError::NoIssuer)?;
        let is_other = authority.is_some_and(|needed| needed != issuer.authority.id());
        if is_other { Err(IssuingError::OtherAuthority) } else { Ok(issuer) }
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
            return Ok(Arc::new(IssuedKey::of_client(public.clone())));
        }
        let make = || ClientKey::generate().map(IssuedKey::from);
        if request_id.made_at().is_none() {
            return make().map(Arc::new).map_err(|_| IssuingError::NoKey);
        }
        self.keys
            .get_or_insert(KeyDigest::of((request_id, token)), make)
            .map_err(|_| IssuingError::NoKey)
    }

    /// Drops the key of a request that the ledger has refused. Requests for a link that is used up
    /// would otherwise push out the keys that other clients may still ask for again.
    pub fn drop_key(&self, token: TokenId, request_id: RequestId) {
        self.keys.remove(KeyDigest::of((request_id, token)));
    }

    /// Gets the certificate of a download whose use was spent for `key`. If an earlier request with
    /// the same id had another key, returns that one.
    ///
    /// # Errors
    ///
    /// [`IssuingError`].
    pub async fn certify(
        &self,
        (text, token): (&str, &VerifiedToken),
        request_id: RequestId,
        number: u32,
        key: Arc<IssuedKey>,
        authority: AuthorityId,
    ) -> Result<Arc<IssuedKey>, IssuingError> {
        if key.certificate().is_some() {
            return Ok(key);
        }
        let authority = Some(authority);
        let signed = if self.issuer.load().is_some() {
            self.sign(token, number, key.public(), authority).await
        } else {
            let (token, public_key) = (text.to_owned().into(), key.public().der().to_vec());
            let question = IssuingQuestion::Sign { token, number, public_key, authority };
            self.peers.ask(None, question).await?.signed().map(Arc::from)
        };
        match signed {
            Ok(certificate) => {
                key.set_certificate(certificate);
                Ok(key)
            }
            Err(IssuingError::OtherKey(node)) if !key.is_of_client() => {
                let delivered = self.delivered_by(node, text, request_id).await?;
                self.keys.insert(KeyDigest::of((request_id, token.id())), Arc::clone(&delivered));
                Ok(delivered)
            }
            Err(error) => Err(error),
        }
    }

    /// Gets the key and certificate that another node delivered for the same request.
    async fn delivered_by(
        &self,
        node: NodeId,
        text: &str,
        request_id: RequestId,
    ) -> Result<Arc<IssuedKey>, IssuingError> {
        let question = IssuingQuestion::Repeat { token: text.to_owned().into(), request_id };
        let answer = self.peers.ask(Some(node), question).await?;
        let IssuingAnswer::Delivered { key, certificate } = answer else {
            return Err(answer.into());
        };
        Ok(Arc::new(IssuedKey::delivered(key, certificate)))
    }

    /// Signs the certificate of a download, if this node has an authority's key and its own ledger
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
        let signing = || {
            let name = common_name(&download, issuer.duplicate_cn);
            issuer.authority.issue(&download, &name, public_key).map(Arc::from)
        };
        self.signed
            .get_or_insert(KeyDigest::of(id), signing)
            .map(Arc::unwrap_or_clone)
            .map_err(|error: CaError| IssuingError::Peer(error.to_string()))
    }

    /// Returns `true` if `token` allows `download`, and the download is recent and not ended. A stolen
    /// node can write any download into the ledger; only the claims are signed.
    fn allows(&self, token: &VerifiedToken, download: &DownloadRecord) -> bool {
        let (claims, time) = (token.claims(), self.ledger.time());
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
        let began = Instant::now();
        loop {
            let download = self.ledger.download(id);
            if download.is_some() || began.elapsed() > APPLIED_WITHIN {
                return download;
            }
            sleep(APPLIED_CHECK).await;
        }
    }

    /// Returns the list of revoked certificates (CRL), in PEM.
    ///
    /// # Errors
    ///
    /// [`IssuingError`] if neither this node nor another one can sign it, or if this node may not
    /// know which downloads are ended.
    pub async fn crl(&self) -> Result<Arc<str>, IssuingError> {
        if self.ledger.status().staleness.is_stale() {
            return Err(IssuingError::Stale);
        }
        let (rules, own) = (self.ledger.download_rules(), self.issuer.load_full());
        let asked = Instant::now();
        let issuer = own.as_ref().map(Arc::downgrade).unwrap_or_default();
        let has_rules = |crl: &CurrentCrl| Arc::ptr_eq(&crl.rules, &rules);
        if own.is_some() && !rules.is_empty() && !self.crl.lock().await.iter().any(has_rules) {
            sleep(CRL_DELAY).await;
        }
        let mut current = self.crl.lock().await;
        // A list that was made meanwhile has these rules, too. So lists are a second apart, and their
        // dates do not overtake the clock.
        if let Some(crl) = &*current
            && (has_rules(crl) || crl.made > asked)
            && crl.issuer.ptr_eq(&issuer)
            && crl.made.elapsed() < CRL_RENEWED
        {
            return Ok(Arc::clone(&crl.pem));
        }
        let made = Instant::now();
        let (pem, date) = match own {
            Some(own) => {
                // The time first, so that a list is not dated after a revocation that it lacks.
                let (now, state) = (self.ledger.time(), self.ledger.copy().state);
                let date = crl_date(now.earliest, current.as_ref().and_then(|crl| crl.date));
                // A million certificates take a while.
                let signing = tokio::task::spawn_blocking(move || {
                    own.authority.crl(state.downloads().iter(), TimeRange { earliest: date, ..now })
                });
                (signing.await.map_err(|error| IssuingError::Peer(error.to_string()))??, Some(date))
            }
            None => (self.crl_of_peer().await?, None),
        };
        let crl = current.insert(CurrentCrl { rules, issuer, date, made, pem: pem.into() });
        Ok(Arc::clone(&crl.pem))
    }

    /// Gets the list from a node that has an authority's key, once that one has applied what this
    /// one has.
    async fn crl_of_peer(&self) -> Result<String, IssuingError> {
        // The list lacks certificates that have expired, by the clock of the other node.
        let soon = self.ledger.time().latest.plus(CLOCK_OFFSET_MAX);
        let ended = self.ledger.copy().state.downloads().count_ended(soon);
        let began = Instant::now();
        loop {
            let crl = self.peers.ask(None, IssuingQuestion::Crl).await?.signed()?;
            let counting = tokio::task::spawn_blocking(move || (count_revoked(&crl), crl));
            let (listed, crl) =
                counting.await.map_err(|error| IssuingError::Peer(error.to_string()))?;
            if listed >= ended {
                return Ok(crl);
            }
            if began.elapsed() > APPLIED_WITHIN {
                let why = "it does not know yet that a download was ended";
                return Err(IssuingError::Peer(why.to_owned()));
            }
            sleep(CRL_ASKED_AGAIN).await;
        }
    }

    /// Wipes the keys of downloads that no client may repeat any more.
    pub fn forget(&self) {
        self.keys.drop_expired();
    }

    /// Answers another member of the ledger. The token in its question is verified with `keys`.
    pub async fn answer(&self, question: IssuingQuestion, keys: &Keyring) -> IssuingAnswer {
        let token = question.token().and_then(|text| token::verify(text, keys).ok());
        let answer = match (question, token.as_ref()) {
            (IssuingQuestion::Ready(_) | IssuingQuestion::Crl, _)
                if self.issuer.load().is_none() =>
            {
                Ok(IssuingAnswer::NotAnIssuer)
            }
            // It would not learn of the use, which would be spent without a certificate.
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
            (IssuingQuestion::Sign { number, public_key, authority, .. }, Some(token)) => {
                let public_key = ClientPublicKey::from_der(public_key);
                let signed = self.sign(token, number, &public_key, authority).await;
                signed.map(|pem| IssuingAnswer::Signed(pem.as_ref().to_owned()))
            }
            (IssuingQuestion::Repeat { request_id, .. }, Some(token)) => {
                let kept = self.keys.get(KeyDigest::of((request_id, token.id())));
                kept.and_then(|kept| kept.to_answer()).ok_or(IssuingError::NotSpent)
            }
            (IssuingQuestion::Sign { .. } | IssuingQuestion::Repeat { .. }, None) => {
                Err(IssuingError::NotSpent)
            }
        };
        answer.unwrap_or_else(IssuingAnswer::from)
    }
}

/// Returns the date of a new list of revoked certificates. It is later than the `last` one, even if
/// the time stands still or is set back, unless it would then be in the future.
fn crl_date(now: UnixSeconds, last: Option<UnixSeconds>) -> UnixSeconds {
    let next = last.map(|last| last.plus(1)).filter(|next| *next <= now);
    next.into_iter().fold(now.minus(CRL_BACKDATED), UnixSeconds::max)
}

/// Returns the name in the certificate of a download.
fn common_name(download: &DownloadRecord, duplicate_cn: bool) -> String {
    if duplicate_cn { download.user.as_str().to_owned() } else { download.common_name() }
}
