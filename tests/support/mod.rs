//! What the tests of the binary share.

pub(crate) mod footprint;
pub(crate) mod process;
