//! Table tests of the view.

mod devices;
mod invitations;
mod one_user;
mod owners;
mod renewals;
mod sightings;
mod stalled_links;
mod successors;

use super::test_support::{Office, day, user};
