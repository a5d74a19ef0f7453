//! One view of users and their devices. Pure.
//!
//! [`People::new`] joins the ledger, the index of the installer's PKI and the connections that the
//! VPN servers report. Lists, pages, findings and metrics about users all read this view.
//!
//! ```text
//! evidence         what the view is built from
//! build            builds the view
//! names            which users a name may mean
//! sightings        when a user or a device was last connected
//! person, device   the rows of the view
//! view             the view, and the search for a user or a device
//! to_api           the rows as JSON
//! binding          why an account at the sign-in provider cannot have a name
//! renewal, staff   the plans of `jeton device renew` and `jeton user sync`
//! ```

pub(crate) mod binding;
mod build;
mod device;
mod evidence;
pub(crate) mod names;
mod person;
pub(crate) mod renewal;
mod sightings;
pub(crate) mod staff;
#[cfg(test)]
pub(crate) mod tests;
mod to_api;
mod view;

pub(crate) use device::{Device, Sighting};
pub(crate) use evidence::{ClientNames, Evidence, PkiClient, PkiIndex, ViewScope};
pub(crate) use person::Person;
pub(crate) use sightings::download_last_seen;
pub(crate) use view::{People, PeopleError};
