//! What the benchmarks share: a ledger, its concurrent clients, and the memory of the process.

#![allow(dead_code, reason = "no benchmark uses all of it")]

pub(crate) mod figures;

use std::fs;
use std::num::NonZeroU32;
use std::path::Path;
use std::sync::Arc;
use std::thread::available_parallelism;
use std::time::{Duration, Instant};

use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::token::{KeyId, Nonce, ProfileKind, TokenId, UnixSeconds, UserName};
use jeton_ledger::raft::{Identity, Options, RaftLedger, create};
use jeton_ledger::{Ledger, NodeId, RequestId, Spend};
use tokio::runtime::{Builder, Runtime};

/// Runs `clients` tasks for `time`. Each spends one use of a new token at a time and waits for its
/// grant. Returns the number of grants.
pub(crate) async fn spend_for<L: Ledger + ?Sized + 'static>(
    time: Duration,
    ledger: &Arc<L>,
    clients: u32,
) -> u32 {
    let end = Instant::now() + time;
    let tasks: Vec<_> = (0..clients)
        .map(|_| {
            let ledger = Arc::clone(ledger);
            tokio::spawn(async move {
                let mut granted = 0;
                while Instant::now() < end {
                    let _grant = ledger.spend(spend()).await.unwrap().unwrap();
                    granted += 1;
                }
                granted
            })
        })
        .collect();
    let mut granted = 0;
    for task in tasks {
        granted += task.await.unwrap();
    }
    granted
}

/// Returns a runtime with as many threads as that of `jeton serve`.
pub(crate) fn runtime() -> Runtime {
    let threads = available_parallelism().unwrap().get().div_ceil(2);
    Builder::new_multi_thread().worker_threads(threads).enable_all().build().unwrap()
}

/// The directory that [`lone_ledger`] creates.
pub(crate) const LEDGER: &str = "ledger";

/// Creates a ledger in `dir`, and opens it.
pub(crate) async fn lone_ledger(dir: &Path) -> Arc<RaftLedger> {
    let clock = Arc::new(SystemClock);
    let born_at = UnixSeconds::new(clock.now().get() - 1);
    let identity = Identity { ledger_id: [1; 16], node_id: NodeId(1), born_at };
    let dir = dir.join(LEDGER);
    create(&dir, identity, clock.clone()).await.unwrap();
    Arc::new(RaftLedger::open(&dir, clock, Options::default()).await.unwrap())
}

/// Returns the resident memory of this process.
pub(crate) fn resident_bytes() -> u64 {
    memory_bytes("VmRSS:")
}

/// Returns the highest value of [`resident_bytes`] so far.
pub(crate) fn peak_bytes() -> u64 {
    memory_bytes("VmHWM:")
}

fn memory_bytes(field: &str) -> u64 {
    let status = fs::read_to_string("/proc/self/status").unwrap();
    let kibibytes = status.split_whitespace().skip_while(|word| *word != field).nth(1);
    kibibytes.unwrap().parse::<u64>().unwrap() * 1_024
}

/// Returns a request to spend the only use of a new token.
pub(crate) fn spend() -> Spend {
    let now = SystemClock.now();
    Spend {
        token: TokenId { key_id: KeyId([1; 4]), nonce: Nonce(random()) },
        max: NonZeroU32::MIN,
        kind: ProfileKind::UserLocked,
        user: UserName::new("alice").unwrap(),
        issued_at: now,
        expires_at: now.plus(3_600),
        request_id: RequestId(random()),
    }
}

fn random() -> [u8; 16] {
    let mut bytes = [0; 16];
    getrandom::fill(&mut bytes).unwrap();
    bytes
}
