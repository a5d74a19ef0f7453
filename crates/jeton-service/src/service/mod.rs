//! The running service: its state, its rules, and its background work. It knows no HTTP.
//!
//! [`Service`] is in `state`. Each other file adds the answers to one kind of question.
//!
//! ```text
//! questions
//!   people, roster        the view of users, and the profiles that each can have
//!   lists                 pages of the lists of links and devices
//!   revocation_matches    what a revocation covers
//!   health                the one list of problems
//!   overview              the state of the service on one screen
//!   node_facts            the state of this node
//!   membership, loss      the state of all nodes, and the keys that a restore needs
//!   other_nodes           questions to and from the other nodes
//!   readings              the values of the metrics
//! changes
//!   link_records          records links, and lets only one run renew a device
//!   reloads               passes on the reload requests of local commands
//! background work
//!   backups               keeps daily backups of the ledger
//!   invitations           notes expired invitations before their links are forgotten
//!   node_comparison       compares keys and files with those of the other nodes
//!   user_certificates     counts the certificates of users that expire soon
//! ```

mod backups;
pub(crate) mod health;
mod invitations;
mod jobs;
pub(crate) mod link_records;
mod lists;
mod loss;
mod membership;
mod node_comparison;
mod node_facts;
mod other_nodes;
mod overview;
mod people;
mod readings;
mod reloads;
mod revocation_matches;
mod roster;
mod state;
mod user_certificates;
mod voters;

pub use health::links::PublicEndpoint;
pub(crate) use health::survey::SurveyFor;
pub use health::{CertificateState, raise_outage, server_not_running};
pub(crate) use jeton_access::error::ServiceError;
pub use state::{ServedCertificate, Service};
