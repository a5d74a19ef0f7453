//! Makes revocations take effect at a VPN server.
//!
//! One loop fetches the desired state from a [`StateSource`], applies it to an
//! [`EnforcementTarget`], and reports the result. The commands differ only in source and target:
//!
//! | front | source | target |
//! |---|---|---|
//! | `jeton enforce` | a node's admin listener | [`Enforcer`] |
//! | the node, for `[openvpn]` | the node's coordinator | [`Enforcer`] |
//! | the node, for `[gate]` | the node's coordinator | [`CrlWriter`], [`RulesWriter`] |
//! | `jeton crl follow` | a node's public listener, or a file | [`CrlWriter`] |
//! | `jeton gate follow` | the admin API | [`RulesWriter`] |
//!
//! ```text
//! control_loop     the loop, and the traits of its source and its target
//! enforcer         one server: writes its files, then disconnects revoked devices
//! crl_writer       the file of `crl-verify`
//! crl_file         the content that this file gets
//! crl_readers      the servers that read that file, and the CAs that they trust
//! crl_access       making that file readable for those servers
//! crl_update       writing a PKI's CRL to that file, for `pki` and `crl_install`
//! crl_install      `jeton crl install`: the servers that get an administrator's CRL
//! shared_file      replacing a file that other programs write, too
//! open_writer      finding a process that has a file open for writing
//! rules_writer     the file of the gate's rules
//! gate             decides by those rules, when OpenVPN asks about a key
//! tunnels          which clients to disconnect
//! watch            the server's configuration, and whether the running server has read it
//! revoking_lines   whether the running server has its `crl-verify` and gate lines
//! server_identity  what tells one run of a server from the next
//! prober           a second loop, which confirms revocations by a handshake
//! probe_leftovers  ending the handshakes that a probe leaves unfinished
//! progress         what is remembered of a server across restarts
//! old_progress     renaming progress files that have their former names
//! paths            where jeton's own files are
//! pki              revoking in the installer's PKI, beside the loop
//! root_files       reading and locking files as root
//! ```
//!
//! All of these block. [`coordinator`] is the other side, in the node, and is asynchronous.

mod control_loop;
pub mod coordinator;
mod crl_access;
mod crl_file;
mod crl_install;
mod crl_readers;
mod crl_update;
mod crl_writer;
mod enforcer;
pub mod gate;
mod old_progress;
mod open_writer;
mod paths;
pub mod pki;
mod probe_leftovers;
mod prober;
mod progress;
mod revoking_lines;
mod root_files;
mod rules_writer;
mod server_identity;
mod shared_file;
#[cfg(test)]
mod tests;
mod tunnels;
mod watch;

pub use control_loop::{
    EnforcementLoop, EnforcementSettings, EnforcementTarget, ReportDelivery, StateSource,
};
pub use crl_access::ClosedCrl;
pub use crl_install::{CrlInstallation, InstalledCrl};
pub use crl_writer::CrlWriter;
pub use enforcer::{Enforcer, instance_names};
pub use open_writer::OpenWriter;
pub use paths::kept_path;
pub use prober::{ProbeSource, Prober};
pub use progress::{progress_files, stored_checkpoint};
pub use root_files::open_untrusted;
pub use rules_writer::RulesWriter;
