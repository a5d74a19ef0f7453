//! The work of `jeton mint --mail`, `device renew` and `staff`: what they mint, record and send, in
//! which order. The emails themselves are in the service crate's `mail`, and nothing here prints.
//!
//! ```text
//! destinations     where the email of each order goes
//! known_links      what the service has recorded about the users of a run
//! plan             which addresses a run corrects, and which links it sends or names
//! records          carries out the corrections, and records each email
//! run              sends the emails
//! renewals         mints renewal links, and hands them out or emails them
//! invitations      mints and emails the links of the staff job
//! run_records      records each of those first, and revokes one that reaches no one
//! ```

pub(crate) mod destinations;
pub(crate) mod invitations;
pub(crate) mod known_links;
pub(crate) mod notices;
pub(crate) mod plan;
pub(crate) mod records;
pub(crate) mod renewals;
pub(crate) mod run;
mod run_records;
