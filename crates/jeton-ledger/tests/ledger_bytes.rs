//! A state has the same bytes in every release: nodes of two releases compare the hashes of their
//! states, and read each other's snapshots.
#![expect(clippy::unwrap_used, reason = "a fixture that cannot be made fails its test")]

use jeton_core::token::{KeyId, Nonce, ProfileKind, TokenId, UnixSeconds, UserName};
use jeton_ledger::{Command, Entry, Outcome, RequestId, Spend, State, StateVersion, snapshot};
use sha2::{Digest as _, Sha256};

const BORN: UnixSeconds = UnixSeconds::new(1_800_000_000);

/// Enough for several chunks of tokens, and of each kind of verdict in a bucket.
const REQUESTS: u32 = 6_000;

fn random(number: u32) -> [u8; 16] {
    *Sha256::digest(number.to_be_bytes()).first_chunk().unwrap()
}

/// Each link is asked for three times and has two uses. Half of them are of one batch.
fn entry(request: u32) -> Entry {
    let link = request / 3;
    let (mut nonce, mut lifetime) = (random(link), 3_600 + u64::from(link % 7));
    if link.is_multiple_of(2) {
        nonce.split_at_mut(4).0.fill(7);
        lifetime = 7_200;
    }
    let spend = Spend {
        token: TokenId { key_id: KeyId([1; 4]), nonce: Nonce(nonce) },
        max: 2.try_into().unwrap(),
        kind: ProfileKind::UserLocked,
        user: UserName::new(format!("user{link}")).unwrap(),
        issued_at: BORN,
        expires_at: BORN.plus(lifetime),
        request_id: RequestId(random(REQUESTS + request)),
    };
    Entry { timestamp: BORN.plus((request / 120).into()), commands: vec![Command::Spend(spend)] }
}

fn hash(state: &State) -> u128 {
    u128::from_be_bytes(*snapshot::state_hash(state).first_chunk().unwrap())
}

#[test]
fn tokens_and_verdicts_keep_their_bytes() {
    let mut state = State::new(BORN);
    let upgrade = Command::Upgrade(StateVersion::CERTIFICATES);
    state.apply(&Entry { timestamp: BORN, commands: vec![upgrade] });
    (0..REQUESTS).for_each(|request| drop(state.apply(&entry(request))));
    let mut read = snapshot::decode(&snapshot::encode(&state)).unwrap();
    let first = hash(&state);
    assert_eq!(hash(&read), first);
    assert_eq!(read.apply(&entry(REQUESTS - 3)), [Outcome::Granted { used: 1 }]);

    // This merges the buckets of verdicts.
    read.apply(&Entry { timestamp: BORN, commands: vec![Command::SetTimeBack(BORN.plus(5))] });
    assert_eq!(first, 0xaa3c_5189_5a73_a150_41ba_c77a_1800_8050);
    assert_eq!(hash(&read), 0xe5f9_5cda_be59_e4bc_55ec_92ad_7e70_f926);
}
