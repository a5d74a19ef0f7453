//! A temporary copy of an input that is too long for the memory.

use std::io::{self, Read, Seek as _, Write};

use aes::Aes256;
use ctr::Ctr128BE;
use ctr::cipher::{KeyIvInit as _, StreamCipher as _, StreamCipherSeek as _};
use tempfile::SpooledTempFile;

use crate::os::random;

/// The most bytes that are kept in memory. More are in a temporary file without a name.
const IN_MEMORY_MAX: usize = 4 * 1024 * 1024;

/// Bytes that are written once, and then read any number of times.
///
/// A table can hold links and passwords, and a disk keeps the blocks of a removed file. So the bytes
/// are encrypted, with a key that only this value has.
pub(super) struct Spool {
    file: SpooledTempFile,
    cipher: Ctr128BE<Aes256>,
}

impl Spool {
    pub(super) fn new() -> io::Result<Self> {
        let key = random::bytes().map_err(io::Error::other)?;
        let cipher = Ctr128BE::new(&key.into(), &[0; 16].into());
        Ok(Self { file: SpooledTempFile::new(IN_MEMORY_MAX), cipher })
    }

    /// Goes to the first byte, to read from there.
    pub(super) fn rewind(&mut self) -> io::Result<()> {
        self.cipher.seek(0_u64);
        self.file.rewind()
    }
}

impl Write for Spool {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let mut encrypted = bytes.to_vec();
        self.cipher.apply_keystream(&mut encrypted);
        self.file.write_all(&encrypted).map(|()| bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.file.flush()
    }
}

impl Read for Spool {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let len = self.file.read(buffer)?;
        self.cipher.apply_keystream(buffer.split_at_mut(len).0);
        Ok(len)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &str = "alice,https://vpn.example.com/t/secret";

    fn spool() -> Spool {
        let mut spool = Spool::new().unwrap();
        spool.file.roll().unwrap();
        TEXT.as_bytes().chunks(7).for_each(|part| spool.write_all(part).unwrap());
        spool
    }

    #[test]
    fn can_be_read_twice() {
        let mut spool = spool();
        for _ in 0..2 {
            spool.rewind().unwrap();
            assert_eq!(io::read_to_string(&mut spool).unwrap(), TEXT);
        }
    }

    #[test]
    fn encrypts_each_file_with_another_key() {
        let [one, other] = [spool(), spool()].map(|Spool { mut file, .. }| {
            let mut stored = [0; TEXT.len()];
            file.rewind().and_then(|()| file.read_exact(&mut stored)).unwrap();
            stored
        });
        assert!(!String::from_utf8_lossy(&one).contains("secret"));
        assert_ne!(one, other);
    }
}
