//! Every decision about access. All files here are pure.
//!
//! ```text
//! the evidence
//!   facts          what each server admits, and what a user holds
//!   files          those facts together with the users and the ledger
//!   roots          which certificates are under a root that no server trusts any more
//!   servers        what the running servers have confirmed, and which of them are stopped
//!   owners         who owns a tunnel
//!   survey         all tunnels with their owners, and which of them to close
//!   revoked_tunnels  the tunnels that revoked devices have got while a CRL was missing
//!   intrusions     the connections that blocked users have made
//!   lost_devices   the devices that connect although the ledger has lost them
//!   members        which other nodes may have a VPN server
//! the reasons
//!   doubt, wording what jeton could not check, and the sentences for it
//!   command_lines  how those sentences write a command
//!   reasons        why a subject is not out
//!   judge, remedy  the reasons that follow from the files, and the commands that remove them
//!   appliance      the same for a server from which jeton has only exported profiles
//!   older          the doubts about older certificates, and their owners
//!   unlisted       what a revocation may miss while the ledger is not whole
//!   cases          all reasons that one node finds for a subject
//! the results
//!   verdict        `out`, `unchecked` or `open`
//!   node_verdict   one verdict from those of several nodes
//!   steps          the commands of a verdict that the pages offer as buttons
//!   problems       the same reasons as problems, for `jeton status`
//!   due            the last days, the PKI revocations and the checks that are due
//! ```

mod appliance;
pub(crate) mod cases;
pub(crate) mod command_lines;
pub(crate) mod doubt;
pub(super) mod due;
pub(super) mod facts;
pub(super) mod files;
pub(super) mod intrusions;
mod judge;
pub(super) mod lost_devices;
pub(super) mod members;
pub(super) mod node_verdict;
mod older;
pub(crate) mod owners;
pub(crate) mod problems;
pub(super) mod reasons;
mod remedy;
pub(super) mod revoked_tunnels;
mod roots;
pub(super) mod servers;
mod steps;
pub(crate) mod survey;
#[cfg(test)]
mod tests;
pub(super) mod unlisted;
pub(super) mod verdict;
mod wording;
