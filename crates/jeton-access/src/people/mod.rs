//! Users and their devices: one view of them, what it is built from, and how they can connect.
//!
//! [`People::new`] joins the ledger, the index of the installer's PKI and the connections that the
//! VPN servers report. Lists, pages, findings and metrics about users all read this view. Only
//! `sources` and `connections` do I/O.
//!
//! The view is built anew for each question. `index` holds no facts and only says where to look, so a
//! stale entry is harmless, and downloads do not pay for it.
//!
//! ```text
//! sources          collects the evidence, for the running service
//! connections      who is connected to the VPN servers
//! evidence         what the view is built from
//! index            finds the evidence about a few users, for a view of only them
//! older            the certificates that jeton did not issue, and their owners
//! retired_ca       which of them are from a CA that the servers no longer trust
//! build            builds the view
//! sightings        when a user or a device was last connected
//! connected        the addresses and the traffic of a user's connections
//! invitation       who was given a link and has not used it
//! successors       which device replaces which
//! person, device   the rows of the view
//! view             the view, and the search for a user or a device
//! known_users      the rows for the resolver of names
//! to_api           the rows as JSON
//! findings         devices that expire or are outdated, and users who are revoked only in the PKI
//! assignment       the plan of `jeton device assign`
//! owner_questions  which assignments need consent
//! binding          why an account at the sign-in provider cannot have a name
//! renewal          the plan of `jeton device renew`
//! staff, keeping   compare the users with a staff list, and with the patterns of `--keep`
//! ending           the plan of every command that ends or limits access
//! name_rules       whether a renewal keeps the VPN servers' rules for a common name
//! ```

pub mod address_correction;
pub mod assignment;
pub mod binding;
mod build;
mod connected;
pub mod connections;
mod device;
pub mod earlier_links;
pub mod ending;
mod evidence;
pub mod findings;
mod index;
pub mod invitation;
pub mod keeping;
mod known_users;
pub mod name_rules;
mod old_root;
mod older;
pub mod owner_changes;
mod owner_questions;
mod person;
pub mod renewal;
mod retired_ca;
mod sightings;
pub mod sources;
pub mod staff;
mod stalled_links;
pub(crate) mod stand_in;
mod successors;
#[cfg(any(test, feature = "test-support"))]
#[allow(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    clippy::new_without_default,
    reason = "only tests use it"
)]
#[cfg_attr(not(test), expect(dead_code, reason = "only this crate's tests need the rest"))]
pub mod test_support;
#[cfg(test)]
mod tests;
mod to_api;
mod view;

pub use device::{Device, Sighting, Successor};
pub(crate) use evidence::{ClientNames, Evidence};
pub use evidence::{ViewOf, ViewScope};
pub use older::with_owners;
pub(crate) use older::{OlderCertificate, OlderCertificates, OlderPlace};
pub(crate) use person::must_be_out;
pub use person::{Person, UserLink};
pub use sightings::download_last_seen;
pub use successors::count_unassigned;
pub use view::{People, PeopleError};
