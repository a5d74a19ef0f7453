//! Gets the certificate of a download whose use is counted. Giving up here wastes that use.

use std::sync::Arc;
use std::time::Duration;

use jeton_ledger::NodeId;
use tokio::time::{Instant, sleep, timeout_at};

use super::{
    APPLIED_WITHIN, CountedDownload, IssuedKey, Issuing, IssuingAnswer, IssuingError,
    IssuingQuestion,
};
use crate::digest_cache::KeyDigest;

/// How long to wait before asking again if no signer has answered.
const ASKED_AGAIN: Duration = Duration::from_millis(250);

impl Issuing {
    /// Returns `true` if this node has the CA's key.
    pub fn can_sign(&self) -> bool {
        self.issuer.load().is_some()
    }

    /// Gets the certificate of a download whose use was spent for `key`, and keeps trying until
    /// `deadline`. If an earlier request with the same ID had another key, returns that key.
    pub(crate) async fn certify(
        &self,
        download: CountedDownload<'_>,
        key: Arc<IssuedKey>,
        deadline: Instant,
    ) -> Result<Arc<IssuedKey>, IssuingError> {
        match self.complete(download, &key, deadline).await {
            Ok(()) => Ok(key),
            Err(IssuingError::OtherKey(node)) if !key.is_client_held() => {
                let (token, request_id) = (download.token.id(), download.request_id);
                let delivered = self.delivered_by(node, download).await.map_err(|error| {
                    self.drop_key(token, request_id);
                    // This node made the key, before it was restarted.
                    if node == self.ledger.status().node_id { IssuingError::KeyGone } else { error }
                })?;
                self.keys.insert(KeyDigest::from_key((request_id, token)), Arc::clone(&delivered));
                Ok(delivered)
            }
            Err(error) => Err(error),
        }
    }

    /// Adds the certificate to `key`, unless it has one.
    async fn complete(
        &self,
        download: CountedDownload<'_>,
        key: &IssuedKey,
        deadline: Instant,
    ) -> Result<(), IssuingError> {
        while key.certificate().is_none() {
            let began = Instant::now();
            let asked = timeout_at(deadline, self.ask_signer(download, key)).await;
            let error = match asked.map_err(|_| IssuingError::TimedOut)? {
                Ok(Ok(certificate)) => {
                    key.set_certificate(certificate);
                    break;
                }
                // A refusal is final, unless the signer may only have waited in vain for the spend.
                Ok(Err(refusal)) if began.elapsed() < APPLIED_WITHIN => return Err(refusal),
                Ok(Err(error)) | Err(error) => error,
            };
            if Instant::now() + ASKED_AGAIN >= deadline {
                return Err(error);
            }
            sleep(ASKED_AGAIN).await;
        }
        Ok(())
    }

    /// Returns a signer's certificate or refusal. Fails if no signer answers.
    async fn ask_signer(
        &self,
        CountedDownload { text, token, number, authority, .. }: CountedDownload<'_>,
        key: &IssuedKey,
    ) -> Result<Result<Arc<str>, IssuingError>, IssuingError> {
        if self.can_sign() {
            return Ok(self.sign(token, number, key.public(), authority).await);
        }
        let (token, public_key) = (text.to_owned().into(), key.public().der().to_vec());
        let question = IssuingQuestion::Sign { token, number, public_key, authority };
        Ok(self.peers.ask(None, question).await?.signed().map(Arc::from))
    }

    /// Gets the key that another node made for the same request, with its certificate.
    async fn delivered_by(
        &self,
        node: NodeId,
        CountedDownload { text, request_id, number, authority, .. }: CountedDownload<'_>,
    ) -> Result<Arc<IssuedKey>, IssuingError> {
        let (token, number) = (text.to_owned().into(), Some(number));
        let question = IssuingQuestion::Repeat { token, request_id, number, authority };
        let answer = self.peers.ask(Some(node), question).await?;
        let IssuingAnswer::Delivered { key, certificate } = answer else {
            return Err(answer.into());
        };
        Ok(Arc::new(IssuedKey::delivered(key, certificate)))
    }

    /// Returns the key that this node made for a request, with its certificate. The first attempt may
    /// have ended before the key was certified, or without learning that its use was counted.
    pub(super) async fn deliver_again(
        &self,
        download: CountedDownload<'_>,
    ) -> Result<IssuingAnswer, IssuingError> {
        let request = KeyDigest::from_key((download.request_id, download.token.id()));
        let key = self.keys.get(request).ok_or(IssuingError::KeyGone)?;
        self.complete(download, &key, Instant::now() + APPLIED_WITHIN).await?;
        key.to_answer().ok_or(IssuingError::KeyGone)
    }
}
