//! The certificates that jeton makes or gets.
//!
//! [`ca`] is jeton's CA, and [`issuing`] decides when it signs the certificate of a device, and at
//! which node. [`acme`] gets and renews the certificate of the links.

pub mod acme;
pub mod ca;
pub mod issuing;
