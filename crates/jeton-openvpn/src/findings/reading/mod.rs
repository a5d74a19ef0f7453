//! Reads a VPN server: its files, its PKIs and its process.
//!
//! ```text
//! inspection         a server's configuration, with the public content of the files that it names
//! server_pki         the part of that about the PKIs which the server trusts
//! pki_inspection     what it records of each such PKI
//! missing_rows       the revocations that a new CRL of such a PKI would undo
//! dropped            the revocations that the server's CRL had, and has lost
//! outdated_index     the certificates which show that such a PKI is an old copy
//! running, tmp_dir   the server's process, and the room in its temporary directory
//! unnamed            the running servers that trust the same CA, and that no setting names
//! user_files         what the files of users in `client-config-dir` do
//! server_names       the names that mean something to the servers
//! published          what root writes for a node that may not read those files
//! duty               which publisher makes the timed checks
//! loading            chooses between the files and what root has published
//! access_files       whose the fingerprints are, and how easy-rsa revokes: only root can read that
//! ```

pub(super) mod access_files;
pub(super) mod dropped;
mod duty;
pub(super) mod inspection;
pub(super) mod loading;
pub(super) mod missing_rows;
mod outdated_index;
pub(super) mod pki_inspection;
pub(super) mod published;
pub(super) mod running;
pub(super) mod server_names;
pub(super) mod server_pki;
mod tmp_dir;
pub(super) mod unnamed;
pub(super) mod user_files;
