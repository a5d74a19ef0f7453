//! The calls of the core that differ between systems.
//!
//! Only Unix has modes. Elsewhere, jeton cannot tell or set who can read a file, so `keyring`
//! opens no key file there: a program passes the text of its keys instead.

#[cfg(not(unix))]
pub(crate) use other::{create_dir, last_change, open_options, owner_and_mode};
#[cfg(unix)]
pub(crate) use unix::{create_dir, last_change, open_options, owner_and_mode};

#[cfg(unix)]
mod unix {
    use std::fs::{DirBuilder, File, Metadata, OpenOptions};
    use std::io;
    use std::os::unix::fs::{DirBuilderExt as _, MetadataExt as _, OpenOptionsExt as _};
    use std::path::Path;

    /// Creates a directory with `mode`.
    pub(crate) fn create_dir(dir: &Path, mode: u32) -> io::Result<()> {
        DirBuilder::new().mode(mode).create(dir)
    }

    /// Returns options that give a new file `mode`.
    pub(crate) fn open_options(mode: u32) -> io::Result<OpenOptions> {
        Ok(File::options().mode(mode).clone())
    }

    pub(crate) fn owner_and_mode(file: &Metadata) -> io::Result<(u32, u32)> {
        Ok((file.uid(), file.mode()))
    }

    /// Returns what changes when a file is written or replaced: its inode, and the second and
    /// nanosecond of its last change, which cannot be set.
    pub(crate) fn last_change(file: &Metadata) -> (u64, i64, i64) {
        (file.ino(), file.ctime(), file.ctime_nsec())
    }
}

#[cfg(not(unix))]
mod other {
    use std::fs::{Metadata, OpenOptions};
    use std::io;
    use std::path::Path;
    use std::time::UNIX_EPOCH;

    fn no_modes<T>() -> io::Result<T> {
        let why = "jeton cannot tell who has access to a file on this system";
        Err(io::Error::new(io::ErrorKind::Unsupported, why))
    }

    pub(crate) fn create_dir(_dir: &Path, _mode: u32) -> io::Result<()> {
        no_modes()
    }

    /// Returns options with which a new file inherits the permissions of its directory.
    pub(crate) fn open_options(_mode: u32) -> io::Result<OpenOptions> {
        Ok(OpenOptions::new())
    }

    pub(crate) fn owner_and_mode(_file: &Metadata) -> io::Result<(u32, u32)> {
        no_modes()
    }

    /// Returns the time of the last write.
    pub(crate) fn last_change(file: &Metadata) -> (u64, i64, i64) {
        let written = file.modified().ok().and_then(|at| at.duration_since(UNIX_EPOCH).ok());
        let written = written.unwrap_or_default();
        (0, written.as_secs().cast_signed(), written.subsec_nanos().into())
    }
}
