//! Text for people: translations, names and sizes in words, and spreadsheet cells.

pub mod cell;
pub mod humanize;
pub mod share;
