//! The fields of a client certificate: serial, name, validity, usage.
//!
//! Its signature is not checked here, because the VPN server checks it.

use std::path::Path;

use ed25519_dalek::SigningKey;

use super::ProfileError;
use super::serial::Serial;
use crate::token::{UnixSeconds, UserName};
use crate::x509::pem::{self, Pem};
use crate::x509::{self, CLIENT_AUTH, name};

/// The fields of a certificate that decide whether its profile is delivered.
#[derive(Debug)]
pub(super) struct Certificate {
    pub(super) serial: Serial,
    /// The subject's common name, if it has exactly one.
    common_name: Option<String>,
    not_before: UnixSeconds,
    /// The first moment at which it is no longer valid.
    pub(super) not_after: UnixSeconds,
    pub(super) is_for_clients: bool,
    /// Whether it names no other CA as its issuer.
    pub(super) is_root: bool,
    /// As its algorithm encodes it.
    pub(super) public_key: Vec<u8>,
    /// Its SHA-256 as `openssl x509 -fingerprint` prints it: upper-case hex, with colons.
    pub(super) fingerprint: String,
}

impl Certificate {
    /// Reads the first certificate in `text`, the content of `path`. The user's own certificate
    /// precedes the certificates of intermediate CAs.
    ///
    /// # Errors
    ///
    /// [`ProfileError::NoPem`] if there is no certificate, [`ProfileError::Certificate`] if it is
    /// damaged.
    pub(super) fn first_in(text: &str, path: &Path) -> Result<Self, ProfileError> {
        let first = pem::blocks(text).into_iter().find(|pem| pem.label == "CERTIFICATE");
        let first = first
            .ok_or_else(|| ProfileError::NoPem { path: path.to_owned(), what: "certificate" })?;
        let Some(Ok(parsed)) = x509::Certificate::parse_pem(first.text.as_bytes()).next() else {
            return Err(ProfileError::Certificate { path: path.to_owned() });
        };

        Ok(Self {
            serial: Serial::from_bytes(parsed.serial()),
            common_name: name::only_common_name(parsed.subject()),
            not_before: parsed.not_before(),
            not_after: parsed.not_after(),
            is_for_clients: parsed.has_purpose(CLIENT_AUTH) != Some(false),
            is_root: parsed.is_self_issued(),
            public_key: parsed.public_key_bytes().to_vec(),
            fingerprint: parsed.fingerprint(),
        })
    }

    /// Returns `true` if its common name is `user` and it is for clients: an extended key usage, if
    /// present, includes client authentication.
    pub(super) fn belongs_to(&self, user: &UserName) -> bool {
        self.is_for_clients && self.common_name.as_deref() == Some(user.as_str())
    }

    /// Returns its common name if it is for clients.
    pub(super) fn client_name(&self) -> Option<&str> {
        self.common_name.as_deref().filter(|_| self.is_for_clients)
    }

    /// Returns `false` if the private key in `text` belongs to another certificate. A key that is
    /// encrypted or of an unknown form passes.
    pub(super) fn may_be_of(&self, text: &str) -> bool {
        let keys = pem::blocks(text);
        let key = keys.iter().find(|pem| pem.is_private_key() && !pem.is_encrypted());
        let Some(key) = key.and_then(Pem::decode) else { return true };

        // Ed25519: the key ends with its seed, or with the public key (RFC 5958 and 8410).
        if let Ok(public) = <&[u8; 32]>::try_from(self.public_key.as_slice())
            && let Some(last) = key.last_chunk()
        {
            let derived = SigningKey::from_bytes(last).verifying_key();
            return last == public || derived.as_bytes() == public;
        }

        // RSA and EC keys contain the public key, whose first bytes differ for RSA (RFC 8017,
        // appendix A.1). An EC key may lack it (RFC 5915), and is then much shorter.
        let public = self.public_key.get(4..).unwrap_or_default();
        let is_complete = key.len() > public.len() * 3 / 2;
        !is_complete || key.windows(public.len().max(1)).any(|part| part == public)
    }

    /// Returns `true` if it names `user` as Access Server does, too: `alice_AUTOLOGIN`.
    pub(super) fn names(&self, user: &UserName) -> bool {
        self.user_name() == Some(user.as_str())
    }

    /// Returns the common name without Access Server's suffix.
    pub(super) fn user_name(&self) -> Option<&str> {
        let name = self.common_name.as_deref()?;
        Some(name.strip_suffix("_AUTOLOGIN").unwrap_or(name))
    }

    /// Validates `not_before <= now < not_after`.
    ///
    /// # Errors
    ///
    /// [`ProfileError::CertificateNotYetValid`] before the window,
    /// [`ProfileError::CertificateExpired`] after it.
    pub(super) fn validate_time(
        &self,
        user: &UserName,
        now: UnixSeconds,
    ) -> Result<(), ProfileError> {
        let user = user.clone();
        if now < self.not_before {
            return Err(ProfileError::CertificateNotYetValid { user, from: self.not_before });
        }
        if now >= self.not_after {
            return Err(ProfileError::CertificateExpired { user, at: self.not_after });
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;

    const ALICE: &str = include_str!("../../../../tests/data/pki/issued/alice.crt");
    const SERVER: &str = include_str!("../../../../tests/data/pki/issued/server.crt");

    fn read(text: &str) -> Certificate {
        Certificate::first_in(text, Path::new("x.crt")).unwrap()
    }

    fn user(name: &str) -> UserName {
        UserName::new(name).unwrap()
    }

    #[test]
    fn reads_an_easy_rsa_certificate_below_its_text_dump() {
        let alice = read(ALICE);
        assert!(ALICE.starts_with("Certificate:"));
        assert!(alice.belongs_to(&user("alice")));
        assert!(!alice.belongs_to(&user("bob")));
        assert!(!read(SERVER).belongs_to(&user("server")), "it is a server certificate");
    }

    #[test]
    fn the_validity_window_includes_not_before_and_excludes_not_after() {
        let alice = read(ALICE);
        let validate = |now| alice.validate_time(&user("alice"), now);
        assert_matches!(validate(alice.not_before.minus(1)),
            Err(ProfileError::CertificateNotYetValid { from, .. }) if from == alice.not_before);
        assert!(validate(alice.not_before).is_ok());
        assert!(validate(alice.not_after.minus(1)).is_ok());
        assert_matches!(validate(alice.not_after),
            Err(ProfileError::CertificateExpired { at, .. }) if at == alice.not_after);
    }

    #[test]
    fn tells_its_own_key_from_others() {
        let own = include_str!("../../../../tests/data/unsafe-test-alice.key");
        assert!(read(ALICE).may_be_of(own));
        assert!(!read(SERVER).may_be_of(own));
        assert!(read(SERVER).may_be_of("no key"));
    }

    #[test]
    fn rejects_text_without_an_intact_certificate() {
        let path = Path::new("x.crt");
        let cut = ALICE.replace("-----END", "-----CUT");
        for text in ["", "hello", &cut] {
            assert_matches!(Certificate::first_in(text, path), Err(ProfileError::NoPem { .. }));
        }
        let damaged = "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n";
        assert_matches!(
            Certificate::first_in(damaged, path),
            Err(ProfileError::Certificate { .. })
        );
    }
}
