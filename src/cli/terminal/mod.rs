//! The output of commands.
//!
//! Commands write to stdout and stderr through [`output`]. [`table`], [`labeled_lines`] and [`qr`] render
//! results, [`mod@format`] has the output formats, [`progress`] shows progress bars, and
//! [`question`] asks.

pub(crate) mod format;
pub(crate) mod output;
pub(crate) mod progress;
pub(crate) mod question;
pub(crate) mod table;

pub(crate) use jeton_mint::terminal::{labeled_lines, qr};
