//! Repeats the blocks and revocations that the audit log contains and a restored copy is missing.
//!
//! Nothing authenticates the log, so it can only take access away: an unblock cancels a block from
//! the log, but never one that the copy contains.

use std::collections::BTreeSet;
use std::io::{self, BufRead as _, BufReader, Read};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use flate2::read::MultiGzDecoder;
use jeton_core::os::{durable, input};
use jeton_core::token::{UnixSeconds, UserName};
use jeton_ledger::raft::LedgerCopy;
use jeton_ledger::{AccessChange, DownloadRule, Revocation, RevocationCause};
use jeton_openvpn::pki::reader::PkiReader;
use jeton_service::activity::{AccessEvent, EventLine};
use jeton_service::node::config::Config;

use super::unprivileged::as_controller_of;

/// Maximum size in bytes of one file of the log, after decompression.
const FILE_LEN_MAX: u64 = 4 << 30;

/// Maximum size in bytes of a line. Longer lines are skipped.
const LINE_LEN_MAX: u64 = 64 << 10;

/// What a restore has taken from the audit log.
#[derive(Debug, Default)]
pub(crate) struct AuditReplay {
    /// The number of revocations that were repeated.
    pub(crate) revocations: usize,
    /// The users who are blocked again.
    pub(crate) blocked: BTreeSet<UserName>,
    /// Why some files could not be read to their end.
    pub(crate) errors: Vec<String>,
}

/// Returns the audit log at `path` and the files that logrotate has made of it, oldest first.
pub(crate) fn files(path: &Path) -> Vec<PathBuf> {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let mut found = Vec::new();
    for entry in durable::parent(path).read_dir().into_iter().flatten().flatten() {
        if let Some(rest) = entry.file_name().to_string_lossy().strip_prefix(&*name)
            && rest.trim_end_matches(".gz").chars().all(|c| c.is_ascii_digit() || ".-".contains(c))
            && let Ok(data) = entry.metadata()
        {
            found.push((rest.is_empty(), data.mtime(), entry.path()));
        }
    }
    found.sort_unstable();
    found.into_iter().map(|(.., path)| path).collect()
}

/// Applies to `copy` the blocks and revocations that were logged in or after its last second.
pub(crate) fn replay(config: &Config, copy: &mut LedgerCopy, now: UnixSeconds) -> AuditReplay {
    let Some(path) = &config.log.audit else { return AuditReplay::default() };
    let (mut events, mut errors) = (Vec::new(), Vec::new());
    let since = copy.log_time();
    let read = as_controller_of(path, || {
        for file in files(path) {
            if let Err(error) = read_events(&file, since, &mut events) {
                errors.push(format!("cannot read {}: {error}", file.display()));
            }
        }
    });
    errors.extend(read.err().map(|failure| failure.reason().to_owned()));

    let replay = AuditReplay { errors, ..apply(copy, events, now) };
    if !replay.blocked.is_empty() {
        let indexes = PkiReader::default().read(&config.pki_places());
        for client in indexes.iter().flat_map(|index| &index.clients) {
            if client.revoked_at.is_none() && replay.blocked.contains(&client.certificate.user) {
                copy.revoke_in_pki(&client.certificate, RevocationCause::Block);
            }
        }
    }
    replay
}

fn read_events(
    path: &Path,
    since: UnixSeconds,
    events: &mut Vec<(UnixSeconds, AccessEvent)>,
) -> io::Result<()> {
    let file = input::open_regular(path)?;
    let is_compressed = path.extension().is_some_and(|extension| extension == "gz");
    let text: Box<dyn Read> =
        if is_compressed { Box::new(MultiGzDecoder::new(file)) } else { Box::new(file) };
    let mut text = BufReader::new(text.take(FILE_LEN_MAX));
    let mut line = Vec::new();
    while text.by_ref().take(LINE_LEN_MAX).read_until(b'\n', &mut line)? > 0 {
        // A crash or a full disk can leave a partial line.
        if let Some(event) = serde_json::from_slice(&line).ok().and_then(EventLine::into_event)
            && since <= event.at
            && !event.kind.user().is_some_and(UserName::is_doctor)
            && let Some(access) = event.access
        {
            events.push((event.at, *access));
        }
        line.clear();
    }
    if text.get_ref().limit() == 0 { Err(io::ErrorKind::FileTooLarge.into()) } else { Ok(()) }
}

fn apply(
    copy: &mut LedgerCopy,
    events: Vec<(UnixSeconds, AccessEvent)>,
    now: UnixSeconds,
) -> AuditReplay {
    let mut replay = AuditReplay::default();
    for (at, event) in events {
        let issued_until = at.min(now);
        match event {
            AccessEvent::Block { user } => {
                replay.blocked.insert(user.clone());
                copy.revoke(Revocation::User { user, issued_until }, true);
            }
            AccessEvent::Unblock { user } => {
                replay.blocked.remove(&user);
                continue;
            }
            AccessEvent::RevokeLink { id, devices } => {
                copy.revoke(Revocation::Token { nonce: id, expires_at: None }, devices);
            }
            AccessEvent::RevokeBatch { batch, devices } => {
                copy.revoke(Revocation::Batch(batch), devices);
            }
            AccessEvent::RevokeUser { user, devices } => {
                copy.revoke(Revocation::User { user, issued_until }, devices);
            }
            AccessEvent::RevokeKey { key_id, devices } => {
                copy.revoke(Revocation::Key(key_id), devices);
            }
            AccessEvent::RevokeDevice { id, number } => {
                copy.revoke_devices(DownloadRule::Download { token: id, number });
            }
            AccessEvent::RevokeCertificate(certificate) => {
                copy.revoke_in_pki(&certificate, RevocationCause::Device);
            }
        }
        replay.revocations += 1;
    }
    replay.blocked.retain(|user| !copy.state().access().blocked().contains(user));
    copy.change_access(
        replay.blocked.iter().map(|user| AccessChange::Block { user: user.clone(), at: now }),
    );
    replay
}
