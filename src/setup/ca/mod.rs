//! Replaces a CA that the VPN servers refuse, and revokes former CAs that they still accept.
//!
//! This decides when `jeton setup` needs another CA. `init/authority` creates it, and `server_edit`
//! makes the servers trust it.

pub(crate) mod former_ca;
pub(crate) mod new_ca;
