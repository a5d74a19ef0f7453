//! Table tests of the view.

mod devices;
mod office;
mod renewals;
mod sightings;
mod verdict;

pub(crate) use office::{Office, day, user};
