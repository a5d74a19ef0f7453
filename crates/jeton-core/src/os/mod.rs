//! What jeton needs of the operating system: the wall clock, randomness, processors, addresses and files.

#[cfg(feature = "program")]
pub mod account;
#[cfg(feature = "system")]
pub mod acl;
#[cfg(feature = "system")]
pub mod address;
pub mod clock;
pub mod copies;
pub mod disk_fault;
pub mod durable;
#[cfg(feature = "system")]
pub mod file_access;
pub mod file_version;
pub mod input;
#[cfg(feature = "program")]
pub mod local_socket;
pub(crate) mod platform;
#[cfg(feature = "mint")]
pub mod processors;
#[cfg(feature = "random")]
pub mod random;
#[cfg(feature = "program")]
mod staged_file;
