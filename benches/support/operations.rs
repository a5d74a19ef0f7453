//! The operations of the core that `make instructions` counts and `benches/operations.rs` times.

use std::num::NonZeroU32;
use std::ops::Range;

use jeton_core::token::{
    Batch, Claims, KeyId, Lifetime, Nonce, ProfileKind, Purpose, SigningKey, TokenId, UnixSeconds,
    UseLimit, UserName, sign,
};
use jeton_ledger::{Command, Entry, RequestId, Spend, State, StateVersion};

pub(crate) const NOW: UnixSeconds = UnixSeconds::new(1_800_000_000);

pub(crate) fn key() -> SigningKey {
    SigningKey::from_seed(&[7; 32])
}

fn nonce(number: u32) -> Nonce {
    // Spread like random ones.
    let bytes = number.wrapping_mul(0x9e37_79b1).to_be_bytes();
    Nonce::new(Batch([1; 4]), [bytes; 3].as_flattened().try_into().unwrap())
}

pub(crate) fn mint(number: u32, key: &SigningKey) -> String {
    let claims = Claims {
        purpose: Purpose::Profile(ProfileKind::UserLocked),
        nonce: nonce(number),
        issued_at: NOW,
        lifetime: Lifetime::HOUR,
        uses: UseLimit::ONCE,
        user: UserName::new("alice@example.com").unwrap(),
        network: None,
    };
    sign(&claims, key).unwrap().as_str().to_owned()
}

/// Returns a state in which each of these links was used once.
pub(crate) fn spent(numbers: Range<u32>) -> State {
    let mut state = State::new(NOW);
    state.apply(&Entry { timestamp: NOW, commands: vec![Command::Upgrade(StateVersion::NEWEST)] });
    numbers.for_each(|number| use_once(&mut state, number));
    state
}

/// Uses a link for the first time.
pub(crate) fn use_once(state: &mut State, number: u32) {
    let spend = Spend {
        token: TokenId { key_id: KeyId([1; 4]), nonce: nonce(number) },
        max: NonZeroU32::MIN,
        kind: ProfileKind::UserLocked,
        user: UserName::new("alice@example.com").unwrap(),
        issued_at: NOW,
        expires_at: NOW.plus(3_600),
        request_id: RequestId(u128::from(number).to_be_bytes()),
    };
    // A full entry has some hundred spends; the time goes on by a second meanwhile.
    let timestamp = NOW.plus(u64::from(number / 500));
    state.apply(&Entry { timestamp, commands: vec![Command::Spend(spend)] });
}
