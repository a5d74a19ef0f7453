//! What the listeners share: the HTTP server, certificates, and the limits on connections and rates.

pub(crate) mod connection_limit;
pub mod http_server;
pub mod https_client;
pub mod listener;
pub(crate) mod rate_limit;
pub mod tls;
pub mod trusted_roots;
pub mod visit;
pub(crate) mod web_security;

#[doc(hidden)]
pub use http_server::fuzzing;
