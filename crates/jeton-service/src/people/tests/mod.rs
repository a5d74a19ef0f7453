//! Table tests of the view.

mod devices;
mod office;
mod sightings;

pub(crate) use office::{Office, day, user};
