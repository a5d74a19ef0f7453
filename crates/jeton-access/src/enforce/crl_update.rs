//! Writes the CRL of a PKI to the places that servers read, for `jeton enforce` and for
//! `jeton crl install`. The caller decides the content.

use std::path::{Path, PathBuf};
use std::thread;

use jeton_core::failure::Failure;
use jeton_core::os::durable;
use jeton_core::x509::openssl::decimal_serial;
use jeton_core::x509::{Certificate, Crl, PkiSerial};

use super::crl_readers::CrlReaders;
use super::paths::kept_path;
use super::shared_file::{ATTEMPTS, ReplaceError, STABLE_AFTER, SharedFile};
use super::{crl_access, root_files};
use crate::enforce::crl_file::KEPT_HEADER;
use crate::enforce::crl_file::replacement::with_crl;

/// Gives the file at `path` the content that `edit` makes of its present content, and lets those of
/// the servers in `server_files` read it that name it. Returns `false` if nothing had to change.
///
/// `edit` returns `None` to wait for another program, and runs again if another writer has come
/// first. The enforcement loop writes jeton's CRL to the same file, and waits only a second for the
/// lock.
pub(super) fn update_file(
    path: &Path,
    server_files: &[PathBuf],
    mut edit: impl FnMut(&[u8]) -> Result<Option<Vec<u8>>, Failure>,
) -> Result<bool, Failure> {
    let readers = CrlReaders::find(server_files, path);
    let _lock = root_files::lock(path);
    let mut file = SharedFile::new(path.to_owned());
    file.readers = readers.accounts();
    file.is_mounted_elsewhere = readers.have_file_mounted();
    for _ in 0..ATTEMPTS {
        let reading = file.read().map_err(|error| root_files::failure("read", path, &error))?;
        if let Some(content) = edit(&reading.bytes)? {
            if content == reading.bytes && file.readers.can_read(path) {
                return Ok(false);
            }
            match file.replace(&reading, &content, &mut || ()) {
                Ok(()) => return Ok(true),
                Err(ReplaceError::Changed | ReplaceError::OpenForWriting(_)) => {}
                Err(ReplaceError::Unreadable) => return Err(crl_access::unwritable(path)),
                Err(ReplaceError::Io(error)) => {
                    return Err(root_files::failure("write", path, &error));
                }
            }
        }
        thread::sleep(STABLE_AFTER);
    }
    let cause = format!("{} is incomplete, or another program is writing it", path.display());
    Err(Failure::say(cause, "let that program finish, and try again"))
}

/// Puts `crl` in place of all CRLs of `ca` in jeton's copy of the file at `path`. An administrator has
/// agreed to drop their revocations, so `jeton status` must not report them as lost.
pub(super) fn forget_earlier_crls(path: &Path, ca: &Certificate, crl: &Crl) -> Result<(), Failure> {
    let copy = kept_path(path);
    let _lock = root_files::lock(path);
    let kept = root_files::read(&copy)?;
    let Some(crls) = kept.strip_prefix(KEPT_HEADER.as_bytes()) else { return Ok(()) };
    let content = [KEPT_HEADER.as_bytes(), &with_crl(crls, ca, &crl.to_pem())].concat();
    durable::replace(&copy, 0o644, &content)
        .map_err(|error| root_files::failure("write", &copy, &error))
}

/// Returns the file that revokes `serial` in the directory of `crl-verify DIR dir`.
pub(super) fn serial_file(dir: &Path, serial: PkiSerial) -> PathBuf {
    dir.join(decimal_serial(serial.as_bytes()))
}

/// Writes a public file that has no other writer, such as a [`serial_file`].
pub(super) fn write_public(path: &Path, content: &[u8]) -> Result<(), Failure> {
    durable::update(path, 0o644, content)
        .map_err(|error| root_files::failure("write", path, &error))
}
