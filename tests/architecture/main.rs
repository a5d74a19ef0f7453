//! Rules that the compiler does not check: imports go down and form no circle, the core is pure,
//! files and functions are short, and no text puts a secret into a command's arguments.
//!
//! Each rule has a test that shows that it can fail.

#![allow(clippy::unwrap_used, clippy::indexing_slicing, reason = "a failing test panics")]
#![allow(clippy::wildcard_enum_match_arm, reason = "few of syn's many kinds of items matter")]

mod banned_calls;
mod imports;
mod layers;
mod purity;
mod readers;
mod sizes;
mod source;
mod texts;
