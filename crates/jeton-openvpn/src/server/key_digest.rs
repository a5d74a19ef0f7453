//! Compares keys of the control channel without keeping them. Pure.

use jeton_core::text::hex;
use sha2::{Digest as _, Sha256};

/// Returns a digest of the first key of OpenVPN in `text`, which is the same in a file and in an
/// inline block, whatever the comments, indentation and line ends. `None` if there is no such key.
pub fn key_digest(text: &str) -> Option<String> {
    let mut lines = text.lines().map(str::trim);
    let is_hex = lines.find(|line| line.starts_with("-----BEGIN OpenVPN "))?.contains("Static");
    let mut hash = Sha256::new_with_prefix("jeton control channel key\n");
    for line in lines.filter(|line| !line.starts_with(['#', ';'])) {
        if line.starts_with("-----END OpenVPN ") {
            return Some(hex::lower(&hash.finalize()));
        }
        for byte in line.bytes().filter(|byte| !byte.is_ascii_whitespace()) {
            hash.update([if is_hex { byte.to_ascii_lowercase() } else { byte }]);
        }
    }
    None
}
