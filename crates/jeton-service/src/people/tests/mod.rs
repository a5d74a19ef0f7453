//! Table tests of the view.

mod devices;
mod office;
mod renewals;
mod sightings;

pub(crate) use office::{Office, day, user};
