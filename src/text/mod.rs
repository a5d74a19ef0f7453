//! Forms of text: safe to print, percent-encoded, and as a QR code.

#[cfg(feature = "server")]
pub(crate) mod cell;
pub mod format_version;
#[cfg(feature = "server")]
pub(crate) mod percent;
pub mod plain_text;
#[cfg(feature = "server")]
pub mod qr;
