//! Table tests of the view.

mod devices;
mod invitations;
mod office;
mod one_user;
mod owners;
mod renewals;
mod sightings;
mod stalled_links;
mod successors;

pub(crate) use office::{Office, day, user};
