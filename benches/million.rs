//! `make bench`: what a ledger with a million links costs in memory, and what lists of it cost, and
//! the same for a million certificates. The times are those of the processor, which a busy machine
//! hardly changes.
#![allow(clippy::disallowed_methods, reason = "it reads its own files, which need no limit")]
#![allow(
    clippy::unwrap_used,
    clippy::print_stdout,
    clippy::cast_precision_loss,
    reason = "a benchmark prints its results and panics on errors"
)]

mod support;

use std::fs::{self, File};
use std::io::Read as _;
use std::os::unix::fs::PermissionsExt as _;
use std::process::Command as Program;
use std::time::Duration;
use std::{env, io};

use jeton_core::token::{
    Batch, KeyId, Nonce, ProfileKind, TokenId, UnixSeconds, UseLimit, UserName,
};
use jeton_ledger::{
    Command, DownloadRule, Entry, Issuance, NodeId, Note, PublicKeyHash, RequestId, State,
    StateFilter, StateVersion, TokenQuery, TokenRecord, TokenState, snapshot,
};
use jeton_redeem::ca::{CertificateAuthority, NewAuthority};
use sha2::{Digest as _, Sha256};

use self::support::figures::{is_filtered, size};
use self::support::resident_bytes;

const NOW: UnixSeconds = UnixSeconds::new(1_795_435_200);
const DAY: u64 = 86_400;

/// The parts that run in a process of their own: freed memory would distort their figures.
const RESTART: &str = "restart";
const CERTIFICATES: &str = "certificates";

fn main() {
    if env::args().any(|argument| argument == RESTART) {
        return restart();
    }
    if env::args().any(|argument| argument == CERTIFICATES) {
        return certificates();
    }
    if is_filtered() {
        return;
    }
    let empty = resident_bytes();
    let mut state = State::new(NOW);
    for number in 0..links() {
        let command = Command::Record { record: record(number), note: Note::default() };
        state.apply(&Entry { timestamp: NOW, commands: vec![command] });
    }
    print_memory("memory of a link, as they come", empty);
    lists(&state);
    run(RESTART, &state);
    drop(state);
    run(CERTIFICATES, &state_with_certificates());
}

/// Runs `part` in a process of its own, which gets a snapshot of `state` as its input.
fn run(part: &str, state: &State) {
    let file = tempfile::NamedTempFile::new().unwrap();
    fs::write(&file, snapshot::encode(state)).unwrap();
    let snapshot = File::open(&file).unwrap();
    let status = Program::new(env::current_exe().unwrap())
        .arg(part)
        .args(env::args().skip(1))
        .stdin(snapshot)
        .status();
    assert!(status.unwrap().success());
}

/// Returns a state with a million certificates. The links that they were issued for have expired.
fn state_with_certificates() -> State {
    let mut state = State::new(NOW);
    state.apply(&Entry { timestamp: NOW, commands: vec![Command::Upgrade(StateVersion::NEWEST)] });
    for number in 0..links() {
        let issuance = Issuance {
            token: record(number),
            request_id: RequestId([0; 16]),
            public_key: PublicKeyHash::of(&number.to_be_bytes()),
            made_at: NOW,
            not_after: NOW.plus(400 * DAY + u64::from(number) % DAY),
            node: NodeId(1),
        };
        state.apply(&Entry { timestamp: NOW, commands: vec![Command::Issue(issuance)] });
    }
    for later in [40, 42, 44] {
        state.apply(&Entry { timestamp: NOW.plus(later * DAY), commands: Vec::new() });
    }
    state
}

/// Reads a snapshot from stdin, and measures the index of certificates.
fn certificates() {
    let started = processor_time();
    let mut state = read_snapshot();
    println!("{:<44} {:>9.1?}", "reading a million certificates", processor_time() - started);
    print_memory("memory of a certificate, after a restart", 0);

    let now = NOW.plus(44 * DAY);
    let started = processor_time();
    for number in 0..links() / 1_000 {
        let rule = DownloadRule::Token(record(number).token.nonce);
        state.apply(&Entry { timestamp: now, commands: vec![Command::EndDownloads(rule)] });
    }
    let time = processor_time() - started;
    println!("{:<44} {:>9.1?}", "ending one of them", time / (links() / 1_000));
    let dir = tempfile::tempdir().unwrap();
    let (certificate, key) = (dir.path().join("ca.crt"), dir.path().join("ca.key"));
    let new = NewAuthority::root("a root", NOW, NOW.plus(1_000 * DAY)).unwrap();
    fs::write(&certificate, &new.certificates).unwrap();
    let pem = jeton_core::keyring::encode_any_private(&new.key, None).unwrap();
    fs::write(&key, &*pem).unwrap();
    fs::set_permissions(&key, fs::Permissions::from_mode(0o600)).unwrap();
    let authority = CertificateAuthority::read(&certificate, &key, None, now).unwrap();
    let started = processor_time();
    let crl = authority.crl(&state.revoked_certificates(now), now).unwrap();
    let time = processor_time() - started;
    println!(
        "{:<44} {time:>9.1?}, {} KB",
        "signing the CRL, with 1,000 revoked",
        crl.len() / 1_000
    );
}

/// Reads a snapshot from stdin, and measures how long the ledger stands still when all links expire
/// in the same minute.
fn restart() {
    let mut state = read_snapshot();
    print_memory("memory of a link, after a restart", 0);
    let started = processor_time();
    state.apply(&Entry { timestamp: NOW.plus(40 * DAY), commands: Vec::new() });
    println!("{:<44} {:>9.1?}", "forgetting all links at once", processor_time() - started);
}

fn read_snapshot() -> State {
    let mut bytes = Vec::new();
    io::stdin().read_to_end(&mut bytes).unwrap();
    snapshot::decode(&bytes).unwrap()
}

/// Returns the number of links.
fn links() -> u32 {
    size(1_000_000, 1_000)
}

/// Returns a link with a random nonce that expires within 30 days.
fn record(number: u32) -> TokenRecord {
    let random: [u8; 32] = Sha256::digest(number.to_be_bytes()).into();
    let [a, b, c, d, e, f, g, h, i, j, k, l, ..] = random;
    TokenRecord {
        token: TokenId {
            key_id: KeyId([1; 4]),
            nonce: Nonce::new(Batch([0; 4]), [a, b, c, d, e, f, g, h, i, j, k, l]),
        },
        kind: ProfileKind::UserLocked,
        user: UserName::new(format!("user{number}@example.com")).unwrap(),
        issued_at: NOW,
        expires_at: NOW.plus(DAY + u64::from(number) % (30 * DAY)),
        uses: UseLimit::ONCE,
    }
}

fn lists(state: &State) {
    let all = TokenQuery { state: StateFilter::All, limit: 1_000, ..TokenQuery::default() };
    let one = UserName::new("user7@example.com").unwrap();
    for (name, query) in [
        ("the whole list, in pages of 1,000", all.clone()),
        ("the links of one user", TokenQuery { user: Some(one), ..all.clone() }),
        ("the links of one batch", TokenQuery { batch: Some(Batch([9; 4])), ..all.clone() }),
        (
            "the links that are used up",
            TokenQuery { state: StateFilter::Only(TokenState::UsedUp), ..all },
        ),
    ] {
        let (mut query, mut pages) = (query, 0);
        let started = processor_time();
        loop {
            let page = state.tokens(&query, NOW);
            pages += 1;
            let Some(next) = page.next else { break };
            query.after = Some(next);
        }
        let time = processor_time() - started;
        println!("{name:<44} {time:>9.1?}, {:.1?} at once", time / pages);
    }
}

fn print_memory(name: &str, empty: u64) {
    let bytes = (resident_bytes() - empty) as f64 / f64::from(links());
    println!("{name:<44} {bytes:>7.0} B");
}

/// Returns how long this thread has run on a processor.
fn processor_time() -> Duration {
    let schedstat = fs::read_to_string("/proc/thread-self/schedstat").unwrap();
    Duration::from_nanos(schedstat.split(' ').next().unwrap().parse().unwrap())
}
