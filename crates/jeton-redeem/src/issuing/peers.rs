//! What the nodes of a ledger ask each other about certificates.

use std::fmt::Debug;
use std::future::{Future, ready};
use std::pin::Pin;

use jeton_core::profile::AuthorityId;
use jeton_core::text::plain_text::error_chain;
use jeton_core::token::{KeyId, UnixSeconds, UntrustedToken};
use jeton_ledger::{NodeId, RequestId};
use serde::{Deserialize, Serialize};
use zeroize::Zeroizing;

use super::IssuingError;

/// What one node asks another.
#[derive(Clone, Deserialize, Serialize)]
pub enum IssuingQuestion {
    /// Whether it has the key of a CA, and meets these needs.
    Ready(IssuerNeeds),
    /// To sign the certificate of a download.
    Sign {
        /// The text of its token.
        token: Zeroizing<String>,
        /// The number of the use.
        number: u32,
        /// The public key, in DER.
        public_key: Vec<u8>,
        /// The CA that must sign.
        authority: Option<AuthorityId>,
    },
    /// For the key and certificate that it delivered for this request.
    Repeat {
        /// The text of the token.
        token: Zeroizing<String>,
        /// The idempotency key.
        request_id: RequestId,
        /// The number of the use, in case the key has no certificate yet. Required.
        number: Option<u32>,
        /// The CA that must sign then.
        authority: Option<AuthorityId>,
    },
    /// For the CRL.
    Crl,
    /// To take back a CRL that a VPN server has. The answer is [`IssuingAnswer::Ready`].
    TakeBack {
        /// The CRL.
        pem: String,
        /// What the server's clock shows.
        server_now: UnixSeconds,
    },
}

/// What a node needs of an issuer. `None` stands for any.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub struct IssuerNeeds {
    /// The key of tokens that it must trust.
    pub key_id: Option<KeyId>,
    /// The CA whose key it must have.
    pub authority: Option<AuthorityId>,
}

/// The answer to an [`IssuingQuestion`].
#[derive(Clone, Deserialize, Serialize)]
pub enum IssuingAnswer {
    /// It has the key of a CA.
    Ready,
    /// It has none.
    NotAnIssuer,
    /// A certificate, or the CRL, in PEM.
    Signed(String),
    /// The download was made for another key, by this node.
    OtherKey(NodeId),
    /// The key and certificate of an earlier delivery, in PEM.
    Delivered {
        /// The private key.
        key: Zeroizing<String>,
        /// The certificate.
        certificate: String,
    },
    /// It cannot answer, for this reason.
    Failed(String),
    /// It no longer has the key that it delivered.
    KeyGone,
}

/// The answer of another node, in the future.
pub type IssuingReply<'a> =
    Pin<Box<dyn Future<Output = Result<IssuingAnswer, IssuingError>> + Send + 'a>>;

/// Answers questions about certificates: the other nodes of a ledger or, at their listeners, this one.
pub trait IssuingPeers: Debug + Send + Sync {
    /// Asks the node `to`, or else any that can answer.
    fn ask(&self, to: Option<NodeId>, question: IssuingQuestion) -> IssuingReply<'_>;
}

/// The peers of a node without any.
#[derive(Clone, Copy, Debug)]
pub struct NoPeers;

impl IssuingPeers for NoPeers {
    fn ask(&self, _to: Option<NodeId>, _question: IssuingQuestion) -> IssuingReply<'_> {
        Box::pin(ready(Err(IssuingError::NoIssuer)))
    }
}

impl IssuingQuestion {
    /// Returns the text of the token in the question.
    #[must_use]
    pub fn token(&self) -> Option<&str> {
        match self {
            Self::Ready(_) | Self::Crl | Self::TakeBack { .. } => None,
            Self::Sign { token, .. } | Self::Repeat { token, .. } => Some(token),
        }
    }

    /// Returns what an issuer needs to answer it.
    #[must_use]
    pub fn needs(&self) -> IssuerNeeds {
        match self {
            Self::Ready(needs) => *needs,
            Self::Sign { token, authority, .. } => {
                let key_id =
                    UntrustedToken::parse(token).ok().map(|token| token.untrusted_key_id());
                IssuerNeeds { key_id, authority: *authority }
            }
            Self::Repeat { .. } | Self::Crl | Self::TakeBack { .. } => IssuerNeeds::default(),
        }
    }
}

impl IssuingAnswer {
    /// Returns `true` if the node can sign.
    #[must_use]
    pub const fn is_ready(&self) -> bool {
        matches!(self, Self::Ready)
    }

    /// Returns what was signed, in PEM.
    pub(super) fn signed(self) -> Result<String, IssuingError> {
        if let Self::Signed(pem) = self { Ok(pem) } else { Err(self.into()) }
    }
}

/// For an answer that is not the wanted one.
impl From<IssuingAnswer> for IssuingError {
    fn from(answer: IssuingAnswer) -> Self {
        match answer {
            IssuingAnswer::NotAnIssuer => Self::NoIssuer,
            IssuingAnswer::OtherKey(node) => Self::OtherKey(node),
            IssuingAnswer::KeyGone => Self::KeyGone,
            IssuingAnswer::Failed(why) => Self::Peer(why),
            IssuingAnswer::Ready | IssuingAnswer::Signed(_) | IssuingAnswer::Delivered { .. } => {
                Self::Peer("the response does not match the request".to_owned())
            }
        }
    }
}

impl From<IssuingError> for IssuingAnswer {
    fn from(error: IssuingError) -> Self {
        match error {
            IssuingError::NoIssuer => Self::NotAnIssuer,
            IssuingError::OtherKey(node) => Self::OtherKey(node),
            IssuingError::KeyGone => Self::KeyGone,
            IssuingError::NoKey
            | IssuingError::ForeignList
            | IssuingError::Ledger(_)
            | IssuingError::Aborted(_)
            | IssuingError::NotSpent
            | IssuingError::NotAllowed
            | IssuingError::UntrustedKey(_)
            | IssuingError::Authority(_)
            | IssuingError::OtherAuthority
            | IssuingError::Stale
            | IssuingError::TimedOut
            | IssuingError::Peer(_) => Self::Failed(error_chain(&error)),
        }
    }
}
