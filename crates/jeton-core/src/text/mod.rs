//! Forms of text: as editors save it, safe to print, for a shell, percent-encoded, and as a QR code.

#[cfg(feature = "server")]
pub(crate) mod cell;
pub mod encoding;
pub mod file_name;
pub mod format_version;
pub(crate) mod hex;
pub mod mail_address;
#[cfg(feature = "server")]
pub(crate) mod percent;
pub mod plain_text;
#[cfg(feature = "server")]
pub mod qr;
pub mod shell;
