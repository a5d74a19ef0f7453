//! Shows the claims of a token, and whether its signature is valid.

use clap::ValueEnum;
use jeton_core::failure::Failure;
use jeton_core::keyring::Keyring;
use jeton_core::token::{
    Claims, KeyId, Purpose, TimeError, UnixSeconds, UntrustedToken, VerifyError, verify,
};
use serde_json::{Value, json};

use crate::terminal::labeled_lines::Facts;
use crate::time::{Moment, local_time};

/// The formats of `inspect` and `ledger hash`.
#[derive(Clone, Copy, Debug, Eq, PartialEq, ValueEnum)]
pub enum InspectFormat {
    /// Labeled lines for people
    Text,
    /// One JSON object
    Json,
}

/// Everything that can be learned about a token offline.
pub struct Inspection {
    key_id: KeyId,
    claims: Claims,
    signature: Signature,
    now: UnixSeconds,
    /// When the link stops working; `None` if the service refuses it.
    ends_at: Option<UnixSeconds>,
}

/// What is known about the signature of a token.
enum Signature {
    Holds,
    Fails(VerifyError),
    NotChecked,
}

impl Inspection {
    /// Parses `token`, and checks its signature unless `keys` is empty.
    pub fn new(token: &str, keys: &Keyring, now: UnixSeconds) -> Result<Self, VerifyError> {
        let untrusted = UntrustedToken::parse(token)?;
        let claims = untrusted.untrusted_claims().map_err(VerifyError::Claims)?;
        let signature = if keys.is_empty() {
            Signature::NotChecked
        } else {
            verify(token, keys).map_or_else(Signature::Fails, |_| Signature::Holds)
        };
        let ends_at = Some(claims.expires_at());
        Ok(Self { key_id: untrusted.untrusted_key_id(), claims, signature, now, ends_at })
    }

    /// Returns the claims, which are only as trustworthy as the signature.
    pub const fn claims(&self) -> &Claims {
        &self.claims
    }

    /// Takes the service's word for when the link stops working, or `None` if it is refused.
    pub const fn set_end(&mut self, ends_at: Option<UnixSeconds>) {
        self.ends_at = ends_at;
    }

    /// Fails if the signature was checked and is not valid.
    pub fn conclude(self) -> Result<(), Failure> {
        match self.signature {
            Signature::Fails(error) => Err(error.into()),
            Signature::Holds | Signature::NotChecked => Ok(()),
        }
    }

    /// Returns the labeled lines for people.
    pub fn facts(&self) -> Facts {
        let mut facts = Facts::default();
        facts.add("id", self.claims.nonce.to_string());
        facts.add("batch", self.claims.nonce.batch().to_string());
        facts.add("key", self.key_id.to_string());
        facts.add("signature", self.signature.in_words());
        facts.add("user", self.claims.user.to_string());
        match self.claims.purpose {
            Purpose::Profile(kind) => facts.add("kind", kind.as_str()),
            Purpose::Admin(role) => facts.add("role", format!("{role} (no profile)")),
        }
        facts.add("uses", self.claims.uses.to_string());
        if let Some(network) = self.claims.network {
            facts.add("network", network.to_string());
        }
        facts.add("issued", local_time::both(self.claims.issued_at));
        facts.add("expires", local_time::both(self.claims.expires_at()));
        facts.add("now", self.validity());
        facts
    }

    /// Returns the JSON object. `node` is the service's answer, or `null` if it was not asked.
    pub fn json(&self, node: &Value) -> Value {
        let (kind, role) = match self.claims.purpose {
            Purpose::Profile(kind) => (Some(kind.as_str()), None),
            Purpose::Admin(role) => (None, Some(role.to_string())),
        };
        json!({
            "id": self.claims.nonce.to_string(),
            "batch": self.claims.nonce.batch().to_string(),
            "key_id": self.key_id.to_string(),
            "signature": self.signature.as_str(),
            "user": self.claims.user,
            "profile_type": kind,
            "role": role,
            "uses": self.claims.uses.count(),
            "network": self.claims.network.map(|network| network.to_string()),
            "issued_at": self.claims.issued_at.to_string(),
            "expires_at": self.claims.expires_at().to_string(),
            "valid_now": self.claims.validate_time(self.now).is_ok(),
            "node": node,
        })
    }

    fn validity(&self) -> String {
        match self.claims.validate_time(self.now) {
            Ok(()) => match self.ends_at {
                Some(at) => format!("valid, expires {}", Moment::end(at, self.now).relative),
                None => "refused by the service".to_owned(),
            },
            Err(TimeError::Expired(at)) => {
                format!("expired {}", Moment::end(at, self.now).relative)
            }
            Err(TimeError::NotYet(at)) => {
                format!("not yet valid, begins {}", Moment::beginning(at, self.now).relative)
            }
        }
    }
}

impl Signature {
    const fn in_words(&self) -> &'static str {
        match self {
            Self::Holds => "valid",
            Self::NotChecked => "not checked",
            Self::Fails(VerifyError::UnknownKey(_)) => "not checked: no trusted key has this id",
            Self::Fails(VerifyError::KeyPurpose { .. }) => "by a key for another purpose",
            Self::Fails(_) => "NOT VALID",
        }
    }

    /// Returns the value in JSON.
    const fn as_str(&self) -> &'static str {
        match self {
            Self::Holds => "holds",
            Self::NotChecked => "not checked",
            Self::Fails(VerifyError::UnknownKey(_)) => "by no trusted key",
            Self::Fails(VerifyError::KeyPurpose { .. }) => "by a key for another purpose",
            Self::Fails(_) => "DOES NOT HOLD",
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::samples::{mint, order};

    use super::*;

    const ISSUED_AT: UnixSeconds = UnixSeconds::new(1_795_435_200);

    fn inspection(signature: Signature, now: UnixSeconds) -> Inspection {
        let minted = mint(&[order("alice")], ISSUED_AT.get());
        Inspection {
            key_id: minted[0].token.id().key_id,
            claims: minted[0].claims.clone(),
            signature,
            now,
            ends_at: Some(minted[0].claims.expires_at()),
        }
    }

    fn plain(inspection: &Inspection) -> String {
        anstream::adapter::strip_str(&inspection.facts().to_text()).to_string()
    }

    #[test]
    fn shows_the_claims() {
        let text = plain(&inspection(Signature::Holds, ISSUED_AT));
        for line in [
            "id         AQEBAQICAgICAgICAgICAg",
            "batch      01010101",
            "signature  valid",
            "user       alice",
            "kind       user-locked",
            "uses       1",
            "now        valid, expires in 1 hour",
        ] {
            assert!(text.lines().any(|found| found == line), "{line} in {text}");
        }
    }

    #[test]
    fn shows_validity_and_signature_separately() {
        let late = inspection(Signature::NotChecked, ISSUED_AT.plus(3_600));
        assert!(plain(&late).contains("signature  not checked"));
        assert!(
            plain(&late).contains("now        expired less than a minute ago"),
            "{}",
            plain(&late)
        );
        assert_eq!(late.json(&Value::Null)["valid_now"], false);
        let early = inspection(Signature::Fails(VerifyError::Signature), ISSUED_AT.minus(120));
        assert!(plain(&early).contains("signature  NOT VALID"));
        assert!(plain(&early).contains("now        not yet valid, begins in 1 minute"));
        assert_eq!(early.json(&Value::Null)["signature"], "DOES NOT HOLD");
    }
}
