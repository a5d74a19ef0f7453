//! The checks of one profile with one server.
//!
//! ```text
//! transport          address, port, protocol, device, framing
//! negotiation        ciphers, TLS, groups, the key of the control channel
//! trust, crls        the chains in both directions, their dates, and their CRLs
//! next_roots         whether profiles survive a move of the server to its other PKI
//! login              passwords, and rules for a common name
//! user_rules         whether a new certificate keeps the rules of a name
//! ```

mod crls;
pub(super) mod login;
pub(super) mod negotiation;
pub(super) mod next_roots;
pub(super) mod transport;
pub(super) mod trust;
pub(super) mod user_rules;
