//! Rules that the compiler does not check: within a crate, imports go down and form no circle; pure
//! files stay pure; files are short; and no text puts a secret into a command's arguments.
//!
//! Each rule has a test that shows that it can fail.
#![allow(clippy::indexing_slicing, reason = "a failing test panics")]
#![allow(clippy::wildcard_enum_match_arm, reason = "few of syn's many kinds of items matter")]

mod banned_calls;
mod imports;
mod layers;
mod purity;
mod sizes;
mod source;
mod texts;
