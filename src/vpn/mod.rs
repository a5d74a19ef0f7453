//! The VPN server, as jeton sees it: the files that jeton writes for it, and those that it reads.
//!
//! [`gate_rules`] and [`gate_crl`] each keep a `gate_file` current, and [`GateFaults`] collects why
//! they cannot. [`gate`] decides by the rules. [`status`] reads which downloads are connected.

pub(crate) mod findings;
pub(crate) mod gate;
pub(crate) mod gate_crl;
mod gate_faults;
mod gate_file;
pub(crate) mod gate_rules;
pub(crate) mod server;
pub(crate) mod status;

pub(crate) use gate_faults::GateFaults;
