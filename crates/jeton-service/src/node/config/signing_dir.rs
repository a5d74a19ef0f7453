//! The directory of the private keys, and what to do on a machine without one.

use std::path::Path;

use jeton_core::failure::Failure;
use jeton_core::token::KeyPurpose;

use super::Keys;

impl Keys {
    /// Returns the directory where private keys are created and retired.
    pub fn signing_dir(&self) -> Result<&Path, Failure> {
        let hint = "set `signing` in [keys], on machines that mint and nowhere else";
        self.signing.as_deref().ok_or_else(|| no_dir(hint))
    }

    /// Returns the directory of the private keys, to sign with a key for `purpose`.
    pub fn dir_to_sign_with(&self, purpose: KeyPurpose) -> Result<&Path, Failure> {
        self.signing.as_deref().ok_or_else(|| no_dir(&no_key_here(purpose)))
    }
}

fn no_dir(hint: &str) -> Failure {
    Failure::say("`keys.signing` is not set: there are no private keys on this machine", hint)
}

/// Returns the hint for a machine without private keys, such as a node that joined a cluster.
fn no_key_here(purpose: KeyPurpose) -> String {
    let instead = match purpose {
        KeyPurpose::Profile => {
            "mint on the machine that has the profile key; its links work at every node"
        }
        KeyPurpose::Admin => {
            "run this on a machine that has an admin key; a change applies to all nodes of a cluster"
        }
    };
    format!(
        "{instead}. To do it here, copy {purpose}-*.pem (mode 0600) from keys/signing there into a \
         directory (mode 0700), and set `signing` in [keys] to that directory"
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_hint_about_a_missing_key_depends_on_its_purpose() {
        let keys = Keys { trusted: "trusted".into(), signing: None };
        let hint = |purpose| keys.dir_to_sign_with(purpose).unwrap_err().hint().to_owned();
        let profile = hint(KeyPurpose::Profile);
        assert!(profile.contains("mint on the machine") && profile.contains("profile-*.pem"));
        let admin = hint(KeyPurpose::Admin);
        assert!(admin.contains("copy admin-*.pem"), "{admin}");
    }
}
