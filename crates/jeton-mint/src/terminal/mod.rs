//! Reads pasted links, and prints results.

pub mod labeled_lines;
pub mod output;
pub mod pasted;
pub mod qr;
