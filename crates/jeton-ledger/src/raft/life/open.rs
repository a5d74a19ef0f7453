//! Opens a ledger, and starts the parts of a node.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::time::Duration;

use jeton_core::os::clock::Clock;
use jeton_core::os::{file_access, random};
use openraft::{Config, SnapshotPolicy};
use tokio::sync::watch;

use super::daily::DailyBackups;
use super::lost_end;
use crate::autopilot::VoterCount;
use crate::log::{Disk, FileDisk, LedgerId, Log, LogError, LogState, Recovery, SegmentLen, Writer};
use crate::raft::members::Changes;
use crate::raft::node::{Announcement, Maintenance, MaintenanceContext, RaftLedger, Reachability};
use crate::raft::peers::{
    Alone, ElectionTimeout, IncomingSnapshot, MESSAGE_FORMATS, Peers, RaftConnections, Transport,
    View,
};
use crate::raft::runtime::Panics;
use crate::raft::spend::{Batcher, Forwarder};
use crate::raft::store::{
    Acknowledged, Applied, ClockWatch, Compactor, Identity, Incarnations, LogEnd, LogStore,
    OpenError, Raft, RollbackGuard, SnapshotFiles, StateMachine, check_clone_guard, log_store,
    write_clone_guard,
};
use crate::raft::types::{LogId, Member, SnapshotMeta};
use crate::snapshot::SnapshotError;
use crate::{Command, State, StateVersion, snapshot};

/// The file that marks a directory made by joining, until its node is a member.
pub const JOINED: &str = "joined";

/// How long applying the log may take at a start.
const RECOVERY_MAX: Duration = Duration::from_mins(5);

/// How many bytes of log make a snapshot due. If a follower lacks the last entry of a new leader,
/// the leader finds their last shared entry by binary search, one request at a time. With a shorter
/// log, that follower catches up sooner.
pub(crate) const SNAPSHOT_EVERY: u64 = 1024 * 1024;

/// How many entries that a snapshot covers are kept, for nodes that lag a little. An entry is a
/// batch, and can have some 200 KB.
pub(crate) const KEPT_ENTRIES: u64 = 100;

/// How many entries one message to a follower carries at most. The log store limits their bytes.
const APPEND_ENTRIES_MAX: u64 = 64;

/// How a node takes part in its cluster.
#[derive(Clone, Debug)]
pub struct Options {
    /// Carries messages to the other nodes.
    pub transport: Arc<dyn Transport>,
    /// Where the other nodes reach this one. If the membership has another address, the node
    /// reports this one. `None` for a lone node.
    pub address: Option<String>,
    /// How old the applied state may be for the node to answer, with equality.
    pub max_staleness: Duration,
    /// How long a candidate waits for votes.
    pub election_timeout: ElectionTimeout,
    /// How many voters this node maintains while it leads; `None` leaves that to the operator.
    pub voters: Option<VoterCount>,
}

impl Default for Options {
    /// Returns the options of a lone node.
    fn default() -> Self {
        Self {
            transport: Arc::new(Alone),
            address: None,
            max_staleness: Duration::from_secs(10),
            election_timeout: ElectionTimeout::default(),
            voters: None,
        }
    }
}

/// Everything that a ledger is opened from.
pub(crate) struct Opening {
    pub(crate) dir: PathBuf,
    pub(crate) identity: Identity,
    /// The state that the ledger begins with while it has no snapshot.
    pub(crate) first: State,
    pub(crate) log: Box<dyn Disk>,
    pub(crate) snapshots: Box<dyn Disk>,
    /// The directory itself, once for each of its files that are replaced as a whole.
    pub(crate) home: [Box<dyn Disk>; 2],
    /// Names the boot of the machine.
    pub(crate) boot_id: String,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) options: Options,
    pub(crate) snapshot_every: u64,
    pub(crate) kept_entries: u64,
    /// A random number that names this start.
    pub(crate) incarnation: u64,
    /// The highest state version that this node supports.
    pub(crate) newest_version: StateVersion,
    /// The message formats that this node speaks.
    pub(crate) formats: RangeInclusive<u16>,
    pub(crate) segment_len: SegmentLen,
    pub(crate) start_writer: fn(Log, LogState) -> Result<Writer, LogError>,
}

impl Opening {
    pub(crate) fn of(
        dir: &Path,
        clock: Arc<dyn Clock>,
        options: Options,
    ) -> Result<Self, OpenError> {
        check_permissions(dir)?;
        let incarnation = random::bytes().map_err(OpenError::engine)?;
        let identity = Identity::read(dir)?;
        Ok(Self {
            dir: dir.to_owned(),
            identity,
            first: State::new(identity.born_at),
            log: Box::new(FileDisk::new(dir.join("log"))),
            snapshots: Box::new(FileDisk::new(dir.join("snapshot"))),
            home: [(); 2].map(|()| Box::new(FileDisk::new(dir)) as _),
            boot_id: boot_id(),
            clock,
            options,
            snapshot_every: SNAPSHOT_EVERY,
            kept_entries: KEPT_ENTRIES,
            incarnation: u64::from_be_bytes(incarnation),
            newest_version: StateVersion::NEWEST,
            formats: MESSAGE_FORMATS,
            segment_len: SegmentLen::default(),
            start_writer: Writer::start,
        })
    }
}

impl RaftLedger {
    /// Opens the ledger in `dir`.
    ///
    /// A lone node is returned once its log is applied: it then knows everything that it ever
    /// acknowledged, and grants. A node with other members, or one that waits to be added, is
    /// returned at once, and grants once it has reached them.
    ///
    /// # Errors
    ///
    /// [`OpenError`]; at most a torn tail of the log was cut. A directory that was copied or put
    /// back is [`OpenError::Copied`].
    pub async fn open(
        dir: &Path,
        clock: Arc<dyn Clock>,
        options: Options,
    ) -> Result<Self, OpenError> {
        let opening = Opening::of(dir, clock, options)?;
        check_clone_guard(dir)?;
        let ledger = Self::start(opening).await?;
        if let Err(error) = write_clone_guard(dir) {
            ledger.close().await;
            return Err(error);
        }
        let is_initialized = ledger.raft.is_initialized().await.map_err(OpenError::engine)?;
        let joined = dir.join(JOINED);
        if !is_initialized && !joined.exists() {
            ledger.close().await;
            return Err(OpenError::NotFounded(dir.to_owned()));
        }
        if is_initialized && joined.exists() {
            // The node is a member now. If this fails, the next start repeats it.
            let _ = fs::remove_file(&joined);
        }
        if is_initialized && ledger.view.is_lone() {
            // No other node can win, so there is no need to wait for the election timeout.
            ledger.raft.trigger().elect(false).await.map_err(OpenError::engine)?;
            let recovered = ledger.raft.wait_for_recovery(Some(RECOVERY_MAX)).await;
            if let Err(error) = recovered {
                ledger.close().await;
                return Err(OpenError::engine(error));
            }
            if ledger.applied.version() < ledger.applied.newest_version() {
                // The maintenance task would do this only after the first requests.
                ledger.forwarder.upgrade(&BTreeSet::new(), RECOVERY_MAX).await;
            }
        }
        Ok(ledger)
    }

    /// Starts a node: reads its disks, then starts the engine and the tasks around it.
    pub(crate) async fn start(opening: Opening) -> Result<Self, OpenError> {
        let Opening { dir, identity, log, snapshots, home, boot_id, clock, options, .. } = opening;
        let Options { transport, address, max_staleness, election_timeout: timeout, .. } = options;
        // Nothing is written until every file is known to have a format that this jeton reads.
        check_formats(&home)?;
        let (disks, first) = ((log, snapshots), (opening.first, opening.newest_version));
        let Recovered { log, log_state, snapshots, applied, end } =
            Recovered::read(&dir, identity, first, disks, opening.segment_len)?;
        let writer = (opening.start_writer)(log, log_state).map_err(OpenError::log(&dir))?;
        let (writer, log_closed) = keep_open(writer);
        let log = LogStore::new(Arc::clone(&writer)).map_err(OpenError::engine)?;
        let incarnation = (opening.incarnation, log.acknowledged());
        let (incarnations, clock) = remembered(&dir, home, incarnation, (clock, boot_id))?;
        let (messages, state) = ((transport, opening.formats), applied.clone());
        let peers =
            Peers::new(identity, clock, incarnations, state, log.clone(), messages, timeout);
        let peers = Arc::new(peers);
        let (raft, panics) = start_engine(&peers, &log, &snapshots, opening.kept_entries).await?;
        let view = View::new(raft.clone(), identity.node_id, panics.clone());
        let announcement = Announcement::begin(view.clone(), Arc::clone(&peers));
        let forwarder = Forwarder::new(raft.clone(), view.clone(), Arc::clone(&peers), log.clone());
        let forwarder = Arc::new(forwarder);
        let reachability = Reachability::new(view.clone(), Arc::clone(&peers), address.clone());
        let rollback =
            RollbackGuard::new(&dir, identity, opening.incarnation, applied.clone(), end);
        let rollback = Arc::new(rollback);
        let changes = Arc::new(Changes::new(&raft, &view, &peers, &forwarder, &rollback, address));
        let every = opening.snapshot_every;
        let compactor = Arc::new(Compactor::new(raft.clone(), snapshots, writer.clone(), every));
        let len_max = opening.segment_len.payload_len_max();
        let batcher =
            Batcher::start(&panics, view.clone(), forwarder.clone(), compactor.clone(), len_max);
        let maintenance = Maintenance::start(MaintenanceContext {
            raft: raft.clone(),
            view: view.clone(),
            peers: Arc::clone(&peers),
            forwarder: Arc::clone(&forwarder),
            changes: Arc::clone(&changes),
            compactor: Arc::clone(&compactor),
            reachability: reachability.clone(),
            announcement: announcement.clone(),
            panics,
            voters: options.voters,
        });
        Ok(Self {
            rollback,
            identity,
            raft,
            batcher,
            applied,
            writer,
            log,
            compactor,
            peers,
            view,
            forwarder,
            changes,
            reachability,
            announcement,
            incoming: IncomingSnapshot::default(),
            maintenance,
            max_staleness,
            voters: options.voters,
            incarnation: opening.incarnation,
            requests: AtomicU64::new(0),
            log_closed,
        })
    }

    /// Moves everything applied into a snapshot, and empties the log.
    pub(crate) async fn compact(&self) -> Result<(), OpenError> {
        let applied = self.applied.index();
        self.compactor.make_snapshot(applied).await?;
        self.raft.trigger().purge_log(applied).await.map_err(OpenError::engine)?;
        let is_at = |at: Option<LogId>| at.is_some_and(|at| at.index() >= applied);
        let wait = self.raft.wait(Some(RECOVERY_MAX));
        wait.metrics(|m| is_at(m.purged), "purge").await.map_err(OpenError::engine)?;
        Ok(())
    }

    /// Makes this node the only voter of a new cluster.
    pub(crate) async fn bootstrap(&self) -> Result<(), OpenError> {
        let members = BTreeMap::from([(self.identity.node_id, Member::default())]);
        self.raft.initialize(members).await.map_err(OpenError::engine)?;
        self.raft.wait_for_recovery(Some(RECOVERY_MAX)).await.map_err(OpenError::engine)?;
        let upgrade = Command::Upgrade(self.applied.newest_version());
        self.batcher.submit(upgrade).await.map_err(OpenError::engine)?;
        // Who creates a ledger relies on the clock anyway: it decides which tokens are older.
        self.peers.clock.believe();
        self.peers.clock.persist().map_err(OpenError::io("write", Path::new("clock")))
    }
}

/// Starts openraft. Also returns where the panics of its tasks are noted.
async fn start_engine(
    peers: &Arc<Peers>,
    log: &LogStore,
    snapshots: &SnapshotFiles,
    kept_entries: u64,
) -> Result<(Raft, Panics), OpenError> {
    let raft = Raft::new(
        peers.identity.node_id,
        Arc::new(config(kept_entries, peers.election_timeout).map_err(OpenError::engine)?),
        RaftConnections(Arc::clone(peers)),
        log.clone(),
        StateMachine::new(peers.applied.clone(), snapshots.clone()),
    );
    let panics = Panics::default();
    let raft = panics.watch(raft).await.map_err(OpenError::engine)?;
    peers.metrics.get_or_init(|| raft.metrics());
    Ok((raft, panics))
}

fn check_formats([runs, clock]: &[Box<dyn Disk>; 2]) -> Result<(), OpenError> {
    Incarnations::check_format(&**runs)?;
    ClockWatch::check_format(&**clock)?;
    Ok(())
}

/// Reads what the node in `dir` remembers of earlier starts, its peers and its clock.
fn remembered(
    dir: &Path,
    [runs, clock_file]: [Box<dyn Disk>; 2],
    (incarnation, acknowledged): (u64, Acknowledged),
    (clock, boot_id): (Arc<dyn Clock>, String),
) -> Result<(Incarnations, ClockWatch), OpenError> {
    let incarnations = Incarnations::open(runs, incarnation, acknowledged)
        .map_err(OpenError::io("update", &dir.join("runs")))?;
    let clock = ClockWatch::open(clock, boot_id, clock_file)
        .map_err(OpenError::io("read", &dir.join("clock")))?;
    Ok((incarnations, clock))
}

/// Shares a writer. The receiver learns when its last user has dropped it and the log is closed.
fn keep_open(mut writer: Writer) -> (Arc<Writer>, watch::Receiver<()>) {
    let (guard, log_closed) = watch::channel(());
    writer.keep_until_closed(guard);
    (Arc::new(writer), log_closed)
}

/// What was read from the disks.
struct Recovered {
    log: Log,
    log_state: LogState,
    snapshots: SnapshotFiles,
    /// The state of the newest snapshot; the log after it is not applied yet.
    applied: Applied,
    /// Where the log ends; `None` unless this node is the only voter.
    end: Option<LogEnd>,
}

impl Recovered {
    /// Reads the disks. Only if it accepts all that they hold does it cut a torn tail of the log.
    fn read(
        dir: &Path,
        identity: Identity,
        (first, newest_version): (State, StateVersion),
        (mut log, snapshots): (Box<dyn Disk>, Box<dyn Disk>),
        segment_len: SegmentLen,
    ) -> Result<Self, OpenError> {
        let ledger_id = LedgerId(identity.ledger_id);
        let replay = Log::lock_and_read(&mut *log, ledger_id).map_err(OpenError::log(dir))?;
        let snapshots = SnapshotFiles::new(snapshots);
        let (state, meta) = last_state(dir, first, &snapshots, &replay.state, newest_version)?;
        lost_end::check(dir, identity.node_id, &meta, &replay.state, &DailyBackups::beside(dir))?;
        let end = lost_end::end_of_sole_voter(identity.node_id, &meta, &state, &replay.state);
        let applied = Applied::new(state, meta, newest_version)?;
        let (log, log_state, recovery) =
            Log::continue_from(replay, log, ledger_id, segment_len).map_err(OpenError::log(dir))?;
        report(&recovery);
        Ok(Self { log, log_state, snapshots, applied, end })
    }
}

/// Returns the state and the position of the newest snapshot, or `first` if there is none. The `log`
/// must continue from it, and neither may need a state version above `newest`.
pub(crate) fn last_state(
    dir: &Path,
    first: State,
    files: &SnapshotFiles,
    log: &LogState,
    newest: StateVersion,
) -> Result<(State, SnapshotMeta), OpenError> {
    let (state, meta) = match files.newest(snapshot::read)? {
        None => (first, SnapshotMeta::default()),
        Some((meta, state)) => {
            let failed = |error| match error {
                SnapshotError::Version(unknown) => unknown.into(),
                source @ (SnapshotError::Magic
                | SnapshotError::Newer(_)
                | SnapshotError::Damaged { .. }) => {
                    OpenError::Snapshot { dir: dir.to_owned(), source }
                }
            };
            (state.map_err(failed)?, meta)
        }
    };
    state.version().check(newest)?;
    log_store::check_content(dir, log, newest)?;
    if log.head().purged_index() > meta.last_log_id.map(|last| last.index()) {
        return Err(OpenError::SnapshotMissing(dir.to_owned()));
    }
    Ok((state, meta))
}

/// Returns the id that Linux gives each boot; empty if it is unknown.
#[expect(clippy::disallowed_methods, reason = "a file of the kernel")]
fn boot_id() -> String {
    fs::read_to_string("/proc/sys/kernel/random/boot_id").unwrap_or_default().trim().to_owned()
}

fn report(recovery: &Recovery) {
    tracing::info!(segments = recovery.segments, frames = recovery.frames, "ledger log replayed");
    if let Some(cut) = &recovery.cut {
        tracing::warn!(
            ?cut,
            "discarded an incomplete write at the end of the ledger log, which was never \
             acknowledged"
        );
    }
}

pub(crate) fn check_permissions(dir: &Path) -> Result<(), OpenError> {
    match fs::metadata(dir) {
        Ok(data) if !file_access::is_private(dir, &data) => {
            Err(OpenError::Permissions(dir.to_owned()))
        }
        // A missing directory has an error of its own.
        Ok(_) | Err(_) => Ok(()),
    }
}

fn config(kept_entries: u64, timeout: ElectionTimeout) -> Result<Config, openraft::ConfigError> {
    Config {
        cluster_name: "jeton".to_owned(),
        heartbeat_interval: timeout.heartbeat_ms(),
        election_timeout_min: timeout.min_ms(),
        election_timeout_max: timeout.max_ms(),
        install_snapshot_timeout: 30_000,
        max_payload_entries: APPEND_ENTRIES_MAX,
        snapshot_policy: SnapshotPolicy::Never,
        max_in_snapshot_log_to_keep: kept_entries,
        // The maintenance task enables elections.
        enable_elect: false,
        // A node that returns without what others rely on is refused before the engine hears of it.
        // What it may lack then are entries of earlier leaders, which it receives again.
        allow_log_reversion: Some(true),
        enable_pre_vote: Some(true),
        // A former leader would otherwise campaign at its start, whatever `enable_elect` says.
        enable_leader_restore: Some(false),
        ..Config::default()
    }
    .validate()
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt as _;

    use super::*;

    #[test]
    fn refuses_a_directory_that_other_users_can_read() {
        let dir = tempfile::tempdir().unwrap();
        for (mode, is_private) in [(0o700, true), (0o755, false), (0o705, false)] {
            fs::set_permissions(dir.path(), fs::Permissions::from_mode(mode)).unwrap();
            assert_eq!(check_permissions(dir.path()).is_ok(), is_private, "{mode:o}");
        }
    }

    #[test]
    #[cfg(target_os = "linux")]
    fn the_boot_has_a_uuid() {
        assert_eq!(boot_id().len(), 36);
    }
}
