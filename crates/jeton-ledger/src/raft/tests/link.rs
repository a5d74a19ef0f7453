//! The links that the clients of a simulation run redeem. Some expire within the run.

use std::collections::BTreeMap;
use std::num::NonZeroU32;
use std::sync::{Arc, Mutex};

use jeton_core::token::{Batch, Nonce, ProfileKind, TokenId, UnixSeconds, UserName, VerifiedToken};

use super::world::{NOW, World};
use super::{spend, token_of};
use crate::{DeviceOrigin, DeviceSpend, Issuance, NodeId, Platform, PublicKeyHash, Spend};

/// The number of clients.
pub(super) const CLIENTS: u8 = 4;

/// The number of slots that all clients share. Slot `SHARED + n` has the `autologin` links that
/// only client `n` uses.
const SHARED: u8 = 40;

/// The use limit of links that the clients never use up: each use counts.
const MANY: u32 = 1_000;

/// A link. Each slot has a new one from time to time.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub(super) struct Link {
    slot: u8,
    /// When it was minted, in seconds since [`NOW`].
    minted: u64,
}

impl Link {
    /// Returns a link that is minted now, and that no client uses.
    pub(super) fn fresh(world: &World, number: u64) -> Self {
        let slot = SHARED + CLIENTS + u8::try_from(number).unwrap();
        Self { slot, minted: world.true_time() - NOW }
    }

    /// Returns the newest link of a random slot, or at times the one before.
    pub(super) fn random(world: &World, client: u8) -> Self {
        let shared = u8::try_from(world.roll(SHARED.into())).unwrap();
        let slot = if world.chance(15) { SHARED + client } else { shared };
        let (period, since) = (Self::period(slot), world.true_time() - NOW);
        let is_old = since >= period && world.chance(20);
        Self { slot, minted: (since - if is_old { period } else { 0 }) / period * period }
    }

    /// Returns after how many seconds a slot has a new link.
    const fn period(slot: u8) -> u64 {
        if slot.is_multiple_of(4) { 15 } else { 600 }
    }

    /// Returns how long the links of a slot are valid, in seconds.
    const fn lifetime(slot: u8) -> u64 {
        if slot.is_multiple_of(4) { 20 } else { 3_600 }
    }

    /// Returns the client that alone uses this link, if it is an `autologin` link.
    pub(super) fn client(self) -> Option<u8> {
        self.slot.checked_sub(SHARED).filter(|client| *client < CLIENTS)
    }

    pub(super) fn expires_at(self) -> u64 {
        NOW + self.minted + Self::lifetime(self.slot)
    }

    /// Returns its use limit.
    pub(super) fn max(self) -> u32 {
        match self.slot % 5 {
            few @ 1..=3 if self.slot < SHARED => few.into(),
            _ => MANY,
        }
    }

    /// Returns a request to use it once.
    pub(super) fn spend(self, request: u32) -> Spend {
        let mut nonce = [self.slot; 12];
        nonce[..8].copy_from_slice(&self.minted.to_be_bytes());
        let plain = spend(0, 1, request);
        Spend {
            token: TokenId { nonce: Nonce::new(Batch([0; 4]), nonce), ..plain.token },
            max: NonZeroU32::new(self.max()).unwrap(),
            kind: self.client().map_or(plain.kind, |_| ProfileKind::Autologin),
            user: self.client().map_or(plain.user, user),
            issued_at: UnixSeconds::new(NOW + self.minted),
            expires_at: UnixSeconds::new(self.expires_at()),
            request_id: plain.request_id,
        }
    }

    /// Returns `true` if its downloads get certificates.
    pub(super) const fn has_certificates(self) -> bool {
        self.slot % 3 == 1
    }

    /// Returns the request to use it once for a download with a certificate.
    pub(super) fn issuance(self, request: u32) -> Issuance {
        let spend = self.spend(request);
        Issuance {
            token: spend.record(),
            request_id: spend.request_id,
            public_key: PublicKeyHash::of(&request.to_be_bytes()),
            made_at: UnixSeconds::new(NOW),
            not_after: UnixSeconds::new(NOW + 1_000_000),
            node: NodeId(1),
        }
    }

    /// Returns its token. All runs share the tokens, because signatures take long.
    pub(super) fn token(self) -> Arc<VerifiedToken> {
        static TOKENS: Mutex<BTreeMap<Link, Arc<VerifiedToken>>> = Mutex::new(BTreeMap::new());
        let mut tokens = TOKENS.lock().unwrap();
        Arc::clone(tokens.entry(self).or_insert_with(|| Arc::new(token_of(&self.spend(0)))))
    }
}

/// Returns the request that also records the device.
pub(super) const fn on_device(issuance: Issuance) -> DeviceSpend {
    let kind = issuance.token.kind;
    let origin = DeviceOrigin { platform: Platform::Linux, kind, network: None, basis: None };
    DeviceSpend::Issued { issuance, origin }
}

/// Returns the user of a client's `autologin` links.
pub(super) fn user(client: u8) -> UserName {
    UserName::new(format!("client-{client}")).unwrap()
}
