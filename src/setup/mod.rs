//! `jeton setup`: from a VPN server to a link that works, and back.
//!
//! Every run observes the machine, decides what it should look like, shows the difference, and applies
//! it. A first run is the case in which nothing exists yet, and the next run finishes an interrupted one.
//!
//! A rule about what a machine should look like belongs here. Finding a VPN server and creating a first
//! node are in `init`, editing a server's files is in `server_edit`, and asking is in `setup_run`.
//!
//! ```text
//! observe  reads the `request`, the files, the ports and the other surroundings
//! decide   chooses the route of the links, and what to offer. It is a pure function
//! plan     the difference between the machine and the decision, with the `changes` to jeton's files
//! apply    makes these changes, and checks the result
//! ca       replaces and retires jeton's CA; `certificate_choice` says if there is such a CA
//! exports  copies the profiles of an appliance, for a machine without a VPN server
//! undo     takes it all back, and says what stays
//!
//! ledger_query  what `plan` and `undo` ask of the ledger
//! ```

mod apply;
mod ca;
mod certificate_choice;
pub(crate) mod changes;
mod decide;
mod exports;
mod ledger_query;
pub(crate) mod observe;
pub(crate) mod plan;
pub(crate) mod request;
#[cfg(test)]
pub(crate) mod tests;
mod undo;

pub(crate) use certificate_choice::CertificateChoice;
pub(crate) use decide::address::url_at;
pub(crate) use decide::{OfferOptionsGiven, PlanChoice};
pub(crate) use exports::{ExportPlan, ExportRequest};
pub(crate) use observe::surroundings::{RealSurroundings, Surroundings};
pub(crate) use plan::SetupPlan;
pub(crate) use plan::option_settings::parse_organization;
pub(crate) use request::{AcmeOptions, SetupRequest};
pub(crate) use undo::UndoPlan;
