//! The format of a backup, which is an ordinary `.tar.gz`.
//!
//! ```text
//! jeton-backup/manifest        "jeton backup 1\n", then a `BackupManifest` as JSON; always first
//! jeton-backup/ledger          the output of `jeton ledger backup`
//! jeton-backup/service/PATH    a file that the service writes, such as the audit log
//! PATH                         any other file, link or directory; no PATH leads through a link
//! ```

use std::collections::BTreeMap;
use std::io::{self, Read, Write};
use std::path::{Component, Path, PathBuf};

use flate2::Compression;
use flate2::read::GzDecoder;
use flate2::write::GzEncoder;
use jeton_core::failure::Failure;
use jeton_core::os::input;
use jeton_core::text::format_version::NewerFormat;
use jeton_core::token::UnixSeconds;
use serde::{Deserialize, Serialize};
use tar::{EntryType, Header};
use thiserror::Error;
use zeroize::Zeroizing;

use super::owners::NamedId;

const FIRST_LINE: &str = "jeton backup 1\n";
const MANIFEST: &str = "/jeton-backup/manifest";
const LEDGER: &str = "/jeton-backup/ledger";
const SERVICE_FILES: &str = "/jeton-backup/service";

/// Maximum size in bytes of an unpacked archive, which both commands hold in memory.
pub(super) const UNPACKED_LEN_MAX: u64 = 2 << 30;

/// Describes the machine that was backed up.
#[derive(Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub(super) struct BackupManifest {
    pub(super) made_at: UnixSeconds,
    pub(super) made_by: NamedId,
    pub(super) service: NamedId,
    pub(super) config: PathBuf,
    pub(super) ledger: PathBuf,
    /// The configuration files of the VPN servers.
    pub(super) servers: Vec<PathBuf>,
    /// The directories that were saved with their content. Others are only on the way to a file.
    pub(super) trees: Vec<PathBuf>,
}

#[derive(Clone, Eq, PartialEq)]
pub(super) enum ItemContent {
    Directory,
    File(Zeroizing<Vec<u8>>),
    Link(PathBuf),
}

/// A file, a link or a directory.
#[derive(Clone, Eq, PartialEq)]
pub(super) struct ArchiveItem {
    pub(super) content: ItemContent,
    pub(super) mode: u32,
    pub(super) user: NamedId,
    pub(super) group: NamedId,
}

impl ArchiveItem {
    pub(super) fn bytes(&self) -> Option<&[u8]> {
        if let ItemContent::File(bytes) = &self.content { Some(bytes) } else { None }
    }
}

/// Items by their absolute path. A directory comes before its content.
pub(super) type ArchiveItems = BTreeMap<PathBuf, ArchiveItem>;

/// The content of a backup.
#[derive(Default, Eq, PartialEq)]
pub(super) struct BackupArchive {
    pub(super) manifest: BackupManifest,
    pub(super) ledger: Vec<u8>,
    pub(super) files: ArchiveItems,
    pub(super) service_files: ArchiveItems,
}

#[derive(Debug, Error)]
pub(super) enum ArchiveError {
    #[error("the file was not made by `jeton backup`")]
    Foreign,
    #[error("cannot read the backup")]
    Newer(#[from] NewerFormat),
    /// The library's message is left out, because it can quote the content.
    #[error("the backup is damaged or incomplete")]
    Damaged,
    #[error("the backup contains an entry that jeton never writes: {0}")]
    Unexpected(PathBuf),
    #[error("the backup unpacks to more than the limit of {} GiB", UNPACKED_LEN_MAX >> 30)]
    TooLarge,
}

impl From<io::Error> for ArchiveError {
    fn from(_: io::Error) -> Self {
        Self::Damaged
    }
}

impl From<ArchiveError> for Failure {
    fn from(error: ArchiveError) -> Self {
        let hint = if matches!(error, ArchiveError::Foreign) {
            "nothing was changed. For a file from `jeton ledger backup`, use `jeton ledger restore`"
        } else {
            "nothing was changed. Copy the file again, or use another backup"
        };
        Self::new(&error, hint)
    }
}

impl BackupArchive {
    pub(super) fn write(&self, output: impl Write) -> io::Result<()> {
        let mut tar = tar::Builder::new(GzEncoder::new(output, Compression::default()));
        let manifest = format!("{FIRST_LINE}{}\n", serde_json::to_string_pretty(&self.manifest)?);
        for (path, bytes) in [(MANIFEST, manifest.as_bytes()), (LEDGER, &self.ledger)] {
            tar.append_data(&mut self.header(bytes), relative(Path::new(path)), bytes)?;
        }
        for (prefix, items) in [("/", &self.files), (SERVICE_FILES, &self.service_files)] {
            for (path, item) in items {
                self.append(&mut tar, relative(&Path::new(prefix).join(relative(path))), item)?;
            }
        }
        tar.into_inner()?.finish()?.flush()
    }

    /// Returns the header of a private file of root.
    fn header(&self, bytes: &[u8]) -> Header {
        let mut header = Header::new_gnu();
        header.set_entry_type(EntryType::Regular);
        header.set_size(bytes.len() as u64);
        header.set_mtime(self.manifest.made_at.get());
        header.set_mode(0o600);
        header.set_uid(0);
        header.set_gid(0);
        header
    }

    fn append(
        &self,
        tar: &mut tar::Builder<impl Write>,
        path: &Path,
        item: &ArchiveItem,
    ) -> io::Result<()> {
        let bytes = item.bytes().unwrap_or_default();
        let mut header = self.header(bytes);
        header.set_mode(item.mode);
        header.set_uid(item.user.id.into());
        header.set_gid(item.group.id.into());
        header.set_username(&item.user.name)?;
        header.set_groupname(&item.group.name)?;
        match &item.content {
            ItemContent::Link(target) => {
                header.set_entry_type(EntryType::Symlink);
                return tar.append_link(&mut header, path, target);
            }
            ItemContent::Directory => header.set_entry_type(EntryType::Directory),
            ItemContent::File(_) => {}
        }
        tar.append_data(&mut header, path, bytes)
    }

    /// Reads and checks a whole archive.
    pub(super) fn read(input: impl Read) -> Result<Self, ArchiveError> {
        let gzip = GzDecoder::new(input);
        gzip.header().ok_or(ArchiveError::Foreign)?;
        let mut unpacked = gzip.take(UNPACKED_LEN_MAX);
        let archive = Self::read_tar(&mut unpacked);
        // gzip's checksum is at the very end.
        io::copy(&mut unpacked, &mut io::sink())?;
        if unpacked.limit() == 0 { Err(ArchiveError::TooLarge) } else { archive }
    }

    fn read_tar(input: impl Read) -> Result<Self, ArchiveError> {
        let mut tar = tar::Archive::new(input);
        let mut entries = tar.entries()?.map(|entry| read_item(entry?));
        let first =
            entries.next().and_then(Result::ok).filter(|(path, _)| path == Path::new(MANIFEST));
        let text =
            first.as_ref().and_then(|(_, item)| item.bytes()).ok_or(ArchiveError::Foreign)?;
        NewerFormat::check(FIRST_LINE, text)?;
        let json = text.strip_prefix(FIRST_LINE.as_bytes()).ok_or(ArchiveError::Foreign)?;
        let manifest = serde_json::from_slice(json).map_err(|_| ArchiveError::Damaged)?;

        let mut archive = Self { manifest, ..Self::default() };
        for entry in entries {
            let (path, item) = entry?;
            let is_expected = if path == Path::new(LEDGER) {
                std::mem::replace(&mut archive.ledger, item.bytes().unwrap_or_default().to_vec())
                    .is_empty()
            } else if let Ok(rest) = path.strip_prefix(SERVICE_FILES) {
                item.bytes().is_some()
                    && archive.service_files.insert(Path::new("/").join(rest), item).is_none()
            } else {
                archive.has_parent_of(&path) && archive.files.insert(path.clone(), item).is_none()
            };
            if !is_expected {
                return Err(ArchiveError::Unexpected(path));
            }
        }
        Ok(archive)
    }

    /// Returns `true` if `path` is in one of the archive's directories, and so not behind its links.
    fn has_parent_of(&self, path: &Path) -> bool {
        path.parent().is_some_and(|parent| {
            parent == Path::new("/")
                || self.files.get(parent).is_some_and(|item| item.content == ItemContent::Directory)
        })
    }
}

/// Removes the leading slash.
pub(super) fn relative(path: &Path) -> &Path {
    path.strip_prefix("/").unwrap_or(path)
}

fn read_item(mut entry: tar::Entry<'_, impl Read>) -> Result<(PathBuf, ArchiveItem), ArchiveError> {
    let path = entry.path()?.into_owned();
    let header = entry.header().clone();
    let kind = header.entry_type();
    // No program becomes setuid or setgid.
    let mode = header.mode()? & if kind.is_dir() { 0o3777 } else { 0o777 };
    let content = if !path.components().all(|part| matches!(part, Component::Normal(_))) {
        None
    } else if kind.is_file() {
        let len = usize::try_from(entry.size().min(UNPACKED_LEN_MAX)).unwrap_or(usize::MAX);
        Some(ItemContent::File(input::stream(&mut entry, len)?))
    } else if kind.is_symlink() {
        entry.link_name()?.map(|target| ItemContent::Link(target.into_owned()))
    } else {
        kind.is_dir().then_some(ItemContent::Directory)
    };
    let Some(content) = content else { return Err(ArchiveError::Unexpected(path)) };
    let user = named_id(header.username_bytes(), header.uid()?)?;
    let group = named_id(header.groupname_bytes(), header.gid()?)?;
    Ok((
        Path::new("/").join(path.components().as_path()),
        ArchiveItem { content, mode, user, group },
    ))
}

fn named_id(name: Option<&[u8]>, id: u64) -> Result<NamedId, ArchiveError> {
    let name = String::from_utf8_lossy(name.unwrap_or_default()).into_owned();
    Ok(NamedId { name, id: id.try_into().map_err(|_| ArchiveError::Damaged)? })
}
