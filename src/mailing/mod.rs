//! The work of `jeton mint --mail`, apart from the sending, which is in the service crate's `mail`.
//! Nothing here prints.
//!
//! ```text
//! destinations  where the email of each order goes
//! known_links   what the service has recorded about the users of a run
//! plan          which addresses a run corrects, and which links it sends or names
//! records       carries out the corrections, and records each email
//! ```

pub(crate) mod destinations;
pub(crate) mod known_links;
pub(crate) mod plan;
pub(crate) mod records;
