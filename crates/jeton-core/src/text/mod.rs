//! Forms of text: as editors save it, safe to print, for a shell, and percent-encoded.

mod count;
pub mod encoding;
pub mod file_name;
pub mod format_version;
pub mod hex;
pub mod mail_address;
pub mod percent;
pub mod plain_fields;
pub mod plain_text;
pub mod shell;

pub use count::counted;
