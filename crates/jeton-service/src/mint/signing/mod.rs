//! Private keys for signing tokens: lists their files, chooses one and decrypts it.
//!
//! [`key_files`] lists the files of [`jeton_core::keyring`], [`signing_key`] chooses the key that signs,
//! and [`passphrase`] reads its passphrase.

pub mod key_files;
pub mod signing_key;
