//! Replaces a CA that the VPN servers refuse, and revokes former CAs that they still accept.

pub(crate) mod former_ca;
pub(crate) mod new_ca;
