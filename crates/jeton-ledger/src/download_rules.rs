//! Which downloads are ended: the VPN server refuses their TLS keys. Pure.
//!
//! These are rules and no list, so there is no table of downloads. They are kept forever: a profile
//! works until its certificate expires, which the ledger does not know.
//!
//! As text, for `jeton gate`, there is one rule a line. The last line shows that nothing is missing.
//!
//! ```text
//! jeton download rules 1
//! download CQkJCQEBAQEBAQEBAQEBAQ 2
//! token CQkJCQEBAQEBAQEBAQEBAQ
//! batch 09090909
//! key 3f2a9c01
//! user 1795438800 alice
//! end
//! ```

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::str::FromStr;

use jeton_core::text::format_version::NewerFormat;
use jeton_core::token::{Batch, KeyId, Nonce, TokenId, UnixSeconds, UserName};
use serde::{Deserialize, Serialize};
use thiserror::Error;

use super::TokenRecord;

const FIRST_LINE: &str = "jeton download rules 1";
const LAST_LINE: &str = "end";

/// Which downloads to end. That is final.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub enum DownloadRule {
    /// One download.
    Download {
        /// The nonce of its token.
        token: Nonce,
        /// Which of the token's uses it is.
        number: u32,
    },
    /// All downloads of the token with this nonce, under any key.
    Token(Nonce),
    /// All downloads of the tokens of one mint run.
    Batch(Batch),
    /// All downloads of a user up to and including one second.
    User {
        /// The user.
        user: UserName,
        /// The last second whose downloads are ended.
        made_until: UnixSeconds,
    },
    /// All downloads of tokens that this key signed.
    Key(KeyId),
}

/// The downloads that are ended.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub struct DownloadRules {
    downloads: BTreeSet<(Nonce, u32)>,
    tokens: BTreeSet<Nonce>,
    batches: BTreeSet<Batch>,
    keys: BTreeSet<KeyId>,
    users: BTreeMap<UserName, UnixSeconds>,
}

impl DownloadRules {
    /// Adds a rule. Of two for one user, the later end counts.
    pub(super) fn add(&mut self, rule: DownloadRule) {
        match rule {
            DownloadRule::Download { token, number } => {
                self.downloads.insert((token, number));
            }
            DownloadRule::Token(nonce) => {
                self.tokens.insert(nonce);
            }
            DownloadRule::Batch(batch) => {
                self.batches.insert(batch);
            }
            DownloadRule::Key(key_id) => {
                self.keys.insert(key_id);
            }
            DownloadRule::User { user, made_until } => {
                let until = self.users.entry(user).or_default();
                *until = (*until).max(made_until);
            }
        }
    }

    /// Returns `true` if the `number`-th download of `token` is ended, which `user` made at
    /// `made_at`.
    #[must_use]
    pub fn cover(
        &self,
        token: TokenId,
        number: u32,
        user: &UserName,
        made_at: UnixSeconds,
    ) -> bool {
        self.tokens.contains(&token.nonce)
            || self.downloads.contains(&(token.nonce, number))
            || self.batches.contains(&token.nonce.batch())
            || self.keys.contains(&token.key_id)
            || self.users.get(user).is_some_and(|until| made_at <= *until)
    }

    /// Returns `true` if adding `rule` would change nothing.
    #[must_use]
    pub fn has(&self, rule: &DownloadRule) -> bool {
        match rule {
            DownloadRule::Download { token, number } => self.downloads.contains(&(*token, *number)),
            DownloadRule::Token(nonce) => self.tokens.contains(nonce),
            DownloadRule::Batch(batch) => self.batches.contains(batch),
            DownloadRule::Key(key_id) => self.keys.contains(key_id),
            DownloadRule::User { user, made_until } => {
                self.users.get(user).is_some_and(|until| made_until <= until)
            }
        }
    }

    /// Returns all rules.
    pub fn iter(&self) -> impl Iterator<Item = DownloadRule> {
        let downloads = self.downloads.iter().copied();
        let users = self.users.iter().map(|(user, until)| (user.clone(), *until));
        downloads
            .map(|(token, number)| DownloadRule::Download { token, number })
            .chain(self.tokens.iter().copied().map(DownloadRule::Token))
            .chain(self.batches.iter().copied().map(DownloadRule::Batch))
            .chain(self.keys.iter().copied().map(DownloadRule::Key))
            .chain(users.map(|(user, made_until)| DownloadRule::User { user, made_until }))
    }

    /// Returns `true` if these have all `other` rules.
    #[must_use]
    pub fn includes(&self, other: &Self) -> bool {
        other.iter().all(|rule| self.has(&rule))
    }

    /// Returns these rules and the `other` ones.
    #[must_use]
    pub fn merged(&self, other: &Self) -> Self {
        self.iter().chain(other.iter()).collect()
    }

    /// Returns these rules as the ledger may have them at `now`: none for a user reaches beyond it,
    /// and that of `jeton doctor` is gone once its certificates have expired.
    #[must_use]
    pub fn until(&self, now: UnixSeconds) -> Self {
        let mut rules = self.clone();
        rules.users.values_mut().for_each(|until| *until = (*until).min(now));
        if rules.has_outlived_doctor(now) {
            rules.forget_doctor();
        }
        rules
    }

    /// Returns the last second whose devices of the reserved name are revoked.
    pub fn doctor_until(&self) -> Option<UnixSeconds> {
        self.users.get(&UserName::doctor()).copied()
    }

    /// Returns `true` if there is a rule of `jeton doctor`, whose downloads have long expired at `now`.
    pub(super) fn has_outlived_doctor(&self, now: UnixSeconds) -> bool {
        self.doctor_until().is_some_and(|until| until.plus(2 * UserName::DOCTOR_LIFETIME) <= now)
    }

    pub(super) fn forget_doctor(&mut self) {
        self.users.remove(&UserName::doctor());
    }

    /// Returns the number of rules.
    #[must_use]
    pub fn len(&self) -> usize {
        let Self { downloads, tokens, batches, keys, users } = self;
        downloads.len() + tokens.len() + batches.len() + keys.len() + users.len()
    }

    /// Returns `true` if no download is ended.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Lets no rule of a user reach beyond `to`, or it would end new downloads, too. Those that were
    /// made later, by a wrong clock, are then ended by their tokens, of which `known` are left.
    pub(super) fn set_time_back(
        &mut self,
        to: UnixSeconds,
        known: impl Iterator<Item = TokenRecord>,
    ) {
        let ends = |record: &TokenRecord| {
            let until = self.users.get(&record.user);
            until.is_some_and(|until| to < *until && record.issued_at <= *until)
        };
        let ended: Vec<_> = known.filter(ends).map(|record| record.token.nonce).collect();
        self.tokens.extend(ended);
        self.users.values_mut().for_each(|until| *until = (*until).min(to));
    }
}

impl FromIterator<DownloadRule> for DownloadRules {
    fn from_iter<I: IntoIterator<Item = DownloadRule>>(rules: I) -> Self {
        let mut all = Self::default();
        rules.into_iter().for_each(|rule| all.add(rule));
        all
    }
}

impl fmt::Display for DownloadRules {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { downloads, tokens, batches, keys, users } = self;
        writeln!(f, "{FIRST_LINE}")?;
        downloads
            .iter()
            .try_for_each(|(token, number)| writeln!(f, "download {token} {number}"))?;
        tokens.iter().try_for_each(|token| writeln!(f, "token {token}"))?;
        batches.iter().try_for_each(|batch| writeln!(f, "batch {batch}"))?;
        keys.iter().try_for_each(|key_id| writeln!(f, "key {key_id}"))?;
        // A name has no line breaks. It may end with a blank.
        let mut users = users.iter();
        users
            .try_for_each(|(user, until)| writeln!(f, "user {} {}", until.get(), user.as_str()))?;
        writeln!(f, "{LAST_LINE}")
    }
}

impl FromStr for DownloadRules {
    type Err = DownloadRulesError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        NewerFormat::check(FIRST_LINE, text).map_err(DownloadRulesError::Newer)?;
        let rules = text.strip_prefix(FIRST_LINE).and_then(|rest| rest.strip_prefix('\n'));
        let rules = rules.ok_or(DownloadRulesError::FirstLine)?;
        let mut lines = rules.strip_suffix('\n').unwrap_or_default().split('\n');
        if lines.next_back() != Some(LAST_LINE) {
            return Err(DownloadRulesError::LastLine);
        }
        lines.zip(2..).map(|(line, at)| rule(line).ok_or(DownloadRulesError::Rule(at))).collect()
    }
}

fn rule(line: &str) -> Option<DownloadRule> {
    let (word, rest) = line.split_once(' ')?;
    Some(match word {
        "download" => {
            let (token, number) = rest.split_once(' ')?;
            DownloadRule::Download { token: token.parse().ok()?, number: number.parse().ok()? }
        }
        "token" => DownloadRule::Token(rest.parse().ok()?),
        "batch" => DownloadRule::Batch(rest.parse().ok()?),
        "key" => DownloadRule::Key(rest.parse().ok()?),
        "user" => {
            let (until, user) = rest.split_once(' ')?;
            let made_until = UnixSeconds::new(until.parse().ok()?);
            DownloadRule::User { user: user.parse().ok()?, made_until }
        }
        _ => return None,
    })
}

/// Why a text has no rules.
#[derive(Clone, Copy, Debug, Eq, Error, PartialEq)]
pub enum DownloadRulesError {
    /// It has a newer format.
    #[error("{0}")]
    Newer(NewerFormat),
    /// It is another file.
    #[error("the first line is not `{FIRST_LINE}`")]
    FirstLine,
    /// It is incomplete.
    #[error("the last line is not `{LAST_LINE}`")]
    LastLine,
    /// This line is no rule.
    #[error("line {0} is not a rule")]
    Rule(usize),
}

#[cfg(test)]
mod tests {
    use super::*;

    const TOKEN: TokenId = TokenId { key_id: KeyId([1; 4]), nonce: Nonce([2; 16]) };

    fn alice() -> UserName {
        UserName::new("alice \u{20ac} ").unwrap()
    }

    fn at(seconds: u64) -> UnixSeconds {
        UnixSeconds::new(seconds)
    }

    fn all() -> [DownloadRule; 5] {
        [
            DownloadRule::Download { token: TOKEN.nonce, number: 7 },
            DownloadRule::Token(TOKEN.nonce),
            DownloadRule::Batch(TOKEN.nonce.batch()),
            DownloadRule::Key(TOKEN.key_id),
            DownloadRule::User { user: alice(), made_until: at(100) },
        ]
    }

    #[test]
    fn each_rule_ends_what_it_names() {
        let other = TokenId { key_id: KeyId([9; 4]), nonce: Nonce([9; 16]) };
        assert!(DownloadRules::default().is_empty());
        for rule in all() {
            let rules = DownloadRules::from_iter([rule.clone()]);
            assert_eq!(rules.to_string().parse(), Ok(rules.clone()), "{rule:?}");
            assert!(rules.cover(TOKEN, 7, &alice(), at(100)), "{rule:?}");
            let by_number = matches!(rule, DownloadRule::Download { .. });
            let by_user = matches!(rule, DownloadRule::User { .. });
            assert_eq!(rules.cover(TOKEN, 8, &alice(), at(100)), !by_number, "{rule:?}");
            assert_eq!(rules.cover(TOKEN, 7, &alice(), at(101)), !by_user, "{rule:?}");
            assert_eq!(rules.cover(other, 7, &alice(), at(100)), by_user, "{rule:?}");
        }
    }

    #[test]
    fn reads_complete_texts_only() {
        let rules = DownloadRules::from_iter(all());
        assert_eq!(rules.len(), 5);
        let text = rules.to_string();
        assert_eq!(text.lines().count(), 7);
        for end in 0..text.len() {
            if let Some(part) = text.get(..end) {
                assert!(part.parse::<DownloadRules>().is_err(), "{part}");
            }
        }
        let newer = text.replace("rules 1", "rules 2").parse::<DownloadRules>();
        assert!(newer.unwrap_err().to_string().contains("written by a newer jeton"));
        let other = text.replace("rules 1", "rulers 1").parse::<DownloadRules>();
        assert_eq!(other, Err(DownloadRulesError::FirstLine));
        let unknown = text.replace("batch", "butch").parse::<DownloadRules>();
        assert_eq!(unknown, Err(DownloadRulesError::Rule(4)));
    }

    #[test]
    fn a_rule_of_a_user_ends_no_new_downloads_after_the_time_was_set_back() {
        let record = TokenRecord {
            token: TOKEN,
            kind: jeton_core::token::ProfileKind::Autologin,
            user: alice(),
            issued_at: at(90),
            expires_at: at(200),
            uses: jeton_core::token::UseLimit::Unlimited,
        };
        let new = TokenId { nonce: Nonce([3; 16]), ..TOKEN };
        let rule = DownloadRule::User { user: alice(), made_until: at(100) };
        let set_back = |issued_at, to| {
            let record = TokenRecord { issued_at: at(issued_at), ..record.clone() };
            let mut rules = DownloadRules::from_iter([rule.clone()]);
            rules.set_time_back(at(to), [record].into_iter());
            rules
        };
        let rules = set_back(90, 50);
        assert!(rules.cover(TOKEN, 1, &alice(), at(95)));
        assert!(rules.cover(new, 1, &alice(), at(50)));
        assert!(!rules.cover(new, 1, &alice(), at(51)));
        // The rule covered tokens of the second 100, and no later ones.
        assert!(set_back(100, 99).cover(TOKEN, 1, &alice(), at(100)));
        assert!(!set_back(101, 50).cover(TOKEN, 1, &alice(), at(51)));
        // It still does what it did if it ends before.
        assert!(!set_back(90, 100).cover(TOKEN, 1, &alice(), at(101)));
    }
}
