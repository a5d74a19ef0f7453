//! Opens the parts of a node. Only the listeners have an effect outside of the process.

use std::collections::BTreeSet;
use std::io;
use std::net::{IpAddr, SocketAddr, TcpListener};
use std::os::unix::net::UnixListener;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use jeton_access::activity::Activity;
use jeton_core::failure::{Failure, NEWER};
use jeton_core::keyring::{Keyring, KeyringError, SigningKeys};
use jeton_core::os::clock::{Clock as _, SystemClock};
use jeton_core::os::disk_fault::DiskFault;
use jeton_core::os::file_access::check_writers;
use jeton_core::os::local_socket;
use jeton_core::profile::ProfileSource;
use jeton_core::text::plain_text::error_chain;
use jeton_core::token::KeyPurpose;
use jeton_core::token::url::PublicUrl;
use jeton_ledger::log::{FileDisk, LogError, SegmentLen};
use jeton_ledger::raft::{
    DailyBackups, Identity, IdentityError, OpenError, Options, RaftLedger, RollbackGuard,
    SnapshotFileError,
};
use jeton_ledger::snapshot::SnapshotError;
use jeton_mint::keys::passphrase::PassphraseArgs;
use jeton_net::listener;
use jeton_net::tls::{CertificateStore, ReloadingCertificate};
use jeton_redeem::ca::CertificateAuthority;
use jeton_redeem::issuing::Issuer;
use tokio::time::{Instant, sleep};

use super::audit_target;
use crate::node::config::{Config, ProfilesConfig, Public, source};

/// How long a start waits for commands that read the ledger. No event tells when they are done.
const READERS_WAIT_MAX: Duration = Duration::from_secs(30);
const READERS_RECHECK: Duration = Duration::from_millis(100);

/// Opens the ledger with this `identity` in `dir`. While no node answers, commands such as `status` read
/// the ledger themselves, which must not make a start fail. Another node is an error at once.
pub(super) async fn ledger(
    dir: &Path,
    identity: Identity,
    options: Options,
) -> Result<RaftLedger, Failure> {
    let has_only_readers = || FileDisk::new(dir.join("log")).try_lock_shared().unwrap_or(false);
    let mut deadline = None;
    loop {
        let error = match RaftLedger::open(dir, Arc::new(SystemClock), options.clone()).await {
            Ok(ledger) => return Ok(ledger),
            Err(error) => error,
        };
        let is_late = deadline.is_some_and(|deadline| deadline <= Instant::now());
        if is_late || !(error.is_locked() && has_only_readers()) {
            return Err(explain_ledger(&error));
        }
        deadline.get_or_insert_with(|| {
            tracing::info!("waiting for a command that is reading the ledger");
            Instant::now() + READERS_WAIT_MAX
        });
        sleep(READERS_RECHECK).await;
        // The command was a restore, so all that this start has read may be out of date.
        if Identity::read(dir).ok() != Some(identity) {
            return Err(Failure::say(
                "the ledger was replaced during the start",
                "start jeton again",
            ));
        }
    }
}

/// Reads the trusted keys. At least one for profiles is required, except on an ephemeral node, which
/// must be able to drop its last key when the voters do.
pub(super) fn trusted_keys(config: &Config) -> Result<Keyring, Failure> {
    let keys = config
        .keys
        .load_trusted()
        .map_err(|error| Failure::new(&error, "`jeton config check` lists every problem"))?;
    if !keys.has(KeyPurpose::Profile) && !config.cluster.is_ephemeral {
        return Err(Failure::say(
            format!("{} has no key for profiles", config.keys.trusted.display()),
            "create one with `jeton key new`, or copy a public key into its directory `profile`",
        ));
    }
    if let Some(fault) = replaceable(config, &keys).into_iter().next() {
        let hint = "find out who could have changed it, then start again; `jeton config check` lists \
                    every problem";
        return Err(Failure::say(fault, hint));
    }
    Ok(keys)
}

/// Returns the places where other users could replace what the node trusts: its configuration, its
/// ledger and the trusted `keys`.
pub fn replaceable(config: &Config, keys: &Keyring) -> Vec<String> {
    let file = config.file.as_deref().map(|file| ("--config", file));
    let dirs = [("ledger.dir", &*config.ledger.dir), ("keys.trusted", &config.keys.trusted)];
    let keys = keys.iter().map(|(path, _key)| ("keys.trusted", path));
    let users = config.users();
    let mut places = BTreeSet::new();
    let paths = file.into_iter().chain(dirs).chain(keys);
    paths
        .filter_map(|(setting, path)| Some((setting, check_writers(path, &users).err()?)))
        .filter(|(_, error)| places.insert(error.to_string()))
        .map(|(setting, error)| format!("`{setting}`: {}", error_chain(&error)))
        .collect()
}

/// Rejects private keys that other users can read. A node needs no private keys, so it ignores
/// every other error in them; commands that sign report those.
pub(super) fn check_signing_keys(config: &Config) -> Result<(), Failure> {
    let Some(dir) = config.keys.signing.as_deref().filter(|dir| dir.exists()) else {
        return Ok(());
    };
    match SigningKeys::load(dir, None) {
        Err(error @ (KeyringError::Exposed { .. } | KeyringError::Writable { .. })) => {
            Err(Failure::new(&error, "another user may have copied it: create a new key"))
        }
        Ok(_) | Err(_) => Ok(()),
    }
}

/// Opens the configured source of profiles.
pub(super) fn profiles(config: &Config) -> Result<Box<dyn ProfileSource>, Failure> {
    let profiles = config.profiles.as_ref().ok_or_else(|| config.missing("profiles.source"))?;
    source::open(profiles)
        .map_err(|error| Failure::new(&error, "correct [profiles] in the configuration"))
}

/// Opens the authority for downloads, if this node has its key. The passphrase of an encrypted key
/// is in JETON_PASSPHRASE.
pub fn issuer(config: &Config) -> Result<Option<Issuer>, Failure> {
    let Some(ProfilesConfig::Issue { ca_cert, ca_key, plain_names, certificate_days, .. }) =
        &config.profiles
    else {
        return Ok(None);
    };
    let now = SystemClock.now();
    let passphrase = PassphraseArgs::default().read()?;
    let read = match ca_key {
        None => CertificateAuthority::check(ca_cert, now).map(|()| None),
        Some(key) => CertificateAuthority::read(ca_cert, key, passphrase.as_str(), now).map(Some),
    };
    let authority = read.map_err(|error| {
        Failure::new(&error, "correct `profiles.ca_cert` and `profiles.ca_key`, or what they name")
    })?;
    Ok(authority.map(|authority| Issuer {
        authority,
        duplicate_cn: *plain_names,
        days_max: *certificate_days,
    }))
}

/// Reads the certificate of the public listener; `None` if it has no TLS, or `[acme]` provides it.
pub(super) fn certificate(config: &Config) -> Result<Option<Arc<ReloadingCertificate>>, Failure> {
    let public = &config.public;
    if public.plain_http || config.acme.is_some() {
        return Ok(None);
    }
    let chain = public.tls_cert.as_ref();
    let chain = chain.ok_or_else(|| config.missing("public.tls_cert"))?;
    let key = public.tls_key.as_ref();
    let key = key.ok_or_else(|| config.missing("public.tls_key"))?;
    let host = certificate_host(config).map(ToOwned::to_owned);
    let clock = Arc::new(SystemClock);
    let certificate = ReloadingCertificate::load(chain, key, host, clock).map_err(|error| {
        Failure::new(&error, "correct public.tls_cert and public.tls_key, or the files they name")
    })?;
    let url = config.public_url.as_ref().ok_or_else(|| config.missing("public_url"))?;
    let store = CertificateStore::new(&config.ledger.dir, url.host());
    Ok(Some(Arc::new(certificate.with_store(store))))
}

/// Returns the host that the certificate must be for; `None` behind a proxy that has a certificate
/// of its own, which clients see.
pub fn certificate_host(config: &Config) -> Option<&str> {
    let Public { trusted_proxies, proxy_protocol, .. } = &config.public;
    let is_seen = trusted_proxies.is_empty() || *proxy_protocol;
    config.public_url.as_ref().filter(|_| is_seen).map(PublicUrl::host)
}

/// Opens the audit log, if there is one, and lets `guard` examine it.
pub(super) fn activity(config: &Config, guard: &Arc<RollbackGuard>) -> Result<Activity, Failure> {
    if config.cluster.is_ephemeral && config.log.audit.is_none() {
        return Activity::with_audit_on_stdout().map_err(|error| {
            Failure::new(&error, "keep standard output open, or set `log.audit`")
        });
    }
    let Some(path) = config.log.audit.as_deref() else { return Ok(Activity::default()) };
    Activity::with_audit_log(path, Some(guard)).map_err(|error| audit_target::explain(path, &error))
}

/// Returns the place for daily backups. An ephemeral node keeps none.
pub(super) fn daily_backups(config: &Config) -> Option<DailyBackups> {
    (!config.cluster.is_ephemeral).then(|| DailyBackups::beside(&config.ledger.dir))
}

/// Binds a listener to `address`, the value of the setting `key`.
pub fn bind(key: &str, address: SocketAddr) -> Result<TcpListener, Failure> {
    listener::bind(address).map_err(|error| cannot_listen(key, address, &error))
}

/// Does what [`bind`] does, but does not listen yet.
pub(super) fn reserve(key: &str, address: SocketAddr) -> Result<TcpListener, Failure> {
    listener::reserve(address).map_err(|error| cannot_listen(key, address, &error))
}

/// Returns why no listener can be bound to `address`, whatever its port.
pub fn error_of_address(address: IpAddr) -> Option<io::Error> {
    listener::reserve((address, 0).into()).err()
}

fn cannot_listen(key: &str, address: SocketAddr, error: &io::Error) -> Failure {
    // A download node has no configuration file, so the hint also names the variable.
    let variable = super::config::variable(key);
    let hint = if error.kind() == io::ErrorKind::AddrInUse {
        format!("another program listens there; stop it, or change `{key}` or {variable}")
    } else {
        format!("change `{key}` or {variable}, or let this user listen there")
    };
    Failure::say(format!("cannot listen on {address}: {error}"), hint)
}

/// Opens the socket for the command line. Call this when the ledger is open: its lock keeps a
/// second node from replacing the socket.
pub(super) fn admin_socket(path: &Path) -> Result<UnixListener, Failure> {
    local_socket::listen(path).map_err(|error| {
        let hint = if error.kind() == io::ErrorKind::AddrInUse {
            "another jeton service or another program uses it; change `admin.socket`"
        } else {
            "set `admin.socket` to a path in a directory that belongs to the user that runs jeton \
             (in a systemd unit: RuntimeDirectory=)"
        };
        Failure::say(format!("cannot listen on the socket {}: {error}", path.display()), hint)
    })
}

/// The hint for a ledger that other users can read.
pub const CLOSE_TO_OTHERS: &str =
    "remove the access of other users: chmod -R go= on that directory";

/// The hint for a ledger that is not the directory that it was written in.
const COPIED: &str = "if it is an older copy: rename this directory and run `jeton ledger \
                     restore` with its new name, or, if its cluster still runs, join again with \
                     a new directory. If the directory was moved as a whole and is the newest: \
                     `jeton ledger moved --is-newest`";

/// The hint for a ledger that may be a copy.
const UNGUARDED: &str = "if it was neither copied nor restored, or if it is the newest and no \
                     node serves another copy: `jeton ledger moved --is-newest` writes that file \
                     again. Otherwise, or if in doubt: rename this directory and run `jeton \
                     ledger restore` with its new name, or, if its cluster still runs, join \
                     again with a new directory";

/// The hint for a file that cannot be read or written, unless the disk is to blame.
const ACCESS: &str = "let the user that runs this command read and write the ledger directory and \
     everything in it";

/// The hint for a ledger that has lost data for good.
const DAMAGED: &str = "run `jeton ledger restore`. It recovers the newest readable state, keeps the \
     damaged files, and refuses all older links";

/// The hint for a damaged ledger whose node was the only voter of a cluster.
const SOLE_VOTER: &str = "its log lists no other voter. Stop all other nodes, run `jeton ledger restore \
     --others-are-gone`, and let them join again. If other voters do run, move the directory away \
     and join them instead";

/// The hint for a directory that lacks a part of the ledger.
const INCOMPLETE: &str = "if a part of it is on a disk that is not mounted, mount that disk. If it was \
     copied, copy the whole directory. Otherwise move it away. A member of a cluster then joins again. \
     Only on a single machine, `jeton ledger restore` creates a ledger from a backup, and `jeton ledger \
     new` an empty one, and both refuse all older links";

/// The hint for a missing ledger on a node that listens for other nodes.
const JOIN: &str = "if its disk is not mounted, mount it. Otherwise join the cluster: run `jeton cluster \
     invite` on a member, and `jeton cluster join -` here. Run `jeton init` only if no node has a \
     ledger yet, because two ledgers would each allow all uses of a link";

/// Does what [`explain_ledger`] does, but never advises a second ledger to a node of a cluster.
pub fn explain_ledger_of(config: &Config, error: &OpenError) -> Failure {
    let is_missing = matches!(error, OpenError::Identity(IdentityError::Missing(_)));
    if is_missing && config.cluster.listener.is_some() {
        return Failure::new(error, JOIN);
    }
    let has_lost_data = error.is_damage() && !matches!(error, OpenError::CloneGuard(_))
        || matches!(error, OpenError::RolledBack(_));
    if has_lost_data && config.cluster.listener.is_some() {
        return Failure::new(error, member_repair_hint(config, error));
    }
    explain_ledger(error)
}

/// Returns the hint for a member of a cluster whose ledger has lost data by this `error`.
pub fn member_repair_hint(config: &Config, error: &OpenError) -> String {
    // Only a sole voter checks for these two.
    if matches!(error, OpenError::BehindBackup { .. } | OpenError::RolledBack(_)) {
        return SOLE_VOTER.to_owned();
    }
    let join = if config.cluster.peers.is_empty() {
        "run `jeton cluster invite` on another node and `jeton setup --join -` here"
    } else {
        "start jeton"
    };
    format!(
        "join the cluster again: move {} away, then {join}. Only if no other node is left, run \
         `jeton ledger restore --others-are-gone`",
        config.ledger.dir.display()
    )
}

/// Adds a hint to an error of opening the ledger. No hint gives up links if anything else helps.
pub fn explain_ledger(error: &OpenError) -> Failure {
    if let Some(fault @ (DiskFault::Full | DiskFault::Quota)) = DiskFault::behind(error) {
        return Failure::say(error_chain(error), room_needed(fault));
    }
    let hint = match error {
        OpenError::Identity(IdentityError::Missing(_)) => {
            "if its disk is not mounted, mount it. A member of a cluster must join again. `jeton \
             init` creates a new installation. If the only ledger was lost, `jeton ledger restore` \
             creates one from a backup, and `jeton ledger new` an empty one. Both refuse all older \
             links"
        }
        OpenError::Io { .. } if error.is_damage() => DAMAGED,
        OpenError::SnapshotFile(_) if error.is_incomplete() => DAMAGED,
        OpenError::Identity(IdentityError::Io { .. })
        | OpenError::SnapshotFile(SnapshotFileError::Io { .. })
        | OpenError::Snapshots(_)
        | OpenError::Io { .. } => ACCESS,
        OpenError::Newer(..)
        | OpenError::StateVersion(_)
        | OpenError::Identity(IdentityError::Newer(..))
        | OpenError::SnapshotFile(SnapshotFileError::Newer(..))
        | OpenError::Snapshot {
            source: SnapshotError::Newer(_) | SnapshotError::Version(_), ..
        } => NEWER,
        OpenError::BehindBackup { .. }
        | OpenError::Identity(IdentityError::Damaged(_))
        | OpenError::SnapshotFile(SnapshotFileError::Damaged(_))
        | OpenError::Snapshot {
            source: SnapshotError::Magic | SnapshotError::Damaged { .. },
            ..
        } => DAMAGED,
        OpenError::RolledBack(_) => "run `jeton ledger restore`, which refuses all older links",
        OpenError::Backup { .. } => "try an older backup",
        OpenError::SnapshotMissing(_) => INCOMPLETE,
        OpenError::Log { source, .. } => explain_log(source),
        OpenError::Permissions(_) => CLOSE_TO_OTHERS,
        OpenError::Copied(_) => COPIED,
        OpenError::CloneGuard(_) => UNGUARDED,
        OpenError::Exists(_) => "keep it, or name another directory",
        OpenError::NotFounded(_) | OpenError::Unfinished(_) => {
            "it has never counted a use: remove it, and repeat the command that creates it"
        }
        OpenError::Engine(_) => "start jeton again. If that does not help, report it as a bug",
    };
    Failure::new(error, hint)
}

/// Returns the hint for a ledger that lacks the room to open.
fn room_needed(fault: DiskFault) -> String {
    // An open writes the last segment of the log anew. One more MiB covers the small files.
    let mebibytes = (SegmentLen::default().bytes() >> 20) + 1;
    format!("jeton needs {mebibytes} MiB on this disk to start and to revoke: {}", fault.remedy())
}

fn explain_log(error: &LogError) -> &'static str {
    match error {
        LogError::Missing => INCOMPLETE,
        LogError::Locked => "another `jeton serve` uses it; only one process can serve a ledger",
        LogError::OtherLedger(_) => {
            "identity.toml and the log belong to two ledgers: restore the one that was replaced, and \
             never copy files between ledgers. To join a cluster, run `jeton setup --join -`, which \
             creates a new directory"
        }
        LogError::Version { .. } => NEWER,
        LogError::Damaged(_) => DAMAGED,
        LogError::Io { .. } => ACCESS,
        LogError::Exists
        | LogError::NoSpace(_)
        | LogError::Unfinished
        | LogError::Rejected(_)
        | LogError::TooLong { .. }
        | LogError::Poisoned(_)
        | LogError::Ended => "start jeton again. If that does not help, report it as a bug",
    }
}
