//! Adds a public key to the trusted keys, and has the running service load it.

use std::path::Path;

use jeton_core::failure::Failure;
use jeton_core::keyring::{self, Keyring};
use jeton_core::token::{TrustedKey, TrustedKeys as _};
use jeton_net::peers::node_files::is_own_key;
use jeton_service::node::config::Config;

use crate::client::other_nodes;

const NEW_KEY_HINT: &str = "create another key with `jeton-mint keygen`; nothing was changed";

/// When the service accepts a newly trusted key.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum KeyAcceptance {
    /// The running service has confirmed that it loaded the key.
    Now,
    /// The service is not running.
    AtNextStart,
}

/// Trusts `key` on this machine. Rejects a key that the running service knows to be revoked.
pub(crate) fn trust(config: &Config, key: TrustedKey) -> Result<KeyAcceptance, Failure> {
    let id = key.key.id();
    let loaded = other_nodes::loaded_keys(config)?;
    if loaded.as_ref().is_some_and(|keys| keys.revoked.contains(&id)) {
        return Err(Failure::say(
            format!("key {id} is revoked, which cannot be undone"),
            NEW_KEY_HINT,
        ));
    }
    store(&config.keys.trusted, key)?;
    if loaded.is_none() {
        return Ok(KeyAcceptance::AtNextStart);
    }

    other_nodes::reload(config)?;
    match other_nodes::loaded_keys(config)? {
        None => Ok(KeyAcceptance::AtNextStart),
        Some(keys) if keys.trusted.contains(&key.key.sha256()) => Ok(KeyAcceptance::Now),
        Some(_) => Err(Failure::say(
            format!(
                "key {id} is in {}, but the service did not load it",
                config.keys.trusted.display()
            ),
            "find the cause with `jeton config check` or in the service's log, and run this again",
        )),
    }
}

/// Writes `key` into the directory of trusted keys, unless it is already there.
fn store(directory: &Path, key: TrustedKey) -> Result<(), Failure> {
    let id = key.key.id();
    let conflict = match Keyring::load(directory)?.find(id) {
        None => return Ok(keyring::trust(directory, key).map(drop)?),
        Some(known) if *known == key => return Ok(()),
        Some(known) if known.key == key.key => {
            format!(
                "key {id} is trusted for {} links, and a key has only one purpose",
                known.purpose
            )
        }
        Some(_) => format!("a different key with the id {id} is already trusted"),
    };
    Err(Failure::say(conflict, NEW_KEY_HINT))
}

/// Returns `true` if `jeton setup --join` has created the node of `config`.
pub(crate) fn is_joined(config: &Config) -> bool {
    let keys = Keyring::load(&config.keys.trusted);
    keys.is_ok_and(|keys| keys.iter().any(|(file, _)| is_own_key(file)))
}

#[cfg(test)]
mod tests {
    use jeton_core::token::{KeyPurpose, SigningKey};

    use super::*;

    #[test]
    fn storing_a_key_can_be_repeated_and_never_replaces_another() {
        // These two keys have the same ID.
        let [key, twin] = [69_265_u32, 86_678].map(|number| {
            let seed = number.to_be_bytes().repeat(8).try_into().unwrap();
            TrustedKey {
                purpose: KeyPurpose::Profile,
                key: *SigningKey::from_seed(&seed).verifying_key(),
            }
        });
        let root = tempfile::tempdir().unwrap();
        let directory = root.path().join("trusted");
        jeton_core::os::durable::create_dirs(&directory, 0o755).unwrap();
        store(&directory, key).unwrap();
        store(&directory, key).unwrap();

        for (other, reason) in [
            (twin, "a different key"),
            (TrustedKey { purpose: KeyPurpose::Admin, ..key }, "only one purpose"),
        ] {
            assert!(store(&directory, other).unwrap_err().reason().contains(reason), "{reason}");
        }
        let stored = Keyring::load(&directory).unwrap();
        assert_eq!(Vec::from_iter(stored.iter().map(|(_path, stored)| *stored)), [key]);
    }
}
