//! The default ports of the web, on which an ACME server validates a host.
//! Source: RFC 8555 and RFC 8737. Pure.

pub(crate) const HTTP: u16 = 80;
pub(crate) const HTTPS: u16 = 443;
