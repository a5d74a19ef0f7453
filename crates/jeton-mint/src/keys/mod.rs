//! Key files, their passphrases, and the protection of keys in memory.

pub mod core_dump;
pub mod file;
pub mod passphrase;
