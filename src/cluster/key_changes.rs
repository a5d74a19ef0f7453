//! Which keys for links a member begins and ceases to trust. Pure.
//!
//! Whoever has a trusted key can mint. So no node's word adds a key: the administrator names it.

use std::fmt;
use std::str::FromStr;

use jeton_core::failure::Failure;
use jeton_core::token::{KeyId, VerifyingKey};

/// How the administrator names a key: by its id, or by more digits of its SHA-256.
#[derive(Clone, Debug)]
pub(crate) struct KeyName(String);

impl KeyName {
    pub(crate) fn names(&self, key: &VerifyingKey) -> bool {
        key.sha256().starts_with(&self.0)
    }
}

impl FromStr for KeyName {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let is_hex = text.bytes().all(|byte| byte.is_ascii_hexdigit());
        if is_hex && (8..=64).contains(&text.len()) {
            Ok(Self(text.to_ascii_lowercase()))
        } else {
            Err("expected the id of a key, such as 3f2a9c01, or its SHA-256")
        }
    }
}

impl fmt::Display for KeyName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

/// The keys for links that this node and the others trust.
pub(super) struct KnownKeys {
    pub(super) own: Vec<VerifyingKey>,
    /// The keys whose private halves are on this machine.
    pub(super) made_here: Vec<KeyId>,
    /// Those of the node that this one follows, if there is one.
    pub(super) wanted: Option<Vec<VerifyingKey>>,
    /// Those of all other nodes, each once.
    pub(super) offered: Vec<VerifyingKey>,
}

#[derive(Debug, Default, Eq, PartialEq)]
pub(super) struct KeyChanges {
    pub(super) add: Vec<VerifyingKey>,
    pub(super) remove: Vec<VerifyingKey>,
    /// The followed node trusts them, but the administrator has not named them.
    pub(super) unconfirmed: Vec<VerifyingKey>,
    /// They were made here, and the followed node lacks them.
    pub(super) only_here: Vec<VerifyingKey>,
}

impl KnownKeys {
    /// Returns the changes if the administrator has confirmed the keys with `names`.
    pub(super) fn changes(&self, names: &[KeyName]) -> Result<KeyChanges, Failure> {
        let mut changes = KeyChanges::default();
        for name in names.iter().filter(|name| !self.own.iter().any(|key| name.names(key))) {
            let key = self.offered_as(name)?;
            if self.own.iter().chain(&changes.add).any(|own| own.id() == key.id() && *own != key) {
                let what = format!("this node trusts another key with the id {}", key.id());
                return Err(Failure::say(what, COMPARE));
            }
            if !changes.add.contains(&key) {
                changes.add.push(key);
            }
        }

        let Some(wanted) = &self.wanted else { return Ok(changes) };
        let is_lacking =
            |key: &&VerifyingKey| !self.own.contains(key) && !changes.add.contains(key);
        changes.unconfirmed = wanted.iter().filter(is_lacking).copied().collect();

        let is_named = |key: &VerifyingKey| names.iter().any(|name| name.names(key));
        for key in self.own.iter().filter(|key| !wanted.contains(key) && !is_named(key)) {
            if self.made_here.contains(&key.id()) {
                changes.only_here.push(*key);
            } else if changes.unconfirmed.is_empty() && !wanted.is_empty() {
                // Until its successor is trusted, this may be the only key.
                changes.remove.push(*key);
            }
        }
        Ok(changes)
    }

    fn offered_as(&self, name: &KeyName) -> Result<VerifyingKey, Failure> {
        let mut keys = self.offered.iter().filter(|key| name.names(key));
        match (keys.next(), keys.next()) {
            (Some(key), None) => Ok(*key),
            (None, _) => Err(Failure::say(
                format!("no node that answers trusts the key {name} for links"),
                "compare with `jeton key list` where the key was made, and reload jeton there",
            )),
            (Some(_), Some(_)) => Err(Failure::say(
                format!("the other nodes trust several keys that begin with {name}"),
                COMPARE,
            )),
        }
    }
}

const COMPARE: &str = "one of them may be forged: compare their SHA-256 with `jeton key list`";

#[cfg(test)]
mod tests {
    use jeton_core::token::SigningKey;

    use super::*;

    fn keys(seeds: &[u8]) -> Vec<VerifyingKey> {
        seeds.iter().map(|seed| *SigningKey::from_seed(&[*seed; 32]).verifying_key()).collect()
    }

    /// Returns the changes of a node that has made key 9. Some node offers each key from 1 to 4.
    fn changes(own: &[u8], wanted: Option<&[u8]>, named: &[u8]) -> Result<KeyChanges, Failure> {
        let known = KnownKeys {
            own: keys(own),
            made_here: keys(&[9]).iter().map(VerifyingKey::id).collect(),
            wanted: wanted.map(keys),
            offered: keys(&[1, 2, 3, 4]),
        };
        let names = keys(named).into_iter().map(|key| key.id().to_string().parse().unwrap());
        known.changes(&names.collect::<Vec<_>>())
    }

    #[test]
    fn adds_only_a_key_that_the_administrator_has_named() {
        let none = KeyChanges::default;
        let unconfirmed = KeyChanges { unconfirmed: keys(&[2]), ..none() };
        assert_eq!(changes(&[1], Some(&[1, 2]), &[]).unwrap(), unconfirmed);
        assert_eq!(changes(&[1], None, &[]).unwrap(), none());
        for wanted in [Some([1, 2].as_slice()), None] {
            let added = KeyChanges { add: keys(&[2]), ..none() };
            assert_eq!(changes(&[1], wanted, &[2, 2]).unwrap(), added);
        }
        assert_eq!(changes(&[1, 2], Some(&[1]), &[2]).unwrap(), none());
        let failure = changes(&[1], Some(&[1]), &[5]).unwrap_err();
        assert!(failure.reason().starts_with("no node that answers"), "{failure}");
    }

    #[test]
    fn removes_no_key_that_was_made_here_or_lacks_a_successor() {
        let none = KeyChanges::default;
        let expected = KeyChanges { remove: keys(&[3]), only_here: keys(&[9]), ..none() };
        assert_eq!(changes(&[1, 3, 9], Some(&[1]), &[]).unwrap(), expected);
        assert_eq!(changes(&[1], Some(&[2]), &[]).unwrap().remove, []);
        assert_eq!(changes(&[1], Some(&[]), &[]).unwrap().remove, []);
        assert_eq!(changes(&[1], Some(&[2]), &[2]).unwrap().remove, keys(&[1]));
    }

    #[test]
    fn a_name_must_be_the_start_of_exactly_one_offered_key() {
        let offered = keys(&[1, 2]);
        let known = KnownKeys { own: Vec::new(), made_here: Vec::new(), wanted: None, offered };
        let sha256 = keys(&[2])[0].sha256();
        for (name, expected) in
            [(sha256.as_str(), "Ok"), (&sha256[8..], "no node"), ("", "several")]
        {
            let result = known.changes(&[KeyName(name.to_owned())]).map(|changes| changes.add);
            assert!(format!("{result:?}").contains(expected), "{result:?}");
            assert!(result.is_err() || result.unwrap() == keys(&[2]));
        }
    }

    #[test]
    fn a_name_has_at_least_the_digits_of_an_id() {
        for text in ["", "y", "3f2a9c0", "3f2a9c0g", &"a".repeat(65)] {
            assert!(text.parse::<KeyName>().is_err(), "{text}");
        }
        let key = keys(&[1])[0];
        assert!(key.sha256().to_uppercase().parse::<KeyName>().unwrap().names(&key));
    }

    #[test]
    fn refuses_a_second_key_with_the_id_of_a_trusted_one() {
        let [one, twin] = [69_265_u32, 86_678].map(|number| {
            let seed: [u8; 32] = number.to_be_bytes().repeat(8).try_into().unwrap();
            *SigningKey::from_seed(&seed).verifying_key()
        });
        assert_eq!(one.id(), twin.id());
        for (own, named, is_ok) in [
            (vec![], vec![twin], true),
            (vec![one], vec![twin], false),
            (vec![], vec![one, twin], false),
        ] {
            let known =
                KnownKeys { own, made_here: Vec::new(), wanted: None, offered: vec![one, twin] };
            let names: Vec<_> = named.iter().map(|key| KeyName(key.sha256())).collect();
            assert_eq!(known.changes(&names).is_ok(), is_ok);
        }
    }
}
