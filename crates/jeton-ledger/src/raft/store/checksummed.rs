//! The format of small files in the ledger's directory: a first line that names the content, and a
//! checksum.
//!
//! ```text
//! file = first line | crc32 u32, little-endian, of the rest | postcard of a value
//! ```

use jeton_core::text::format_version::NewerFormat;
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::error::OpenError;
use crate::log::Disk;
use crate::raft::types::EncodingError;

/// Rejects the file `name` if its format is newer than that of `first_line`. Other faults are left to
/// its reader.
pub(super) fn check_format(
    disk: &dyn Disk,
    name: &str,
    first_line: &[u8],
) -> Result<(), OpenError> {
    let start = disk.read(name, first_line.len()).unwrap_or_default();
    NewerFormat::check(first_line, start).map_err(|newer| OpenError::Newer(disk.path(name), newer))
}

/// Encodes a file that begins with `first_line`.
///
/// # Errors
///
/// Any of postcard.
pub(crate) fn encode(first_line: &[u8], value: &impl Serialize) -> Result<Vec<u8>, EncodingError> {
    let body = postcard::to_vec(value)?;
    let crc = crc32fast::hash(&body).to_le_bytes();
    Ok([first_line, &crc, &body].concat())
}

/// Decodes such a file. Returns `None` if it is damaged or begins with another line.
pub(crate) fn decode<T: DeserializeOwned>(first_line: &[u8], bytes: &[u8]) -> Option<T> {
    let (crc, body) = bytes.strip_prefix(first_line)?.split_first_chunk()?;
    if crc32fast::hash(body) != u32::from_le_bytes(*crc) {
        return None;
    }
    postcard::from_bytes(body).ok()
}
