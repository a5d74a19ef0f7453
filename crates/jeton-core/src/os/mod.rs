//! What jeton needs of the operating system: the wall clock, randomness, processors and files.

#[cfg(feature = "server")]
pub(crate) mod account;
#[cfg(feature = "raft")]
pub(crate) mod acl;
pub mod clock;
pub(crate) mod copies;
pub mod disk_fault;
pub(crate) mod durable;
#[cfg(feature = "raft")]
pub mod file_access;
pub(crate) mod file_version;
pub mod input;
#[cfg(feature = "server")]
pub(crate) mod local_socket;
pub(crate) mod platform;
#[cfg(feature = "server")]
pub(crate) mod processors;
#[cfg(feature = "raft")]
pub mod random;
#[cfg(feature = "server")]
mod staged_file;
