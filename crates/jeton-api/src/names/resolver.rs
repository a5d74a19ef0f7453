//! Decides which user a name means. Every command, route and page asks this. Pure.

use std::collections::{HashMap, HashSet};
use std::sync::OnceLock;

use jeton_core::text::mail_address::MailAddress;
use jeton_core::token::{UnixSeconds, UserName};

use super::resolution::{
    NameHistory, NamePurpose, NameQuestion, NameState, NearUser, ResolvedName,
};
use super::typo_index::TypoIndex;
use super::{NameIndex, RelatedUser, cleaned, in_any_case};

/// The most users whom an answer names as typos.
const TYPOS_NAMED_MAX: usize = 3;

/// What the resolver needs to know about a user.
#[derive(Clone, Debug)]
pub struct KnownUser {
    pub name: UserName,
    pub address: Option<MailAddress>,
    pub state: NameState,
    pub history: NameHistory,
    /// The number of the user's devices that can connect.
    pub devices: usize,
    pub until: Option<UnixSeconds>,
}

/// The users against whom names are resolved. Build it once for all names of a table.
#[derive(Debug)]
pub struct KnownUsers {
    users: HashMap<UserName, KnownUser>,
    index: NameIndex,
    /// Most questions are about users with devices, and need no search for typos.
    typos: OnceLock<TypoIndex>,
}

impl KnownUsers {
    pub fn new(users: impl IntoIterator<Item = KnownUser>) -> Self {
        let users: HashMap<_, _> = users.into_iter().map(|it| (it.name.clone(), it)).collect();
        let index = NameIndex::new(users.values().map(|it| (&it.name, it.address.as_ref())));
        Self { users, index, typos: OnceLock::new() }
    }

    /// Returns whom `given` means.
    pub fn resolve(&self, given: &UserName, question: NameQuestion) -> ResolvedName {
        let mut resolved = ResolvedName::unknown(given, question);
        let known = self.meant(given, &resolved.user, question);
        if let Some(known) = known {
            resolved.user = known.name.clone();
            resolved.state = Some(known.state);
            resolved.history = Some(known.history);
            resolved.devices = known.devices;
            resolved.until = known.until;
        }

        if resolved.history != Some(NameHistory::HadDevice) {
            resolved.near = self.near(&resolved, question);
        }
        resolved
    }

    /// Returns whom each of `names` means.
    pub fn resolve_all(&self, names: &[UserName], question: NameQuestion) -> Vec<ResolvedName> {
        names.iter().map(|given| self.resolve(given, question)).collect()
    }

    /// Returns each user whose name or address `name` may be, however certain another match is. A
    /// row of someone who stays spares all of them.
    pub fn with_login(&self, name: &UserName) -> Vec<RelatedUser<'_>> {
        let mut related = self.index.find(name.as_str());
        related.retain(|one| one.relation.is_same_login());
        related
    }

    /// Returns the user whom `given` names. `name` is the same text after cleaning.
    fn meant(&self, given: &UserName, name: &UserName, how: NameQuestion) -> Option<&KnownUser> {
        let exact = || [given, name].into_iter().filter_map(|text| self.users.get(text));
        if !how.ignores_letter_case() {
            return exact().next();
        }

        // An earlier block of `MIRA` must not keep the next one from reaching `mira`.
        let is_user = |known: &&KnownUser| known.history != NameHistory::OnlyBlocked;
        if let Some(known) = exact().find(is_user) {
            return Some(known);
        }
        let wanted = in_any_case(name);
        let related = self.index.find(name.as_str());
        let related = related.iter().filter_map(|one| self.users.get(one.user)).filter(is_user);
        let fitting: Vec<_> = related.filter(|it| in_any_case(&it.name) == wanted).collect();
        if let [only] = fitting.as_slice() { Some(only) } else { self.users.get(name) }
    }

    /// Returns the other users whom the given name of `resolved` may mean.
    fn near(&self, resolved: &ResolvedName, question: NameQuestion) -> Vec<NearUser> {
        let other = |name: &UserName| self.users.get(name).filter(|_| *name != resolved.user);
        let is_user = |known: &&KnownUser| known.history != NameHistory::OnlyBlocked;
        let name = cleaned(resolved.given.as_str());
        let (logins, resembling): (Vec<_>, Vec<_>) =
            self.index.find(name).into_iter().partition(|one| one.relation.is_same_login());

        let mut logins: Vec<_> = logins.iter().filter_map(|one| other(one.user)).collect();
        // A name that has only a block is no suggestion, but a new spelling must not bypass it.
        logins.retain(|known| question.purpose == NamePurpose::Give || is_user(known));
        let mut typos = Vec::new();
        if !logins.iter().any(is_user) {
            // `mira-laptop` is probably a mistake for `mira` only if it is no user.
            let counts = question.source.counts_resemblance() && !resolved.is_user();
            let resembling = resembling.iter().map(|one| one.user).filter(|_| counts);
            let mut seen = HashSet::new();
            let names = resembling.chain(self.typos().find(name)).filter(|it| seen.insert(*it));
            typos.extend(names.filter_map(other).filter(is_user));
            // The limit must not hide a user with access behind closer ones who have left.
            typos.sort_by_key(|known| known.state != NameState::Active);
            typos.truncate(TYPOS_NAMED_MAX);
        }

        let logins = logins.into_iter().map(|known| known.as_near(false));
        logins.chain(typos.into_iter().map(|known| known.as_near(true))).collect()
    }

    fn typos(&self) -> &TypoIndex {
        self.typos.get_or_init(|| {
            TypoIndex::new(self.users.values().map(|it| (&it.name, it.address.as_ref())))
        })
    }
}

impl KnownUser {
    fn as_near(&self, is_typo: bool) -> NearUser {
        NearUser { user: self.name.clone(), is_typo, state: self.state }
    }
}

#[cfg(test)]
mod tests;
