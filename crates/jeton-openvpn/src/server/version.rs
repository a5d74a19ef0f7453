//! Finds the OpenVPN binary, and recognizes one that is too old for jeton.
//!
//! The version comes from the text in the binary. Root must not run the program of a container, and a
//! server need not have a management socket.

use std::collections::BTreeMap;
use std::env;
use std::fs::File;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use jeton_core::os::input;
use memchr::memmem;

/// Older versions read only the first CRL of a file.
const VERSION_MIN: [u32; 3] = [2, 4, 9];

/// Maximum size of a binary in bytes. Debian's has about 1 MB.
const BINARY_MAX: usize = 64 << 20;

/// Maximum distance in bytes from the start of the title to the name of the TLS library.
const TITLE_MAX: usize = 200;

/// Where `openvpn` is, although only root's `PATH` may have it.
const PLACES: [&str; 3] = ["/usr/local/sbin", "/usr/sbin", "/sbin"];

/// The device, the inode and the `ctime` of a file.
type BinaryId = (u64, u64, i64, i64);

/// Returns the path of `openvpn`, if it is installed.
pub fn openvpn_program() -> Option<PathBuf> {
    let path = env::var_os("PATH").unwrap_or_default();
    let places = env::split_paths(&path).chain(PLACES.map(PathBuf::from));
    places
        .filter(|dir| dir.is_absolute())
        .map(|dir| dir.join("openvpn"))
        .find(|file| file.is_file())
}

/// Returns the version of the OpenVPN binary at `path`, if it is known to be too old.
pub(crate) fn old_version(path: &Path) -> Option<String> {
    static KNOWN: Mutex<BTreeMap<BinaryId, Option<String>>> = Mutex::new(BTreeMap::new());
    let file = File::open(path).ok()?;
    let data = file.metadata().ok()?;
    let id = (data.dev(), data.ino(), data.ctime(), data.ctime_nsec());

    let mut known = KNOWN.lock().unwrap_or_else(PoisonError::into_inner);
    let read = || old_version_in(&input::opened(&file, BINARY_MAX).ok()?);
    known.entry(id).or_insert_with(read).clone()
}

/// Reads a title such as `OpenVPN 2.4.7 x86_64-pc-linux-gnu [SSL (OpenSSL)]`.
fn old_version_in(binary: &[u8]) -> Option<String> {
    let end = memmem::find(binary, b" [SSL (")?;
    let before = String::from_utf8_lossy(binary.get(end.saturating_sub(TITLE_MAX)..end)?);
    let version = before.rsplit_once("OpenVPN ")?.1.split(' ').next()?;

    // A suffix such as `_rc1` or `_git` may follow the numbers.
    let parts = version.split(['_', '-']).next()?.split('.');
    let mut numbers = [0; 3];
    for (number, part) in numbers.iter_mut().zip(parts) {
        *number = part.parse().ok()?;
    }
    (numbers < VERSION_MIN).then(|| numbers.map(|number| number.to_string()).join("."))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reports_only_a_title_with_a_version_before_2_4_9() {
        let dir = tempfile::tempdir().unwrap();
        for (title, expected) in [
            ("OpenVPN 2.4.8 x86_64-pc-linux-gnu [SSL (OpenSSL)] [LZO]", Some("2.4.8")),
            ("OpenVPN 2.3.18 [git:release/2.3] arm [SSL (PolarSSL)]", Some("2.3.18")),
            ("OpenVPN 2.4_rc1 x86_64 [SSL (OpenSSL)]", Some("2.4.0")),
            ("OpenVPN 2.4.9 x86_64 [SSL (OpenSSL)]", None),
            ("OpenVPN 2.4.12 x86_64 [SSL (OpenSSL)]", None),
            ("OpenVPN 2.7_git x86_64 [SSL (mbed TLS)]", None),
            ("OpenVPN next x86_64 [SSL (OpenSSL)]", None),
            ("", None),
        ] {
            // All files stay until the end, so that none gets the inode of another.
            let file = tempfile::NamedTempFile::new_in(&dir).unwrap().keep().unwrap().1;
            std::fs::write(&file, format!("\0starting with OpenVPN 2.1, use\0{title}\0")).unwrap();
            assert_eq!(old_version(&file).as_deref(), expected, "{title}");
        }
    }
}
