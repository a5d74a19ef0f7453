//! The content of the log: commands, and the outcome of each. Pure.

use std::cmp::Ordering;
use std::fmt;
use std::num::NonZeroU32;

use jeton_core::token::{
    Batch, Claims, KeyId, Nonce, ProfileKind, Purpose, TokenId, UnixSeconds, UseLimit, UserName,
};
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

use super::{
    AccessChange, DeviceOrigin, DownloadRule, MemberTraits, NodeId, Note, PkiSerial, PublicKeyHash,
    RegistryChange, StateVersion, TokenRecord,
};

/// One entry of the log: commands that share one timestamp.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub struct Entry {
    /// The leader's clock when it built the entry.
    pub timestamp: UnixSeconds,
    /// The commands, applied in this order.
    pub commands: Vec<Command>,
}

/// One change of the ledger.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub enum Command {
    /// Spends one use of a token.
    Spend(Spend),
    /// Revokes tokens.
    Revoke(Revocation),
    /// Allows or denies a user profiles of kind `autologin`.
    Permit {
        /// The user.
        user: UserName,
        /// Whether `autologin` profiles are allowed.
        autologin: bool,
    },
    /// Records a minted token, so that lists show it before its first use. It holds the token's
    /// claims, never the token.
    Record {
        /// The token's claims.
        record: TokenRecord,
        /// The operator's note.
        note: Note,
    },
    /// Raises the state version: it applies to all later commands.
    Upgrade(StateVersion),
    /// Sets the log's time back to this, or as far as is safe, after it has followed a clock that
    /// was ahead.
    SetTimeBack(UnixSeconds),
    /// Does what [`Command::Permit`] does, but only once: if the command arrives again after a
    /// later one, it changes nothing.
    PermitOnce {
        /// The idempotency key.
        request_id: RequestId,
        /// The user.
        user: UserName,
        /// Whether `autologin` profiles are allowed.
        autologin: bool,
    },
    /// Ends downloads.
    EndDownloads(DownloadRule),
    /// Spends one use of a token, and records the download, for which a certificate may then be
    /// issued.
    Issue(Issuance),
    /// Revokes tokens and ends [their downloads](Revocation::downloads): both or neither.
    RevokeWithDownloads(Revocation),
    /// Carries out an access change, once.
    ChangeAccess {
        /// The idempotency key.
        request_id: RequestId,
        /// The change.
        change: AccessChange,
    },
    /// Changes the registry, once.
    Register {
        /// The idempotency key.
        request_id: RequestId,
        /// The change.
        change: RegistryChange,
    },
    /// Spends one use of a token, and records the device that gets the profile.
    SpendOnDevice(DeviceSpend),
    /// Records the traits of the node that the next change of the members adds.
    Admit {
        /// The new node.
        node: NodeId,
        /// Its traits.
        traits: MemberTraits,
    },
    /// The leader's clock, as the last command of an entry whose timestamp is behind that clock. From
    /// [`StateVersion::CLOCK_READINGS`] on, it dates the entry's events, such as a revocation.
    /// Expiries still follow the timestamp.
    ClockReading(UnixSeconds),
}

impl Command {
    /// Returns `true` if the state may record when this command was carried out.
    #[cfg(feature = "raft")]
    pub(super) const fn is_dated(&self) -> bool {
        matches!(
            self,
            Self::EndDownloads(_)
                | Self::RevokeWithDownloads(_)
                | Self::ChangeAccess { .. }
                | Self::Register { .. }
                | Self::SpendOnDevice(_)
        )
    }

    /// Returns `true` if it spends a use.
    #[cfg(feature = "raft")]
    pub(super) const fn spends(&self) -> bool {
        matches!(self, Self::Spend(_) | Self::Issue(_) | Self::SpendOnDevice(_))
    }
}

/// A request to spend one use of a token.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct Spend {
    /// The token.
    pub token: TokenId,
    /// Its use limit.
    pub max: NonZeroU32,
    /// The kind of its profile.
    pub kind: ProfileKind,
    /// The user of its profile.
    pub user: UserName,
    /// When it was minted.
    pub issued_at: UnixSeconds,
    /// The first second at which it is no longer valid.
    pub expires_at: UnixSeconds,
    /// The idempotency key.
    pub request_id: RequestId,
}

impl Spend {
    /// Returns the request to spend one use of the token `id` with `claims`, or `None` if it is an
    /// admin token or unlimited.
    #[must_use]
    pub fn of(id: TokenId, claims: &Claims, request_id: RequestId) -> Option<Self> {
        let (Purpose::Profile(kind), UseLimit::Limited(max)) = (claims.purpose, claims.uses) else {
            return None;
        };
        Some(Self {
            token: id,
            max,
            kind,
            user: claims.user.clone(),
            issued_at: claims.issued_at,
            expires_at: claims.expires_at(),
            request_id,
        })
    }

    /// Returns the record of the token.
    pub(super) fn record(&self) -> TokenRecord {
        TokenRecord {
            token: self.token,
            kind: self.kind,
            user: self.user.clone(),
            issued_at: self.issued_at,
            expires_at: self.expires_at,
            uses: UseLimit::Limited(self.max),
        }
    }
}

/// A request to spend one use of a token, limited or not, for a download with a certificate.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct Issuance {
    /// The token.
    pub token: TokenRecord,
    /// The idempotency key.
    pub request_id: RequestId,
    /// The public key that the certificate is for.
    pub public_key: PublicKeyHash,
    /// When the node asked for it. The ledger's time may be behind for a while.
    pub made_at: UnixSeconds,
    /// The first second at which the certificate is no longer valid.
    pub not_after: UnixSeconds,
    /// The node that delivers the download.
    pub node: NodeId,
}

/// A request to spend one use of a token for a profile that has a certificate.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub enum DeviceSpend {
    /// The download gets a certificate of its own.
    Issued {
        /// The use and the certificate.
        issuance: Issuance,
        /// How the device gets its profile.
        origin: DeviceOrigin,
    },
    /// The profile has a certificate of the installer's PKI.
    Pki {
        /// The use.
        spend: Spend,
        /// The serial number of the certificate.
        serial: PkiSerial,
        /// The first second at which the certificate is no longer valid.
        not_after: UnixSeconds,
        /// How the device gets its profile.
        origin: DeviceOrigin,
    },
}

impl DeviceSpend {
    /// Returns the use limit of the token.
    #[must_use]
    pub const fn uses(&self) -> UseLimit {
        match self {
            Self::Issued { issuance, .. } => issuance.token.uses,
            Self::Pki { spend, .. } => UseLimit::Limited(spend.max),
        }
    }

    /// Returns the idempotency key and the token.
    pub(super) const fn request(&self) -> (RequestId, TokenId) {
        match self {
            Self::Issued { issuance, .. } => (issuance.request_id, issuance.token.token),
            Self::Pki { spend, .. } => (spend.request_id, spend.token),
        }
    }
}

/// The idempotency key of a command: sixteen random bytes. A request that is repeated with the same
/// id and token within [`VERDICT_MEMORY`](super::VERDICT_MEMORY) gets the same verdict and costs no
/// second use. The verdict for a repeatable id is kept for [`RequestId::REPEATABLE`] longer.
#[derive(Clone, Copy, Deserialize, Eq, Hash, PartialEq, Serialize)]
#[serde(transparent)]
pub struct RequestId(pub [u8; 16]);

impl RequestId {
    /// How long a client may repeat a request with a repeatable id, in seconds.
    pub const REPEATABLE: u64 = 120;

    /// The first bytes of a repeatable id. One in 65,536 others has them, too, which costs memory
    /// only.
    const MARK: [u8; 2] = *b"jr";

    /// Returns this id as one with which a client may repeat its request, made at `now`. It keeps
    /// ten of its random bytes.
    #[must_use]
    pub fn repeatable(self, now: UnixSeconds) -> Self {
        let made_at = u32::try_from(now.get()).unwrap_or(u32::MAX).to_be_bytes();
        let mut id = self.0;
        for (byte, new) in id.iter_mut().zip(Self::MARK.into_iter().chain(made_at)) {
            *byte = new;
        }
        Self(id)
    }

    /// Binds a repeatable id to the profile that it downloads, by hashing both into a new id. If the
    /// profile changes, a repetition is a new request and costs a use. Other ids stay as they are.
    #[must_use]
    pub fn for_content(self, content: &str) -> Self {
        let Some(made_at) = self.made_at() else { return self };
        let digest = Sha256::new().chain_update(self.0).chain_update(content).finalize();
        Self(digest.first_chunk().copied().unwrap_or_default()).repeatable(made_at)
    }

    /// Returns when a repeatable id was made; `None` for others.
    #[must_use]
    pub fn made_at(self) -> Option<UnixSeconds> {
        let [a, b, made_at @ .., _, _, _, _, _, _, _, _, _, _] = self.0;
        ([a, b] == Self::MARK).then(|| UnixSeconds::new(u32::from_be_bytes(made_at).into()))
    }
}

/// By bytes. Each spend looks for its id among those of half a minute, and numbers compare faster.
impl Ord for RequestId {
    fn cmp(&self, other: &Self) -> Ordering {
        u128::from_be_bytes(self.0).cmp(&u128::from_be_bytes(other.0))
    }
}

impl PartialOrd for RequestId {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl fmt::Debug for RequestId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "RequestId({:032x})", u128::from_be_bytes(self.0))
    }
}

/// Which tokens to revoke. A revocation is final.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub enum Revocation {
    /// The token with this nonce, under any key.
    Token {
        /// Its nonce.
        nonce: Nonce,
        /// When it expires, if that is known: some time later the revocation is dropped. Without it
        /// the revocation is kept forever.
        expires_at: Option<UnixSeconds>,
    },
    /// All tokens of one mint run.
    Batch(Batch),
    /// All profile tokens of a user issued up to and including one second. Admin tokens of that
    /// name are not revoked.
    User {
        /// The user.
        user: UserName,
        /// The last second whose tokens are revoked.
        issued_until: UnixSeconds,
    },
    /// All tokens that this key has signed or will sign.
    Key(KeyId),
}

impl Revocation {
    /// Returns the rule that ends the downloads of these tokens; of a user, those up to the same second.
    #[must_use]
    pub fn downloads(&self) -> DownloadRule {
        match self {
            Self::Token { nonce, .. } => DownloadRule::Token(*nonce),
            Self::Batch(batch) => DownloadRule::Batch(*batch),
            Self::User { user, issued_until } => {
                DownloadRule::User { user: user.clone(), made_until: *issued_until }
            }
            Self::Key(key_id) => DownloadRule::Key(*key_id),
        }
    }
}

/// The outcome of one command.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub enum Outcome {
    /// The command was applied. It may have changed nothing.
    Done,
    /// One use was spent.
    Granted {
        /// Uses spent so far, with this one: at least 1 and at most the limit.
        used: u32,
    },
    /// No use was spent.
    Refused(SpendRefusal),
}

impl From<Result<u32, SpendRefusal>> for Outcome {
    fn from(decision: Result<u32, SpendRefusal>) -> Self {
        match decision {
            Ok(used) => Self::Granted { used },
            Err(refusal) => Self::Refused(refusal),
        }
    }
}

/// Why no use was spent.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub enum SpendRefusal {
    /// The token was issued before this ledger began to count.
    BeforeLedger,
    /// The token has expired by the ledger's time.
    Expired,
    /// The token, its batch, its user or its key is revoked.
    Revoked,
    /// The token's kind is `autologin`, which its user is not allowed.
    AutologinDenied,
    /// The same nonce was seen before with other claims.
    ClaimsMismatch,
    /// All its uses are spent.
    UsedUp,
    /// The user's last day of access has passed.
    AccessEnded,
    /// The user has as many devices as the link allows.
    DeviceLimit,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn request_ids_are_ordered_by_their_bytes() {
        let [one, two] = [255_u128, 256].map(|number| RequestId(number.to_be_bytes()));
        assert!(one < two);
    }
}
