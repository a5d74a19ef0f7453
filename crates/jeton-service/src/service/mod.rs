//! The running service: its state, its rules, and its background work. It knows no HTTP.
//!
//! [`Service`] is in `state`. Each other file adds the answers to one kind of question.
//!
//! ```text
//! questions
//!   people, roster        the view of users, and the profiles that each can have
//!   lists                 pages of the lists of links and devices
//!   ways_in               blocks, their verdicts, and the net under them
//!   revocation_matches    what a revocation covers
//!   overview              the problems, and the state of the service on one screen
//!   node_facts            the state of this node
//!   membership, loss      the state of all nodes, and what a restore has lost
//!   readings              the values of the metrics
//! background work
//!   last_day              acts on a last day of access
//!   user_certificates     counts the certificates of users that expire soon
//! ```

mod error;
mod last_day;
mod lists;
mod loss;
mod membership;
mod node_facts;
mod overview;
mod people;
mod readings;
mod revocation_matches;
mod roster;
mod state;
mod user_certificates;
pub mod ways_in;

pub(crate) use error::ServiceError;
pub use state::{ServedCertificate, Service};
pub(crate) use ways_in::sources::AccessSettings;
