//! The format of a backup, which is an ordinary `.tar.gz`.
//!
//! ```text
//! jeton-backup/manifest        "jeton backup 1\n", then a `BackupManifest` as JSON; always first
//! jeton-backup/ledger          the output of `jeton ledger backup`
//! jeton-backup/service/PATH    a file that the service writes, such as the audit log
//! PATH                         any other file, link or directory; no PATH leads through a link
//! ```

use std::collections::BTreeMap;
use std::collections::BTreeSet;
use std::io::{self, BufRead as _, BufReader, ErrorKind, Read, Write};
use std::net::IpAddr;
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

use super::memory;
use super::owners::NamedId;

const FIRST_LINE: &str = "jeton backup 1\n";
const MANIFEST: &str = "/jeton-backup/manifest";
const LEDGER: &str = "/jeton-backup/ledger";
const SERVICE_FILES: &str = "/jeton-backup/service";

/// The first bytes of a gzip file. Source: RFC 1952, section 2.3.1.
const GZIP_MAGIC: [u8; 2] = [0x1f, 0x8b];

/// The size in bytes of a block in a tar file.
const BLOCK_LEN: usize = 512;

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
    /// The addresses of the machine that the servers' lines contain. A backup may lack them.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(super) addresses: BTreeSet<IpAddr>,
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
    #[error(
        "the backup was unpacked and repacked by another program, which can lose owners and modes"
    )]
    Repacked,
    #[error("the unpacked backup does not fit in this machine's memory")]
    OutOfMemory,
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
    fn from(error: io::Error) -> Self {
        if error.kind() == ErrorKind::OutOfMemory { Self::OutOfMemory } else { Self::Damaged }
    }
}

impl From<ArchiveError> for Failure {
    fn from(error: ArchiveError) -> Self {
        let remedy = match error {
            ArchiveError::Foreign => {
                "Use the original .tar.gz, not a repacked one. For a file from `jeton ledger backup`, \
                 use `jeton ledger restore`"
            }
            ArchiveError::Repacked | ArchiveError::Unexpected(_) => {
                "Use the original file from `jeton backup`, with or without its gzip compression"
            }
            ArchiveError::OutOfMemory => "Add memory or swap space, and run this again",
            ArchiveError::Newer(_) | ArchiveError::Damaged | ArchiveError::TooLarge => {
                "Copy the file again, or use another backup"
            }
        };
        Self::new(&error, format!("nothing was changed. {remedy}"))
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

    /// Reads and checks a whole archive, even if a browser has removed its compression.
    pub(super) fn read(mut input: impl Read) -> Result<Self, ArchiveError> {
        let mut magic = [0; GZIP_MAGIC.len()];
        input.read_exact(&mut magic)?;
        let input = magic.as_slice().chain(input);
        if magic == GZIP_MAGIC {
            Self::read_unpacked(GzDecoder::new(input))
        } else {
            Self::read_unpacked(input)
        }
    }

    fn read_unpacked(input: impl Read) -> Result<Self, ArchiveError> {
        let mut input = input.take(UNPACKED_LEN_MAX);
        let archive = Self::read_tar(&mut input);
        if let Err(error @ (ArchiveError::OutOfMemory | ArchiveError::TooLarge)) = archive {
            return Err(error);
        }
        // gzip's checksum is at the very end, and damage can be the cause of any other error.
        let is_complete = has_only_end_marker(&mut input)?;
        match archive {
            Ok(_) | Err(ArchiveError::Damaged) if input.limit() == 0 => Err(ArchiveError::TooLarge),
            Ok(_) if !is_complete => Err(ArchiveError::Damaged),
            result => result,
        }
    }

    fn read_tar(input: impl Read) -> Result<Self, ArchiveError> {
        let mut tar = tar::Archive::new(input);
        let mut entries = tar.entries()?;
        let first = entries.next().and_then(Result::ok).ok_or(ArchiveError::Foreign)?;
        let name = relative(Path::new(MANIFEST));
        if first.path()? != name {
            let mut all = std::iter::once(first).chain(entries.map_while(Result::ok));
            let is_repacked = all.any(|entry| entry.path().is_ok_and(|path| path.ends_with(name)));
            return Err(if is_repacked { ArchiveError::Repacked } else { ArchiveError::Foreign });
        }
        let (_, first) = read_item(first)?;
        let text = first.bytes().ok_or(ArchiveError::Foreign)?;
        NewerFormat::check(FIRST_LINE, text)?;
        let json = text.strip_prefix(FIRST_LINE.as_bytes()).ok_or(ArchiveError::Foreign)?;
        let manifest = serde_json::from_slice(json).map_err(|_| ArchiveError::Damaged)?;

        let mut archive = Self { manifest, ..Self::default() };
        for entry in entries {
            let (path, mut item) = read_item(entry?)?;
            let is_expected = if path == Path::new(LEDGER)
                && let ItemContent::File(bytes) = &mut item.content
            {
                std::mem::replace(&mut archive.ledger, std::mem::take(&mut **bytes)).is_empty()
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

/// Reads the `rest` of a tar file, and returns `true` if it is at least one block of zeros. The
/// library stops at the first of the two final blocks, but also at a zeroed header or a cut.
fn has_only_end_marker(rest: impl Read) -> io::Result<bool> {
    let mut rest = BufReader::new(rest);
    let (mut total, mut is_zero) = (0, true);
    loop {
        let part = rest.fill_buf()?;
        let len = part.len();
        if len == 0 {
            return Ok(is_zero && total >= BLOCK_LEN);
        }
        is_zero = is_zero && part.iter().all(|byte| *byte == 0);
        total += len;
        rest.consume(len);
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
        let len = usize::try_from(entry.size()).ok().filter(|_| entry.size() <= UNPACKED_LEN_MAX);
        let len = len.ok_or(ArchiveError::TooLarge)?;
        memory::check(entry.size())?;
        let mut bytes = input::buffer(len)?;
        entry.read_exact(&mut bytes)?;
        Some(ItemContent::File(bytes))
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
