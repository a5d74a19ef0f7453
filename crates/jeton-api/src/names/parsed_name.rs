//! The parts of a name, the keys that find it, and its relation to another name. Pure.

use super::candidates::{CandidateKey, DomainKey, hash};
use super::domain::{NameDomain, differing_domains, split_domain};
use super::spelling::{KeyUse, SEPARATORS, Spelling};

/// How a name is related to that of a user, the closest relation first.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub enum NameRelation {
    /// The user's own name.
    Identical,
    /// `Mira` and `mira`.
    LetterCase,
    /// The names differ in accents, blanks or invisible characters, one has `?` for a lost
    /// character, or one is a pasted form of the other, such as `Mira <mira@example.com>`.
    Spelling,
    /// `mira`, `mira@example.com` and `CORP\mira`. Names in different domains are not related.
    Domain,
    /// One name is the mail address that is stored for the other.
    Address,
    /// `mira` and `mira-laptop`, but not `mira-laptop` and `mira-phone`.
    Suffix,
    /// `rnira` and `mira`: a reader could take one for the other, but they are not one person.
    Imitation,
}

impl NameRelation {
    /// Returns `true` if a login with this relation to a user stands for that user.
    pub const fn names_a_tunnel(self) -> bool {
        matches!(self, Self::Identical | Self::LetterCase | Self::Domain)
    }

    /// Returns `true` if both names may be one login.
    pub const fn is_same_login(self) -> bool {
        !matches!(self, Self::Suffix | Self::Imitation)
    }
}

#[derive(Clone, Copy, Debug, Eq, Hash, PartialEq)]
enum NamePart {
    Account,
    Stem,
}

#[derive(Debug)]
pub(super) struct ParsedName {
    text: String,
    /// The name without its domain.
    account: Spelling,
    /// What stands before each separator of the account.
    stems: Vec<Spelling>,
    domain: Option<NameDomain>,
}

impl ParsedName {
    pub(super) fn new(text: &str) -> Self {
        let (account, domain) = split_domain(text.trim());
        // Normalizing is slow, and one ligature can become 18 characters. So each stem extends the
        // one before it, instead of being normalized from the start.
        let mut stems = Vec::<Spelling>::new();
        for segment in segments(account).into_iter().map(Spelling::new) {
            stems.push(match stems.last() {
                Some(stem) => stem.followed_by(&segment),
                None => segment,
            });
        }
        let account = stems.pop().unwrap_or_else(|| Spelling::new(account));
        Self { text: text.to_owned(), account, stems, domain }
    }

    /// Returns the keys under which an index has this name.
    pub(super) fn filing_keys(&self) -> Vec<CandidateKey> {
        let stems = self.stems.iter().map(|stem| (NamePart::Stem, stem));
        self.keys(stems.chain([(NamePart::Account, &self.account)]), KeyUse::Filing)
    }

    /// Returns the keys under which an index has the names that are related to this one.
    pub(super) fn search_keys(&self) -> Vec<CandidateKey> {
        let stems = self.stems.iter().map(|stem| (NamePart::Account, stem));
        let whole = [NamePart::Account, NamePart::Stem].map(|part| (part, &self.account));
        self.keys(stems.chain(whole), KeyUse::Search)
    }

    fn keys<'a>(
        &self,
        parts: impl Iterator<Item = (NamePart, &'a Spelling)>,
        purpose: KeyUse,
    ) -> Vec<CandidateKey> {
        let hashes = |domain: &str| Vec::from_iter(Spelling::new(domain).keys(purpose).map(hash));
        let domains = match &self.domain {
            Some(NameDomain::Windows(it)) => {
                hashes(it).into_iter().map(DomainKey::Windows).collect()
            }
            Some(NameDomain::Mail(it)) => hashes(it).into_iter().map(DomainKey::Mail).collect(),
            None => vec![DomainKey::Missing],
        };
        let mut keys = Vec::new();
        for (part, spelling) in parts {
            for key in spelling.keys(purpose).map(|key| hash((part, key))) {
                keys.extend(domains.iter().map(|domain| (key, *domain)));
            }
        }
        keys
    }

    pub(super) fn relation(&self, other: &Self) -> Option<NameRelation> {
        if self.text == other.text {
            return Some(NameRelation::Identical);
        }
        if self.text.to_lowercase() == other.text.to_lowercase() {
            return Some(NameRelation::LetterCase);
        }
        if let Some((left, right)) = differing_domains(self.domain.as_ref(), other.domain.as_ref())
        {
            let is_imitation = self.account.imitates(&other.account) && left.imitates(&right);
            return is_imitation.then_some(NameRelation::Imitation);
        }

        if self.account.fits(&other.account) {
            let kind = |name: &Self| name.domain.as_ref().map(std::mem::discriminant);
            let has_same_domain = kind(self) == kind(other);
            Some(if has_same_domain { NameRelation::Spelling } else { NameRelation::Domain })
        } else if self.account.imitates(&other.account) {
            Some(NameRelation::Imitation)
        } else {
            (self.extends(other) || other.extends(self)).then_some(NameRelation::Suffix)
        }
    }

    /// Returns `true` if this account is that of `short` with a suffix.
    fn extends(&self, short: &Self) -> bool {
        self.stems.iter().any(|stem| stem.fits(&short.account))
    }

    /// Returns `true` if this name is all of `address`, in any spelling.
    pub(super) fn is_address(&self, address: &Self) -> bool {
        self.relation(address).is_some_and(|relation| relation <= NameRelation::Spelling)
    }
}

/// Splits `account` before each separator, except for one at its start.
fn segments(account: &str) -> Vec<&str> {
    let mut rest = account;
    let mut segments = Vec::new();
    while let Some((end, _)) = rest.match_indices(SEPARATORS).find(|(end, _)| *end > 0) {
        let (segment, after) = rest.split_at(end);
        segments.push(segment);
        rest = after;
    }
    segments.push(rest);
    segments
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_character_is_normalized_once_however_many_stems_contain_it() {
        assert_eq!(segments("-a..b c"), ["-a", ".", ".b", " c"]);
        let name = "\u{fdfa}.".repeat(32);
        assert_eq!(segments(&name).concat(), name);

        let parsed = ParsedName::new(&name);
        assert_eq!((parsed.stems.len(), parsed.account), (32, Spelling::new(&name)));
    }
}
