//! Finds the users whose name or address a text may be a typo of. Pure.
//!
//! This is a symmetric-delete index: two texts are one edit apart only if they are equal after at
//! most one deletion from each. So a question does not look at all users.

use std::collections::BTreeSet;

use jeton_core::text::mail_address::MailAddress;
use jeton_core::token::UserName;

use super::candidates::{CandidateKey, Candidates, DomainKey, hash};
use super::domain::split_domain;
use super::typos::{is_one_edit, is_typo};

/// The names and stored addresses of users.
#[derive(Debug, Default)]
pub struct TypoIndex {
    logins: Candidates<(UserName, SplitLogin)>,
    /// The hashes of the [`deletions`] of each domain, with the hash of that domain.
    domains: BTreeSet<(u32, u32)>,
}

/// A user's name or an address, in lower case. Neither can have a Windows domain.
#[derive(Debug)]
pub(super) struct SplitLogin {
    account: String,
    domain: Option<String>,
}

impl TypoIndex {
    pub fn new<'a>(
        users: impl IntoIterator<Item = (&'a UserName, Option<&'a MailAddress>)>,
    ) -> Self {
        let mut index = Self::default();
        for (user, address) in users {
            index.add(user, user.as_str());
            if let Some(address) = address {
                index.add(user, address.as_str());
            }
        }
        index
    }

    /// Files `user` under `text`, which is the user's name or address.
    pub fn add(&mut self, user: &UserName, text: &str) {
        let login = SplitLogin::new(text);
        let mut keys = login.keys();
        if let Some(domain) = &login.domain {
            self.domains.extend(deletions(domain).map(|text| (hash(text), hash(domain))));
            keys.push((hash(login.account.clone() + domain), DomainKey::Missing));
        }
        self.logins.add((user.clone(), login), keys);
    }

    /// Returns the users of whom `text` is a typo, sorted by name.
    pub fn find(&self, text: &str) -> BTreeSet<&UserName> {
        let typed = SplitLogin::new(text);
        let candidates = self.candidates(&typed).into_iter();
        candidates.filter(|(_, meant)| typed.is_typo_of(meant)).map(|(user, _)| user).collect()
    }

    fn candidates(&self, typed: &SplitLogin) -> Vec<&(UserName, SplitLogin)> {
        let mut near_domains = BTreeSet::new();
        for key in typed.domain.iter().flat_map(|domain| deletions(domain)).map(hash) {
            let found = self.domains.range((key, 0)..=(key, u32::MAX));
            near_domains.extend(found.map(|(_, domain)| DomainKey::Mail(*domain)));
        }
        let mut keys = typed.keys();
        keys.extend(near_domains.into_iter().map(|domain| (hash(&typed.account), domain)));
        self.logins.find(&keys)
    }
}

impl SplitLogin {
    pub(super) fn new(text: &str) -> Self {
        let (account, domain) = split_domain(text.trim());
        Self { account: account.to_lowercase(), domain: domain.map(|it| it.as_str().to_owned()) }
    }

    fn keys(&self) -> Vec<CandidateKey> {
        let domain =
            self.domain.as_ref().map_or(DomainKey::Missing, |it| DomainKey::Mail(hash(it)));
        deletions(&self.account).map(|text| (hash(text), domain)).collect()
    }

    /// Returns `true` if this is a typo of `meant`, in either its account or its domain.
    pub(super) fn is_typo_of(&self, meant: &Self) -> bool {
        match (&self.domain, &meant.domain) {
            (Some(typed), Some(domain)) if typed != domain => {
                self.account == meant.account && is_one_edit(typed, domain)
            }
            (None, Some(domain)) => {
                // The `@` may be missing, or be another character.
                let joined = meant.account.clone() + domain;
                is_typo(&self.account, &meant.account)
                    || deletions(&self.account).any(|text| text == joined)
            }
            _ => is_typo(&self.account, &meant.account),
        }
    }
}

/// Returns `text` and each text that has one character less.
fn deletions(text: &str) -> impl Iterator<Item = String> {
    let shorter = text.char_indices().map(move |(at, _)| {
        let mut shorter = text.to_owned();
        shorter.remove(at);
        shorter
    });
    shorter.chain([text.to_owned()])
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn the_keys_miss_no_typo(
            start in "[ab1]{0,3}",
            middles in prop::array::uniform2("[abB1.]{1,2}"),
            end in "[ab]{0,2}",
            domains in prop::array::uniform2("(@[ab]{1,2})?"),
        ) {
            let [typed, meant] = [0, 1].map(|it| format!("{start}{}{end}{}", middles[it], domains[it]));
            let mut index = TypoIndex::default();
            index.add(&UserName::new("mira").unwrap(), &meant);
            let is_typo = SplitLogin::new(&typed).is_typo_of(&SplitLogin::new(&meant));
            prop_assert_eq!(!index.find(&typed).is_empty(), is_typo);
        }
    }

    #[test]
    fn a_question_does_not_look_at_the_same_account_in_other_domains() {
        let name = |number: u32| format!("admin@{:x}.test", hash(number));
        let users = Vec::from_iter((0..300).map(|it| UserName::new(name(it)).unwrap()));
        let index = TypoIndex::new(users.iter().map(|user| (user, None)));
        assert_eq!(index.candidates(&SplitLogin::new(&name(7))).len(), 1);
    }
}
