//! `jeton backup` and `jeton restore`: a whole machine in one archive.
//!
//! ```text
//! archive        the format, and its checks; `owners` maps users and groups by name
//! saving         which files belong in a backup, and where it is written
//! scheduled      the daily job, which also deletes old backups
//! collecting     reads those files, and follows their links
//! restoring      one run of `jeton restore`, which ends with `jeton setup`
//! plan           what a restore will change, and doing it; `changes` has the part about files
//! former_server  the VPN server that a move may leave running where jeton cannot see it
//! impact         what it will break; `preview` reads the machine as it will be afterwards
//! conflict       a server of the machine that has the port or the subnet of a restored one
//! summary        counts what was restored
//! certbot        keeps certbot's certificates renewable
//! memory         checks that a file fits in memory
//! merging        keeps the revocations that the machine already has
//! network        fits the restored servers to the machine's NAT rules and address
//! old_address    what still leads to the old machine: lines of the servers, and the profiles' host
//! placing        writes one file, and keeps the file that it replaces
//! services       stops and starts the units
//! ```
//!
//! Both commands run as root, so only files that the service cannot write decide which paths are
//! read and written. Inside the service's directories, they work as the service's user.

mod archive;
mod certbot;
mod changes;
mod collecting;
mod conflict;
pub(crate) mod former_server;
mod impact;
mod memory;
mod merging;
mod network;
mod old_address;
mod owners;
mod placing;
mod plan;
mod preview;
mod restoring;
mod saving;
pub(crate) mod scheduled;
pub(crate) mod services;
mod summary;
#[cfg(test)]
mod tests;

pub(crate) use plan::RestoreOptions;
pub(crate) use restoring::restore;
pub(crate) use saving::{MachineBackup, destination};
