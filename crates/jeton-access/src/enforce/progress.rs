//! What enforcement knows of one running server. It is on disk, so that a restart of jeton neither
//! repeats nor forgets a disconnection.
//!
//! ```text
//! jeton enforce 2
//! checkpoint 2a-6b3c8f00-9e3779b97f4a7c15-5851f42d4c957f2d
//! cut 1790000000000
//! lines 8f434346648f6b96
//! ```
//!
//! Without a checkpoint, the file has version 1, which lacks that line.

use std::collections::BTreeSet;
use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use jeton_core::os::{durable, input};
use jeton_ledger::{Checkpoint, RevocationPosition};
use jeton_openvpn::findings::{GATE_RULES, ROOT_RULES, gate_rules};
use jeton_openvpn::server::VpnServer;
use rustix::process::geteuid;

use super::{paths, root_files};

pub(super) const FIRST_LINE: &str = "jeton enforce 1\n";
const START_OF_VERSION_2: &str = "jeton enforce 2\ncheckpoint ";

/// The progress at one server. If it is lost, the users of all revoked devices are disconnected
/// once more.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub(super) struct ServerProgress {
    /// The position up to which revoked devices were disconnected.
    pub(super) disconnected_until: RevocationPosition,
    /// The digest of the server's process, and of the `crl-verify` and gate lines that it runs with.
    pub(super) lines: String,
    /// How far the ledger had got at the last revocation.
    pub(super) checkpoint: Option<Checkpoint>,
}

impl ServerProgress {
    /// Reads a file of root or of this user. Another user could forge progress, and so keep a
    /// revoked device connected.
    fn read(path: &Path) -> Option<Self> {
        let file = input::open_regular(path).ok()?;
        if !is_trusted(file.metadata().ok()?.uid(), geteuid().as_raw()) {
            return None;
        }
        let bytes = input::opened(&file, input::SETTINGS_MAX).ok()?;
        Self::parse(str::from_utf8(&bytes).ok()?)
    }

    fn parse(text: &str) -> Option<Self> {
        let (checkpoint, rest) = match text.strip_prefix(START_OF_VERSION_2) {
            Some(rest) => {
                let (checkpoint, rest) = rest.split_once('\n')?;
                (Some(checkpoint.parse().ok()?), rest)
            }
            None => (None, text.strip_prefix(FIRST_LINE)?),
        };
        let (position, rest) = rest.split_once('\n')?;
        let position = position.strip_prefix("cut ")?.parse().ok()?;
        let lines = rest.strip_circumfix("lines ", '\n')?;
        Some(Self {
            disconnected_until: RevocationPosition(position),
            lines: lines.to_owned(),
            checkpoint,
        })
    }
}

/// Returns the files in which the service or root may keep the progress at the server `name`,
/// whose configuration is `file`. A node on this machine writes the gate's rules to `node_rules`.
pub fn progress_files(name: &str, file: &Path, node_rules: Option<&Path>) -> BTreeSet<PathBuf> {
    let mut written = vec![PathBuf::from(GATE_RULES)];
    written.extend(node_rules.map(Path::to_owned));
    if let Ok(server) = VpnServer::read(file) {
        written.extend(server.crl_file().map(|file| root_files::resolved(file)));
        written.extend(gate_rules(&server));
        written.push(server.directory.join(ROOT_RULES));
    }
    written.iter().map(|path| paths::progress_path(path, name)).collect()
}

/// Returns the checkpoint in the progress file at `path`, if it belongs to root or to this user.
pub fn stored_checkpoint(path: &Path) -> Option<Checkpoint> {
    ServerProgress::read(path)?.checkpoint
}

const fn is_trusted(owner: u32, reader: u32) -> bool {
    owner == 0 || owner == reader
}

/// The file with the progress at one server.
#[derive(Debug)]
pub(super) struct ProgressFile {
    pub(super) path: PathBuf,
    /// The progress that was last read or saved.
    pub(super) saved: ServerProgress,
}

impl ProgressFile {
    /// Reads the file at `path`. If there is none, moves the `former` file there.
    pub(super) fn open(path: PathBuf, former: Option<&Path>) -> Self {
        if let Some(saved) = ServerProgress::read(&path) {
            return Self { path, saved };
        }

        let mut file = Self { path, saved: ServerProgress::default() };
        if let Some(former) = former
            && let Some(progress) = ServerProgress::read(former)
        {
            file.save(&progress);
            if file.path.exists() {
                // A file that stays behind is not read again.
                let _ = fs::remove_file(former);
            }
        }
        file
    }

    /// Writes `progress` if it has changed.
    pub(super) fn save(&mut self, progress: &ServerProgress) {
        if self.saved == *progress {
            return;
        }
        let ServerProgress { disconnected_until, lines, checkpoint } = progress;
        let start = match checkpoint {
            Some(checkpoint) => format!("{START_OF_VERSION_2}{checkpoint}\n"),
            None => FIRST_LINE.to_owned(),
        };
        let text = format!("{start}cut {}\nlines {lines}\n", disconnected_until.0);
        // A process that may only watch the files keeps its progress in memory.
        let _ = durable::replace(&self.path, 0o644, text.as_bytes());
        self.saved.clone_from(progress);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_and_writes_version_1() {
        let stored = include_str!("../../../../tests/data/enforce-progress-1");
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("progress");
        let former = dir.path().join("former");
        assert_eq!(ProgressFile::open(path.clone(), None).saved, ServerProgress::default());

        fs::write(&former, stored).unwrap();
        let progress = ProgressFile::open(path.clone(), Some(&former)).saved;
        assert_eq!(progress.disconnected_until.0, 1_790_000_000_000);
        assert_eq!(progress.lines, "8f434346648f6b96");
        assert_eq!(fs::read_to_string(&path).unwrap(), stored);
        assert!(!former.exists());
    }

    #[test]
    fn reads_and_writes_version_2() {
        let stored = include_str!("../../../../tests/data/enforce-progress-2");
        let progress = ServerProgress::parse(stored).unwrap();
        assert!(progress.checkpoint.is_some());
        let dir = tempfile::tempdir().unwrap();
        ProgressFile::open(dir.path().join("progress"), None).save(&progress);
        assert_eq!(fs::read_to_string(dir.path().join("progress")).unwrap(), stored);
    }

    #[test]
    fn trusts_only_a_complete_file_of_root_or_of_this_user() {
        for (owner, reader, expected) in [(0, 7, true), (7, 7, true), (7, 0, false), (8, 7, false)]
        {
            assert_eq!(is_trusted(owner, reader), expected, "{owner} {reader}");
        }
        for text in ["jeton enforce 1\ncut 7\nlines a", "jeton enforce 2\ncut 7\nlines a\n"] {
            assert_eq!(ServerProgress::parse(text), None);
        }
    }

    #[test]
    fn prefers_its_own_file_to_the_former_one() {
        let dir = tempfile::tempdir().unwrap();
        let [path, former] = ["progress", "former"].map(|name| dir.path().join(name));
        fs::write(&path, "jeton enforce 1\ncut 7\nlines a\n").unwrap();
        fs::write(&former, "jeton enforce 1\ncut 9\nlines a\n").unwrap();
        assert_eq!(ProgressFile::open(path, Some(&former)).saved.disconnected_until.0, 7);
    }
}
