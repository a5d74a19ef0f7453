//! Orders and tokens for the tests of this crate and of the crates above it.
#![allow(clippy::unwrap_used, reason = "clippy allows it in tests, but not in their helpers")]

use jeton_core::os::random::NoRandomness;
use jeton_core::token::{
    Batch, Lifetime, NewUserName, ProfileKind, SigningKey, UnixSeconds, UseLimit,
};
use jeton_mint::{Minted, Minter, Order};

/// Returns a minter for links to `https://vpn.example.com`.
pub(crate) fn minter() -> Minter {
    Minter::new(&key(), "https://vpn.example.com".parse().unwrap())
}

pub(crate) fn key() -> SigningKey {
    SigningKey::from_seed(&[7; 32])
}

/// Returns an order for `user`: one use within an hour.
pub(crate) fn order(user: &str) -> Order {
    Order {
        user: NewUserName::new(user).unwrap(),
        kind: ProfileKind::UserLocked,
        lifetime: Lifetime::from_seconds(3_600).unwrap(),
        uses: UseLimit::ONCE,
        network: None,
    }
}

/// Mints for `orders` with [`minter`] and [`counting`] bytes, at the given second.
pub(crate) fn mint(orders: &[Order], now: u64) -> Vec<Minted> {
    let mut random = counting();
    let mut batch = Batch([0; 4]);
    random(&mut batch.0).unwrap();
    minter().mint(orders, batch, UnixSeconds::new(now), random).unwrap()
}

/// Returns a source that gives 1s for the batch, 2s for the first nonce, and so on.
pub(crate) fn counting() -> impl FnMut(&mut [u8]) -> Result<(), NoRandomness> + Send {
    let mut draw = 0_u8;
    move |bytes| {
        for bytes in bytes.chunks_mut(12) {
            draw = draw.wrapping_add(1);
            bytes.fill(draw);
        }
        Ok(())
    }
}
