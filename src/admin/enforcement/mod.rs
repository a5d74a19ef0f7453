//! The node's side of `jeton enforce`: what a VPN server has to refuse, and what it has confirmed.
//!
//! Reports go through the log, so every node has them, and a server that has once reported is
//! expected until an operator removes it. Its name there is `MACHINE/FILE`, where the machine is the
//! id of the node beside it, or the name in its credential.
//!
//! `orders` answers a writer, and `routes` does so over HTTP. `machines` has the credentials, and
//! `confirmation` says what is in effect. `matches` says what a revocation covers.

mod confirmation;
mod machines;
mod matches;
mod orders;
mod routes;

pub(super) use routes::{AtSocket, configure};
