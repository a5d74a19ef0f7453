//! Minting: from orders to signed tokens and the links that carry them.
//!
//! Minting needs a private key, a time and random bytes, but no network and no node. The command
//! line mints, and so does a node that has a signing key. Admin tokens are minted here, too.

use jeton_core::failure::Failure;
use jeton_core::os::processors;
use jeton_core::os::random::NoRandomness;
use jeton_core::token::url::PublicUrl;
use jeton_core::token::{
    AdminRole, Batch, Claims, ClaimsError, IpNetwork, KeyId, Lifetime, NewUserName, Nonce,
    ProfileKind, Purpose, SigningKey, Token, UnixSeconds, UseLimit, sign,
};
use thiserror::Error;

/// An order for one token.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Order {
    /// The user.
    pub user: NewUserName,
    /// The kind of profile.
    pub kind: ProfileKind,
    /// How long the token is valid.
    pub lifetime: Lifetime,
    /// How often the token can be used.
    pub uses: UseLimit,
    /// The network that clients must be in, if any.
    pub network: Option<IpNetwork>,
}

/// A minted token. It is a bearer secret, so there is no `Debug`.
#[derive(Clone)]
pub struct Minted {
    /// The kind of profile.
    pub kind: ProfileKind,
    /// The claims.
    pub claims: Claims,
    /// The token.
    pub token: Token,
    /// The links that carry the token.
    pub links: Links,
    /// The end of the user's last day, if the service has one.
    pub access_until: Option<UnixSeconds>,
}

impl Minted {
    /// Returns the date to promise: the link's expiry, or the end of its user's last day.
    #[must_use]
    pub fn ends_at(&self) -> UnixSeconds {
        self.access_until.into_iter().fold(self.claims.expires_at(), Ord::min)
    }
}

/// The links of one token. They contain the token, so there is no `Debug`.
#[derive(Clone)]
pub struct Links {
    /// The link that OpenVPN Connect imports, as Access Server prints it.
    pub import: String,
    /// The link that clients and scripts download.
    pub download: String,
    /// The link of the share page.
    pub share: String,
    /// The link for QR codes: an import link without a query, because Apple's systems are reported
    /// to strip it.
    pub scan: String,
}

/// Mints profile tokens with one private key, for links to one public URL.
#[derive(Debug)]
pub struct Minter {
    key: SigningKey,
    public_url: PublicUrl,
}

/// Why nothing was minted.
#[derive(Debug, Error)]
pub enum MintError {
    /// The system gives no random bytes for a nonce.
    #[error(transparent)]
    Random(#[from] NoRandomness),
    /// The claims cannot be signed, because their time is out of range.
    #[error("this machine's clock is wrong")]
    Claims(#[from] ClaimsError),
}

impl Minter {
    /// Makes a minter that signs with `key`, for links to `public_url`.
    #[must_use]
    pub fn new(key: &SigningKey, public_url: PublicUrl) -> Self {
        Self { key: SigningKey::from_seed(&key.dangerous_seed()), public_url }
    }

    /// Returns the id of the signing key.
    #[must_use]
    pub const fn key_id(&self) -> KeyId {
        self.key.verifying_key().id()
    }

    /// Returns the start of its links.
    pub const fn public_url(&self) -> &PublicUrl {
        &self.public_url
    }

    /// Signs `claims`, as [`sign`] does.
    ///
    /// # Errors
    ///
    /// As [`sign`].
    pub fn sign(&self, claims: &Claims) -> Result<Token, ClaimsError> {
        sign(claims, &self.key)
    }

    /// Signs the session of a user who has signed in.
    pub fn sign_session(&self, session: &[u8]) -> [u8; 64] {
        self.key.sign_session(session)
    }

    /// Mints one token for each order, on all processors. All are issued at `now` and in `batch`, so
    /// that one revocation covers them all. `random` must fill a buffer with fresh random bytes.
    ///
    /// # Errors
    ///
    /// [`MintError`] if the tokens cannot be minted.
    pub fn mint(
        &self,
        orders: &[Order],
        batch: Batch,
        now: UnixSeconds,
        random: impl FnOnce(&mut [u8]) -> Result<(), NoRandomness>,
    ) -> Result<Vec<Minted>, MintError> {
        let mut drawn = vec![[0; _]; orders.len()];
        random(drawn.as_flattened_mut())?;
        let nonces = drawn.into_iter().map(|bytes| Nonce::new(batch, bytes));
        let orders: Vec<_> = orders.iter().zip(nonces).collect();

        let mint = |(order, nonce): &(&Order, Nonce)| self.mint_with(*nonce, order, now);
        let shares = processors::map_in_parallel(&orders, 1, |share| {
            share.iter().map(mint).collect::<Vec<_>>()
        });
        shares.into_iter().flatten().collect()
    }

    /// Mints one token in a batch of its own; see [`Minter::mint`].
    ///
    /// # Errors
    ///
    /// [`MintError`] if it cannot be minted.
    pub fn mint_one(
        &self,
        order: &Order,
        now: UnixSeconds,
        mut random: impl FnMut(&mut [u8]) -> Result<(), NoRandomness>,
    ) -> Result<Minted, MintError> {
        let batch = Batch(draw(&mut random)?);
        self.mint_with(Nonce::new(batch, draw(&mut random)?), order, now)
    }

    /// Mints the token with this `nonce`. Use a nonce again only to reproduce its token.
    ///
    /// # Errors
    ///
    /// [`MintError`] if it cannot be minted.
    pub fn mint_with(
        &self,
        nonce: Nonce,
        order: &Order,
        now: UnixSeconds,
    ) -> Result<Minted, MintError> {
        let claims = Claims {
            purpose: Purpose::Profile(order.kind),
            nonce,
            issued_at: now,
            lifetime: order.lifetime,
            uses: order.uses,
            user: order.user.name().clone(),
            network: order.network,
        };
        let token = self.sign(&claims)?;
        let links = Links::new(&self.public_url, &token);
        Ok(Minted { kind: order.kind, claims, token, links, access_until: None })
    }
}

/// Mints an admin token for `user` in `role`, issued at `now` in a batch of its own. `random` must
/// fill a buffer with fresh random bytes.
///
/// # Errors
///
/// [`MintError`] if it cannot be minted.
pub fn mint_admin(
    key: &SigningKey,
    role: AdminRole,
    user: NewUserName,
    lifetime: Lifetime,
    now: UnixSeconds,
    mut random: impl FnMut(&mut [u8]) -> Result<(), NoRandomness>,
) -> Result<Token, MintError> {
    let batch = Batch(draw(&mut random)?);
    let claims = Claims {
        purpose: Purpose::Admin(role),
        nonce: Nonce::new(batch, draw(&mut random)?),
        issued_at: now,
        lifetime,
        uses: UseLimit::Unlimited,
        user: user.into(),
        network: None,
    };
    Ok(sign(&claims, key)?)
}

fn draw<const N: usize>(
    random: &mut impl FnMut(&mut [u8]) -> Result<(), NoRandomness>,
) -> Result<[u8; N], NoRandomness> {
    let mut bytes = [0; N];
    random(&mut bytes)?;
    Ok(bytes)
}

impl Links {
    /// Makes the links of `token` at `public_url`.
    #[must_use]
    pub fn new(public_url: &PublicUrl, token: &Token) -> Self {
        Self {
            import: public_url.import(token),
            download: public_url.download(token),
            share: public_url.share(token),
            scan: public_url.import_by_path(token),
        }
    }
}

impl From<MintError> for Failure {
    fn from(error: MintError) -> Self {
        match error {
            MintError::Random(error) => error.into(),
            MintError::Claims(_) => Self::new(&error, "set this machine's clock"),
        }
    }
}

#[cfg(test)]
mod tests {
    use jeton_core::keyring::Keyring;
    use jeton_core::token::{KeyPurpose, TrustedKey, UntrustedToken, verify};

    use super::*;
    use crate::samples::{counting, key, mint, minter, order};

    #[test]
    fn mints_a_verifiable_token_for_each_order_in_one_batch() {
        let minted = mint(&[order("alice"), order("bob")], 1_795_435_200);
        let key = *key().verifying_key();
        let trusted = TrustedKey { purpose: KeyPurpose::Profile, key };
        let trusted = Keyring::new([("key.pem".into(), trusted)]).unwrap();
        for (minted, (user, byte)) in minted.iter().zip([("alice", 2), ("bob", 3)]) {
            let verified = verify(minted.token.as_str(), &trusted).unwrap();
            assert_eq!(verified.claims(), &minted.claims);
            assert_eq!(minted.claims.user.as_str(), user);
            assert_eq!(minted.claims.issued_at, UnixSeconds::new(1_795_435_200));
            assert_eq!(minted.claims.nonce, Nonce::new(Batch([1; 4]), [byte; 12]));
            assert!(minted.links.import.ends_with(minted.token.as_str()));
        }
        assert_eq!(minted.len(), 2);
    }

    #[test]
    fn signs_exactly_as_the_library_does() {
        let orders: Vec<_> = (1..=128).map(|len| order(&"x".repeat(len))).collect();
        for minted in mint(&orders, 1_795_435_200) {
            assert_eq!(minted.token, sign(&minted.claims, &key()).unwrap());
        }
    }

    #[test]
    fn the_tokens_of_all_processors_are_of_one_batch_and_in_order() {
        let orders: Vec<_> = (0..=100).map(|number| order(&number.to_string())).collect();
        let minted = mint(&orders, 1);
        assert!(minted.iter().all(|one| one.claims.nonce.batch() == Batch([1; 4])));
        assert!(minted.iter().map(|one| &one.claims.user).eq(orders.iter().map(|o| o.user.name())));
    }

    #[test]
    fn mints_an_admin_token_in_a_batch_of_its_own() {
        let key = SigningKey::from_seed(&[9; 32]);
        let order = order("carol");
        let now = UnixSeconds::new(1_795_435_200);
        let token =
            mint_admin(&key, AdminRole::Viewer, order.user, order.lifetime, now, counting())
                .unwrap();
        let claims = UntrustedToken::parse(token.as_str()).unwrap().untrusted_claims().unwrap();
        assert_eq!(claims.purpose, Purpose::Admin(AdminRole::Viewer));
        assert_eq!((claims.user.as_str(), claims.issued_at), ("carol", now));
        assert_eq!(claims.nonce, Nonce::new(Batch([1; 4]), [2; 12]));
    }

    #[test]
    fn mints_nothing_without_random_bytes() {
        let failing = |_: &mut [u8]| Err(NoRandomness::example());
        assert!(
            minter().mint(&[order("alice")], Batch([1; 4]), UnixSeconds::new(1), failing).is_err()
        );
    }

    #[test]
    fn a_token_has_at_most_140_characters() {
        let minted = mint(&[order("alice")], 1_795_435_200);
        assert!(minted[0].token.as_str().len() <= 140);
        assert!(UntrustedToken::parse(minted[0].token.as_str()).is_ok());
    }
}
