//! Invitations: secrets that admit one node each, within 15 minutes. The inviting node keeps only
//! their hashes, in memory.

use std::collections::HashMap;
use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine as _};
use jeton_core::text::format_version::NewerFormat;
use jeton_ledger::NodeId;
use jeton_net::peers::node_files::InvitationSecrets;
use parking_lot::{Mutex, MutexGuard};
use sha2::{Digest as _, Sha256};
use thiserror::Error;
use tokio::time::Instant;
use zeroize::Zeroizing;

use super::address::NodeAddress;
use super::authority::AuthorityFingerprint;

/// How many invitations may be open at a time.
const OPEN_MAX: usize = 100;

/// The start of a join line. The number is the version of the rest.
const PREFIX: &str = "jeton-join:1:";

/// The secret of an invitation. `Debug` does not show it.
#[derive(Clone, Eq, PartialEq)]
pub struct Secret(Zeroizing<[u8; 32]>);

/// The open invitations of a node, by the hashes of their secrets.
#[derive(Debug, Default)]
pub struct Invites(Mutex<HashMap<[u8; 32], OpenInvite>>);

/// A hundred invitations are open.
#[derive(Clone, Copy, Debug, Eq, Error, PartialEq)]
#[error("too many invitations are open")]
pub struct NoMoreInvites;

/// An invitation that has admitted no node yet.
pub(super) struct OpenInvite {
    hash: [u8; 32],
    until: Instant,
    pub(super) sponsor: Box<dyn Sponsor>,
    pub(super) enclosures: InvitationSecrets,
}

impl fmt::Debug for OpenInvite {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("OpenInvite").field("sponsor", &self.sponsor).finish_non_exhaustive()
    }
}

/// The operator who has made an invitation, or the shared secret by which a node has asked for it.
pub trait Sponsor: fmt::Debug + Send + Sync {
    /// Returns `true` if the operator's access was revoked since, which ends the invitation.
    fn is_revoked(&self) -> bool;

    /// Records that a node has joined by the invitation.
    fn joined(&self, node_id: NodeId, address: &NodeAddress);
}

/// What `jeton cluster invite` prints and `jeton cluster join` takes:
/// `jeton-join:1:HOST:PORT:FINGERPRINT:SECRET`.
#[derive(Clone, Eq, PartialEq)]
pub struct JoinLine {
    /// The address of the inviting node.
    pub address: NodeAddress,
    /// The authority of its certificate.
    pub fingerprint: AuthorityFingerprint,
    /// The secret that admits the new node.
    pub secret: Secret,
}

/// Why a text is not a join line.
#[derive(Clone, Copy, Debug, Eq, Error, PartialEq)]
pub enum JoinLineError {
    /// A part of it is missing or wrong.
    #[error("not a complete join line: expected jeton-join:1:HOST:PORT:FINGERPRINT:SECRET")]
    Incomplete,
    /// It has a newer format.
    #[error("cannot read the join line")]
    Newer(#[from] NewerFormat),
}

impl Invites {
    /// How long an invitation is valid.
    pub const LIFETIME: Duration = Duration::from_mins(15);

    /// Opens an invitation for `secret`.
    ///
    /// # Errors
    ///
    /// Returns [`NoMoreInvites`] if too many are open.
    pub fn open(
        &self,
        secret: &Secret,
        sponsor: Box<dyn Sponsor>,
        enclosures: InvitationSecrets,
    ) -> Result<(), NoMoreInvites> {
        let mut open = self.live();
        if open.len() >= OPEN_MAX {
            return Err(NoMoreInvites);
        }
        let hash = secret.hash();
        let until = Instant::now() + Self::LIFETIME;
        open.insert(hash, OpenInvite { hash, until, sponsor, enclosures });
        Ok(())
    }

    /// Takes the invitation for `secret`, if it is open.
    pub(super) fn take(&self, secret: &Secret) -> Option<OpenInvite> {
        self.live().remove(&secret.hash())
    }

    /// Opens a taken invitation again.
    pub(super) fn give_back(&self, invite: OpenInvite) {
        self.live().insert(invite.hash, invite);
    }

    /// Wipes the secrets in invitations that have expired or are revoked. Returns `true` if others are
    /// left.
    pub(crate) fn forget_ended(&self) -> bool {
        !self.live().is_empty()
    }

    /// Returns the invitations that are neither expired nor revoked.
    fn live(&self) -> MutexGuard<'_, HashMap<[u8; 32], OpenInvite>> {
        let mut open = self.0.lock();
        let now = Instant::now();
        open.retain(|_, invite| now < invite.until && !invite.sponsor.is_revoked());
        open
    }
}

impl Secret {
    /// Makes a secret of 32 random bytes.
    #[must_use]
    pub fn new(bytes: [u8; 32]) -> Self {
        Self(Zeroizing::new(bytes))
    }

    /// Returns the text, 43 characters.
    #[must_use]
    pub fn to_text(&self) -> Zeroizing<String> {
        Zeroizing::new(BASE64_URL_SAFE_NO_PAD.encode(*self.0))
    }

    fn hash(&self) -> [u8; 32] {
        Sha256::digest(*self.0).into()
    }
}

impl FromStr for Secret {
    type Err = JoinLineError;

    fn from_str(text: &str) -> Result<Self, JoinLineError> {
        let bytes = BASE64_URL_SAFE_NO_PAD.decode(text).map(Zeroizing::new);
        let bytes = bytes.map_err(|_| JoinLineError::Incomplete)?;
        bytes.as_slice().try_into().map(Self::new).map_err(|_| JoinLineError::Incomplete)
    }
}

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Secret")
    }
}

impl JoinLine {
    /// Returns the line, secret included.
    #[must_use]
    pub fn to_text(&self) -> Zeroizing<String> {
        let Self { address, fingerprint, secret } = self;
        Zeroizing::new(format!("{PREFIX}{address}:{fingerprint}:{}", *secret.to_text()))
    }
}

impl FromStr for JoinLine {
    type Err = JoinLineError;

    fn from_str(text: &str) -> Result<Self, JoinLineError> {
        NewerFormat::check(PREFIX, text.trim())?;
        let rest = text.trim().strip_prefix(PREFIX).ok_or(JoinLineError::Incomplete)?;
        // The address may contain colons.
        let mut parts = rest.rsplitn(3, ':');
        let mut part = || parts.next().ok_or(JoinLineError::Incomplete);
        let secret = part()?.parse()?;
        let fingerprint = part()?.parse().map_err(|_| JoinLineError::Incomplete)?;
        let address = part()?.parse().map_err(|_| JoinLineError::Incomplete)?;
        Ok(Self { address, fingerprint, secret })
    }
}

impl fmt::Debug for JoinLine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("JoinLine").field("address", &self.address).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;
    use std::sync::Arc;
    use std::sync::atomic::{AtomicBool, Ordering};

    use super::super::tests::AnyAdmin;
    use super::*;

    #[derive(Debug, Default)]
    struct Revocable(AtomicBool);

    impl Sponsor for Arc<Revocable> {
        fn is_revoked(&self) -> bool {
            self.0.load(Ordering::Relaxed)
        }

        fn joined(&self, _node_id: NodeId, _address: &NodeAddress) {}
    }

    fn with_ca_key() -> InvitationSecrets {
        InvitationSecrets {
            ca_key: Some("CAKEY".to_owned().into()),
            ..InvitationSecrets::default()
        }
    }

    #[tokio::test]
    async fn revoking_an_operator_ends_their_invitations_and_no_others() {
        let (invites, operator) = (Invites::default(), Arc::new(Revocable::default()));
        let [open, taken, other] = [1, 2, 3].map(|byte| Secret::new([byte; 32]));
        for secret in [&open, &taken] {
            invites.open(secret, Box::new(Arc::clone(&operator)), with_ca_key()).unwrap();
        }
        invites.open(&other, Box::new(AnyAdmin), InvitationSecrets::default()).unwrap();

        let under_way = invites.take(&taken).unwrap();
        operator.0.store(true, Ordering::Relaxed);
        invites.give_back(under_way);
        assert!(invites.take(&taken).is_none() && invites.take(&open).is_none());
        assert!(invites.take(&other).unwrap().enclosures.ca_key.is_none());
    }

    #[tokio::test(start_paused = true)]
    async fn an_enclosed_key_stays_in_memory_for_900_seconds_and_is_never_shown() {
        let invites = Invites::default();
        invites.open(&Secret::new([1; 32]), Box::new(AnyAdmin), with_ca_key()).unwrap();
        assert!(!format!("{invites:?}").contains("CAKEY"));
        for (seconds, left) in [(899, 1), (1, 0)] {
            tokio::time::advance(Duration::from_secs(seconds)).await;
            invites.forget_ended();
            assert_eq!(invites.0.lock().len(), left);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn expired_invitations_do_not_count_toward_the_limit() {
        let invites = Invites::default();
        let open = |byte| invites.open(&Secret::new([byte; 32]), Box::new(AnyAdmin), with_ca_key());
        (0..100).try_for_each(open).unwrap();
        tokio::time::advance(Invites::LIFETIME).await;
        assert_eq!(open(100), Ok(()));
    }

    #[tokio::test]
    async fn every_byte_of_the_secret_counts_and_only_its_hash_is_kept() {
        let (invites, secret) = (Invites::default(), Secret::new([1; 32]));
        invites.open(&secret, Box::new(AnyAdmin), with_ca_key()).unwrap();
        assert!(!invites.0.lock().contains_key(&[1; 32]));
        assert_eq!(format!("{secret:?}"), "Secret");
        for at in 0..32 {
            let mut bytes = [1; 32];
            bytes[at] = 0;
            assert!(invites.take(&Secret::new(bytes)).is_none(), "{at}");
        }
        assert_eq!(invites.take(&secret).unwrap().enclosures.ca_key, with_ca_key().ca_key);
    }

    #[test]
    fn a_secret_has_exactly_32_bytes() {
        for (len, is_valid) in [(0, false), (31, false), (32, true), (33, false)] {
            let text = BASE64_URL_SAFE_NO_PAD.encode(vec![7; len]);
            assert_eq!(text.parse::<Secret>().is_ok(), is_valid, "{len}");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn an_invitation_is_valid_once_and_for_15_minutes() {
        let invites = Invites::default();
        let (one, two) = (Secret::new([1; 32]), Secret::new([2; 32]));
        invites.open(&one, Box::new(AnyAdmin), InvitationSecrets::default()).unwrap();
        invites.open(&two, Box::new(AnyAdmin), InvitationSecrets::default()).unwrap();
        assert!(invites.take(&Secret::new([3; 32])).is_none());
        let taken = invites.take(&one).unwrap();
        assert!(invites.take(&one).is_none());
        invites.give_back(taken);
        assert!(invites.take(&one).is_some());
        tokio::time::advance(Invites::LIFETIME - Duration::from_secs(1)).await;
        let taken = invites.take(&two).unwrap();
        invites.give_back(taken);
        tokio::time::advance(Duration::from_secs(1)).await;
        assert!(invites.take(&two).is_none());
    }

    #[tokio::test]
    async fn limits_the_open_invitations() {
        let invites = Invites::default();
        for number in 0..100 {
            invites
                .open(&Secret::new([number; 32]), Box::new(AnyAdmin), InvitationSecrets::default())
                .unwrap();
        }
        assert_eq!(
            invites.open(&Secret::new([100; 32]), Box::new(AnyAdmin), InvitationSecrets::default()),
            Err(NoMoreInvites)
        );
        invites.take(&Secret::new([7; 32])).unwrap();
        invites
            .open(&Secret::new([100; 32]), Box::new(AnyAdmin), InvitationSecrets::default())
            .unwrap();
    }

    #[test]
    fn a_join_line_has_one_spelling() {
        for address in ["node1.example.com:7443", "[2001:db8::1]:7443", "192.0.2.1:7443"] {
            let line = JoinLine {
                address: address.parse().unwrap(),
                fingerprint: AuthorityFingerprint([0xab; 32]),
                secret: Secret::new([7; 32]),
            };
            let text = line.to_text();
            assert!(text.starts_with(&format!("jeton-join:1:{address}:abab")), "{}", *text);
            assert_eq!(text.parse::<JoinLine>().unwrap(), line);
            assert_eq!(format!(" {}\n", *text).parse::<JoinLine>().unwrap(), line);
            for wrong in [
                text.replace(":1:", ":0:"),
                text.replace("abab", "ABAB"),
                text[..text.len() - 1].to_owned(),
                format!("{}A", *text),
            ] {
                assert_eq!(wrong.parse::<JoinLine>(), Err(JoinLineError::Incomplete), "{wrong}");
            }
            let newer = text.replacen(":1:", ":2:", 1).parse::<JoinLine>();
            assert_matches!(newer, Err(JoinLineError::Newer(_)));
            assert!(!format!("{line:?}").contains("BwcH"), "{line:?}");
        }
    }
}
