//! Replaces a file that belongs to the administrator, and that other programs write, too.
//!
//! These programs take no lock. So the file is replaced only if no visible process has it open for
//! writing, and if it has not changed since it was read. The replaced file stays open here: what an
//! invisible process still writes to it can then be recovered.

use std::collections::VecDeque;
use std::fs::{File, Metadata};
use std::io::{self, ErrorKind, Seek as _, Write as _};
use std::os::fd::AsRawFd as _;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::time::Duration;

use jeton_core::os::durable::{self, StagedFile};
use jeton_core::os::file_version::FileVersion;
use jeton_core::os::input;
use rustix::fs::{CWD, Mode, OFlags, RenameFlags, renameat_with};
use rustix::io::Errno;

use super::crl_access::{self, ServerAccounts};
use super::open_writer::OpenWriter;
use super::root_files;

/// How long the file must stay unchanged before it is replaced. Installers of OpenVPN run `rm`,
/// `cp` and `chown` on it.
pub(super) const STABLE_AFTER: Duration = Duration::from_millis(100);

/// How often the file may change during an update before the update fails.
pub(super) const ATTEMPTS: usize = 10;

/// How many replaced files stay open.
const REPLACED_MAX: usize = 8;

/// The mode of a new file. OpenVPN reads it after it has given up its privileges.
const NEW_MODE: u32 = 0o644;

/// A file that other programs write, too.
#[derive(Debug)]
pub(super) struct SharedFile {
    path: PathBuf,
    /// The file that was last seen at `path`. Its owner, mode and ACL outlive an `rm`.
    last_seen: Option<File>,
    /// The files that were replaced, each with its metadata when it was last read.
    replaced: VecDeque<(File, Metadata)>,
    /// The process that held the file open at the last attempt.
    writer: Option<OpenWriter>,
    /// Whether a container has this very file mounted, and so would not see a file that replaces it.
    pub(super) is_mounted_elsewhere: bool,
    /// The accounts that must be able to read whatever is written.
    pub(super) readers: ServerAccounts,
}

/// A file as it was read.
pub(super) struct FileReading {
    /// Empty if the file was missing.
    pub(super) bytes: Vec<u8>,
    /// `None` if the file was missing.
    pub(super) metadata: Option<Metadata>,
    version: Option<FileVersion>,
}

/// Why a file was not replaced.
#[derive(Debug)]
pub(super) enum ReplaceError {
    /// It has changed since it was read.
    Changed,
    /// The process with this id has it open for writing.
    OpenForWriting(u32),
    /// A server could not read the new file.
    Unreadable,
    Io(io::Error),
}

impl From<io::Error> for ReplaceError {
    fn from(error: io::Error) -> Self {
        Self::Io(error)
    }
}

impl SharedFile {
    pub(super) fn new(path: PathBuf) -> Self {
        Self {
            path,
            last_seen: None,
            replaced: VecDeque::new(),
            writer: None,
            is_mounted_elsewhere: false,
            readers: ServerAccounts::default(),
        }
    }

    pub(super) fn path(&self) -> &Path {
        &self.path
    }

    pub(super) fn read(&mut self) -> io::Result<FileReading> {
        let version = FileVersion::read(&self.path);
        let file = match input::open_regular(&self.path) {
            Ok(file) => file,
            Err(error) if error.kind() == ErrorKind::NotFound => {
                return Ok(FileReading { bytes: Vec::new(), metadata: None, version: None });
            }
            Err(error) => return Err(error),
        };

        let metadata = Some(file.metadata()?);
        let bytes = input::opened(&file, input::LIST_MAX)?.to_vec();
        self.last_seen = Some(file);
        Ok(FileReading { bytes, metadata, version })
    }

    /// Returns the content of each replaced file that was written to since the last call.
    pub(super) fn take_late_writes(&mut self) -> Vec<Vec<u8>> {
        let mut contents = Vec::new();
        for (file, seen) in &mut self.replaced {
            // The file has no name any more. Through this path, a write to it wakes the thread.
            FileVersion::read(Path::new(&format!("/proc/self/fd/{}", file.as_raw_fd())));
            let Ok(current) = file.metadata() else { continue };
            if current.len() == seen.len() && current.modified().ok() == seen.modified().ok() {
                continue;
            }
            *seen = current;
            if let Ok(bytes) = file.rewind().and_then(|()| input::opened(file, input::LIST_MAX)) {
                contents.push(bytes.to_vec());
            }
        }
        contents
    }

    /// Fails if another process has the file of `reading` open for writing.
    pub(super) fn check_no_writer(&mut self, reading: &FileReading) -> Result<(), ReplaceError> {
        let Some(file) = &reading.metadata else { return Ok(()) };
        if !self.writer.as_ref().is_some_and(|writer| writer.has_open(&self.path, file)) {
            self.writer = OpenWriter::find(&self.path, file);
        }
        match &self.writer {
            Some(writer) => Err(ReplaceError::OpenForWriting(writer.pid)),
            None => Ok(()),
        }
    }

    /// Gives the file `content`, if it is still as in the last `reading` after a `pause`. The file
    /// keeps its owner, mode, ACL and hard links, except that public content becomes readable for
    /// the servers.
    pub(super) fn replace(
        &mut self,
        reading: &FileReading,
        content: &[u8],
        pause: &mut dyn FnMut(),
    ) -> Result<(), ReplaceError> {
        let staged = match &self.last_seen {
            Some(old) => durable::write_beside_like(&self.path, old, content)?,
            None => durable::write_beside(&self.path, NEW_MODE, content)?,
        };
        if !self.readers.can_read(&staged) && crl_access::is_public(content) {
            crl_access::let_everyone_read(&own_file(&staged, content)?)?;
        }
        if !self.readers.can_read(&staged) {
            return Err(ReplaceError::Unreadable);
        }
        pause();
        self.install(staged, reading, content)
    }

    fn install(
        &mut self,
        staged: StagedFile,
        reading: &FileReading,
        content: &[u8],
    ) -> Result<(), ReplaceError> {
        let Some(old) = &reading.metadata else { return self.create_from(&staged) };
        make_change_visible(&input::open_regular(&staged)?, old)?;

        self.check_no_writer(reading)?;
        if FileVersion::read(&self.path) != reading.version {
            return Err(ReplaceError::Changed);
        }

        // In the directory of another user, a hard link could lead to any file.
        let keeps_inode = match old.nlink() {
            0 | 1 => self.is_mounted_elsewhere,
            _ => root_files::is_in_trusted_directory(&self.path),
        };
        if keeps_inode {
            return self.overwrite(staged, old, content);
        }
        match durable::rename(&staged, &self.path) {
            Ok(()) => Ok(self.watch_replaced(old)?),
            // The file is a mount point, as after `docker run --volume FILE:FILE`.
            Err(error) if error.kind() == ErrorKind::ResourceBusy => {
                self.overwrite(staged, old, content)
            }
            Err(error) => Err(error.into()),
        }
    }

    /// Renames `staged` to the missing file, unless another program has created it meanwhile.
    fn create_from(&self, staged: &Path) -> Result<(), ReplaceError> {
        match renameat_with(CWD, staged, CWD, &self.path, RenameFlags::NOREPLACE) {
            Ok(()) => Ok(durable::sync_name(&self.path)?),
            Err(error) if error == Errno::EXIST || self.path.exists() => Err(ReplaceError::Changed),
            // Some file systems, such as NFS, lack the flag.
            Err(_) => Ok(durable::rename(staged, &self.path)?),
        }
    }

    /// Writes `content` into the `old` file itself. Removing `staged` frees the room for it.
    fn overwrite(
        &self,
        staged: StagedFile,
        old: &Metadata,
        content: &[u8],
    ) -> Result<(), ReplaceError> {
        if !self.readers.can_read(&self.path) {
            return Err(ReplaceError::Unreadable);
        }
        let flags = OFlags::WRONLY | OFlags::NOFOLLOW | OFlags::NONBLOCK | OFlags::CLOEXEC;
        let opened = rustix::fs::open(&self.path, flags, Mode::empty()).map_err(io::Error::from)?;
        let mut file = File::from(opened);
        if file.metadata()?.ino() != old.ino() {
            return Err(ReplaceError::Changed);
        }

        drop(staged);
        file.write_all(content)?;
        let len = file.stream_position()?;
        file.set_len(len)?;
        make_change_visible(&file, old)?;
        Ok(file.sync_all()?)
    }

    fn watch_replaced(&mut self, metadata: &Metadata) -> io::Result<()> {
        if let Some(file) = &self.last_seen {
            self.replaced.push_front((file.try_clone()?, metadata.clone()));
            self.replaced.truncate(REPLACED_MAX);
        }
        Ok(())
    }
}

/// Opens the `staged` file. Fails unless it still has `content`: the owner of its directory can put
/// another file in its place.
fn own_file(staged: &Path, content: &[u8]) -> Result<File, ReplaceError> {
    let file = input::open_regular(staged)?;
    let is_own =
        file.metadata()?.nlink() == 1 && *input::opened(&file, input::LIST_MAX)? == content;
    if is_own { Ok(file) } else { Err(ReplaceError::Changed) }
}

/// OpenVPN reads the file again only if its length or its second differs (`tls_ctx_reload_crl`).
fn make_change_visible(file: &File, old: &Metadata) -> io::Result<()> {
    let new = file.metadata()?;
    if new.len() == old.len() && new.mtime() == old.mtime() {
        file.set_modified(new.modified()? - Duration::from_secs(60))?;
    }
    Ok(())
}
