//! Key files, the choice of the key that signs, passphrases, and the protection of keys in memory.

pub mod core_dump;
pub mod file;
pub mod key_files;
pub mod passphrase;
pub mod signing_key;
