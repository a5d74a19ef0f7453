//! Text and images for people: translations, times in words, QR codes and spreadsheet cells.

pub mod cell;
pub mod humanize;
pub mod share;

pub use jeton_mint::qr;
