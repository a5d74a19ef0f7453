//! The long poll of `jeton enforce` and `jeton gate follow`, which wakes their loops when the service
//! may have work for them.
//!
//! The answer is only a reason to ask, so root trusts nothing in it. While the long poll fails, the
//! loops are woken five times a second instead.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::{Duration, Instant};
use std::{mem, slice, thread};

use jeton_api::json::enforcement::{GATE_PATH, WorkQuery};
use jeton_core::failure::Failure;
use jeton_core::token::AdminRole;
use jeton_net::wake::{POLL, RECHECK, Waiter};
use tokio::sync::watch;
use tokio_util::sync::{CancellationToken, DropGuard};

use super::AdminClient;

/// For how many seconds a node may hold the poll. Proxies allow at least 30.
const WAIT_S: u8 = 25;

/// The same if there are several nodes: one that has died without a word must be replaced soon.
const WAIT_FOR_ONE_OF_MANY_S: u8 = 1;

/// How much longer than that an answer may take.
const MARGIN: Duration = Duration::from_secs(3);

/// How many answers in one second are passed on at once. The service must not keep root busy.
const BURST: u32 = 20;

/// A thread that polls. It ends after its current poll when this is dropped; nothing waits for that.
pub(crate) struct WorkFeed {
    work: watch::Sender<u64>,
    is_answered: Arc<AtomicBool>,
    _stop: DropGuard,
}

impl WorkFeed {
    /// Starts to poll `node` with its admin token, for changes of the gate's rules.
    pub(crate) fn for_gate(node: &AdminClient) -> Result<Self, Failure> {
        Self::start(slice::from_ref(node), Arc::default(), GATE_PATH)
    }

    /// Starts to poll the one of `nodes` whose index is `current`, below `base_path`.
    pub(super) fn start(
        nodes: &[AdminClient],
        current: Arc<AtomicUsize>,
        base_path: &'static str,
    ) -> Result<Self, Failure> {
        let (work, stop) = (watch::Sender::default(), CancellationToken::new());
        let is_answered = Arc::default();
        let poller = Poller {
            nodes: nodes.iter().map(with_kept_connection).collect(),
            current,
            base_path,
            work: work.clone(),
            is_answered: Arc::clone(&is_answered),
            stop: stop.clone(),
        };
        thread::Builder::new().name("long-poll".into()).spawn(move || poller.run()).map_err(
            |error| {
                Failure::new(
                    &error,
                    "the system starts no more threads; check its limits (ulimit -u)",
                )
            },
        )?;
        Ok(Self { work, is_answered, _stop: stop.drop_guard() })
    }

    /// Returns `true` if the service has answered the last poll.
    pub(crate) fn is_answered(&self) -> bool {
        self.is_answered.load(Ordering::Relaxed)
    }

    /// Returns what one loop waits for until `stop` is canceled.
    pub(crate) fn waiter(&self, stop: &CancellationToken) -> Waiter {
        Waiter::new(self.work.subscribe(), stop)
    }
}

fn with_kept_connection(node: &AdminClient) -> AdminClient {
    AdminClient { agent: node.endpoint.keeping_agent(), ..node.clone() }
}

struct Poller {
    nodes: Vec<AdminClient>,
    current: Arc<AtomicUsize>,
    base_path: &'static str,
    work: watch::Sender<u64>,
    is_answered: Arc<AtomicBool>,
    stop: CancellationToken,
}

impl Poller {
    fn run(&self) {
        let mut seen = None;
        let mut backoff = POLL;
        let (mut second, mut answers) = (Instant::now(), 0);
        while !self.stop.is_cancelled() {
            let answer = self.ask(seen);
            self.is_answered.store(answer.is_some(), Ordering::Relaxed);
            let has_changed = mem::replace(&mut seen, answer) != answer;
            let Some(version) = answer else {
                self.wake_repeatedly(backoff);
                backoff = (backoff * 2).min(RECHECK);
                continue;
            };
            backoff = POLL;
            if has_changed {
                self.work.send_replace(version);
            }

            if second.elapsed() >= Duration::from_secs(1) {
                (second, answers) = (Instant::now(), 0);
            }
            answers += 1;
            if answers > BURST {
                thread::sleep(POLL);
            }
        }
    }

    /// Returns the next version after `seen`, or `None` after any failure: the loops report those.
    fn ask(&self, seen: Option<u64>) -> Option<u64> {
        let node = self.nodes.get(self.current.load(Ordering::Relaxed))?;
        let wait_s = if self.nodes.len() == 1 { WAIT_S } else { WAIT_FOR_ONE_OF_MANY_S };
        let limit = Duration::from_secs(wait_s.into()) + MARGIN;
        let request = node.agent.post(format!("{}{}/wait", node.endpoint.origin(), self.base_path));
        let request = request.config().timeout_global(Some(limit)).build();
        node.send(AdminRole::Viewer, request, &WorkQuery { seen, wait_s }).ok()
    }

    fn wake_repeatedly(&self, time: Duration) {
        let began = Instant::now();
        while began.elapsed() < time && !self.stop.is_cancelled() {
            self.work.send_replace(0);
            thread::sleep(POLL);
        }
    }
}
