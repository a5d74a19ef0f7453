//! The secret of `cluster.secret_file`, and the proofs that a node knows it.
//!
//! A proof is an HMAC of the TLS connection's channel binding. The secret therefore never travels,
//! and a proof is useless on any other connection.

use std::path::Path;
use std::{fmt, io};

use aws_lc_rs::hmac;
use jeton_core::failure::Failure;
use jeton_core::os::input;
use jeton_core::text::shell;
use rustls::ConnectionCommon;
use serde::{Deserialize, Serialize};
use thiserror::Error;

/// The minimum length of a secret in bytes. Anyone who poses as a peer receives a proof, and can test
/// guesses against it offline.
const SECRET_LEN_MIN: usize = 32;

/// The maximum number of secrets in the file, and of proofs that a node checks.
const SECRETS_MAX: usize = 8;

/// The maximum size of the file in bytes.
const FILE_LEN_MAX: usize = 8 * 1024;

/// The command that prints a new secret.
const NEW_SECRET: &str = "openssl rand -hex 32";

/// The secrets that this node accepts. During a rotation, there are several.
pub struct SharedSecrets(Vec<hmac::Key>);

/// A value that only the two ends of one TLS connection share.
#[derive(Clone, Copy)]
pub(super) struct ChannelBinding(pub(super) [u8; 32]);

/// Shows that the sender knows a secret.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub(super) struct SecretProof(Vec<u8>);

/// Why the text of a secret file is refused. No variant contains a part of the text.
#[derive(Debug, Eq, Error, PartialEq)]
pub(super) enum SecretFileError {
    #[error("is empty")]
    Empty,
    #[error("has a secret of fewer than {SECRET_LEN_MIN} characters in line {0}")]
    Short(usize),
    #[error("has a space in line {0}, but may contain only secrets, one per line")]
    Prose(usize),
    #[error("has more than {SECRETS_MAX} secrets")]
    TooMany,
}

impl SharedSecrets {
    /// Reads the secrets in the file at `path`, one per line.
    pub fn read(path: &Path) -> Result<Self, Failure> {
        const SAME_FILE: &str = "give all nodes the same `cluster.secret_file`";
        let text = input::secret(path, FILE_LEN_MAX).map_err(|error| {
            let hint = if error.kind() == io::ErrorKind::NotFound {
                let create =
                    format!("(umask 077 && set -C && {NEW_SECRET} > {})", shell::path(path));
                format!("{SAME_FILE}. To create the first one: `{create}`")
            } else {
                format!("{SAME_FILE}, and let jeton's user read it")
            };
            Failure::cannot("read", path, &hint)(error)
        })?;
        Self::parse(&text).map_err(|error| {
            let hint = format!("correct it, and {SAME_FILE}. `{NEW_SECRET}` prints a new secret");
            Failure::say(format!("{} {error}", path.display()), hint)
        })
    }

    pub(super) fn parse(text: &str) -> Result<Self, SecretFileError> {
        let mut keys = Vec::new();
        for (number, line) in (1..).zip(text.lines().map(str::trim)) {
            // A comment or a PEM header must never count as a secret, because anyone can guess it.
            if line.is_empty() || line.starts_with('#') {
                continue;
            }
            if line.contains(char::is_whitespace) {
                return Err(SecretFileError::Prose(number));
            }
            if line.len() < SECRET_LEN_MIN {
                return Err(SecretFileError::Short(number));
            }
            keys.push(hmac::Key::new(hmac::HMAC_SHA256, line.as_bytes()));
        }
        match keys.len() {
            0 => Err(SecretFileError::Empty),
            1..=SECRETS_MAX => Ok(Self(keys)),
            _ => Err(SecretFileError::TooMany),
        }
    }

    /// Returns the caller's proof for each secret, so that one secret in common is enough.
    pub(super) fn caller_proofs(&self, binding: ChannelBinding) -> Vec<SecretProof> {
        self.0.iter().map(|key| SecretProof::new(key, &binding.for_caller())).collect()
    }

    /// Returns the listener's proof if one of the caller's `proofs` is valid.
    pub(super) fn counter_proof(
        &self,
        proofs: &[SecretProof],
        binding: ChannelBinding,
    ) -> Option<SecretProof> {
        let mut proofs = proofs.iter().take(SECRETS_MAX);
        let key = proofs.find_map(|proof| self.key_of(proof, &binding.for_caller()))?;
        Some(SecretProof::new(key, &binding.for_listener()))
    }

    /// Returns `true` if the listener's `proof` is valid.
    pub(super) fn accepts_listener(&self, proof: &SecretProof, binding: ChannelBinding) -> bool {
        self.key_of(proof, &binding.for_listener()).is_some()
    }

    fn key_of(&self, proof: &SecretProof, message: &[u8]) -> Option<&hmac::Key> {
        self.0.iter().find(|key| hmac::verify(key, message, &proof.0).is_ok())
    }
}

impl fmt::Debug for SharedSecrets {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("SharedSecrets")
    }
}

impl SecretProof {
    fn new(key: &hmac::Key, message: &[u8]) -> Self {
        Self(hmac::sign(key, message).as_ref().to_vec())
    }
}

impl ChannelBinding {
    /// Returns the binding of a connection whose handshake is complete. Source: RFC 9266, section 2.
    pub(super) fn of<Side>(connection: &ConnectionCommon<Side>) -> Result<Self, rustls::Error> {
        connection.export_keying_material([0; 32], b"EXPORTER-Channel-Binding", None).map(Self)
    }

    /// Returns the message that the caller authenticates. It differs from the listener's, so that a
    /// listener cannot simply return the caller's proof.
    fn for_caller(self) -> Vec<u8> {
        [b"jeton greeting 1 caller".as_slice(), &self.0].concat()
    }

    fn for_listener(self) -> Vec<u8> {
        [b"jeton greeting 1 listener".as_slice(), &self.0].concat()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const BINDING: ChannelBinding = ChannelBinding([1; 32]);

    /// Returns a secret for each letter.
    fn secrets(letters: &str) -> SharedSecrets {
        let lines = letters.chars().map(|letter| letter.to_string().repeat(32) + "\n");
        SharedSecrets::parse(&lines.collect::<String>()).unwrap()
    }

    #[test]
    fn two_nodes_accept_each_other_if_they_have_a_secret_in_common() {
        for (caller, listener, expected) in
            [("a", "a", true), ("ba", "a", true), ("a", "ba", true), ("ab", "cd", false)]
        {
            let (caller, listener) = (secrets(caller), secrets(listener));
            let answer = listener.counter_proof(&caller.caller_proofs(BINDING), BINDING);
            let accepted = answer.map(|proof| caller.accepts_listener(&proof, BINDING));
            assert_eq!(accepted, expected.then_some(true));
        }
    }

    #[test]
    fn a_proof_can_be_neither_relayed_nor_reflected() {
        let (node, other_connection) = (secrets("a"), ChannelBinding([2; 32]));
        let proofs = node.caller_proofs(BINDING);
        let answer = node.counter_proof(&proofs, BINDING).unwrap();
        assert!(node.counter_proof(&proofs, other_connection).is_none());
        assert!(!node.accepts_listener(&answer, other_connection));
        assert!(!node.accepts_listener(&proofs[0], BINDING));
        assert!(node.counter_proof(&[answer, SecretProof(Vec::new())], BINDING).is_none());
    }

    #[test]
    fn the_hint_creates_a_missing_file_and_never_overwrites_one() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("the secret");
        let create = command_in_hint(&path);
        assert!(succeeds(&create) && SharedSecrets::read(&path).is_ok());

        std::fs::write(&path, "short").unwrap();
        assert!(succeeds(&command_in_hint(&path)) && !succeeds(&create));
        assert_eq!(std::fs::read_to_string(&path).unwrap(), "short");
    }

    fn command_in_hint(path: &Path) -> String {
        SharedSecrets::read(path).unwrap_err().hint().rsplit('`').nth(1).unwrap().to_owned()
    }

    fn succeeds(command: &str) -> bool {
        std::process::Command::new("sh").args(["-c", command]).output().unwrap().status.success()
    }

    #[test]
    fn only_long_lines_without_spaces_are_secrets() {
        let secret = "a".repeat(32);
        for (text, expected) in [
            (format!("\r\n {secret} \r\n#{secret}"), Ok(1)),
            (format!("{secret}\n").repeat(8), Ok(8)),
            (format!("{secret}\n").repeat(9), Err(SecretFileError::TooMany)),
            (format!("{secret}\n{}", &secret[1..]), Err(SecretFileError::Short(2))),
            ("-----BEGIN OpenVPN Static key V1-----".to_owned(), Err(SecretFileError::Prose(1))),
            ("\n".to_owned(), Err(SecretFileError::Empty)),
        ] {
            assert_eq!(SharedSecrets::parse(&text).map(|all| all.0.len()), expected, "{text}");
        }
    }
}
