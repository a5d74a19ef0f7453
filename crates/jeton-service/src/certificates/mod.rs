//! The certificate of the links, which [`acme`] gets and renews.

pub mod acme;
